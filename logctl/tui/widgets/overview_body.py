"""The panels of the overview, and the share of the height that each panel gets."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from textual.app import ComposeResult
from textual.containers import Horizontal, Vertical
from textual.widget import Widget

from logctl.tui.data.cluster_state import count_incidents
from logctl.tui.data.collect import Item
from logctl.tui.panes.layout import LEAST_CHART_LINES
from logctl.tui.view import ResourceView
from logctl.tui.widgets.charts_view import FRAMED_FROM_LINES, ChartsView
from logctl.tui.widgets.columns import MUTED, TableColumn
from logctl.tui.widgets.lines_view import set_title
from logctl.tui.widgets.styled import Line, width_of
from logctl.tui.widgets.table import ItemTable

_BORDER: Final = 2
_TITLES: Final = 1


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


class OverviewPanels(NamedTuple):
    causes: TablePanel
    brokers: TablePanel
    topics: TablePanel
    groups: TablePanel
    changes: TablePanel


class PanelHeights(NamedTuple):
    """Lines, frames included; 0 hides a row of panels."""

    causes: int
    charts: int
    brokers: int
    lists: int
    changes: int


def panel_heights(height: int, causes: int, brokers: int, listed: int = 0) -> PanelHeights:
    """Causes are served first, then brokers, the lists of topics and groups, the charts and the changes.
    `listed`: the rows of the longer list, once they are known. Short lists leave their room to the charts."""
    most_rows = max(3, height // 5)
    of_causes = min(height, min(max(1, causes), most_rows) + _BORDER)
    left = height - of_causes
    of_brokers = min(left, min(max(1, brokers), most_rows) + _BORDER + _TITLES) if left > _BORDER + _TITLES else 0
    left -= of_brokers
    if left < 5:
        return PanelHeights(of_causes + left, 0, of_brokers, 0, 0)
    if 7 <= left <= 9:  # the charts with their marks say more than lists of one row
        return PanelHeights(of_causes, left, of_brokers, 0, 0)
    changes = 6 if left >= 26 else 0
    charts = min(20, max(LEAST_CHART_LINES, (left - changes) * 3 // 5)) if left >= 9 else 0
    if charts and listed:
        charts = max(charts, min(24, left - changes - listed - _BORDER - _TITLES))
    return PanelHeights(of_causes, charts, of_brokers, left - changes - charts, changes)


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
        count = count_incidents if self.id == "table" else len
        hidden = count(self.shown) - count(self.window)
        title = [*self.panel.title(), *([(f"  {self.coverage.remark}", MUTED)] if self.coverage.remark else ())]
        set_title(
            self,
            title if width_of(title) <= self.size.width - 4 else title[:1],
            [(f"{hidden:,} more", MUTED)] if hidden and self.panel.counts_hidden else (),
        )


class OverviewBody(Vertical):
    def __init__(self, panels: OverviewPanels, view: ResourceView) -> None:
        super().__init__(classes="live")
        self._panels, self._view = panels, view
        self._charts = ChartsView(view)
        causes, *others = self._tables = [
            _Table(panels.causes, "table"),
            *(_Table(getattr(panels, name), name) for name in ("brokers", "topics", "groups", "changes")),
        ]
        brokers, topics, groups, changes = others
        self._rows: list[Widget] = [causes, self._charts, brokers, Horizontal(topics, groups), changes]
        self._heights: PanelHeights | None = None

    def compose(self) -> ComposeResult:
        yield from self._rows

    def on_resize(self) -> None:
        self.refresh_from_store()

    def _has_readings(self) -> bool:
        """Whether any source has answered or failed."""
        readings = (self._view.store.reading(source.name) for source in self._view.sources())
        return any(reading.value is not None or reading.error is not None for reading in readings)

    def refresh_from_store(self) -> None:
        causes, brokers, topics, groups = (len(panel.items()) for panel in self._panels[:4])
        heights = panel_heights(self.size.height, causes, brokers, topics and max(topics, groups))
        if not self._has_readings():
            heights = PanelHeights(self.size.height, 0, 0, 0, 0)  # one panel says what is being waited for
        if heights != self._heights and self.size.height:
            self._heights = heights
            self._charts.set_class(heights.charts >= FRAMED_FROM_LINES, "titled")
            for row, lines in zip(self._rows, heights, strict=True):
                row.display, row.styles.height = bool(lines), lines
        for table in self._tables:
            table.update()
