"""Draws each broker's load before and after moves as bars.

BROKER  DISK                 WRITES MiB/s           AS LEADER MiB/s
     1  ████░░░·· 80% → 50%  ██████░░░ 80.0 → 50.0  ██████░░░ 80.0 → 50.0
     2  ██▒▒····· 20% → 50%  ██▒▒▒▒··· 20.0 → 50.0  ██▒▒▒▒··· 20.0 → 50.0
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.listings.units import count_text

CHART_ROWS: Final = 8
_BAR_CELLS: Final = range(5, 17)
_GAP: Final = "  "
_UNITS: Final = ("B", "KiB", "MiB", "GiB", "TiB", "PiB")
_ASCII: Final = str.maketrans("█▒░·→", "#+-.>")
_LEGEND: Final = "█ stays  ▒ added  ░ removed"

Loads = Sequence[Mapping[str, Any]]
"""The fields of `BrokerBeforeAfter` for each broker."""


class _Measure(NamedTuple):
    """`values`: before and after, for the brokers where they are known. `full`: the value that fills a bar."""

    title: str
    values: Mapping[int, tuple[float, float]]
    full: float
    text: Callable[[float], str]

    def cells(self, brokers: Sequence[int], bar_cells: int) -> list[str]:
        """Return the title and a cell for each broker, all of one width."""
        old, new = (max(len(self.text(pair[side])) for pair in self.values.values()) for side in (0, 1))

        def cell(before: float, after: float) -> str:
            was, now = (self._length(value, bar_cells) for value in (before, after))
            bar = "█" * min(was, now) + "▒" * (now - was) + "░" * (was - now)
            return f"{bar:·<{bar_cells}} {self.text(before):>{old}} → {self.text(after):>{new}}"

        cells = [self.title, *(cell(*self.values[at]) if at in self.values else "unknown" for at in brokers)]
        return [text.ljust(max(map(len, cells))) for text in cells]

    def _length(self, value: float, bar_cells: int) -> int:
        return max(1, round(min(1, value / self.full) * bar_cells)) if value else 0


def load_chart(loads: Loads, width: int, is_ascii: bool = False, *, shows_all: bool = False) -> list[str]:
    """Return the titles, a line for each broker, and the legend. Of many brokers, only the extremes are shown."""
    measures, brokers = _measures(loads), [load["id"] for load in loads]
    shown = brokers if shows_all or len(brokers) <= CHART_ROWS else _extremes(measures)
    names = ["BROKER", *map(str, shown)]
    names = [name.rjust(max(map(len, names))) for name in names]

    def table(columns: Sequence[_Measure], bar_cells: int) -> list[str]:
        cells = (measure.cells(shown, bar_cells) for measure in columns)
        return [_GAP.join(row) for row in zip(names, *cells, strict=True)]

    tables = (table(measures, bar_cells) for bar_cells in reversed(_BAR_CELLS))
    lines = next((lines for lines in tables if len(lines[0]) <= width), None)
    lines = lines or [line for measure in measures for line in table([measure], 2 * _BAR_CELLS[0])]
    lines.append(_LEGEND + f"  (the extremes of {len(brokers)} brokers)" * (len(shown) < len(brokers)))
    return [(line.translate(_ASCII) if is_ascii else line).rstrip() for line in lines]


def _measures(loads: Loads) -> list[_Measure]:
    """Return disk, writes and led traffic. Sizes and counts take the place of figures that would show nothing."""

    def measure(title: str, field: str) -> _Measure:
        pairs = {load["id"]: (load[f"{field}_before"], load[f"{field}_after"]) for load in loads}
        known = {broker: pair for broker, pair in pairs.items() if None not in pair}
        return _Measure(title, known, max(map(max, known.values()), default=0), lambda count: count_text(round(count)))

    disk = measure("DISK", "disk_share")._replace(full=1, text="{:.0%}".format)
    size = _in_bytes(measure("SIZE {}", "bytes"))
    writes = _in_bytes(measure("WRITES {}/s", "bytes_per_second"))
    led = _in_bytes(measure("AS LEADER {}/s", "led_bytes_per_second"))
    differs = len({disk.text(share) for pair in disk.values.values() for share in pair}) > 1
    stored = [disk] if differs else [size] if size.full else []
    return stored + ([writes, led] if led.full else [measure("REPLICAS", "replicas"), measure("LEADERS", "leaders")])


def _in_bytes(measure: _Measure) -> _Measure:
    """Return the measure with one unit for all of its figures, which the title names."""
    power = sum(measure.full >= 1000 * 1024**step for step in range(len(_UNITS) - 1))
    decimals = int(power > 0 and measure.full < 99.9 * 1024**power)
    return measure._replace(
        title=measure.title.format(_UNITS[power]), text=lambda value: f"{value / 1024**power:.{decimals}f}"
    )


def _extremes(measures: Sequence[_Measure]) -> list[int]:
    """Return the brokers with the highest and the lowest value of each measure, before and after."""
    return sorted(
        {
            pick((pair[side], broker) for broker, pair in measure.values.items())[1]
            for measure in measures
            for side in (0, 1)
            for pick in (min, max)
        }
    )
