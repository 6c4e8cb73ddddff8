"""The order of rows, for --sort and for the dashboard's tables."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from logctl.admin.listings.columns import Cell, Column


def sort_key(column: Column) -> Cell:
    """Return the function by whose value the column sorts. Partition 'orders:2' comes before 'orders:10'."""
    value_of = column.typed_value
    if column.title != "PARTITION" or column.number:
        return value_of

    def topic_and_number(row: Mapping[str, Any]) -> object:
        name = value_of(row)
        return (name.rstrip("0123456789")[:-1], len(name), name) if isinstance(name, str) else name

    return topic_and_number


def in_order(rows: Sequence[Mapping[str, Any]], key: Cell, descending: bool) -> list[Mapping[str, Any]]:
    """Sort the rows: numbers, then texts. Unknown and empty values come last in both directions."""
    values: list[Any] = [None if (value := key(row)) == "" else value for row in rows]
    known = [place for place, value in enumerate(values) if value is not None]
    try:
        places = sorted(known, key=values.__getitem__, reverse=descending)
    except TypeError:
        mixed = [(False, value) if isinstance(value, int | float) else (True, str(value)) for value in values]
        places = sorted(known, key=mixed.__getitem__, reverse=descending)
    if len(places) < len(rows):
        places += [place for place, value in enumerate(values) if value is None]
    return [rows[place] for place in places]
