"""The columns of a listing: what an item has under a title, as a person reads it and as a program does.

    Column("LEADER", lambda entry: entry["leader"], number=True)
    size("ON-DISK", "size_bytes")            '1.5 KiB' in a table, 1536 in CSV and for --sort and --filter

A cell that is None is unknown: '-' in a table, and empty in CSV.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, Literal, NamedTuple

from logctl.admin.listings.cells import leader_text, plain_cell
from logctl.admin.listings.units import count_text, duration_text, rate_count_text, rate_text, size_text, time_text
from logctl.common.errors import UsageError

Cell = Callable[[Mapping[str, Any]], object]
Unit = Literal["", "bytes", "ms", "share", "percent", "time", "names"]
"""Of a column's typed value. A share is 1 where a percent is 100; a time is ISO 8601 or milliseconds since 1970.
A list of names has its length as the value."""


class Column(NamedTuple):
    """`cell`: what a table shows of an item. `value`: what CSV has, where that is not the cell: bytes,
    milliseconds, plain numbers. `number`: aligned to the right. `wide`: not in a plain table.

    Where a terminal is too narrow, sentences (`prose`) are wrapped first, then the columns with the highest `spare` are
    left out, then the longest names are shortened in their middle. Numbers are never cut. `field`: of the item, where
    the cell is nothing but that.

    `key`: what sorts and filters take, where that is not the value. `is_minimum`: whether an item's true value may be
    larger, as with a sum of which a part is unknown."""

    title: str
    cell: Cell
    number: bool = False
    wide: bool = False
    value: Cell | None = None
    prose: bool = False
    spare: int = 0
    field: str = ""
    unit: Unit = ""
    key: Cell | None = None
    is_minimum: Cell | None = None

    @property
    def typed_value(self) -> Cell:
        return self.key or self.value or self.cell


NEEDED: Final = 0
USEFUL: Final = 1
DETAIL: Final = 2
"""How well a table can do without a column (`spare`)."""


def find_column(columns: Sequence[Column], title: str) -> Column | None:
    """Return the column with this title, in any case and with '_' for '-'."""
    wanted = title.strip().upper().replace("_", "-")
    return next((column for column in columns if column.title.upper().replace("_", "-") == wanted), None)


class UnknownColumnError(UsageError):
    """A sort, a filter or --columns names a column that the listing lacks."""

    def __init__(self, title: str, columns: Sequence[Column]) -> None:
        known = ", ".join(column.title.lower() for column in columns)
        super().__init__(f"there is no column {title!r}", f"available columns: {known}")
        self.title = title


def titled(columns: Sequence[Column], title: str) -> Column:
    """Return the column with this title. Raises UsageError if there is none."""
    if (found := find_column(columns, title)) is None:
        raise UnknownColumnError(title, columns)
    return found


def unit_of(field: str) -> Unit:
    """Return the unit that the name of a JSON field states."""
    if field in ("at", "at_ms", "time", "last_write_ms") or field.endswith("_time"):
        return "time"
    if field.endswith(("ratio", "percentage")):
        return "share" if field.endswith("ratio") else "percent"
    return "bytes" if "byte" in field else "ms" if field.endswith("_ms") else ""


def plain(
    title: str, field: str, *, number: bool = False, wide: bool = False, prose: bool = False, spare: int = NEEDED
) -> Column:
    """A field as it is: a text or a number, truth as yes or no, a list with commas, a mapping as name=value."""
    unit: Unit = "" if title.endswith("-MS") else unit_of(field)
    return Column(title, lambda item: plain_cell(item[field]), number, wide, None, prose, spare, field, unit)


def count(title: str, field: str, *, wide: bool = False, spare: int = NEEDED) -> Column:
    """A whole number: 1,234."""
    return _figure(title, field, count_text, wide, spare)


def size(title: str, field: str, *, wide: bool = False, spare: int = NEEDED) -> Column:
    """A number of bytes: 1.5 KiB."""
    return _figure(title, field, size_text, wide, spare, "bytes")


def rate(title: str, field: str, *, wide: bool = False, spare: int = NEEDED) -> Column:
    """Bytes a second: 1.5 KiB/s."""
    return _figure(title, field, rate_text, wide, spare, "bytes")


def frequency(title: str, field: str, *, wide: bool = False, spare: int = NEEDED) -> Column:
    """How many a second: 12/s."""
    return _figure(title, field, rate_count_text, wide, spare)


def duration(title: str, field: str, *, wide: bool = False, spare: int = NEEDED) -> Column:
    """Milliseconds that something takes: 1.5 s."""
    return _figure(title, field, duration_text, wide, spare, "ms")


def moment(title: str, field: str, *, wide: bool = False, spare: int = NEEDED) -> Column:
    """Milliseconds since 1970, as ISO 8601 in every format."""
    return Column(title, lambda item: time_text(item[field]), wide=wide, spare=spare, unit="time")


LEADER: Final = Column("LEADER", leader_text, number=True, value=lambda partition: partition["leader"])


def _figure(title: str, field: str, text: Callable[[Any], object], wide: bool, spare: int, unit: Unit = "") -> Column:
    return Column(title, lambda item: text(item[field]), True, wide, lambda item: item[field], spare=spare, unit=unit)
