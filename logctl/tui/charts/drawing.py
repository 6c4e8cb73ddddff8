"""A chart of the dashboard, and its lines for a size and a time window."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import UNKNOWN, count_text, rate_count_text, rate_text
from logctl.admin.timeline import chart as plots
from logctl.admin.timeline.dots import DOT_COLUMNS
from logctl.tui.charts.marks import CHANGE, ONSET, TimeMark, clock_text
from logctl.tui.data.series import Series, even_bounds_s
from logctl.tui.data.time_window import TimeWindow
from logctl.tui.widgets.columns import ACCENT, GOOD, MUTED, STRONG, WARNING, shortened
from logctl.tui.widgets.styled import KEY, Line, Span, width_of

_ROLES: Final[Mapping[plots.Role, str]] = {
    "text": "", "axis": MUTED, "gap": MUTED, "mark": KEY, "cursor": STRONG,
    "lag": WARNING, "writes": GOOD, "reads": ACCENT,
}  # fmt: skip
_SAMPLES: Final = ("⠤⠤⠤", "⠤ ⠤")
_INSTANT_S: Final = 0.001
_LEAST_TITLE_CELLS: Final = 7
_LIVE_SPANS_S: Final = (60, 120, 300, 600, 900)


class Unit(NamedTuple):
    """`is_rate`: a column shows the mean, not the peak. `scales`: the sizes and suffixes of the axis, ascending."""

    text: Callable[[float], str]
    is_rate: bool = True
    scales: Sequence[tuple[float, str]] = ((1, ""),)

    def columns(self, series: Series, bounds_s: Sequence[float]) -> Sequence[float | None]:
        return series.means(bounds_s) if self.is_rate else series.peaks(bounds_s)


RECORDS: Final = Unit(lambda records: count_text(round(records)), is_rate=False)
PER_SECOND: Final = Unit(lambda rate: rate_count_text(round(rate, 0 if rate >= 10 else 3)))
BYTES_PER_SECOND: Final = Unit(rate_text, scales=((1, "B"), (1 << 10, "Ki"), (1 << 20, "Mi"), (1 << 30, "Gi")))


class Curve(NamedTuple):
    """A line of a chart. The only line of a chart needs no name."""

    series: Series
    role: plots.Role
    name: str = ""


class Chart(NamedTuple):
    """One or two curves. `remarks` follow the values as far as there is room. `is_live`: the cluster keeps no past of
    these figures, so the span grows with the time that they were watched."""

    title: str
    unit: Unit
    curves: Sequence[Curve]
    remarks: Sequence[Span] = ()
    is_live: bool = False
    mean_s: float = 0.0
    """The heading shows the mean of this many seconds, not the newest value."""

    def lines(self, window: TimeWindow, marks: Sequence[TimeMark], width: int, height: int) -> list[Line]:
        """Draw the chart in exactly `height` lines, up to its newest value."""
        times_s = [series.times_s for series, _, _ in self.curves if series.times_s]
        plot: Sequence[Line] = ()
        if times_s:
            newest_s, span_s = max(times[-1] for times in times_s), window.span_s
            if self.is_live:
                age_s = newest_s - min(times[0] for times in times_s)
                span_s = min(span_s, next((span for span in _LIVE_SPANS_S if span >= age_s), _LIVE_SPANS_S[-1]))
            bounds_s = even_bounds_s(newest_s, span_s, DOT_COLUMNS * max(2, width - plots.MARGIN))
            plot = _drawn(self._plot(bounds_s, marks, window.cursor_s), width, height - 1)
        return [self._heading(window.cursor_s, width), *[()] * (height - 1 - len(plot)), *plot]

    def _plot(self, bounds_s: Sequence[float], marks: Sequence[TimeMark], cursor_s: float | None) -> plots.TimeChart:
        columns = [self.unit.columns(curve.series, bounds_s) for curve in self.curves]
        highest = max(value or 0 for values in columns for value in values)
        size, suffix = max(
            (scale for scale in self.unit.scales if 0.8 * scale[0] <= highest), default=self.unit.scales[0]
        )
        return plots.TimeChart(
            "",
            tuple(round(at_s * 1000) for at_s in bounds_s[1:]),
            tuple(
                plots.Line("", curve.role, tuple(value and value / size for value in values))
                for curve, values in zip(self.curves, columns, strict=True)
            ),
            tuple(_placed(marks, bounds_s)),
            None if cursor_s is None or cursor_s < bounds_s[0] else round(cursor_s * 1000),
            suffix,
        )

    def _heading(self, cursor_s: float | None, width: int) -> Line:
        """Return the title with the present values, or with the values at the cursor."""
        figures: list[Span] = []
        for (series, role, name), sample in zip(self.curves, _SAMPLES, strict=False):
            value = series.recent_mean(self.mean_s) if self.mean_s and cursor_s is None else series.newest
            if cursor_s is not None and series.after(cursor_s).times_s:
                [value] = self.unit.columns(series, [cursor_s - _INSTANT_S, cursor_s])
            figures += [(f"  {sample} {name} " if name else "  ", _ROLES[role])]
            figures += [(UNKNOWN if value is None else self.unit.text(value), STRONG)]
        room = width - width_of(figures)
        heading = [(shortened(neutral(self.title), max(1, room)), KEY), *figures]
        if room < min(len(self.title), _LEAST_TITLE_CELLS):
            heading = [(figures[0][0].lstrip(), figures[0][1]), *figures[1:]]
        for text, style in self.remarks if cursor_s is None else [(f"at {clock_text(cursor_s)}", MUTED)]:
            if width_of(heading) + len(text) + 2 <= width:
                heading.append((f"  {text}", style))
        return heading


class ChartSet(NamedTuple):
    """The charts of one resource, the most important first. `notes` explain gaps and failed reads."""

    charts: Sequence[Chart] = ()
    marks: Sequence[TimeMark] = ()
    notes: Sequence[Span] = ()


def _placed(marks: Sequence[TimeMark], bounds_s: Sequence[float]) -> Iterator[tuple[int, str]]:
    """Yield the marks within the chart. An onset moves to the next column rather than hide the change before."""
    column_s = (bounds_s[-1] - bounds_s[1]) / (len(bounds_s) // DOT_COLUMNS - 1)
    for at_s, sign, _, _ in marks:
        causes = (mark for mark in marks if mark.sign == CHANGE and mark.at_s <= at_s) if sign == ONSET else ()
        if at_s >= bounds_s[0]:
            yield round(max([at_s, *(mark.at_s + column_s for mark in causes)]) * 1000), sign


@lru_cache(maxsize=16)
def _drawn(plot: plots.TimeChart, width: int, height: int) -> list[Line]:
    return [[(text, _ROLES[role]) for text, role in row] for row in plot.dotted_rows(width, height)]
