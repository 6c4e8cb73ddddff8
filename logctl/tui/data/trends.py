"""The recent past of a figure, for graphs and sparklines: of the whole cluster, and of each topic or group."""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from logctl.tui.data.collect import Reading

SPAN_S: Final = 900.0
_ITEM_SAMPLES: Final = 60
_GAP_S: Final = 60.0
"""A sample stands for the time since the previous sample, but for no more than this."""

BYTES_IN: Final = "bytes in"
BYTES_OUT: Final = "bytes out"
TRENDS: Final[Mapping[str, tuple[str, str]]] = {
    "produce rate": ("produce rate", "records_per_s"),
    "lag": ("lag", "total_lag"),
    BYTES_IN: ("health", "bytes_in_per_s"),
    BYTES_OUT: ("health", "bytes_out_per_s"),
}
"""Trend -> its source and field. A trend with the name of its source is of the items, whose sum is the cluster's
figure. Another trend is of a fact."""
TREND_SOURCES: Final = frozenset(source for source, _ in TRENDS.values())


class TrendSample(NamedTuple):
    """`value`: None where the read failed."""

    at_s: float
    value: float | None


class Trend:
    def __init__(self, name: str) -> None:
        self.source, self._field = TRENDS[name]
        self.has_values = False
        self._is_of_items = name == self.source
        self._samples: deque[TrendSample] = deque()
        self._of_items: dict[str, deque[float]] = {}

    def add(self, reading: Reading, now_s: float) -> None:
        if reading.error is not None or (reading.value and reading.value.errors and not reading.value.items):
            self._append(TrendSample(reading.failed_s or now_s, None))
        elif reading.value is not None and reading.read_s is not None and not self._is_of_items:
            self._append(TrendSample(reading.read_s, reading.value.facts.get(self._field)))
        elif reading.value is not None and reading.read_s is not None:
            if reading.value.facts.get(self._field, 0) is None:
                return  # a rate needs two reads
            values = {item["name"]: item[self._field] or 0 for item in reading.value.items}
            self._append(TrendSample(reading.read_s, sum(values.values())))
            self._add_items(values)

    def _append(self, sample: TrendSample) -> None:
        samples = self._samples
        if samples and sample.at_s < samples[-1].at_s:  # a replay went back
            samples.clear()
        if not samples or sample.at_s - samples[-1].at_s > _GAP_S:
            self._of_items.clear()
        samples.append(sample)
        self.has_values = self.has_values or sample.value is not None
        while samples[0].at_s < sample.at_s - SPAN_S - _GAP_S:
            samples.popleft()

    def _add_items(self, values: Mapping[str, float]) -> None:
        """Items that have been 0 throughout take no memory."""
        before = self._of_items
        self._of_items = {}
        for name, value in values.items():
            if value or any(before.get(name, ())):
                self._of_items[name] = before.get(name) or deque(maxlen=_ITEM_SAMPLES)
                self._of_items[name].append(value)

    def of_item(self, name: str) -> Sequence[float]:
        return list(self._of_items.get(name, ()))

    @property
    def newest(self) -> float | None:
        return self._samples[-1].value if self._samples else None

    def age_s(self, now_s: float) -> float:
        """The time since the first sample."""
        return now_s - self._samples[0].at_s if self._samples else 0.0

    def columns(self, end_s: float, span_s: float, count: int) -> list[float | None]:
        """The figure at `count` even times up to `end_s`; None where it is not known."""
        values: list[float | None] = []
        samples = list(self._samples)
        index = 0
        for column in range(1, count + 1):
            at_s = end_s - span_s * (1 - column / count)
            while index < len(samples) and samples[index].at_s < at_s:
                index += 1
            values.append(_value_at(samples, index, at_s))
        return values

    @property
    def newest_s(self) -> float | None:
        return self._samples[-1].at_s if self._samples else None


def _value_at(samples: Sequence[TrendSample], index: int, at_s: float) -> float | None:
    """`index`: of the first sample from `at_s` on. The time between a failed read and its neighbours is unknown."""
    if index == len(samples) or samples[index].at_s == at_s:
        return samples[index].value if index < len(samples) else None
    if index == 0 or samples[index - 1].value is None or samples[index].at_s - samples[index - 1].at_s > _GAP_S:
        return None
    return samples[index].value
