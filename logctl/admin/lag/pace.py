"""The rates and the trend of each consumer of a group.

Clients work through one partition's fetch at a time, so rates and trends are those of the whole consumer.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from itertools import pairwise
from operator import ge, itemgetter
from typing import Final, NamedTuple

from logctl.admin.lag.history import GroupHistory, consumer_of
from logctl.admin.lag.trend import SLACK_S, LagPoint, SlowWord, latest_until, slow_word
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample
from logctl.client.positions import TopicPartition

_RATES_S: Final = 30.0
_RECOVERED_SHARE: Final = 0.7


class Pace(NamedTuple):
    """A consumer's progress. `reads`, `writes`: the samples between which the rates are taken. `gain`: the records a
    second by which the lag shrinks."""

    reads: tuple[OffsetSample, OffsetSample]
    reads_s: float
    writes: tuple[OffsetSample, OffsetSample]
    lag: int
    gain: float
    has_moved: bool
    slow: SlowWord | None
    write_rate: float

    @property
    def is_catching_up(self) -> bool:
        """Return whether the lag shrinks by more than the chance in a steady stream of records."""
        return self.gain > self.write_rate / 2


class Paces:
    """The paces in a group's latest sample. `by_index`: by the position of each partition in that sample."""

    def __init__(self, history: GroupHistory, trend_s: float) -> None:
        self._history, self._trend_s, self._rows = history, trend_s, history.lag.partitions
        self._at_s = history.samples[-1].at_s
        self._interval_s, self._allowance_s = history.habits.interval_s, history.allowance_s
        self.by_index = self._paces() if len(history.samples) > 1 else {}

    @cached_property
    def slow_before_gap(self) -> dict[TopicPartition, SlowWord]:
        """Return the verdicts from before a gap in the samples, until there is a new trend or the lag has fallen."""
        history = self._history
        if not history.slow or self._at_s - history.gap_s > 2 * self._trend_s:
            return {}
        lags = [entry.lag for entry in self._rows if entry[:2] in history.slow]
        return history.slow if None in lags or sum(filter(None, lags)) >= _RECOVERED_SHARE * history.slow_lag else {}

    def keep_slow(self) -> None:
        """Note the slow partitions in the history, so that the next sample can keep their verdicts."""
        paces = self.by_index
        slow = {self._rows[index][:2]: pace.slow for index, pace in paces.items() if pace.slow}
        if not self.slow_before_gap:
            self._history.slow = slow
            self._history.slow_lag = sum(self._rows[index].lag or 0 for index, pace in paces.items() if pace.slow)

    def _paces(self) -> dict[int, Pace]:
        """Return the pace of each partition's consumer, for the partitions that the last two samples have measured."""
        before, last = self._history.samples[-2:]
        by_consumer: dict[str | None, list[int]] = {}
        for index, entry in enumerate(self._rows):
            if (
                UNKNOWN < before.committed[index] <= last.committed[index]
                and UNKNOWN < before.ends[index] <= last.ends[index]
            ):
                by_consumer.setdefault(consumer_of(entry), []).append(index)
        paces: dict[int, Pace] = {}
        for indexes in by_consumer.values() if last.at_s > before.at_s else ():
            paces.update(dict.fromkeys(indexes, self._pace(indexes)))
        return paces

    def _pace(self, indexes: Sequence[int]) -> Pace:
        """Return the pace of the consumer of these partitions. Commits come in steps, so their rate is taken from one
        commit to another where the samples show two."""
        samples = self._samples_by_time
        points = _points(list(samples.values()), indexes)
        moves = [later for earlier, later in pairwise(points) if later.committed > earlier.committed]
        first, last = latest_until(points, self._at_s - max(_RATES_S, self._interval_s)), points[-1]
        begin, end = first, last
        if moves and self._at_s - moves[-1].at_s > self._allowance_s:
            begin = moves[-1]
        elif len(recent := [move for move in moves if move.at_s >= first.at_s - 2 * self._allowance_s]) > 1:
            begin, end = latest_until(recent, recent[-1].at_s - _RATES_S), recent[-1]
        reads_s = end.at_s - begin.at_s
        if len(moves) == 1 and len(points) > 2 and (logged_s := self._history.habits.logged_interval_s):
            reads_s = logged_s if reads_s < 2.5 * logged_s else reads_s  # a single commit holds the work of an interval
        write_rate = (last.end - first.end) / (last.at_s - first.at_s)
        gain = (end.committed - begin.committed) / reads_s - write_rate
        slow = None
        if moves and not self._is_prompt and self._has_backlog(indexes):
            was_slow = any(self._rows[index][:2] in self._history.slow for index in indexes)
            slow = slow_word(
                [point for point in points if point.at_s >= self._history.started_s], self._trend_s, was_slow
            )
        reads, writes = (samples[begin.at_s], samples[end.at_s]), (samples[first.at_s], samples[last.at_s])
        lag = sum(self._rows[index].lag or 0 for index in indexes)
        return Pace(reads, reads_s, writes, lag, gain, bool(moves), slow, write_rate)

    @cached_property
    def _samples_by_time(self) -> dict[float, OffsetSample]:
        """Return the samples that the paces need. A prompt group has no trend, and its rates need few samples."""
        samples, since_s = self._history.samples, self._at_s - max(_RATES_S, self._interval_s) - 2 * self._allowance_s
        first_s = latest_until(samples[:-1], since_s).at_s if self._is_prompt else samples[0].at_s
        return {sample.at_s: sample for sample in samples if sample.at_s >= first_s}

    @cached_property
    def _is_prompt(self) -> bool:
        """Return whether the group has committed all records that were waiting before the last sample."""
        samples = self._history.samples
        earlier = latest_until(samples, min(samples[-2].at_s, self._at_s - SLACK_S))
        return earlier is not samples[0] and all(map(ge, samples[-1].committed, earlier.ends))

    def _has_backlog(self, indexes: Sequence[int]) -> bool:
        """Return whether a consumer lags for another reason than a partition that it leaves out."""
        standstills = list(filter(None, (self._history.standstills.get(self._rows[index][:2]) for index in indexes)))
        return bool(standstills) and not any(
            standstill.overtaken and standstill.still_s > self._allowance_s for standstill in standstills
        )


def _points(samples: Sequence[OffsetSample], indexes: Sequence[int]) -> list[LagPoint]:
    """Return the sums over these partitions, since an offset was last unknown or went back."""
    points: list[LagPoint] = []
    later, pick = None, itemgetter(*indexes) if len(indexes) > 1 else itemgetter(slice(indexes[0], indexes[0] + 1))
    for sample in reversed(samples):
        if later is None or sample.committed is not later.committed or sample.ends is not later.ends:
            committed, ends = pick(sample.committed), pick(sample.ends)
            sums = sum(committed), sum(ends)
            went_back = points and (sums[0] > points[-1].committed or sums[1] > points[-1].end)
            if went_back or UNKNOWN in committed or UNKNOWN in ends:
                break
        points.append(LagPoint(sample.at_s, *sums))
        later = sample
    return points[::-1]
