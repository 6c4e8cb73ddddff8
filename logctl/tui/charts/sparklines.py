"""The column TREND: the last 15 minutes of a row's figure, as a line of dots."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Final

from logctl.admin.timeline.dots import DOT_COLUMNS, DOT_ROWS, dot_cells
from logctl.tui.charts.pasts import coarse_lag, topic_writes
from logctl.tui.data.collect import Item
from logctl.tui.data.past import LAG_PASTS, cluster_past
from logctl.tui.data.series import Series, even_bounds_s
from logctl.tui.data.store import ReadingStore
from logctl.tui.data.trends import GROUP_WRITES, SPAN_S
from logctl.tui.widgets.columns import GOOD, TableColumn

_CELLS: Final = 10
_LEAST_RANGE_SHARE: Final = 0.3
_USUAL_LAG_S: Final = 30
"""The rise and fall between two commits stays flat in a range of the writes of this time."""
_REDRAW_S: Final = 15


def sparkline(values: Sequence[float | None], least_range: float = 0.0) -> str:
    """Draw two values in each cell, from the lowest to the highest. Small differences stay flat."""
    known = [value for value in values if value is not None] or [0.0]
    lowest = min(known)
    extent = max(max(known) - lowest, _LEAST_RANGE_SHARE * max(known), least_range) or 1.0
    cells = dot_cells([None if v is None else round((v - lowest) / extent * (DOT_ROWS - 1)) for v in values])
    return "".join(cells.get((0, column), " ") for column in range(len(values) // DOT_COLUMNS))


def lag_trend_column(store: ReadingStore, style: Callable[[Item], str], spare: int) -> TableColumn:
    def draw(group: str) -> str:
        return _drawn(coarse_lag(store, group), _USUAL_LAG_S * (store.trend(GROUP_WRITES).newest(group) or 0))

    return _column(store, LAG_PASTS, draw)._replace(style=style, spare=spare)


def writes_trend_column(store: ReadingStore, spare: int) -> TableColumn:
    column = _column(store, cluster_past(store, SPAN_S).name, lambda topic: _drawn(topic_writes(store, topic, SPAN_S)))
    return column._replace(style=lambda item: GOOD, spare=spare)


def _drawn(series: Series, least_range: float = 0.0) -> str:
    bounds_s = even_bounds_s(series.times_s[-1] if series.times_s else 0, SPAN_S, DOT_COLUMNS * _CELLS)
    return sparkline(series.means(bounds_s), least_range)


def _column(store: ReadingStore, past: str, draw: Callable[[str], str]) -> TableColumn:
    cached = lru_cache(maxsize=256)(lambda name, *version: draw(name))

    def text(item: Item) -> str:
        return cached(item["name"], store.now_s() // _REDRAW_S, store.value(past))

    return TableColumn("TREND", text, lambda item: None, is_searched=False)
