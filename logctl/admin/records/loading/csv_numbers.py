"""Reads the numbers of a table, which have a decimal point or a decimal comma, and may have separators of thousands.

1.250 and 1,250 have two readings. Any number that has only one, such as 0.5, 1250,75 or 1.250.000, settles the decimal
separator for the whole file. The separator of the cells settles nothing: spreadsheets combine the two freely.
"""

from __future__ import annotations

import re
from typing import Final

from logctl.common.errors import UsageError

_NAMES: Final = {".": "point", ",": "comma"}
_NUMBERS: Final = {
    decimal: re.compile(
        rf"(-?(?:0|[1-9][0-9]*|[1-9][0-9]{{0,2}}([{other} \xa0\u202f'’])[0-9]{{3}}(?:\2[0-9]{{3}})*))"
        rf"(?:[{decimal}]([0-9]+))?([eE][-+]?[0-9]+)?"
    )
    for decimal, other in (".,", ",.")
}


class Numbers:
    """The numbers of one file. `decimal`: the separator that the operator has given, or ''."""

    def __init__(self, decimal: str = "") -> None:
        self.decimal = decimal
        self._reason = f"--decimal-separator is {_NAMES[decimal]}" if decimal else ""

    def learn(self, cell: str, line: int) -> None:
        """Settle the decimal separator, if it is still open and this cell has only one reading."""
        if not self.decimal and ("." in cell or "," in cell) and len(readings := _readings(cell)) == 1:
            [self.decimal] = readings
            self._reason = f"{cell[:40]!r} in line {line} shows a decimal {_NAMES[self.decimal]}"

    def as_json(self, cell: str, line: int, column: str) -> str | None:
        """Return the number in a cell as JSON writes it, or None for any other cell. Raises UsageError for a number
        that has two readings, or that does not fit the file's decimal separator."""
        if cell.isascii() and cell.isdigit() and cell[0] != "0":
            return cell
        if self.decimal and (number := _reading(cell, self.decimal)):
            return number
        readings = _readings(cell)
        if not readings:
            return None
        subject = f"line {line}: {cell[:40]!r} in the column {column!r}"
        if self.decimal:
            hint = "write all numbers with the same decimal separator, or leave the column out of --json-column"
            raise UsageError(f"{subject} does not fit the other numbers: {self._reason}", hint)
        number, *others = set(readings.values())
        if others:
            raise UsageError(
                f"{subject} is ambiguous: it may have a separator of thousands, or decimals",
                f"give --decimal-separator point to read it as {readings['.']}, or --decimal-separator comma to read "
                f"it as {readings[',']}",
            )
        self.learn(cell, line)
        return number


def _readings(cell: str) -> dict[str, str]:
    """Return the cell as a JSON number, for each decimal separator with which it is a number."""
    return {decimal: number for decimal in _NAMES if (number := _reading(cell, decimal))}


def _reading(cell: str, decimal: str) -> str | None:
    if (found := _NUMBERS[decimal].fullmatch(cell)) is None:
        return None
    whole, grouping, fraction, exponent = found.groups("")
    if grouping and exponent:
        return None
    return f"{whole.replace(grouping, '')}{'.' if fraction else ''}{fraction}{exponent}"
