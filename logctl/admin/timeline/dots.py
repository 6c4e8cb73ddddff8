"""Draws a line with Braille characters, each of which has two columns of four dots."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

DOT_ROWS: Final = 4
DOT_COLUMNS: Final = 2
_BLANK: Final = 0x2800
_BITS: Final = ((0x40, 0x04, 0x02, 0x01), (0x80, 0x20, 0x10, 0x08))
"""Of the left and the right dots, from the bottom up."""


def dot_cells(levels: Sequence[int | None], *, is_dashed: bool = False) -> dict[tuple[int, int], str]:
    """Return the characters by row and column; row 0 is the lowest. `levels` has the height of each column of dots."""
    bits: dict[tuple[int, int], int] = {}
    for x, (before, level) in enumerate(zip([None, *levels], levels, strict=False)):
        if level is None:
            continue
        start = level if before is None else before + (before < level) - (before > level)
        for y in range(min(start, level), max(start, level) + 1):
            cell = y // DOT_ROWS, x // DOT_COLUMNS
            if not (is_dashed and (cell[1] if start == level else y) % 2):
                bits[cell] = bits.get(cell, 0) | _BITS[x % DOT_COLUMNS][y % DOT_ROWS]
    return {cell: chr(_BLANK + dots) for cell, dots in bits.items()}
