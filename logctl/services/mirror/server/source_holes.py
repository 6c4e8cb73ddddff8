"""Finds where a source partition can be read again, behind offsets that its broker reports as corrupt.

The broker does not say how far the damage reaches, so single offsets are fetched: at doubling distances until one is
readable, then by bisection. A last pass over the skipped range looks for a readable segment between two holes.
"""

from __future__ import annotations

import time
from bisect import bisect_left
from typing import Final, NamedTuple

from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.consuming.read_errors import partition_text, read_refusal
from logctl.client.consuming.remote_waits import RemoteWaits
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition, list_offsets
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded
from logctl.wire import errors
from logctl.wire.special_timestamps import LATEST

_PROBE: Final = FetchOptions(max_bytes=1, partition_bytes=1, max_wait_ms=500)
_CHECKS: Final = 32
_MEMORY_S: Final = 300.0


class SourceHole(NamedTuple):
    """`next_offset` is readable, or the end of the log. `is_remote`: the hole begins in remote storage."""

    next_offset: int
    is_remote: bool


class HoleFinder:
    """Remembers each answer for some minutes: a stop is checked again often, and a search that ran out of time
    continues with the next call."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._answers: dict[tuple[TopicPartition, int], bool] = {}
        self._since_s = time.monotonic()

    def find(self, partition: TopicPartition, offset: int, deadline: Deadline) -> SourceHole:
        """`offset` cannot be read. Raises the cluster's errors."""
        if time.monotonic() - self._since_s > _MEMORY_S:
            self._answers, self._since_s = {}, time.monotonic()
        end = list_offsets(self._cluster, {partition: LATEST}, False, deadline)[partition]

        def is_readable(probed: int) -> bool:
            if probed < end and (partition, probed) not in self._answers:
                self._answers[partition, probed] = self._probe(partition, probed, deadline)
            return probed >= end or self._answers[partition, probed]

        distance = 1
        while not is_readable(offset + distance):
            distance *= 2
        readable: int | None = offset + distance
        while readable is not None:
            next_offset = offset + 1 + bisect_left(range(offset + 1, readable), True, key=is_readable)
            step = max(1, (next_offset - offset) // _CHECKS)
            readable = next(filter(is_readable, range(offset + 1, next_offset, step)), None)
        return SourceHole(next_offset, not self._is_local(partition, offset, deadline))

    def _probe(self, partition: TopicPartition, offset: int, deadline: Deadline) -> bool:
        """A response without records means a compacted gap in the local log, and a pending read in remote storage."""
        backoff = Backoff()
        while not deadline.expired:
            fetched = fetch_once(self._cluster, [FetchCursor(partition, offset)], _PROBE, deadline)
            if partition in fetched.failures:
                raise fetched.failures[partition]
            if (answer := fetched.answers.get(partition)) is not None:
                if answer.error_code == errors.CORRUPT_MESSAGE:
                    return False
                if answer.error_code:
                    raise read_refusal(partition, answer.error_code, offset)
                if answer.records or (not fetched.is_throttled and self._is_local(partition, offset, deadline)):
                    return True
            backoff.pause(deadline)
        raise DeadlineExceeded(f"{partition_text(partition)} is damaged, and the end of the damage is not found yet")

    def _is_local(self, partition: TopicPartition, offset: int, deadline: Deadline) -> bool:
        [leader] = self._cluster.by_leader([partition])
        waits = RemoteWaits(self._cluster, deadline.timeout_s, lambda sentence: None)
        return bool(waits.local_among(leader, {partition: offset}))
