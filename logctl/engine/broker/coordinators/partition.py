"""One partition of a coordinator's topic on this node: its shard, its log, and responses that wait for the log.

States: *loading* (the log is replayed in slices, requests get COORDINATOR_LOAD_IN_PROGRESS), *active*, *closed*
(another node leads, or the topic is gone). After a write that the log refuses, or a disk that fails, the shard's state
no longer matches the log. All waiting requests then fail with a code for the coordinator's clients (`_FROM_LOG`; most
of them look for the coordinator again), and the partition is loaded anew.

Durability: the records of a result are appended, and its responses wait until the high watermark covers everything
appended so far, also by earlier steps, because a response may depend on that. Otherwise they are sent at once.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.engine.broker.coordinators.batches import batch_of_one
from logctl.engine.broker.coordinators.result import CoordinatorResult, PendingReply
from logctl.engine.broker.coordinators.shard import CoordinatorShard, CoordinatorTopic
from logctl.engine.broker.partitions.purgatory import DelayedOperation
from logctl.wire import compression, errors
from logctl.wire.errors import WireError
from logctl.wire.primitives import MalformedMessage
from logctl.wire.records import CONTROL_COMMIT, NewRecord, build_batch, control_type, iter_batches, iter_records
from logctl.wire.records import read_header as read_batch_header
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.wall_clock import WallClock

LOAD_SLICE_BYTES: Final = 256 << 10
BATCH_BYTES: Final = 512 << 10

_FROM_LOG: Final = {
    errors.UNKNOWN_TOPIC_OR_PARTITION: errors.COORDINATOR_NOT_AVAILABLE,
    errors.NOT_ENOUGH_REPLICAS: errors.COORDINATOR_NOT_AVAILABLE,
    errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND: errors.COORDINATOR_NOT_AVAILABLE,
    errors.REQUEST_TIMED_OUT: errors.COORDINATOR_NOT_AVAILABLE,
    errors.NOT_LEADER_OR_FOLLOWER: errors.NOT_COORDINATOR,
    errors.KAFKA_STORAGE_ERROR: errors.NOT_COORDINATOR,
    errors.MESSAGE_TOO_LARGE: errors.UNKNOWN_SERVER_ERROR,
    errors.RECORD_LIST_TOO_LARGE: errors.UNKNOWN_SERVER_ERROR,
}


class _Due(NamedTuple):
    end_offset: int
    deadline_ms: int
    reply: PendingReply
    response: Message | None


class _Release(DelayedOperation):
    """Watches the replica while answers wait for it. Stands for no single request."""

    def __init__(self, coordinator: CoordinatorPartition[Any], deadline_ms: int) -> None:
        super().__init__(self, [coordinator.replica], deadline_ms)  # type: ignore[arg-type]
        self._coordinator = coordinator

    def attempt(self, now_ms: int) -> bool:
        return self._coordinator.release()

    def give_up(self, now_ms: int) -> None:
        self._coordinator.on_timeout(now_ms)


class CoordinatorPartition[ShardType: CoordinatorShard]:
    """See above. `log_event(message)` writes to the node's log."""

    def __init__(
        self,
        replica: Replica,
        topic: CoordinatorTopic,
        new_shard: Callable[[], ShardType],
        waiting: DelayedOperationPurgatory,
        wall: WallClock,
        log_event: Callable[[str], None],
    ) -> None:
        self.replica = replica
        self.leader_epoch = replica.leader_epoch
        self.name = f"{replica.topic}-{replica.partition}"
        self._topic = topic
        self._new_shard = new_shard
        self._waiting = waiting
        self._wall = wall
        self._log_event = log_event
        self._codec = compression.NAMES[topic.codec]
        self._due: deque[_Due] = deque()
        self._parked: _Release | None = None
        self.shard = new_shard()
        self.loading = True
        self._position = replica.log.start_offset
        self._loaded_records = 0
        self._appended_end = 0

    @property
    def partition(self) -> int:
        return self.replica.partition

    @property
    def end_offset(self) -> int:
        """Behind the last record this shard rests on, also if the log has lost that record."""
        return max(self.replica.log.end_offset, self._appended_end)

    # Loading.

    def load(self, now_ms: int) -> int:
        """Replay another slice of the log; answers its size in bytes. Raises DiskFault, WireError."""
        log = self.replica.log
        found = log.read(self._position, LOAD_SLICE_BYTES, log.written_end, minimum_one_batch=True)
        data = found.file.pread(found.length, found.position) if found.file is not None else b""
        for batch in iter_batches(data):
            self._replay_batch(batch, self._wall.at(now_ms))
        if self._position >= log.written_end or not data:
            self._begin(now_ms)
        return len(data)

    def _replay_batch(self, batch: memoryview, wall_ms: int) -> None:
        header = read_batch_header(batch)
        self._position = header.base_offset + header.last_offset_delta + 1
        if header.is_control:
            if header.producer_id >= 0 and header.count:  # compaction leaves the header of an expired marker
                self.shard.replay_marker(header.producer_id, control_type(batch)[0] == CONTROL_COMMIT)
            return
        producer_id = header.producer_id if header.is_transactional else -1
        for record in iter_records(batch):
            self._loaded_records += 1
            try:
                self.shard.replay_record(record.key, record.value, wall_ms, producer_id, record.offset)
            except (MalformedMessage, ValueError) as error:
                self._log_event(f"{self.name}: the coordinator skipped the record at offset {record.offset}: {error}")

    def _begin(self, now_ms: int) -> None:
        self.loading = False
        if self._loaded_records:
            content = f"{self.shard.count()} {self._topic.content}"
            self._log_event(f"The coordinator has loaded {self.name}: {self._loaded_records} records, {content}")
        result = CoordinatorResult(now_ms, self._wall.ahead_ms)
        self.shard.loaded(result)
        self.finish(result)

    def start_over(self, now_ms: int, code: int) -> None:
        """What the shard says is not what the log says: forget it, and load again."""
        self.close(now_ms, code)
        self.shard = self._new_shard()
        self._position = self.replica.log.start_offset
        self._loaded_records = 0
        self._appended_end = 0

    def close(self, now_ms: int, code: int = errors.NOT_COORDINATOR) -> None:
        """This node does not coordinate the partition any more: fail all waiting requests."""
        self.loading = True  # first, because a failed request may be submitted again at once
        result = CoordinatorResult(now_ms, self._wall.ahead_ms)
        self.shard.unload(result)
        for reply, response in result.answers:
            reply(response)
        self._fail_all(code)

    # Turns.

    @property
    def has_lost_writes(self) -> bool:
        """Whether something appended did not reach the file (a disk was full): the shard says more than the log."""
        return self.replica.log.end_offset < self._appended_end

    def finish(self, result: CoordinatorResult) -> None:
        """Append the records and let the responses wait for them. Raises WireError when the log refuses; the shard is
        loading again then, and all responses are errors."""
        if result.entries:
            encoded = [self.shard.encode(entry, result.wall_ms) for entry in result.entries]
            try:
                self._append(encoded, result)
            except WireError as error:
                code = _FROM_LOG.get(error.code, error.code)
                content = self._topic.content
                self._log_event(f"A write to {self.name} failed ({error}); reloading the {content} from that partition")
                self.start_over(result.now_ms, code)
                for reply, _ in result.answers:
                    reply.fail(code)
                raise WireError(code, error.message) from error
        for reply, response in result.answers:
            self.when_durable(reply, response, result.now_ms)

    def _append(self, encoded: list[NewRecord], result: CoordinatorResult) -> None:
        if len(encoded) == 1 and self._codec == "none" and encoded[0].value is not None and result.producer_id < 0:
            self.replica.append_own(memoryview(batch_of_one(encoded[0])), result.now_ms)
        else:
            for chunk in _chunks(encoded):
                batch = build_batch(
                    chunk,
                    compression=self._codec,
                    producer_id=result.producer_id,
                    producer_epoch=result.producer_epoch,
                    base_sequence=0 if result.is_transactional else -1,
                    transactional=result.is_transactional,
                )
                self.replica.append_own(memoryview(batch), result.now_ms)
        self._appended_end = self.end_offset

    def append_marker(self, batch: memoryview, producer_id: int, commit: bool, now_ms: int) -> None:
        """End a transaction in the log and in the shard. Raises WireError; nothing has changed then."""
        self.replica.append_own(batch, now_ms)
        self._appended_end = self.end_offset
        self.shard.replay_marker(producer_id, commit)

    def when_durable(self, reply: PendingReply, response: Message | None, now_ms: int) -> None:
        """Answer once everything appended so far is durable."""
        if self.is_durable:
            reply(response)
            return
        self._due.append(_Due(self.end_offset, now_ms + self._topic.response_timeout_ms, reply, response))
        self._watch()

    def _watch(self) -> None:
        if (self._parked is None or self._parked.done) and self._due:  # done: after an internal fault
            self._parked = _Release(self, self._due[0].deadline_ms)
            self._waiting.park(self._parked)

    @property
    def is_durable(self) -> bool:
        return self.replica.high_watermark >= self.end_offset

    def release(self) -> bool:
        """The high watermark has moved, or the replica has changed: send what is durable. True when nothing waits."""
        if self.replica.refusal:
            self._fail_all(_FROM_LOG.get(self.replica.refusal, self.replica.refusal))
        durable = self.replica.high_watermark
        while self._due and self._due[0].end_offset <= durable:
            due = self._due.popleft()
            due.reply(due.response)
        if self.has_lost_writes:
            self._fail_all(errors.COORDINATOR_NOT_AVAILABLE)
        if self._due:
            return False
        self._parked = None
        return True

    def on_timeout(self, now_ms: int) -> None:
        """The disk takes too long: requests whose time is up get an error, though their records may be kept."""
        self._parked = None
        while self._due and self._due[0].deadline_ms <= now_ms:
            self._due.popleft().reply.fail(errors.COORDINATOR_NOT_AVAILABLE)
        self._watch()

    def _fail_all(self, code: int) -> None:
        due, self._due = self._due, deque()
        for one in due:
            one.reply.fail(code)


def _chunks(encoded: list[NewRecord]) -> Iterator[list[NewRecord]]:
    """Records in runs that fit a batch."""
    chunk: list[NewRecord] = []
    size = 0
    for record in encoded:
        bytes_ = len(record.key or b"") + len(record.value or b"")
        if chunk and size + bytes_ > BATCH_BYTES:
            yield chunk
            chunk, size = [], 0
        chunk.append(record)
        size += bytes_
    if chunk:
        yield chunk
