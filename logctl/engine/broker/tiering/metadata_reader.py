"""Reading `__remote_log_metadata` into the catalogue of remote segments.

Every broker reads all partitions of the topic, as a consumer would: from its own log where it leads, else with one
fetch at a time for each leader. A partition is *loaded* once it was read up to the high watermark that an established
leader reported after this node's start. The catalogue then has every event that this node has ever acted on. It is
*current* once it has reached a high watermark that was reported after the last call of `catch_up`.

A partition whose log was truncated below what was read, after an unclean election, is read again from its beginning.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.common.errors import LogctlError
from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory, Watcher
from logctl.engine.broker.request import TIER_READ_LANE
from logctl.engine.broker.tiering.faults import TaskFault
from logctl.engine.log.disk import DiskFault
from logctl.tier.catalogue import PartitionSegments, SegmentCatalogue
from logctl.tier.events import decode_event, metadata_partition, stored_values
from logctl.tier.names import METADATA_TOPIC
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from logctl.wire.primitives import MalformedMessage
from logctl.wire.special_timestamps import EARLIEST, LATEST

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.controller.image import TopicImage
    from logctl.tier.segment import RemotePartition

_PORTION_BYTES: Final = 128 << 10
"""Applied in one tick: about five milliseconds."""
_WAIT_MS: Final = 1000
_TIMEOUT_MS: Final = 10_000
_RETRY_MS: Final = 100
_SILENT_MS: Final = 10_000
"""Failures are reported after so long: a change of leader takes less."""
_HINT: Final = f"Check topic {METADATA_TOPIC} with `logctl cluster health`; the brokers need READ and WRITE on it"


class MetadataPartition:
    """`position`, `loaded_at` and `current_at` are None until the leader has reported them."""

    def __init__(self, number: int) -> None:
        self.number = number
        self.catalogue = SegmentCatalogue()
        self.position: int | None = None
        self.loaded_at: int | None = None
        self.current_at: int | None = None
        self.last_epoch = -1
        self.retry_ms = 0
        self.failing_since_ms: int | None = None
        self.unconfirmed: dict[bytes, RemotePartition] = {}
        """Events of this node that were not read back yet, in order (`metadata_writer.py`)."""
        self.has_reported_garbage = False

    @property
    def is_loaded(self) -> bool:
        return self.position is not None and self.loaded_at is not None and self.position >= self.loaded_at

    @property
    def is_current(self) -> bool:
        return self.is_loaded and self.current_at is not None and (self.position or 0) >= self.current_at

    def forget(self) -> None:
        self.catalogue = SegmentCatalogue()
        self.position = self.loaded_at = self.current_at = None
        self.last_epoch = -1


class MetadataReader(Watcher):
    """`changed` is called with each partition that got events, and `loaded` when more can be looked up than before."""

    def __init__(
        self, broker: Broker, changed: Callable[[RemotePartition], None], loaded: Callable[[], None], fault: TaskFault
    ) -> None:
        self.partitions: list[MetadataPartition] = []
        self.topic: TopicImage | None = None
        self.due_ms: int | None = None
        self._broker = broker
        self._changed = changed
        self._loaded = loaded
        self._fault = fault
        self._asked: set[int] = set()
        """The leaders with a request in flight."""

    def follow(self, topic: TopicImage | None) -> None:
        """The metadata topic as the image has it now."""
        if topic is self.topic:
            return
        if topic is None or self.topic is None or _shape(topic) != _shape(self.topic):
            self.partitions = [MetadataPartition(number) for number in range(len(topic.partitions) if topic else 0)]
        self.topic, self.due_ms = topic, 0

    def home_of(self, partition: RemotePartition) -> MetadataPartition | None:
        return self.partitions[metadata_partition(partition, len(self.partitions))] if self.partitions else None

    def segments_of(self, partition: RemotePartition) -> PartitionSegments | None:
        """None until they are loaded."""
        home = self.home_of(partition)
        return home.catalogue[partition] if home is not None and home.is_loaded else None

    def catch_up(self, home: MetadataPartition) -> None:
        home.current_at, self.due_ms = None, 0

    def leader_of(self, home: MetadataPartition) -> int:
        assert self.topic is not None
        return self.topic.partitions[home.number].leader

    def stirred(self, waiting: DelayedOperationPurgatory, now_ms: int) -> None:
        self.due_ms = 0

    def tick(self, now_ms: int) -> None:
        if self.due_ms is None or now_ms < self.due_ms:
            return
        self.due_ms = None
        by_leader: dict[int, list[MetadataPartition]] = {}
        for home in self.partitions:
            if now_ms < home.retry_ms:
                self._wake_at(home.retry_ms)
            elif (leader := self.leader_of(home)) < 0:
                self._failed(home, "it has no leader")
            else:
                by_leader.setdefault(leader, []).append(home)
        budget_bytes = _PORTION_BYTES
        for home in by_leader.pop(self._broker.node_id, ()):
            if budget_bytes > 0:  # otherwise the next tick is due at once
                budget_bytes -= self._read_own(home, budget_bytes)
        for leader in by_leader.keys() - self._asked:
            self._ask(leader, by_leader[leader])

    def _wake_at(self, due_ms: int) -> None:
        self.due_ms = due_ms if self.due_ms is None else min(self.due_ms, due_ms)

    def _failed(self, home: MetadataPartition, reason: str) -> None:
        now_ms = self._broker.clock()
        if home.failing_since_ms is None:
            home.failing_since_ms = now_ms
        failing_ms = now_ms - home.failing_since_ms
        home.retry_ms = now_ms + min(max(failing_ms, _RETRY_MS), _WAIT_MS)
        self._wake_at(home.retry_ms)
        if failing_ms >= _SILENT_MS:
            self._fault.failed(LogctlError(f"{METADATA_TOPIC}-{home.number} cannot be read: {reason}", _HINT), now_ms)

    def _answered(self, home: MetadataPartition) -> None:
        home.failing_since_ms = None
        if self._fault.message and all(other.failing_since_ms is None for other in self.partitions):
            self._fault.succeeded()

    # ---- partitions that this node leads ----

    def _read_own(self, home: MetadataPartition, budget_bytes: int) -> int:
        """Returns the bytes that were read."""
        replica = self._broker.replicas.get(METADATA_TOPIC, home.number)
        if replica is None or not replica.is_leader:
            self._failed(home, "its log on this node is offline")
            return 0
        replica.watch(self)
        try:
            return self._read_log(home, replica, budget_bytes) if replica.is_established else 0
        except (WireError, DiskFault) as error:
            self._failed(home, error.message)
            return 0

    def _read_log(self, home: MetadataPartition, replica: Replica, budget_bytes: int) -> int:
        log = replica.log
        if home.position is not None and home.last_epoch >= 0:
            epoch, end_offset = log.end_offset_for_epoch(home.last_epoch)
            if epoch != home.last_epoch or end_offset < home.position:
                home.forget()
        home.position = max(home.position or 0, log.start_offset)
        self._expect(home, replica.high_watermark)
        self._answered(home)
        if home.position >= replica.high_watermark:
            return 0
        found = log.read(home.position, budget_bytes, replica.high_watermark, True)
        if found.file is None:  # the log has a gap at its end
            self._apply(home, b"", replica.high_watermark)
            return 0
        self._apply(home, found.file.pread(found.length, found.position))
        self.due_ms = 0
        return found.length

    # ---- partitions of other leaders ----

    def _ask(self, leader: int, homes: list[MetadataPartition]) -> None:
        assert self.topic is not None
        epochs = {home.number: self.topic.partitions[home.number].leader_epoch for home in homes}
        request: ListOffsetsRequest | FetchRequest
        if unplaced := [home for home in homes if home.position is None or home.current_at is None]:
            asked = [
                ListOffsetsPartition(home.number, epochs[home.number], EARLIEST if home.position is None else LATEST)
                for home in unplaced
            ]
            request = ListOffsetsRequest(replica_id=-1, topics=[ListOffsetsTopic(METADATA_TOPIC, asked)])
            homes, take = unplaced, self._take_offsets
        else:
            wanted = [
                FetchPartition(one.number, epochs[one.number], one.position or 0, one.last_epoch, -1, _PORTION_BYTES)
                for one in homes
            ]
            topics = [FetchTopic(METADATA_TOPIC, self.topic.topic_id, wanted)]
            request = FetchRequest(max_wait_ms=_WAIT_MS, min_bytes=1, max_bytes=_PORTION_BYTES, topics=topics)
            take = self._take_records
        self._asked.add(leader)
        positions = {home.number: (home, home.position) for home in homes}
        done = partial(self._on_response, leader, positions, take)
        self._broker.send_to_node(leader, TIER_READ_LANE, request, done, _TIMEOUT_MS)

    def _on_response(
        self,
        leader: int,
        positions: dict[int, tuple[MetadataPartition, int | None]],
        take: Callable[[MetadataPartition, Any], None],
        response: Any,
    ) -> None:
        self._asked.discard(leader)
        self._wake_at(self._broker.clock() + getattr(response, "throttle_time_ms", 0))
        topics = [] if response is None else response.responses if take == self._take_records else response.topics
        answers = {answer.partition_index: answer for topic in topics for answer in topic.partitions}
        for number, (home, position) in positions.items():
            if home not in self.partitions or home.position != position:
                continue
            try:
                if number in answers:
                    take(home, answers[number])
                elif response is None or getattr(response, "error_code", None):
                    self._failed(home, f"broker {leader} does not answer")
            except WireError as error:
                self._failed(home, error.message)

    def _take_offsets(self, home: MetadataPartition, answer: Any) -> None:
        if answer.error_code:
            raise WireError(answer.error_code)
        if home.position is None:
            home.position = answer.offset
        else:
            self._expect(home, answer.offset)

    def _take_records(self, home: MetadataPartition, answer: Any) -> None:
        if answer.error_code == errors.OFFSET_OUT_OF_RANGE or answer.diverging_epoch.epoch >= 0:
            home.forget()
        elif answer.error_code:
            raise WireError(answer.error_code)
        else:
            self._apply(home, answer.records or b"")
            self._answered(home)

    # ---- events ----

    def _expect(self, home: MetadataPartition, high_watermark: int) -> None:
        if home.current_at is None:
            home.current_at = high_watermark
            home.loaded_at = high_watermark if home.loaded_at is None else home.loaded_at
            if home.is_current:
                self._loaded()

    def _apply(self, home: MetadataPartition, batches: bytes | memoryview, end_offset: int | None = None) -> None:
        """Raises WireError for a damaged batch."""
        was_loaded, unconfirmed, apply = home.is_loaded, home.unconfirmed, home.catalogue.apply
        was_current = home.is_current
        for offset, epoch, value in stored_values(batches, home.position or 0):
            home.position, home.last_epoch = offset + 1, epoch
            try:
                event = None if value is None else decode_event(value)
            except MalformedMessage as problem:
                self._report_garbage(home, offset, problem)
                continue
            if event is not None:
                apply(event)
                if unconfirmed:
                    unconfirmed.pop(value or b"", None)
                if was_loaded:
                    self._changed(event[0])
        if end_offset is not None:
            home.position = end_offset
        if (home.is_loaded, home.is_current) != (was_loaded, was_current):
            self._loaded()

    def _report_garbage(self, home: MetadataPartition, offset: int, problem: MalformedMessage) -> None:
        if not home.has_reported_garbage:
            home.has_reported_garbage = True
            place = f"offset {offset} of {METADATA_TOPIC}-{home.number}"
            later = "Further unusable records of that partition are skipped without a log message"
            self._broker.log_event("tier", f"Skipping the unusable record at {place}: {problem}. {later}")


def _shape(topic: TopicImage) -> tuple[bytes, int]:
    return topic.topic_id, len(topic.partitions)
