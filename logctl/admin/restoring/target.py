"""The topic that a restore writes to: its defaults, and the comparison of the records that it already has."""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.snapshot import Resource, SnapshotRequest, Topic, observe_topics
from logctl.admin.restoring.batches import PlainBatch
from logctl.admin.topics.changes import CreateTopicArguments
from logctl.client.admin.topics import CreatedTopic, TopicCreation, create_topics
from logctl.client.consuming.fetch_session import FetchOptions
from logctl.client.consuming.span_reader import Portion, SpanReader
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import list_offsets, ranges
from logctl.client.producing.batch_sender import SEQUENCE_MASK
from logctl.client.routing import Cluster
from logctl.common.errors import Declined, OperationFailed
from logctl.wire import records
from logctl.wire.errors import WireError
from logctl.wire.special_timestamps import LATEST

_FETCH: Final = FetchOptions(3 << 20, 3 << 20, 100, committed=True)


def restored_resource(topic: str) -> Resource:
    return Resource("records", f"of topic {topic}")


def creation_defaults(cluster: Cluster, topic: CreateTopicArguments, deadline: Deadline) -> dict[str, str]:
    """Return the values that a new topic would inherit, as far as the cluster reports them. If a policy refuses a topic
    without settings, the defaults of the topic's own settings stay unknown."""
    name, counts = topic["name"], (topic["partitions"] or 1, topic["replication_factor"] or -1)
    for configs in ({}, topic["configs"]):
        trial = create_topics(cluster, [TopicCreation(name, *counts, configs)], deadline, validate_only=True)
        if isinstance(created := trial.get(name), CreatedTopic):
            return {setting: value for setting, value in created.settings.values.items() if setting not in configs}
    return {}


def awaited_topic(cluster: Cluster, name: str, deadline: Deadline, partition_count: int | None = None) -> Topic:
    """Return a topic with its settings. A new topic or partition may take a moment to reach all brokers."""
    deadline.renew()
    backoff, wants = Backoff(), SnapshotRequest((name,), configs=True)
    while True:
        problem = "does not exist, or cannot be described"
        if (topic := observe_topics(cluster, wants, deadline).topics.get(name)) and topic.configs is not None:
            if partition_count in (None, len(topic.partitions)):
                return topic
            problem = f"has the partition count {len(topic.partitions)} in place of {partition_count}"
        backoff.pause(deadline)
        if deadline.expired:
            raise OperationFailed(f"topic {name} {problem}")


def end_offsets(cluster: Cluster, topic: Topic, deadline: Deadline) -> dict[int, int]:
    """Return the end offset of each partition. Raises Declined if a partition has lost its first records."""
    held = ranges(cluster, [(topic.name, entry.number) for entry in topic.partitions], False, deadline)
    for place, (first, _) in held.items():
        if first:
            detail = f"the partition starts at offset {first}, but a restore needs one that starts at offset 0"
            raise other_records(place, detail)
    return {number: end for (_, number), (_, end) in held.items()}


class OtherRecords(Declined):
    """The topic has records that the restore has not written."""


def other_records(place: tuple[str, int], detail: str) -> OtherRecords:
    return OtherRecords(
        f"partition {place[1]} of topic {place[0]} holds records that do not match the remote store: {detail}",
        "restore into a new topic with --as NAME",
    )


class TargetRecords:
    """Compares the committed records of a partition between two offsets, up to the first open transaction.

    `count`: the records that have matched. `offset`: behind the last of them. `producer`: that of the last batch, if a
    restore may have written the batch outside a transaction. `is_compacted`: a record also counts as matched if the
    partition has an unused offset for the record, because the cleaner runs during a restore.
    """

    def __init__(
        self,
        cluster: Cluster,
        place: tuple[str, int],
        span: tuple[int, int],
        deadline: Deadline,
        *,
        is_compacted: bool = False,
    ) -> None:
        self.offset, self.count = span[0], 0
        self._first_offset, self._is_compacted = span[0], is_compacted
        self.producer: tuple[int, int] | None = None
        self._place = place
        self._batches = self._read(cluster, span, deadline)
        self._ahead: PlainBatch | None = None
        self._decoded: deque[tuple[int, records.NewRecord]] = deque()
        self._runs = [(0, self.offset)]
        """Index and offset of the first record of each run of consecutive offsets."""

    @property
    def is_exhausted(self) -> bool:
        self._ahead = self._ahead or next(self._batches, None)
        return not (self._decoded or self._ahead)

    def offset_of(self, index: int) -> int:
        """Return the offset of the matched record with this index, from 0."""
        first, offset = self._runs[bisect_right(self._runs, index, key=lambda run: run[0]) - 1]
        return offset + index - first

    def expect(self, wanted: PlainBatch) -> None:
        """Raises OtherRecords unless the next records are those of this batch."""
        if not self._decoded:
            found = self._next()
            if _content(found) == _content(wanted):
                self._advance(found.header.base_offset, wanted.header.count)
                return
            self._decoded.extend(found.numbered_records())
        for record in wanted.new_records():
            if not self._decoded:
                self._decoded.extend(self._next().numbered_records())
            offset, present = self._decoded[0]
            if present == record:
                self._decoded.popleft()
                self._advance(offset, 1)
            elif self._is_compacted and offset - self._first_offset > self.count:
                self._advance(min(self.offset, offset - 1), 1)
            else:
                raise other_records(self._place, f"the record at offset {offset} differs")

    def _advance(self, offset: int, count: int) -> None:
        if offset != self.offset:
            self._runs.append((self.count, offset))
        self.offset = offset + count
        self.count += count

    def _next(self) -> PlainBatch:
        found, self._ahead = self._ahead or next(self._batches, None), None
        if found is None or found.header.base_offset < self.offset or not found.header.count:
            raise other_records(self._place, f"the record batches differ at offset {self.offset}")
        header = found.header
        is_ours = header.base_sequence == header.base_offset & SEQUENCE_MASK and not header.is_transactional
        self.producer = (header.producer_id, header.producer_epoch) if is_ours else None
        return found

    def _read(self, cluster: Cluster, span: tuple[int, int], deadline: Deadline) -> Iterator[PlainBatch]:
        (topic, number), (first, end) = self._place, span
        deadline.renew()
        if first < end:
            end = min(end, list_offsets(cluster, {self._place: LATEST}, True, deadline)[self._place])
        if first >= end:
            return
        reader = SpanReader(cluster, _FETCH, deadline.timeout_s)
        reader.add({self._place: (first, end)})
        for event in reader.events():
            for data in event.batches if isinstance(event, Portion) else ():
                try:
                    if (header := records.check_batch(data)).count or not self._is_compacted:
                        yield PlainBatch(header, data)
                except WireError as error:
                    raise OperationFailed(f"partition {number} of topic {topic} is damaged: {error}") from None


def _content(batch: PlainBatch) -> tuple[int, int, int, bytes]:
    header = batch.header
    kind = header.attributes & ~records.TRANSACTIONAL
    return kind, header.count, header.base_timestamp, bytes(batch.data[records.HEADER_BYTES :])
