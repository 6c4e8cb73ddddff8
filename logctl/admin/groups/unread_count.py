"""The sum of a group's unread records, as previews, health and the usage of topics state it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from logctl.admin.partitions.unread import UnreadCount

if TYPE_CHECKING:
    from logctl.admin.groups.lag_figures import PartitionLag

Spans = Mapping[tuple[str, int], tuple[int, int]]
"""The first offset and the end of a range, by partition."""


def count_unread(partitions: Iterable[PartitionLag], spans: Spans | None = None) -> UnreadCount:
    """Sum a group's unread records in these partitions; with `spans`, only those within the ranges."""
    known = without_offset = unreported = 0
    for entry in partitions:
        records = _unread(entry) if spans is None else _unread_within(entry, *spans.get(entry[:2], (0, 0)))
        if records is None:
            unreported += 1
        elif entry.committed is None and entry.reported is None:
            without_offset += records
        else:
            known += records
    return UnreadCount(known, without_offset, unreported)


def _unread(entry: PartitionLag) -> int | None:
    if entry.lag is not None or entry.start is None or entry.log_end is None:
        return entry.lag
    return _unread_within(entry, entry.start, entry.log_end)


def _unread_within(entry: PartitionLag, first: int, end: int) -> int:
    records = 0 if entry.read_all and not entry.held_back else max(0, end - max(first, entry.committed or 0))
    return records if entry.reported is None else min(records, entry.reported)
