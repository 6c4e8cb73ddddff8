"""Brokers and controllers: state, leaders, replicas and disks."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, duration, plain, size
from logctl.admin.listings.units import UNKNOWN, count_text, size_text
from logctl.admin.nodes.listing import LISTED, described, listed_build
from logctl.tui.charts.drawing import ChartSet
from logctl.tui.control.actions import NOTHING, ONE, SOME, Action, Dashboard, changes, opens, opens_row
from logctl.tui.data.cluster_state import shown_causes
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import HEALTH, reasons
from logctl.tui.panes.broker import broker_charts, broker_sources, busiest_table, load_fields
from logctl.tui.panes.parts import packed_fields
from logctl.tui.screens.logdirs import LogDirs
from logctl.tui.screens.partitions import OF_BROKER
from logctl.tui.view import Detail, PaneTable, ResourceView
from logctl.tui.widgets.columns import ALERT, ESSENTIAL, GOOD, WARNING, TableColumn, figure, listed
from logctl.tui.widgets.figure_columns import bar_column
from logctl.tui.widgets.rate_columns import broker_figure, broker_rate_columns
from logctl.tui.widgets.styled import wrapped

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_SKEWED: Final = 0.2
"""A broker that holds or leads so much more or less than its share is marked."""
_SKEWED_BYTES: Final = 1 << 20
_FULL_SHARES: Final = ((0.95, ALERT), (0.85, WARNING))
_BEHIND_MS: Final = 10_000
"""A node that lacks metadata of so long is marked: a controller without a broker cannot be fenced."""
_PANE_FIELDS: Final = ("FREE", "REPLICAS", "ADDRESS", "RACK", "ROLES", "BUILD", "METADATA-BEHIND")
"""The columns that a narrow table leaves out."""


def _brokers(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.nodes.nodes import list_nodes

    found = list_nodes(session.cluster, session.deadline, brief=True)
    items = [dict(described(node)) for node in found.found]
    return ReadItems([{**item, "state": _state(item)} for item in items], reasons(found.failures))


def _load(session: Session, visible: Sequence[str]) -> ReadItems:
    """Leaders and replicas of each broker. A broker that has replicas and that the cluster does not list is missing."""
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
    from logctl.admin.partitions.cordoned import cordoned_brokers
    from logctl.client.admin.log_dirs import describe_log_dirs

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
            "cordoned": bool(cordoned_brokers(dirs)),
        }
        for broker, dirs in free.items()
    ]
    return ReadItems(items, reasons(found.failures))


def _sizes(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.moves.capacities import capacities_of
    from logctl.client.admin.log_dirs import describe_log_dirs

    found = describe_log_dirs(session.cluster, session.deadline)
    silent = found.silent()
    sizes: dict[int, int] = {}
    for one in found.found:
        sizes[one.broker] = sizes.get(one.broker, 0) + one.size_bytes
    sizes = {broker: size for broker, size in sizes.items() if broker not in silent}
    shares = capacities_of(found.found, session.cluster.brokers).shares(sizes)
    items = [{"name": f"node-{node}", "size_bytes": size, "share_bytes": shares[node]} for node, size in sizes.items()]
    return ReadItems(items, reasons(found.failures))


def _builds(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.nodes.cluster_view import look

    builds = look(session.cluster, session.deadline, ("quorum", "fenced", "builds")).builds
    return ReadItems(
        [
            {"name": f"node-{node_id}", "build": listed_build(node), "uptime_ms": node.uptime_ms}
            for node_id, node in builds.items()
        ]
    )


BROKERS: Final = PolledSource("brokers", 2.0, _brokers)
LOAD: Final = PolledSource("broker load", 10.0, _load)
VOLUMES: Final = PolledSource("broker volumes", 10.0, _volumes)
SIZES: Final = PolledSource("broker sizes", 10.0, _sizes)
BUILDS: Final = PolledSource("broker builds", 10.0, _builds)


def _state(item: Item) -> str:
    if item["fenced"]:
        return "fenced"
    return "behind" if (item["quorum_lag_ms"] or 0) > _BEHIND_MS else "running"


def _skew_column(title: str, skew: Callable[[Item], float | None], spare: int) -> Column:
    """How much more or less a broker has than the mean."""

    def text(item: Item) -> str | None:
        share = skew(item)
        return None if share is None else f"{round(share * 100):+}%"

    return Column(title, text, number=True, value=skew, spare=spare, unit="share")


def broker_state_column() -> TableColumn:
    roles = {"running": GOOD, "behind": WARNING, "unknown": WARNING, "cordoned": WARNING}
    return listed(plain("STATE", "state", spare=ESSENTIAL), lambda item: roles.get(item["state"], ALERT))


def _disk_column(used_share: Callable[[Item], float | None], cells: int) -> TableColumn:
    def label(item: Item) -> str:
        return UNKNOWN if (share := used_share(item)) is None else f"{share:.0%}"

    return bar_column("DISK", used_share, label, cells, 3, lambda item: _disk_style(used_share(item)) or GOOD)


def _disk_style(used_share: float | None) -> str:
    return next((role for limit, role in _FULL_SHARES if (used_share or 0) >= limit), "")


def load_columns(brokers: Callable[[], Sequence[Item]], cells: int) -> list[TableColumn]:
    """Bars of disk, bytes and leaders for the `broker_figures`; bytes and leaders relative to the largest."""

    def relative(title: str, field: str, text: Callable[[Any], str], label_cells: int) -> TableColumn:
        def share(item: Item) -> float | None:
            return None if item[field] is None else item[field] / max(1, *(other[field] or 0 for other in brokers()))

        return bar_column(title, share, lambda item: text(item[field]), cells, label_cells)

    disk = _disk_column(lambda item: item["used_share"], cells)
    return [disk, relative("SIZE", "size_bytes", size_text, 10), relative("LEADERS", "leaders", count_text, 3)]


def _ids(argument: str) -> Callable[[Sequence[Item]], Mapping[str, Any]]:
    """The arguments of a change that takes the ids of the chosen nodes."""
    return lambda items: {argument: [item["id"] for item in items]}


def _drain(dashboard: Dashboard, items: Sequence[Item]) -> None:
    """Open the form that drains the brokers. One reassignment for several moves no replica between them."""
    from logctl.admin.changes.registry import find

    if len(items) > 1:
        dashboard.change(find("reassign", "execute"), _ids("drain")(items))
    else:
        dashboard.change(find("node", "drain"), _node(batch=None, throttle=None)(items))


START: Final = changes("brokers.start", "Start", ("node", "start"), _ids("nodes"), "U", review=True)
BALANCE: Final = changes(
    "brokers.balance", "Balance", ("reassign", "execute"), lambda items: {"balance": "bytes"}, "b", NOTHING
)
ELECT: Final = changes(
    "brokers.elect",
    "Elect leaders",
    ("partition", "elect"),
    lambda items: {"preferred": True, "everywhere": True},
    "E",
    NOTHING,
)


def broker_remedies(broker: Item) -> Sequence[Action]:
    return (BALANCE, ELECT) if broker["state"] in ("running", "behind", "cordoned") else (START,)


def _node(**more: Any) -> Callable[[Sequence[Item]], Mapping[str, Any]]:
    """The arguments of a change of one node."""
    return lambda items: {"node": items[0]["id"], **more}


class Brokers(ResourceView):
    name = "brokers"
    title = "Brokers"
    has_charts = True
    actions = (
        opens_row("brokers.partitions", "Partitions", lambda item: ("partitions", f"{OF_BROKER}{item['id']}")),
        START,
        BALANCE,
        ELECT,
        opens("brokers.logdirs", "Log directories", "logdirs", "I", "id"),
        opens_row("brokers.configs", "Settings", lambda item: ("configs", f"broker {item['id']}"), "s"),
        changes("brokers.set", "Edit settings", ("config", "set"), _ids("broker"), "e", hint=False),
        changes("brokers.restart", "Restart", ("node", "restart"), _ids("nodes"), "ctrl+r", hint=False),
        Action("brokers.drain", "Drain", _drain, "D", SOME, ("node", "drain")),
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
            "",
            ONE,
            hint=False,
        ),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (BROKERS, LOAD, VOLUMES, SIZES, BUILDS)

    def items(self) -> Sequence[Item]:
        """With the brokers that have replicas and that the cluster does not list."""
        found = list(self.store.items(BROKERS.name))
        if self.store.is_stale(BROKERS):
            found = [{**item, "state": "unknown", "controller": None} for item in found]
        cordoned = {volume["name"] for volume in self.store.items(VOLUMES.name) if volume.get("cordoned")}
        found = [
            {**item, "state": "cordoned"} if item["name"] in cordoned and item["state"] == "running" else item
            for item in found
        ]
        there = {item["name"] for item in found}
        missing = [one for one in self.store.items(LOAD.name) if one["name"] not in there] if found else []
        return [*found, *(_missing(one) for one in missing)]

    def actions_for(self, item: Item | None) -> Sequence[Action]:
        """The footer offers to start only a broker that is down."""
        is_down = item is not None and START in broker_remedies(item)
        return [action._replace(hint=is_down) if action is START else action for action in self.actions]

    def argument_for(self, item: Item) -> str:
        return str(item["id"])

    def columns(self) -> Sequence[TableColumn]:
        columns = {column.title: column for column in LISTED.columns}
        store = self.store
        leader_skew = _skew_column("LEADER-SKEW", lambda item: item["leader_skew"], 4)

        def out_of_sync(item: Item) -> Any:
            return broker_figure(store, item, "out_of_sync")

        return [
            listed(columns["NODE"]),
            broker_state_column(),
            listed(columns["CONTROLLER"]._replace(spare=USEFUL)),
            _disk_column(lambda item: (store.item(VOLUMES.name, item["name"]) or {}).get("used_share"), 8),
            *broker_rate_columns(store, (0, USEFUL)),
            TableColumn(
                "OUT-OF-SYNC",
                lambda item: count_text(out_of_sync(item)),
                out_of_sync,
                number=True,
                spare=USEFUL,
                style=lambda item: WARNING if out_of_sync(item) else "",
                is_known=lambda: bool(store.fact(HEALTH.name, "under_replicated")),
            ),
            figure(size("FREE", "usable_bytes", spare=DETAIL), store, VOLUMES.name, _volume_style),
            figure(columns["SIZE"]._replace(spare=0), store, SIZES.name),
            figure(_skew_column("SIZE-SKEW", self._size_skew, 0), store, SIZES.name, self._size_style),
            figure(columns["LEADERS"], store, LOAD.name, lambda item: WARNING if _is_skewed(item) else ""),
            figure(leader_skew, store, LOAD.name, lambda item: WARNING if _is_skewed(item) else ""),
            figure(columns["REPLICAS"]._replace(spare=DETAIL), store, LOAD.name),
            listed(columns["ADDRESS"]._replace(spare=3)),
            listed(columns["RACK"]._replace(spare=3)),
            listed(columns["ROLES"]._replace(spare=5)),
            figure(columns["BUILD"]._replace(spare=6), store, BUILDS.name),
            listed(duration("METADATA-BEHIND", "quorum_lag_ms", wide=True)),
        ]

    def _share_bytes(self, item: Item) -> float:
        """Return the broker's share; the mean in a recording of release 0.5, which has no shares."""
        sizes = [other["size_bytes"] for other in self.store.items(SIZES.name)]
        return float(item.get("share_bytes", sum(sizes) / max(1, len(sizes))))

    def _size_skew(self, item: Item) -> float:
        share_bytes = self._share_bytes(item)
        return item["size_bytes"] / share_bytes - 1 if share_bytes else 0.0

    def _size_style(self, item: Item) -> str:
        share_bytes = self._share_bytes(item)
        return WARNING if abs(item["size_bytes"] - share_bytes) > max(_SKEWED * share_bytes, _SKEWED_BYTES) else ""

    def detail(self, item: Item, width: int) -> Detail:
        """The causes that are about the broker, its figures, its busiest partitions and its log directories."""
        causes = [cause for cause in shown_causes(self.store) if cause["subject"] == f"broker {item['id']}"]
        lines = [
            line
            for cause in causes
            for line in wrapped([(f"{cause['title']}: ", WARNING), (cause["detail"], "")], width)
        ]
        columns = [column for column in self.columns() if column.title in _PANE_FIELDS]
        fields = [(column.title.lower(), (column.text(item), column.style(item))) for column in columns]
        lines += packed_fields([*load_fields(self.store, item), *fields], width)
        log_dirs = self._log_dirs(item)
        of_directory = [column for column in log_dirs.columns() if not column.wide and column.title != "BROKER"]
        tables = [busiest_table(self.store, item), PaneTable(of_directory, log_dirs.items())]
        has_failed = any(map(log_dirs.faulty, log_dirs.items()))
        return Detail(f"Broker {item['id']}", lines, tables[::-1] if has_failed else tables)

    def charts(self, item: Item) -> ChartSet:
        return broker_charts(self.store, item)

    def _log_dirs(self, item: Item) -> LogDirs:
        return LogDirs(self.store, str(item["id"]))

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        return *self._log_dirs(item).sources(), *broker_sources(self.store)

    def faulty(self, item: Item) -> bool:
        volume = self.store.item(VOLUMES.name, item["name"])
        return item["state"] not in ("running", "cordoned") or bool(volume and _volume_style(volume))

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
    return _disk_style(item["used_share"])


VIEW = Brokers
