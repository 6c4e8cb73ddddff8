"""Sends the mirror's announced batches to the target's partitions (see client/producing/exact_writer.py).

The bytes in flight are limited by a window, which starts small, grows with quick responses, and shrinks when a broker
throttles or is slow. A commit, which shares the connections, therefore does not wait long behind a broker's quota.
"""

from __future__ import annotations

import time
from typing import Any, Final

from logctl.client.deadline import Deadline
from logctl.client.producing.batch_sender import BatchAppended, BatchRefused, Lane, ProduceFlight
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.exact_writer import ExactWriter
from logctl.client.producing.rate_limit import RateLimit
from logctl.client.routing import Cluster
from logctl.services.mirror.server.copier_types import CopierLimits
from logctl.wire import errors
from logctl.wire.primitives import ZERO_UUID

_MIN_WINDOW_BYTES: Final = 128 << 10
_MAX_WINDOW_BYTES: Final = 12 << 20
_SLOW_RESPONSE_S: Final = 2.0
_BATCH_OBJECT_BYTES: Final = 250
_RUN_OBJECT_BYTES: Final = 100

TargetLane = Lane[OutgoingBatch]
TargetRefusal = BatchRefused[OutgoingBatch]


class TargetWriter(ExactWriter[OutgoingBatch]):
    """`queued_bytes`: the memory of all lanes' batches."""

    def __init__(self, cluster: Cluster, limits: CopierLimits) -> None:
        super().__init__(cluster, limits.request_timeout_s / 2)
        self.queued_bytes = 0
        self._timeout_s = limits.request_timeout_s
        self._rate = RateLimit(limits.rate_bytes_per_s)
        self._window_bytes = self._room_bytes = _MIN_WINDOW_BYTES
        self._throttled_at_s: dict[int, float] = {}

    def enqueue(self, lane: TargetLane, batch: OutgoingBatch) -> None:
        super().enqueue(lane, batch)
        self.queued_bytes += memory_bytes(batch)

    def drop(self, lane: TargetLane) -> None:
        self.queued_bytes -= sum(map(memory_bytes, lane.queue))
        super().drop(lane)

    def reset(self) -> None:
        super().reset()
        self.queued_bytes = 0

    # -- sending -----------------------------------------------------------------------------------------------------

    def _choose(self) -> dict[int, list[TargetLane]]:
        self._room_bytes = self._window_bytes - sum(flight.size_bytes for flight in self._flights)
        return super()._choose() if self._room_bytes > 0 else {}

    def _admits(self, batch: OutgoingBatch) -> bool:
        if self._room_bytes <= 0:
            return False
        if wait_s := self._rate.wait_s:
            self._wake_at_s = min(self._wake_at_s, time.monotonic() + wait_s)
            return False
        self._rate.charge(batch.size_bytes)
        self._room_bytes -= batch.size_bytes
        return True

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
        """Also gives up silent connections."""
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
        self.queued_bytes -= sum(memory_bytes(result.batch) for result in results if isinstance(result, BatchAppended))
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


def memory_bytes(batch: OutgoingBatch) -> int:
    """Return the memory that a queued batch takes. The runs of a compacted source can take more than its records."""
    return batch.size_bytes + _BATCH_OBJECT_BYTES + _RUN_OBJECT_BYTES * len(batch.source_runs)
