"""Measures the free space of the log directories from time to time, and frees space in those that are full.

While a directory is full (`disk_space.py`), retention runs every few seconds, and the files of deleted segments and
topics are removed without their delay. While none is full, the watch sets no timer, and uses the ticks of the others.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.log_dirs import LogDir

_MEASURE_EVERY_MS: Final = 500
_RETENTION_EVERY_MS: Final = 2000
_RESERVE_AFTER_MS: Final = 10_000
"""A node that runs for a shorter time, as in a test suite, creates no reserve file unless space is scarce."""


class SpaceWatch:
    """`directories`: all of the node, also one that holds only the metadata log."""

    def __init__(self, broker: Broker, directories: Sequence[LogDir]) -> None:
        self._broker = broker
        self._directories = directories
        self._full: list[LogDir] = []
        self._measure_ms = self._retention_ms = broker.clock()
        self._reserve_ms = broker.clock() + _RESERVE_AFTER_MS

    def next_deadline_ms(self) -> int | None:
        if self._full != self._full_now():
            return 0
        return self._measure_ms if self._full else None

    def tick(self, now_ms: int) -> None:
        if now_ms >= self._measure_ms:
            self._measure_ms = now_ms + _MEASURE_EVERY_MS
            for directory in self._directories:
                if not directory.failed:
                    directory.space.measure(creates_reserve=now_ms >= self._reserve_ms)
        if self._full != self._full_now():
            self._report_changes()
        replicas = self._broker.replicas
        if self._full and replicas.is_started and now_ms >= self._retention_ms:
            self._retention_ms = now_ms + _RETENTION_EVERY_MS
            replicas.files.close_removed()
            replicas.retention.hasten()
            replicas.removals.hasten()

    def _full_now(self) -> list[LogDir]:
        return [directory for directory in self._directories if directory.is_full]

    def _report_changes(self) -> None:
        broker, before = self._broker, self._full
        self._full = self._full_now()
        for directory in self._directories:
            subject = f"The log directory {directory.path}"
            if directory.is_full and directory not in before:
                broker.log_event("disk", f"{subject} refuses producers' records: {directory.space.shortage}")
            elif directory in before and not directory.space.is_full:
                broker.log_event("disk", f"{subject} accepts producers' records again")
        if broker.isr_manager is not None:
            broker.isr_manager.space_changed()
