"""The thread that has rounds of compaction done (`broker/partitions/log_cleaner.py`), at a bounded pace.

It waits for the process that computes (`cleaner_process.py`), and sleeps between two steps where
`log.cleaner.io.max.bytes.per.second` asks for it. The process is ended when no round has followed for a while.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from queue import Empty, SimpleQueue
from threading import Event, Thread
from typing import Final

from logctl.engine.broker.partitions.log_cleaner import CleaningTask, LogCleaner, Outcome
from logctl.engine.storage.cleaner_process import CleanerProcess

_IDLE_S: Final = 20.0
"""Longer than log.cleaner.backoff.ms is by default: logs that are always being written keep the process."""


class _NodeStops(Exception):
    """The round under way will not be finished."""


class CleanerThread:
    """`post(callback, *args)` runs the callback on the thread of the node's loop, where `returned` is then called. The
    thread is started with the first round."""

    def __init__(
        self, cleaner: LogCleaner, post: Callable[..., object], returned: Callable[[CleaningTask, Outcome], None]
    ) -> None:
        self._cleaner = cleaner
        self._process = CleanerProcess()
        cleaner.run, cleaner.new_round = self.run, self._process.new_round
        self._post = post
        self._returned = returned
        self._tasks: SimpleQueue[CleaningTask | None] = SimpleQueue()
        self._ends = Event()
        self._thread: Thread | None = None
        self._owed_s = 0.0
        self._rested_s = 0.0

    def run(self, task: CleaningTask) -> None:
        """Let a round go on."""
        if self._thread is None:
            self._thread = Thread(target=self._work, name="log-cleaner", daemon=True)
            self._thread.start()
        self._tasks.put(task)

    def close(self) -> None:
        """End the thread and the process, also within a step."""
        self._ends.set()
        self._process.close()
        self._tasks.put(None)
        if self._thread is not None:
            self._thread.join()
            self._thread = None
            self._process.close()

    def _work(self) -> None:
        while (task := self._next()) is not None:
            self._rested_s = time.monotonic()
            try:
                outcome = task.advance(self._rest)
            except _NodeStops:
                return
            if self._ends.is_set():
                return
            self._post(self._returned, task, outcome)

    def _next(self) -> CleaningTask | None:
        while True:
            try:
                return self._tasks.get(timeout=_IDLE_S if self._process.is_running else None)
            except Empty:
                self._process.close()

    def _rest(self, size: int) -> None:
        """Sleep after `size` bytes were read and written. What was worked too slowly is not made up for later."""
        now_s = time.monotonic()
        self._owed_s = max(self._owed_s - (now_s - self._rested_s), 0.0)
        self._owed_s += size / max(self._cleaner.settings.bytes_per_second, 1.0)
        self._rested_s = now_s
        if self._ends.is_set() or (self._owed_s > 0.05 and self._ends.wait(self._owed_s)):
            raise _NodeStops
