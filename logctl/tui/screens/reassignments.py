"""Running reassignments with their progress, and throttles that are left when nothing moves."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary

from logctl.admin.moves.move_listing import LISTED
from logctl.tui.control.actions import NOTHING, changes, opens
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import poller
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import WARNING, TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.admin.catalogue.read_registry import Poll
    from logctl.admin.contexts.session import Session
    from logctl.client.routing import Cluster

_monitors: WeakKeyDictionary[Cluster, Poll] = WeakKeyDictionary()
"""Of each connection: rates are found by comparing looks."""


def _moves(session: Session, visible: Sequence[str]) -> ReadItems:
    view = _monitors.setdefault(session.cluster, poller("partition moves"))(session)
    return ReadItems(list(view.items))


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
    actions = (
        opens("reassignments.partitions", "Partitions of the topic", "partitions", "enter", "topic"),
        changes(
            "reassignments.cancel",
            "Cancel",
            ("reassign", "cancel"),
            lambda items: {"partitions": [item["name"] for item in items]},
            "ctrl+d",
        ),
        changes("reassignments.move", "Move partitions", ("partition", "move"), key="n", takes=NOTHING),
        changes("reassignments.execute", "Drain or balance", ("reassign", "execute"), key="b", takes=NOTHING),
        changes("reassignments.throttle", "Change the throttle", ("reassign", "throttle set"), key="t", takes=NOTHING),
        changes("reassignments.rollback", "Roll back", ("reassign", "rollback"), key="B", takes=NOTHING),
        changes(
            "reassignments.unthrottle",
            "Remove throttles",
            ("reassign", "throttle clear"),
            lambda items: {"everything": True},
            "T",
            NOTHING,
        ),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (MOVES, THROTTLES)

    def columns(self) -> Sequence[TableColumn]:
        return all_listed(LISTED.columns, {"RATE": _rate_style})

    def faulty(self, item: Item) -> bool:
        return bool(_rate_style(item))

    def notice(self) -> str:
        if self.store.items(THROTTLES.name):
            return "no moves are running, but a throttle is left: T removes it"
        return "no partition is being moved"

    def command(self) -> str:
        return "logctl reassign status"


def _rate_style(item: Item) -> str:
    return WARNING if item.get("stuck") else ""


VIEW = Reassignments
