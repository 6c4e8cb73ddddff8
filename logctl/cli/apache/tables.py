"""Tables as several of Apache's scripts print them: columns as wide as their widest cell, each followed by a tab."""

from __future__ import annotations

from collections.abc import Iterable, Sequence


def print_tabbed(titles: Sequence[str], rows: Sequence[Sequence[object]]) -> None:
    lines = [[str(cell) for cell in line] for line in (titles, *rows)]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    for line in lines:
        print("".join(f"{cell:<{width}}\t" for cell, width in zip(line, widths, strict=True)))


def row(widths: Sequence[int], cells: Iterable[object]) -> str:
    """Cells in columns of at least these widths; the last one as it is."""
    texts = ["-" if cell is None else str(cell) for cell in cells]
    padded = (text.ljust(width) for text, width in zip(texts, (*widths, 0), strict=False))
    return " ".join(padded)
