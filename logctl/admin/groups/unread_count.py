"""The sum of a group's unread records, as previews, health and the usage of topics state it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.wording import counted

if TYPE_CHECKING:
    from logctl.admin.groups.lag.measure import PartitionLag

Spans = Mapping[tuple[str, int], tuple[int, int]]
"""The first offset and the end of a range, by partition."""


class UnreadCount(NamedTuple):
    """`known`: the records after the group's offsets. `without_offset`: the records of partitions in which the group
    has no offset; the cluster does not know whether those were read. `unreported`: partitions with an unknown end."""

    known: int = 0
    without_offset: int = 0
    unreported: int = 0

    @property
    def total(self) -> int:
        return self.known + self.without_offset

    @property
    def is_minimum(self) -> bool:
        return bool(self.without_offset or self.unreported)

    def qualified(self, known_text: str) -> str:
        """Extend the words for `known` with what that sum omits: '75 unread' may become 'at least 75 unread, plus 800
        records in partitions without an offset'."""
        if not self.is_minimum:
            return known_text
        parts = [f"at least {known_text}"] if self.known else []
        if self.without_offset:
            parts.append(f"{counted(self.without_offset, 'record')} in partitions without an offset")
        if self.unreported:
            parts.append(f"an unknown number of records in {counted(self.unreported, 'partition')}")
        return ", plus ".join(parts)

    @property
    def text(self) -> str:
        return self.qualified(f"{counted(self.known, 'record')} unread")

    @property
    def lag_text(self) -> str:
        """Return the words that follow 'lag'."""
        text = self.qualified(f"{self.known:,}")
        return f"unknown ({text})" if self.is_minimum and not self.known else text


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
