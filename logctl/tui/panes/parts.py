"""What the panes of topics and brokers share."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from logctl.admin.listings.units import REFUSED, UNKNOWN
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.data.store import ReadingStore
from logctl.tui.widgets.columns import GAP, MUTED, TableColumn
from logctl.tui.widgets.figure_columns import bar_column
from logctl.tui.widgets.styled import Line, Span, width_of, wrapped


def current_items(store: ReadingStore, source: PolledSource) -> Sequence[Item]:
    return () if store.is_stale(source) else store.items(source.name)


def packed_fields(fields: Iterable[tuple[str, Span]], width: int) -> list[Line]:
    """Return labelled values in as few lines as possible, without those that are unknown or refused."""
    lines: list[Line] = []
    for label, value in fields:
        if value[0] in ("", UNKNOWN, REFUSED):
            continue
        field = [(f"{label} ", MUTED), value]
        if lines and width_of(lines[-1]) + GAP + width_of(field) <= width:
            lines[-1] = [*lines[-1], (" " * GAP, ""), *field]
        else:
            lines += wrapped(field, width, GAP)
    return lines


def relative_bars(
    title: str, rows: Sequence[Item], field: str, text: Callable[[float], str], cells: int = 6, spare: int = 0
) -> list[TableColumn]:
    """Return a column of bars relative to the largest value, or no column if no row has the field. A lower
    bound, which a row marks with FIELD_is_minimum, ends with '+'."""
    values = {row["name"]: value for row in rows if (value := row.get(field)) is not None}
    if not values:
        return []
    largest, labels = max(values.values()) or 1, {name: text(value) for name, value in values.items()}
    for row in rows:
        if row.get(f"{field}_is_minimum") and row["name"] in labels:
            labels[row["name"]] += "+"

    def share(row: Item) -> float:
        return float(values.get(row["name"], 0) / largest)

    label_cells = max(map(len, labels.values()))
    return [bar_column(title, share, lambda row: labels.get(row["name"], UNKNOWN), cells, label_cells, spare=spare)]
