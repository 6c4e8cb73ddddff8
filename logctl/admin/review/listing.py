"""A review as front ends show it."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, moment, plain
from logctl.admin.listings.listing import Listing
from logctl.admin.listings.text import neutral
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.review.findings import ReviewFinding, is_problem
from logctl.common.advice import Command

_WIDTH: Final = 100
_HEIGHT: Final = 28
_ALWAYS_DETAILED: Final = 3
_REASONS_SHOWN: Final = 3
_WORDS: Final = {"critical": "critical", "warning": "warning", "info": "note"}


class OfReview(TypedDict):
    cluster_id: str | None
    checks: Annotated[list[str], "names of the checks that ran"]


def _commands(found: Mapping[str, Any]) -> str:
    return " && ".join(remedy["command"] for remedy in found["remedies"])


REVIEW: Final = Listing(
    "findings",
    ReviewFinding,
    (
        plain("SEVERITY", "severity"),
        plain("CHECK", "kind"),
        plain("SUBJECT", "subject", spare=USEFUL),
        plain("FINDING", "title", prose=True),
        plain("EVIDENCE", "detail", prose=True),
        Column("NAMES", lambda found: ", ".join(found["names"]), wide=True, prose=True),
        Column("REMEDY", _commands, wide=True, prose=True),
        plain("HINT", "hint", wide=True, prose=True),
        plain("NAME", "name", wide=True, spare=DETAIL),
        plain("EXTENT", "extent", number=True, wide=True),
        moment("MUTED-UNTIL", "muted_until_ms")._replace(wide=True),
        plain("UNCHECKED", "unchecked", wide=True),
    ),
    also=OfReview,
)


def review_lines(findings: Sequence[ReviewFinding], check_count: int, *, in_full: bool) -> list[str]:
    """Return the answer, the findings and what was not checked. Unless `in_full`, the text fits a screen: the worst
    findings keep their evidence and commands, the next ones a line each, and the rest are counted."""
    shown = [found for found in findings if not (found["unchecked"] or found["muted_until_ms"])]
    head, foot = [_answer(findings, check_count)], [*_muted_lines(findings), *_unchecked_lines(findings, in_full)]
    if in_full:
        body = [line for found in shown for line in ("", *_in_full(found))]
        return [*map(neutral, (*head, *body, *([""] if body and foot else []), *foot))]
    if shown:
        foot.append(f"for all commands and hints, name a check: {Command(t'cluster review {shown[0]["kind"]}').line}")
    return [*map(neutral, (*head, *_fitted(shown, _HEIGHT - _height(head + foot)), *foot))]


def _answer(findings: Sequence[ReviewFinding], check_count: int) -> str:
    present = [found for found in findings if not (found["unchecked"] or found["muted_until_ms"])]
    critical, warnings, notes = (sum(found["severity"] == level for found in present) for level in _WORDS)
    counts = ((critical, "critical finding"), (warnings, "warning"), (notes, "note"))
    figures = [counted(count, noun) for count, noun in counts if count]
    if not any(map(is_problem, present)):
        figures.insert(0, "no warning")
    incomplete = len({found["kind"] for found in findings if found["unchecked"]})
    return f"{', '.join(figures)} in {counted(check_count, 'check')}" + (
        f", of which {incomplete} could not see everything" if incomplete else ""
    )


def _height(lines: Sequence[str]) -> int:
    return sum(math.ceil(len(line) / _WIDTH) or 1 for line in lines)


def _fitted(findings: Sequence[ReviewFinding], room: int) -> list[str]:
    """Return the most detailed text of the findings that has at most so many lines."""
    detailed, titles = [_briefly(found) for found in findings[:room]], [_title(found) for found in findings[:room]]
    choices = [(count, len(titles)) for count in range(len(titles), _ALWAYS_DETAILED, -1)]
    choices += [(min(_ALWAYS_DETAILED, listed), listed) for listed in range(len(titles), 0, -1)]
    lines: list[str] = []
    for count, listed in choices:
        lines = [line for block in detailed[:count] for line in block] + titles[count:listed]
        if rest := findings[listed:]:
            kinds = join_names(dict.fromkeys(found["kind"] for found in rest), 2)
            lines.append(f"and {len(rest):,} more, which -o wide lists: {kinds}")
        if _height(lines) <= room:
            break
    return lines


def _title(found: ReviewFinding) -> str:
    return f"{_WORDS[found['severity']]}: {found['title']} [{found['kind']}]"


def _briefly(found: ReviewFinding) -> list[str]:
    """Return the title, the evidence and the commands. A command is never cut, so long ones are left out."""
    commands = [f"  {remedy['label']}: {remedy['command']}" for remedy in found["remedies"]]
    if _height(commands) > 2:
        commands = [f"  show the remedy: {Command(t'cluster review {found["kind"]}').line}"]
    return [_title(found), f"  {found['detail']}", *(commands or [f"  hint: {found['hint']}"])]


def _in_full(found: ReviewFinding) -> Iterator[str]:
    yield from (_title(found), f"  {found['detail']}", f"  hint: {found['hint']}")
    yield from (f"  {remedy['label']}: {remedy['command']}" for remedy in found["remedies"])
    yield f"  or accept it: {Command(t'cluster mute {found["name"]} --for 90d').line}"


def _muted_lines(findings: Sequence[ReviewFinding]) -> Iterator[str]:
    if muted := [found["kind"] for found in findings if found["muted_until_ms"]]:
        yield f"muted: {counted(len(muted), 'finding')} of {join_names(dict.fromkeys(muted))}"


def _unchecked_lines(findings: Sequence[ReviewFinding], in_full: bool) -> Iterator[str]:
    """Yield a line for each reason, with the checks that it hindered."""
    by_reason: dict[str, dict[str, None]] = {}
    for found in findings:
        if found["unchecked"]:
            by_reason.setdefault(found["detail"], {})[found["kind"]] = None
    reasons = list(by_reason)
    for reason in reasons if in_full else reasons[:_REASONS_SHOWN]:
        yield f"unchecked: {join_names(by_reason.pop(reason), 100 if in_full else 4)}: {reason}"
    if by_reason:
        kinds = dict.fromkeys(kind for kinds in by_reason.values() for kind in kinds)
        yield f"unchecked for other reasons, which -o wide lists: {join_names(kinds, 2)}"
