"""The preview of a plan in the dashboard's colours, for jobs and forms."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final

from logctl.admin.changes.preview import LineRole, Preview, PreviewLine
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.columns import Column
from logctl.admin.listings.text import neutral
from logctl.admin.moves.grid import GridMove, replica_grid
from logctl.tui.widgets.columns import ACCENT, ALERT, GOOD, MUTED, WARNING, aligned
from logctl.tui.widgets.styled import Line, wrapped

RISK_ROLES: Final = {Risk.SAFE: GOOD, Risk.DISRUPTIVE: WARNING, Risk.DESTRUCTIVE: ALERT}
_GRID_ROLES: Final = {"+": GOOD, "-": ALERT}
_ROLES: Final = {
    LineRole.PLAIN: "",
    LineRole.WARNING: WARNING,
    LineRole.ASIDE: MUTED,
    LineRole.ADDED: GOOD,
    LineRole.REMOVED: ALERT,
    LineRole.CHANGED: WARNING,
}


def styled_lines(lines: Iterable[PreviewLine], width: int, advice: Callable[[str], str] = str) -> list[Line]:
    """Return the lines in colours, each wrapped below the start of its text. `advice` names the cluster in commands."""
    styled: list[Line] = []
    for line in lines:
        role = _ROLES[line.role]
        spans = [(line.lead, role or MUTED), (advice(line.text), role), (line.mark, RISK_ROLES[line.risk])]
        styled += wrapped([span for span in spans if span[0]], width, min(len(line.lead), width // 2) or 4)
    return styled


def detail_blocks(preview: Preview, width: int) -> list[list[Line]]:
    """Return the blocks that follow the consequences: the steps, each table, and the raw difference."""
    tables = []
    for table, below in preview.tables:
        titles, *rows = text_table(table.columns, table.rows).splitlines()
        lines: list[Line] = [[(titles, MUTED)], *(_grid_row(row) if table.legend else [(row, "")] for row in rows)]
        tables.append(lines + styled_lines(below, width))
    return [styled_lines(preview.steps, width), *tables, styled_lines(preview.differences, width)]


def grid_lines(
    moves: Sequence[GridMove], width: int, most_rows: int, copied: Mapping[tuple[str, int], float] = {}
) -> list[Line]:
    """Return the grid of partitions by brokers, with colours for what is added, copied and removed."""
    grid = replica_grid(moves, width, copied)
    titles, *lines = grid.lines(most_rows)
    count = len(grid.rows) if len(grid.rows) <= most_rows else max(1, most_rows - 1)
    return [[(titles, MUTED)], *map(_grid_row, lines[:count]), *([(line, MUTED)] for line in lines[count:])]


def _grid_row(row: str) -> Line:
    name, *cells = re.findall(r" *[^ ]+", row)
    return [(name, ""), *((cell, ACCENT if "%" in cell else _GRID_ROLES.get(cell.lstrip()[0], "")) for cell in cells)]


def text_table(columns: Sequence[Column], rows: Sequence[Mapping[str, Any]]) -> str:
    """Columns side by side, each as wide as its longest cell."""
    cells = [[column.title for column in columns]]
    cells += [["-" if (cell := column.cell(row)) is None else neutral(str(cell)) for column in columns] for row in rows]
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    return "".join(
        "  ".join(aligned(cell, width, column.number) for cell, width, column in zip(row, widths, columns, strict=True))
        + "\n"
        for row in cells
    )
