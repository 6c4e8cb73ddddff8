"""The settings of a connector, with secrets masked, and the stack traces of its failures."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from logctl.admin.listings.columns import plain
from logctl.common.errors import UsageError
from logctl.security.secrets import HIDDEN
from logctl.tui.control.actions import Action, Dashboard, changes
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import read_rows
from logctl.tui.read_view import ReadView
from logctl.tui.screens.connectors import instance_lines
from logctl.tui.view import Detail, field_lines
from logctl.tui.widgets.columns import TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.store import ReadingStore


def _show_traces(dashboard: Dashboard, items: Sequence[Item]) -> None:
    view = dashboard.view
    traces = (dashboard.store.fact(view.sources()[0].name, "connector") or {}).get("traces")
    if not traces:
        raise UsageError(f"connector {view.argument} reports no failure")
    lines = [line for label, trace in traces.items() for line in (f"{label}:", *trace.expandtabs(4).splitlines(), "")]
    dashboard.show(f"Stack traces of connector {view.argument}", lines)


def _to_edit(items: Sequence[Item]) -> Mapping[str, Any]:
    settings = {item["name"]: "prompt:" if item["value"] == HIDDEN else item["value"] for item in items}
    return {"connector": items[0]["connector"], "settings": settings}


def _to_remove(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"connector": items[0]["connector"], "unset": [item["name"] for item in items]}


class ConnectorSettingsView(ReadView):
    name = "connector-settings"
    title = "Settings of connector"
    needs = "connector"
    read = "connector describe"
    actions = (
        changes("connector-settings.set", "Edit", ("connector", "set"), _to_edit, "e"),
        changes("connector-settings.unset", "Remove", ("connector", "set"), _to_remove, "ctrl+d"),
        Action("connector-settings.traces", "Stack traces", _show_traces, "I"),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        self.source = PolledSource(f"settings of connector {argument}", 5.0, self._read)

    def arguments(self) -> Mapping[str, Any]:
        return {"connectors": [self.argument], "trace": True}

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        described = read_rows(session, self.read, **self.arguments()).by_name.get(self.argument)
        if described is None:
            return ReadItems(())
        rows = [{**setting, "connector": self.argument} for setting in described["settings"]]
        return ReadItems(rows, facts={"connector": {**described, "settings": []}})

    def columns(self) -> Sequence[TableColumn]:
        return all_listed([plain("SETTING", "name"), plain("VALUE", "value")])

    def detail(self, item: Item, width: int) -> Detail:
        connector = self.store.fact(self.source.name, "connector")
        lines = field_lines([(item["name"], item["value"])], width)
        if connector:
            lines += [(), *instance_lines(connector, width)]
            lines += field_lines([("topics   ", ", ".join(connector["topics"]))], width) if connector["topics"] else ()
        return Detail(self.argument, lines)

    def notice(self) -> str:
        return f"connector {self.argument} does not exist"


VIEW = ConnectorSettingsView
