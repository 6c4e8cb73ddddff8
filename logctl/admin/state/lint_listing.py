"""The findings of `state lint`, as a listing."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Annotated, Final, Literal, TypedDict

from logctl.admin.listings.columns import plain
from logctl.admin.listings.listing import Listing, View
from logctl.admin.listings.wording import counted
from logctl.common.advice import Command

LintKind = Literal["error", "broken-rule", "warning", "undecided"]


class LintFinding(TypedDict):
    name: Annotated[str, "FILE:LINE; empty if the finding is not about one line"]
    file: str | None
    line: int | None
    kind: Annotated[LintKind, "undecided: a rule that only `state plan` can check"]
    message: str
    hint: str


LINT_FINDINGS: Final = Listing(
    "findings",
    LintFinding,
    (
        plain("FILE", "file"),
        plain("LINE", "line", number=True),
        plain("KIND", "kind"),
        plain("MESSAGE", "message", prose=True),
        plain("HINT", "hint", prose=True),
    ),
)


def lint_view(findings: Sequence[LintFinding]) -> View:
    """Return the findings, as text in the form of a compiler's messages."""
    lines = [
        ": ".join(filter(None, (entry["name"], entry["kind"], entry["message"])))
        + (f" ({entry['hint']})" if entry["hint"] else "")
        for entry in findings
    ]
    counts = Counter(entry["kind"] for entry in findings)
    summary = f"{counted(counts['error'], 'error')}, {counted(counts['warning'], 'warning')}"
    if counts["broken-rule"]:
        summary += f", {counted(counts['broken-rule'], 'broken rule')}"
    if undecided := {entry["name"] for entry in findings if entry["kind"] == "undecided"}:
        summary += f"; only {Command('state plan')} can decide {counted(len(undecided), 'rule')}"
    if counts["error"] or counts["broken-rule"]:
        summary = f"error: the check has failed with {summary}"
    return LINT_FINDINGS.view(findings)._replace(lines=lines, footnotes=[summary])
