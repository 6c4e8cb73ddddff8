"""The frame around a view: title, tabs of the resource, summary and errors above the body, the detail pane below."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

from textual.app import ComposeResult
from textual.containers import Container, Vertical

from logctl.admin.listings.text import neutral
from logctl.tui.charts.keys import window_hints
from logctl.tui.control.error_hints import denied_resource
from logctl.tui.data.time_window import TimeWindow
from logctl.tui.panes.layout import CHARTS_FROM_LINES, pane_lines
from logctl.tui.view import Detail, Page, ResourceView, named
from logctl.tui.widgets.charts_view import ChartsView
from logctl.tui.widgets.columns import ALERT, MUTED, STRONG, WARNING, shortened
from logctl.tui.widgets.lines_view import ClickableLine, ClickTarget, LinesView, set_title
from logctl.tui.widgets.styled import Line, Span, key_hints, width_of
from logctl.tui.widgets.tab_line import page_tabs
from logctl.tui.widgets.table import ItemTable

_READ_SETTINGS: Final = ("configs", "compaction", "quotas", "clients")
"""The views whose rows need the describe-configs permission."""
_BORDER_LINES: Final = 2
_BORDER_CELLS: Final = 4
_LEAST_HEADING_CELLS: Final = 12
_DETAIL_FROM_LINES: Final = 16
_DETAIL_SHARES: Final = (0.38, 0.66)
"""The detail pane's most height, beside a long table and beside a short table."""
_CHART_SHARES: Final = (0.55, 0.9)
_LEAST_ROWS: Final = 12
"""A pane with charts leaves room for so many rows of the table, as long as the pane keeps _LEAST_DETAIL_LINES."""
_LEAST_DETAIL_LINES: Final = 5


class ViewFrame(Vertical):
    def __init__(self, open_page: Callable[[Page], None]) -> None:
        super().__init__()
        self.shows_detail = True
        self.body = Container(id="body")
        self._open_page = open_page
        self._frame = Vertical(id="frame", classes="titled active")
        self._pages = ClickableLine(id="pages")
        self._summary = LinesView(id="summary")
        self._detail = LinesView(id="detail", classes="titled")
        self._tallest: tuple[ResourceView | None, int] = (None, 0)
        """The most lines that the pane had in a view. The pane only grows, so that the table does not jump."""
        self._detail_inputs: tuple[object, ...] = ()
        """What the pane was made from. New data reaches the table first, and changes its revision."""
        self._redraw_detail: Callable[[], None] = lambda: None

    def compose(self) -> ComposeResult:
        with self._frame:
            yield self._pages
            yield self._summary
            yield self.body
        yield self._detail

    def show(self, view: ResourceView, table: ItemTable | None, modes: Sequence[str]) -> None:
        """`modes`: filter and switches that apply to the rows."""
        self._frame.set_class(not view.framed, "bare")
        if not view.framed:
            for charts in self.body.query(ChartsView):
                charts.follow(None if table is None else table.current)
            table = None
        set_title(self._frame, _title(view, table, modes, self.size.width) if view.framed else ())
        self._show_pages(view)
        problem = _problem(view) if view.framed else None
        is_empty = table is not None and not table.shown
        above = [*view.summary(), *([] if is_empty or problem is None else problem[:1])]
        _set_height(self._summary, len(above))
        self._summary.show(above)
        if table is not None:
            table.show_when_empty(problem or _notice(view, table))
        self._redraw_detail = partial(self._show_detail, view, table, len(above) + bool(view.pages()))
        self._redraw_detail()

    def on_resize(self) -> None:
        self._redraw_detail()

    def _show_pages(self, view: ResourceView) -> None:
        pages = view.pages()
        _set_height(self._pages, int(bool(pages)))
        tabs = page_tabs([page.label for page in pages], page_number(view))
        self._pages.show_targets(
            [ClickTarget(tab, partial(self._open_page, page)) for tab, page in zip(tabs, pages, strict=True)]
        )

    def _show_detail(self, view: ResourceView, table: ItemTable | None, lines_above: int) -> None:
        height, item = self.size.height, table.current if table is not None else None
        inputs = (
            view,
            table,
            table and table.revision,
            id(item),
            self.size,
            self.shows_detail,
            lines_above,
            view.store.window,
        )
        if inputs == self._detail_inputs:
            return
        self._detail_inputs = inputs
        has_room = self.shows_detail and height >= _DETAIL_FROM_LINES
        detail = view.detail(item, self.size.width - _BORDER_CELLS) if has_room and item is not None else None
        if has_room and table is not None and table.row_count and item is None:  # a folder of the tree
            set_title(self._detail, ())
            self._detail.show([[("enter opens or closes the folder, space marks its rows", MUTED)]])
            return
        if table is None or item is None or detail is None:
            _set_height(self._detail, 0)
            return
        rows = len(table.shown) if view.has_charts else table.total
        room = _pane_height(view, detail, rows, height, lines_above) - _BORDER_LINES
        charts = view.charts(item)
        chart_keys = window_hints(view.store)
        if charts.charts and room < CHARTS_FROM_LINES and view.store.window == TimeWindow():
            detail = detail._replace(is_text_first=True)
            chart_keys = key_hints([("t" if view.store.is_replay else "←", "charts")])
        lines = pane_lines(detail, charts, view.store.window, self.size.width - _BORDER_CELLS, room)
        wanted = room if charts.charts else len(lines)
        self._tallest = view, max(1, wanted, self._tallest[1] if self._tallest[0] is view else 0)
        _set_height(self._detail, min(room, self._tallest[1]) + _BORDER_LINES)
        hidden = sum(line not in lines for line in detail.lines) if charts.charts else len(detail.lines) - room
        more = [(f"{hidden:,} more {'line' if hidden == 1 else 'lines'}, d shows all", MUTED)] if hidden > 0 else []
        hints = [("  " * len(more), ""), *chart_keys] if charts.charts else []
        title = shortened(neutral(detail.title), self.size.width - 2 * _BORDER_CELLS)
        set_title(self._detail, [(title, "")], [*more, *hints])
        self._detail.show(lines)


def _pane_height(view: ResourceView, detail: Detail, rows: int, height: int, lines_above: int) -> int:
    """Return the most lines of the pane, with its border. In a small terminal rows come before charts, unless the pane
    has the view's main text, or the operator has changed the charts' span or cursor."""
    least, most = (round(share * height) for share in (_CHART_SHARES if view.has_charts else _DETAIL_SHARES))
    below_titles = height - lines_above - _BORDER_LINES - 1
    if view.has_charts and not detail.is_text_first and view.store.window == TimeWindow():
        least = min(least, max(_LEAST_DETAIL_LINES, below_titles - min(rows, _LEAST_ROWS)))
    return min(most, max(least, below_titles - rows - 1))


def _set_height(widget: LinesView, lines: int) -> None:
    """Each change of a style arranges the screen again."""
    if widget.display != bool(lines):
        widget.display = bool(lines)
    if lines and (widget.styles.height is None or widget.styles.height.cells != lines):
        widget.styles.height = lines


def page_number(view: ResourceView) -> int:
    """The position of the view among its pages."""
    return next((number for number, page in enumerate(view.pages()) if named(page.view) == view.name), 0)


def _title(view: ResourceView, table: ItemTable | None, modes: Sequence[str], width: int) -> Line:
    title: list[Span] = []
    if table is not None:
        shown = f"{len(table.shown):,}"
        title.append((f"  {shown} of {table.total:,}" if len(table.shown) != table.total else f"  {shown}", ""))
        title += [(f"  {table.coverage.remark}", f"{WARNING} {STRONG}")] if table.coverage.remark else []
        marks = [(f"  {table.marks:,} marked", WARNING)] if table.marks else []
        if extents := view.extents():
            return _title_with_extent(neutral(view.heading), [*title, *marks], extents, modes, width)
        title += [*((f"  {mode}", WARNING) for mode in modes), *marks]
    return [
        (shortened(neutral(view.heading), max(width // 3, width - 2 * _BORDER_CELLS - width_of(title))), ""),
        *title,
    ]


def _title_with_extent(heading: str, count: Line, extents: Sequence[str], modes: Sequence[str], width: int) -> Line:
    """The extent is never cut: the heading is shortened for it, and the modes get the room that is left."""
    room = width - 2 * _BORDER_CELLS - width_of(count) - 2
    extent = next((text for text in extents if len(heading) + len(text) <= room), extents[-1])
    heading = shortened(heading, max(_LEAST_HEADING_CELLS, room - len(extent)))
    room -= len(heading) + len(extent)
    title: list[Span] = [(heading, ""), *count, (f"  {extent}", "")]
    for mode in modes:
        if (cells := width_of([(f"  {mode}", "")])) <= room:
            title.append((f"  {mode}", WARNING))
            room -= cells
    return title


def _problem(view: ResourceView) -> Sequence[Line] | None:
    """Why rows or figures are missing; the first line stands alone."""
    for source in view.sources():
        reading = view.store.reading(source.name)
        if (error := reading.error) is not None:
            lines = [[(f"{source.name}: {error.message}", ALERT)], [(error.hint, "")]]
            return _missing_permission(view, source.name, error.message) or lines
        if reading.value is not None and reading.value.errors:
            name, reason = next(iter(reading.value.errors.items()))
            more = len(reading.value.errors) - 1
            message = reason if name in reason else f"{name}: {reason}"
            lines = [[(f"{message}, and {more:,} more" if more else message, WARNING)]]
            return _missing_permission(view, source.name, message) or lines
    return None


def _missing_permission(view: ResourceView, source: str, message: str) -> Sequence[Line] | None:
    """Return the lines that name the missing permission, or None for another error."""
    if not (resource := denied_resource(message)):
        return None
    operation = "describe-configs" if view.name in _READ_SETTINGS and source == view.sources()[0].name else "describe"
    missing = f"the user needs the {operation} permission on the {resource}"
    return [[("not permitted: ", f"{WARNING} {STRONG}"), (missing, WARNING)], [(message, MUTED)]]


def _notice(view: ResourceView, table: ItemTable) -> Sequence[Line]:
    sources = view.sources()
    if table.coverage.remark:
        return [[("no row with a known value matches the filter; esc clears the filter", MUTED)]]
    if table.total:
        return [[("no row matches the filter; esc clears the filter", MUTED)]]
    if sources and view.store.age_s(sources[0].name) is None:
        return [[(view.store.waiting_text(), MUTED)]]
    return [[(view.store.notices.get(view.name) or view.notice(), "")]]
