"""The connectors of the cluster's Connect workers, with their tasks and the root causes of failures."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.admin.listings.wording import counted
from logctl.services.connect.admin.listing import LISTED, state_text
from logctl.tui.control.actions import NOTHING, ONE, changes, names, opens
from logctl.tui.data.collect import Item
from logctl.tui.optional import service_source
from logctl.tui.read_view import ReadView
from logctl.tui.view import Detail
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import Line, wrapped

_ROLES: Final = {"running": GOOD, "failed": ALERT, "degraded": ALERT, "stopped": MUTED}
_NO_CLUSTER: Final = (
    "no Connect cluster is known: give --connect URL, set connect.url in the context, "
    "or start a worker with `service connect run`"
)


CONNECTORS: Final = service_source("connectors", 3.0, "connector list", _NO_CLUSTER)


def _role(state: str) -> str:
    return _ROLES.get(state, WARNING)


def instance_lines(item: Item, width: int) -> list[Line]:
    """The connector's own instance and its tasks, those that have failed first, with their causes."""
    own = {**item, "cause": item["cause"] if item["state"] == "failed" else None}
    instances = [("connector", own), *((f"task {task['id']}", task) for task in item["tasks"])]
    lines: list[Line] = []
    for label, instance in sorted(instances, key=lambda pair: pair[1]["state"] != "failed"):
        state, worker = instance["state"], f" on {instance['worker']}" if instance["worker"] else ""
        lines.append([(f"{label:<10} ", MUTED), (state, _role(state)), (worker, MUTED)])
        lines += wrapped([(f"  {instance['cause']}", ALERT)], width, 2) if instance["cause"] else ()
    return lines


def _to_restart(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"connectors": [item["name"] for item in items], "failed": all(item["failed"] for item in items)}


def _to_edit(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"connector": items[0]["name"], "settings": None}


class ConnectorsView(ReadView):
    name = "connectors"
    title = "Connectors"
    read = "connector list"
    source = CONNECTORS
    actions = (
        opens("connectors.settings", "Settings", "connector-settings", "enter"),
        changes("connectors.restart", "Restart", ("connector", "restart"), _to_restart, "ctrl+r"),
        changes("connectors.pause", "Pause", ("connector", "pause"), names("connectors"), "Z"),
        changes("connectors.resume", "Resume", ("connector", "resume"), names("connectors"), "U"),
        changes("connectors.stop", "Stop", ("connector", "stop"), names("connectors"), "x"),
        changes("connectors.set", "Edit", ("connector", "set"), _to_edit, "e", ONE),
        changes("connectors.apply", "Apply file", ("connector", "apply"), key="n", takes=NOTHING),
        changes("connectors.delete", "Delete", ("connector", "delete"), names("connectors"), "ctrl+d"),
    )

    def columns(self) -> Sequence[TableColumn]:
        """The cause and the tasks are too long for columns, and are in the detail pane."""
        columns = [column for column in LISTED.columns if not column.prose]
        return all_listed(columns, {"STATE": lambda item: _role(state_text(item))})

    def faulty(self, item: Item) -> bool:
        return bool(item["failed"])

    def summary(self) -> Sequence[Line]:
        failed = [item for item in self.items() if item["failed"]]
        if not failed:
            return ()
        hint = "; select one and press ctrl+r to restart failed tasks"
        return [[(f"{counted(len(failed), 'connector')} with failures", ALERT), (hint, MUTED)]]

    def detail(self, item: Item, width: int) -> Detail:
        return Detail(item["name"], instance_lines(item, width))

    def notice(self) -> str:
        empty = "there are no connectors; press n to apply a connector file"
        return self.store.fact(CONNECTORS.name, "lacking") or empty


VIEW = ConnectorsView
