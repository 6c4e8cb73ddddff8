"""Sends finished batches to the target's partitions, in the copier's transaction.

Lanes, retries and batches in doubt are explained in client/producing/batch_sender.py. A transaction must not commit
with a batch in doubt; other batches may be left for the next transaction.

The bytes in flight are limited by a window, which starts small, grows with quick responses, and shrinks when a broker
throttles or is slow. A broker's quota therefore does not keep a transaction open until its timeout.
"""

from __future__ import annotations

import time
from typing import Any, Final

from logctl.client.deadline import Deadline
from logctl.client.producing.batch_sender import (
    RECORD_REFUSALS,
    BatchAppended,
    BatchRefused,
    BatchSender,
    Lane,
    ProduceFlight,
    SendFailure,
)
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.rate_limit import RateLimit
from logctl.client.routing import Cluster, refusal
from logctl.services.mirror.server.copier_types import CopierLimits, CopierLost
from logctl.services.mirror.server.target_transaction import EPOCH_LOST, TargetTransaction
from logctl.wire import errors
from logctl.wire.primitives import ZERO_UUID

_MIN_WINDOW_BYTES: Final = 128 << 10
_MAX_WINDOW_BYTES: Final = 12 << 20
_SLOW_RESPONSE_S: Final = 2.0
_BATCH_OBJECT_BYTES: Final = 250
_RUN_OBJECT_BYTES: Final = 100

REFUSALS: Final = RECORD_REFUSALS | {
    errors.INVALID_TOPIC_EXCEPTION,
    errors.POLICY_VIOLATION,
    errors.TOPIC_AUTHORIZATION_FAILED,
    errors.UNSUPPORTED_COMPRESSION_TYPE,
    errors.UNSUPPORTED_FOR_MESSAGE_FORMAT,
}
"""The batch was not appended, and a repetition would be refused too."""

TargetLane = Lane[OutgoingBatch]
TargetRefusal = BatchRefused[OutgoingBatch]


class TargetWriter(BatchSender[OutgoingBatch]):
    """`queued_bytes`: the memory of all lanes' batches."""

    _ACKNOWLEDGING = (errors.NONE,)  # the offset map needs the offset of each batch

    def __init__(self, cluster: Cluster, transaction: TargetTransaction, limits: CopierLimits) -> None:
        super().__init__(cluster, limits.request_timeout_s / 2, transaction=transaction)
        self.queued_bytes = 0
        self._transaction = transaction
        self._timeout_s = limits.request_timeout_s
        self._rate = RateLimit(limits.rate_bytes_per_s)
        self._is_rate_limited = True
        self._window_bytes = self._room_bytes = _MIN_WINDOW_BYTES
        self._throttled_at_s: dict[int, float] = {}

    def enqueue(self, lane: TargetLane, batch: OutgoingBatch) -> None:
        super().enqueue(lane, batch)
        self.queued_bytes += _memory_bytes(batch)

    def drop(self, lane: TargetLane) -> None:
        self.queued_bytes -= sum(map(_memory_bytes, lane.queue))
        super().drop(lane)

    def reset(self) -> None:
        """The connections of requests in flight are closed, so that no request waits behind them."""
        for flight in self._flights:
            if flight.call.link is not None and not flight.call.done:
                flight.call.link.close()
        super().reset()
        self.queued_bytes = 0

    # -- sending -----------------------------------------------------------------------------------------------------

    def _choose(self, only: list[TargetLane] | None) -> dict[int, list[TargetLane]]:
        """`only` names the lanes that a commit waits for, which the rate limit does not delay."""
        self._room_bytes = self._window_bytes - sum(flight.size_bytes for flight in self._flights)
        self._is_rate_limited = only is None
        return super()._choose(only) if self._room_bytes > 0 else {}

    def _admits(self, batch: OutgoingBatch) -> bool:
        if self._room_bytes <= 0:
            return False
        if self._is_rate_limited:
            if wait_s := self._rate.wait_s:
                self._wake_at_s = min(self._wake_at_s, time.monotonic() + wait_s)
                return False
            self._rate.charge(batch.size_bytes)
        self._room_bytes -= batch.size_bytes
        return True

    def _prepare(self, lanes: list[TargetLane]) -> list[TargetLane]:
        refused = self._transaction.add(lane.partition for lane in lanes)
        for lane in lanes:
            if code := refused.get(lane.partition):
                self._failed(lane, code, None, self._judge(lane, code, None)._replace(may_be_appended=False))
            elif lane.identity != self._transaction.identity:
                lane.identity, lane.sequence = self._transaction.identity, 0
        return [lane for lane in lanes if lane.partition not in refused]

    def _lookup_deadline(self) -> Deadline:
        return Deadline(self._timeout_s / 2)

    def _on_metadata(self, topics: list[Any]) -> None:
        """Refuse the failing lanes whose topic was deleted or created again."""
        by_name = {topic.name: topic for topic in topics}
        for lane in self.failing:
            topic = by_name.get(lane.partition[0])
            if topic is None or lane in self._refusals:
                continue
            is_other = not topic.error_code and lane.topic_id not in (topic.topic_id, ZERO_UUID)
            if is_other or topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
                self._refuse(lane, errors.UNKNOWN_TOPIC_ID, None)
                self._wake_at_s = 0.0

    # -- responses ---------------------------------------------------------------------------------------------------

    def collect(self) -> list[BatchAppended[OutgoingBatch] | TargetRefusal]:
        """Also gives up silent connections. Raises CopierLost."""
        now_s = time.monotonic()
        for flight in self._flights:
            link = flight.call.link
            if link is None or flight.call.done:
                continue
            if link.throttled_s:
                self._throttled_at_s[flight.node] = now_s
            elif min(self._waited_s(flight), link.silent_s) >= self._timeout_s:
                link.give_up(Deadline(self._timeout_s).limit)
        results = super().collect()
        self.queued_bytes -= sum(_memory_bytes(result.batch) for result in results if isinstance(result, BatchAppended))
        return results

    def _waited_s(self, flight: ProduceFlight[OutgoingBatch]) -> float:
        """The time for which a quota has kept the broker from reading does not count."""
        return time.monotonic() - max(flight.sent_s, self._throttled_at_s.get(flight.node, 0.0))

    def _answered(self, flight: ProduceFlight[OutgoingBatch]) -> list[BatchAppended[OutgoingBatch]]:
        if flight.call.result().throttle_time_ms > 0:
            self._window_bytes = _MIN_WINDOW_BYTES
        elif self._waited_s(flight) > _SLOW_RESPONSE_S:
            self._window_bytes = max(_MIN_WINDOW_BYTES, self._window_bytes // 2)
        else:
            self._window_bytes = min(_MAX_WINDOW_BYTES, self._window_bytes + flight.size_bytes // 2)
        return super()._answered(flight)

    def _judge(self, lane: TargetLane, code: int, result: Any) -> SendFailure:
        subject = f"transactional id {self._transaction.transactional_id}"
        if code in EPOCH_LOST:
            raise CopierLost(f"target cluster: {refusal(subject, code).message}")
        if code in (errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, errors.CLUSTER_AUTHORIZATION_FAILED):
            raise refusal(subject, code, hint=f"on the target cluster, grant the mirror's user WRITE on {subject}")
        failure = super()._judge(lane, code, result)
        if code in REFUSALS or code == errors.OUT_OF_ORDER_SEQUENCE_NUMBER:
            return failure._replace(may_be_appended=False, is_final=True)
        return failure


def _memory_bytes(batch: OutgoingBatch) -> int:
    """The runs of a compacted source can take more memory than its records."""
    return batch.size_bytes + _BATCH_OBJECT_BYTES + _RUN_OBJECT_BYTES * len(batch.source_runs)
