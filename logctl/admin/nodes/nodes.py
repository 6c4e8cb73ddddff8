"""The nodes of a cluster: address, roles, state and supported features.

Put together from one `look` (leaders, replicas, directories, quorum, fenced brokers) and ApiVersions of every broker.
A controller that is no broker is listed by the quorum only, and has neither replicas nor log directories.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.changes.snapshot import ObservedStates, State
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.cluster_view import ClusterView, look
from logctl.admin.nodes.features import METADATA_VERSION, release_of, supported_by
from logctl.admin.partitions.cordoned import cordoned_brokers
from logctl.client.admin.builds import NodeBuild
from logctl.client.admin.cluster import fenced_brokers
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.admin.quorum import QuorumReplica
from logctl.client.capabilities import ask_each
from logctl.client.connection.client import Gathered
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, ClusterBroker
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.wire.messages.api_versions import ApiVersionsResponse


class ClusterNode(NamedTuple):
    """A node. None if the cluster does not report it: `controller` (whether it leads the quorum), `fenced` (registered
    and not serving), `log_dirs`, `features` (name -> the levels it can run), and `build`."""

    node_id: int
    host: str | None
    port: int | None
    rack: str | None
    roles: tuple[str, ...]
    controller: bool | None
    fenced: bool | None
    leaders: int
    replicas: int
    log_dirs: tuple[BrokerLogDir, ...] | None
    features: Mapping[str, tuple[int, int]] | None
    quorum: QuorumReplica | None
    build: NodeBuild | None = None

    @property
    def size_bytes(self) -> int | None:
        """What its replicas take on disk; None if the node reports none of them."""
        if self.log_dirs is None or (self.replicas and not any(log_dir.replicas for log_dir in self.log_dirs)):
            return None
        return sum(log_dir.size_bytes for log_dir in self.log_dirs)

    @property
    def cordoned(self) -> bool | None:
        """Whether the broker is closed to new replicas; None if it reports no log directories."""
        return bool(cordoned_brokers(self.log_dirs)) if self.log_dirs else None

    @property
    def release(self) -> str | None:
        """The newest metadata.version it can run, by name: the nearest to the version that a broker reports."""
        level = (self.features or {}).get(METADATA_VERSION)
        return None if level is None else release_of(level[1]) or str(level[1])


class Nodes(NamedTuple):
    """Nodes by id, and why something is unknown, by node."""

    found: tuple[ClusterNode, ...]
    failures: Mapping[str, LogctlError]
    cluster_id: str | None


def list_nodes(cluster: Cluster, deadline: Deadline, *, brief: bool = False) -> Nodes:
    """Every node that the cluster reports. What it does not offer is None; what failed is in `failures`. `brief`:
    without features, builds, replicas and log directories, which are most of the work."""
    gathered: Gathered[int, ApiVersionsResponse] = Gathered({}, {})
    if not brief:
        cluster.refresh(deadline)
        gathered = ask_each(cluster, deadline)
    view = look(cluster, deadline, ("quorum", "fenced", *(() if brief else ("topics", "log_dirs", "builds"))))
    features = {node: supported_by(answer) for node, answer in gathered.answers.items()}
    failures: dict[str, LogctlError] = {
        _TITLES.get(part, part): error
        for part, error in view.unseen.items()
        if not isinstance(error, NotOffered) and part != "builds"  # the quorum needs the same right, and reports it
    }
    failures |= {f"broker {node}": error for node, error in (*gathered.missing.items(), *view.silent.items())}
    return Nodes(tuple(_nodes(view, features)), failures, view.cluster_id)


_TITLES = {"log_dirs": "log directories", "quorum": "quorum", "fenced": "fenced brokers"}


def _nodes(view: ClusterView, features: Mapping[int, Mapping[str, tuple[int, int]]]) -> list[ClusterNode]:
    partitions = [one for topic in view.topics.values() for one in topic.partitions]
    leaders = Counter(one.leader for one in partitions)
    replicas = Counter(broker for one in partitions for broker in one.replicas)
    brokers = {**view.brokers, **view.fenced_brokers}
    voters = {one.node_id: one for one in view.quorum.voters} if view.quorum else {}
    observers = {one.node_id: one for one in view.quorum.observers} if view.quorum else {}
    found = []
    for node in sorted(brokers.keys() | voters.keys()):
        broker = brokers.get(node)
        host, port = (broker.address.host, broker.address.port) if broker else _address(view, node)
        roles = [*(["broker"] if broker else []), *(["controller"] if node in voters else [])]
        found.append(
            ClusterNode(
                node,
                host,
                port,
                broker.rack if broker else None,
                tuple(roles),
                _leads(view, node),
                node in view.fenced if "fenced" not in view.unseen else None,
                leaders[node],
                replicas[node],
                view.log_dirs.get(node),
                features.get(node),
                voters.get(node) or observers.get(node),
                view.builds.get(node),
            )
        )
    return found


def _leads(view: ClusterView, node: int) -> bool | None:
    if view.quorum is not None:
        return node == view.quorum.leader_id
    return node == view.controller_id if isinstance(view.unseen.get("quorum"), NotOffered) else None


def _address(view: ClusterView, node: int) -> tuple[str | None, int | None]:
    """A controller's listener, from the quorum: 'CONTROLLER://host:port'."""
    listener = (view.quorum.addresses.get(node, "") if view.quorum else "").partition(", ")[0]
    host, colon, port = listener.partition("://")[2].rpartition(":")
    return (host, int(port)) if colon else (None, None)


def observe_brokers(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """The state of each broker, by its id: where it is, and whether it is fenced (null if not reported)."""
    metadata = session.cluster.refresh(session.deadline)
    fenced: dict[int, ClusterBroker] | None
    try:
        fenced = fenced_brokers(session.cluster, session.deadline)
    except NotOffered:
        fenced = None
    known = {**(fenced or {}), **metadata.brokers}
    states: dict[str, State] = {}
    for name in names:
        broker = known.get(int(name)) if name.isdecimal() else None
        if broker is not None:
            states[name] = {
                "host": broker.address.host,
                "port": broker.address.port,
                "rack": broker.rack,
                "fenced": None if fenced is None else broker.node_id in fenced,
            }
    return ObservedStates(states, {})
