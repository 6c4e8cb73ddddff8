"""Merges the causes of many groups with the same fault."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from operator import itemgetter
from typing import Final

from logctl.admin.groups.expiry_listing import time_left_text
from logctl.admin.health.causes.model import SHOW_HISTORY, UNCHECKED_MARK, Cause, cause, read_remedy
from logctl.admin.listings.wording import join_names
from logctl.common.advice import Command

_SHOWN_GROUPS: Final = 5
_NAMED_GROUPS: Final = 20
_LISTED_GROUPS: Final = 100
_NAMES_PER_LINE: Final = 5
_DETAILED_KINDS: Final = ("group-stalled", "group-window-full", "group-falling-behind")
"""The faults of running groups, which get a line each."""
_NOTE_TITLES: Final = {
    "group-stalled": "may be stalled",
    "group-falling-behind": "are late",
    "group-losing-records": "may lose unread records",
}
_PLURAL_TITLES: Final = {
    "group-stalled": "are stalled",
    "group-window-full": "have a full window",
    "group-not-ready": "are not ready",
    "group-dead-letters": "have an unfit dead-letter topic",
    "group-gave-up": "have given up records",
    "group-redelivering": "get many records again",
    "group-offsets-expiring": "may lose their offsets",
    "group-stopped": "have no members",
    "group-losing-records": "lose unread records",
    "group-falling-behind": "are behind",
    "group-unsubscribed": "have offsets in topics that they do not read",
}


def with_groups_merged(causes: Iterable[Cause]) -> Iterator[Cause]:
    """Yield the causes, but only the first groups of each run of one kind and severity, and one cause for the rest."""
    for (kind, _), run in groupby(causes, itemgetter("kind", "severity")):
        alike = list(run)
        if kind in _PLURAL_TITLES and len(alike) > _SHOWN_GROUPS + 1:
            alike[_SHOWN_GROUPS:] = [_merged(alike[_SHOWN_GROUPS:])]
        yield from alike


def without_repeats(causes: Iterable[Cause]) -> Iterator[Cause]:
    """Yield the causes. A running group with an earlier group's hint refers to that hint, and lists no partitions."""
    first_groups: dict[str, str] = {}
    for entry in causes:
        group = first = _group_of(entry)
        if entry["kind"] in _DETAILED_KINDS and entry["subject"] != "cluster" and entry["hint"]:
            first = first_groups.setdefault(entry["hint"].replace(f" {group} ", " GROUP "), group)
        if first == group:
            yield entry
        else:
            remedies = [remedy for remedy in entry["remedies"] if remedy["label"] != SHOW_HISTORY]
            yield {**entry, "effects": [], "hint": f"as for group {first}", "remedies": remedies}


def split_retired(causes: Sequence[Cause]) -> tuple[list[Cause], list[str]]:
    """Return the causes without the notes on several retired groups, and a line for each kind of those notes."""
    others, lines = list(causes), []
    for kind in ("group-offsets-expiring", "group-stopped"):
        notes = [entry for entry in others if (entry["kind"], entry["severity"]) == (kind, "info")]
        if len(notes) > 1:
            count = sum(note["extent"] for note in notes)
            names = [_group_of(note) for note in notes if note["subject"] != "cluster"][:_NAMES_PER_LINE]
            more = f" and {count - len(names):,} more" if count > len(names) else ""
            lines.append(f"{count:,} groups {_PLURAL_TITLES[kind]}: {', '.join(names)}{more}{_expiry_advice(notes)}")
            others = [entry for entry in others if entry not in notes]
    return others, lines


def _first_expiry_ms(causes: Sequence[Cause]) -> int | None:
    return min(filter(None, (entry.get("expires_ms") for entry in causes)), default=None)


def _expiry_advice(notes: Sequence[Cause]) -> str:
    if (first_ms := _first_expiry_ms(notes)) is None:
        return ""
    return (
        f"; the first {time_left_text(first_ms - time.time() * 1000, is_minimum=False)}. Run the consumers, or save "
        f"the offsets with {Command('group reset GROUP --all-topics --to-current --export')}"
    )


def _merged(causes: Sequence[Cause]) -> Cause:
    kind, is_note = causes[0]["kind"], causes[0]["severity"] == "info"
    titles = _PLURAL_TITLES | _NOTE_TITLES if is_note else _PLURAL_TITLES
    return cause(
        kind,
        causes[0]["severity"],
        "cluster",
        f"{len(causes):,} more groups {titles[kind]}",
        join_names(map(_group_of, causes), _NAMED_GROUPS) if is_note else "the worst first:",
        hint="" if is_note else f"{Command('dash')} and -o json show the cause of each group",
        effects=_group_lines(causes) if not is_note or kind in _DETAILED_KINDS else (),
        remedies=[read_remedy("list all consumer groups by lag", ["group", "lag", "--summary"])],
        extent=len(causes),
        expires_ms=_first_expiry_ms(causes),
    )


def _group_lines(causes: Sequence[Cause]) -> Iterator[str]:
    shown = causes[:_LISTED_GROUPS]
    names = [_group_of(entry) + (UNCHECKED_MARK if entry["unchecked_since_ms"] else "") for entry in shown]
    if causes[0]["kind"] in _DETAILED_KINDS:
        yield from (f"{name}: {entry['detail']}" for name, entry in zip(names, shown, strict=True))
    else:
        yield from (", ".join(names[at : at + _NAMES_PER_LINE]) for at in range(0, len(names), _NAMES_PER_LINE))
    if len(causes) > len(shown):
        yield f"and {len(causes) - len(shown):,} more"


def _group_of(entry: Cause) -> str:
    return entry["subject"].removeprefix("group ")
