"""Appends each record once and without transaction markers, also if the writer is killed, frozen or replaced.

Theory of operation
-------------------
1. The caller commits an intent (`intents.py`) in a topic or group of its own, with a transaction that fences earlier
   writers. The intent gives each of the next records its sequence number.
2. `lease` then lets this writer send those records, as idempotent batches outside the transaction.
3. A successor searches the partition for the intent's records, and sends the rest under the same producer, epoch and
   sequence numbers. The broker takes each number once, whichever writer sends it.
4. If the successor no longer has the very same records, it takes the next epoch, whose first batch fences the old one.

A broker that has forgotten a producer accepts any of its batches, and a new epoch fences only once a batch of it is
there. Two rules cover that time. A writer sends only for `LEASE_S` after its last commit, so one that wakes from a
freeze has to commit first, and is fenced. And a batch states the offset that it expects, which a logctl node checks
(`wire/append_conditions.py`).
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from typing import Any, Final

from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import Range, TopicPartition
from logctl.client.producing.batch_sender import (
    RECORD_REFUSALS,
    SEQUENCE_MASK,
    BatchAppended,
    BatchRefused,
    BatchSender,
    Lane,
    SendableBatch,
    SendFailure,
)
from logctl.client.producing.intents import Intent
from logctl.client.producing.producer import new_producer_id
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import OperationFailed
from logctl.common.system.clocks import boot_time_s
from logctl.wire import append_conditions, errors, records

LEASE_S: Final = 10.0
CONFLICTS: Final = frozenset(
    (
        errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
        errors.DUPLICATE_SEQUENCE_NUMBER,
        errors.INVALID_PRODUCER_EPOCH,
        errors.UNKNOWN_PRODUCER_ID,
    )
)
"""The partition is not as the writer assumes: another writer has been there, or the log has lost records."""
REFUSALS: Final = RECORD_REFUSALS | {
    errors.INVALID_TOPIC_EXCEPTION,
    errors.POLICY_VIOLATION,
    errors.TOPIC_AUTHORIZATION_FAILED,
    errors.UNSUPPORTED_COMPRESSION_TYPE,
    errors.UNSUPPORTED_FOR_MESSAGE_FORMAT,
}
"""The batch was not appended, and a repetition would be refused too."""
_RELOCATING_EPOCH: Final = 0x6000
_LAST_EPOCH: Final = 0x7FFE
_LOOK_AGAIN_S: Final = 0.2


def new_producer(cluster: Cluster, deadline: Deadline) -> tuple[int, int]:
    """Return the id and the epoch of a new idempotent producer."""
    backoff = Backoff()
    while True:
        code, identity = new_producer_id(cluster, deadline)
        if not code:
            return identity
        if deadline.expired or not errors.describe(code).retriable:
            raise refusal("cannot get a producer id", code)
        backoff.pause(deadline)


def relocating_producer(cluster: Cluster, deadline: Deadline) -> tuple[int, int]:
    """Return a new producer for a mirror or a restore. Its epochs are higher than those that applications reach."""
    return new_producer(cluster, deadline)[0], _RELOCATING_EPOCH


def is_relocated(header: records.BatchHeader) -> bool:
    """Return whether a mirror or a restore has written the batch."""
    return header.producer_epoch >= _RELOCATING_EPOCH and not header.is_transactional


def next_epoch(producer: tuple[int, int]) -> tuple[int, int] | None:
    """Return the producer with its next epoch, or None if it has none."""
    return (producer[0], producer[1] + 1) if 0 <= producer[1] < _LAST_EPOCH else None


class ExactLane[BatchT: SendableBatch](Lane[BatchT]):
    """`announced`: how many of the queue's first batches may be sent. `offset`: none of the queue's records is below
    it. With `is_exclusive`, no other producer is to write to the partition, so `offset` is where it ends."""

    def __init__(self, partition: TopicPartition, topic_id: bytes, *, is_exclusive: bool = False) -> None:
        super().__init__(partition, topic_id)
        self.is_exclusive = is_exclusive
        self.announced = self.offset = 0

    def continue_intent(self, intent: Intent) -> None:
        """Take the place of the writer that has announced an intent."""
        self.identity, self.offset = (intent.producer_id, intent.epoch), intent.offset
        self.sequence = intent.sequence & SEQUENCE_MASK

    def begin_epoch(self, new: Callable[[], tuple[int, int]]) -> None:
        """Give up the announced sequence numbers. `new` gives a producer to a lane that has none, or no epoch left."""
        self.identity, self.sequence = next_epoch(self.identity) or new(), 0

    def may_send(self) -> bool:
        return self.sent < self.announced

    def stamped(self, batch: BatchT, sequence: int) -> bytearray:
        data = super().stamped(batch, sequence)
        records.stamp(data, 0, 0, self.condition(sequence))
        return data

    def condition(self, sequence: int) -> int:
        """Return the partition leader epoch of the batch with this sequence number."""
        if self.is_exclusive:
            return append_conditions.at_end(self.offset + ((sequence - self.sequence) & SEQUENCE_MASK))
        return -1 if sequence else append_conditions.nothing_own_since(self.offset)


class ExactWriter[BatchT: SendableBatch](BatchSender[BatchT]):
    """See the module's theory of operation. All lanes are ExactLanes. `lease_s`: math.inf for a caller whose intent
    never changes, and which therefore commits none."""

    _ACKNOWLEDGING = (errors.NONE,)  # callers need the offset of each batch

    def __init__(self, cluster: Cluster, request_timeout_s: float, lease_s: float = LEASE_S) -> None:
        super().__init__(cluster, request_timeout_s)
        self._lease_s = lease_s
        self._leased_s = -math.inf
        self.late: list[tuple[TopicPartition, Range]] = []
        """The records that were acknowledged after the end of the lease. A successor may have written them too."""

    def lease(self, committed_s: float) -> None:
        """Allow sending after a commit of the intents. `committed_s`: `boot_time_s` before that commit's request."""
        self._leased_s, self.late = committed_s, []
        self.next_transaction()

    def end_lease(self) -> None:
        """Send nothing until the next commit."""
        self._leased_s = -math.inf

    @property
    def renewal_wait_s(self) -> float:
        """The time until a caller with unacknowledged batches has to commit again."""
        return max(0.0, self._leased_s + self._lease_s / 2 - boot_time_s())

    def drop(self, lane: Lane[BatchT]) -> None:
        assert isinstance(lane, ExactLane)
        lane.announced = 0
        super().drop(lane)

    def replace_first(self, lane: Lane[BatchT], parts: list[BatchT]) -> None:
        """The parts have the same records, so the intent still holds."""
        assert isinstance(lane, ExactLane)
        announced = lane.announced + len(parts) - 1
        super().replace_first(lane, parts)
        lane.announced = announced

    def results_until(
        self, is_done: Callable[[], bool], patience: Deadline, renew: Callable[[], None] | None = None
    ) -> Iterator[BatchAppended[BatchT] | BatchRefused[BatchT]]:
        """Send, and yield the results until `is_done`. `renew` commits again, and calls `lease`.

        Raises OperationFailed if `patience`, which each result renews, ends."""
        cluster = self._cluster
        patience.renew()
        while True:
            yield from (results := self.collect())
            if renew and not self.renewal_wait_s and not is_done():
                renew()
            self.dispatch()
            if is_done():
                return
            if results or any(cluster.client.throttled_s(broker.address) for broker in cluster.brokers.values()):
                patience.renew()
            if patience.expired:
                problem = next((lane.problem for lane in self.failing), "a leader did not answer")
                raise OperationFailed(f"the cluster accepted no records {patience.limit}: {problem}")
            if not self.has_results:
                self.await_results(min(_LOOK_AGAIN_S, patience.left_s))

    def late_sentence(self) -> str:
        """Return the report of a writer that has turned out to be fenced, or nothing if no record was late."""
        spans = (f"{topic}:{number} at offsets {first} to {end - 1}" for (topic, number), (first, end) in self.late)
        start = "after a long pause of this writer, whose successor may have written them too, records were appended to"
        return f"{start} {', '.join(spans)}" if self.late else ""

    def _has_lease(self) -> bool:
        return boot_time_s() - self._leased_s < self._lease_s

    def _choose(self) -> dict[int, list[Lane[BatchT]]]:
        return super()._choose() if self._has_lease() else {}

    def _acknowledged(self, lane: Lane[BatchT], result: Any) -> BatchAppended[BatchT]:
        assert isinstance(lane, ExactLane)
        appended = super()._acknowledged(lane, result)._replace(skipped=result.base_offset - lane.offset)
        lane.announced -= 1
        lane.offset = result.base_offset + appended.batch.count
        if not self._has_lease():
            self.late.append((lane.partition, Range(result.base_offset, lane.offset)))
        return appended

    def _judge(self, lane: Lane[BatchT], code: int, result: Any) -> SendFailure:
        failure = super()._judge(lane, code, result)
        return failure._replace(may_be_appended=False, is_final=True) if code in REFUSALS | CONFLICTS else failure

    def _lookup_deadline(self) -> Deadline:
        return Deadline(min(5.0, self._request_timeout_ms / 1000))
