"""The panels of the overview, and the share of the height that each panel gets."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from textual.app import ComposeResult
from textual.containers import Horizontal, Vertical
from textual.widget import Widget

from logctl.tui.data.collect import Item
from logctl.tui.data.store import ReadingStore
from logctl.tui.widgets.columns import MUTED, TableColumn
from logctl.tui.widgets.graph import AXIS_CELLS, graph_lines
from logctl.tui.widgets.lines_view import LinesView, set_title
from logctl.tui.widgets.styled import Line, width_of
from logctl.tui.widgets.table import ItemTable

_SPANS_MIN: Final = (1, 2, 3, 5, 10, 15)
_BORDER: Final = 2
_TITLES: Final = 1
_TITLE_MARGIN: Final = 2


class TablePanel(NamedTuple):
    """`columns` receives the width of the table. `notice`: shown without rows. `counts_hidden`: the panel has
    all rows of its kind, and names how many do not fit. `is_urgent`: such a row takes the cursor when it becomes
    the first row."""

    title: Callable[[], Line]
    columns: Callable[[int], Sequence[TableColumn]]
    items: Callable[[], Sequence[Item]]
    notice: Callable[[], str]
    counts_hidden: bool = False
    is_urgent: Callable[[Item], bool] = lambda item: False


class GraphPanel(NamedTuple):
    title: Callable[[], Line]
    trend: str
    role: str
    is_shown: Callable[[], bool]
    is_bytes: bool = False


class OverviewPanels(NamedTuple):
    causes: TablePanel
    graphs: Sequence[GraphPanel]
    brokers: TablePanel
    topics: TablePanel
    groups: TablePanel
    changes: TablePanel


class PanelHeights(NamedTuple):
    """Lines, frames included; 0 hides a row of panels."""

    causes: int
    graphs: int
    brokers: int
    lists: int
    changes: int


def panel_heights(height: int, causes: int, brokers: int) -> PanelHeights:
    """Causes are served first, then brokers, the lists of topics and groups, the graphs and the changes."""
    most_rows = max(3, height // 5)
    of_causes = min(height, min(max(1, causes), most_rows) + _BORDER)
    left = height - of_causes
    of_brokers = min(left, min(max(1, brokers), most_rows) + _BORDER + _TITLES) if left > _BORDER + _TITLES else 0
    left -= of_brokers
    if left < 5:
        return PanelHeights(of_causes + left, 0, of_brokers, 0, 0)
    changes = 6 if left >= 22 else 0
    graphs = min(7, (left - changes) // 2) if left >= 9 else 0
    return PanelHeights(of_causes, graphs, of_brokers, left - changes - graphs, changes)


class _Table(ItemTable):
    """Shows its cursor only while the panel is active."""

    def __init__(self, panel: TablePanel, name: str) -> None:
        super().__init__(id=name, classes="titled", has_titles=name != "table")
        self.panel = panel
        self._urgent_name: str | None = None

    def _follow_cursor(self, *, from_top: bool) -> None:
        urgent_name = self.shown[0]["name"] if self.shown and self.panel.is_urgent(self.shown[0]) else None
        if urgent_name not in (None, self._urgent_name):
            self._placed, from_top = False, True
            self.scroll_to(y=0, animate=False, force=True, immediate=True)
        self._urgent_name = urgent_name
        super()._follow_cursor(from_top=from_top)

    def on_resize(self) -> None:
        self.show(self.panel.items(), self.panel.columns(self.size.width))
        self.update()

    def update(self) -> None:
        if self.id != "table":  # the application filters and shows the rows of the main table
            self.show(self.panel.items())
        self.show_when_empty([[(self.panel.notice(), MUTED)]])
        hidden = len(self.shown) - len(self.window)
        set_title(
            self, self.panel.title(), [(f"{hidden:,} more", MUTED)] if hidden and self.panel.counts_hidden else ()
        )


class _Graph(LinesView):
    def __init__(self, panel: GraphPanel, store: ReadingStore) -> None:
        super().__init__(classes="titled")
        self._panel = panel
        self._store = store

    def on_resize(self) -> None:
        self.update()

    def update(self) -> None:
        """The graph has the longest span that it fills, up to the newest read: a failed read leaves a gap."""
        if self.display != (is_shown := self._panel.is_shown()):
            self.display = is_shown
        if not is_shown:
            return
        trend = self._store.trend(self._panel.trend)
        end_s = trend.newest_s or 0.0
        span_min = max((span for span in _SPANS_MIN if span * 60 <= trend.age_s(end_s)), default=_SPANS_MIN[0])
        title = self._panel.title()
        set_title(
            self,
            title if width_of(title) <= self.size.width - _TITLE_MARGIN else title[:1],
            [(f"last {span_min} min", MUTED)],
        )
        values = trend.columns(end_s, span_min * 60, max(0, self.size.width - AXIS_CELLS))
        self.show(graph_lines(values, self.size.height, self._panel.role, is_bytes=self._panel.is_bytes))


class OverviewBody(Vertical):
    def __init__(self, panels: OverviewPanels, store: ReadingStore) -> None:
        super().__init__(classes="live")
        self._panels = panels
        self._graphs = [_Graph(panel, store) for panel in panels.graphs]
        causes, *others = self._tables = [
            _Table(panels.causes, "table"),
            *(_Table(getattr(panels, name), name) for name in ("brokers", "topics", "groups", "changes")),
        ]
        brokers, topics, groups, changes = others
        self._rows: list[Widget] = [causes, Horizontal(*self._graphs), brokers, Horizontal(topics, groups), changes]
        self._heights: PanelHeights | None = None

    def compose(self) -> ComposeResult:
        yield from self._rows

    def on_resize(self) -> None:
        self.refresh_from_store()

    def refresh_from_store(self) -> None:
        heights = panel_heights(self.size.height, len(self._panels.causes.items()), len(self._panels.brokers.items()))
        if heights != self._heights and self.size.height:
            self._heights = heights
            for row, lines in zip(self._rows, heights, strict=True):
                row.display, row.styles.height = bool(lines), lines
        for table in self._tables:
            table.update()
        for graph in self._graphs:
            graph.update()
