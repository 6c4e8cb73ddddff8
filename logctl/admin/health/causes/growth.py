"""How fast volumes and topics grow, from the newest samples of the log directories."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, deque
from collections.abc import Collection, Mapping, Sequence
from itertools import groupby, pairwise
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
_SUSTAINED_S: Final = (100.0, 600.0)
"""Growth is sustained if it shows in each quarter of such a window. The long window covers periodic writers."""

ReplicaId = tuple[int, str, int]
"""Broker, topic and partition."""


class Shrink(NamedTuple):
    """The logs of a topic lost `size_bytes`; `at_s` counts from the first sample."""

    at_s: float
    topic: str
    size_bytes: int


class Growth(NamedTuple):
    """Bytes per second of a log directory's volume, and of each topic that grows in the directory. `steady_s`: for how
    long the volume has grown in every interval or in bursts; 0 after a single burst, and once the growth has stopped.
    `watched_s`: the time since the first sample. `paused_s`: the time since the steady growth that the rates describe
    has paused; 0 between regular bursts. `sustained_rate`: the rate that the logs have kept up, apart from a short
    pause. `recent_bytes`: the growth of the logs in the last 100 s. No figure includes replicas that are being copied.
    """

    volume_rate: float
    topic_rates: Mapping[str, float]
    steady_s: float
    watched_s: float
    shrinks: Sequence[Shrink]
    paused_s: float = 0.0
    sustained_rate: float = 0.0
    recent_bytes: float = 0.0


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


class _Written:
    """The running total of the bytes written to a directory's logs."""

    def __init__(self, at_s: float) -> None:
        self._totals = deque([(at_s, 0)])
        self._rates: deque[tuple[float, float]] = deque()

    def add(self, at_s: float, size_bytes: int) -> tuple[float, float]:
        """Add an interval, and return the sustained rate and the recent bytes."""
        self._totals.append((at_s, self._totals[-1][1] + size_bytes))
        while self._totals[1][0] <= at_s - _SUSTAINED_S[-1]:
            self._totals.popleft()
        self._rates.append((at_s, max(self._lowest_rate(at_s, window_s) for window_s in _SUSTAINED_S)))
        while self._rates[0][0] < at_s - _PAUSE_S:
            self._rates.popleft()
        return max(rate for _, rate in self._rates), self._total(at_s) - self._total(at_s - _SUSTAINED_S[0])

    def _lowest_rate(self, end_s: float, window_s: float) -> float:
        totals = (self._total(end_s - quarter * window_s / 4) for quarter in range(5))
        return min(later - earlier for later, earlier in pairwise(totals)) * 4 / window_s

    def _total(self, at_s: float) -> float:
        """Interpolate between the samples."""
        index = bisect_left(self._totals, (at_s, 0))
        if not index:
            return self._totals[0][1]
        (begin_s, begin), (end_s, end) = self._totals[index - 1], self._totals[index]
        return begin + (end - begin) * (at_s - begin_s) / (end_s - begin_s)


def _copied(before: BrokerLogDir, after: BrokerLogDir, copying: Collection[ReplicaId]) -> Counter[str]:
    """Return, by topic, the growth of the replicas that are new in the directory or are being copied."""
    sizes = {(replica.topic, replica.partition): replica.size_bytes for replica in before.replicas}
    copied: Counter[str] = Counter()
    for topic, partition, size_bytes, _, is_future in after.replicas:
        if is_future or (topic, partition) not in sizes or (after.broker, topic, partition) in copying:
            copied[topic] += max(0, size_bytes - sizes.get((topic, partition), 0))
    return copied


class _History:
    """The samples of one directory."""

    def __init__(self, at_s: float, directory: BrokerLogDir, copying: frozenset[ReplicaId]) -> None:
        self.growth: Growth | None = None
        self._first_s = at_s
        self._last = at_s, directory, topic_sizes(directory), copying
        self._written = _Written(at_s)
        self._intervals: deque[_Interval] = deque(maxlen=_INTERVALS)
        self._shrinks: deque[Shrink] = deque(maxlen=_SHRINKS)
        self._steady_s = 0.0
        self._burst_rate = 0.0
        """The rate before a pause, without the slow tail of a burst."""
        self._pause_s = 0.0
        self._since_pause = _BURST_INTERVALS

    def add(self, at_s: float, directory: BrokerLogDir, copying: frozenset[ReplicaId]) -> None:
        last_s, last, last_sizes, last_copying = self._last
        if at_s - last_s < _MIN_INTERVAL_S:
            return
        sizes, copied = topic_sizes(directory), _copied(last, directory, copying | last_copying)
        self._last, watched_s = (at_s, directory, sizes, copying), at_s - self._first_s
        self._shrinks += (Shrink(watched_s, *pair) for pair in reversed((last_sizes - sizes).most_common(_SHRINKS)))
        grown = Counter(dict((sizes - last_sizes - copied).most_common(_TOPICS)))
        used_bytes = (last.usable_bytes or 0) - (directory.usable_bytes or 0) - copied.total()
        newest, written = _Interval(at_s - last_s, used_bytes, grown), self._written.add(at_s, grown.total())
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
        self.growth = Growth(_mean_rate(recent), rates, steady_s, watched_s, tuple(self._shrinks), paused_s, *written)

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

    def add(
        self, at_s: float, log_dirs: Mapping[int, tuple[BrokerLogDir, ...]], copying: frozenset[ReplicaId] = frozenset()
    ) -> None:
        """Add a sample. `copying`: the replicas that are out of sync, whose growth ends once they have caught up."""
        histories, self._histories = self._histories, {}
        for directory in (directory for directories in log_dirs.values() for directory in directories):
            if directory.usable_bytes is not None:
                key, sample = (directory.broker, directory.path), (at_s, directory, copying)
                self._histories[key] = histories.get(key) or _History(*sample)
                self._histories[key].add(*sample)
        self.growth = {key: history.growth for key, history in self._histories.items() if history.growth}
