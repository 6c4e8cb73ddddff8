"""Finds the dead letters that a later one of the same original supersedes. Pure.

An original gets several dead letters when it fails in several groups, when a consumer reads it again after a restart,
and when an operator loads a correction. Their headers name the same origin, partition and offset. A topic that is
created again repeats these, so the letters must also have the same timestamp of the original, or else be equal.

In a partition the highest offset is the last, and among partitions the highest timestamp.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from operator import attrgetter
from typing import NamedTuple

from logctl.admin.records.origins import original_of, stated_time_ms
from logctl.wire.records import Record

type Place = tuple[int, int]


class _Letter(NamedTuple):
    """`original_ms`: a writer without a header for the original's timestamp may have kept that timestamp."""

    timestamp_ms: int
    place: Place
    original_ms: int
    unstated_key: int | None
    content: int


class Superseded(NamedTuple):
    """The partition and the offset of dead letters. `doubtful`: a later letter has the same key, but may be another
    original's. `unordered`: a letter with another content has the same timestamp in another partition."""

    certain: set[Place]
    doubtful: set[Place]
    unordered: set[Place]


def superseded_letters(batches: Iterable[tuple[int, list[Record]]]) -> Superseded:
    """Compare the dead letters. `batches`: the records of each partition in their order."""
    by_original: dict[Hashable, list[_Letter]] = {}
    for number, records in batches:
        for record in records:
            if original := original_of(record):
                stated_ms, content = stated_time_ms(record), hash((record.key, record.value))
                key = hash(record.key) if stated_ms < 0 else None
                letter = _Letter(record.timestamp, (number, record.offset), 0, key, content)
                letter = letter._replace(original_ms=record.timestamp if stated_ms < 0 else stated_ms)
                by_original.setdefault((*original, stated_ms), []).append(letter)
    found = Superseded(set(), set(), set())
    for letters in (letters for letters in by_original.values() if len(letters) > 1):
        for field, places in (
            ("original_ms", found.certain),
            ("content", found.certain),
            ("unstated_key", found.doubtful),
        ):
            groups: dict[Hashable, list[_Letter]] = {}
            for letter in (letter for letter in letters if letter.place not in found.certain):
                groups.setdefault(attrgetter(field)(letter), []).append(letter)
            for group in (group for value, group in groups.items() if value is not None):
                last = _last_letters(group)
                places.update({letter.place for letter in group} - last)
                found.unordered.update(last if len(last) > 1 else ())
    return found


def _last_letters(letters: list[_Letter]) -> set[Place]:
    """Return the last letter; several if they have one timestamp, and other partitions and contents."""
    ends = sorted({letter.place[0]: letter for letter in letters}.values())
    return {*{one.content: one.place for one in ends if one.timestamp_ms == ends[-1].timestamp_ms}.values()}
