"""Finds the write rate that each partition has kept up, from the timestamps of its records. Pure.

The window of a partition is the last week, or the part of it that the records cover. The rate is the mean of the
window's quarters, without those that are far above the others: a single load is no rate. If the last quarter is far
above the rate, it is examined as a window of its own, which tells a lasting rise from a load.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from logctl.admin.moves.past_traffic import WrittenLog
from logctl.client.admin.partition_offsets import OffsetAndTimestamp
from logctl.client.positions import TopicPartition, by_topic

DAY_S: Final = 86_400
WEEK_S: Final = 7 * DAY_S
SHORTEST_S: Final = 60
"""Records that cover less time give no rate."""
LASTING_S: Final = 15 * 60
"""Writes that began later may be a load."""
_LOAD: Final = 4
"""A quarter with this many times the records of the second quietest holds a load."""
_RISE: Final = 2
_DROP: Final = 10
"""Writes have ended if their latest rate is this many times lower."""
_WEEKLY_S: Final = 6 * DAY_S
"""In a window of this length, a quiet last quarter may be a weekend."""
_TAIL_S: Final = 300
_EXAMINED: Final = 3000
"""In a cluster with more written partitions, the quieter partitions of a topic are assumed to follow a busier one."""

Spots = Mapping[TopicPartition, OffsetAndTimestamp]
Search = Callable[[Sequence[Mapping[TopicPartition, int]]], Sequence[Spots]]
"""Takes several sets of times in ms, and returns for each set the first records at or after these times."""


class WriteRate(NamedTuple):
    """`span_s`: the time over which the rate was measured. `ages`: pairs of an age in seconds and the share of the
    log's records that are younger, the oldest first. `load_share`: the share of the records that the rate leaves out.
    """

    records_per_s: float
    span_s: float
    ages: tuple[tuple[float, float], ...]
    load_share: float = 0.0


class _Window(NamedTuple):
    """The time from `span_s` ago until now, whose first record has the offset `start`."""

    span_s: float
    start: int

    @property
    def probes_s(self) -> tuple[float, ...]:
        """The ages at which the later quarters and the tail begin."""
        tail_s = min(max(self.span_s / 16, SHORTEST_S / 4), _TAIL_S)
        return self.span_s * 3 / 4, self.span_s / 2, self.span_s / 4, tail_s


def write_rates(
    logs: Mapping[TopicPartition, WrittenLog], search: Search, now_ms: int
) -> dict[TopicPartition, WriteRate]:
    """Return the rates of logs with records of the last week. A log whose searches fail is left out."""
    models = _models(logs)
    windows = {place: _Window(span_s(logs[place]), logs[place].start) for place in {*models.values()}}
    older = {place: 0 for place in windows if logs[place].start > logs[place].first}
    rates: dict[TopicPartition, WriteRate] = {}
    while windows:
        probes = {place: window.probes_s for place, window in windows.items()}
        times = [{place: now_ms - round(ages[n] * 1000) for place, ages in probes.items()} for n in range(4)]
        oldest, *found = search([older, *times])
        examined, windows, older = windows, {}, {}
        for place, window in examined.items():
            spots = [spot for answers in found if (spot := answers.get(place))]
            if len(spots) < len(found):
                continue
            rate, risen = _examine(logs[place], window, spots, now_ms)
            rates[place] = _joined(rates[place], rate) if place in rates else _dated(rate, oldest.get(place), now_ms)
            if risen:
                windows[place] = risen
    return {place: _like(rates[model], logs[model], logs[place]) for place, model in models.items() if model in rates}


def span_s(log: WrittenLog) -> float:
    """Return the part of the last week that the log's records cover."""
    return WEEK_S if log.start > log.first else log.age_ms / 1000


def _mean_rate(log: WrittenLog) -> float:
    return (log.end - log.start) / span_s(log)


def _models(logs: Mapping[TopicPartition, WrittenLog]) -> dict[TopicPartition, TopicPartition]:
    """Return for each log the log that is examined in its place, which in most clusters is the log itself."""
    topics = by_topic(logs)
    each = len(logs) if len(logs) <= _EXAMINED else max(1, _EXAMINED // len(topics))
    models: dict[TopicPartition, TopicPartition] = {}
    for topic, numbers in topics.items():
        places = sorted(((topic, number) for number in numbers), key=lambda place: -_mean_rate(logs[place]))
        last = min(each, len(places)) - 1
        typical = places[(last + len(places)) // 2]
        models |= {place: place if rank < last else typical for rank, place in enumerate(places)}
    return models


def _like(rate: WriteRate, model: WrittenLog, log: WrittenLog) -> WriteRate:
    """Return the rate of a log that is written in the same pattern as the model."""
    if log is model:
        return rate
    stretch = span_s(log) / span_s(model)
    ages = tuple((age_s * stretch, share) for age_s, share in rate.ages)
    records_per_s = rate.records_per_s * _mean_rate(log) / _mean_rate(model)
    return WriteRate(records_per_s, rate.span_s * stretch, ages, rate.load_share)


def _examine(
    log: WrittenLog, window: _Window, spots: Sequence[OffsetAndTimestamp], now_ms: int
) -> tuple[WriteRate, _Window | None]:
    """Return the rate in a window, and the window's last part if its rate is much higher."""
    offsets = [window.start, *(log.end if spot.offset < 0 else min(spot.offset, log.end) for spot in spots)]
    quarters = [(later - earlier) * 4 / window.span_s for earlier, later in pairwise((*offsets[:4], log.end))]
    limit = _LOAD * sorted(quarters)[1]
    usual = [quarter for quarter in quarters if quarter <= limit]
    rate, latest = sum(usual) / len(usual), quarters[-1]
    probes_s = window.probes_s
    waits_s = [age_s - (now_ms - spot.timestamp_ms) / 1000 for age_s, spot in zip(probes_s, spots[:3], strict=False)]
    if window.span_s < DAY_S and max(waits_s) < probes_s[-1] / 4:  # the writer makes no pauses as long as the tail
        latest = min(latest, (log.end - offsets[-1]) / probes_s[-1])
    if window.span_s < _WEEKLY_S and latest * _DROP < rate:
        rate = latest
    count = log.end - log.first
    left_out = max(0.0, log.end - window.start - rate * window.span_s)
    known = zip((window.span_s, *probes_s[:3]), offsets, strict=False)
    ages = tuple((age_s, (log.end - offset) / count) for age_s, offset in known)
    is_even = max(quarters) <= 1.2 * min(quarters)
    risen = _Window(probes_s[2] - waits_s[2], offsets[3])
    has_risen = quarters[-1] > _RISE * rate and risen.span_s >= (LASTING_S if rate else SHORTEST_S)
    return WriteRate(rate, window.span_s, ages[:1] if is_even else ages, left_out / count), risen if has_risen else None


def _dated(rate: WriteRate, oldest: OffsetAndTimestamp | None, now_ms: int) -> WriteRate:
    """Add the age of a log whose oldest record lies before the window."""
    if rate.ages[0][1] >= 1:
        return rate
    age_s = (now_ms - oldest.timestamp_ms) / 1000 if oldest and oldest.offset >= 0 else 0.0
    return rate._replace(ages=((max(age_s, rate.span_s), 1.0), *rate.ages))


def _joined(whole: WriteRate, last: WriteRate) -> WriteRate:
    """Return the rate of a window's last part if the rise has lasted, and else that of the whole window."""
    ages = (*(pair for pair in whole.ages if pair[0] > last.span_s), *last.ages)
    return (last if last.records_per_s > _RISE * whole.records_per_s else whole)._replace(ages=ages)
