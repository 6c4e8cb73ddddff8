"""Tiered topics with their local and remote bytes, their backlog and their errors."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.admin.tier.listing import PARTITION_COLUMNS, TIERS
from logctl.tui.control.actions import Action, changes, opens
from logctl.tui.data.collect import Item
from logctl.tui.read_view import ReadView
from logctl.tui.view import Detail
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import wrapped

TIER_ROLES: Final = {"ok": GOOD, "failing": ALERT, "no leader": ALERT, "stopped": WARNING}
_ERRORS_SHOWN: Final = 3


def _topics(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"topics": list(dict.fromkeys(item["topic"] for item in items))}


def _to_edit(items: Sequence[Item]) -> Mapping[str, Any]:
    """An empty field leaves its limit as it is."""
    return {**_topics(items), **dict.fromkeys(("local_retention", "local_size", "retention", "retention_size"))}


class TiersView(ReadView):
    name = "tiers"
    title = "Tiered topics"
    read = "tier status"
    interval_s = 3.0
    actions = (
        opens("tiers.partitions", "Partitions", "tiers", "enter"),
        opens("tiers.messages", "Records", "messages", "m"),
        opens("tiers.configs", "Settings", "configs", "s"),
        changes("tiers.enable", "Tier a topic", ("tier", "enable"), key="n", takes=0),
        changes("tiers.edit", "Edit retention", ("tier", "enable"), _to_edit, "e"),
        changes("tiers.disable", "Disable", ("tier", "disable"), _topics, "ctrl+d"),
    )

    def arguments(self) -> Mapping[str, Any]:
        return {"topics": (self.argument,), "partitions": True} if self.argument else {}

    def actions_for(self, item: Item | None) -> Sequence[Action]:
        return self.actions[1:] if self.argument else self.actions

    def argument_for(self, item: Item) -> str:
        return str(item["topic"])

    def columns(self) -> Sequence[TableColumn]:
        """The errors are too long for a column, and are in the detail pane."""
        columns = [column for column in (PARTITION_COLUMNS if self.argument else TIERS.columns) if not column.prose]
        return all_listed(columns, {"STATE": lambda item: TIER_ROLES.get(item["state"], "")})

    def faulty(self, item: Item) -> bool:
        return TIER_ROLES.get(item["state"]) == ALERT

    def detail(self, item: Item, width: int) -> Detail:
        by_task = {(error["broker"], error["task"]): error for error in reversed(item["errors"])}
        lines = []
        for (broker, task), error in sorted(by_task.items())[:_ERRORS_SHOWN]:
            lines += wrapped([(f"{task} on broker {broker}: {error['message']}", ALERT)], width)
            lines += wrapped([(error["hint"], MUTED)], width) if error["hint"] else []
        figures = super().detail(item, width)
        return Detail(item["name"], [*lines, *(figures.lines if figures else ())])

    def notice(self) -> str:
        return "no topic uses tiered storage; press n to enable it for a topic"


VIEW = TiersView
