"""The widget for a record's document: a cursor, folds and search matches. Only the rows in the window are drawn."""

from __future__ import annotations

import re
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from typing import Final

from rich.segment import Segment
from textual import events
from textual.geometry import Size
from textual.message import Message
from textual.scroll_view import ScrollView
from textual.strip import Strip

from logctl.admin.listings.wording import counted
from logctl.tui.records.record_document import MATCHES_MAX, Rows, message_document, wrapped_rows
from logctl.tui.records.search_marks import marked_lines
from logctl.tui.widgets.columns import MUTED
from logctl.tui.widgets.lines_view import RoleStyles
from logctl.tui.widgets.styled import KEY, REVERSED, Span

_GUTTER_CELLS: Final = 2
_CURSOR: Final = ">"


class DocumentView(ScrollView, can_focus=True, inherit_bindings=False):
    class Resized(Message):
        """The rows must be wrapped to `text_width`."""

    def __init__(self, marks: Sequence[re.Pattern[str]] = ()) -> None:
        """`marks`: what the search of the topic has matched, highlighted while the document is not searched."""
        super().__init__()
        self._marks = marks
        self.rows = wrapped_rows(message_document(""), 10)
        self._shown = [0]
        """The rows outside of folds; the cursor is an index of this list."""
        self._cursor = 0
        self._folded: set[int] = set()
        self._pattern: re.Pattern[str] | None = None
        self._pattern_length = 0
        self._matches: list[tuple[int, int]] = []
        self._match = 0
        self._styles = RoleStyles(self)

    @property
    def text_width(self) -> int:
        """The cells between the gutter and the scroll bar."""
        return max(4, self.size.width - self.styles.scrollbar_size_vertical - _GUTTER_CELLS)

    def on_resize(self) -> None:
        self.go_to(self._cursor)  # a lower window may have hidden the cursor
        self.post_message(self.Resized())

    def show(self, rows: Rows) -> None:
        """Folds and cursor stay if only the width differs."""
        line = self.line if rows.document is self.rows.document else 0
        if rows.document is not self.rows.document:
            self._folded = set()
            self._matches, self._match = rows.document.matches(self._pattern) if self._pattern else [], -1
        self.rows = rows
        self._arrange(rows.firsts[line])

    @property
    def line(self) -> int:
        return self.rows.lines[self._shown[self._cursor]]

    def _arrange(self, row: int) -> None:
        """Apply the folds, and put the cursor on the row or on the fold that hides it."""
        self._shown = self.rows.unfolded(self._folded)
        self.virtual_size = Size(self.rows.width, len(self._shown))
        self.go_to(bisect_right(self._shown, row) - 1)

    def go_to(self, index: int) -> None:
        self._cursor = max(0, min(index, len(self._shown) - 1))
        top = min(self._cursor, max(self.scroll_offset.y, self._cursor - self.size.height + 1))
        self.scroll_to(y=top, animate=False, force=True, immediate=True)
        self.refresh()

    def move(self, rows: int) -> None:
        self.go_to(self._cursor + rows)

    # -- folding -------------------------------------------------------------------------------------------------------

    def toggle_fold(self) -> None:
        """Of the innermost container at the cursor."""
        first = next(self.rows.document.containers_of(self.line), None)
        if first is not None:
            self._folded ^= {first}
            self._arrange(self.rows.firsts[first])

    def fold_all(self) -> None:
        """Leave the top level of each document open."""
        document = self.rows.document
        self._folded = {first for first in document.closing if document.depths[first]}
        self._arrange(self._shown[self._cursor])

    def unfold_all(self) -> None:
        self._folded = set()
        self._arrange(self._shown[self._cursor])

    def on_click(self, event: events.Click) -> None:
        self.go_to(self.scroll_offset.y + event.y)
        if self.line in self.rows.document.closing:
            self.toggle_fold()

    # -- searching -----------------------------------------------------------------------------------------------------

    def search(self, text: str) -> None:
        """Mark a text, whatever its case, and go to its first match from the cursor's line on."""
        self._pattern = re.compile(re.escape(text), re.IGNORECASE) if text else None
        self._pattern_length = len(text)
        self._matches = self.rows.document.matches(self._pattern) if self._pattern else []
        self._match = bisect_left(self._matches, (self.line, 0))
        self.next_match(0)

    def next_match(self, step: int) -> None:
        """Folds that hide the match are opened."""
        if not self._matches:
            self.refresh()
            return
        self._match = (self._match + step) % len(self._matches)
        line, column = self._matches[self._match]
        closing = self.rows.document.closing
        self._folded = {first for first in self._folded if not first < line <= closing[first]}
        self._arrange(self.rows.row_at(line, column))

    @property
    def match_text(self) -> str:
        if not self._matches:
            return "no match"
        total = f"{len(self._matches):,}{'+' * (len(self._matches) == MATCHES_MAX)}"
        return f"match {self._match + 1:,} of {total}" if self._match >= 0 else f"matches: {total}"

    # -- painting ------------------------------------------------------------------------------------------------------

    def notify_style_update(self) -> None:
        super().notify_style_update()
        self._styles.clear()

    def render_line(self, y: int) -> Strip:
        index, width = self.scroll_offset.y + y, self.size.width
        if index >= len(self._shown):
            return Strip.blank(width, self.rich_style)
        row = self._shown[index]
        gutter = (_CURSOR if index == self._cursor else "").ljust(
            _GUTTER_CELLS + self.rows.indent(self.rows.lines[row])
        )
        spans = [(gutter, KEY), *self._marked(row), *self._fold_note(row)]
        segments = [Segment(text, self._styles[role]) for text, role in spans]
        return Strip(segments).adjust_cell_length(width, self.rich_style)

    def _marked(self, row: int) -> list[Span]:
        """The text of a row, with the matches reversed, also those that continue in another row."""
        document, line = self.rows.document, self.rows.lines[row]
        start, end, reach = self.rows.starts[row], self.rows.end(row), self._pattern_length - 1
        spans: list[Span] = []
        if self._pattern is None and self._marks:
            return marked_lines([document.spans(line, start, end)], self._marks)[0]
        if self._pattern is not None:
            for found in self._pattern.finditer(document.texts[line], max(0, start - reach), end + reach):
                spans += document.spans(line, start, found.start())
                marked = document.spans(line, max(start, found.start()), min(end, found.end()))
                spans += [(text, f"{role} {REVERSED}") for text, role in marked]
                start = found.end()
        return [*spans, *document.spans(line, start, end)]

    def _fold_note(self, row: int) -> list[Span]:
        document, line = self.rows.document, self.rows.lines[row]
        if line not in self._folded or row + 1 < self.rows.firsts[line + 1]:
            return []
        last = document.closing[line]
        return [(f" … {counted(last - line - 1, 'line')} ", MUTED), (document.texts[last], "")]
