"""Changes of nodes: their replicas move to others, or they leave the cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Literal

from logctl.admin.catalogue.move_arguments import (
    Batch,
    Throttle,
)
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved

Data = Annotated[str | None, Argument("Data folder. Without it: logctl/ in the user's data folder.", "DIR")]
Blocking = Annotated[bool, Argument("Even if partitions cannot be read or written meanwhile.")]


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
