"""The keys on one page: those of the view that was shown, then those of every view."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from logctl.tui.control.actions import Action
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import TableColumn

if TYPE_CHECKING:
    from textual.widget import Widget


class Help(ResourceView):
    name = "help"
    title = "Keys"
    local = True
    actions = (Action("help.back", "Back", lambda dashboard, items: dashboard.back(), "escape"),)

    def columns(self) -> Sequence[TableColumn]:
        return ()

    def body(self) -> Widget:
        from logctl.tui.control.help_page import HelpPage

        return HelpPage()


VIEW = Help
