"""Finds the dead letters that another dead letter of the same original supersedes. Pure.

An original gets several dead letters when it fails in several groups, when a consumer reads it again after a restart,
and when an operator loads a correction: a later dead letter with the same origin, but another key or value. The last
correction supersedes all others. Without a correction, the last dead letter does. A dead letter that has already gone
back supersedes its unchanged repetitions, which the load of a whole export brings.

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
    `is_selected`: the copy would send the dead letter. `was_sent`: an earlier copy has sent it, or the group has
    passed it on another machine."""

    timestamp: int
    offset: int
    partition: int
    origin: str
    original_ms: int
    content: int
    is_selected: bool
    was_sent: bool


_Failures = list[DeadLetter]
"""The dead letters of one offset of an origin, the oldest first."""


class SupersededLetters:
    def __init__(self) -> None:
        self._by_original: dict[tuple[RecordOrigin, int], _Failures] = {}

    def add(self, partition: int, record: Record, *, is_selected: bool, was_sent: bool) -> None:
        if (original := original_of(record)) is None:
            return
        place = record.timestamp, record.offset, partition, original[0].topic
        content = hash((record.key, record.value))
        letter = DeadLetter(*place, restored(record).timestamp, content, is_selected, was_sent)
        self._by_original.setdefault(original, []).append(letter)

    def selected(self) -> list[DeadLetter]:
        """Return the superseded dead letters that the copy would send."""
        superseded = {letter for content, alike in self._originals() for letter in _superseded(alike, content)}
        for failures in self._by_original.values():
            sent = {letter.content for letter in failures if letter.was_sent}
            superseded.update(letter for letter in failures if letter.content in sent and not letter.was_sent)
        return sorted(letter for letter in superseded if letter.is_selected)

    def late_corrections(self) -> list[DeadLetter]:
        """Return the corrections that the copy would send, of dead letters that went back and did not fail again."""
        late = []
        for content, (failures, *later_failures) in self._originals():
            sent = {letter.content for letter in failures if letter.was_sent}
            if content in sent and not later_failures:
                late += [letter for letter in failures if letter.is_selected and letter.content not in sent]
        return sorted(late)

    def _originals(self) -> list[tuple[int, list[_Failures]]]:
        """Return each content with the failures of the originals that have this content, and the same timestamp."""
        alike: dict[tuple[str, int, int], list[_Failures]] = {}
        for failures in map(sorted, self._by_original.values()):
            first = failures[0]
            alike.setdefault((first.origin, first.original_ms, first.content), []).append(failures)
        return [(content, failures) for (*_, content), failures in alike.items()]


def _superseded(alike: list[_Failures], content: int) -> Iterator[DeadLetter]:
    """Yield the superseded dead letters of originals that have this content, and the same timestamp."""
    letters = [letter for failures in alike for letter in failures]
    if corrections := [letter for letter in letters if letter.content != content]:
        last = max(corrections, key=lambda letter: letter.offset)
        yield from (letter for letter in letters if letter is not last)
    else:
        for failures in alike:
            yield from failures[:-1]
