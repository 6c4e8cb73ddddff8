"""Finds the records at the start of a copy that are older than a time.

A batch expires as a whole, with its latest record. One that is dated in the future expires with the next batch that
has a past time. A record without a timestamp ends the search, because its age counts from the time of the copy. In
copies of release 0.8.0, the marker of a batch's transaction bears that time, and serves both cases.

ListOffsets counts markers, and skips records without a timestamp. The search therefore begins at the last marker before
that answer: everything before an expired marker has expired. Without markers it reads all expired records, unless they
are very many. Then it begins at the last expired batch, and earlier records without a timestamp expire with that batch,
as they do in a broker's segment.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from logctl.client.admin.partition_offsets import spots_at
from logctl.client.consuming.span_reader import PartitionUnreadable, Portion, SpanReader, WalkedBatch, fetch_options
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.errors import WireError
from logctl.wire.records import BatchHeader, has_undated_record

_FETCH: Final = fetch_options(committed=True, count=1)._replace(max_wait_ms=100)
_LOOK_BACKS: Final = (256, 4_096, 65_536)
"""How many offsets are read to find a marker. Without a marker there, the search begins at its first offset."""
_MOST_READ_OFFSETS: Final = 65_536


@dataclass
class ExpirySearch:
    """The search in one partition, for records before `cutoff_ms`. All records before `offset` are that old; `offset`
    grows up to `limit`. `end` is the last stable offset. `kept_ms`: the time of the first kept batch.
    `awaits_time`: the batch at `offset` has no time of its own that can be used."""

    offset: int
    limit: int
    end: int
    cutoff_ms: int
    kept_ms: int | None = None
    error: LogctlError | None = None
    awaits_time: bool = False
    _stamped_ms: int | None = None
    _is_undated: bool = False

    @property
    def is_done(self) -> bool:
        return self.offset >= self.limit or self._is_undated or self.kept_ms is not None or self.error is not None

    def take(self, batches: Iterable[WalkedBatch], time_ms: int) -> None:
        """Go on over the next batches."""
        for batch, header, is_read in batches:
            if self.is_done:
                return
            time_of_batch_ms, is_dated = header.max_timestamp, _is_dated(header)
            if is_dated and is_read and time_of_batch_ms < self.cutoff_ms:
                is_dated = not _may_hide_undated_record(batch, header)
            has_time = header.is_control or (is_dated and time_of_batch_ms <= time_ms and not header.is_transactional)
            if is_read and not is_dated and not header.is_transactional:
                self.awaits_time = self._is_undated = True
            elif has_time and time_of_batch_ms >= self.cutoff_ms and (is_read or self.awaits_time):
                self.kept_ms, self.awaits_time = min(time_of_batch_ms, self._stamped_ms or time_of_batch_ms), False
            elif has_time or (
                not self.awaits_time and (not is_read or (is_dated and time_of_batch_ms < self.cutoff_ms))
            ):
                self.pass_to(header.last_offset + 1)
            elif not self.awaits_time:
                self.awaits_time, self._stamped_ms = True, time_of_batch_ms if is_dated else None

    def pass_to(self, offset: int) -> None:
        """Count everything before an offset as expired."""
        self.offset, self.awaits_time, self._stamped_ms = max(self.offset, min(self.limit, offset)), False, None


def _is_dated(header: BatchHeader) -> bool:
    return min(header.base_timestamp, header.max_timestamp) >= 0


def _may_hide_undated_record(batch: memoryview, header: BatchHeader) -> bool:
    """A header has only the first and the latest timestamp. Records that cannot be decoded count as undated."""
    try:
        return header.count > 1 and has_undated_record(batch, header)
    except WireError:
        return True


def find_expired(
    cluster: Cluster, searches: Mapping[TopicPartition, ExpirySearch], time_ms: int, deadline: Deadline
) -> None:
    """Advance the searches. Those that are unfinished at the deadline keep what they have found."""
    by_cutoff: dict[int, list[TopicPartition]] = {}
    ends: dict[TopicPartition, int] = {}
    for partition, search in searches.items():
        if not search.is_done:
            by_cutoff.setdefault(search.cutoff_ms, []).append(partition)
    for cutoff_ms, partitions in by_cutoff.items():
        answers = spots_at(cluster, partitions, max(0, cutoff_ms), False, deadline)
        for partition, error in answers.failures.items():
            searches[partition].error = error
        for partition, answer in answers.found.items():
            end = searches[partition].end
            ends[partition] = end if answer.offset < 0 else min(end, answer.offset)
    for count in _LOOK_BACKS:
        spans = {key: (end - count, end) for key, end in ends.items() if end - count > searches[key].offset}
        passed = _pass_expired(cluster, searches, spans, deadline)
        ends = {key: end for key, (_, end) in spans.items() if key not in passed}
    reader = SpanReader(cluster, _FETCH, deadline.timeout_s, skips_unreadable=True)
    reader.add({key: (search.offset, search.end) for key, search in searches.items() if not search.is_done})
    for event in reader.events():
        if isinstance(event, PartitionUnreadable):
            searches[event.place].error = event.error
        elif isinstance(event, Portion) and not (search := searches[event.partition]).is_done:
            search.take(event.walked, time_ms)
            if search.is_done:
                reader.drop([event.partition])
        if deadline.expired:
            return


def _pass_expired(
    cluster: Cluster,
    searches: Mapping[TopicPartition, ExpirySearch],
    spans: Mapping[TopicPartition, tuple[int, int]],
    deadline: Deadline,
) -> set[TopicPartition]:
    """Advance each search behind the last expired marker in its span, or a long search behind the last expired
    batch. Returns the partitions of these searches."""
    passed = set()
    long = {key for key, (_, end) in spans.items() if end - searches[key].offset > _MOST_READ_OFFSETS}
    reader = SpanReader(cluster, _FETCH, deadline.timeout_s, skips_unreadable=True)
    reader.add({} if deadline.expired else spans)
    for event in reader.events():
        if isinstance(event, Portion):
            search = searches[event.partition]
            for _, header, _ in event.walked:
                is_plain = event.partition in long and _is_dated(header) and not header.is_transactional
                if (header.is_control or is_plain) and header.max_timestamp < search.cutoff_ms:
                    search.pass_to(header.last_offset + 1)
                    passed.add(event.partition)
        if deadline.expired:
            break
    return passed
