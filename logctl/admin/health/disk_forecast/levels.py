"""Works out how logs grow under their retention, and adds them up by volume. Pure.

A log holds what is written from now on, and those present records that have not expired. Brokers delete whole segments
at intervals, so a log also holds up to one segment of expired records, and the writes until the next deletion. It
therefore levels off at rate * (retention.ms + delay) + segment, or at retention.bytes + rate * delay + segment.

Logs that were created together reach that peak together, and so do the partitions of one topic. Older logs of different
topics delete their segments at different times, so on average they hold half a segment more than their retention.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from logctl.admin.health.causes.evidence import RetentionRules
from logctl.admin.health.disk_forecast.rates import DAY_S, SHORTEST_S, WEEK_S
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.positions import TopicPartition

_NEVER_S: Final = 1000.0 * 365 * DAY_S
"""The last time of every curve."""

Curve = Sequence[tuple[float, float]]
"""Pairs of seconds from now and bytes, joined by straight lines."""


class GrowingLog(NamedTuple):
    """A partition's log on its leader. `rate`: bytes a second. `span_s` and `ages`: as in `WriteRate`. `is_whole`: the
    log has never lost a record."""

    size_bytes: int
    rate: float
    span_s: float
    ages: tuple[tuple[float, float], ...]
    is_whole: bool
    rules: RetentionRules

    @property
    def segment_bytes(self) -> float:
        """The size at which a segment rolls, by segment.bytes or segment.ms."""
        return min(self.rules.segment_bytes, self.rate * self.rules.segment_ms / 1000)


class Course(NamedTuple):
    """The future of a volume. `full_in_s`: None if the volume levels off. `peak_bytes`: the largest growth, or the free
    space of a volume that fills. `daily_bytes`: by topic, the growth a day until the volume is full within a week, and
    else in the next day. `span_s`: the time over which the rates behind most of that growth were measured."""

    full_in_s: float | None
    peak_bytes: float
    daily_bytes: Mapping[str, float]
    written_per_s: float
    span_s: float | None


class Projection:
    """Projects volumes. The curve of a partition is worked out once for all its replicas."""

    def __init__(self, logs: Mapping[TopicPartition, GrowingLog]) -> None:
        self._logs = logs
        self._curves: dict[tuple[TopicPartition, bool], Curve] = {}

    def course(self, directories: Sequence[BrokerLogDir]) -> Course:
        """Return the future of the volume that holds these directories."""
        held = ((one.topic, one.partition) for entry in directories for one in entry.replicas if not one.is_future)
        places = [place for place in held if place in self._logs]
        logs = [self._logs[place] for place in places]
        swings: defaultdict[str, float] = defaultdict(float)
        for (topic, _), log in zip(places, logs, strict=True):
            swings[topic] += log.segment_bytes
        widest = max(swings, key=swings.__getitem__, default=None)
        curves = [self._curve(place, place[0] == widest) for place in places]
        free = [entry.usable_bytes for entry in directories if entry.usable_bytes is not None]
        full_in_s, peak_bytes = _first_reached(curves, min(free, default=math.inf))
        ahead_s = max(full_in_s, SHORTEST_S) if full_in_s is not None and full_in_s <= WEEK_S else DAY_S
        grown = [_at(curve, ahead_s) - log.size_bytes for curve, log in zip(curves, logs, strict=True)]
        daily: defaultdict[str, float] = defaultdict(float)
        for (topic, _), size_bytes in zip(places, grown, strict=True):
            daily[topic] += size_bytes * DAY_S / ahead_s
        span_s = _median_span_s(logs, grown) or _median_span_s(logs, [log.rate for log in logs])
        return Course(full_in_s, peak_bytes, dict(daily), sum(log.rate for log in logs), span_s)

    def _curve(self, place: TopicPartition, is_at_peak: bool) -> Curve:
        log = self._logs[place]
        key = place, is_at_peak or log.is_whole
        if key not in self._curves:
            self._curves[key] = size_curve(log, log.segment_bytes * (1 if key[1] else 0.5))
        return self._curves[key]


def size_curve(log: GrowingLog, expired_bytes: float) -> Curve:
    """Return the future sizes of a log that holds `expired_bytes` beyond its retention."""
    size, rate, rules = log.size_bytes, log.rate, log.rules
    delay_s = rules.delay_ms / 1000
    curve: Curve = [(0.0, size), (_NEVER_S, size + rate * _NEVER_S)]
    if 0 <= (keep_s := rules.retention_ms / 1000) < _NEVER_S / 2:
        keep_s += delay_s
        present = [(keep_s - age_s, share * size + expired_bytes) for age_s, share in log.ages]
        present += [(keep_s, expired_bytes), (keep_s + (expired_bytes / rate if rate else 0), 0)]
        curve = [(at_s, kept + rate * at_s) for at_s, kept in _capped(present, size)]
        curve = [(min(0.0, curve[0][0]), size + rate * min(0.0, curve[0][0])), *curve, (_NEVER_S, curve[-1][1])]
    if rules.retention_bytes >= 0:
        curve = _capped(curve, rules.retention_bytes + rate * delay_s + expired_bytes)
    # A log above its curve descends as fast as other logs rise, so that the sum over many logs stays level.
    excess_bytes = min(size - _at(curve, 0.0), expired_bytes)
    joins_s = 1 + (max(0.0, excess_bytes) / rate if rate else 0)
    return [(0.0, size), (joins_s, _at(curve, joins_s)), *(point for point in curve if point[0] > joins_s)]


def _capped(curve: Curve, limit: float) -> Curve:
    """Return the curve with no value above the limit."""
    points = [(curve[0][0], min(curve[0][1], limit))]
    for (begin_s, begin), (end_s, end) in pairwise(curve):
        if (begin - limit) * (end - limit) < 0:
            points.append((begin_s + (end_s - begin_s) * (limit - begin) / (end - begin), limit))
        points.append((end_s, min(end, limit)))
    return points


def _at(curve: Curve, at_s: float) -> float:
    index = bisect_right(curve, (at_s, math.inf), 1, len(curve) - 1)
    (begin_s, begin), (end_s, end) = curve[index - 1], curve[index]
    return begin + (end - begin) * (at_s - begin_s) / (end_s - begin_s) if end_s > begin_s else end


def _first_reached(curves: Iterable[Curve], room_bytes: float) -> tuple[float | None, float]:
    """Return when the curves have together grown by `room_bytes`, if ever, and their largest growth until then."""
    slopes: defaultdict[float, int] = defaultdict(int)  # in whole nanobytes a second, so that they cancel exactly
    for curve in curves:
        begin_s, begin = curve[0]
        for end_s, end in curve[1:]:
            end_s = max(end_s, begin_s + 1)
            if slope := round((end - begin) * 1e9 / (end_s - begin_s)):
                slopes[begin_s] += slope
                slopes[end_s] -= slope
            begin_s, begin = end_s, end
    grown = peak = 0.0
    slope = 0
    for begin_s, end_s in pairwise(sorted(slopes)):
        slope += slopes[begin_s]
        step = slope * (end_s - begin_s) / 1e9
        if slope > 0 and grown + step >= room_bytes:
            return begin_s + (room_bytes - grown) * 1e9 / slope, room_bytes
        grown += step
        peak = max(peak, grown)
    return None, peak


def _median_span_s(logs: Sequence[GrowingLog], weights: Sequence[float]) -> float | None:
    by_span: Counter[float] = Counter()
    for log, weight in zip(logs, weights, strict=True):
        by_span[log.span_s] += max(0, round(weight * 1000))
    left = by_span.total() / 2
    for span_s in sorted(by_span) if left else ():
        if (left := left - by_span[span_s]) <= 0:
            return span_s
    return None
