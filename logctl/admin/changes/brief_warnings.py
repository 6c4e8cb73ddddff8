"""Shortens the warnings of a plan for people. JSON has every warning."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from typing import Final

from logctl.admin.changes.consequence import Consequence
from logctl.admin.wording import listed

_PARTITION: Final = re.compile(r"(?<=partition )[\w.-]+:\d+")
_NUMBER: Final = re.compile(r"(?<= )-?\d+\b")


def unstated_warnings(warnings: Iterable[str], consequences: Collection[Consequence]) -> list[str]:
    """Return the warnings that none of the consequences states, each once."""
    messages = {entry.message for entry in consequences}
    replaced = {text for entry in consequences for text in entry.replaces}
    return [text for text in dict.fromkeys(warnings) if text not in messages and text not in replaced]


def merged_by_partition(warnings: Iterable[str]) -> list[str]:
    """Merge the warnings that differ only in their partition and figures: the first stays, and names the partitions of
    the others."""
    similar: dict[str, dict[str, str]] = {}
    for text in warnings:
        partition = _PARTITION.search(text)
        wording = _NUMBER.sub("", _PARTITION.sub("", text, count=1)) if partition else text
        similar.setdefault(wording, {}).setdefault(partition[0] if partition else "", text)
    merged = []
    for by_partition in similar.values():
        first, *others = by_partition
        merged.append(by_partition[first] + (f"; likewise for {listed(others)}" if others else ""))
    return merged
