"""Shares the room of a pane among its text, charts, marks, notes and tables."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from logctl.tui.charts.drawing import ChartSet
from logctl.tui.charts.marks import listed_marks, mark_lines
from logctl.tui.data.time_window import TimeWindow
from logctl.tui.widgets.columns import GAP, MUTED
from logctl.tui.widgets.styled import Line, side_by_side, table_lines

if TYPE_CHECKING:
    from logctl.tui.view import Detail, PaneTable


LEAST_CHART_LINES: Final = 5
_FIRST_TEXT_LINES: Final = 3
CHARTS_FROM_LINES: Final = _FIRST_TEXT_LINES + LEAST_CHART_LINES
_CHART_CELLS: Final = 36
_TABLE_CELLS: Final = 42
_MOST_IN_A_ROW: Final = 3
_CHART_ROW_LINES: Final = (6, 28)
_STACKED_CHART_LINES: Final = 12
"""If each chart can have so many lines, the charts take the whole width, with their times above each other."""
_LEAST_LINES: Final = {"charts": LEAST_CHART_LINES, "tables": 4}
_ALL: Final = 1000
_SHARES: Final = (
    ("text", _FIRST_TEXT_LINES), ("charts", LEAST_CHART_LINES),
    ("marks", 2), ("text", 6), ("charts", 7), ("notes", 1), ("tables", 5),
    ("text", _ALL), ("charts", 9), ("marks", 3), ("charts", 12), ("tables", 8), ("notes", _ALL), ("charts", 18),
    ("marks", 5), ("tables", _ALL), ("marks", 10), ("charts", _ALL),
)  # fmt: skip
"""In this order, each part grows to so many lines while the room lasts."""


def pane_lines(detail: Detail, shown: ChartSet, window: TimeWindow, width: int, height: int) -> list[Line]:
    """Return at most `height` lines. Charts and tables that do not fit are left out, the last first."""
    chart_rows = _in_rows(shown.charts, width, _CHART_CELLS)
    table_rows = _in_rows([table for table in detail.tables if table.items], width, _TABLE_CELLS)
    wanted = {
        "text": len(detail.lines),
        "charts": _CHART_ROW_LINES[1] * len(shown.charts),
        "marks": len(listed_marks(shown.marks, window.cursor_s)),
        "notes": len(shown.notes),
        "tables": sum(map(_wanted_lines, table_rows)),
    }
    given = dict.fromkeys(wanted, 0)
    for part, most in (("text", _ALL), *_SHARES) if detail.is_text_first else _SHARES:
        lines_of_part = min(most, wanted[part], height - sum(given.values()) + given[part])
        if lines_of_part >= min(wanted[part], _LEAST_LINES.get(part, 0)):
            given[part] = max(given[part], lines_of_part)
    lines = list(detail.lines[: given["text"]])
    chart_rows = chart_rows[: given["charts"] and max(1, given["charts"] // _CHART_ROW_LINES[0])]
    if given["charts"] >= _STACKED_CHART_LINES * len(shown.charts):
        chart_rows = [[chart] for chart in shown.charts]
    for charts in chart_rows:
        size = _part_width(width, len(charts)), given["charts"] // len(chart_rows)
        lines += side_by_side([chart.lines(window, shown.marks, *size) for chart in charts], width)
    lines += mark_lines(shown.marks, window.cursor_s, width, given["marks"])
    lines += ([note] for note in shown.notes[: given["notes"]])
    for tables in table_rows:
        if (left := height - len(lines)) >= min(_wanted_lines(tables), _LEAST_LINES["tables"]):
            size = _part_width(width, len(tables)), left - 1
            lines += [(), *side_by_side([pane_table_lines(table, *size) for table in tables], width)]
    return lines


def pane_table_lines(table: PaneTable, width: int, height: int = _ALL) -> list[Line]:
    """Return the titles and the rows that fit, and the number of the other rows."""
    total = max(table.total, len(table.items))
    items = table.items if total < height and total == len(table.items) else table.items[: height - 2]
    more = [[(f"and {total - len(items):,} more", MUTED)]] if len(items) < total else []
    return [*table_lines(table.columns, items, width), *more]


def _wanted_lines(tables: Sequence[PaneTable]) -> int:
    return 2 + max(len(table.items) + (table.total > len(table.items)) for table in tables)


def _in_rows[Part](parts: Sequence[Part], width: int, least_cells: int) -> list[Sequence[Part]]:
    count = max(1, min(_MOST_IN_A_ROW, (width + GAP) // (least_cells + GAP)))
    return [parts[start : start + count] for start in range(0, len(parts), count)]


def _part_width(width: int, count: int) -> int:
    return (width + GAP) // count - GAP
