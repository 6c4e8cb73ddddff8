"""The newest reading of each source. Only the thread of the screen uses it."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType
from typing import Any, Final

from logctl.tui.data.collect import Item, PolledSource, Reading, ReadItems
from logctl.tui.data.time_window import TimeWindow
from logctl.tui.data.trends import FIGURES, Figure, Trend

_OVERDUE_INTERVALS: Final = 3
_FADING: Final = 0.95
_EMPTY: Final = ReadItems(())
_NO_ITEMS: Final[Mapping[str, Item]] = MappingProxyType({})


class ReadingStore:
    """`now_s`: the clock that ages are counted by, in seconds since 1970; a replay has its own."""

    def __init__(self, now_s: Callable[[], float] = time.time) -> None:
        self.now_s = now_s
        self.pace = 1.0
        """The collector's factor of all intervals; infinite where a late reading is no fault."""
        self.window = TimeWindow()
        self.is_paused = False
        self.is_read_only = False
        self.shown_command: Callable[[str], str] = str
        """Removes the flags that name the shown cluster from the commands in a text."""
        self.notices: Mapping[str, str] = {}
        """By a view's name: the demo's reason why the view is empty, in place of the view's own notice."""
        self.waiting_text: Callable[[], str] = lambda: "reading…"
        """Stands in place of rows that were not read yet."""
        self._trends = {figure: Trend(figure) for figure in FIGURES}
        self._readings: dict[str, Reading] = {}
        self._slowest_s: dict[str, float] = {}
        """By source; it fades with each read. Reads that reuse the lag of groups are much quicker than the others."""
        self._by_name: dict[str, Mapping[str, Item]] = {}
        """Items by source and name: a table that is sorted by a figure looks up one for each row."""

    @property
    def is_replay(self) -> bool:
        return self.pace == math.inf

    def put(self, reading: Reading) -> None:
        """Take the place of the source's last reading."""
        before = self.reading(reading.source)
        if reading.value is None and reading.error is not None and not self.is_replay:
            # A new worker does not have the last value.
            reading = before._replace(error=reading.error, cause=reading.cause)
        for trend in self._trends.values():
            if trend.figure.source == reading.source:
                trend.add(reading, self.now_s())
        self._readings[reading.source] = reading
        if reading.error is None:
            self._slowest_s[reading.source] = max(reading.took_s, _FADING * self._slowest_s.get(reading.source, 0.0))
        self._by_name[reading.source] = _NO_ITEMS if reading.value is None else reading.value.by_name

    def reading(self, source: str) -> Reading:
        """The newest of a source; an empty one before its first read ends."""
        return self._readings.get(source) or Reading(source)

    def value(self, source: str) -> ReadItems:
        """What the source found last."""
        return self.reading(source).value or _EMPTY

    def items(self, source: str) -> Sequence[Item]:
        """The items that the source found last."""
        return self.value(source).items

    def item(self, source: str, name: str) -> Item | None:
        """One item of a source, by its name."""
        return self._by_name.get(source, _NO_ITEMS).get(name)

    def fact(self, source: str, name: str) -> Any:
        """A fact that the source found about the whole; None where it is not known."""
        return self.value(source).facts.get(name)

    def age_s(self, source: str) -> float | None:
        """How old the source's value is; None where there is none."""
        read_s = self.reading(source).read_s
        return None if read_s is None else max(0.0, self.now_s() - read_s)

    def is_overdue(self, source: PolledSource, intervals: float = _OVERDUE_INTERVALS) -> bool:
        """Whether the next reading should have arrived long ago, given how long recent reads took."""
        age_s, reading = self.age_s(source.name), self.reading(source.name)
        due_s = max(source.interval_s * self.pace, 1.0, 2 * reading.took_s) + self._slowest_s.get(source.name, 0.0)
        idle_s = reading.idle_pause_s and reading.idle_pause_s * self.pace
        return age_s is not None and not self.is_paused and age_s > idle_s + intervals * due_s

    def is_stale(self, source: PolledSource) -> bool:
        """Whether the last read failed, or the next is overdue."""
        return self.reading(source.name).error is not None or self.is_overdue(source)

    def trend(self, figure: Figure) -> Trend:
        return self._trends[figure]

    def clear(self) -> None:
        """Forget everything: another cluster is shown."""
        self._readings.clear()
        self._by_name.clear()
        self._slowest_s.clear()
        self._trends = {figure: Trend(figure) for figure in FIGURES}
