"""Reads and changes of nodes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Literal, TypedDict

from logctl.admin.catalogue.move_arguments import (
    Batch,
    Throttle,
)
from logctl.admin.catalogue.read_registry import Repeat, SnapshotFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.nodes.listing import DESCRIBED, LISTED, described, ids, listed
from logctl.errors import OperationFailed, UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.health import ClusterView

Data = Annotated[str | None, Argument("Data folder. Without it: logctl/ in the user's data folder.", "DIR")]
Blocking = Annotated[bool, Argument("Even if partitions cannot be read or written meanwhile.")]


# -- reads -------------------------------------------------------------------------------------------------------------


class BrokerFacts(TypedDict):
    id: int
    host: str
    rack: Annotated[str | None, "broker id of the leader; null if the partition has no leader"]
    controller: Annotated[bool, "whether the broker is the active controller"]
    leaders: Annotated[int, "number of partitions that the broker leads"]
    replicas: Annotated[int, "number of replicas on the broker"]
    disk_used: Annotated[
        float | None, "used fraction of the broker's fullest volume, from 0 to 1; null if not reported"
    ]


def _broker_facts(view: ClusterView) -> list[BrokerFacts]:
    from logctl.admin.nodes.health import active_controller

    partitions = [one for topic in view.topics.values() for one in topic.partitions]
    found: list[BrokerFacts] = []
    for node, broker in sorted(view.brokers.items()):
        shares = [one.used_share for one in view.log_dirs.get(node, ()) if one.used_share is not None]
        found.append(
            {
                "id": node,
                "host": broker.address.host,
                "rack": broker.rack,
                "controller": node == active_controller(view),
                "leaders": sum(one.leader == node for one in partitions),
                "replicas": sum(node in one.replicas for one in partitions),
                "disk_used": max(shares, default=None),
            }
        )
    return found


@read(
    LISTED,
    example="--sort -size",
    watch=Repeat(),
    fact=SnapshotFact("brokers", BrokerFacts, ("topics", "log_dirs", "quorum"), _broker_facts),
)
def list_(session: Session) -> View:
    """List the nodes of the cluster with their roles, leader and replica counts, and sizes."""
    from logctl.admin.nodes.nodes import list_nodes

    found = list_nodes(session.cluster, session.deadline)
    return LISTED.view([listed(node) for node in found.found], found.failures, cluster_id=found.cluster_id)


@read(DESCRIBED, example="1")
def describe(
    session: Session,
    nodes: Annotated[
        tuple[int, ...],
        Argument(
            "Ids of the nodes to describe.",
            "ID",
            missing="no node was named",
            missing_hint="run `logctl node list` to list the nodes",
        ),
    ],
) -> View:
    """Show nodes with their log directories and supported feature levels."""
    from logctl.admin.nodes.nodes import list_nodes

    found = list_nodes(session.cluster, session.deadline)
    known = {node.node_id: node for node in found.found}
    missing = {
        f"node {one}": OperationFailed(f"node {one} is not in the cluster", f"there are {ids(known)}")
        for one in nodes
        if one not in known
    }
    if len(missing) == len(set(nodes)):
        raise next(iter(missing.values()))
    items = [described(known[one]) for one in dict.fromkeys(nodes) if one in known]
    concerned = {f"broker {one}" for one in nodes}
    failures = {
        name: error for name, error in found.failures.items() if not name.startswith("broker ") or name in concerned
    }
    return DESCRIBED.view(items, {**failures, **missing}, cluster_id=found.cluster_id)


# -- changes -----------------------------------------------------------------------------------------------------------


@change(risk=Risk.DISRUPTIVE, example={"node": 4, "throttle": "50MiB", "batch": 20})
def drain(
    node: Annotated[int, Argument("Id of a node.", "NODE")],
    *,
    throttle: Throttle = None,
    batch: Batch = None,
    cordon: Annotated[bool, Argument("Keep new replicas off it until `node undrain` (Apache Kafka 4.3).")] = False,
) -> Operation:
    """Move every replica of a broker to the others: other racks first, then the one that holds the least.

    Waits until all have arrived, however long that takes; --timeout is how long nothing may get on. After Ctrl-C the
    cluster goes on moving. A throttle is removed at the end; after an interruption `logctl audit resume` does that.
    """
    from logctl.admin.moves.limits import pace_of
    from logctl.admin.nodes.cordon import with_cordon
    from logctl.admin.nodes.decommission import Decommission

    drained = Decommission(node, drain=True, only_drain=True, pace=pace_of(throttle, batch))
    return with_cordon(f"cordon and drain node {node}", node, True, drained) if cordon else drained


@change(risk=Risk.DISRUPTIVE, example={"node": 4, "throttle": "auto"})
def undrain(
    node: Annotated[int, Argument("Id of a broker.", "NODE")], *, throttle: Throttle = None, batch: Batch = None
) -> Operation:
    """Take a drained broker back: remove its cordon, and give it its share of the replicas.

    `logctl reassign rollback` gives it the very replicas that it had.
    """
    from logctl.admin.moves.limits import pace_of
    from logctl.admin.moves.reassign import FillNode
    from logctl.admin.nodes.cordon import with_cordon

    return with_cordon(f"undrain node {node}", node, False, FillNode(node, pace_of(throttle, batch)))


@change(risk=Risk.DISRUPTIVE, example={"node": 4, "drain": True})
def decommission(
    node: Annotated[int, Argument("Id of a node.", "NODE", also=("--id",))],
    *,
    drain: Annotated[bool, Argument("Move its replicas to the brokers that stay first.")] = False,
    throttle: Throttle = None,
    batch: Batch = None,
    data: Data = None,
) -> Unresolved:
    """Take a node out of the cluster for good: its replicas, its vote, its process, its registration.

    Refused while it holds replicas, unless they are drained. A node of this machine is stopped, and its directory kept
    under another name; one that runs elsewhere must be stopped there, and the command repeated. --timeout is how long
    nothing may get on. Replaces kafka-cluster unregister.
    """
    from logctl.admin.moves.limits import pace_of
    from logctl.admin.nodes.decommission import Decommission
    from logctl.admin.nodes.local_node import DecommissionHere

    return DecommissionHere(Decommission(node, drain, pace=pace_of(throttle, batch)), data)


@change(risk=Risk.DISRUPTIVE, example={"node": 4, "throttle": "50MiB", "batch": 20})
def fill(
    node: Annotated[int, Argument("Id of a broker.", "NODE")], *, throttle: Throttle = None, batch: Batch = None
) -> Operation:
    """Give a broker its share of the replicas, as after it was added: from those that hold the most.

    Waits until all have arrived, however long that takes; --timeout is how long nothing may get on. After Ctrl-C the
    cluster goes on moving. A throttle is removed at the end; after an interruption `logctl audit resume` does that.
    """
    from logctl.admin.moves.limits import pace_of
    from logctl.admin.moves.reassign import FillNode

    return FillNode(node, pace_of(throttle, batch))


@change(risk=Risk.DISRUPTIVE, example={"node": 4})
def demote(node: Annotated[int, Argument("Id of a broker.", "NODE")]) -> Operation:
    """Let other brokers lead what a broker leads, for work on its machine or when it is slow. Its replicas stay.

    It becomes the last choice for these partitions; `logctl audit undo` gives the order of before back.
    """
    from logctl.admin.nodes.demote import DemoteNode

    return DemoteNode(node)


@change(risk=Risk.DISRUPTIVE, example={"rolling": True})
def restart(
    nodes: Annotated[tuple[str, ...], Argument("Ids of nodes of this machine.", "NODE")] = (),
    *,
    rolling: Annotated[bool, Argument("All nodes of the data folder.")] = False,
    blocking: Blocking = False,
    data: Data = None,
) -> Unresolved:
    """Restart nodes of this machine one after the other, the active controller last.

    Looks first at what each restart would block, and refuses it without --blocking. The next node is stopped once the
    replicas of the one before are in sync again; --timeout is how long nothing may get on. `logctl audit resume` goes
    on after an interruption.
    """
    from logctl.admin.nodes.restart import RestartRequest

    if not all(one.isdecimal() for one in nodes):
        raise UsageError(f"{' '.join(nodes)}: the id of a node is a whole number")
    return RestartRequest(tuple(map(int, nodes)), rolling, blocking, data)


@change(risk=Risk.DISRUPTIVE, example={"stage": "allow"})
def secure(
    stage: Annotated[Literal["allow", "prefer", "require"], Argument("allow, then prefer, then require.", "STAGE")],
    *,
    blocking: Blocking = False,
    data: Data = None,
) -> Unresolved:
    """Turn on TLS, passwords and ACLs while the nodes of this machine serve: one stage, with a rolling restart.

    allow: clients may log in over TLS, at the same addresses. prefer: nodes use TLS among themselves, and a context of
    the folder's name logs in as admin. require: clients without a login are refused. The way back is the stage before.
    """
    from logctl.admin.access.securing import SecureRequest
    from logctl.admin.nodes.restart import RestartRequest

    return SecureRequest(stage, RestartRequest((), True, blocking, data))


@change(risk=Risk.DISRUPTIVE, example={"nodes": ["kafka-1"], "executable": "dist/logctl"})
def install(
    nodes: Annotated[tuple[str, ...], Argument("Names or ids of machines of the inventory.", "NODE")],
    *,
    executable: Annotated[
        str | None, Argument("logctl as one file. Without it: the running program, if it is one.", "FILE")
    ] = None,
    config: Annotated[str | None, Argument("Settings to add or change on each machine.", "FILE")] = None,
    unset: Annotated[tuple[str, ...], Argument("Remove this setting from each machine's file.", "NAME")] = (),
    run_as: Annotated[
        str | None, Argument("The user of the service; created if missing. Default: as installed, or logctl.", "USER")
    ] = None,
    kafka_home: Annotated[str | None, Argument("Apache Kafka's folder there, for engine apache.", "DIR")] = None,
) -> Unresolved:
    """Install a node on machines that have only Python, over SSH, and start it as a systemd service.

    The context lists the machines. An installed node keeps its settings, and is not restarted. Undoing an installation
    keeps the data.
    """
    from logctl.admin.remote.install import InstallRequest

    return InstallRequest(nodes, executable, config, run_as, kafka_home, unset)
