"""Finds the dead letters that a newer dead letter of the same original supersedes. Pure.

An original gets several dead letters when it fails in several groups, when a consumer reads it again after a restart,
and when an operator loads a corrected dead letter.
"""

from __future__ import annotations

from typing import NamedTuple

from logctl.admin.copying.origins import RecordOrigin, original_of
from logctl.wire.records import Record


class DeadLetter(NamedTuple):
    """Sorts by age: a corrected dead letter keeps its timestamp, and has a higher offset. `is_selected`: the copy would
    send the dead letter."""

    timestamp: int
    offset: int
    partition: int
    origin: str
    is_selected: bool


class SupersededLetters:
    """`selected`: the superseded dead letters that the copy would send."""

    def __init__(self) -> None:
        self.selected: list[DeadLetter] = []
        self._newest: dict[tuple[RecordOrigin, int], DeadLetter] = {}

    def add(self, partition: int, record: Record, *, is_selected: bool) -> None:
        if (original := original_of(record)) is None:
            return
        letter = DeadLetter(record.timestamp, record.offset, partition, original[0].topic, is_selected)
        if known := self._newest.get(original):
            older, letter = sorted((known, letter))
            if older.is_selected:
                self.selected.append(older)
        self._newest[original] = letter
