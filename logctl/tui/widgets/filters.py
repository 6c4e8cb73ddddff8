"""The filter of a table: which rows it keeps.

pay            rows with the text in a column of names; upper and lower case are the same
pay !test      both parts hold; '!' negates a part
pay*           a shell pattern of a whole name
re:^pay.*v2$   a regular expression
lag>1000       a column compared with a number, in units that the column shows: size>10MiB, time-lag>5m
state=empty    a column that contains the text
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Final

from logctl.common.durations import span_ms
from logctl.common.errors import UsageError
from logctl.common.patterns import is_pattern, text_matcher
from logctl.tui.data.collect import Item
from logctl.tui.widgets.columns import TableColumn

Keep = Callable[[Item], bool]

_PART: Final = re.compile(r"(!?)(?:(re:)(.+)|([A-Za-z_][\w-]*)(>=|<=|=|>|<)(.*)|(.+))")
_NUMBER: Final = re.compile(r"(-?\d+(?:\.\d+)?)\s*([A-Za-z]*)")
_FACTORS: Final = {"": 1, "b": 1, "k": 1000, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40}


def keep(text: str, columns: Sequence[TableColumn]) -> Keep | None:
    """What the filter keeps; None where it is empty. Raises UsageError for one that cannot be read."""
    parts = [_part(part, columns) for part in text.split()]
    if not parts:
        return None
    return parts[0] if len(parts) == 1 else lambda item: all(part(item) for part in parts)


def _part(text: str, columns: Sequence[TableColumn]) -> Keep:
    if text == "!":  # more is being typed
        return lambda item: True
    found = _PART.fullmatch(text)
    assert found is not None, "the last choice takes any text"
    negated, expression, pattern, title, comparison, operand, plain = found.groups()
    if expression:
        test = _matching(pattern, columns)
    elif title and (column := _column(title, columns)) is not None:
        test = _compared(column, comparison, operand)
    else:
        test = _named(plain or text[len(negated) :], columns)
    return (lambda item: not test(item)) if negated else test


def _column(title: str, columns: Sequence[TableColumn]) -> TableColumn | None:
    wanted = title.upper().replace("_", "-")
    return next((column for column in columns if column.title.replace("_", "-") == wanted), None)


def _named(text: str, columns: Sequence[TableColumn]) -> Keep:
    """Fields that are texts. They are searched in the items, not in the cells: a hundred thousand rows are filtered
    with each key that is typed."""
    wanted = text.lower()
    matches = text_matcher(wanted) if is_pattern(wanted) else None
    fields = [column.field for column in columns if column.field and not column.number]

    def test(item: Item) -> bool:
        for field in fields:
            found = item.get(field)
            if found.__class__ is str and (wanted in found.lower() or (matches and matches(found.lower()))):
                return True
        return False

    return test


def _containing(text: str, column: TableColumn) -> Keep:
    wanted, cell = text.lower(), column.text
    if column.number:
        return lambda item: wanted.replace(",", "") in cell(item).lower().replace(",", "")
    return lambda item: wanted in cell(item).lower()


def _matching(pattern: str, columns: Sequence[TableColumn]) -> Keep:
    try:
        search = re.compile(pattern, re.IGNORECASE).search
    except re.error as error:
        raise UsageError(f"the filter {pattern!r} is not a regular expression: {error}") from None
    texts = [column.text for column in columns if not column.number]
    return lambda item: any(search(text(item)) is not None for text in texts)


def _compared(column: TableColumn, comparison: str, operand: str) -> Keep:
    if comparison == "=":
        return _containing(operand, column)
    if not operand:  # more is being typed
        return lambda item: True
    limit = _number(operand)
    holds = _COMPARISONS[comparison]

    def test(item: Item) -> bool:
        value = column.value(item)
        return isinstance(value, int | float) and holds(value, limit)

    return test


_COMPARISONS: Final[dict[str, Callable[[float, float], bool]]] = {
    ">": lambda value, limit: value > limit,
    "<": lambda value, limit: value < limit,
    ">=": lambda value, limit: value >= limit,
    "<=": lambda value, limit: value <= limit,
}


def _number(text: str) -> float:
    duration_ms = span_ms(text.removeprefix("-"))
    if duration_ms is not None:
        return -duration_ms if text.startswith("-") else duration_ms
    found = _NUMBER.fullmatch(text)
    if found is None or found[2].lower() not in _FACTORS:
        hint = "in the filter, write a number such as 1000, 10MiB or 5m"
        raise UsageError(f"the filter value {text!r} is not a number", hint)
    return float(found[1]) * _FACTORS[found[2].lower()]
