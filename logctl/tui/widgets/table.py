"""A table for many rows that change often.

Theory of operation
-------------------
Textual's own table measures every cell that is added, which takes seconds for ten thousand rows. This one is given
items and asks for the text of those in the window only. `show` takes the next snapshot: it filters and sorts by plain
values, keeps the cursor on its item, and repaints only lines that look different, so that a remote terminal gets few
bytes.

Widths are taken from the lines in the window, and only grow until the columns or the window change, so that columns do
not jump. Columns without room are left out by `spare`. While only the cursor moves, the cells, widths and strips of the
rows are used again. Names that do not fit are shortened together, for the lines in the window.

As a tree, the lines are folders and the items of the open folders. On a folder, no item is under the cursor.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from rich.cells import cell_len
from rich.segment import Segment
from textual import events
from textual.geometry import Region, Size
from textual.message import Message
from textual.scroll_view import ScrollView
from textual.strip import Strip

from logctl.admin.listings.filters import RowFilter
from logctl.admin.listings.order import in_order
from logctl.admin.listings.text import neutral
from logctl.tui.data.collect import Item
from logctl.tui.widgets.columns import (
    ACCENT,
    ALERT,
    GAP,
    GOOD,
    MUTED,
    STRONG,
    WARNING,
    TableColumn,
    aligned,
    fitted,
    short_cells,
)
from logctl.tui.widgets.coverage import Coverage, coverage_of
from logctl.tui.widgets.lines_view import RoleStyles
from logctl.tui.widgets.name_tree import TreeRow, tree_rows
from logctl.tui.widgets.styled import KEY, REVERSED, Line, wrapped

_MARK: Final = "*"
_LINES_KEPT: Final = 256
_NOTICE_S: Final = 4.0
"""The time that an operator needs to notice that the cursor is on another item."""


class PaintedLine(NamedTuple):
    """A line as it was painted: texts and styles of its cells."""

    texts: tuple[str, ...]
    styles: tuple[str, ...]
    marked: bool
    is_cursor: bool


class ItemTable(ScrollView, can_focus=True):
    """Items by their `name`, one a line."""

    ALLOW_SELECT = False

    class Moved(Message):
        """The cursor is on another item, or on none."""

        def __init__(self, table: ItemTable, name: str | None) -> None:
            self.table = table
            self.name = name
            super().__init__()

        @property
        def control(self) -> ItemTable:
            return self.table

    class Opened(Moved):
        """An item was clicked on twice."""

    class Rearranged(Message):
        """The operator has scrolled, or has clicked on a title."""

    def __init__(self, columns: Sequence[TableColumn] = (), *, has_titles: bool = True, **options: Any) -> None:
        super().__init__(**options)
        self._title_lines = int(has_titles)
        self._shows_cursor = True
        self._notice: Sequence[Line] = ()
        self._wanted_name: str | None = None
        self._waits = False
        self._columns = tuple(columns)
        self._items: Sequence[Item] = ()
        self._shown: Sequence[Item] = ()
        self._rows: Sequence[Item] = ()
        """The lines: the shown items, or in a tree the folders and the items of the open folders."""
        self._tree: Mapping[str, TreeRow] = {}
        """By the name of the row; empty for a list."""
        self._open_folders: set[str] | None = None
        """Their prefixes; None for a list."""
        self._short_forms: dict[str, Mapping[str, str]] = {}
        """By the column's title and the whole text."""
        self._cursor = 0
        self._cursor_name: str | None = None
        self._left_item: Item | None = None
        """The item that the cursor has left because the rows changed, until the operator moves the cursor."""
        self._left_s = 0.0
        self._placed = False
        """Whether the cursor was moved. Until then it never scrolls the window, and a new order puts it on the top."""
        self.is_loading = True
        """While rows and figures first arrive, a cursor that was not moved stays on the first line."""
        self._marks: set[str] = set()
        self._sorted_by: str | None = None
        self._descending = False
        self._filter: RowFilter | None = None
        self.hidden_columns: Sequence[TableColumn] = ()
        """Further columns that a filter may name."""
        self._used: set[str] = set()
        """The titles of the columns that sort or filter."""
        self.coverage = Coverage()
        self._widths: list[int] = []
        self._visible: tuple[TableColumn, ...] = ()
        self._painted: dict[int, PaintedLine] = {}
        """As they are on the screen, by number."""
        self._next: dict[int, PaintedLine | None] = {}
        """As they are to be painted, by number; made once for each change."""
        self._cell_widths: dict[int, list[int]] = {}
        """Of all columns, by the number of the line; measured once for each change."""
        self._strips: dict[PaintedLine, Strip] = {}
        self.revision = 0
        """Counts the changes other than moves of the cursor."""
        self._styles = RoleStyles(self)
        self._header = ""

    # -- content -------------------------------------------------------------------------------------------------------

    @property
    def shown(self) -> Sequence[Item]:
        """The items that the filter keeps, in their order."""
        return self._shown

    @property
    def total(self) -> int:
        """How many items there are without the filter."""
        return len(self._items)

    @property
    def columns(self) -> Sequence[TableColumn]:
        return self._columns

    @property
    def left_out(self) -> list[str]:
        """Titles of the columns that have no room."""
        return [column.title for column in self._columns if column not in self._visible and column.is_known()]

    @property
    def current(self) -> Item | None:
        """The item under the cursor."""
        return self._rows[self._cursor] if self._rows and self._folder(self._rows[self._cursor]) is None else None

    def _folder(self, row: Item) -> TreeRow | None:
        return self._tree[row["name"]] if self._tree and self._tree[row["name"]].prefix else None

    @property
    def _cursor_folder(self) -> TreeRow | None:
        return self._folder(self._rows[self._cursor]) if self._rows else None

    @property
    def marks(self) -> int:
        """How many of the rows that the filter keeps are marked."""
        return len(self._marked)

    @property
    def _marked(self) -> list[Item]:
        return [item for item in self._shown if item["name"] in self._marks] if self._marks else []

    @property
    def chosen(self) -> list[Item]:
        """The marked items that the filter keeps, or else the item under the cursor."""
        return self._marked or ([self.current] if self.current is not None else [])

    @property
    def window(self) -> Sequence[Item]:
        """The items that can be seen now."""
        return [row for row in self._window_rows if self._folder(row) is None]

    @property
    def _window_rows(self) -> Sequence[Item]:
        return self._rows[self.scroll_offset.y : self.scroll_offset.y + self.lines]

    @property
    def row_count(self) -> int:
        """How many lines the rows take."""
        return len(self._rows)

    def show(self, items: Sequence[Item], columns: Sequence[TableColumn] | None = None) -> None:
        """Take the next snapshot, and other columns where they are given."""
        if columns is not None:
            self._columns = tuple(columns)
            self._forget_widths()
        self._items = items
        if self._marks:
            self._marks &= {item["name"] for item in items}
        before = self.current
        self._arrange()
        if before is None or not self._shows_cursor:
            return
        if before["name"] != self._cursor_name or before.get("meaning") != (self.current or {}).get("meaning"):
            self._left_item, self._left_s = before, time.monotonic()

    def take_left_item(self) -> Item | None:
        """Return, once, the item that was selected until a snapshot has just put the cursor on another item, or
        has changed the item's `meaning`."""
        item, self._left_item = self._left_item, None
        return item if time.monotonic() - self._left_s < _NOTICE_S else None

    def show_when_empty(self, lines: Sequence[Line]) -> None:
        """The lines that stand in place of titles and rows while there are no rows."""
        if lines != self._notice:
            self._notice = lines
            if not self._shown:
                self.refresh()

    def show_cursor(self, is_shown: bool) -> None:
        """Of several tables only the active table shows its cursor."""
        self._shows_cursor = is_shown
        self.set_class(is_shown, "active")
        self._repaint()

    def sort(self, title: str | None, *, descending: bool = False) -> None:
        """Sort by a column; None for the order in which the items come."""
        self._sorted_by, self._descending = title, descending
        self._arrange(is_new_order=True)

    @property
    def sorted_by(self) -> tuple[str | None, bool]:
        """The title of the column, and whether the largest comes first."""
        return self._sorted_by, self._descending

    def filter(self, text: str, *, is_entered: bool = False) -> None:
        """Keep only the items that the text describes (`filters`). Raises UsageError, and keeps the old filter, for one
        that cannot be read. `is_entered`: unfinished terms and unknown columns are refused too."""
        columns = [column.for_filter() for column in self._columns]
        columns += [column.for_filter(is_hidden=True) for column in self.hidden_columns]
        self._filter = RowFilter(text, columns, is_lenient=not is_entered, rows=self._items) if text.strip() else None
        self._arrange(is_new_order=True)

    @property
    def is_tree(self) -> bool:
        return self._open_folders is not None

    def show_as_tree(self, *, is_tree: bool) -> None:
        """Fold the names by their shared prefixes, if the first column has names. The cursor's folders stay open."""
        current, folder = self.current, self._cursor_folder
        self._open_folders = set() if is_tree and self._columns and self._columns[0].has_names else None
        self._forget_widths()
        self._arrange()
        if item := current or (folder and folder.items[0]):
            self.go_to_name(item["name"])

    def _toggle_folder(self) -> bool:
        """Return whether the cursor is on a folder."""
        if (folder := self._cursor_folder) is None or self._open_folders is None:
            return False
        self._placed = True
        self._open_folders ^= {folder.prefix}
        self._arrange()
        return True

    def on_key(self, event: events.Key) -> None:
        if event.key == "enter" and self._toggle_folder():
            event.stop()

    def _as_rows(self, items: Sequence[Item]) -> Sequence[Item]:
        """With a filter, all folders are open."""
        if (opened := self._open_folders) is None:
            self._tree = {}
            return items
        rows = tree_rows(items, self._columns[0].text, lambda prefix: self._filter is not None or prefix in opened)
        self._tree = {row.name: row for row in rows}
        return [{"name": row.name} if row.prefix else row.items[0] for row in rows]

    def _arrange(self, *, is_new_order: bool = False) -> None:
        items, undecided = (self._items, 0) if self._filter is None else self._filter.select(self._items)
        titles = [self._sorted_by, *(self._filter.titles if self._filter else ())]
        used = [column for column in (*self._columns, *self.hidden_columns) if column.title in titles]
        if (used_titles := {column.title for column in used}) != self._used:
            self._used = used_titles
            self._forget_widths()
        self.coverage = coverage_of(self._items, used, undecided)
        column = next((one for one in self._columns if one.title == self._sorted_by), None)
        if column is not None:
            items = in_order(items, column.rank or column.value, self._descending)
        count_before = len(self._rows)
        self._shown, self._rows = items, self._as_rows(items)
        self._forget_cells()
        self._follow_cursor(from_top=is_new_order or self.is_loading or not self._shows_cursor)
        if self._wanted_name is not None and items:
            self.go_to_name(self._wanted_name, waits=self._waits)
        if len(self._rows) != count_before:
            self.virtual_size = Size(self.size.width, len(self._rows) + self._title_lines)
        self._repaint()

    def _follow_cursor(self, *, from_top: bool) -> None:
        """Put the cursor back on its item; where that is gone, it stays on its line."""
        shown = self._rows
        if not self._placed:
            names = [row["name"] for row in shown[: self.lines]]
            self._cursor = names.index(self._cursor_name) if self._cursor_name in names and not from_top else 0
            self._moved(names[self._cursor] if names else None)
            return
        if self._cursor < len(shown) and shown[self._cursor]["name"] == self._cursor_name:
            return
        place = next((index for index, item in enumerate(shown) if item["name"] == self._cursor_name), None)
        if place is not None:
            before, self._cursor = self._cursor, place
            if self.scroll_offset.y or place >= self.lines:  # at the top, new rows above the cursor stay in view
                top = max(0, self.scroll_offset.y + place - before)
                self.scroll_to(y=top, animate=False, force=True, immediate=True)
            return
        self._cursor = max(0, min(self._cursor, len(shown) - 1))
        self._moved(shown[self._cursor]["name"] if shown else None)

    def _moved(self, name: str | None) -> None:
        if name != self._cursor_name:
            self._cursor_name = name
            self.post_message(self.Moved(self, name))

    # -- moving and marking --------------------------------------------------------------------------------------------

    def move(self, lines: int) -> None:
        """Move the cursor down, or up with a negative number, as far as there are items."""
        self.go_to(self._cursor + lines)

    def go_to(self, line: int) -> None:
        """Put the cursor on the item of that number, counted from 0; negative: the last."""
        if not self._shown:
            return
        self._placed, self._left_item, self._wanted_name = True, None, None
        self._next.pop(self._cursor, None)
        self._cursor = max(0, min(line, len(self._rows) - 1))
        self._next.pop(self._cursor, None)
        self._moved(self._rows[self._cursor]["name"])
        self._scroll_to_cursor()
        self._refresh_changed_lines()

    def go_to_name(self, name: str, *, waits: bool = False) -> None:
        """Put the cursor on the item of that name, if it is there; in an empty table, once the rows arrive. `waits`:
        also once later rows have the item, unless the cursor is moved first."""
        self._wanted_name, self._waits = name if waits or not self._shown else None, waits
        if self._open_folders is not None and name not in self._tree:
            texts = [self._columns[0].text(item) for item in self._shown if item["name"] == name]
            self._open_folders |= {text[:end] for text in texts for end in range(len(text))}
            self._arrange()
        place = next((index for index, item in enumerate(self._rows) if item["name"] == name), None)
        if place is not None:
            self.go_to(place)

    def _scroll_to_cursor(self) -> None:
        if not self.size.height:  # before the first layout, which calls this again
            return
        first, lines = self.scroll_offset.y, self.lines
        if self._cursor < first:
            self.scroll_to(y=self._cursor, animate=False, force=True, immediate=True)
        elif self._cursor >= first + lines:
            self.scroll_to(y=self._cursor - lines + 1, animate=False, force=True, immediate=True)

    @property
    def lines(self) -> int:
        """How many items the window holds."""
        return max(1, self.size.height - self._title_lines)

    def mark(self, names: Iterable[str] | None = None) -> None:
        """Mark the items, or unmark them where all are marked; by default the item or folder under the cursor."""
        if names is None and (folder := self._cursor_folder):
            names = [item["name"] for item in folder.items]
        wanted = set(names) if names is not None else {self._cursor_name or ""} - {""}
        self._marks = self._marks - wanted if wanted <= self._marks else self._marks | wanted
        self._repaint()

    def unmark(self) -> None:
        """Unmark all."""
        self._marks = set()
        self._repaint()

    def on_click(self, event: events.Click) -> None:
        offset = event.get_content_offset(self)
        if offset is None:
            return
        line = offset.y - self._title_lines + self.scroll_offset.y
        if offset.y < self._title_lines:
            self._sort_at(offset.x)
        elif line < len(self._rows):
            self.go_to(line)
            if event.chain == 2 and not self._toggle_folder() and self._cursor_name is not None:
                self.post_message(self.Opened(self, self._cursor_name))

    def _sort_at(self, x: int) -> None:
        """Sort by the column whose title was clicked on; a second click reverses the order."""
        end = len(_MARK)
        for column, width in zip(self._visible, self._widths, strict=True):
            end += width + GAP
            if x < end:
                self.sort(
                    column.title, descending=not self._descending if column.title == self._sorted_by else column.number
                )
                self.post_message(self.Rearranged())
                return

    # -- painting ------------------------------------------------------------------------------------------------------

    def on_resize(self) -> None:
        self._forget_widths()
        self.virtual_size = Size(self.size.width, len(self._rows) + self._title_lines)
        self._scroll_to_cursor()
        self._repaint()

    def watch_scroll_y(self, old_value: float, new_value: float) -> None:
        """The columns are fitted to the lines that come into the window."""
        super().watch_scroll_y(old_value, new_value)
        if round(old_value) != round(new_value):
            self._fit()
            self.post_message(self.Rearranged())

    @property
    def _room(self) -> int:
        """Cells of a line beside the scrollbar, which is there when the items do not fit the window."""
        return self.size.width - (self.styles.scrollbar_size_vertical if len(self._rows) > self.lines else 0)

    def _forget_widths(self) -> None:
        self._widths, self._visible = [], ()

    def _forget_cells(self) -> None:
        self.revision += 1
        self._next.clear()
        self._cell_widths.clear()

    def notify_style_update(self) -> None:
        """The theme has changed."""
        super().notify_style_update()
        self._styles.clear()
        self._strips.clear()
        self._painted.clear()

    def _repaint(self) -> None:
        self._forget_cells()
        if self.is_mounted and self.size:
            self._fit()
        self._refresh_changed_lines()

    def _refresh_changed_lines(self) -> None:
        """Refresh the lines that look different from how they were painted."""
        if not self.is_mounted or not self.size:
            return
        header = self._header_text()
        if header != self._header or not self._shown:
            self._header = header
            self.refresh()
            return
        first = self.scroll_offset.y
        changed = [
            Region(0, y + self._title_lines, self.size.width, 1)
            for y in range(self.lines)
            if self._line(first + y) != self._painted.get(first + y)
        ]
        if changed:
            self.refresh(*changed)

    def _line(self, index: int) -> PaintedLine | None:
        if index not in self._next:
            if len(self._next) > _LINES_KEPT:
                self._next.clear()
            self._next[index] = self._made_line(index)
        return self._next[index]

    def _made_line(self, index: int) -> PaintedLine | None:
        if index >= len(self._rows):
            return None
        row = self._rows[index]
        folder, texts = self._folder(row), self._texts(row, self._visible)
        for place, column in enumerate(self._visible) if self._short_forms else ():
            texts[place] = self._short_forms.get(column.title, {}).get(texts[place], texts[place])
            if column.short_text:
                texts[place] = column.short_text(row, self._widths[place])
        return PaintedLine(
            tuple(texts),
            tuple([ACCENT if folder else column.style(row) for column in self._visible]),
            any(item["name"] in self._marks for item in folder.items) if folder else row["name"] in self._marks,
            index == self._cursor and self._shows_cursor,
        )

    def _texts(self, row: Item, columns: Sequence[TableColumn]) -> list[str]:
        """In a tree the first column has the row's label, and a folder has no other cell."""
        if not self._tree:
            return [column.text(row) for column in columns]
        label, _, prefix = self._tree[row["name"]]
        return [label if column is self._columns[0] else "" if prefix else column.text(row) for column in columns]

    def _fit(self) -> None:
        """Choose the columns that have room, and widen them for what the window shows."""
        first, known = self.scroll_offset.y, self._cell_widths
        columns = [*self._columns, *(column for column in self.hidden_columns if column.title in self._used)]
        self._cell_widths = {
            index: known.get(index) or [*map(cell_len, self._texts(row, columns))]
            for index, row in enumerate(self._window_rows, first)
        }
        needed = {
            column.title: max([cell_len(column.title) + 1, *cells])
            for column, *cells in zip(columns, *self._cell_widths.values(), strict=True)
        }
        longest = dict(needed)
        for column, width in zip(self._visible, self._widths, strict=True):
            needed[column.title] = max(width, needed[column.title])
        visible, widths = fitted(
            [column for column in columns if column.is_known()], needed, self._room - len(_MARK) - 1, self._used
        )
        if widths != self._widths or visible != self._visible:
            self._visible, self._widths = visible, widths
            self._painted.clear()
            self._next.clear()
            self._strips.clear()
        self._shorten(longest)

    def _shorten(self, longest: Mapping[str, int]) -> None:
        """Shorten the texts that identify rows: names, and the first column. `longest`: the cells needed, by title."""
        forms = {
            column.title: short_cells(column, [self._texts(row, [column])[0] for row in self._window_rows], width)
            for column, width in zip(self._visible, self._widths, strict=True)
            if longest[column.title] > width and not column.number and (column.has_names or column is self._columns[0])
        }
        if forms != self._short_forms:
            self._short_forms = forms
            self._next.clear()

    def render_line(self, y: int) -> Strip:
        """One line of the window; the first is the header, which does not scroll."""
        width = self.size.width
        if not self._shown:
            notice = [part for line in self._notice for part in wrapped(line, max(2, width - 2))]
            return self._strip([(" ", ""), *(notice[y] if y < len(notice) else ())], "")
        if y < self._title_lines:
            style = self._styles[MUTED]
            return Strip([Segment(self._header_text(), style)]).adjust_cell_length(width, style)
        index = self.scroll_offset.y + y - self._title_lines
        line = self._line(index)
        if line is None:
            self._painted.pop(index, None)
            return Strip.blank(width, self._styles[""])
        if len(self._painted) > _LINES_KEPT:
            self._painted.clear()
        self._painted[index] = line
        if len(self._strips) > _LINES_KEPT:
            self._strips.clear()
        if line not in self._strips or self._strips[line].cell_length != width:
            self._strips[line] = self._row_strip(line)
        return self._strips[line]

    def _header_text(self) -> str:
        """Also without titles, since a change of this text repaints all rows."""
        if not self._shown:
            return ""
        cells = []
        for column, width in zip(self._visible, self._widths, strict=True):
            sign = ("↓" if self._descending else "↑") if column.title == self._sorted_by else ""
            cells.append(aligned(column.title + sign, width, column.number))
        return " " * len(_MARK) + (" " * GAP).join(cells)

    def _row_strip(self, line: PaintedLine) -> Strip:
        """The cursor is a bar in the colour of the row's worst cell."""
        cells = zip(self._visible, self._widths, line.texts, line.styles, strict=True)
        usual = GOOD if line.styles[:1] == (GOOD,) else ACCENT
        colour = next((role for role in (ALERT, WARNING) if role in line.styles), usual)
        cursor = f"{colour} {STRONG} {REVERSED}" if line.is_cursor else ""
        base = cursor or (KEY if line.marked else "")
        spans = [(_MARK if line.marked else " ", base)]
        for column, width, text, role in cells:
            cell = aligned(text, width, column.number)
            if cursor:
                spans.append((cell, cursor))
            else:
                spans += column.spans(cell, role or base)
            spans.append((" " * GAP, base))
        return self._strip(spans, cursor)

    def _strip(self, line: Line, fill_role: str) -> Strip:
        """Neighbours of one style become one segment: each segment costs time and bytes."""
        segments = [Segment(neutral(text), self._styles[role]) for text, role in line if text]
        return Strip(segments).simplify().adjust_cell_length(self.size.width, self._styles[fill_role])
