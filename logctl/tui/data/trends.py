"""The figures that the dashboard has read in the last minutes. They continue the past that the cluster has given."""

from __future__ import annotations

import math
from array import array
from bisect import bisect_right
from collections import deque
from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.tui.data.collect import Reading, ReadItems
from logctl.tui.data.series import Series

SPAN_S: Final = 900.0
TOTAL: Final = ""
"""The name of the sum of all items but the cluster's own."""
_GAP_S: Final = 90.0
"""The figures are unknown between two reads that lie further apart."""
_FADING: Final = 0.85


class Figure(NamedTuple):
    """A field of a source's items, or of the rows in one of its facts."""

    source: str
    field: str
    fact: str = ""


TOPIC_WRITES: Final = Figure("produce rate", "records_per_s")
GROUP_LAG: Final = Figure("lag", "total_lag")
GROUP_WRITES: Final = Figure("lag", "produce_rate")
GROUP_READS: Final = Figure("lag", "commit_rate")
BROKER_WRITES: Final = Figure("produce rate", "records_per_s", "leaders")
BROKER_IN: Final = Figure("health", "bytes_in_per_s", "broker_figures")
BROKER_OUT: Final = Figure("health", "bytes_out_per_s", "broker_figures")
BROKER_SIZE: Final = Figure("health", "size_bytes", "broker_figures")
NODE_LOAD: Final = "node load"
NODE_BUSY: Final = Figure(NODE_LOAD, "busy_percent")
NODE_REQUESTS: Final = Figure(NODE_LOAD, "requests_per_s")
NODE_PRODUCE: Final = Figure(NODE_LOAD, "produce_ms")
NODE_FLUSH: Final = Figure(NODE_LOAD, "flush_ms")
NODE_OUT: Final = Figure(NODE_LOAD, "bytes_out_per_s")
FIGURES: Final = (
    TOPIC_WRITES, GROUP_LAG, GROUP_WRITES, GROUP_READS, BROKER_WRITES, BROKER_IN, BROKER_OUT, BROKER_SIZE,
    NODE_BUSY, NODE_REQUESTS, NODE_PRODUCE, NODE_FLUSH, NODE_OUT,
)  # fmt: skip
TREND_SOURCES: Final = frozenset(figure.source for figure in FIGURES)


class Trend:
    """Keeps a value only when it differs from the item's value before, so that idle items take little memory."""

    def __init__(self, figure: Figure) -> None:
        self.figure = figure
        self.weights: Mapping[str, float] = {}
        """A fading sum of each item's values. Rows that are ranked by it do not swap with every read."""
        self.is_full = False
        """Whether the reads cover the whole span."""
        self._times_s: deque[float] = deque()
        self._newest: Mapping[str, float] = {}
        self._changes: dict[str, tuple[array[float], array[float]]] = {}

    def add(self, reading: Reading, now_s: float) -> None:
        if reading.error is not None:
            self._append(reading.failed_s or now_s, {})
        elif reading.value and reading.read_s is not None and not self._is_first_read(reading.value):
            self._append(reading.read_s, self._values(reading.value))

    def _is_first_read(self, found: ReadItems) -> bool:
        """Return whether a rate of the items has no figure yet."""
        return not self.figure.fact and found.facts.get(self.figure.field, 0) is None

    def newest(self, name: str = TOTAL) -> float | None:
        return self._newest.get(name)

    def series(self, name: str = TOTAL) -> Series:
        """Return an item's values from its first known value on."""
        if name not in self._changes:
            return Series()
        changed_s, changes = self._changes[name]
        times_s = [at_s for at_s in self._times_s if at_s >= changed_s[0]]
        values = (changes[bisect_right(changed_s, at_s) - 1] for at_s in times_s)
        return Series(times_s, [None if math.isnan(value) else value for value in values])

    def _values(self, found: ReadItems) -> dict[str, float]:
        _, field, fact = self.figure
        rows = (found.facts.get(fact) or ()) if fact else found.items
        values = {row["name"]: value for row in rows if (value := row.get(field)) is not None}
        if values or not found.errors:
            values[TOTAL] = sum(value for name, value in values.items() if not name.startswith("__"))
        return values

    def _append(self, at_s: float, values: Mapping[str, float]) -> None:
        if self._times_s and at_s < self._times_s[-1]:  # a replay went back
            self._times_s, self._newest, self._changes, self.weights = deque(), {}, {}, {}
        elif self._newest and at_s - self._times_s[-1] > _GAP_S:
            self._append(self._times_s[-1] + _GAP_S / 2, {})
        oldest_s, before = at_s - SPAN_S - _GAP_S, self._newest
        self._times_s.append(at_s)
        while self._times_s[0] < oldest_s:
            self._times_s.popleft()
        self.is_full = at_s - self._times_s[0] >= SPAN_S
        for name in [*(name for name, value in values.items() if before.get(name) != value), *before.keys() - values]:
            changed_s, changes = self._changes.get(name) or self._changes.setdefault(name, (array("d"), array("d")))
            changed_s.append(at_s)
            changes.append(values.get(name, math.nan))
            while len(changed_s) > 1 and changed_s[1] < oldest_s:
                del changed_s[0], changes[0]
        for name in self._changes.keys() - values:
            if self._changes[name][0][-1] < oldest_s:
                del self._changes[name]
        self._newest = values
        if values and self.figure is TOPIC_WRITES:
            self.weights = {name: value + _FADING * self.weights.get(name, 0) for name, value in values.items()}
