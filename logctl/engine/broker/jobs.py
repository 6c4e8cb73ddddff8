"""Blocking work beside the thread that serves requests, with bounds on how much runs at once and how fast.

The broker only decides what runs; a `JobRunner` has the threads (`engine/storage/job_threads.py`), or in the simulation
none. The work of a job must use nothing that the broker's thread changes.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any, Final, Protocol

from logctl.common.errors import LogctlError

UNLIMITED: Final = (1 << 63) - 1
Rest = Callable[[int], None]
"""Work calls this between its steps, with the bytes that the next step transfers. It waits as the pool's rate requires,
and raises `JobCancelled`."""


class JobCancelled(Exception):
    """The job is not wanted any more, or the node stops."""


class PooledJob[Result]:
    """One of `done` and `failed` is called on the broker's thread. A cancelled job ends with `failed`, unless its work
    was complete."""

    def __init__(
        self,
        pool: JobPool,
        work: Callable[[Rest], Result],
        done: Callable[[Result], None],
        failed: Callable[[LogctlError], None],
    ) -> None:
        self.pool = pool
        self.is_cancelled = False
        self.step_since_ms: int | None = None
        """When the current step of the work began. None while the job is queued, or waits for the pool's rate."""
        self._work = work
        self._done = done
        self._failed = failed

    def run(self, rest: Rest) -> Callable[[], None]:
        """Do the work. Returns what the runner must call on the broker's thread."""

        def between_steps(size_bytes: int) -> None:
            self.step_since_ms = None
            try:
                rest(size_bytes)
            finally:
                self.step_since_ms = self.pool.clock()

        try:
            between_steps(0)
            result = self._work(between_steps)
        except LogctlError as error:
            return self._report(self._failed, error)
        except JobCancelled:
            return self._report(self._failed, LogctlError("The broker's tiered storage job was cancelled"))
        except Exception as error:  # a fault of ours or of a library must not leave the job running for ever
            return self._report(self._failed, LogctlError(f"A background job failed with an internal error: {error!r}"))
        return self._report(self._done, result)

    def _report(self, callback: Callable[[Any], None], outcome: object) -> Callable[[], None]:
        def report() -> None:
            self.pool.release(self)
            callback(outcome)

        return report


class JobRunner(Protocol):
    def start(self, job: PooledJob[Any]) -> None:
        """Run the job soon, and report its end as `PooledJob.run` describes."""


class JobPool:
    """Jobs of one kind, in order. The limits are read whenever they are needed, so they may change."""

    def __init__(
        self,
        runner: JobRunner,
        threads: Callable[[], int],
        bytes_per_second: Callable[[], int] = lambda: UNLIMITED,
        clock: Callable[[], int] = lambda: 0,
    ) -> None:
        self.bytes_per_second = bytes_per_second
        self.clock = clock
        self._running: set[PooledJob[Any]] = set()
        self._runner = runner
        self._threads = threads
        self._queue: deque[PooledJob[Any]] = deque()

    @property
    def running(self) -> int:
        return len(self._running)

    @property
    def queued(self) -> int:
        return len(self._queue)

    def submit[Result](
        self, work: Callable[[Rest], Result], done: Callable[[Result], None], failed: Callable[[LogctlError], None]
    ) -> PooledJob[Result]:
        job = PooledJob(self, work, done, failed)
        self._queue.append(job)
        self._start_queued()
        return job

    def progress_ms(self, job: PooledJob[Any]) -> int:
        """When a job last made progress. Waiting for the rate counts as progress, and so does, for a queued job, the
        progress of any running job."""
        times_ms = [one.step_since_ms for one in ([job] if job in self._running else self._running)]
        now_ms = self.clock()
        return max((now_ms if time_ms is None else time_ms for time_ms in times_ms), default=now_ms)

    def release(self, job: PooledJob[Any]) -> None:
        """A job has ended."""
        self._running.discard(job)
        self._start_queued()

    def _start_queued(self) -> None:
        while self._queue and self.running < self._threads():
            self._running.add(job := self._queue.popleft())
            self._runner.start(job)
