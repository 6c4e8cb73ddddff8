"""A panel with the charts of the selected row, for a view without a detail pane."""

from __future__ import annotations

from typing import Final

from logctl.tui.charts.keys import window_hints
from logctl.tui.data.collect import Item
from logctl.tui.panes.layout import pane_lines
from logctl.tui.view import Detail, ResourceView
from logctl.tui.widgets.lines_view import LinesView, set_title

FRAMED_FROM_LINES: Final = 10
_REDRAW_S: Final = 5


class ChartsView(LinesView):
    def __init__(self, view: ResourceView) -> None:
        super().__init__()
        self._view = view
        self._row: Item | None = None
        self._inputs: object = None

    def on_resize(self) -> None:
        self.follow(None)

    def follow(self, row: Item | None) -> None:
        """Show the charts of a row, or with None those of the last row."""
        self._row, store = row or self._row, self._view.store
        if self._row is None or not self.size.height:
            return
        readings = [store.reading(source.name) for source in self._view.detail_sources(self._row)]
        pasts = [(reading.source, reading.value, reading.error) for reading in readings]
        inputs = self._row["name"], self.size, store.window, store.now_s() // _REDRAW_S, pasts
        if inputs != self._inputs or store.is_replay:
            self._inputs = inputs
            set_title(self, (), window_hints(store))
            self.show(pane_lines(Detail("", ()), self._view.charts(self._row), store.window, *self.size))
