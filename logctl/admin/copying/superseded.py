"""Finds the last dead letter of each original. Pure.

An original gets several dead letters when it fails in several groups, when a consumer reads it again after a restart,
and when an operator loads a correction. Dead letters have one original if their headers name the same origin,
partition, offset and timestamp. In a partition the highest offset is the last, and among partitions the highest
timestamp.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from logctl.admin.records.origins import RecordOrigin, original_of, stated_time_ms
from logctl.wire.records import Record


class _Letter(NamedTuple):
    timestamp_ms: int
    offset: int
    partition: int


def superseded_letters(batches: Iterable[tuple[int, list[Record]]]) -> set[tuple[int, int]]:
    """Return the partition and the offset of each dead letter that is not the last of its original. `batches`: the
    records of each partition in their order."""
    last: dict[tuple[RecordOrigin, int, int], dict[int, _Letter]] = {}
    superseded = set()
    for number, records in batches:
        for record in records:
            if original := original_of(record):
                by_partition = last.setdefault((*original, stated_time_ms(record)), {})
                if earlier := by_partition.get(number):
                    superseded.add((number, earlier.offset))
                by_partition[number] = _Letter(record.timestamp, record.offset, number)
    for by_partition in last.values():
        superseded.update((letter.partition, letter.offset) for letter in sorted(by_partition.values())[:-1])
    return superseded
