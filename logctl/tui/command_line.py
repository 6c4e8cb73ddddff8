"""Completes and runs what is typed after ':'."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from logctl.common.errors import UsageError
from logctl.tui.control.actions import Action
from logctl.tui.control.commands import NameCompletion, completions, parsed
from logctl.tui.view import view_class
from logctl.tui.widgets.prompt import Match

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp


def complete_command(app: DashboardApp, text: str) -> Sequence[Match]:
    """Return the completions of the text. The rows that have the names are read while the line is open."""
    name = NameCompletion.of(text, app.store)
    app.also_read(() if name is None else name.lister.sources()[:1])
    return completions(text, app.actions()) if name is None else name.matches()


def run_command(app: DashboardApp, text: str, chosen: str | None) -> None:
    try:
        meant = parsed(text, chosen, app.actions())
    except UsageError as error:
        app.say_error(error)
        return
    if isinstance(meant, Action):
        app.do(meant)
    elif meant is not None:
        _open_named(app, *meant)


def _open_named(app: DashboardApp, view: str, argument: str) -> None:
    """Without an argument, the view keeps the selected topic, group or broker."""
    from logctl.tui.menu.subject import place_in, subject_of

    subject = subject_of(app.view, app.current_row)
    place = (argument, None) if argument else place_in(view, subject, needs_name=bool(view_class(view).needs))
    app.open(view, *place)
