"""The checks of `cluster review`, from the table that runs them."""

from __future__ import annotations

from logctl.admin.review.checks import CHECKS


def checks() -> str:
    rows = (f"| `{name}` | {check.finds} | {check.spares} |\n" for name, check in CHECKS.items())
    return f"| Check | Finds | Harmless cases |\n| --- | --- | --- |\n{''.join(rows)}"
