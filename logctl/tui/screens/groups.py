"""Groups: their names first, then how far behind each is and whether it keeps up."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.groups.listing import LISTED
from logctl.admin.groups.share_listing import FIGURE_COLUMNS
from logctl.admin.lag.listing import SUMMARY
from logctl.admin.listings.columns import Column
from logctl.admin.listings.wording import counted
from logctl.common.errors import UsageError
from logctl.common.system import shell_words
from logctl.tui.charts.drawing import ChartSet
from logctl.tui.charts.pasts import group_charts
from logctl.tui.charts.sparklines import lag_trend_column
from logctl.tui.control.actions import ONE, Action, Dashboard, changes, names, opens
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.past import group_past, lag_pasts
from logctl.tui.data.sources import CHANGES, LAG, kept, read_rows
from logctl.tui.panes.group import lag_shares, lag_tables
from logctl.tui.view import Detail, Page, ResourceView
from logctl.tui.widgets.columns import ALERT, ESSENTIAL, MUTED, TableColumn, figure, listed
from logctl.tui.widgets.styled import wrapped
from logctl.tui.widgets.verdicts import behind_style, group_rank, lag_state, verdict_lines, verdict_style

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

TARGETS: Final = ("to_earliest", "to_latest", "to_datetime", "shift_by")
"""Where a group is reset to most often; the form begins with these."""


def group_pages(group: str) -> Sequence[Page]:
    return Page("Partitions", "lag", group), Page("Members", "members", group)


def next_record(partition: Item) -> tuple[str, str]:
    """The view and argument that show the record at a partition's committed offset."""
    offset = "" if partition["committed"] is None else f"@{partition['committed']}"
    return "messages", f"{partition['topic']}:{partition['partition']}{offset}"


def _open_stuck_record(dashboard: Dashboard, items: Sequence[Item]) -> None:
    group = dashboard.store.item(LAG.name, items[0]["name"])
    if group is None or not group["partitions"]:
        raise UsageError(f"no committed offset of group {items[0]['name']} is known: there is no next record to show")
    dashboard.open(*next_record(group["partitions"][0]))


STUCK_RECORD: Final = Action("groups.record", "Next record", _open_stuck_record, "m", ONE)


def _read(session: Session, visible: Sequence[str]) -> ReadItems:
    """The names. A group whose coordinator does not answer is kept as it was seen last, with the reason."""
    found = read_rows(session, "group list")
    silent = {name.removeprefix("broker "): message for name, message in found.errors.items()}
    items: dict[str, Item] = {group["name"]: {**group, "trouble": ""} for group in found.items}
    seen: dict[str, Item] = kept(session, "groups", dict)
    for name, item in seen.items():
        coordinator = item["coordinator"]
        if name not in items and (str(coordinator) in silent or coordinator not in session.cluster.brokers):
            trouble = silent.get(
                str(coordinator), f"the coordinator of group {name}, broker {coordinator}, is not in the cluster"
            )
            items[name] = {**item, "state": None, "trouble": trouble}
    seen.clear()
    seen.update(items)
    return ReadItems([items[name] for name in sorted(items)], found.errors)


_REASON_CELLS: Final = 30

GROUPS: Final = PolledSource("groups", 3.0, _read)


def _reset(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"groups": [item["name"] for item in items], "all_topics": True, **dict.fromkeys(TARGETS)}


class GroupsView(ResourceView):
    name = "groups"
    title = "Groups"
    sorted_by = ("VERDICT", True)
    has_charts = True
    actions = (
        opens("groups.lag", "Partitions", "lag", "enter"),
        STUCK_RECORD,
        changes("groups.reset", "Reset offsets", ("group", "reset"), _reset, "R"),
        opens("groups.members", "Members", "members", "W"),
        changes("groups.delete", "Delete", ("group", "delete"), names("groups"), "ctrl+d"),
        changes(
            "groups.remove-members",
            "Remove members",
            ("group", "remove-members"),
            lambda items: {"group": items[0]["name"], "everyone": True},
            "x",
            ONE,
        ),
        changes("groups.grant", "Grant access", ("acl", "preset consumer"), names("group"), "A", hint=False),
        changes("groups.quota", "Limit its clients", ("quota", "set"), names("group"), "L", ONE, hint=False),
        changes(
            "groups.delete-offsets",
            "Delete offsets",
            ("group", "delete-offsets"),
            lambda items: {"group": items[0]["name"], "topic": None},
            "",
            ONE,
        ),
        changes(
            "groups.clone-offsets",
            "Copy offsets to another group",
            ("group", "clone-offsets"),
            lambda items: {"source": items[0]["name"], "target": None},
            "K",
            ONE,
            hint=False,
        ),
        changes("groups.set", "Edit settings", ("config", "set"), names("group"), hint=False),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (GROUPS, LAG)

    def columns(self) -> Sequence[TableColumn]:
        of_group = {column.title: column for column in LISTED.columns}
        of_lag = {column.title: column for column in SUMMARY}

        def lag(
            title: str, spare: int = 0, style: Callable[[Item], str] = lambda item: "", *, wide: bool = False
        ) -> TableColumn:
            return figure(of_lag[title]._replace(spare=spare, wide=wide), self.store, LAG.name, style)

        verdict = figure(Column("VERDICT", lag_state, spare=ESSENTIAL), self.store, LAG.name, verdict_style)
        return [
            listed(of_group["NAME"]),
            listed(of_group["TYPE"]._replace(wide=True, spare=5)),
            listed(of_group["STATE"]._replace(spare=7)),
            lag("MEMBERS", 3),
            lag("LAG", 0, behind_style),
            lag_trend_column(self.store, self._verdict_style, spare=4),
            lag("TIME-LAG", 2, behind_style),
            lag("READS", 6),
            lag("WRITES", 6),
            lag("CATCH-UP", 5),
            verdict._replace(rank=self._rank),
            self._reason(lag("REASON", 8)),
            lag("PARTITIONS", 5, wide=True),
            lag("NO-OFFSET", 5, wide=True),
            lag("UNCOMMITTED-LAG", 6, wide=True),
            *(lag(column.title, 6, wide=True) for column in FIGURE_COLUMNS),
            listed(of_group["COORDINATOR"]._replace(spare=6)),
        ]

    def _rank(self, item: Item) -> tuple[float, int] | None:
        found = self.store.item(LAG.name, item["name"])
        return None if found is None else group_rank(found)

    def _verdict_style(self, item: Item) -> str:
        found = self.store.item(LAG.name, item["name"])
        return MUTED if found is None else verdict_style(found)

    def detail(self, item: Item, width: int) -> Detail:
        group = self.store.item(LAG.name, item["name"])
        lines = wrapped([(self._trouble(item), ALERT)], width) if self._trouble(item) else []
        if group is None:
            return Detail(item["name"], lines or [[("reading the lag…", MUTED)]])
        kind = f"{group['type']} group, " if group["type"] in ("share", "streams") else ""
        title = f"{item['name']}  {kind}{group['state']}, {counted(group['member_count'], 'member')}"
        lines += verdict_lines(group, width, self.store.shown_command)
        return Detail(title, lines, lag_tables(self.store, group))

    def charts(self, item: Item) -> ChartSet:
        return group_charts(self.store, item["name"])

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        sparklines = [lag_pasts(self.store)] if self.store.items(LAG.name) else []
        return group_past(self.store, item["name"]), lag_shares(item["name"]), CHANGES, *sparklines

    def _reason(self, column: TableColumn) -> TableColumn:
        """The reason of the verdict, or why there is none."""
        return column._replace(
            least=_REASON_CELLS,
            text=lambda item: self._trouble(item) or column.text(item),
            value=lambda item: self._trouble(item) or column.value(item),
            style=lambda item: ALERT if self._trouble(item) else column.style(item),
        )

    def _trouble(self, item: Item) -> str:
        """Why the group could not be read; empty where it was."""
        reason: str = item["trouble"] or self.store.value(LAG.name).errors.get(item["name"], "")
        return reason

    def faulty(self, item: Item) -> bool:
        found = self.store.item(LAG.name, item["name"])
        return bool(self._trouble(item)) or (found is not None and bool(behind_style(found)))

    def notice(self) -> str:
        return "there are no consumer groups, or none that this user may describe"

    def command(self) -> str:
        return shell_words.join(["logctl", "group", "lag", "--summary"])


VIEW = GroupsView
