"""A figure over time as columns of blocks, from zero up. A time without a value stays empty."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.tui.widgets.columns import MUTED
from logctl.tui.widgets.styled import BLOCKS, Line

AXIS_CELLS: Final = 6
_PREFIXES: Final = ("", "k", "M", "G", "T", "P", "E")
_BYTE_UNITS: Final = ("B", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei")


def graph_lines(values: Sequence[float | None], height: int, role: str, *, is_bytes: bool = False) -> list[Line]:
    """A column for each value, behind an axis of AXIS_CELLS. Zero is the lowest block, unlike a gap."""
    highest = max((value for value in values if value is not None), default=0.0)
    power = max(0, int(highest * 1.28).bit_length() - 1) // 10 if is_bytes else 0  # from 800 on, the next unit
    rounded = _round_up(highest / 1024**power)
    top = rounded * 1024**power
    steps = height * len(BLOCKS)
    levels = [0 if value is None else max(1, round(value / top * steps)) for value in values]
    labels = {0: "0", height - 1: f"{rounded:g}{_BYTE_UNITS[power]}" if is_bytes else short_number(top)}
    return [
        [(f"{labels.get(row, ''):>{AXIS_CELLS - 1}} ", MUTED), ("".join(_block(level, row) for level in levels), role)]
        for row in reversed(range(height))
    ]


def _block(level: int, row: int) -> str:
    filled = min(len(BLOCKS), level - row * len(BLOCKS))
    return BLOCKS[filled - 1] if filled > 0 else " "


def _round_up(value: float) -> float:
    """The next round number, so that the scale does not change with every sample."""
    magnitude = 10.0 ** (len(str(int(value))) - 1)
    return next(step * magnitude for step in (1, 1.5, 2, 3, 4, 6, 8, 10) if step * magnitude >= value)


def short_number(value: float) -> str:
    """12400 -> '12.4k'."""
    for prefix in _PREFIXES:
        if value < 999.5:
            return f"{value:.3g}{prefix}"
        value /= 1000
    return f"{value:.0e}"
