"""An ad-hoc query and its result. The last result is kept while its cluster is shown."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.listings.text import neutral_json
from logctl.admin.listings.units import time_text
from logctl.admin.listings.wording import counted
from logctl.common.errors import Declined, LogctlError, UsageError
from logctl.common.system import shell_words
from logctl.tui.control.actions import SOME, Action, Dashboard
from logctl.tui.data.collect import Item, Reading, ReadItems
from logctl.tui.view import Detail, ResourceView, field_lines
from logctl.tui.widgets.columns import ACCENT, ALERT, MUTED, WARNING, TableColumn
from logctl.tui.widgets.styled import Line, bar, wrapped

if TYPE_CHECKING:
    from textual.widget import Widget

    from logctl.tui.app import DashboardApp
    from logctl.tui.sql.adhoc_run import AdhocRun
    from logctl.tui.sql.result_pane import SqlResultPane

_LAST_RUN: Final = "last ad-hoc query"
_DETAIL_CHARACTERS_MAX: Final = 2000
_MESSAGE_LINES_MAX: Final = 5
_PADDING_CELLS: Final = 2
_BAR_CELLS: Final = 20


def first_rows(name: str) -> str:
    """The query with which another view opens a topic, stream or table."""
    quoted = name.replace('"', '""')
    return f'SELECT * FROM "{quoted}" LIMIT 100'


def _view(dashboard: Dashboard) -> SqlView:
    return cast("SqlView", dashboard.view)


def _last_run(dashboard: Dashboard) -> AdhocRun:
    if (run := _view(dashboard).run) is None:
        raise UsageError("no query has been run yet", "press e to write a query")
    return run


def _edit(dashboard: Dashboard, items: Sequence[Item], *, is_new: bool = False) -> None:
    from logctl.tui.sql.statement_screen import StatementScreen

    app, view = cast("DashboardApp", dashboard), _view(dashboard)

    def submit(text: str | None) -> None:
        try:
            if text:
                view.submit(app, text)
        except LogctlError as error:
            app.say_error(error)

    app.push_screen(StatementScreen("" if is_new else view.draft or (view.run.text if view.run else "")), submit)


def _ask_again(dashboard: Dashboard, items: Sequence[Item]) -> None:
    _view(dashboard).submit(cast("DashboardApp", dashboard), _last_run(dashboard).text)


def _copy(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.services.sql.admin.result_values import json_text, row_document

    run = _last_run(dashboard)
    lines = [neutral_json(json_text(row_document(run.names, run.types, item["values"]))) for item in items]
    cast("DashboardApp", dashboard).copy_to_clipboard("\n".join(lines))
    dashboard.say(f"copied {counted(len(lines), 'row')} as JSON")


def _show_messages(dashboard: Dashboard, items: Sequence[Item]) -> None:
    run = _last_run(dashboard)
    lines = [line for text in (run.text, "", *_messages(run)) for line in text.split("\n")]
    dashboard.show("Statement and messages", lines)


class SqlView(ResourceView):
    name = "sql"
    title = "SQL"
    actions = (
        Action("sql.edit", "Edit", _edit, "e"),
        Action("sql.new", "New query", lambda dashboard, items: _edit(dashboard, items, is_new=True), "n"),
        Action("sql.again", "Run again", _ask_again, "r"),
        Action("sql.stop", "Stop", lambda dashboard, items: _last_run(dashboard).stop(), "x"),
        Action("sql.copy", "Copy as JSON", _copy, "c", SOME),
        Action("sql.messages", "Show the SQL statement and warnings", _show_messages, "I", hint=False),
    )
    draft = ""
    """The last statement that was submitted here, also if it was refused."""
    _pane: SqlResultPane | None = None

    @property
    def heading(self) -> str:
        return self.title

    @property
    def run(self) -> AdhocRun | None:
        return cast("AdhocRun | None", self.store.fact(_LAST_RUN, "run"))

    def submit(self, app: DashboardApp, text: str) -> None:
        """Answer a statement that reads; open the preview of a statement that writes. Raises LogctlError."""
        from logctl.admin.changes.registry import find
        from logctl.services.sql.admin.statement_kinds import single_statement, writes
        from logctl.tui.sql.adhoc_run import AdhocRun

        self.draft = text
        if app.cluster is None or self._pane is None:
            raise UsageError("SQL cannot run on a dashboard recording, which does not include the records of topics")
        statement = single_statement(text)
        if writes(statement):
            if app.refusal_of_changes:
                raise Declined(app.refusal_of_changes)
            change = find("query", "apply")
            app.review(change, {change.fields[0].name: statement})
            return
        if self.run is not None:
            self.run.stop()
        run = AdhocRun(statement, app.cluster)
        self.store.put(Reading(_LAST_RUN, ReadItems((), facts={"run": run})))
        self._pane.follow(run)
        run.start()

    def columns(self) -> Sequence[TableColumn]:
        return (self.run.columns if self.run else ()) or (TableColumn("ROW", str, str),)

    def items(self) -> Sequence[Item]:
        """Rows wait until the table has their columns."""
        run = self.run
        return run.items if run is not None and self._pane is not None and self._pane.has_columns_of(run) else ()

    def details(self, item: Item) -> Item:
        """The values that the detail pane cuts."""
        texts = self.run.texts(item) if self.run else {}
        return {name: text for name, text in texts.items() if len(text) > _DETAIL_CHARACTERS_MAX}

    def detail(self, item: Item, width: int) -> Detail | None:
        texts = self.run.texts(item) if self.run and self.items() else {}
        fields = [
            (name, text if len(text) <= _DETAIL_CHARACTERS_MAX else f"{text[:_DETAIL_CHARACTERS_MAX]}…")
            for name, text in texts.items()
        ]
        return Detail(item["name"], field_lines(fields, width))

    def summary(self) -> Sequence[Line]:
        run = self.run
        if run is None:
            return ()
        width = max(20, self._pane.size.width - _PADDING_CELLS if self._pane is not None else 0)
        role = WARNING if run.error is None else ALERT
        texts = [line[:_DETAIL_CHARACTERS_MAX] for text in _messages(run) for line in text.split("\n") if line.strip()]
        messages = [line for text in texts[: _MESSAGE_LINES_MAX + 1] for line in wrapped([(text, role)], width)]
        if len(messages) > _MESSAGE_LINES_MAX:
            messages[_MESSAGE_LINES_MAX - 1 :] = [[("press I for all of the query's warnings and errors", MUTED)]]
        return [[(" ".join(run.text[:_DETAIL_CHARACTERS_MAX].split()), ACCENT)], _state(run), *messages]

    def notice(self) -> str:
        run = self.run
        if run is None:
            return "press e to write a query, such as: SELECT * FROM orders LIMIT 10"
        if run.is_running:
            return "waiting for new records…" if run.is_endless else "reading…"
        return "press e to edit the statement" if run.error or run.is_stopped else "the query returned no rows"

    def command(self) -> str:
        """With the dashboard's own masks: the context's masks apply by themselves."""
        if (run := self.run) is None:
            return ""
        return shell_words.join(["logctl", "sql", run.text, *(word for rule in run.masks for word in ("--mask", rule))])

    def body(self) -> Widget | None:
        from logctl.tui.sql.result_pane import SqlResultPane

        self._pane = SqlResultPane(self)
        return self._pane


def _messages(run: AdhocRun) -> list[str]:
    failure = () if run.error is None else (run.error.message, run.error.hint)
    return list(filter(None, (*failure, *run.notices)))


def _state(run: AdhocRun) -> Line:
    rows = counted(len(run.items), "row")
    records_read, records_total = run.progress
    if run.is_running and records_total and not run.is_endless:
        text = f" {records_read:,} of {records_total:,} records read; press x to stop"
        return [*bar(records_read / records_total, _BAR_CELLS), (text, MUTED)]
    if run.is_running:
        return [(f"{'following new records' if run.is_endless else 'running'}; press x to stop", MUTED)]
    if run.is_cut:
        return [(f"only the first {rows} are shown; press C to copy a command that prints all rows", WARNING)]
    if run.is_stopped:
        return [(f"query stopped after {rows}; press r to run it again", WARNING)]
    if run.error is not None:
        return [(f"failed after {rows}" if run.items else "failed", ALERT)]
    return [(f"returned {rows} in {run.took_s:.1f} s, as of {(time_text(run.started_ms) or '')[11:19]} UTC", MUTED)]


VIEW = SqlView
