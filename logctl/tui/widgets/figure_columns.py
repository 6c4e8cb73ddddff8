"""Columns that draw a figure: a bar with its label, and a sparkline."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from logctl.tui.data.collect import Item
from logctl.tui.data.trends import Trend
from logctl.tui.widgets.columns import ACCENT, TableColumn
from logctl.tui.widgets.styled import bar_spans, bar_text, sparkline

_TREND_CELLS: Final = 10


def bar_column(
    title: str,
    share: Callable[[Item], float | None],
    label: Callable[[Item], str],
    cells: int,
    label_cells: int = 0,
    style: Callable[[Item], str] = lambda item: ACCENT,
    **options: Any,
) -> TableColumn:
    """`share`: from 0 to 1; a row without a share has only the label."""

    def text(item: Item) -> str:
        filled = share(item)
        return label(item) if filled is None else f"{bar_text(filled, cells)} {label(item):>{label_cells}}".rstrip()

    return TableColumn(title, text, share, style=style, least=cells + 12, spans=bar_spans, **options)


def trend_column(trend: Trend, style: Callable[[Item], str], spare: int) -> TableColumn:
    def text(item: Item) -> str:
        return sparkline(trend.of_item(item["name"]), _TREND_CELLS).rjust(_TREND_CELLS)

    return TableColumn("TREND", text, lambda item: None, spare=spare, style=style, is_drawing=True)
