"""Users' text in CSV files that people open in a spreadsheet.

A spreadsheet takes a cell that begins with '=', '+', '-' or '@' for a formula, whoever wrote it. Such a text gets an
apostrophe in front, and so does one that has apostrophes in front of such a sign already: taking one away gives every
text back as it was. Numbers are no text, and stay as they are.
"""

from __future__ import annotations

import re
from typing import Final

_SIGNS: Final = "'=+-@\t\r\uff1d\uff0b\uff0d\uff20"
"""The wide forms of the signs count as well: spreadsheets in Japanese and Chinese take them for the narrow ones."""
_FORMULA: Final = re.compile(f"'*[{re.escape(_SIGNS[1:])}]")


def marked(text: str) -> str:
    """The text for a cell: '=1+1' -> "'=1+1"."""
    return f"'{text}" if text[:1] in _SIGNS and _FORMULA.match(text) else text


def unmarked(cell: str) -> str:
    """The text of a cell that `marked` wrote; any other cell stays as it is."""
    return cell[1:] if cell.startswith("'") and _FORMULA.match(cell) else cell
