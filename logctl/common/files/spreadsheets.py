"""Writes the rows of CSV files, which people may open in a spreadsheet.

A spreadsheet takes a cell that begins with '=', '+', '-' or '@' for a formula, whoever wrote it. Such a text gets an
apostrophe in front, and so does one that has apostrophes in front of such a sign already: taking one away gives every
text back as it was. Numbers are no text, and stay as they are.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import Any, Final

_SIGNS: Final = "'=+-@\t\r\uff1d\uff0b\uff0d\uff20"
"""The wide forms of the signs count as well: spreadsheets in Japanese and Chinese take them for the narrow ones."""
_FORMULA: Final = re.compile(f"'*[{re.escape(_SIGNS[1:])}]")
_NEEDS_QUOTES: Final = re.compile(r'[,"\r\n]')


def csv_row(values: Iterable[Any], text_of: Callable[[Any], str] = str) -> str:
    """Return a line of CSV. None is an empty cell, and an empty text is `""`. `text_of` writes the values that are no
    strings; of those, only bytes count as text. A lone surrogate, which UTF-8 lacks, is spelt out."""
    line = ",".join([_cell(value, text_of) for value in values]) + "\n"
    return line if line.isascii() else line.encode("utf-8", "backslashreplace").decode()


def _cell(value: Any, text_of: Callable[[Any], str]) -> str:
    if type(value) is int:
        return str(value)
    if value is None:
        return ""
    text = value if type(value) is str else text_of(value)
    if isinstance(value, str | bytes):
        text = marked(text)
    return '"' + text.replace('"', '""') + '"' if not text or _NEEDS_QUOTES.search(text) else text


def marked(text: str) -> str:
    """The text for a cell: '=1+1' -> "'=1+1"."""
    return f"'{text}" if text[:1] in _SIGNS and _FORMULA.match(text) else text


def unmarked(cell: str) -> str:
    """The text of a cell that `marked` wrote; any other cell stays as it is."""
    return cell[1:] if cell.startswith("'") and _FORMULA.match(cell) else cell
