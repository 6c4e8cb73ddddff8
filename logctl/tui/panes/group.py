"""The tables in the pane of a group: its lag by partition and by member."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from heapq import nlargest
from typing import TYPE_CHECKING, Final

from logctl.admin.groups.share_listing import FIGURE_COLUMNS, figure_texts
from logctl.admin.listings.columns import Column, count, plain
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.store import ReadingStore
from logctl.tui.view import PaneTable
from logctl.tui.widgets.columns import TableColumn, listed
from logctl.tui.widgets.figure_columns import bar_column
from logctl.tui.widgets.verdicts import behind_style, lag_state, verdict_style

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


_ROWS: Final = 12
_BAR_CELLS: Final = 12
_UNASSIGNED: Final = "(no member)"


def lag_shares(group: str) -> PolledSource:
    """Return the source of a group's lag by member. The offsets of the same moment are the fact `partitions`."""
    return PolledSource(f"lag by member of {group}", 5.0, partial(_read_shares, group))


def _read_shares(group: str, session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.groups.groups import GroupSelection
    from logctl.admin.groups.lag_figures import AgePrecision
    from logctl.admin.groups.lag_reading import lag_of_groups

    found = lag_of_groups(
        session.cluster, GroupSelection((group,)), session.deadline, times=AgePrecision.NONE, without_markers=True
    )
    lag = next((lag for lag in found.groups if lag.group.name == group), None)
    if lag is None or not lag.group.members or any(row.is_shared for row in lag.partitions):
        return ReadItems(())
    members = {member.member_id: member for member in lag.group.members}
    lags: dict[str, list[int | None]] = {name: [] for name in members}
    for row in lag.partitions:
        lags.setdefault(row.member.member_id if row.member else _UNASSIGNED, []).append(row.lag)
    items: list[Item] = [
        {
            "name": name,
            "client": (members[name].instance_id or members[name].client_id) if name in members else name,
            "host": members[name].host.lstrip("/") if name in members else None,
            "partitions": len(owned),
            "lag": None if set(owned) == {None} else sum(filter(None, owned)),
        }
        for name, owned in lags.items()
    ]
    offsets = {
        f"{row.topic}:{row.partition}": {
            "topic": row.topic,
            "partition": row.partition,
            "committed": row.committed,
            "lag": row.lag,
            "client_id": row.member.client_id if row.member else None,
        }
        for row in lag.partitions
    }
    return ReadItems(sorted(items, key=lambda member: -(member["lag"] or 0)), facts={"partitions": offsets})


def lag_tables(store: ReadingStore, group: Item) -> Sequence[PaneTable]:
    """Return the worst partitions of a row of the lag, and the members if their figures are current."""
    source = lag_shares(group["name"])
    shares = ReadItems(()) if store.is_stale(source) else store.value(source.name)
    offsets = shares.facts.get("partitions", {})
    partitions = [{**row, **offsets.get(_place(row), {})} for row in group["partitions"]]
    if len(partitions) == 1 and offsets:  # one partition of a group that keeps up stands for all
        largest = nlargest(_ROWS, offsets.values(), key=lambda row: row["lag"] or 0)
        partitions = [{**partitions[0], **row} for row in largest]
    of_partitions = [
        listed(Column("PARTITION", _place)),
        listed(count("COMMITTED", "committed", spare=3)),
        listed(count("LAG", "lag"), behind_style),
        *(listed(column._replace(spare=2)) for column in FIGURE_COLUMNS[:2] if any(map(figure_texts, partitions))),
        _lag_bar(partitions)._replace(style=verdict_style),
        listed(Column("VERDICT", lag_state), verdict_style),
        listed(plain("CLIENT-ID", "client_id", spare=2)),
    ]
    of_members = [
        listed(plain("MEMBER", "client")),
        listed(plain("HOST", "host", spare=3)),
        listed(count("PARTITIONS", "partitions", spare=2)),
        listed(count("LAG", "lag")),
        _lag_bar(shares.items),
    ]
    return PaneTable(of_partitions, partitions, group["partition_count"]), PaneTable(of_members, shares.items)


def _place(partition: Item) -> str:
    return f"{partition['topic']}:{partition['partition']}"


def _lag_bar(rows: Sequence[Item]) -> TableColumn:
    largest = max([1, *(row["lag"] or 0 for row in rows)])
    return bar_column("", lambda row: (row["lag"] or 0) / largest, lambda row: "", _BAR_CELLS, spare=1)
