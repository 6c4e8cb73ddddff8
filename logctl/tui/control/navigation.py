"""The way between views: back and forward, as in a browser."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from logctl.tui.view import named
from logctl.tui.views import TABS


class VisitedView(NamedTuple):
    """A view with its state. `row`: the item on which the cursor is."""

    view: str
    argument: str = ""
    filter: str = ""
    row: str | None = None
    sorted_by: tuple[str | None, bool] = (None, False)
    is_tree: bool = False


class Navigation:
    """`here` returns the shown view. `show` shows another view, and returns False if that view cannot be opened."""

    def __init__(self, here: Callable[[], VisitedView], show: Callable[[VisitedView], bool]) -> None:
        self.history: list[VisitedView] = []
        self._future: list[VisitedView] = []
        self._here = here
        self._show = show

    def drilled_views(self) -> list[str]:
        """The shown view, and the views before it back to the last list of the whole cluster."""
        path = [*self.history, self._here()]
        lists = [number for number, visited in enumerate(path) if not visited.argument and visited.view != "help"]
        return [visited.view for visited in path[max(lists, default=0) :]]

    def open(self, target: VisitedView) -> None:
        self._go(target, [*self.history, self._here()])

    def open_tab(self, number: int) -> None:
        """The way back from a tab leads to the overview."""
        self._go(VisitedView(TABS[number].view), [VisitedView("overview")] if number else [])

    def open_page(self, target: VisitedView) -> None:
        """Another page of the same resource replaces the shown page."""
        self._go(target, self.history)

    def start_again(self) -> None:
        """For another cluster: the last view that is not about a resource of the previous cluster."""
        views = [visited.view for visited in self.history if not visited.argument and visited.view != "more"]
        self.history, self._future = [], []
        self._show(VisitedView(views[-1] if views else "topics"))

    def _go(self, target: VisitedView, history: list[VisitedView]) -> None:
        if (named(target.view), target.argument) != self._here()[:2] and self._show(target):
            self.history, self._future = history, []

    def back(self) -> None:
        if self.history:
            self._future.append(self._here())
            self._show(self.history.pop())

    def forward(self) -> None:
        if self._future:
            self.history.append(self._here())
            self._show(self._future.pop())
