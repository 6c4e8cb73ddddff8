"""Reads the committed records of source partitions as batches for the target."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from logctl.client.aborted import batches_read
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.mirror.definition import MirroredTopic
from logctl.mirror.progress import CopyPosition, PartitionStop
from logctl.services.mirror.batches import OutgoingBatch
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.records import NewRecord, build_batch, check_batch, iter_records

MEMORY_BYTES: Final = 24 << 20


class SourceBatches(NamedTuple):
    """The next batches of a partition. There may be none: the first response after `assign` or `seek` is always
    reported, and so is a change of `next_offset` or `stable_offset`.

    `next_offset` is behind the batches, and behind markers and aborted batches that follow them."""

    partition: TopicPartition
    batches: list[OutgoingBatch]
    next_offset: int
    source_epoch: int
    stable_offset: int


class SourceStopped(NamedTuple):
    """The partition cannot be read behind the batches that were returned. It is not read until `assign` or `seek`,
    which check the cause again: the result is this stop once more, or `SourceBatches`."""

    partition: TopicPartition
    stop: PartitionStop

    def at(self, position: CopyPosition) -> PartitionStop:
        """The stop, with the target's side of `resumed` taken from the position behind the returned batches."""
        if self.stop.resumed is None:
            return self.stop
        resumed = self.stop.resumed._replace(
            target_topic_id=position.target_topic_id,
            target_offset=position.target_offset,
            timestamp_ms=position.timestamp_ms,
        )
        return self.stop._replace(resumed=resumed)


class SourceReader:
    """Partitions have the source's topic names. A Fetch may wait on the connections of `cluster` between polls.

    `away`: why the source, or the leader of some partition, does not answer; None while all do."""

    def __init__(
        self,
        cluster: Cluster,
        partitions: Mapping[TopicPartition, tuple[MirroredTopic, CopyPosition]],
        memory_bytes: int = MEMORY_BYTES,
    ) -> None:
        self.away: LogctlError | None = None
        self._cluster = cluster
        self._memory_bytes = memory_bytes
        self._partitions = dict(partitions)
        self._paused: set[TopicPartition] = set()

    def assign(self, partitions: Mapping[TopicPartition, tuple[MirroredTopic, CopyPosition]]) -> None:
        """Read these partitions too, or again, from these positions."""
        self._partitions.update(partitions)
        self.resume(partitions)

    def remove(self, partitions: Iterable[TopicPartition]) -> None:
        for partition in partitions:
            self._partitions.pop(partition, None)

    def seek(self, partition: TopicPartition, position: CopyPosition) -> None:
        """Read an assigned partition from `position`. Fetched batches are dropped."""
        self.assign({partition: (self._partitions[partition][0], position)})

    def update_topics(self, topics: Iterable[MirroredTopic]) -> None:
        """Adopt changed settings, and keep the positions."""
        by_name = {topic.source: topic for topic in topics}
        for partition, (topic, position) in self._partitions.items():
            self._partitions[partition] = by_name.get(partition[0], topic), position

    def pause(self, partitions: Iterable[TopicPartition]) -> None:
        """Send no further Fetch for these partitions until `resume`. Batches already requested are still returned."""
        self._paused.update(partitions)

    def resume(self, partitions: Iterable[TopicPartition]) -> None:
        self._paused.difference_update(partitions)

    def close(self) -> None:
        self._partitions.clear()

    def poll(self, max_wait_s: float) -> list[SourceBatches | SourceStopped]:
        """Returns as soon as there is news. The caller bounds its memory by not polling."""
        deadline = Deadline(10.0)
        try:
            self._cluster.refresh(deadline, {topic for topic, _ in self._partitions})
            events = [self._read(partition, deadline) for partition in self._partitions.keys() - self._paused]
            self.away = None
        except (Unreachable, DeadlineExceeded) as error:
            self.away, events = error, []
        for event in events:
            topic, position = self._partitions[event.partition]
            self._partitions[event.partition] = topic, position._replace(source_offset=event.next_offset)
        if not any(event.batches for event in events):
            deadline.pause(max_wait_s)
        return [event for event in events if event.stable_offset >= 0]

    def _read(self, partition: TopicPartition, deadline: Deadline) -> SourceBatches:
        topic, position = self._partitions[partition]
        offset, epoch = position.source_offset, position.source_epoch
        wanted = FetchPartition(partition=partition[1], fetch_offset=offset, partition_max_bytes=1 << 20)
        topics = [FetchTopic(topic=topic.source, topic_id=topic.source_id, partitions=[wanted])]
        address = self._cluster.address(self._cluster.leaders[partition].node_id)
        response = self._cluster.client.ask(address, FetchRequest(isolation_level=1, topics=topics), deadline)
        answer = response.responses[0].partitions[0]
        batches = []
        for batch, header, is_read in batches_read(answer, check_batch):
            records = [record for record in iter_records(batch) if is_read and record.offset >= offset]
            offset, epoch = header.last_offset + 1, header.leader_epoch
            if records:
                new = [NewRecord(one.key, one.value, one.headers, one.timestamp) for one in records]
                runs = [(record.offset, 1) for record in records]
                data = build_batch(new, transactional=True)
                batches.append(OutgoingBatch(data, len(new), runs, header.max_timestamp, epoch))
        return SourceBatches(partition, batches, offset, epoch, answer.last_stable_offset)
