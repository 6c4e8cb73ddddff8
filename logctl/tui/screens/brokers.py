"""Brokers and controllers: state, leaders, replicas and disks."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, duration, plain, size
from logctl.admin.nodes.listing import LISTED
from logctl.tui.control.actions import ONE, Action, Dashboard, changes, opens
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import reasons
from logctl.tui.screens.partitions import OF_BROKER
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import ALERT, GOOD, WARNING, TableColumn, figure, listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_SKEWED: Final = 0.2
"""A broker that leads so much more or less than its share is marked."""
_FULL: Final = 0.1
"""So is one with less than this share of a volume free."""
_BEHIND_MS: Final = 10_000
"""A node that lacks metadata of so long is marked: a controller without a broker cannot be fenced."""


def _brokers(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.nodes.listing import described
    from logctl.admin.nodes.nodes import list_nodes

    found = list_nodes(session.cluster, session.deadline, brief=True)
    items = [dict(described(node)) for node in found.found]
    return ReadItems([{**item, "state": _state(item)} for item in items], reasons(found.failures))


def _load(session: Session, visible: Sequence[str]) -> ReadItems:
    """Leaders and replicas of each broker. A broker that has replicas and that the cluster does not list is missing."""
    from collections import Counter

    leaders: Counter[int] = Counter()
    replicas: Counter[int] = Counter()
    metadata = session.cluster.refresh(session.deadline, None)
    for topic in metadata.topics:
        for one in topic.partitions:
            leaders[one.leader_id] += 1
            replicas.update(one.replica_nodes)
    del leaders[-1]
    share = sum(leaders.values()) / max(1, len(metadata.brokers))
    items = [
        {
            "name": f"node-{broker}",
            "id": broker,
            "leaders": leaders[broker],
            "replicas": replicas[broker],
            "leaders_too_many": leaders[broker] - share,
            "leader_skew": leaders[broker] / share - 1 if share else None,
        }
        for broker in sorted({*metadata.brokers, *replicas})
    ]
    return ReadItems(items)


def _volumes(session: Session, visible: Sequence[str]) -> ReadItems:
    """Free space of the volumes, without the replicas: a small answer."""
    from logctl.admin.topics.logdirs import describe_log_dirs

    found = describe_log_dirs(session.cluster, session.deadline, topics={})
    free: dict[int, list[Any]] = {}
    for one in found.found:
        free.setdefault(one.broker, []).append(one)
    items = [
        {
            "name": f"node-{broker}",
            "usable_bytes": min((one.usable_bytes for one in dirs if one.usable_bytes is not None), default=None),
            "used_share": max((one.used_share for one in dirs if one.used_share is not None), default=None),
            "failed_log_dirs": [one.path for one in dirs if one.failure is not None],
        }
        for broker, dirs in free.items()
    ]
    return ReadItems(items, reasons(found.failures))


def _sizes(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.topics.logdirs import describe_log_dirs

    found = describe_log_dirs(session.cluster, session.deadline)
    silent = found.silent()
    sizes: dict[int, int] = {}
    for one in found.found:
        sizes[one.broker] = sizes.get(one.broker, 0) + one.size_bytes
    items = [{"name": f"node-{broker}", "size_bytes": size} for broker, size in sizes.items() if broker not in silent]
    return ReadItems(items, reasons(found.failures))


BROKERS: Final = PolledSource("brokers", 2.0, _brokers)
LOAD: Final = PolledSource("broker load", 10.0, _load)
VOLUMES: Final = PolledSource("broker volumes", 10.0, _volumes)
SIZES: Final = PolledSource("broker sizes", 30.0, _sizes)


def _state(item: Item) -> str:
    if item["fenced"]:
        return "fenced"
    return "behind" if (item["quorum_lag_ms"] or 0) > _BEHIND_MS else "running"


def _skew(item: Item) -> str | None:
    return None if item["leader_skew"] is None else f"{item['leader_skew']:+.0%}"


STATE: Final = plain("STATE", "state")
SKEW: Final = Column("SKEW", _skew, number=True, value=lambda item: item["leader_skew"], spare=USEFUL)
"""How many more or fewer partitions a broker leads than its share."""


def _node(**more: Any) -> Callable[[Sequence[Item]], Mapping[str, Any]]:
    """The arguments of a change of one node."""
    return lambda items: {"node": items[0]["id"], **more}


def _partitions(dashboard: Dashboard, items: Sequence[Item]) -> None:
    dashboard.open("partitions", f"{OF_BROKER}{items[0]['id']}")


class Brokers(ResourceView):
    name = "brokers"
    title = "Brokers"
    actions = (
        Action("brokers.partitions", "Partitions", _partitions, "enter", ONE),
        opens("brokers.logdirs", "Log directories", "logdirs", "L", "id"),
        Action(
            "brokers.configs",
            "Settings",
            lambda dashboard, items: dashboard.open("configs", f"broker {items[0]['id']}"),
            "s",
            ONE,
        ),
        changes("brokers.drain", "Drain", ("node", "drain"), _node(batch=None, throttle=None), "D", ONE),
        changes(
            "brokers.decommission",
            "Decommission",
            ("node", "decommission"),
            _node(drain=True, throttle=None),
            "ctrl+d",
            ONE,
        ),
        changes(
            "brokers.unregister",
            "Unregister a stopped broker",
            ("node", "decommission"),
            _node(),
            "u",
            ONE,
            hint=False,
        ),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (BROKERS, LOAD, VOLUMES, SIZES)

    def items(self) -> Sequence[Item]:
        """With the brokers that have replicas and that the cluster does not list."""
        found = list(self.store.items(BROKERS.name))
        there = {item["name"] for item in found}
        missing = [one for one in self.store.items(LOAD.name) if one["name"] not in there] if found else []
        return [*found, *(_missing(one) for one in missing)]

    def argument_for(self, item: Item) -> str:
        return str(item["id"])

    def columns(self) -> Sequence[TableColumn]:
        columns = {column.title: column for column in LISTED.columns}
        by_load = [figure(columns[title], self.store, LOAD.name) for title in ("LEADERS", "REPLICAS")]
        skew = figure(SKEW, self.store, LOAD.name, lambda item: WARNING if _is_skewed(item) else "")
        free = figure(size("FREE", "usable_bytes"), self.store, VOLUMES.name, _volume_style)
        return [
            listed(columns["NODE"]),
            listed(STATE, lambda item: GOOD if item["state"] == "running" else ALERT),
            listed(columns["CONTROLLER"]),
            *by_load,
            skew,
            figure(columns["SIZE"], self.store, SIZES.name),
            free,
            listed(columns["ADDRESS"]._replace(spare=USEFUL)),
            listed(columns["RACK"]),
            listed(columns["ROLES"]._replace(spare=DETAIL)),
            listed(duration("METADATA-LAG", "quorum_lag_ms", wide=True)),
        ]

    def faulty(self, item: Item) -> bool:
        volume = self.store.item(VOLUMES.name, item["name"])
        return item["state"] != "running" or bool(volume and _volume_style(volume))

    def command(self) -> str:
        return "logctl node list"


def _missing(load: Mapping[str, Any]) -> dict[str, Any]:
    unknown = dict.fromkeys(("host", "port", "rack", "controller", "fenced", "quorum_lag_ms"))
    return {**unknown, "name": load["name"], "id": load["id"], "roles": ["broker"], "state": "missing"}


def _is_skewed(item: Item) -> bool:
    return abs(item["leader_skew"] or 0) > _SKEWED and abs(item["leaders_too_many"]) > 1


def _volume_style(item: Item) -> str:
    if item["failed_log_dirs"]:
        return ALERT
    return WARNING if item["used_share"] is not None and item["used_share"] > 1 - _FULL else ""


VIEW = Brokers
