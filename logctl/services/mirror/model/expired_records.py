"""Finds the records at the start of a copy that are older than a time, by their own timestamps.

ListOffsets also counts markers, so its answer is only where the search begins. A record with a timestamp in the future,
or without a timestamp, has the age of its transaction's marker: otherwise that record would keep all later records.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from logctl.client.admin.partition_offsets import spots_at
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.client.span_reader import PartitionUnreadable, Portion, SpanReader, fetch_options
from logctl.common.errors import LogctlError
from logctl.wire.records import BatchHeader

_FETCH: Final = fetch_options(committed=True, count=1)._replace(max_wait_ms=100)


@dataclass
class ExpirySearch:
    """The search in one partition, for records before `cutoff_ms`. All records before `offset` are that old; `offset`
    grows up to `limit`. `end` is the last stable offset. `kept_ms`: the time of the batch that has ended the search."""

    offset: int
    limit: int
    end: int
    cutoff_ms: int
    kept_ms: int | None = None
    error: LogctlError | None = None
    _awaits_marker: bool = False

    @property
    def is_done(self) -> bool:
        return self.offset >= self.limit or self.kept_ms is not None or self.error is not None

    def take(self, batches: Iterable[tuple[BatchHeader, bool]], time_ms: int) -> None:
        """Go on over the next batches, each with whether it is neither a marker nor aborted."""
        for header, is_read in batches:
            if self.is_done:
                return
            is_dated = header.is_control if self._awaits_marker else is_read and 0 <= header.max_timestamp <= time_ms
            if is_dated and header.max_timestamp >= self.cutoff_ms:
                self.kept_ms = header.max_timestamp
            elif is_dated or not (is_read or self._awaits_marker):
                self.offset, self._awaits_marker = max(self.offset, min(self.limit, header.last_offset + 1)), False
            else:
                self._awaits_marker = True


def find_expired(
    cluster: Cluster, searches: Mapping[TopicPartition, ExpirySearch], time_ms: int, deadline: Deadline
) -> None:
    """Advance the searches. Those that are unfinished at the deadline keep what they have found."""
    by_cutoff: dict[int, list[TopicPartition]] = {}
    for partition, search in searches.items():
        if not search.is_done:
            by_cutoff.setdefault(search.cutoff_ms, []).append(partition)
    for cutoff_ms, partitions in by_cutoff.items():
        answers = spots_at(cluster, partitions, max(0, cutoff_ms), False, deadline)
        for partition, error in answers.failures.items():
            searches[partition].error = error
        for partition, answer in answers.found.items():
            search = searches[partition]
            search.offset = search.limit if answer.offset < 0 else max(search.offset, min(search.limit, answer.offset))
    reader = SpanReader(cluster, _FETCH, deadline.timeout_s, skips_unreadable=True)
    reader.add({key: (search.offset, search.end) for key, search in searches.items() if not search.is_done})
    for event in reader.events():
        if isinstance(event, PartitionUnreadable):
            searches[event.place].error = event.error
        elif isinstance(event, Portion) and not (search := searches[event.partition]).is_done:
            search.take(((header, is_read) for _, header, is_read in event.walked), time_ms)
            if search.is_done:
                reader.drop([event.partition])
        if deadline.expired:
            return
