"""A column that draws a figure as a bar with its label."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from logctl.tui.data.collect import Item
from logctl.tui.widgets.columns import ACCENT, TableColumn
from logctl.tui.widgets.styled import bar_spans, bar_text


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

    return TableColumn(title, text, share, style=style, least=cells + 12, spans=bar_spans, unit="share", **options)
