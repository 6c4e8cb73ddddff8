"""The body of the SQL view: the table of the result. An ad-hoc query runs only while the pane is on the screen."""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from textual.app import ComposeResult
from textual.containers import Vertical
from textual.message import Message

from logctl.common.errors import LogctlError
from logctl.tui.sql.adhoc_run import AdhocRun
from logctl.tui.widgets.table import ItemTable

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp
    from logctl.tui.screens.sql import SqlView


class SqlResultPane(Vertical):
    class ResultChanged(Message):
        """There are more rows, or the query got further."""

    def __init__(self, view: SqlView) -> None:
        super().__init__()
        self._view = view
        self._run: AdhocRun | None = None
        self._shown_columns: object = None

    @property
    def dashboard(self) -> DashboardApp:
        return cast("DashboardApp", self.app)

    def compose(self) -> ComposeResult:
        yield ItemTable(id="table")

    def on_mount(self) -> None:
        if (run := self._view.run) is not None:
            self.follow(run)
        self.call_later(self._submit_argument)

    def _submit_argument(self) -> None:
        """The argument is used up, so that coming back to the view does not read the topics again."""
        text, self._view.argument = self._view.argument, ""
        if text and self.dashboard.view is self._view:
            try:
                self._view.submit(self.dashboard, text)
            except LogctlError as error:
                self.dashboard.say_error(error)

    def follow(self, run: AdhocRun) -> None:
        self._run = run
        run.on_change = lambda: self.post_message(self.ResultChanged())
        run.on_change()

    def has_columns_of(self, run: AdhocRun) -> bool:
        return run.columns is self._shown_columns

    def on_sql_result_pane_result_changed(self) -> None:
        if self._run is None or self.dashboard.view is not self._view:
            return
        if self._run.columns is not self._shown_columns:
            self._shown_columns = self._run.columns
            try:
                self.dashboard.show_rows(columns=True)
            except LogctlError as error:  # the filter does not fit the new columns
                self.dashboard.say_error(error)
        self.dashboard.refresh_soon()

    def on_unmount(self) -> None:
        if self._run is not None:
            self._run.on_change = lambda: None
            self._run.stop()
