"""Writing events to `__remote_log_metadata`.

An event counts only when `metadata_reader.py` has read it back: it is then committed, and in this node's catalogue.
Until then it is sent again from time to time. That needs no idempotence, because the catalogue ignores repeated events.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

from logctl.common.errors import LogctlError
from logctl.engine.broker.request import TIER_WRITE_LANE
from logctl.tier.events import SegmentState, encode_event
from logctl.tier.names import METADATA_TOPIC
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.tiering.faults import TaskFault
    from logctl.engine.broker.tiering.metadata_reader import MetadataPartition, MetadataReader
    from logctl.tier.segment import RemotePartition, RemoteSegment

_BATCH_EVENTS: Final = 1000
_TIMEOUT_MS: Final = 5000
_RETRY_MS: Final = 250
_SILENT_MS: Final = 10_000
"""Failures are reported after so long: a change of leader takes less."""
_HINT: Final = f"Check topic {METADATA_TOPIC} with `logctl cluster health`; the brokers need WRITE on it"


class _Sending:
    """The batch that was last sent to one partition of the topic."""

    def __init__(self, now_ms: int) -> None:
        self.last_value = b""
        self.since_ms = now_ms
        self.resend_ms = 0
        self.is_in_flight = False
        self.obstacle = ""


class MetadataWriter:
    def __init__(self, broker: Broker, reader: MetadataReader, fault: TaskFault) -> None:
        self._broker = broker
        self._reader = reader
        self._fault = fault
        self._sending: dict[MetadataPartition, _Sending] = {}

    def publish(self, segments: Iterable[RemoteSegment], state: SegmentState) -> None:
        """Does nothing without a metadata topic."""
        now_ms = self._broker.clock()
        wall_ms = self._broker.wall.at(now_ms)
        for segment in segments:
            if (home := self._reader.home_of(segment.partition)) is not None:
                home.unconfirmed[encode_event(segment, state, self._broker.node_id, wall_ms)] = segment.partition
                self._sending.setdefault(home, _Sending(now_ms))

    def is_publishing(self, partition: RemotePartition) -> bool:
        """Whether the catalogue lacks an event of this node about the partition."""
        home = self._reader.home_of(partition) if self._sending else None
        return home is not None and partition in home.unconfirmed.values()

    def next_deadline_ms(self) -> int | None:
        return min((due for home in self._sending if (due := self._due_ms(home)) is not None), default=None)

    def _due_ms(self, home: MetadataPartition) -> int | None:
        sending = self._sending[home]
        if sending.is_in_flight:
            return None
        return sending.resend_ms if sending.last_value in home.unconfirmed else 0

    def tick(self, now_ms: int) -> None:
        for home, sending in list(self._sending.items()):
            if (due_ms := self._due_ms(home)) is None or now_ms < due_ms:
                continue
            if not home.unconfirmed or home not in self._reader.partitions:
                del self._sending[home]
                continue
            if sending.last_value not in home.unconfirmed:
                sending.since_ms = now_ms
            self._send(home, sending, now_ms)
        self._report(now_ms)

    def _report(self, now_ms: int) -> None:
        for home, sending in self._sending.items():
            if now_ms - sending.since_ms >= _SILENT_MS:
                reason = sending.obstacle or "the records that this node last sent to it are still not committed"
                message = f"{METADATA_TOPIC}-{home.number} cannot be written: {reason}"
                self._fault.failed(LogctlError(message, _HINT), now_ms)
                return
        self._fault.succeeded()

    def _send(self, home: MetadataPartition, sending: _Sending, now_ms: int) -> None:
        values = list(islice(home.unconfirmed, _BATCH_EVENTS))
        batch = memoryview(build_batch([NewRecord(None, value, (), self._broker.wall.at(now_ms)) for value in values]))
        sending.last_value, sending.resend_ms, sending.obstacle = values[-1], now_ms + _TIMEOUT_MS, ""
        broker, leader = self._broker, self._reader.leader_of(home)
        replica = broker.replicas.get(METADATA_TOPIC, home.number)
        if leader >= 0 and leader != broker.node_id:
            assert self._reader.topic is not None
            topic = TopicProduceData(METADATA_TOPIC, self._reader.topic.topic_id)
            topic.partition_data = [PartitionProduceData(home.number, batch)]
            request = ProduceRequest(acks=-1, timeout_ms=_TIMEOUT_MS, topic_data=[topic])
            sending.is_in_flight = True
            broker.send_to_node(leader, TIER_WRITE_LANE, request, partial(self._on_response, sending), 2 * _TIMEOUT_MS)
            return
        try:
            if replica is None:
                raise WireError(errors.LEADER_NOT_AVAILABLE)
            replica.append_own(batch, now_ms)
        except (WireError, LogctlError) as error:
            self._refused(sending, error.message)

    def _on_response(self, sending: _Sending, response: Any) -> None:
        sending.is_in_flight = False
        if response is None:
            self._refused(sending, "its leader does not answer")
        elif code := response.responses[0].partition_responses[0].error_code:
            self._refused(sending, errors.describe(code).meaning)
        else:
            sending.resend_ms = self._broker.clock() + _TIMEOUT_MS

    def _refused(self, sending: _Sending, obstacle: str) -> None:
        now_ms = self._broker.clock()
        sending.obstacle = obstacle
        sending.resend_ms = now_ms + min(max(now_ms - sending.since_ms, _RETRY_MS), _TIMEOUT_MS)
