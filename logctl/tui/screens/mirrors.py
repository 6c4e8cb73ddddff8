"""The mirrors that copy to the cluster, with the figures that their instances last reported."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.admin.listings.units import rate_count_text, time_text
from logctl.common.advice import Command
from logctl.services.mirror.admin.listing import MIRRORS
from logctl.tui.control.actions import ONE, Action, Dashboard, changes, opens
from logctl.tui.data.collect import Item
from logctl.tui.read_view import ReadView
from logctl.tui.view import Detail, field_lines
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import wrapped

STATE_ROLES: Final = {"running": GOOD, "current": GOOD, "behind": "", "stopped": ALERT, "failed-over": MUTED}
"""Every other state is a warning."""


def _named(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"mirror": items[0]["name"]}


def _to_fail_over(items: Sequence[Item]) -> Mapping[str, Any]:
    """The operator names what is left behind: the form shows the field, and fills in nothing."""
    return {**_named(items), **({"leave": None} if items[0].get("undecided") else {})}


def _copy_verify(dashboard: Dashboard, items: Sequence[Item]) -> None:
    """A verification reads every record, and is left to the shell."""
    dashboard.copy(Command(t"mirror verify {items[0]['name']}").line)


class MirrorsView(ReadView):
    name = "mirrors"
    title = "Mirrors"
    read = "mirror list"
    interval_s = 3.0
    actions = (
        opens("mirrors.partitions", "Partitions", "mirror-partitions", "enter"),
        opens("mirrors.groups", "Groups", "mirror-groups", "l"),
        opens("mirrors.account", "Account", "mirror-account", "I"),
        changes("mirrors.failover", "Fail over", ("mirror", "failover"), _to_fail_over, "F", ONE),
        Action("mirrors.verify", "Copy verify command", _copy_verify, "", ONE),
        changes("mirrors.delete", "Delete", ("mirror", "delete"), _named, "ctrl+d", ONE),
    )

    def columns(self) -> Sequence[TableColumn]:
        """The problems are too long for a column, and are in the detail pane."""
        styles = {
            "STATE": lambda item: STATE_ROLES.get(item["state"], WARNING),
            "STOPPED": lambda item: ALERT if item["stopped"] else "",
            "LEFT-BEHIND": lambda item: ALERT if item.get("left_behind") else "",
        }
        return all_listed([column for column in MIRRORS.columns if not column.prose], styles)

    def faulty(self, item: Item) -> bool:
        return bool(item["stopped"] or item["problems"] or item.get("left_behind") or item["state"] not in STATE_ROLES)

    def detail(self, item: Item, width: int) -> Detail:
        problems = [line for problem in item["problems"] for line in wrapped([(problem, WARNING)], width)]
        fields = {
            "source": item["source"],
            "source cluster id": item["source_cluster_id"],
            "reverses mirror": item["reverses"],
            "copy rate": None if item["records_per_s"] is None else rate_count_text(item["records_per_s"]),
            "last report": time_text(item["reported_ms"]),
            "failed over": time_text(item["failed_over_ms"]),
        }
        figures = field_lines([(label, text) for label, text in fields.items() if text], width)
        account = [
            line for text in (item.get("account") or "").splitlines() for line in wrapped([(text.strip(), "")], width)
        ]
        parts = (account, figures) if item.get("left_behind") else (figures, account)
        return Detail(item["name"], [*problems, *parts[0], *parts[1]])

    def notice(self) -> str:
        return "no mirror copies to this cluster; start a mirror with `logctl mirror run`"


VIEW = MirrorsView
