"""Columns of a table: the text, value and style of a cell, and which columns a narrow window leaves out."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import lru_cache
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from rich.cells import cell_len, set_cell_size

from logctl.admin.listings.columns import Column, Unit
from logctl.admin.listings.order import sort_key
from logctl.admin.listings.short_names import NAME_SHARE, NAME_TITLES, NameRoom, numbered, short_names
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import NOT_READ, REFUSED, UNKNOWN
from logctl.tui.data.collect import Item

if TYPE_CHECKING:
    from logctl.tui.data.store import ReadingStore

GAP: Final = 2
"""Blank cells between two columns."""

ALERT: Final = "alert"
WARNING: Final = "warning"
GOOD: Final = "good"
MUTED: Final = "muted"
ACCENT: Final = "accent"
STRONG: Final = "strong"
"""Roles of cells and other text."""

ESSENTIAL: Final = -1
"""The `spare` of a column that names a fault: a narrow window leaves it out last."""

_NAME_CELLS_MIN: Final = 16
_WORD_CELLS_MAX: Final = 21
"""Longer words in a sentence count as names; 'min.insync.replicas:' is a word."""
_IDENTIFIERS: Final = frozenset({"ID", "NODE", "BROKER", "LEADER", "COORDINATOR", "PARTITION", "PORT", "PRODUCER-ID"})
"""Titles of numbers that are names, and so have no separators."""


class TableColumn(NamedTuple):
    """`text`: what the cell shows; `value`: what it is sorted and compared by; `style`: ALERT, WARNING, GOOD, MUTED or
    nothing. `spare`: the column with the highest is the first that a narrow window leaves out. `wide`: shown only with
    all columns. `field`: of the item, where the column shows nothing but that.
    `least`: cells that a name has before columns are left out for it. `spans`: splits the aligned text of a cell, given
    with its role, into parts of several roles. `is_known`: False hides a figure that the cluster does not report."""

    title: str
    text: Callable[[Item], str]
    value: Callable[[Item], Any]
    number: bool = False
    spare: int = 0
    wide: bool = False
    style: Callable[[Item], str] = lambda item: ""
    field: str = ""
    least: int = 16
    spans: Callable[[str, str], Sequence[tuple[str, str]]] = lambda text, role: ((text, role),)
    is_known: Callable[[], bool] = lambda: True
    short_text: Callable[[Item, int], str] | None = None
    """The text for a first column that has only this many cells."""
    rank: Callable[[Item], object] | None = None
    """The sort key, if that is not the value."""
    unit: Unit = ""
    is_minimum: Callable[[Item], object] | None = None
    source: str = ""
    """The source of figures that arrive after the rows. It reads all rows while the column sorts or filters."""
    count_unread: Callable[[Sequence[Item]], int] | None = None
    """A quicker way to the result of `unread`."""
    is_searched: bool = True
    """Whether the plain text of a filter is searched in this column."""

    def unread(self, items: Sequence[Item]) -> int:
        """Count the items whose figure was not read, or could not be read."""
        if self.count_unread:
            return self.count_unread(items)
        value, text = self.value, self.text
        return sum(text(item) in (NOT_READ, REFUSED) for item in items if value(item) is None)

    def for_filter(self, *, is_hidden: bool = False) -> Column:
        """Return the column for a `RowFilter`. Hidden columns and figures are searched only by their title."""
        needs_title = is_hidden or bool(self.source) or not self.is_searched
        column = Column(self.title, self.text, self.number, needs_title, self.value)
        return column._replace(field=self.field, unit=self.unit, is_minimum=self.is_minimum)

    @property
    def has_names(self) -> bool:
        return self.title in NAME_TITLES and not self.number


def listed(column: Column, style: Callable[[Item], str] = lambda item: "") -> TableColumn:
    """A column of a listing."""
    cell = column.cell
    shown = _grouped if column.number and column.title not in _IDENTIFIERS else _shown
    return TableColumn(
        column.title,
        lambda item: shown(cell(item)),
        column.typed_value,
        column.number,
        column.spare,
        column.wide,
        style,
        column.field,
        rank=None if (key := sort_key(column)) is column.typed_value else key,
        unit=column.unit,
        is_minimum=column.is_minimum,
    )


def all_listed(
    columns: Sequence[Column], styles: Mapping[str, Callable[[Item], str]] | None = None
) -> list[TableColumn]:
    """The columns of a listing. `styles`: by title."""
    return [listed(column, (styles or {}).get(column.title, lambda item: "")) for column in columns]


def figure(
    column: Column,
    store: ReadingStore,
    source: str,
    style: Callable[[Item], str] = lambda item: "",
    missing: str = UNKNOWN,
) -> TableColumn:
    """A column that another source knows, by the item's name. Rows appear before such figures; a figure that is missing
    shows why, and an old one is muted. `missing`: stands for an item that the source did not find; NOT_READ where it
    reads about the window only."""
    plain = listed(column)

    def text(item: Item) -> str:
        found = store.item(source, item["name"])
        return missing_text() if found is None else plain.text(found)

    def missing_text() -> str:
        reading = store.reading(source)
        if reading.error is not None:
            return REFUSED
        return NOT_READ if reading.value is None else missing

    def value(item: Item) -> Any:
        found = store.item(source, item["name"])
        return None if found is None else plain.value(found)

    def styled(item: Item) -> str:
        found = store.item(source, item["name"])
        return MUTED if found is None or store.reading(source).error is not None else style(found)

    def is_minimum(item: Item) -> object:
        found = store.item(source, item["name"])
        return found and plain.is_minimum and plain.is_minimum(found)

    def count_unread(items: Sequence[Item]) -> int:
        found = list(filter(None, map(store.value(source).by_name.get, map(itemgetter("name"), items))))
        return plain.unread(found) + (0 if missing_text() == UNKNOWN else len(items) - len(found))

    return plain._replace(
        text=text, value=value, style=styled, is_minimum=is_minimum, count_unread=count_unread, source=source
    )


def _shown(value: object) -> str:
    return UNKNOWN if value is None else neutral(str(value))


def _grouped(value: object) -> str:
    return f"{value:,}" if type(value) is int else _shown(value)


def fitted(
    columns: Sequence[TableColumn], needed: Mapping[str, int], width: int, used: Collection[str] = ()
) -> tuple[tuple[TableColumn, ...], list[int]]:
    """The columns that fit side by side, with their widths. Columns with a `spare` are left out first, also to give
    the first name its room; then texts are shortened. The first column always stays. `used`: the titles of the
    columns that sort or filter, which are left out last."""
    spare = {column.title: ESSENTIAL - 1 if column.title in used else column.spare for column in columns}
    kept = list(columns)
    least = {
        column.title: needed[column.title] if column.number else min(needed[column.title], column.least)
        for column in columns
    }
    name = next((column.title for column in columns if column.has_names), None)
    name_extra = 0 if name is None else max(0, min(needed[name], int(NAME_SHARE * width)) - least[name])
    while len(kept) > 1:
        free = width + GAP - sum(least[column.title] + GAP for column in kept)
        most = max(spare[column.title] for column in kept[1:])
        if free >= (name_extra if most > 0 else 0):
            if name is not None:
                least[name] += min(name_extra, free)
            break
        kept.remove([column for column in kept if spare[column.title] == most][-1])
    widths = [needed[column.title] for column in kept]
    smallest = [least[column.title] for column in kept]
    return tuple(kept), _shrunk([min(cells, width) for cells in widths], smallest, width - GAP * (len(kept) - 1))


def _shrunk(widths: list[int], smallest: Sequence[int], room: int) -> list[int]:
    """Takes each cell from the column that is furthest above its least width."""
    for _ in range(sum(widths) - room):
        index = max(range(len(widths)), key=lambda index: widths[index] - smallest[index])
        if widths[index] <= smallest[index]:
            break
        widths[index] -= 1
    return widths


def short_cells(column: TableColumn, texts: Sequence[str], width: int) -> Mapping[str, str]:
    """Return the short forms of the texts that do not fit: different texts get different forms. Sentences are shortened
    one by one, unless that makes two of them equal."""
    room = NameRoom(width, measure=cell_len)
    if column.has_names:
        return numbered(short_names(texts, room), texts, room)
    forms = {text: shortened(text, width) for text in texts}
    if len(set(forms.values())) == len(forms):
        return forms
    return numbered(short_names(texts, room, by_words=False), texts, room)


def aligned(text: str, width: int, number: bool) -> str:
    """The text in so many cells of the terminal."""
    length = len(text) if text.isascii() else cell_len(text)
    if length > width:
        return set_cell_size(text if number else shortened(text, width), width)
    return " " * (width - length) + text if number else text + " " * (width - length)


@lru_cache(maxsize=1024)
def shortened(text: str, width: int) -> str:
    """A name keeps both ends. A sentence first loses the middle of its long names, then its end."""
    if cell_len(text) <= width:
        return text
    if text.count(" ") <= 1:
        return _without_middle(text, width)
    words = text.split(" ", width)
    name_cells = max(_NAME_CELLS_MIN, max(map(cell_len, words)) - (cell_len(text) - width))
    whole_cells = max(name_cells, _WORD_CELLS_MAX)
    text = " ".join(word if cell_len(word) <= whole_cells else _without_middle(word, name_cells) for word in words)
    return text if cell_len(text) <= width else set_cell_size(text, max(0, width - 1)).rstrip() + "…"


def _without_middle(name: str, width: int) -> str:
    end = ""
    for character in reversed(name):
        if cell_len(end) + cell_len(character) > (width - 1) // 2:
            break
        end = character + end
    return set_cell_size(name, max(0, width - 1 - cell_len(end))) + "…" + end
