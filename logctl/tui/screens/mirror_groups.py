"""The consumer groups that a mirror moves, with their offsets on both clusters."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any

from logctl.admin.listings.columns import plain
from logctl.services.mirror.admin.listing import MIRROR_GROUPS
from logctl.tui.control.actions import opens
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import poller, reasons
from logctl.tui.screens.mirror_partitions import MirrorPage
from logctl.tui.widgets.columns import GOOD, WARNING, TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


class MirrorGroupsView(MirrorPage):
    name = "mirror-groups"
    title = "Groups of mirror"
    read = "mirror groups"
    interval_s = 10.0
    actions = (opens("mirror-groups.lag", "Lag on target cluster", "lag", "enter", of="group"),)

    def arguments(self) -> Mapping[str, Any]:
        return {"mirror": self.argument}

    @cached_property
    def source(self) -> PolledSource:
        return PolledSource(f"{self.name} {self.argument}", self.interval_s, self._read)

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        """The listing names each row by its group, and a table needs a name for each row."""
        view = poller(self.read, **self.arguments())(session)
        rows = [{**row, "group": row["name"], "name": "{name} {topic}-{partition}".format(**row)} for row in view.items]
        return ReadItems(rows, reasons(view.errors))

    def columns(self) -> Sequence[TableColumn]:
        columns = [column for column in MIRROR_GROUPS.columns if column.title not in ("GROUP", "MIRROR")]
        styles = {"VERDICT": lambda item: WARNING if self.faulty(item) else GOOD}
        return all_listed([plain("GROUP", "group"), *columns], styles)

    def faulty(self, item: Item) -> bool:
        return bool(item["verdict"] != "in_sync")

    def notice(self) -> str:
        return f"no consumer group has committed offsets in the topics of mirror {self.argument}"


VIEW = MirrorGroupsView
