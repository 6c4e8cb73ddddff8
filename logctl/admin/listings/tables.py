"""Rows side by side, fitted to the width of a terminal.

What has no room is dealt with in this order, so that what is needed stays readable: sentences are wrapped; columns that
a table can do without are left out, and named afterwards; names lose the words that they share with other rows, and
then their middle. Names that would look the same when shortened are wrapped instead.
"""

from __future__ import annotations

import sys
import textwrap
import types
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Final, NamedTuple

from logctl.admin.listings.columns import Column
from logctl.admin.listings.short_names import NAME_SHARE, NAME_TITLES, NameRoom, short_names
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import UNKNOWN

_GAP: Final = 2
_PROSE: Final = 30
"""Characters a line of a sentence has at least, as long as there are columns to leave out."""
_NAME: Final = 24
_NARROWEST: Final = 10
_LONG_LISTING_ROWS: Final = 500

Rows = Sequence[Sequence[str]]


class FittedTable(NamedTuple):
    """The columns that are shown, their titles and cells, and the titles of the columns that were left out."""

    columns: Sequence[Column]
    titles: Sequence[str]
    rows: Rows
    left_out: list[str]


class _Strip(NamedTuple):
    """A column with its cells, and how wide it is: whole; with its title in lines; at least, while there are columns to
    leave out; and in the worst case."""

    column: Column
    cells: list[str]
    whole: int
    folded: int
    least: int
    narrowest: int


def fitted(
    columns: Sequence[Column], rows: Rows, width: int, *, titles: bool = True, whole: bool = False
) -> FittedTable:
    """Fit the rows, under their titles or without, into so many characters; when `whole`, no column is left out."""
    strips = [_strip(column, [row[index] for row in rows], titles) for index, column in enumerate(columns)]
    names = [index for index, column in enumerate(columns) if column.title in NAME_TITLES and not column.number]
    for index in names[:1]:
        strip = strips[index]
        strips[index] = strip._replace(least=max(strip.least, min(strip.folded, int(NAME_SHARE * width))))
    left_out = [] if whole else _left_out(strips, width)
    shown = [strip for strip in strips if strip.column not in left_out]
    room = _narrowed(shown, width)
    cells = [_cells(strip, narrowed) for strip, narrowed in zip(shown, room, strict=True)]
    return FittedTable(
        [strip.column for strip in shown],
        [_title(strip.column.title, narrowed) for strip, narrowed in zip(shown, room, strict=True)] if titles else [],
        list(zip(*cells, strict=True)),
        [column.title for column in left_out],
    )


def _strip(column: Column, cells: list[str], titled: bool) -> _Strip:
    widest = max(map(len, cells), default=0)
    title = column.title if titled else ""
    folded = max(map(len, _pieces(title)))
    least = widest if column.number else min(widest, _PROSE if column.prose else _NAME)
    narrowest = max(least if column.number else min(least, _NARROWEST), folded)
    return _Strip(column, cells, max(widest, len(title)), max(widest, folded), max(least, folded), narrowest)


def _left_out(strips: Sequence[_Strip], width: int) -> list[Column]:
    """Return the columns to drop so that the table fits: the least important first, from the right."""
    left_out: list[Column] = []
    kept = list(strips)
    while _total(strip.least for strip in kept) > width:
        spare = [strip for strip in kept if strip.column.spare]
        if not spare:
            break
        most = max(strip.column.spare for strip in spare)
        kept.remove(last := [strip for strip in spare if strip.column.spare == most][-1])
        left_out.append(last.column)
    return left_out


def _pieces(title: str) -> list[str]:
    """Split a title after its hyphens: 'PATTERN-TYPE' gives 'PATTERN-' and 'TYPE'."""
    return title.replace("-", "-\n").split("\n")


def _title(title: str, width: int) -> str:
    return title if len(title) <= width else "\n".join(_pieces(title))


def _total(widths: Iterable[int]) -> int:
    each = list(widths)
    return sum(each) + _GAP * (len(each) - 1)


def _narrowed(strips: Sequence[_Strip], width: int) -> list[int]:
    """Return column widths that fit. Long titles are narrowed first, then sentences, then names, and then both to their
    minimum."""
    every = range(len(strips))
    sentences = [index for index in every if strips[index].column.prose]
    names = [index for index in every if not (strips[index].column.prose or strips[index].column.number)]
    folded = [strip.folded for strip in strips]
    least = [strip.least for strip in strips]
    narrowest = [strip.narrowest for strip in strips]
    widths = [strip.whole for strip in strips]
    for giving, bounds in ((every, folded), (sentences, least), (names, least), (sentences + names, narrowest)):
        while (excess := _total(widths) - width) > 0:
            wider = [index for index in giving if widths[index] > bounds[index]]
            if not wider:
                break
            widest = max(wider, key=lambda index: widths[index])
            second = max((widths[index] for index in wider if index != widest), default=0)
            widths[widest] -= min(excess, max(1, widths[widest] - max(second, bounds[widest])))
    return widths


def _cells(strip: _Strip, width: int) -> list[str]:
    cells = strip.cells
    if all(len(cell) <= width for cell in cells):
        return cells
    if not strip.column.prose:
        short = {cell: cell for cell in cells} | short_names(cells, NameRoom(width, _sign()))
        if len(set(short.values())) == len(short):
            return [short[cell] for cell in cells]
    return ["\n".join(textwrap.wrap(cell, width, break_on_hyphens=False)) for cell in cells]


def _sign() -> str:
    """Return the ellipsis, or '..' if the encoding of stdout may lack that character."""
    return "…" if (sys.stdout.encoding or "").lower().replace("-", "").startswith("utf") else ".."


def cells(columns: Sequence[Column], items: Iterable[Mapping[str, Any]]) -> Rows:
    """Return a row of texts for each item."""
    values = ([column.cell(item) for column in columns] for item in items)
    return [[UNKNOWN if value is None else neutral(str(value)) for value in row] for row in values]


def drawn(columns: Sequence[Column], rows: Rows, earlier_rows: int = 0) -> str:
    """Format the rows as text, with numbers aligned to the right. `earlier_rows`: of the listing's other tables."""
    content = "".join(map("".join, rows))
    is_long = earlier_rows + len(rows) > _LONG_LISTING_ROWS
    if is_long and content.isascii() and content.isprintable() and "".join(rows[-1]).strip():
        return _padded(columns, rows)
    sides = ["right" if column.number else "left" for column in columns]
    tabulate = _tabulate_module(wide=not content.isascii())
    text = tabulate.tabulate(rows, tablefmt="plain", colalign=sides, disable_numparse=True)
    return "".join(f"{line.rstrip()}\n" for line in text.splitlines())


def _padded(columns: Sequence[Column], rows: Rows) -> str:
    """Format cells of printable ASCII as tabulate does, but much faster. The last row must not be blank."""
    by_column = [list(map(str.strip, texts)) for texts in zip(*rows, strict=True)]
    template = (" " * _GAP).join(
        f"%{'' if column.number else '-'}{max(map(len, texts))}s"
        for column, texts in zip(columns, by_column, strict=True)
    )
    return "".join(f"{(template % row).rstrip()}\n" for row in zip(*by_column, strict=True))


def _tabulate_module(*, wide: bool) -> Any:
    """Import tabulate, without two modules that take longer to load than the rest of a listing: importlib.metadata,
    which it asks for its own version, and wcwidth, unless there are characters that may be wide."""
    if "tabulate" not in sys.modules:
        version_only = {"version": lambda package: "0", "PackageNotFoundError": LookupError}
        with _in_place_of("importlib.metadata", **version_only), _in_place_of("wcwidth"):
            import tabulate
    import tabulate

    if wide and not tabulate.WIDE_CHARS_MODE:
        with suppress(ImportError):
            import wcwidth

            vars(tabulate).update(wcwidth=wcwidth, WIDE_CHARS_MODE=True)
    return tabulate


@contextmanager
def _in_place_of(name: str, **content: object) -> Iterator[None]:
    """Replace a module that is not loaded yet with a stub during the block. Without `content`, importing the module
    fails."""
    if name in sys.modules:
        yield
        return
    stand_in = types.ModuleType(name)
    vars(stand_in).update(content)
    sys.modules[name] = stand_in if content else None  # type: ignore[assignment]
    try:
        yield
    finally:
        del sys.modules[name]
