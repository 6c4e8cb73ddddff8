"""The members of a group, with the partitions that each reads."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from logctl.admin.groups.listing import MEMBERS
from logctl.tui.control.actions import changes, opens
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import reasons
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.store import ReadingStore


def _remove(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"group": items[0]["group"], "members": [item["member"] for item in items]}


class MembersView(ResourceView):
    name = "members"
    title = "Members of"
    needs = "group"
    actions = (
        opens("members.lag", "Lag of the group", "lag", "l", "group"),
        changes("members.remove", "Remove", ("group", "remove-members"), _remove, "ctrl+d"),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        self._source = PolledSource(f"members of {argument}", 3.0, self._read)

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        from logctl.admin.groups.groups import GroupSelection, describe_groups
        from logctl.admin.groups.listing import member_item
        from logctl.client.coordinators import Coordinators

        found = describe_groups(Coordinators(session.cluster), GroupSelection((self.argument,)), session.deadline)
        items = [
            {"name": member.member_id, "group": group.name, **member_item(member)}
            for group in found.groups
            if group.name == self.argument
            for member in group.members
        ]
        return ReadItems(items, reasons(found.failures))

    def sources(self) -> Sequence[PolledSource]:
        return (self._source,)

    def columns(self) -> Sequence[TableColumn]:
        return all_listed([column for column in MEMBERS.columns if column.title != "GROUP"])

    def notice(self) -> str:
        return "the group has no members"

    def command(self) -> str:
        return shlex.join(["logctl", "group", "members", self.argument])


VIEW = MembersView
