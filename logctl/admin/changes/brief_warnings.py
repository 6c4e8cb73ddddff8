"""Shortens the warnings of a plan for people. JSON has every warning."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence
from logctl.admin.listings.wording import join_names

_NAMES_SHOWN: Final = 20
_PLURALS: Final = {
    "still-committing": (
        "group",
        "groups {names} have no members, but clients have kept committing: their next commits overwrite this change, "
        "so stop those clients first",
    ),
    "topic-written": ("topic", "topics {names} were written recently; a producer that still runs {effect}"),
}
"""By kind of consequence: the field with the resource's name, and the message for several resources."""


def merged_by_kind(consequences: Iterable[Consequence]) -> list[Consequence]:
    """Replace the warnings that repeat for each group, topic or partition with one that names those resources."""
    similar: dict[object, list[Consequence]] = {}
    for index, entry in enumerate(consequences):
        key: object = index
        if entry.kind in _PLURALS:
            key = entry.kind, entry.label
        elif entry.severity and entry.fields.keys() >= {"topic", "partition"}:
            key = entry.kind, entry.label, entry.advice
        similar.setdefault(key, []).append(entry)
    merged = []
    for entries in similar.values():
        first = entries[0]
        if len(entries) > 1 and first.kind not in _PLURALS:
            first = _with_other_partitions(first, entries[1:])
        elif len(entries) > 1:
            field, plural = _PLURALS[first.kind]
            names = join_names((entry.fields[field] for entry in entries), _NAMES_SHOWN)
            first = first._replace(message=plural.format(names=names, **first.fields))
        merged.append(first)
    return merged


def _with_other_partitions(first: Consequence, others: Sequence[Consequence]) -> Consequence:
    """Return the first warning, which names the partitions of the others, and says whether its figures hold there."""

    def figures(entry: Consequence) -> dict[str, object]:
        return {name: value for name, value in entry.fields.items() if name not in ("topic", "partition")}

    names: dict[bool, dict[str, None]] = {True: {}, False: {}}
    for entry in others:
        names[figures(entry) == figures(first)][f"{entry.fields['topic']}:{entry.fields['partition']}"] = None
    clauses = {"likewise for": names[True], "with other numbers also for": names[False]}
    more = (f"{lead} {join_names(places)}" for lead, places in clauses.items() if places)
    return first._replace(message="; ".join((first.message, *more)))
