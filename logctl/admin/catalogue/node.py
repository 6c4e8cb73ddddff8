"""Reads and changes of nodes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Literal, TypedDict

from logctl.admin.catalogue.move_arguments import (
    PER_BROKER,
    Allow,
    Batch,
    PerBroker,
    ThrottleOrDefault,
)
from logctl.admin.catalogue.node_arguments import (
    Blocking,
    Data,
    MachineKafkaHome,
    NodeTimeout,
    RollingData,
    StoredSettings,
)
from logctl.admin.catalogue.read_registry import Repeat, SessionFact, SnapshotFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.nodes.listing import DESCRIBED, LISTED, CertificateFacts, VersionFacts, described, ids_text, node_row
from logctl.admin.remote.drift_listing import DRIFT
from logctl.common.errors import OperationFailed
from logctl.common.unused_options import unused

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.cluster_view import ClusterView


# -- reads -------------------------------------------------------------------------------------------------------------


class BrokerFacts(TypedDict):
    id: int
    host: str
    rack: Annotated[str | None, "the broker's rack; null if the broker has no rack"]
    controller: Annotated[bool, "whether the broker is the active controller"]
    leaders: Annotated[int, "number of partitions that the broker leads"]
    replicas: Annotated[int, "number of replicas on the broker"]
    disk_used: Annotated[
        float | None, "used fraction of the broker's fullest volume, from 0 to 1; null if not reported"
    ]


def _broker_facts(view: ClusterView) -> list[BrokerFacts]:
    from logctl.admin.nodes.cluster_view import active_controller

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


def _certificate_facts(session: Session) -> list[CertificateFacts]:
    from logctl.admin.nodes.served import served_certificates

    return served_certificates(session.cluster, session.deadline)


class ListedNodeFacts(TypedDict):
    node: Annotated[int, "the node's id in the context's inventory"]
    machine: Annotated[str, "the name of the node's machine"]
    may_vote: Annotated[bool, "whether the inventory's `roles` allow the role controller"]


def _listed_node_facts(session: Session) -> list[ListedNodeFacts]:
    from logctl.admin.contexts.inventory import listed_nodes

    return [
        {"node": node_id, "machine": name, "may_vote": not roles or "controller" in roles}
        for node_id, name, roles in listed_nodes(session.connection_settings.context)
    ]


def _version_facts(session: Session) -> list[VersionFacts]:
    from logctl.admin.nodes.served import running_versions

    return running_versions(session.cluster, session.deadline)


@read(
    LISTED,
    example="--sort -size",
    watch=Repeat(),
    fact=[
        SnapshotFact("brokers", BrokerFacts, ("topics", "log_dirs", "quorum"), _broker_facts),
        SessionFact("certificates", CertificateFacts, _certificate_facts),
        SessionFact("node_versions", VersionFacts, _version_facts),
        SessionFact("listed_nodes", ListedNodeFacts, _listed_node_facts),
    ],
)
def list_(session: Session) -> View:
    """List the nodes of the cluster with their roles, leader and replica counts, and sizes."""
    from logctl.admin.nodes.nodes import list_nodes

    found = list_nodes(session.cluster, session.deadline)
    return LISTED.view([node_row(node) for node in found.found], found.failures, cluster_id=found.cluster_id)


@read(DESCRIBED, example="1")
def describe(
    session: Session,
    nodes: Annotated[
        tuple[int, ...],
        Argument(
            "Ids of the nodes to describe.",
            "ID",
            missing="no node was named to describe",
            missing_hint="run `logctl node list` to list the nodes",
        ),
    ],
) -> View:
    """Show nodes with their log directories and supported feature levels."""
    from logctl.admin.nodes.nodes import list_nodes

    found = list_nodes(session.cluster, session.deadline)
    known = {node.node_id: node for node in found.found}
    missing = {
        f"node {one}": OperationFailed(
            f"node {one} is not in the cluster", f"the cluster's nodes are {ids_text(known)}"
        )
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


@change(actions="replicas.move", risk=Risk.DISRUPTIVE, example={"node": 4, "throttle": "50MiB", "batch": 20})
def drain(
    node: Annotated[int, Argument("Id of the node to move all replicas off.", "NODE")],
    *,
    throttle: ThrottleOrDefault = None,
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
    cordon: Annotated[
        bool, Argument("Keep new replicas off the broker until `logctl node undrain` (Apache Kafka 4.3 or later).")
    ] = False,
) -> Operation | Unresolved:
    """Move all replicas off a broker, preferring other racks and the least loaded brokers.

    Replicas move in waves, with the throttle and safety checks of `logctl reassign execute`. --timeout is the longest
    time without progress. After Ctrl-C the cluster finishes the current wave; repeat the command or run
    `logctl audit resume` to move the rest and remove the throttles.
    """
    from logctl.admin.moves.continuation import ContinuableMoves, ContinuableRequest
    from logctl.admin.moves.limits import pace_or_default
    from logctl.admin.nodes.cordon import CordonedDrain
    from logctl.admin.nodes.decommission import Decommission

    drained = Decommission(node, drain=True, only_drain=True, pace=pace_or_default(throttle, batch, per_broker, allow))
    if cordon:
        return ContinuableRequest(CordonedDrain(node, drained))
    warning = f"new topics can get replicas on node {node} again, unless the node is cordoned with --cordon"
    return ContinuableMoves(drained._replace(warnings=(warning,)))


@change(actions="config.change replicas.move", risk=Risk.DISRUPTIVE, example={"node": 4, "throttle": "50MiB"})
def undrain(
    node: Annotated[int, Argument("Id of the drained broker that may receive replicas again.", "NODE")],
    *,
    throttle: ThrottleOrDefault = None,
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
) -> Operation:
    """Return a drained broker to service: remove its cordon, and give it an even share of the replicas.

    To restore exactly the replicas that the broker had, use `logctl reassign rollback`.
    """
    from logctl.admin.moves.continuation import ContinuableMoves
    from logctl.admin.moves.limits import pace_or_default
    from logctl.admin.moves.reassign import FillNode
    from logctl.admin.nodes.cordon import with_cordon

    fill = FillNode(node, pace_or_default(throttle, batch, per_broker, allow), lifts_cordon=True)
    return ContinuableMoves(with_cordon(f"undrain node {node}", node, False, fill))


@change(
    actions="replicas.move voter.add voter.remove node.stop broker.forget node.set-aside unit.disable "
    "unit.set-aside node-settings.edit service.restart vote.add",
    risk=Risk.DISRUPTIVE,
    example={"node": 4, "drain": True},
)
def decommission(
    node: Annotated[int, Argument("Id of the node to decommission.", "NODE", also=("--id",))],
    *,
    drain: Annotated[bool, Argument("First move the node's replicas to the remaining brokers.")] = False,
    throttle: ThrottleOrDefault = None,
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
    data: Data = None,
    if_exists: Annotated[bool, Argument("Do not fail if the cluster has no such node.")] = False,
) -> Unresolved:
    """Remove a node permanently: take it out of the metadata quorum, stop it and unregister it.

    Refused while the node holds replicas, unless --drain is given. A node on this machine, or on a machine in the
    `nodes` list of the context, is stopped, and its directories are set aside and kept; its systemd unit is disabled.
    Replaces kafka-cluster unregister.

    Details:
    A spare node takes over the vote first, with a restart if it lacks the role controller. Stop any other node
    yourself, then repeat the command. --timeout is the longest time without progress.
    """
    from logctl.admin.moves.continuation import ContinuableRequest
    from logctl.admin.moves.limits import pace_or_default
    from logctl.admin.nodes.decommission import Decommission
    from logctl.admin.nodes.local_node import DecommissionHere
    from logctl.admin.remote.node_requests import AnyNodeDecommission

    pace = pace_or_default(throttle, batch, per_broker, allow)
    operation = Decommission(node, drain, pace=pace, if_exists=if_exists)
    of_moves = {"--throttle": throttle, "--per-broker": per_broker != PER_BROKER, "--batch": batch}
    warnings = () if drain else unused("without --drain", of_moves)
    return ContinuableRequest(AnyNodeDecommission(DecommissionHere(operation._replace(warnings=warnings), data)))


@change(actions="replicas.move", risk=Risk.DISRUPTIVE, example={"node": 4, "throttle": "50MiB", "batch": 20})
def fill(
    node: Annotated[int, Argument("Id of the broker that receives the replicas.", "NODE")],
    *,
    throttle: ThrottleOrDefault = None,
    per_broker: PerBroker = PER_BROKER,
    batch: Batch = None,
    allow: Allow = (),
) -> Operation:
    """Move replicas to a new or empty broker until it holds an even share.

    Replicas move in waves, with the throttle and safety checks of `logctl reassign execute`. --timeout is the longest
    time without progress. After Ctrl-C the cluster finishes the current wave; repeat the command or run
    `logctl audit resume` to move the rest and remove the throttles.
    """
    from logctl.admin.moves.continuation import ContinuableMoves
    from logctl.admin.moves.limits import pace_or_default
    from logctl.admin.moves.reassign import FillNode

    return ContinuableMoves(FillNode(node, pace_or_default(throttle, batch, per_broker, allow)))


@change(actions="replicas.move partition.elect", risk=Risk.DISRUPTIVE, example={"node": 4})
def demote(node: Annotated[int, Argument("Id of the broker that gives up partition leadership.", "NODE")]) -> Operation:
    """Move partition leadership off a broker, for example before maintenance. No replica is moved.

    The broker moves to the end of the partitions' replica lists; `logctl audit undo` restores the previous order.
    """
    from logctl.admin.nodes.demote import DemoteNode

    return DemoteNode(node)


@change(actions="process.start unit.start", example={"nodes": [2]})
def start(
    nodes: Annotated[tuple[int, ...], Argument("Ids of the nodes to start.", "NODE")], *, data: Data = None
) -> Unresolved:
    """Start stopped nodes, on this machine or over SSH, and wait until they have joined the cluster.

    Each node gets the options of its last start. A suspended node process is resumed. The command also works while
    all brokers are down.
    """
    from logctl.admin.nodes.start import StartRequest
    from logctl.admin.remote.node_requests import AnyNodeStart

    return AnyNodeStart(StartRequest(nodes, data))


@change(actions="unit.stop", risk=Risk.DISRUPTIVE, example={"nodes": ["kafka-2"]})
def stop(
    nodes: Annotated[tuple[str, ...], Argument("Ids of the nodes to stop, or names of their machines.", "NODE")],
    *,
    blocking: Annotated[bool, Argument("Stop a node even if that makes partitions or the quorum unavailable.")] = False,
) -> Unresolved:
    """Stop the systemd units of machines in the `nodes` list of the context, with the checks of a restart."""
    from logctl.admin.remote.stopping import StopRequest

    return StopRequest(nodes, blocking)


@change(actions="restart.node service.restart settings.store", risk=Risk.DESTRUCTIVE, example={"rolling": True})
def restart(
    nodes: Annotated[
        tuple[str, ...], Argument("Ids of the nodes to restart, or names of their machines.", "NODE")
    ] = (),
    *,
    rolling: Annotated[bool, Argument("Restart all nodes, one at a time.")] = False,
    blocking: Blocking = False,
    data: RollingData = None,
    node_timeout: NodeTimeout = None,
    ssh: Annotated[bool, Argument("Restart nodes only over SSH: fail if the context lists no machines.")] = False,
    before: Annotated[
        tuple[str, ...],
        Argument(
            "Run this command over SSH on each machine before its node restarts. "
            "Give the option once for each word of the command.",
            "TEXT",
        ),
    ] = (),
    expect_new: Annotated[
        Literal["certificate", "version"] | None,
        Argument("Stop at the first node whose certificate, or version, is the same after its restart. Implies --ssh."),
    ] = None,
    settings: StoredSettings = None,
    unset: Annotated[tuple[str, ...], Argument("Remove this stored setting.", "NAME")] = (),
) -> Unresolved:
    """Restart nodes one at a time, the active controller last, on this machine or over SSH.

    Before each stop the cluster is checked: a restart that would make partitions unavailable, or leave the controllers
    without a majority, is refused without --blocking. After an interruption, continue with `logctl audit resume`.

    Details:
    The next node is stopped only after a new process has joined and its replicas are in sync. -c changes settings that
    need a restart: with --rolling for all nodes, otherwise only for the named nodes.
    """
    from logctl.admin.nodes.stored_settings import edits_of
    from logctl.admin.remote.rolling_requests import RollingRestart, RollingTarget, rolling_options

    target = RollingTarget(nodes, rolling_options(blocking, node_timeout), data, ssh or bool(before or expect_new))
    return RollingRestart(target, rolling, before, expect_new, edits_of(settings or {}, unset))


@change(
    actions="engine.switch program.replace", risk=Risk.DISRUPTIVE, example={"to": "apache"}, restricted_by=("nodes",)
)
def switch_engine(
    nodes: Annotated[
        tuple[str, ...],
        Argument("Ids or machine names of the nodes to switch to Apache Kafka or logctl. Default: all nodes.", "NODE"),
    ] = (),
    *,
    to: Annotated[
        Literal["apache", "logctl"],
        Argument("The broker engine to switch to: apache (Apache Kafka) or logctl (bundled)."),
    ],
    kafka_home: MachineKafkaHome = None,
    blocking: Blocking = False,
    data: RollingData = None,
    node_timeout: NodeTimeout = None,
    heap: Annotated[str | None, Argument("The JVM heap of each local node, such as 512m.", "SIZE")] = None,
) -> Unresolved:
    """Move a running cluster to Apache Kafka or back, restarting one node at a time on its own data.

    The checks are those of `logctl node restart`, and the preview names what the new engine does not offer. A node that
    fails to start gets its previous engine back. After an interruption, continue with `logctl audit resume`, or go back
    with the other value of --to.
    """
    from logctl.admin.remote.rolling_requests import EngineSwitch, RollingTarget, rolling_options

    return EngineSwitch(RollingTarget(nodes, rolling_options(blocking, node_timeout), data), to, kafka_home, heap)


@change(actions="program.replace", risk=Risk.DISRUPTIVE, example={"rolling": True, "executable": "dist/logctl"})
def upgrade(
    nodes: Annotated[
        tuple[str, ...], Argument("Ids of the nodes to upgrade, or names of their machines.", "NODE")
    ] = (),
    *,
    rolling: Annotated[bool, Argument("Upgrade all nodes, one at a time.")] = False,
    executable: Annotated[str | None, Argument("The new single-file logctl executable.", "FILE")] = None,
    previous: Annotated[
        bool, Argument("Return to the logctl build that the nodes ran before the last upgrade, finished or not.")
    ] = False,
    kafka_home: MachineKafkaHome = None,
    blocking: Blocking = False,
    node_timeout: NodeTimeout = None,
) -> Unresolved:
    """Upgrade nodes that `logctl node install` set up, over SSH, restarting one node at a time.

    The checks are those of `logctl node restart`. Nodes that already run the new version are skipped, so one node can
    be upgraded first. A node that fails to start gets its previous version back.

    Details:
    `--rolling --previous` returns all nodes to one build, and changes nothing when repeated. A build that does not
    support the cluster's feature levels is refused. Settings and feature levels stay as they are.
    """
    from logctl.admin.remote.rolling_requests import RollingTarget, Upgrade, rolling_options

    target = RollingTarget(nodes, rolling_options(blocking, node_timeout), ssh=True)
    return Upgrade(target, rolling, executable, kafka_home, previous)


@change(actions="security.store restart.node", risk=Risk.DISRUPTIVE, example={"stage": "allow"})
def secure(
    stage: Annotated[
        Literal["allow", "prefer", "require"],
        Argument(
            "The security stage, in this order: allow (clients may use TLS and log in), prefer (the nodes also use TLS "
            "between each other), require (clients without a login are refused).",
            "STAGE",
        ),
    ],
    *,
    blocking: Blocking = False,
    data: Data = None,
    at_least: Annotated[bool, Argument("Leave nodes alone that are at a later security stage.")] = False,
) -> Unresolved:
    """Enable TLS, passwords and ACLs on this machine's running nodes, one stage per rolling restart.

    Run the command once for each stage, in this order: allow, prefer, require. At the last stage, unauthenticated
    clients are refused. To go back, run the command with the previous stage.

    Details:
    At the stage `allow`, clients may log in over TLS, at the same addresses. At `prefer`, nodes use TLS between each
    other, and logctl saves the admin user's connection settings as a context named after the data folder.
    """
    from logctl.admin.nodes.restart import RestartRequest
    from logctl.admin.nodes.rolling import RollingOptions
    from logctl.admin.nodes.securing import SecureRequest

    return SecureRequest(stage, RestartRequest((), RollingOptions(blocking), data), at_least)


@change(
    actions="machine.install vote.add node-settings.edit program.replace",
    risk=Risk.DESTRUCTIVE,
    example={"nodes": ["kafka-1"], "executable": "dist/logctl"},
)
def install(
    nodes: Annotated[
        tuple[str, ...],
        Argument("Names or node ids of machines in the `nodes` list of the context.", "NODE"),
    ],
    *,
    executable: Annotated[
        str | None,
        Argument(
            "The single-file logctl executable. Default for new machines: the running executable. "
            "An installed node is upgraded, a running node as by `logctl node upgrade`, unless FILE is an older build "
            "or a build that the node has left.",
            "FILE",
        ),
    ] = None,
    config: Annotated[
        str | None, Argument("A file with node settings to add or change on each machine.", "FILE")
    ] = None,
    unset: Annotated[
        tuple[str, ...], Argument("Remove this setting from each node's configuration file.", "NAME")
    ] = (),
    run_as: Annotated[
        str | None,
        Argument(
            "System user that runs the node's systemd service; created if missing. "
            "Default: unchanged, or 'logctl' for a new node.",
            "USER",
        ),
    ] = None,
    kafka_home: Annotated[
        str | None,
        Argument("Kafka's installation folder, for nodes that run Apache Kafka (`engine: apache`).", "DIR"),
    ] = None,
    secure: Annotated[
        bool | None,
        Argument(
            "Install a new cluster with TLS, SCRAM logins and ACLs; nodes added later are secured too. Default: on if "
            "other machines could otherwise connect without a login.",
            option="--secure/--insecure",
        ),
    ] = None,
    ca: Annotated[
        str | None,
        Argument(
            "Set up TLS, logins and ACLs (implies --secure) with the existing CA in this folder: ca.pem and ca.key.",
            "DIR",
        ),
    ] = None,
) -> Unresolved:
    """Install a node on remote machines over SSH, and start the node as a systemd service.

    The machines must have Python and be in the `nodes` list of the context. A new node joins the cluster if that runs.
    Undoing an installation keeps the data.

    Details:
    An installed node gets the rack, roles, listeners and settings of that list, keeps its other settings and its
    engine, and is restarted only if --executable upgrades it. A new node inherits the settings that the other brokers
    share, such as the retention, unless the list states them.
    """
    from logctl.admin.remote.install_request import InstallRequest

    return InstallRequest(nodes, executable, config, run_as, kafka_home, unset, secure, ca)


Machines = Annotated[
    tuple[str, ...],
    Argument(
        "Names or node ids of machines in the `nodes` list of the context. Default: all nodes.",
        "NODE",
    ),
]


@read(DRIFT, example="\nkafka-1 --exit-code")
def diff(
    session: Session,
    nodes: Machines = (),
    *,
    exit_code: Annotated[
        bool,
        Argument(
            "Exit with code 3 if a machine's settings or systemd unit differ from what the `nodes` list of the context "
            "specifies, if the machines have different builds, if a restart is pending, or if a setting is overridden. "
            "Exit with code 4 if a running broker could not be compared."
        ),
    ] = False,
) -> View:
    """Show the lines in which the settings and the systemd unit of machines differ from the context's `nodes` list.

    The machines are read over SSH, and nothing is changed. Secrets are not shown.

    Details:
    The column INSTALL says whether `logctl node install` writes the value of the context, or keeps the machine's. The
    running and the installed build of each machine follow; the digest of the executable in brackets distinguishes
    builds of one version. The running brokers are compared too: FILE is `running` for a value that a broker keeps
    until its restart, and `override` for a value that wins over the context's, such as a cluster-wide value.
    """
    from logctl.admin.remote.drift import drift_view

    view = drift_view(session, nodes, must_be_complete=exit_code)
    return view._replace(outcome="differs" if exit_code and view.items and not view.errors else "ok")


@change(
    actions="certificate.renew certificate.verify service.restart",
    risk=Risk.DISRUPTIVE,
    example={"nodes": ["kafka-1"]},
    restricted_by=("nodes",),
)
def renew_certificates(
    nodes: Machines = (),
    *,
    days: Annotated[int, Argument("Number of days for which the new certificates are valid.", "N")] = 825,
    ca: Annotated[
        str | None,
        Argument("Folder with the cluster's CA (ca.pem and ca.key), if logctl has not stored the CA.", "DIR"),
    ] = None,
    no_restart: Annotated[
        bool, Argument("Do not restart Apache Kafka nodes; each uses its new certificate after its next restart.")
    ] = False,
    blocking: Blocking = False,
    node_timeout: NodeTimeout = None,
) -> Unresolved:
    """Give nodes from `logctl node install --secure` new TLS keys and certificates, over SSH.

    Nodes of the bundled engine load the certificate while they run. Apache Kafka nodes are restarted one at a time,
    with the checks of `logctl node restart`. The command verifies that each listener presents the new certificate.
    """
    from logctl.admin.remote.renewal import RenewalRequest
    from logctl.admin.remote.rolling_requests import rolling_options

    of_restarts = {"--blocking": blocking, "--node-timeout": node_timeout}
    unused_options = unused("with --no-restart", of_restarts) if no_restart else ()
    return RenewalRequest(nodes, days, ca, not no_restart, rolling_options(blocking, node_timeout), unused_options)
