"""How fast volumes and topics grow, from the newest samples of the log directories."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Mapping, Sequence
from itertools import groupby
from statistics import median_low
from typing import Final, NamedTuple

from logctl.client.admin.log_dirs import BrokerLogDir

_INTERVALS: Final = 32
_AVERAGED_INTERVALS: Final = 6
_MIN_INTERVAL_S: Final = 1.5
_SAME_RATE: Final = 1.5
"""Rates that differ by less than this factor are averaged; a larger difference is a change of the rate."""
_BURST: Final = 50
"""Growth that is this many times faster than in the interval before may be a single burst."""
_PAUSE: Final = 20
"""Growth that is this many times slower than just before is a pause."""
_PAUSE_S: Final = 60.0
"""Steady growth has ended only after a pause of this length: producers under a quota write in bursts."""
_BURST_INTERVALS: Final = 3
"""Growth in so many intervals in a row is steady again."""
_SHRINKS: Final = 64
_TOPICS: Final = 1000
"""An interval keeps the topics that grew most."""


class Shrink(NamedTuple):
    """The logs of a topic lost `size_bytes`; `at_s` counts from the first sample."""

    at_s: float
    topic: str
    size_bytes: int


class Growth(NamedTuple):
    """Bytes per second of a log directory's volume, and of each topic that grows in the directory. `steady_s`: for how
    long the volume has grown in every interval or in bursts; 0 after a single burst, and once the growth has stopped.
    `watched_s`: the time since the first sample. `paused_s`: the time since the steady growth that the rates describe
    has paused; 0 between regular bursts."""

    volume_rate: float
    topic_rates: Mapping[str, float]
    steady_s: float
    watched_s: float
    shrinks: Sequence[Shrink]
    paused_s: float = 0.0


def topic_sizes(directory: BrokerLogDir) -> Counter[str]:
    sizes: Counter[str] = Counter()
    for replica in directory.replicas:
        sizes[replica.topic] += replica.size_bytes
    return sizes


class _Interval(NamedTuple):
    """The growth between two samples."""

    span_s: float
    volume_bytes: int
    topic_bytes: Counter[str]

    @property
    def rate(self) -> float:
        return self.volume_bytes / self.span_s


def _mean_rate(intervals: Sequence[_Interval]) -> float:
    return sum(interval.volume_bytes for interval in intervals) / sum(interval.span_s for interval in intervals)


class _History:
    """The samples of one directory."""

    def __init__(self, at_s: float, free_bytes: int, sizes: Counter[str]) -> None:
        self.growth: Growth | None = None
        self._first_s = at_s
        self._last = at_s, free_bytes, sizes
        self._intervals: deque[_Interval] = deque(maxlen=_INTERVALS)
        self._shrinks: deque[Shrink] = deque(maxlen=_SHRINKS)
        self._steady_s = 0.0
        self._burst_rate = 0.0
        """The rate before a pause, without the slow tail of a burst."""
        self._pause_s = 0.0
        self._since_pause = _BURST_INTERVALS

    def add(self, at_s: float, free_bytes: int, sizes: Counter[str]) -> None:
        last_s, last_free_bytes, last_sizes = self._last
        if at_s - last_s < _MIN_INTERVAL_S:
            return
        self._last, watched_s = (at_s, free_bytes, sizes), at_s - self._first_s
        self._shrinks += (Shrink(watched_s, *pair) for pair in reversed((last_sizes - sizes).most_common(_SHRINKS)))
        grown = Counter(dict((sizes - last_sizes).most_common(_TOPICS)))
        newest = _Interval(at_s - last_s, last_free_bytes - free_bytes, grown)
        is_steady = bool(self._intervals) and 0 < newest.rate <= _BURST * self._intervals[-1].rate
        self._steady_s = (self._steady_s or self._intervals[-1].span_s) + newest.span_s if is_steady else 0.0
        self._intervals.append(newest)
        bridged = self._across_pause(newest)
        regular = self._regular_bursts()
        bursts, paused_s = regular or bridged, self._pause_s if bridged and not regular else 0.0
        recent = bursts or self._at_newest_rate()
        span_s = sum(interval.span_s for interval in recent)
        grown = sum((interval.topic_bytes for interval in recent), Counter[str]())
        rates = {name: size_bytes / span_s for name, size_bytes in grown.items()}
        steady_s = span_s if bursts else self._steady_s
        self.growth = Growth(_mean_rate(recent), rates, steady_s, watched_s, tuple(self._shrinks), paused_s)

    def _across_pause(self, newest: _Interval) -> list[_Interval]:
        """The pause or burst with the minute before it, if the logs grew steadily until then; else no intervals."""
        steady_s = self.growth.steady_s if self.growth and self.growth.topic_rates else 0.0
        if steady_s and newest.rate * _PAUSE <= self._burst_rate and self._pause_s + newest.span_s <= _PAUSE_S:
            self._pause_s, self._since_pause = self._pause_s + newest.span_s, 0
        else:
            is_burst = steady_s and newest.rate * _PAUSE > self._burst_rate
            self._since_pause = self._since_pause + 1 if is_burst else _BURST_INTERVALS
            usual_rate = median_low(interval.rate for interval in list(self._intervals)[-_BURST_INTERVALS:])
            self._burst_rate = max(newest.rate, usual_rate)
            self._pause_s = 0.0
        if self._since_pause >= _BURST_INTERVALS:
            return []
        recent: list[_Interval] = []
        left_s = min(steady_s + newest.span_s, self._pause_s + _PAUSE_S)
        for interval in reversed(self._intervals):
            if left_s > interval.span_s / 2 or not recent:
                recent.append(interval)
            left_s -= interval.span_s
        return recent if _mean_rate(recent) > 0 else []

    def _regular_bursts(self) -> list[_Interval]:
        """The last two pauses of the logs, each with the burst after it, unless the next burst is overdue or does not
        end. Producers under a quota write in this way."""
        runs = [list(run) for _, run in groupby(self._intervals, lambda interval: bool(interval.topic_bytes))]
        pause = [] if runs[-1][0].topic_bytes else runs.pop()
        if len(runs) < 5 or len(pause) > max(len(runs[-2]), len(runs[-4])) + 1 or len(runs[-1]) > len(runs[-3]) + 2:
            return []
        cycles = [interval for run in runs[-4:] for interval in run]
        return cycles if _mean_rate(cycles) > 0 else []

    def _at_newest_rate(self) -> list[_Interval]:
        """The intervals since the rate last changed."""
        *earlier, newest = list(self._intervals)[-_AVERAGED_INTERVALS:]
        recent = [newest]
        while earlier and 1 / _SAME_RATE < earlier[-1].rate / max(1.0, _mean_rate(recent)) < _SAME_RATE:
            recent.append(earlier.pop())
        return recent


class GrowthMeter:
    """`growth`: by broker and path, for the directories of the last sample that were sampled before."""

    def __init__(self) -> None:
        self.growth: dict[tuple[int, str], Growth] = {}
        self._histories: dict[tuple[int, str], _History] = {}

    def add(self, at_s: float, log_dirs: Mapping[int, tuple[BrokerLogDir, ...]]) -> None:
        histories, self._histories = self._histories, {}
        for directory in (directory for directories in log_dirs.values() for directory in directories):
            if directory.usable_bytes is not None:
                key, sample = (directory.broker, directory.path), (at_s, directory.usable_bytes, topic_sizes(directory))
                self._histories[key] = histories.get(key) or _History(*sample)
                self._histories[key].add(*sample)
        self.growth = {key: history.growth for key, history in self._histories.items() if history.growth}
