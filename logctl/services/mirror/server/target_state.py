"""Writes positions and chunks of the offset map in the copier's open transaction."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from logctl.client.connection.client import await_response
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.producing.batch_sender import BatchRefused
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import LogctlError
from logctl.services.mirror.model.names import offsets_topic, positions_topic
from logctl.services.mirror.model.positions import PositionLog
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun
from logctl.services.mirror.server.copier_types import CopierLost
from logctl.services.mirror.server.target_writer import REFUSALS, TargetLane, TargetWriter
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.records import NewRecord, build_batch

_BATCH_BYTES: Final = 256 << 10
_LOOK_AGAIN_S: Final = 0.2


class StateWriter:
    def __init__(self, cluster: Cluster, name: str, writer: TargetWriter, timeout_s: float) -> None:
        self._cluster = cluster
        self._writer = writer
        self._timeout_s = timeout_s
        self._topics = positions_topic(name), offsets_topic(name)
        self._lanes = [TargetLane((topic, 0), ZERO_UUID) for topic in self._topics]

    def open(self, deadline: Deadline) -> None:
        """Find the state topics, and begin with empty lanes."""
        for topic in self._cluster.refresh(deadline, self._topics).topics:
            if topic.error_code:
                raise _state_refusal(topic.name, topic.error_code, None)
        self._lanes = [TargetLane((topic, 0), self._cluster.topic_ids[topic]) for topic in self._topics]

    def write(
        self, log: PositionLog, updates: Mapping[TopicPartition, tuple[CopyPosition, Sequence[OffsetRun]]]
    ) -> None:
        """Returns when all records are acknowledged. Other lanes have no batch in flight. Raises CopierLost, or the
        target's refusal."""
        positions, chunks = self._lanes
        chunk_offsets = self._append(chunks, log.prepare(updates))
        self._append(positions, log.position_records(chunk_offsets))

    def _append(self, lane: TargetLane, records: list[NewRecord]) -> list[int]:
        """The offsets of the records."""
        offsets: list[int] = []
        deadline = Deadline(self._timeout_s)
        for batch in _batches(records):
            self._writer.enqueue(lane, batch)
        while lane.queue:
            self._writer.dispatch(only=[lane])
            if not self._writer.has_results:
                await_response([self._cluster.client], min(_LOOK_AGAIN_S, self._writer.wait_s))
            for result in self._writer.collect():
                if isinstance(result, BatchRefused) and result.code in REFUSALS and result.lane is lane:
                    raise _state_refusal(lane.partition[0], result.code, result.message)
                if isinstance(result, BatchRefused) or result.result.base_offset < 0:
                    raise CopierLost(f"target cluster: the mirror could not store its progress: {result.lane.problem}")
                offsets += range(result.result.base_offset, result.result.base_offset + result.batch.count)
                deadline.renew()
            if any(self._cluster.client.throttled_s(broker.address) for broker in self._cluster.brokers.values()):
                deadline.renew()
            if deadline.expired:
                problem = lane.problem or f"topic {lane.partition[0]} did not acknowledge the write {deadline.limit}"
                raise CopierLost(f"target cluster: the mirror could not store its progress: {problem}")
        return offsets


def _state_refusal(topic: str, code: int, message: str | None) -> LogctlError:
    hint = (
        "grant the mirror's user READ and WRITE on the mirror's state topics on the target cluster, "
        "and undo any change to these topics' settings"
    )
    return refusal(f"state topic {topic} on the target cluster", code, message, hint, name=topic)


def _batches(records: list[NewRecord]) -> Iterator[OutgoingBatch]:
    start = size_bytes = 0
    for end, record in enumerate(records, 1):
        size_bytes += len(record.key or b"") + len(record.value or b"")
        if size_bytes >= _BATCH_BYTES or end == len(records):
            yield OutgoingBatch(build_batch(records[start:end], transactional=True), end - start, [], -1, -1)
            start, size_bytes = end, 0
