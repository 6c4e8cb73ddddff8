"""Shortens the warnings of a plan for people. JSON has every warning."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence
from logctl.admin.listings.wording import join_names

_PARTITION: Final = re.compile(r"(?<=partition )[\w.-]+:\d+")
_NUMBER: Final = re.compile(r"(?<= )-?\d+\b")
_NAMES_SHOWN: Final = 20
_PLURALS: Final = {
    "still-committing": (
        "group",
        "groups {names} have no members, but clients have kept committing: their next commits overwrite this change, "
        "so stop those clients first",
    ),
    "topic-written": ("topic", "topics {names} were written recently; {effect}"),
}
"""By kind of consequence: the field with the resource's name, and the message for several resources."""


def unstated_warnings(warnings: Iterable[str], consequences: Collection[Consequence]) -> list[str]:
    """Return the warnings that none of the consequences states, each once."""
    messages = {entry.message for entry in consequences}
    replaced = {text for entry in consequences for text in entry.replaces}
    return [text for text in dict.fromkeys(warnings) if text not in messages and text not in replaced]


def merged_by_partition(warnings: Iterable[str]) -> list[str]:
    """Merge the warnings that differ only in their partition and figures. The first stays, names the partitions of the
    others, and says whether its figures are true of those too."""
    similar: dict[str, list[tuple[str, str]]] = {}
    for text in warnings:
        partition = _PARTITION.search(text)
        wording = _NUMBER.sub("", _PARTITION.sub("", text, count=1)) if partition else text
        similar.setdefault(wording, []).append((partition[0] if partition else "", text))
    merged = []
    for (first, text), *rest in similar.values():
        equal = {name: None for name, other in rest if other.replace(name, first, 1) == text and name != first}
        different = {name: None for name, other in rest if other.replace(name, first, 1) != text}
        clauses = [f"likewise for {join_names(equal)}"] if equal else []
        clauses += [f"with other numbers also for {join_names(different)}"] if different else []
        merged.append("; ".join((text, *clauses)))
    return merged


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
            first = first._replace(message=plural.format(names=names, effect=first.message.partition("; ")[2]))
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
