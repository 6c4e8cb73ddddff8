"""Keys that arrive while a dialog still gets its widgets, which takes several turns of the event loop."""

import asyncio
from itertools import count

import pytest
from support.replayed import replayed
from support.waiting import wait_until
from textual.css.query import NoMatches
from textual.events import Key

from logctl.admin.records.drafts import JSON
from logctl.tui.control.switching import SecretScreen
from logctl.tui.dialogs.ask_screen import AskScreen
from logctl.tui.dialogs.text_screen import TextScreen
from logctl.tui.records.column_screen import ColumnScreen
from logctl.tui.records.editor_screen import EditorScreen
from logctl.tui.records.record_draft import new_source
from logctl.tui.sql.statement_screen import StatementScreen

pytestmark = pytest.mark.slow

SOURCE = new_source("orders", None, JSON)
DIALOGS = {
    "editor": lambda: EditorScreen("Write a record", SOURCE, SOURCE.draft),
    "statement": lambda: StatementScreen(""),
    "columns": lambda: ColumnScreen((), {"$.id": "1"}),
    "question": lambda: AskScreen("File", (), str),
    "password": lambda: SecretScreen("Password"),
    "text": lambda: TextScreen("Note", ["a line"]),
}


def interrupted(dash, make, turns, interrupt):
    """Open a dialog, and call `interrupt` after some turns of the loop. Return whether the dialog was opening."""

    async def run():
        dash.app.push_screen(dialog := make())
        for _ in range(turns):
            await asyncio.sleep(0)
        is_opening = not dialog.is_mounted
        await interrupt()
        return is_opening

    return dash._call(run)


@pytest.mark.parametrize("name", DIALOGS)
def test_escape_closes_a_dialog_at_every_stage_of_its_opening(name):
    with replayed("quotas", size=(80, 24)) as dash:
        for turns in count():
            was_opening = interrupted(dash, DIALOGS[name], turns, lambda: dash.app.on_event(Key("escape", None)))
            dash.wait_until(lambda: len(dash.app.screen_stack) == 1, f"escape after {turns} turns")
            if not was_opening:
                break
    assert turns > 0


@pytest.mark.parametrize("name", ["editor", "columns"])
def test_the_dashboard_quits_without_an_error_at_every_stage_of_an_opening(name):
    for turns in count():
        with replayed("quotas", size=(80, 24)) as dash:
            was_opening = interrupted(dash, DIALOGS[name], turns, dash.app.action_quit)
        assert dash.app.return_code == 0
        if not was_opening:
            break
    assert turns > 0


def test_an_error_of_an_opening_dialog_still_ends_a_running_dashboard():
    class BrokenScreen(TextScreen):
        def on_mount(self):
            self.query_one("#missing")

    def open_broken_dialog():
        with replayed("quotas", size=(80, 24)) as dash:
            dash._on_loop(lambda: dash.app.push_screen(BrokenScreen("Note", ())))
            wait_until(lambda: dash.app.return_code, "the end of the dashboard")

    with pytest.raises(NoMatches, match="#missing"):
        open_broken_dialog()
