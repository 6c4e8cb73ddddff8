"""What a group is stuck at: the records around its position in each partition that it lags in."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from logctl.admin.groups.groups import FoundGroups, GroupSelection
from logctl.admin.groups.lag_figures import AgePrecision, PartitionLag
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.admin.groups.whole_topics import is_unstarted, with_whole_topics
from logctl.admin.records.sample import Span, glance
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError, UsageError
from logctl.wire.records import Record as Record

MOST: Final = 1000
"""Records around one position: more are to be read with `record consume`."""
_CANDIDATES_SHOWN: Final = 10
"""Of the records among which a share group's first unfinished record lies."""


class Peeked(NamedTuple):
    """One partition of a group with the records before its position and from it on."""

    group: str
    entry: PartitionLag
    before: tuple[Record, ...]
    unread: tuple[Record, ...]


def peek(
    cluster: Cluster,
    group: str,
    deadline: Deadline,
    *,
    scope: tuple[tuple[str, tuple[int, ...] | None], ...] = (),
    before: int = 1,
    after: int = 1,
) -> tuple[FoundGroups, list[PartitionLag]]:
    """Return the partitions with unread records, or those of `scope`, lagging or not, as Peeked in `groups`; and the
    partitions that are left out because the group has no offset there, although they may hold records.

    Raises UsageError for counts that make no sense, and OperationFailed when there is no such group.
    """
    if before < 0 or after < 0 or before + after > MOST:
        raise UsageError(
            f"the number of records to show around a committed offset must be from 0 to {MOST}",
            f"give --before and --after record counts of 0 or more that add up to at most {MOST}",
        )
    lags = lag_of_groups(cluster, GroupSelection((group,)), deadline, times=AgePrecision.NONE)
    lags = with_whole_topics(cluster, lags, deadline)
    partitions = [entry for lag in lags.groups for entry in lag.partitions if not scope or _is_in(entry, scope)]
    entries = [
        entry for entry in partitions if entry.committed is not None and entry.end is not None and (scope or entry.lag)
    ]
    failures = dict(lags.failures)
    unread = _read(cluster, {_place(entry): _unread(entry, after) for entry in entries}, failures, deadline)
    read = _read(cluster, {_place(entry): _before(entry, before) for entry in entries}, failures, deadline)
    peeked = [
        Peeked(group, entry, _last(read.get(_place(entry), ()), before), unread.get(_place(entry), ()))
        for entry in entries
    ]
    shown = FoundGroups([partition for partition in peeked if partition.unread or scope], failures, lags.cluster_id)
    return shown, list(filter(is_unstarted, partitions))


def records_between(cluster: Cluster, spans: Iterable[tuple[TopicPartition, int, int]], deadline: Deadline) -> int:
    """Count the records from each first offset up to the second. A single short span is read, because transaction
    markers and compaction gaps are no records; otherwise offsets are counted."""
    filled = [(place, begin, end) for place, begin, end in spans if begin < end]
    count = sum(end - begin for _, begin, end in filled)
    if len(filled) != 1 or count > MOST:
        return count
    [(place, begin, end)] = filled
    sample = glance(cluster, {place: Span(begin, end, count)}, deadline).found.get(place)
    return len(sample.records) if sample and sample.records else count


def _place(entry: PartitionLag) -> TopicPartition:
    return entry.topic, entry.partition


def _is_in(entry: PartitionLag, scope: tuple[tuple[str, tuple[int, ...] | None], ...]) -> bool:
    return any(entry.topic == topic and (numbers is None or entry.partition in numbers) for topic, numbers in scope)


def _unread(entry: PartitionLag, count: int) -> Span:
    assert entry.committed is not None
    assert entry.end is not None
    begin = max(entry.committed, entry.start or 0)
    candidates = entry.aged_offset - begin if count else 0
    return Span(begin, entry.end, max(count, min(count + candidates, _CANDIDATES_SHOWN)))


def _before(entry: PartitionLag, count: int) -> Span:
    """Return the span of the records before the committed offset. The span begins early, because transaction markers
    and compaction leave gaps."""
    assert entry.committed is not None
    start = entry.start or 0
    begin = max(start, entry.committed - 2 * count - 2) if count else entry.committed
    return Span(begin, entry.committed, 2 * count + 2)


def _last(records: tuple[Record, ...], count: int) -> tuple[Record, ...]:
    return records[-count:] if count else ()


def _read(
    cluster: Cluster, spans: dict[TopicPartition, Span], failures: dict[str, LogctlError], deadline: Deadline
) -> dict[TopicPartition, tuple[Record, ...]]:
    wanted = {place: span for place, span in spans.items() if span.offset < span.end and span.limit}
    seen = glance(cluster, wanted, deadline)
    failures.update((f"{topic}-{number}", error) for (topic, number), error in seen.failures.items())
    return {place: glanced.records for place, glanced in seen.found.items()}
