"""Groups: their names first, then how far behind each is and whether it keeps up."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.groups.lag_listing import SUMMARY
from logctl.admin.groups.listing import LISTED
from logctl.tui.control.actions import ONE, changes, names, opens
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import LAG, kept, read_rows
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, figure, listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

VERDICT_STYLES: Final[Mapping[str | None, str]] = {
    "stopped": ALERT, "stalled": ALERT, "rewinding": WARNING, "warning": WARNING, "ok": GOOD, None: MUTED,
}  # fmt: skip

TARGETS: Final = ("to_earliest", "to_latest", "to_datetime", "shift_by")
"""Where a group is reset to most often; the form begins with these."""


def verdict_style(item: Item) -> str:
    """Of the verdict on a group or a partition."""
    return VERDICT_STYLES[item["verdict"]]


def behind_style(item: Item) -> str:
    """Of the lag of a group or a partition that does not keep up."""
    style = verdict_style(item)
    return style if style in (ALERT, WARNING) else ""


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
                str(coordinator), f"the group's coordinator, broker {coordinator}, is not in the cluster"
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
    sorted_by = ("LAG", True)
    actions = (
        opens("groups.lag", "Partitions", "lag", "enter"),
        opens("groups.members", "Members", "members", "m"),
        changes("groups.reset", "Reset offsets", ("group", "reset"), _reset, "R"),
        changes("groups.delete", "Delete", ("group", "delete"), names("groups"), "ctrl+d"),
        changes(
            "groups.remove-members",
            "Remove members",
            ("group", "remove-members"),
            lambda items: {"group": items[0]["name"], "everyone": True},
            "x",
            ONE,
        ),
        changes(
            "groups.delete-offsets",
            "Delete offsets",
            ("group", "delete-offsets"),
            lambda items: {"group": items[0]["name"], "topic": None},
            "f",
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

        return [
            listed(of_group["NAME"]),
            listed(of_group["TYPE"]._replace(wide=True, spare=5)),
            listed(of_group["STATE"]._replace(spare=3)),
            lag("MEMBERS", 7),
            lag("LAG", 0, behind_style),
            lag("TIME-LAG", 2, behind_style),
            lag("READS", 8),
            lag("WRITES", 8),
            lag("CATCH-UP", 6),
            lag("VERDICT", 1, verdict_style),
            self._reason(lag("REASON", 4)),
            lag("PARTITIONS", 5, wide=True),
            lag("NO-OFFSET", 5, wide=True),
            lag("UNCOMMITTED-LAG", 6, wide=True),
            listed(of_group["COORDINATOR"]._replace(spare=6)),
        ]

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

    def command(self) -> str:
        return "logctl group lag --summary"


VIEW = GroupsView
