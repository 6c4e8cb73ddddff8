"""Finds the dead letters that another dead letter of the same original supersedes. Pure.

An original gets several dead letters when it fails in several groups, when a consumer reads it again after a restart,
and when an operator loads a correction: a later dead letter with the same origin, but another key or value. The last
correction supersedes all others. Without a correction, the last dead letter does.

A record that was sent back unchanged and has failed again has a new offset in its origin, but the same content and
timestamp. Two different records can be equal in these too, so such failures count as one original only if one of them
was corrected.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from logctl.admin.copying.origins import RecordOrigin, original_of, restored
from logctl.wire.records import Record


class DeadLetter(NamedTuple):
    """Sorts by age, since a correction keeps its timestamp. `content`: the hash of the key and the value.
    `is_selected`: the copy would send the dead letter."""

    timestamp: int
    offset: int
    partition: int
    origin: str
    original_ms: int
    content: int
    is_selected: bool


_Failures = list[DeadLetter]
"""The dead letters of one offset of an origin, the oldest first."""


class SupersededLetters:
    def __init__(self) -> None:
        self._by_original: dict[tuple[RecordOrigin, int], _Failures] = {}

    def add(self, partition: int, record: Record, *, is_selected: bool) -> None:
        if (original := original_of(record)) is None:
            return
        place = record.timestamp, record.offset, partition, original[0].topic
        letter = DeadLetter(*place, restored(record).timestamp, hash((record.key, record.value)), is_selected)
        self._by_original.setdefault(original, []).append(letter)

    def selected(self) -> list[DeadLetter]:
        """Return the superseded dead letters that the copy would send."""
        alike: dict[tuple[str, int, int], list[_Failures]] = {}
        for failures in map(sorted, self._by_original.values()):
            first = failures[0]
            alike.setdefault((first.origin, first.original_ms, first.content), []).append(failures)
        superseded = (letter for (*_, content), each in alike.items() for letter in _superseded(each, content))
        return sorted(letter for letter in superseded if letter.is_selected)


def _superseded(alike: list[_Failures], content: int) -> Iterator[DeadLetter]:
    """Yield the superseded dead letters of originals that have this content, and the same timestamp."""
    letters = [letter for failures in alike for letter in failures]
    if corrections := [letter for letter in letters if letter.content != content]:
        last = max(corrections, key=lambda letter: letter.offset)
        yield from (letter for letter in letters if letter is not last)
    else:
        for failures in alike:
            yield from failures[:-1]
