"""The numbered tabs below the header, and the tabs of one resource."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.tui.views import TABS
from logctl.tui.widgets.columns import MUTED, STRONG
from logctl.tui.widgets.styled import KEY, REVERSED, Line, width_of


def numbered_tabs(active: int, width: int) -> list[Line]:
    """A line for each tab. Where the terminal is too narrow, the last tabs have only their number."""
    roomy = [_tab(number, tab.label, active, " ") for number, tab in enumerate(TABS)]
    if sum(map(width_of, roomy)) <= width:
        return roomy
    tabs = [_tab(number, tab.label, active, "") for number, tab in enumerate(TABS)]
    if sum(map(width_of, tabs)) > width:
        tabs[0] = _tab(0, "Home", active, "")  # with this label, all tabs fit in 80 columns
    for number in reversed(range(len(TABS))):
        if number != active and sum(map(width_of, tabs)) > width:
            tabs[number] = _tab(number, "…" if number == len(TABS) - 1 else "", active, "")
    return tabs


def _tab(number: int, label: str, active: int, padding: str) -> Line:
    if number == active:
        return [(f" {number + 1} {label} ", f"{STRONG} {REVERSED}")]
    before = padding if number == active + 1 and not padding else " "
    return [(f"{before}{number + 1}", KEY), (f" {label}".rstrip() + padding, "")]


def page_tabs(labels: Sequence[str], active: int) -> list[Line]:
    return [[(f" {label} ", f"{KEY} {REVERSED}" if number == active else MUTED)] for number, label in enumerate(labels)]
