"""Partitions whose records a broker has to read from remote storage first.

While the store is slow, a fetch gets no records and no error. That looks like the end of a log whose last records were
removed by compaction, so the leader is asked where its local log starts: an offset below that is waited for, never
passed over. A partition that gets nothing for the timeout is an error, however well the other partitions are read.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Container, Mapping
from typing import Final, NamedTuple

from logctl.client.consuming.read_errors import read_refusal
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, list_offsets
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError
from logctl.wire import errors
from logctl.wire.api import BY_NAME
from logctl.wire.special_timestamps import EARLIEST_LOCAL

_EARLIEST_LOCAL_VERSION: Final = 8
_NOTICE_AFTER_S: Final = 5.0
_LONGEST_STEP_S: Final = 5.0
"""A longer time between two responses was spent by the caller, for example on a full pipe."""


class _RemoteWait(NamedTuple):
    offset: int
    waited_s: float
    seen_s: float


class RemoteWaits:
    """`note` gets one sentence when a wait becomes long."""

    def __init__(self, cluster: Cluster, timeout_s: float, note: Callable[[str], None]) -> None:
        self._cluster = cluster
        self._timeout_s = timeout_s
        self._note = note
        self._waits: dict[TopicPartition, _RemoteWait] = {}
        self._is_noted = False

    def is_waiting(self, partitions: Container[TopicPartition]) -> bool:
        return any(partition in partitions for partition in self._waits)

    def end(self, partition: TopicPartition) -> None:
        self._waits.pop(partition, None)

    def refused(self, partition: TopicPartition, offset: int) -> None:
        """The leader has answered KAFKA_STORAGE_ERROR. Raises that error once it has lasted for the timeout."""
        self._wait(partition, offset, read_refusal(partition, errors.KAFKA_STORAGE_ERROR, offset))

    def local_among(self, node: int, offsets: Mapping[TopicPartition, int]) -> list[TopicPartition]:
        """Of the partitions that got no records from these offsets: those whose offset is in the leader's local log.
        Raises DeadlineExceeded when another partition has waited for the timeout, and as `list_offsets`."""
        if not offsets or not self._reports_local_start(node):
            return list(offsets)
        asked = dict.fromkeys(offsets, EARLIEST_LOCAL)
        starts = list_offsets(self._cluster, asked, False, Deadline(self._timeout_s))
        for partition, offset in offsets.items():
            if offset >= starts[partition]:
                self.end(partition)
            else:
                self._wait(partition, offset, _undelivered(partition, offset))
        still_led = self._cluster.by_leader(offsets).get(node, [])  # a new leader's local log may start earlier
        return [partition for partition in still_led if offsets[partition] >= starts[partition]]

    def _reports_local_start(self, node: int) -> bool:
        """Brokers that cannot report the local start are older than tiered storage."""
        broker = self._cluster.brokers.get(node)
        if broker is None:
            return True
        versions = self._cluster.client.versions(broker.address)
        return versions.get(BY_NAME["ListOffsets"].key, (0, 0))[1] >= _EARLIEST_LOCAL_VERSION

    def _wait(self, partition: TopicPartition, offset: int, error: LogctlError) -> None:
        now_s, before = time.monotonic(), self._waits.get(partition)
        waited_s = 0.0
        if before is not None and before.offset == offset:
            waited_s = before.waited_s + min(now_s - before.seen_s, _LONGEST_STEP_S)
        if waited_s >= self._timeout_s:
            raise error
        self._waits[partition] = _RemoteWait(offset, waited_s, now_s)
        if waited_s >= _NOTICE_AFTER_S and not self._is_noted:
            self._is_noted = True
            self._note(f"{error.message}; waiting up to {self._timeout_s:g} s")


def _undelivered(partition: TopicPartition, offset: int) -> DeadlineExceeded:
    topic, number = partition
    return DeadlineExceeded(
        f"partition {number} of {topic}, offset {offset}: the broker is taking too long to read from remote storage",
        f"run {Command(t'tier status {topic}')} to see remote storage errors, or allow more time with --timeout",
    )
