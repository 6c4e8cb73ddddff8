"""Log directories: all of them, or those of a broker."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from logctl.admin.topics.logdir_listing import LISTED
from logctl.errors import UsageError
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import reasons
from logctl.tui.screens.partitions import OF_BROKER
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import ALERT, WARNING, TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.store import ReadingStore


def _partitions(dashboard: Dashboard, items: Sequence[Item]) -> None:
    dashboard.open("partitions", f"{OF_BROKER}{items[0]['broker']}")


class LogDirs(ResourceView):
    name = "logdirs"
    title = "Log directories"
    actions = (Action("logdirs.partitions", "Partitions of the broker", _partitions, "enter", ONE),)

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        if argument and not argument.isdecimal():
            raise UsageError(f"{argument!r} is not the id of a broker")
        self._source = PolledSource(f"log directories {argument}".rstrip(), 15.0, self._read)

    def sources(self) -> Sequence[PolledSource]:
        return (self._source,)

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        from logctl.admin.topics.logdir_listing import listed
        from logctl.admin.topics.logdirs import describe_log_dirs

        brokers = [int(self.argument)] if self.argument else []
        found = describe_log_dirs(session.cluster, session.deadline, brokers)
        return ReadItems([dict(listed(one)) for one in found.found], reasons(found.failures))

    def columns(self) -> Sequence[TableColumn]:
        return all_listed(LISTED.columns, {"STATE": _style})

    def faulty(self, item: Item) -> bool:
        return bool(item["error"])

    def command(self) -> str:
        return f"logctl logdir list --broker {self.argument}" if self.argument else "logctl logdir list"


def _style(item: Item) -> str:
    return ALERT if item["error"] else WARNING if item["cordoned"] else ""


VIEW = LogDirs
