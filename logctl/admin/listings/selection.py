"""Applies --columns, --filter and --sort to a listing. All three take the titles of `all_columns`, as CSV has them.

Items that hold rows are flattened first, as in CSV: each row is joined with its item. The joined rows are filtered and
sorted together, and each item then stands where its first row does.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.listings.columns import Cell, Column, find_column, plain, titled
from logctl.admin.listings.listing import Nested, View
from logctl.common.errors import UsageError

_Row = Mapping[str, Any]
_ITEM: Final = "\0item"
_ROW: Final = "\0row"
_NAME: Final = "\0name"


class SelectedRows(NamedTuple):
    """`rows`: the items, or the joined rows of a nested listing. `undecided`: how many rows the filter left out because
    a value is unknown."""

    rows: Iterable[_Row]
    undecided: int = 0


def select_rows(view: View, terms: str, sort: str, *, names_only: bool = False) -> SelectedRows:
    """Filter and sort the rows. `sort`: a title, with '-' before it for descending order. `names_only`: the output will
    not show which of an item's rows have matched. Raises UsageError."""
    nested, columns, rows, undecided = view.nested, all_columns(view), view.items, 0
    if nested is not None:
        rows = (
            {**(row or {}), _ITEM: item, _ROW: row, _NAME: item["name"]}
            for item in rows
            for row in item[nested.field] or [None]
        )
    if terms:
        from logctl.admin.listings.filters import RowFilter

        row_filter = RowFilter(terms, columns)
        if nested is not None and names_only:
            _refuse_row_columns(view, nested, row_filter.titles)
        rows, undecided = row_filter.select(rows)
    if sort:
        from logctl.admin.listings.order import in_order, sort_key

        rows = in_order(list(rows), sort_key(titled(columns, sort.removeprefix("-"))), sort.startswith("-"))
    return SelectedRows(rows, undecided)


def _refuse_row_columns(view: View, nested: Nested, titles: Sequence[str]) -> None:
    """Raise UsageError for a column of the rows: 'lag=0' would name each group that has one partition without lag."""
    for title in titles:
        if find_column(row_columns(view), title):
            own = ", ".join([nested.title, *(column.title for column in nested.item_columns)]).lower()
            raise UsageError(
                f"the filter on {title} selects {nested.field}, but -o name prints {view.noun}",
                f"use -o csv, or filter on one of: {own}",
            )


def row_columns(view: View) -> list[Column]:
    """Return the columns of the view's table, which in a nested listing stands below an item's headline."""
    return [*view.columns, *(view.nested.last_columns if view.nested else ())]


def one_row_per_item(rows: Iterable[_Row]) -> list[_Row]:
    """Return one of the joined rows of each item, in the order of the items' first rows."""
    return list({id(both[_ITEM]): both for both in rows}.values())


def all_columns(view: View) -> list[Column]:
    """Return every column in the order of CSV. The columns read the rows that `select_rows` returns."""
    if (nested := view.nested) is None:
        return list(view.columns)

    def joined(column: Column) -> Column:
        part = _ITEM if column in nested.item_columns else _ROW

        def of_part(read: Cell) -> Cell:
            return lambda both: None if both[part] is None else read(both[part])

        return column._replace(
            cell=of_part(column.cell),
            value=of_part(column.value or column.cell),
            key=of_part(column.typed_value),
            is_minimum=of_part(column.is_minimum) if column.is_minimum else None,
            field=column.field if part == _ROW else "",
        )

    columns = (*view.columns, *nested.columns, *nested.last_columns, *nested.last_item_columns)
    return [plain(nested.title, _NAME), *map(joined, columns)]


def with_rows(view: View, rows: Iterable[_Row]) -> View:
    """Return the view with the selected rows. An item's headline still describes all of its rows."""
    nested = view.nested
    if nested is None:
        return view._replace(items=rows)
    items: dict[int, dict[str, Any]] = {}
    originals: dict[int, _Row] = {}
    for both in rows:
        item = both[_ITEM]
        if id(item) not in items:
            items[id(item)] = {**item, nested.field: item[nested.field] and []}
            originals[id(items[id(item)])] = item
        if both[_ROW] is not None:
            items[id(item)][nested.field].append(both[_ROW])

    def of_original(text: Callable[[_Row], str]) -> Callable[[_Row], str]:
        return lambda item: text(originals[id(item)])

    details = of_original(nested.details) if nested.details else None
    nested = nested._replace(headline=of_original(nested.headline), details=details)
    return view._replace(items=list(items.values()), nested=nested)
