"""docs/security.md has the table of permissions that nodes check requests by."""

from __future__ import annotations

from support.generators.permissions_table import PAGE, page


def test_the_table_of_permissions_is_current() -> None:
    assert "| Produce (0) | `write` on topic |" in page()
    assert PAGE.read_text(encoding="utf-8") == page(), (
        "write it again with: PYTHONPATH=tests python tests/support/generators/permissions_table.py"
    )
