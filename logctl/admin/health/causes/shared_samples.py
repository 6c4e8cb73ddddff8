"""Samples and judges all groups once for two readers in different threads: health, and a listing of the groups."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Final, NamedTuple

from logctl.admin.groups.groups import GroupSelection
from logctl.admin.lag.memory import LagMemory
from logctl.admin.lag.model import JudgedGroup
from logctl.admin.lag.monitor import LagMonitor
from logctl.admin.nodes.reuse import Reuse
from logctl.client.deadline import LOOK_AGAIN_S, Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError

_RECENT_S: Final = 2.0
"""Up to this age, one reader's sample is as good as a new sample for the other reader."""
_PATIENCE_S: Final = 2.0
_REUSE: Final = 25
"""Health reuses a sample for this multiple of the CPU time that the sample took."""


class JudgedSample(NamedTuple):
    """`failures`: what could not be measured."""

    groups: Sequence[JudgedGroup]
    failures: Mapping[str, LogctlError]


class SharedSampler:
    """The reader that comes first takes the sample, and the other reader waits for that sample."""

    def __init__(
        self,
        clock: Callable[[], float] = time.monotonic,
        cpu_clock: Callable[[], float] = time.thread_time,
        groups: tuple[str, ...] = (),
    ) -> None:
        self._shift_s = 0.0
        self.monitor = LagMonitor(GroupSelection(groups), clock=lambda: self.now_s)
        self._clock, self._reuse = clock, Reuse(cpu_clock)
        self._lock = threading.Lock()
        self._latest: JudgedSample | None = None
        self._ended_s = 0.0
        self._is_new_to_health = self._is_new_to_listing = False

    @property
    def now_s(self) -> float:
        """Return the time on the samples' clock."""
        return self._clock() + self._shift_s

    def resume(self, memory: LagMemory, now_s: float) -> None:
        """Continue from an earlier sampler, whose clock would now show `now_s`. Call this before the first sample."""
        self._shift_s = now_s - self._clock()
        self.monitor.resume(memory)

    @property
    def is_due_for_health(self) -> bool:
        """Return False while health has the latest sample, which was too costly to be repeated yet."""
        return self._is_new_to_health or not self._reuse.is_fresh("lag", self._clock())

    def for_health(self, cluster: Cluster, deadline: Deadline, *, is_watcher: bool = True) -> JudgedSample:
        """Return a sample. While the listing waits for a slow broker, return the previous sample, so that the report on
        that broker is not delayed."""
        with self._turn(deadline.at_most(_PATIENCE_S) if self._latest else deadline) as has_turn:
            if has_turn:
                if not (self._reuse.is_fresh("lag", self._clock()) or (self._is_new_to_health and self._is_recent)):
                    self._take(cluster, deadline, of_faults=True, settles=not is_watcher)
                self._is_new_to_health = False
            if (sample := self._latest) is None:
                raise _too_slow()
            return sample

    def for_listing(
        self, cluster: Cluster, deadline: Deadline, batch_jobs: Collection[str], is_watcher: bool
    ) -> JudgedSample:
        """Return a new sample, with the verdicts of `group lag`. The options are those of `LagMonitor`."""
        with self._turn(deadline) as has_turn:
            if not has_turn:
                raise _too_slow()
            recent = self._latest if self._is_new_to_listing and self._is_recent else None
            sample = recent or self._take(cluster, deadline, of_faults=False)
            self._is_new_to_listing = False
            groups = [self.monitor.rejudge(judged, batch_jobs, is_watcher) for judged in sample.groups]
            return sample._replace(groups=groups)

    def skip(self) -> None:
        """Note that health leaves out a round because a broker is silent, unless the listing goes on sampling."""
        with self._turn(Deadline(0)) as has_turn:
            if has_turn and not self._is_new_to_health:
                self.monitor.skip()
            self._is_new_to_health = False

    @property
    def _is_recent(self) -> bool:
        return self._latest is not None and self._clock() - self._ended_s < _RECENT_S

    @contextmanager
    def _turn(self, deadline: Deadline) -> Iterator[bool]:
        """Yield whether the monitor became free in time."""
        has_turn = self._lock.acquire(blocking=False)
        while not (has_turn or deadline.expired):
            has_turn = self._lock.acquire(timeout=LOOK_AGAIN_S)
        try:
            yield has_turn
        finally:
            if has_turn:
                self._lock.release()

    def _take(self, cluster: Cluster, deadline: Deadline, *, of_faults: bool, settles: bool = False) -> JudgedSample:
        try:
            with self._reuse.reading("lag", self._clock(), _REUSE):
                sample = self.monitor.look(cluster, deadline, of_faults=of_faults)
                lags, failures, _ = self.monitor.settle(cluster, deadline, sample) if settles else sample
                self._latest = JudgedSample(list(map(self.monitor.judge, lags)), failures)
        except LogctlError:
            self._latest = None
            raise
        self._ended_s = self._clock()
        self._is_new_to_health = self._is_new_to_listing = True
        return self._latest


def _too_slow() -> DeadlineExceeded:
    return DeadlineExceeded("the consumer groups could not be read in time", "the cluster is slow: raise --timeout")
