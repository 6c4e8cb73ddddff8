"""The filter of rows, for --filter and for the dashboard's tables.

    pay            rows with the text in a column of text; upper and lower case are the same
    pay !test      both terms hold; '!' negates a term
    pay*           a shell pattern of a whole name
    re:^pay.*v2$   a regular expression
    lag>1000       a column compared with a number, in the column's unit: records=0, size>10MB, time-lag>5m
    state=empty    a column that contains the text

A term is true, false or, for a row whose value is unknown, undecided. Its negation is then undecided too, and only rows
for which every term is true are kept.
"""

from __future__ import annotations

import math
import operator
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime
from decimal import Decimal
from typing import Any, Final

from logctl.admin.listings.columns import Column, Unit, find_column, titled
from logctl.admin.listings.units import NOT_READ, REFUSED, UNKNOWN, iso_time
from logctl.common.amounts import size_bytes, size_factor
from logctl.common.durations import span_ms
from logctl.common.errors import UsageError
from logctl.common.patterns import is_pattern, text_matcher
from logctl.common.times import parse_time_ms

_Row = Mapping[str, Any]
_Test = Callable[[_Row], bool | None]

_COMPARISON: Final = re.compile(r"([A-Za-z_][\w/-]*)(>=|<=|!=|==|=|>|<)(.*)")
_THOUSANDS: Final = re.compile(r"(?<=\d),(?=\d{3}(?!\d))")
_AMOUNT: Final = re.compile(r"([-+]?(?:\d{1,3}(?:,\d{3})+(?:\.\d+)?|\d+\.?\d*|\.\d+))([A-Za-z%]*)", re.ASCII)
_ORDERS: Final = {">": operator.gt, "<": operator.lt, ">=": operator.ge, "<=": operator.le}
_EXPECTED: Final[Mapping[Unit, str]] = {
    "": "a number such as 1000 or 5k",
    "names": "a number such as 0 or 2",
    "bytes": "a size such as 500, 10MB or 2GiB",
    "ms": "a duration such as 500ms, 5m or 7d",
    "share": "a percentage such as 50%",
    "percent": "a percentage such as 50%",
    "time": "a time such as 2026-01-31 or 2026-01-31T12:00Z",
}


class RowFilter:
    """A parsed filter. Raises UsageError for a term that cannot be read.

    Plain text is searched in the columns that are not `wide`. `is_lenient`: for a filter that is applied while it is
    typed. An unfinished term then keeps all rows, and 'user=alice' is plain text unless there is such a column.
    Otherwise such a term is plain text only if one of `rows` contains the term.
    """

    def __init__(
        self, text: str, columns: Sequence[Column], *, is_lenient: bool = False, rows: Sequence[_Row] = ()
    ) -> None:
        self.titles: list[str] = []
        """Of the columns that the terms name."""
        self._columns = columns
        self._searched = [column for column in columns if not (column.number or column.wide)]
        self._is_lenient = is_lenient
        self._rows = rows
        self._tests = [self._term(term) for term in text.split()]

    def select(self, rows: Iterable[_Row]) -> tuple[list[_Row], int]:
        """Return the rows that match, and how many others are left out only because a value is unknown."""
        kept = list(rows)
        undecided: list[_Row] = []
        for test in self._tests:
            undecided = [row for row in undecided if test(row) is not False]
            results = list(map(test, kept))
            undecided += [row for row, result in zip(kept, results, strict=True) if result is None]
            kept = [row for row, result in zip(kept, results, strict=True) if result]
        return kept, len(undecided)

    def _term(self, term: str) -> _Test:
        test = self._test(term.removeprefix("!"))
        if test is not None:
            return _negated(test) if term.startswith("!") else test
        if self._is_lenient:
            return lambda row: True
        raise UsageError(f"the filter term {term!r} is incomplete", "write a term without spaces, as in lag>1000")

    def _test(self, text: str) -> _Test | None:
        """Return None for an unfinished term."""
        if not text.strip("<=>"):
            return None
        if text.startswith("re:"):
            return _matching(text.removeprefix("re:"), self._searched)
        found = _COMPARISON.fullmatch(text)
        if found is None or (found[2] == "=" and not find_column(self._columns, found[1]) and self._is_text(text)):
            return _named(text, self._searched)
        column, sign, operand = titled(self._columns, found[1]), found[2], found[3]
        self.titles.append(column.title)
        if not operand:
            return None
        if sign in _ORDERS:
            return _compared(column, _ORDERS[sign], operand)
        return _negated(_equal(column, operand)) if sign == "!=" else _equal(column, operand)

    def _is_text(self, text: str) -> bool:
        return self._is_lenient or any(map(_named(text, self._searched), self._rows))


def _negated(test: _Test) -> _Test:
    return lambda row: None if (result := test(row)) is None else not result


def _named(text: str, columns: Sequence[Column]) -> _Test:
    """Search the columns of text. A field is read directly, because each typed key may filter 100,000 rows."""
    wanted = text.lower()
    matches = text_matcher(wanted) if is_pattern(wanted) else None
    readers = [
        operator.methodcaller("get", column.field) if column.field else column.cell
        for column in columns
        if column.field or not column.unit
    ]

    def test(row: _Row) -> bool:
        for read in readers:
            found = read(row)
            if found.__class__ is str and (wanted in found.lower() or (matches and matches(found.lower()))):
                return True
        return False

    return test


def _matching(pattern: str, columns: Sequence[Column]) -> _Test:
    try:
        search = re.compile(pattern, re.IGNORECASE).search
    except re.error as error:
        raise UsageError(f"the filter {pattern!r} is not a regular expression: {error}") from None
    return lambda row: any(search(_text(column, row)) for column in columns)


def _text(column: Column, row: _Row) -> str:
    cell = column.cell(row)
    return UNKNOWN if cell is None else str(cell)


def _equal(column: Column, operand: str) -> _Test:
    """Compare a figure with a number, or else search the cell. In a text, 1 is not a part of 10."""
    if column.unit == "names" and (operand.isdecimal() or operand.lower() == "none"):
        return _compared(column, operator.eq, operand if operand.isdecimal() else "0")
    is_figure = column.number or column.unit not in ("", "names")
    if is_figure and (_AMOUNT.match(operand) or (column.unit == "ms" and span_ms(operand) is not None)):
        return _during(column, operand) if column.unit == "time" else _compared(column, operator.eq, operand)
    search = re.compile(rf"(?<!\d){operand}(?!\d)" if operand.isdecimal() else re.escape(operand), re.IGNORECASE).search
    unknown_texts = (NOT_READ, REFUSED, UNKNOWN) if is_figure or operand.isdecimal() else (NOT_READ, REFUSED)

    def test(row: _Row) -> bool | None:
        text = _text(column, row)
        if text == operand:
            return True
        return None if text in unknown_texts else operand != UNKNOWN and search(text) is not None

    return test


def _during(column: Column, operand: str) -> _Test:
    """Search the time in ISO 8601, so that a date matches its whole day."""

    def test(row: _Row) -> bool | None:
        value = column.typed_value(row)
        return None if value is None else operand.upper() in (iso_time(value) if isinstance(value, int) else str(value))

    return test


def _compared(column: Column, holds: Callable[[float, float], bool], operand: str) -> _Test:
    limit = _time_ms(operand) if column.unit == "time" else _amount(operand, column.unit)
    if limit is None:
        raise UsageError(f"the filter on {column.title} takes {_EXPECTED[column.unit]}, not {operand!r}")
    value_of, is_minimum = column.typed_value, column.is_minimum

    def test(row: _Row) -> bool | None:
        value = value_of(row)
        if isinstance(value, str):
            value = _number_in(value, column.unit)
        if not isinstance(value, int | float):
            return None
        result = holds(value, limit)
        if is_minimum and is_minimum(row):
            return result if holds(max(value, limit), limit) == holds(math.inf, limit) == result else None
        return result

    return test


def _number_in(text: str, unit: Unit) -> float | None:
    """Return the number that a text value stands for: a setting's value, or a time in ISO 8601."""
    try:
        return round(datetime.fromisoformat(text).timestamp() * 1000) if unit == "time" else float(text)
    except ValueError:
        return None


def _time_ms(text: str) -> int | None:
    """Return None for an age too: 'last-write>7d' could mean older or newer."""
    try:
        return parse_time_ms(text) if span_ms(text) is None else None
    except UsageError:
        return None


def _amount(text: str, unit: Unit) -> float | None:
    """Return the number in the column's unit; None if the text has a unit that does not fit."""
    if unit == "ms" and (duration_ms := span_ms(text.removeprefix("-"))) is not None:
        return -duration_ms if text.startswith("-") else duration_ms
    if unit == "bytes":
        size = size_bytes(_THOUSANDS.sub("", text.lstrip("+-").removesuffix("/s")))
        return -size if size and text.startswith("-") else size
    found = _AMOUNT.fullmatch(text.removesuffix("/s"))
    if found is None:
        return None
    number, suffix = Decimal(found[1].replace(",", "")), found[2]
    factor: int | Decimal | None = None
    if suffix == "%" and unit in ("share", "percent"):
        factor = Decimal("0.01") if unit == "share" else 1
    elif suffix in ("k", "K", "M", "G") and not unit:
        factor = size_factor(f"{suffix}B")
    elif not suffix and abs(number) <= {"ms": 0, "share": 1}.get(unit, math.inf):
        factor = 1
    if factor is None:
        return None
    number *= factor
    return int(number) if number == int(number) else float(number)
