"""The preview of a plan in the dashboard's colours, for jobs and forms."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from rich.cells import cell_len

from logctl.admin.changes.preview import LineRole, Preview, PreviewLine, with_charts
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.columns import Column
from logctl.admin.listings.short_names import NAME_TITLES, NameRoom, numbered, short_names
from logctl.admin.listings.text import neutral
from logctl.admin.moves.grid import GridMove, replica_grid
from logctl.tui.widgets.columns import ACCENT, ALERT, GOOD, MUTED, WARNING, aligned
from logctl.tui.widgets.styled import Line, wrapped

RISK_ROLES: Final = {Risk.SAFE: GOOD, Risk.DISRUPTIVE: WARNING, Risk.DESTRUCTIVE: ALERT}
_NAME_CELLS_MIN: Final = 10
_GRID_ROLES: Final = {"+": GOOD, "-": ALERT}
_ROLES: Final = {
    LineRole.PLAIN: "",
    LineRole.WARNING: WARNING,
    LineRole.ASIDE: MUTED,
    LineRole.ADDED: GOOD,
    LineRole.REMOVED: ALERT,
    LineRole.CHANGED: WARNING,
}


def styled_lines(lines: Iterable[PreviewLine], width: int) -> list[Line]:
    """Return the lines in colours, each wrapped below the start of its text."""
    styled: list[Line] = []
    for line in with_charts(lines, width):
        role = _ROLES[line.role]
        spans = [(line.lead, role or MUTED), (line.text, role), (line.mark, RISK_ROLES[line.risk])]
        styled += wrapped([span for span in spans if span[0]], width, min(len(line.lead), width // 2) or 4)
    return styled


def detail_blocks(preview: Preview, width: int) -> list[list[Line]]:
    """Return the blocks that follow the consequences: the steps, each table, and the raw difference."""
    tables = []
    for table, below in preview.tables:
        fitted = table.for_width(width) if table.for_width else table
        titles, *rows = text_table(fitted.columns, fitted.rows[: len(table.rows)], width).splitlines()
        lines: list[Line] = [[(titles, MUTED)], *(_grid_row(row) if fitted.legend else [(row, "")] for row in rows)]
        legend = [PreviewLine(fitted.legend, LineRole.ASIDE)] if fitted.legend else []
        tables.append(lines + styled_lines([*(line for line in below if line.text != table.legend), *legend], width))
    return [styled_lines(preview.steps, width), *tables, styled_lines(preview.differences, width)]


def grid_lines(
    moves: Sequence[GridMove],
    width: int,
    most_rows: int,
    copied: Mapping[tuple[str, int], float] = {},
    leaders: Mapping[tuple[str, int], int | None] | None = None,
) -> list[Line]:
    """Return the grid of partitions by brokers, with colours for what is added, copied and removed."""
    grid = replica_grid(moves, width, copied, leaders)
    titles, *lines = grid.lines(most_rows)
    count = len(grid.rows) if len(grid.rows) <= most_rows else max(1, most_rows - 1)
    return [[(titles, MUTED)], *map(_grid_row, lines[:count]), *([(line, MUTED)] for line in lines[count:])]


def _grid_row(row: str) -> Line:
    name, *cells = re.findall(r" *[^ ]+", row)
    return [(name, ""), *((cell, ACCENT if "%" in cell else _GRID_ROLES.get(cell.lstrip()[0], "")) for cell in cells)]


def text_table(columns: Sequence[Column], rows: Sequence[Mapping[str, Any]], width: int | None = None) -> str:
    """Return the columns side by side, each as wide as its longest cell. Names are shortened to fit `width`."""
    cells = [[column.title for column in columns]]
    cells += [["-" if (cell := column.cell(row)) is None else neutral(str(cell)) for column in columns] for row in rows]
    widths = [max(map(cell_len, column)) for column in zip(*cells, strict=True)]
    named = [index for index, column in enumerate(columns) if column.title in NAME_TITLES and not column.number]
    if width is not None and named:
        for _ in range(sum(widths) + 2 * (len(widths) - 1) - width):
            widest = max(named, key=widths.__getitem__)
            widths[widest] -= widths[widest] > _NAME_CELLS_MIN
        for index in named:
            names, room = [row[index] for row in cells[1:]], NameRoom(widths[index], measure=cell_len)
            forms = numbered(short_names(names, room), names, room)
            for row in cells[1:]:
                row[index] = forms.get(row[index], row[index])
    return "".join(
        "  ".join(aligned(cell, size, column.number) for cell, size, column in zip(row, widths, columns, strict=True))
        + "\n"
        for row in cells
    )
