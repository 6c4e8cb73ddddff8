"""Group commit: one worker thread that flushes written logs, one round at a time.

While a round runs, the following ticks gather for the next one, so on a slower disk more appends share a flush. The
thread uses only the files that it is given; results are reported on the loop's thread. A failed flush is never
repeated: after a failed fsync the kernel may have dropped the pages, and a second, successful one would prove nothing.
For the same reason the pages are dropped from the cache, so that recovery finds only what the disk has.

Each sync of a file makes the device flush its cache. So small appends share the sync of a journal, which a round gets
as a task (`log/flush_journal.py`). When a round still has very many logs, or segments that could not be kept open, the
whole file system is synced once instead.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from operator import attrgetter
from threading import Thread
from time import perf_counter
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.log.disk import DiskFault, RealDisk, Volume
from logctl.engine.log.flush_journal import FlushJournal, JournalTask
from logctl.engine.log.log import Flush, Log

if TYPE_CHECKING:
    from logctl.common.metrics.exposition import Buckets

Work = list[tuple[Log, Flush]]
RanTasks = list[tuple[JournalTask, DiskFault | None]]
RoundDone = Callable[[list["Flushed"], RanTasks], None]


_VERY_MANY: Final = 64
_PATH: Final = attrgetter("path")


class Flushed(NamedTuple):
    """One log of a round. `fault` is None when everything up to the flush's end is durable."""

    log: Log
    flush: Flush
    fault: DiskFault | None


def plan_round(
    logs: set[Log], journals: Mapping[str, FlushJournal], metadata_log: Log
) -> tuple[Work, list[JournalTask]]:
    """Return the flushes and the commits of journals that make these logs durable. The metadata log gets its own flush,
    because commands read its files without a replay."""
    work = []
    for log in sorted(logs, key=_PATH):  # the simulation needs a fixed order
        journal = None if log is metadata_log else journals.get(log.path.rpartition("/")[0])
        if journal is None or not journal.add(log):
            work.append((log, log.flush_targets()))
    return work, [task for journal in journals.values() if (task := journal.commit())]


class Flusher:
    """`post(callback, *args)` must be safe to call from any thread and run the callback on the loop's. `times` gets
    the seconds of each round, and `note_wait` those that a log directory took of it, both in the flusher's thread.
    `very_many`: more logs of one directory than this are synced with their file system."""

    def __init__(
        self,
        post: Callable[..., object],
        done: RoundDone,
        times: Buckets | None = None,
        note_wait: Callable[[str, float], None] = lambda log_dir, wait_s: None,
        very_many: int = _VERY_MANY,
    ) -> None:
        self._times = times
        self._note_wait = note_wait
        self._very_many = very_many
        self.busy = False
        self.finished_rounds = 0
        self._post = post
        self._done = done
        self._rounds: list[tuple[Work, Sequence[JournalTask]]] = []
        self._wakeup, self._wakeup_writer = os.pipe()
        """A queue would wake the thread while the caller still holds the interpreter's lock."""
        self._volumes: dict[str, Volume] = {}
        self._thread = Thread(target=self._run, name="flusher", daemon=True)
        self._thread.start()

    def start(self, work: Work, tasks: Sequence[JournalTask] = ()) -> None:
        """Begin a round with these flushes and tasks. Only while not `busy`."""
        assert not self.busy
        self.busy = True
        self._rounds.append((work, tasks))
        os.write(self._wakeup_writer, b"\0")

    def close(self) -> None:
        """Finish the round that runs and stop the thread."""
        if self._wakeup_writer < 0:
            return
        os.write(self._wakeup_writer, b"\0")
        self._thread.join()
        os.close(self._wakeup)
        os.close(self._wakeup_writer)
        self._wakeup_writer = -1
        for volume in self._volumes.values():
            volume.close()
        self._volumes.clear()

    def _run(self) -> None:
        while os.read(self._wakeup, 1) and self._rounds:
            self._run_round(*self._rounds.pop())

    def _run_round(self, work: Work, tasks: Sequence[JournalTask]) -> None:
        begun_s = ended_s = perf_counter()
        ran: RanTasks = []
        outcome: list[Flushed] = []
        for task in tasks:
            ran.append((task, fault_of(task.run)))
            ended_s = self._end_wait(task.log_dir, ended_s)
        if work:
            for log_dir, flushes in _by_directory(work).items():
                outcome += self._flush_many(log_dir, flushes)
                ended_s = self._end_wait(log_dir, ended_s)
            _drop_cache_of_failed(outcome)
        if self._times is not None:
            self._times.observe(ended_s - begun_s)
        self._post(self._report, outcome, ran)

    def _end_wait(self, log_dir: str, begun_s: float) -> float:
        """Note the wait for this directory, and return the time."""
        now_s = perf_counter()
        self._note_wait(log_dir, now_s - begun_s)
        return now_s

    def _needs_volume_sync(self, work: Work) -> bool:
        return len(work) > self._very_many or any(flush.has_closed_files for _, flush in work)

    def _flush_many(self, directory: str, work: Work) -> list[Flushed]:
        """The logs of one log directory, synced together where the system supports it."""
        if not self._needs_volume_sync(work) or not all(isinstance(flush.disk, RealDisk) for _, flush in work):
            return [Flushed(log, flush, _flush(flush)) for log, flush in work]
        written = [Flushed(log, flush, fault_of(flush.write)) for log, flush in work]
        try:
            if directory not in self._volumes:
                self._volumes[directory] = Volume(directory)
            if self._volumes[directory].sync():
                return written
        except DiskFault as fault:
            return [one._replace(fault=one.fault or fault) for one in written]
        return [one if one.fault else one._replace(fault=_flush(one.flush)) for one in written]

    def _report(self, outcome: list[Flushed], ran: RanTasks) -> None:
        self.busy = False
        self.finished_rounds += 1
        self._done(outcome, ran)


def _drop_cache_of_failed(outcome: list[Flushed]) -> None:
    for _, flush, fault in outcome:
        if fault is not None:
            flush.drop_cache()


def _by_directory(work: Work) -> dict[str, Work]:
    found: dict[str, Work] = {}
    for log, flush in work:
        found.setdefault(log.path.rpartition("/")[0], []).append((log, flush))
    return found


def _flush(flush: Flush) -> DiskFault | None:
    return fault_of(flush.run)


def fault_of(act: Callable[[], None]) -> DiskFault | None:
    try:
        act()
    except DiskFault as fault:
        return fault
    return None
