"""For how many rows a table has the figures that its sort and filter need."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple

from logctl.tui.data.collect import Item
from logctl.tui.widgets.columns import TableColumn


class Coverage(NamedTuple):
    """`wanted`: the names of all rows, for each source of these figures. `remark`: empty if no figure is missing."""

    wanted: Mapping[str, Sequence[str]] = MappingProxyType({})
    remark: str = ""


def coverage_of(items: Sequence[Item], used: Sequence[TableColumn], undecided: int) -> Coverage:
    """Count the unread figures of the `used` columns. `undecided`: the rows that the filter could not decide."""
    figures = [column for column in used if column.source]
    wanted = {column.source: [item["name"] for item in items] for column in figures}
    for column in figures:
        if unread := column.unread(items):
            return Coverage(wanted, f"{column.title} read for {len(items) - unread:,} of {len(items):,}")
    return Coverage(wanted, f"{undecided:,} unknown left out" if undecided else "")
