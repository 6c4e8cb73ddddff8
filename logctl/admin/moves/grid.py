"""The grid of partitions by brokers, which shows a reassignment before, during and after its moves.

    PARTITION   1   2   3    4
    orders:0   -l   .       +L
    orders:1    -   L  40%

Only the brokers that the moves concern have a column. Where these do not fit, each row lists its replicas instead.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from operator import itemgetter
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from logctl.admin.listings.columns import Column

GRID_CELLS: Final = 76
_GAP_CELLS: Final = 2
_UNFOLDED_ROWS: Final = 20
_TOPIC_CELLS_MIN: Final = 12
_LEGEND: Final = {"L": "leader", "l": "former leader", ".": "stays", "+": "added", "-": "removed", "%": "copied"}


class GridMove(NamedTuple):
    """The replicas of a partition before and after, the preferred leader first."""

    place: tuple[str, int]
    before: tuple[int, ...]
    after: tuple[int, ...]


class ReplicaGrid(NamedTuple):
    """`legend`: the meaning of the symbols that the cells hold."""

    columns: Sequence[Column]
    rows: Sequence[Mapping[str, Any]]
    legend: str

    def lines(self, most_rows: int) -> list[str]:
        """Return the titles, the first rows, the number of further rows, and the legend."""
        rows = self.rows if len(self.rows) <= most_rows else self.rows[: max(1, most_rows - 1)]
        cells = [[column.title, *(str(column.cell(row)) for row in rows)] for column in self.columns]
        for column, texts in zip(self.columns, cells, strict=True):
            width = max(map(len, texts))
            texts[:] = [text.rjust(width) if column.number else text.ljust(width) for text in texts]
        lines = [(" " * _GAP_CELLS).join(line).rstrip() for line in zip(*cells, strict=True)]
        hidden = sum(row["count"] for row in self.rows[len(rows) :])
        return [*lines, *([f"and {hidden:,} more partitions"] if hidden else []), *filter(None, [self.legend])]


def replica_grid(
    moves: Sequence[GridMove],
    width: int = GRID_CELLS,
    copied: Mapping[tuple[str, int], float] = MappingProxyType({}),
    leaders: Mapping[tuple[str, int], int | None] | None = None,
) -> ReplicaGrid:
    """Return the grid for `width` cells. `copied`: the share, from 0 to 1, of each partition whose move has begun;
    partitions that are being copied come first. In a long grid, partitions of a topic that move alike share a row.
    `leaders`: the current leaders, for moves whose `before` is in no known order."""
    if leaders is None:
        leaders = {move.place: move.before[0] for move in moves if move.before}
    is_folded = len(moves) > _UNFOLDED_ROWS
    groups: dict[object, list[GridMove]] = {}
    for move in sorted(moves, key=lambda move: (is_folded and _stage(copied.get(move.place)), move.place)):
        share = copied.get(move.place)
        is_alone = not is_folded or share not in (None, 1)
        alike = move.place[0], move.before, move.after, share, leaders.get(move.place)
        groups.setdefault(move.place if is_alone else alike, []).append(move)
    rows = [_row(group, copied.get(group[0].place), leaders.get(group[0].place)) for group in groups.values()]
    counts = [Column("COUNT", lambda row: f"{row['count']:,}", number=True)] * (len(rows) < len(moves))
    brokers = sorted({broker for move in moves for broker in (*move.before, *move.after)})
    columns = [*counts, *map(_broker_column, brokers)]
    symbols = {symbol for row in rows for cell in row["cells"].values() for symbol in cell}
    legend = "  ".join(f"{symbol} {meaning}" for symbol, meaning in _LEGEND.items() if symbol in symbols)
    topics = {move.place[0] for move in moves}
    number_cells = max((len(row["name"].partition(":")[2]) for row in rows), default=0) + len("…:")
    least = _distinct_ending(topics)
    if max(least + number_cells, len("PARTITION")) + _cells(columns, rows) > width:
        lists = [Column(field.upper(), itemgetter(field)) for field in ("before", "after")]
        columns, legend = [*counts, *lists, *[Column("COPIED", itemgetter("copied"), number=True)] * bool(copied)], ""
    kept = max(least, width - _cells(columns, rows) - number_cells)
    for row in rows:
        topic, _, numbers = row["name"].partition(":")
        row["name"] = row["name"] if len(topic) <= kept + 1 else f"…{topic[-kept:]}:{numbers}"
    return ReplicaGrid([Column("PARTITION", itemgetter("name")), *columns], rows, legend)


def copied_share(copied_bytes: int | None, total_bytes: int | None) -> float:
    """Return the share of a move that is still running, which is below 1."""
    return min(0.99, round((copied_bytes or 0) / total_bytes, 2)) if total_bytes else 0.0


def _stage(share: float | None) -> int:
    """Return the rank of a partition: being copied, waiting, or moved."""
    return 1 if share is None else 2 if share == 1 else 0


def _row(group: Sequence[GridMove], share: float | None, leader: int | None) -> dict[str, Any]:
    (topic, _), before, after = group[0]
    numbers = ",".join(str(move.place[1]) for move in group[:3]) + ",…" * (len(group) > 3)
    percent = "" if share is None else f"{share:.0%}"
    cells = dict.fromkeys(before, "-") | {broker: "" if broker in before else percent or "+" for broker in after}
    cells[after[0]] += "L"
    if leader is not None and leader != after[0] and leader in cells:
        cells[leader] += "l"
    return {
        "name": f"{topic}:{numbers}",
        "count": len(group),
        "cells": {broker: cell or "." for broker, cell in cells.items()},
        "before": ",".join(map(str, before)),
        "after": ",".join(map(str, after)),
        "copied": percent,
    }


def _broker_column(broker: int) -> Column:
    return Column(str(broker), lambda row: row["cells"].get(broker, ""), number=True)


def _cells(columns: Sequence[Column], rows: Sequence[Mapping[str, Any]]) -> int:
    """Return the width of the columns, each with the gap before it."""
    widths = (max([len(column.title), *(len(str(column.cell(row))) for row in rows)]) for column in columns)
    return sum(width + _GAP_CELLS for width in widths)


def _distinct_ending(topics: Collection[str]) -> int:
    """Return how many characters at the end of the names are needed to read them and to tell them apart."""
    kept = min(_TOPIC_CELLS_MIN, max(map(len, topics), default=0))
    while len({topic[-kept:] for topic in topics}) < len(topics):
        kept += 1
    return kept
