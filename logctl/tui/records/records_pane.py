"""The body of the view of messages: the table of records, and a line that says how far reading is."""

from __future__ import annotations

import textwrap
from itertools import takewhile
from typing import TYPE_CHECKING, Any, Final, cast

from rich.cells import cell_len, set_cell_size
from rich.segment import Segment
from rich.style import Style
from textual.app import ComposeResult
from textual.containers import Vertical
from textual.message import Message
from textual.strip import Strip
from textual.timer import Timer
from textual.widgets import Static

from logctl.admin.listings.text import neutral
from logctl.common.errors import LogctlError
from logctl.tui.control.performing import press
from logctl.tui.records.browsing import TopicBrowsing
from logctl.tui.records.range_texts import status_parts
from logctl.tui.records.search_marks import marked_ranges, split_at_marks
from logctl.tui.widgets.columns import GAP, MUTED
from logctl.tui.widgets.styled import KEY, content
from logctl.tui.widgets.table import ItemTable, PaintedLine

if TYPE_CHECKING:
    from collections.abc import Sequence

    from logctl.admin.records.search.matching import RecordSearch
    from logctl.tui.app import DashboardApp
    from logctl.tui.data.collect import Item
    from logctl.tui.screens.messages import Messages
    from logctl.tui.widgets.columns import TableColumn

_LEAST_CELLS: Final = 20
_PART_LINES: Final = 3
_TYPING_PAUSE_S: Final = 0.3
"""A search begins when nothing was typed for so long."""


class RecordTable(ItemTable):
    """Its filter searches the topic, and not only the rows."""

    def __init__(self, browsing: TopicBrowsing) -> None:
        super().__init__(id="table")
        self._browsing = browsing
        self._operation = 0
        self._timer: Timer | None = None
        self._marked_terms = browsing.terms

    def show(self, items: Sequence[Item], columns: Sequence[TableColumn] | None = None) -> None:
        """The cursor goes to the newest record of a page that was read backwards, and stays there while new ones
        come."""
        browsing = self._browsing
        is_at_end = self.current is None or self.current is self.shown[-1]
        is_new = browsing.number != self._operation
        before = len(self.shown)
        if items is not self._items or columns is not None:  # a search often changes only its counts
            super().show(items, columns)
        if browsing.terms is not self._marked_terms:
            self._marked_terms = browsing.terms
            self.refresh()
        if not self.shown:
            return
        if is_new:
            self._operation = browsing.number
            self.go_to(self._first_line())
        elif browsing.is_following and is_at_end:
            self.go_to(len(self.shown))
        elif len(self.shown) != before:
            self.move(0)  # what came in front has moved its line

    def _first_line(self) -> int:
        """Where the cursor belongs on a new page."""
        wanted, last = self._browsing.wanted_offset, len(self.shown) - 1
        if wanted is not None:
            return next((line for line, item in enumerate(self.shown) if item["offset"] >= wanted), last)
        return last if self._browsing.newest_last else 0

    def filter(self, text: str, *, is_entered: bool = False) -> None:
        """Search on enter, or once nothing more is typed. Raises UsageError for a search that cannot be read."""
        if self._timer is not None:
            self._timer.stop()
        self._browsing.check_search(text, is_unfinished=not is_entered)
        if text and not is_entered:
            self._timer = self.set_timer(_TYPING_PAUSE_S, lambda: self._browsing.search(text))
        else:
            self._browsing.search(text, is_unfinished=False)

    def render_line(self, y: int) -> Strip:
        """Highlight the matches of the search, from the key on."""
        strip, terms = super().render_line(y), self._browsing.terms
        if terms is None or not self.shown or y < self._title_lines:
            return strip
        columns = zip(self._visible, self._widths, strict=True)
        start = sum(width + GAP for _, width in takewhile(lambda pair: pair[0].number, columns))
        segments = list(strip)
        pieces = split_at_marks([segment.text for segment in segments], marked_ranges(strip.text, terms.marks, start))
        styles = [segment.style or Style() for segment in segments]
        marked = [style + Style(underline=True, reverse=not style.reverse) for style in styles]
        return Strip([Segment(text, (marked if is_marked else styles)[index]) for index, text, is_marked in pieces])

    def _line(self, index: int) -> PaintedLine | None:
        """Of a value that is too long its beginning is shown."""
        line = super()._line(index)
        if line is None:
            return None
        return line._replace(texts=tuple(map(_beginning, line.texts, self._widths, strict=False)))


def _beginning(text: str, width: int) -> str:
    return text if cell_len(text) <= width else f"{set_cell_size(text, width - 1)}…"


class RecordsPane(Vertical):
    """Reads while it is on the screen."""

    class PageChanged(Message):
        """There are other records, or reading got further."""

    def __init__(self, view: Messages) -> None:
        super().__init__(classes="live")
        self._view = view
        self._shown_terms: RecordSearch | None = None
        self._checked_id = view.summary_topic_id
        """The summary may be left from an earlier visit, so only a change of its topic id counts."""

    @property
    def dashboard(self) -> DashboardApp:
        return cast("DashboardApp", self.app)

    def compose(self) -> ComposeResult:
        app, view = self.dashboard, self._view
        if app.cluster is None:
            yield Static("a dashboard recording does not include the records of topics", markup=False)
            return
        try:
            browsing = view.browsing = TopicBrowsing(view.topic, view.partition, app.cluster, app.collector, view.forms)
        except LogctlError as error:
            yield Static(neutral(error.with_hint()), markup=False)
            return
        browsing.changed = lambda: cast(None, self.post_message(self.PageChanged()))
        yield RecordTable(browsing)
        yield Static(id="terms", classes="bar")
        yield Static(id="progress", classes="bar", markup=False)

    def on_mount(self) -> None:
        browsing = self._view.browsing
        if browsing is None:
            return
        browsing.show_fields(self._view.fields)
        self.query_one(RecordTable).focus()
        if self.dashboard.filter_text:
            browsing.search(self.dashboard.filter_text)
        elif self._view.offset is not None:
            browsing.start_at(self._view.offset)
        else:
            browsing.start()

    def on_resize(self) -> None:
        """The columns depend on the width."""
        if self._view.width != self.size.width and self.dashboard.view is self._view:
            self._view.width = self.size.width
            self.dashboard.show_rows(columns=True)
            self.dashboard.refresh_soon()

    def on_unmount(self) -> None:
        if self._view.browsing is not None:
            self._view.browsing.stop()

    def on_records_pane_page_changed(self) -> None:
        self.dashboard.refresh_soon()

    def _start_over_if_recreated(self, browsing: TopicBrowsing) -> None:
        """A running operation finds another topic id by itself; between operations the summary does."""
        is_outdated, polled_id = browsing.is_outdated, self._view.summary_topic_id
        if polled_id not in (None, self._checked_id) and browsing.topic_id is not None and not browsing.is_running:
            self._checked_id = polled_id
            is_outdated |= polled_id != browsing.topic_id.hex()
        if is_outdated:
            browsing.start_over()
            self.query_one(RecordTable).unmark()
            self.dashboard.show_rows()

    def refresh_from_store(self) -> None:
        """Called with the rows of the table."""
        if self._view.browsing is not None:
            self._start_over_if_recreated(self._view.browsing)
            browsing, page = self._view.browsing, self._view.browsing.page
            self._show_status(status_parts(browsing, self._view.arrived))
            self._show_terms(browsing.terms)
            is_fault = browsing.error or browsing.search_fault
            is_warning = is_fault or browsing.notice or page.notices or page.offline or page.progress.unexamined
            self.query_one("#progress").set_class(bool(is_warning or browsing.binary_warning), "notice")
            if self._view.pending_key and (is_fault or (browsing.topic_id is not None and not browsing.is_running)):
                key, self._view.pending_key = self._view.pending_key, ""
                press(self.dashboard, key)

    def _show_status(self, parts: Sequence[str]) -> None:
        """The screen is arranged again only if the number of lines changes."""
        line, lines = self.query_one("#progress", Static), _packed(parts, max(_LEAST_CELLS, self._view.width - 2))
        if line.content != (text := "\n".join(lines)):
            line.update(text, layout=str(line.content).count("\n") != text.count("\n"))

    def _show_terms(self, search: RecordSearch | None) -> None:
        """Show how the search was understood."""
        if search is self._shown_terms:
            return
        self._shown_terms, line = search, self.query_one("#terms", Static)
        line.update(content([[("search: ", MUTED), (neutral(search.description), KEY)] if search else []]))
        line.display = search is not None

    def focus(self, scroll_visible: bool = True) -> Any:
        """The table gets the focus."""
        for table in self.query(RecordTable):
            table.focus(scroll_visible)
        return self


def _packed(parts: Sequence[str], width: int) -> list[str]:
    """Return the parts on lines of the width. Only a part that is longer than a line is divided."""
    lines: list[str] = []
    for part in parts:
        if lines and cell_len(joined := f"{lines[-1]}; {part}") <= width:
            lines[-1] = joined
        else:
            lines += textwrap.wrap(part, width, max_lines=_PART_LINES, placeholder="…")
    return lines
