"""Running reassignments with their progress, and throttles that are left when nothing moves."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.listings.columns import DETAIL
from logctl.admin.listings.units import duration_text, rate_text, size_text
from logctl.admin.listings.wording import counted
from logctl.admin.moves.grid import GridMove, copied_share
from logctl.admin.moves.move_listing import MOVE_COLUMNS
from logctl.tui.control.actions import NOTHING, changes, names, opens
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import kept
from logctl.tui.dialogs.preview_text import grid_lines
from logctl.tui.screens.jobs import JOB_PAGES
from logctl.tui.view import Detail, Page, ResourceView
from logctl.tui.widgets.columns import ACCENT, ALERT, MUTED, STRONG, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import Line, bar, bar_spans, bar_text

_BAR_CELLS: Final = 10
_GRID_ROWS: Final = 20
_TOTAL_BAR_CELLS: Final = 24


def _moves(session: Session, visible: Sequence[str]) -> ReadItems:
    """The moving partitions; the totals of `reassign status` are the facts."""
    from logctl.admin.moves.status import ReassignmentWatch

    progress = kept(session, MOVES.name, ReassignmentWatch).look(session.cluster, session.deadline)
    if progress is None:
        return ReadItems(())
    totals = {name: value for name, value in progress.items() if not isinstance(value, list)}
    moves: list[Item] = []
    for move in progress["moves"]:
        leader = session.cluster.leaders.get((move["topic"], move["partition"]))
        moves.append({**move, "leader": None if leader is None else leader.node_id})
    return ReadItems(moves, facts=totals)


def _throttles(session: Session, visible: Sequence[str]) -> ReadItems:
    """The rates on brokers; without one, replicas that are named on topics are not throttled."""
    from logctl.admin.moves.throttles import replication_throttles

    session.cluster.refresh(session.deadline)
    found = replication_throttles(session.cluster, (), session.deadline)
    throttled = {**{f"broker {broker}": rates for broker, rates in found.brokers.items()}, "all": found.every_broker}
    return ReadItems([{"name": name, "rates": dict(rates)} for name, rates in throttled.items() if rates])


MOVES: Final = PolledSource("reassignments", 2.0, _moves)
THROTTLES: Final = PolledSource("replication throttles", 10.0, _throttles)


class Reassignments(ResourceView):
    name = "reassignments"
    title = "Reassignments"
    leads_menu = True
    actions = (
        opens("reassignments.partitions", "Partitions of the topic", "partitions", "enter", "topic"),
        changes("reassignments.cancel", "Cancel", ("reassign", "cancel"), names("partitions"), "ctrl+d"),
        changes("reassignments.move", "Move topics", ("reassign", "execute"), lambda _: {"topic": None}, "M", NOTHING),
        changes("reassignments.new", "Move partitions", ("reassign", "move"), key="n", takes=NOTHING),
        changes("reassignments.execute", "Drain or balance", ("reassign", "execute"), key="b", takes=NOTHING),
        changes("reassignments.throttle", "Change the throttle", ("reassign", "throttle set"), key="L", takes=NOTHING),
        changes(
            "reassignments.rollback",
            "Roll back",
            ("reassign", "rollback"),
            lambda items: {"reassignment": "last"},
            "B",
            NOTHING,
        ),
        changes(
            "reassignments.unthrottle",
            "Remove throttles",
            ("reassign", "throttle clear"),
            lambda items: {"everything": True},
            "ctrl+t",
            NOTHING,
        ),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (MOVES, THROTTLES)

    def columns(self) -> Sequence[TableColumn]:
        listed = all_listed(MOVE_COLUMNS, {"RATE": _rate_style, "STUCK": _rate_style})
        columns = [column._replace(text=_rate) if column.title == "RATE" else column for column in listed]
        done = TableColumn(
            "DONE", _bar, _share, spare=DETAIL, style=_bar_style, spans=bar_spans, least=_BAR_CELLS, unit="share"
        )
        return [*columns[:3], done, *columns[3:]]

    def summary(self) -> Sequence[Line]:
        totals = self.store.value(MOVES.name).facts
        if not totals.get("partitions"):
            return ()
        copied, total, stuck = totals["copied_bytes"], totals["total_bytes"], totals["stuck"]
        share = copied / total if total else totals["arrived"] / totals["partitions"]
        count = f"{totals['arrived']:,} of {counted(totals['partitions'], 'partition')}"
        left = "" if totals["left_ms"] is None else f", about {duration_text(totals['left_ms'])} left"
        rate, throttle = totals["bytes_per_second"], totals["throttle_bytes_per_second"]
        sizes = f"{size_text(copied)} of {size_text(total)}{'' if rate is None else f' at {rate_text(rate)}'}"
        limit = ", not throttled" if throttle is None else f", throttled to {rate_text(throttle)} per broker"
        return [
            [
                *bar(share, _TOTAL_BAR_CELLS, WARNING if stuck else ACCENT),
                (f" {int(share * 100)}%  ", STRONG),
                (count + left, ""),
            ],
            [(f"replica data: {sizes}{limit}", MUTED)],
            *([[(f"stuck: {stuck}", ALERT)]] if stuck else []),
        ]

    def pages(self) -> Sequence[Page]:
        return JOB_PAGES

    def detail(self, item: Item, width: int) -> Detail | None:
        """Return the grid of the topic's moving partitions. Recordings of earlier releases lack their replicas."""
        if "replicas_after" not in item:
            return None
        rows = {
            (row["topic"], row["partition"]): row
            for row in self.store.items(MOVES.name)
            if row["topic"] == item["topic"]
        }
        moves = [
            GridMove(place, tuple(row["replicas_before"]), tuple(row["replicas_after"])) for place, row in rows.items()
        ]
        copied = {place: copied_share(row["copied_bytes"], row["total_bytes"]) for place, row in rows.items()}
        leaders = {place: row.get("leader") for place, row in rows.items()}
        return Detail(item["topic"], grid_lines(moves, width, _GRID_ROWS, copied, leaders))

    def faulty(self, item: Item) -> bool:
        return bool(_rate_style(item))

    def notice(self) -> str:
        if self.store.items(THROTTLES.name):
            return "nothing is moving; a throttle is still set: press ctrl+t to remove it"
        return "no partition is being moved; press M to move topics, n for partitions, b to balance or drain"

    def command(self) -> str:
        return "logctl reassign status"


def _share(item: Item) -> float | None:
    return item["copied_bytes"] / item["total_bytes"] if item["total_bytes"] else None


def _bar(item: Item) -> str:
    share = _share(item)
    return "-" if share is None else bar_text(share, _BAR_CELLS)


def _bar_style(item: Item) -> str:
    return _rate_style(item) or ACCENT


def _rate(item: Item) -> str:
    """Partitions take turns under a throttle, and have no rate of their own until their turn comes."""
    is_waiting = item["bytes_per_second"] == 0 and item["throttle_bytes_per_second"] and not item.get("stuck")
    return "waiting" if is_waiting else rate_text(item["bytes_per_second"])


def _rate_style(item: Item) -> str:
    return WARNING if item.get("stuck") else ""


VIEW = Reassignments
