"""Draws lines over time as rows of characters with roles, which a front end colours.

A chart has a round scale from zero, a time axis in UTC, shaded gaps, marks and a cursor. Its two lines differ in their
characters, so it can be read without colour, and in ASCII. The dashboard has less room, and draws with dots.

No library does this for both front ends: textual-plot draws only inside Textual, textual-plotext needs an outdated
plotext, and plotille has neither round scales nor ASCII.
"""

from __future__ import annotations

import math
import re
import time
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Final, Literal, NamedTuple

from logctl.admin.listings.period import round_step_ms
from logctl.admin.timeline.dots import DOT_COLUMNS, DOT_ROWS, dot_cells

Role = Literal["text", "title", "axis", "gap", "mark", "cursor", "lag", "writes", "reads"]
Row = list[tuple[str, Role]]

MARGIN: Final = 7
"""The columns of the scale, left of the lines."""
_LOW_ROWS: Final = 7
_TICK_ROWS_MAX: Final = 5
_LABEL_SHIFTS: Final = (0, -1, 1, -2, 2, -3, 3)
"""A time within the axis moves so many columns to avoid a mark."""
_DAY_MS: Final = 86_400_000
_STROKES: Final = ("─│╭╮╰╯", "━┃┏┓┗┛")
_ASCII: Final = str.maketrans("─│╭╮╰╯━┃┏┓┗┛┤└┬░┊", "-|..''******+++/:")


class Line(NamedTuple):
    """A value for each time of the chart; None is a gap."""

    name: str
    role: Role
    values: Sequence[float | None]


class TimeChart(NamedTuple):
    """One or two lines over at least two ascending times. A mark is a letter on the time axis."""

    title: str
    times_ms: Sequence[int]
    lines: Sequence[Line]
    marks: Sequence[tuple[int, str]] = ()
    cursor_ms: int | None = None
    unit: str = ""

    def rows(self, width: int, height: int, *, is_ascii: bool = False) -> list[Row]:
        """Draw the chart in at most `height` rows, of which the title and the time axis take three."""
        columns = max(2, width - MARGIN)
        tick, ticks, tick_rows = round_scale(self._highest, max(1, height - 4))
        traces = [self._by_column(line.values, columns) for line in self.lines]
        background: Row = [
            ("░", "gap") if all(value is None for value in values) else (" ", "text")
            for values in zip(*traces, strict=True)
        ]
        if self.cursor_ms is not None:
            background[self.column_of(self.cursor_ms, columns)] = "┊", "cursor"
        grid = [list(background) for _ in range(ticks * tick_rows + 1)]
        heading: Row = [(self.title, "title")]
        for line, trace, strokes in zip(self.lines, traces, _STROKES, strict=False):
            _draw(
                grid,
                [None if value is None else round(value / tick * tick_rows) for value in trace],
                strokes,
                line.role,
            )
            heading += [(f"   {strokes[0] * 2} {line.name}", line.role)] if len(self.lines) > 1 else []
        rows = heading, *self._with_scale(grid, tick, tick_rows), *self._time_axis(columns)
        return [_joined(row, is_ascii) for row in rows]

    def dotted_rows(self, width: int, height: int) -> list[Row]:
        """Draw the chart without its title in `height` rows, from two values for each column. The second line is
        dashed. A low chart has its times within the axis."""
        columns = max(2, width - MARGIN)
        axis = self._time_axis(columns, is_inline=height < _LOW_ROWS)
        grid: list[Row] = [[(" ", "text")] * columns for _ in range(height - len(axis))]
        tick, tick_rows = open_scale(self._highest, len(grid) - 1)
        known = {x // DOT_COLUMNS for line in self.lines for x, value in enumerate(line.values) if value is not None}
        grid[0] = [cell if column in known else ("░", "gap") for column, cell in enumerate(grid[0])]
        if self.cursor_ms is not None:
            for row in grid:
                row[self.column_of(self.cursor_ms, columns)] = "│", "cursor"
        for number, line in enumerate(self.lines):
            levels = [None if v is None else 1 + round(v / tick * tick_rows * DOT_ROWS) for v in line.values]
            for (level, column), dots in dot_cells(levels, is_dashed=number > 0).items():
                grid[level][column] = dots, line.role
        return [_joined(row, is_ascii=False) for row in (*self._with_scale(grid, tick, tick_rows), *axis)]

    @property
    def _highest(self) -> float:
        return max((value or 0 for line in self.lines for value in line.values), default=0)

    def _with_scale(self, grid: list[Row], tick: float, tick_rows: int) -> Iterator[Row]:
        """Yield the rows from the top down, each behind its part of the scale."""
        for level in reversed(range(len(grid))):
            label = f"{short_number(level // tick_rows * tick)}{self.unit if level else ''} ┤"
            yield [(("│" if level % tick_rows else label).rjust(MARGIN), "axis"), *grid[level]]

    def column_of(self, at_ms: int, columns: int) -> int:
        """Return which of the columns right of the margin shows a time."""
        share = (at_ms - self.times_ms[0]) / (self.times_ms[-1] - self.times_ms[0])
        return round(min(1.0, max(0.0, share)) * (columns - 1))

    def _by_column(self, values: Sequence[float | None], columns: int) -> list[float | None]:
        """Return the highest value in each column. Between two known points, the line is straight."""
        places = [self.column_of(at_ms, columns) for at_ms in self.times_ms]
        trace: list[float | None] = []
        for column in range(columns):
            start, stop = bisect_left(places, column), bisect_right(places, column)
            if start < stop:
                trace.append(max((value for value in values[start:stop] if value is not None), default=None))
            elif (left := values[start - 1]) is None or (right := values[start]) is None:
                trace.append(None)
            else:
                trace.append(left + (right - left) * (column - places[start - 1]) / (places[start] - places[start - 1]))
        return trace

    def _time_axis(self, columns: int, *, is_inline: bool = False) -> list[Row]:
        first_ms, last_ms = self.times_ms[0], self.times_ms[-1]
        step_ms = round_step_ms((last_ms - first_ms) * (9 if is_inline else 11) / columns)
        axis: Row = [("─", "axis")] * columns
        labels = ""
        for at_ms in range(first_ms + -first_ms % step_ms, last_ms + 1, step_ms):
            form = "%H:%M:%S" if step_ms < 60_000 else "%H:%M" if at_ms % _DAY_MS else "%m-%d"
            label, column = time.strftime(form, time.gmtime(at_ms // 1000)), self.column_of(at_ms, columns)
            axis[column] = "┬", "axis"
            if (start := MARGIN + min(column - len(label) // 2, columns - len(label))) > len(labels):
                labels = labels.ljust(start) + label
        for at_ms, letter in self.marks:
            axis[self.column_of(at_ms, columns)] = letter, "mark"
        axis[:0] = [(character, "axis") for character in "└".rjust(MARGIN)]
        if not is_inline:
            return [axis, [(labels, "axis")]]
        for word in re.finditer(r"\S+", labels):
            for shift in _LABEL_SHIFTS:
                start, end = word.start() + shift, word.end() + shift
                around = "".join(character for character, _ in axis[start - 1 : end])
                if re.fullmatch(rf"\D[ └─┬]{{{len(word[0])}}}", around):
                    axis[start:end] = [(character, "axis") for character in word[0]]
                    break
        return [axis]


def round_scale(highest: float, rows: int) -> tuple[float, int, int]:
    """Return the round scale that shows `highest` largest: the value of a tick, the ticks, and the rows of a tick."""
    highest = max(highest, 0.01) if highest else 1
    power = 10.0 ** math.floor(math.log10(highest))
    ticks = (power * factor for factor in (0.2, 0.5, 1, 2, 5, 10) if highest < 1 or power * factor >= 1)
    counts = ((tick, math.ceil(highest / tick)) for tick in ticks)
    scales = [(tick, count, rows // count) for tick, count in counts if count <= max(1, rows // 2)]
    return max(scales, key=lambda scale: scale[2] / scale[0])


def open_scale(highest: float, rows: int) -> tuple[float, int]:
    """Return the value and the rows of a tick, for a round scale that may end between two ticks. The dots of the top
    row reach half a row above its label."""
    highest = max(highest, 0.02) if highest else 1
    power = 10.0 ** math.floor(math.log10(highest))
    ticks = [power * factor for factor in (0.2, 0.5, 1, 2, 3, 5, 10) if highest < 1 or power * factor >= 1]
    scales = [(tick, min(rows, _TICK_ROWS_MAX, int((rows + 0.5) * tick / highest))) for tick in ticks]
    return max((scale for scale in scales if scale[1] >= min(2, rows)), key=lambda scale: scale[1] / scale[0])


def short_number(value: float) -> str:
    """Format a round number for a scale: 1500 -> '1.5k'."""
    for size, suffix in ((1e12, "T"), (1e9, "G"), (1e6, "M"), (1e3, "k")):
        if value >= size:
            return f"{value / size:.3g}{suffix}"
    return f"{value:.3g}"


def _draw(grid: list[Row], levels: Sequence[int | None], strokes: str, role: Role) -> None:
    flat, upright, top_left, top_right, bottom_left, bottom_right = tuple(strokes)
    for column, (before, level) in enumerate(zip([None, *levels], levels, strict=False)):
        if level is None:
            continue
        if before is None or before == level:
            grid[level][column] = flat, role
            continue
        for between in range(min(before, level) + 1, max(before, level)):
            grid[between][column] = upright, role
        grid[before][column] = bottom_right if before < level else top_right, role
        grid[level][column] = top_left if before < level else bottom_left, role


def _joined(cells: Iterable[tuple[str, Role]], is_ascii: bool) -> Row:
    runs = (("".join(text for text, _ in same), role) for role, same in groupby(cells, key=lambda cell: cell[1]))
    return [(text.translate(_ASCII) if is_ascii else text, role) for text, role in runs]
