"""Log directories: all of them, or those of a broker."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from logctl.admin.topics.logdir_listing import LISTED
from logctl.common.errors import UsageError
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.data.collect import Item
from logctl.tui.data.sources import read_source
from logctl.tui.data.store import ReadingStore
from logctl.tui.read_view import ReadView
from logctl.tui.screens.partitions import OF_BROKER
from logctl.tui.view import Detail
from logctl.tui.widgets.columns import ALERT, ESSENTIAL, WARNING, TableColumn, all_listed


def _partitions(dashboard: Dashboard, items: Sequence[Item]) -> None:
    dashboard.open("partitions", f"{OF_BROKER}{items[0]['broker']}")


class LogDirs(ReadView):
    name = "logdirs"
    title = "Log directories"
    read = "logdir list"
    actions = (Action("logdirs.partitions", "Show the broker's partitions", _partitions, "enter", ONE),)

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        if argument and not argument.isdecimal():
            raise UsageError(f"{argument!r} is not the id of a broker")
        self.source = read_source(f"log directories {argument}".rstrip(), 15.0, self.read, **self.arguments())

    def arguments(self) -> Mapping[str, Any]:
        return {"broker": self.argument or None}

    def columns(self) -> Sequence[TableColumn]:
        columns = [column._replace(spare=ESSENTIAL) if column.title == "STATE" else column for column in LISTED.columns]
        return all_listed(columns, {"STATE": _style})

    def detail(self, item: Item, width: int) -> Detail | None:
        fields = super().detail(item, width)
        return fields and fields._replace(title=f"Log directory of broker {item['broker']}")

    def faulty(self, item: Item) -> bool:
        return bool(item["error"] or item.get("full") or item.get("slow_flush_ms"))


def _style(item: Item) -> str:
    if item["error"] or item.get("full"):
        return ALERT
    return WARNING if item["cordoned"] or item.get("slow_flush_ms") else ""


VIEW = LogDirs
