"""The members of a group, with the partitions that each reads."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from logctl.admin.groups.listing import MEMBERS, with_tasks
from logctl.tui.charts.drawing import ChartSet
from logctl.tui.charts.pasts import group_charts
from logctl.tui.control.actions import changes, opens
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.past import group_past
from logctl.tui.data.sources import CHANGES, read_rows
from logctl.tui.read_view import ReadView
from logctl.tui.screens.groups import group_pages
from logctl.tui.view import Page
from logctl.tui.widgets.columns import TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.store import ReadingStore


def _remove(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"group": items[0]["group"], "members": [item["member"] for item in items]}


class MembersView(ReadView):
    name = "members"
    title = "Members of"
    needs = "group"
    read = "group members"
    has_charts = True
    actions = (
        opens("members.lag", "Lag of the group", "lag", "l", "group"),
        changes("members.remove", "Remove", ("group", "remove-members"), _remove, "ctrl+d"),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        self.source = PolledSource(f"members of {argument}", 3.0, self._read)

    def arguments(self) -> Mapping[str, Any]:
        return {"groups": [self.argument]}

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        """A group's name may look like a pattern, and match other groups too."""
        found = read_rows(session, self.read, **self.arguments())
        return ReadItems([member for member in found.items if member["group"] == self.argument], found.errors)

    def columns(self) -> Sequence[TableColumn]:
        columns = [column for column in MEMBERS.columns if column.title != "GROUP"]
        return all_listed(with_tasks(columns) if self.layout_key() else columns)

    def layout_key(self) -> bool:
        """Whether the members are those of a streams group."""
        return any(member.get("tasks") for member in self.items())

    def pages(self) -> Sequence[Page]:
        return group_pages(self.argument)

    def charts(self, item: Item) -> ChartSet:
        return group_charts(self.store, self.argument, "Lag of the group")

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        return group_past(self.store, self.argument), CHANGES

    def notice(self) -> str:
        return "the group has no members"


VIEW = MembersView
