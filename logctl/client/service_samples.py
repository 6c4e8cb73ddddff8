"""Reads the sample of records by which a service's topic is recognised.

With a customary name, the oldest and the newest records of a few partitions are read, because MirrorMaker and an
application may share such a topic. Otherwise only the oldest records of one partition are read, for hundreds of topics
in one Fetch; a first batch that is larger than a service writes is not fetched.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import islice
from typing import TYPE_CHECKING, Final

from logctl.client.admin.partition_offsets import edges
from logctl.client.consuming.aborted import batches_read
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.consuming.read_errors import may_pass, partition_text, read_refusal
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster, refusal
from logctl.client.service_records import customary_format
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.records import Record, check_batch, iter_records

if TYPE_CHECKING:
    from logctl.wire.messages.fetch import PartitionData

_SAMPLED_PARTITIONS: Final = 3
_SAMPLED_RECORDS: Final = 50
"""From each position."""
_FETCH: Final = FetchOptions(max_bytes=16 << 20, partition_bytes=32 << 10)
_PARTITIONS_PER_FETCH: Final = 256
_PATIENCE_S: Final = 3.0
"""For how long a sample is tried again without progress."""


def sample_topics(
    cluster: Cluster, topics: list[str], deadline: Deadline
) -> Iterator[tuple[str, int, list[Record] | LogctlError]]:
    """Yield each topic with its partition count, and its sample or the reason why there is none."""
    metadata = cluster.refresh(deadline, topics).topics
    held = edges(cluster, {topic.name: range(len(topic.partitions)) for topic in metadata}, deadline)
    for start in range(0, len(metadata), _PARTITIONS_PER_FETCH):
        sampler, counts = _Sampler(cluster, deadline), {}
        for topic in metadata[start : start + _PARTITIONS_PER_FETCH]:
            if topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
                continue
            name, counts[topic.name] = topic.name, len(topic.partitions)
            known = held.spans(name)
            filled = {number: (first, end) for number, (first, end) in known.items() if first < end}
            if topic.error_code:
                sampler.failures[name] = refusal(f"topic {name}", topic.error_code, name=name)
            elif not filled and len(known) < counts[name]:
                sampler.failures[name] = OperationFailed(f"a partition of topic {name} does not report its offsets")
            sampler.add(name, filled)
        sampler.run()
        yield from (
            (name, count, sampler.failures.get(name) or sampler.records[name]) for name, count in counts.items()
        )


class _Sampler:
    """Reads a few records from each of many positions. Aborted records count: they have their writer's format too."""

    def __init__(self, cluster: Cluster, deadline: Deadline) -> None:
        self.records: dict[str, list[Record]] = {}
        self.failures: dict[str, LogctlError] = {}
        self._cluster = cluster
        self._deadline = deadline
        self._oldest: list[FetchCursor] = []
        self._newest: list[FetchCursor] = []
        self._customary: set[str] = set()

    def add(self, topic: str, bounds: Mapping[int, tuple[int, int]]) -> None:
        """`bounds`: the first offset and the end of each partition that has records."""
        self.records[topic] = []
        if is_customary := customary_format(topic) is not None:
            self._customary.add(topic)
        for number, (first, end) in islice(bounds.items(), _SAMPLED_PARTITIONS if is_customary else 1):
            self._oldest.append(FetchCursor((topic, number), first, end))
            if is_customary and end - _SAMPLED_RECORDS > first:
                self._newest.append(FetchCursor((topic, number), end - _SAMPLED_RECORDS, end))

    def run(self) -> None:
        for cursors in (self._oldest, self._newest):
            patience, backoff = self._deadline.at_most(_PATIENCE_S), Backoff()
            while cursors := [cursor for cursor in cursors if not cursor.finished]:
                offsets = [cursor.offset for cursor in cursors]
                obstacles = self._fetch(cursors)
                if offsets != [cursor.offset for cursor in cursors] or all(cursor.finished for cursor in cursors):
                    patience = self._deadline.at_most(_PATIENCE_S)
                elif patience.expired:
                    self.failures.update(obstacles)
                    break
                else:
                    backoff.pause(patience)
                    self._cluster.refresh(self._deadline, list(obstacles))

    def _fetch(self, cursors: list[FetchCursor]) -> dict[str, LogctlError]:
        """Send one Fetch to each leader. Return, by topic, the errors that may pass."""
        cursors = sorted(cursors, key=lambda cursor: cursor.partition[0] not in self._customary)
        fetched, obstacles = fetch_once(self._cluster, cursors, _FETCH, self._deadline), {}
        for cursor in cursors:
            partition, answer, offset = cursor.partition, fetched.answers.get(cursor.partition), cursor.offset
            topic = partition[0]
            if answer is not None and answer.error_code:
                obstacles[topic] = read_refusal(partition, answer.error_code)
                if answer.error_code == errors.OFFSET_OUT_OF_RANGE and answer.log_start_offset > offset:
                    cursor.offset = answer.log_start_offset
                elif not may_pass(answer.error_code):
                    self._fail(cursor, obstacles[topic])
                continue
            if answer is not None:
                self._read(cursor, answer)
            if cursor.finished or cursor.offset > offset:
                continue
            if answer is not None and not fetched.is_throttled and topic not in self._customary:
                cursor.stop = offset  # the first batch is too large to be a service's
            else:
                late = DeadlineExceeded(f"the broker sends no records of {partition_text(partition)}")
                obstacles[topic] = fetched.failures.get(partition, late)
        return obstacles

    def _read(self, cursor: FetchCursor, answer: PartitionData) -> None:
        """Move the cursor, and finish it once it has found a record."""
        sample: list[Record] = []
        try:
            for batch, header, _ in batches_read(answer, check_batch):
                if not header.is_control:
                    records = (record for record in iter_records(batch) if record.offset >= cursor.offset)
                    sample += islice(records, _SAMPLED_RECORDS - len(sample))
                cursor.offset = max(cursor.offset, header.last_offset + 1)
                if len(sample) == _SAMPLED_RECORDS:
                    break
        except WireError as error:
            self._fail(cursor, OperationFailed(f"{partition_text(cursor.partition)} has an unreadable batch: {error}"))
        if sample:
            self.records[cursor.partition[0]] += sample
            cursor.stop = cursor.offset

    def _fail(self, cursor: FetchCursor, error: LogctlError) -> None:
        self.failures[cursor.partition[0]], cursor.stop = error, cursor.offset
