"""Restarts nodes of this machine one after the other, the active controller last (`rolling.py` has the step).

A restart leaves no trace in the metadata of the cluster. What is looked at is a resource whose name says since when the
node ran: `restarted` once it runs since later. So an interrupted restart is found and finished, also when the node was
stopped and not yet started, or started and not yet in sync.
"""

from __future__ import annotations

from collections.abc import Generator
from pathlib import Path
from typing import Final, NamedTuple, NotRequired

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.events import Event, ExplainedOutcomes, Outcomes, RunningAction
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.snapshot import BY_STEP, ObservedStates, Resource, Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.journal.cluster_lock import only_restart_on
from logctl.admin.journal.journal import Journal
from logctl.admin.listings.wording import with_noun
from logctl.admin.nodes.local_node import local_nodes_of
from logctl.admin.nodes.rolling import (
    NODE_TIMEOUT_S,
    NodeService,
    RollingArguments,
    RollingFacts,
    RollingOptions,
    roll_node,
    rolling_facts,
)
from logctl.admin.nodes.start import resume, start_node
from logctl.client.admin.builds import peer_versions
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.common.node_description import LocalNode
from logctl.common.releases import refuse_old_peers
from logctl.local import local_nodes

_RESTARTED: Final = {"restarted": True, BY_STEP: True}


class RestartArguments(RollingArguments):
    log_dir: str
    folder: str
    since_ms: NotRequired[int]  # the start of the process to be replaced


class RestartRequest(NamedTuple):
    """Restart these nodes, or without any all nodes of the data folder (None: found from the cluster)."""

    node_ids: tuple[int, ...]
    options: RollingOptions = RollingOptions()
    data: str | None = None

    def resolve(self, session: Session) -> RestartNodes:
        """Raises UsageError for a node that does not run on this machine."""
        session.cluster.refresh(session.deadline)
        here = local_nodes_of(session, self.data, self.node_ids, stops=True)
        folder = Path(here[next(iter(self.node_ids or here))].log_dir).parent
        wanted = self.node_ids or tuple(node.node_id for node in here.values() if Path(node.log_dir).parent == folder)
        if any(Path(here[node_id].log_dir).parent != folder for node_id in wanted):
            raise UsageError(
                "nodes that were started with different --data folders cannot be restarted in one command",
                "run `node restart ID... --data FOLDER` once for each --data folder of the nodes",
            )
        facts = rolling_facts(session.cluster, session.deadline)
        if any(here[node_id].engine == "logctl" for node_id in wanted):
            refuse_old_peers(peer_versions(session.cluster, facts.members, wanted, session.deadline))
        if not self.node_ids and (others := sorted(facts.members.difference(wanted))):
            left_out = with_noun("node", [str(node_id) for node_id in others], 10)
            session.cluster.warn_operator(f"only the nodes in {folder} are restarted, which leaves out {left_out}")
        order = sorted(dict.fromkeys(wanted), key=lambda node_id: facts.turn(node_id, here[node_id].is_running))
        return RestartNodes(tuple(here[node_id] for node_id in order), str(folder), facts, self.options)


class RestartNodes(NamedTuple):
    nodes: tuple[LocalNode, ...]
    folder: str
    facts: RollingFacts
    options: RollingOptions = RollingOptions()

    def check(self) -> None:
        """The request has checked the arguments."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(None, resources=tuple(map(_restart, self.nodes)))

    def consequences(self, snapshot: Snapshot) -> tuple[Consequence, ...]:
        """Return the warnings about restarts that would interrupt clients or the quorum."""
        running = {node.node_id: node.is_running for node in self.nodes}
        return self.facts.restart_warnings(running, snapshot.topics)

    def plan(self, snapshot: Snapshot) -> Plan:
        ids = ", ".join(str(node.node_id) for node in self.nodes)
        title = f"restart node{'s' if len(self.nodes) > 1 else ''} {ids}"
        return restart_plan(title, tuple(map(self._step, self.nodes)), self.consequences(snapshot), self.options)

    def arguments(self, node: LocalNode) -> RestartArguments:
        """What `LocalNodeService` and `roll_node` need."""
        blocking, timeout_s = self.options
        return RestartArguments(
            node_id=node.node_id, log_dir=node.log_dir, folder=self.folder, blocking=blocking, timeout_s=timeout_s
        )

    def _step(self, node: LocalNode) -> Step:
        arguments: RestartArguments = {**self.arguments(node), "since_ms": node.started_ms}
        sentence = f"restart {self.facts.name(node.node_id)}, and wait until its replicas are in sync"
        return Step(restart_node.name, sentence, arguments, Risk.DISRUPTIVE, (_restart(node),))


def restart_plan(
    title: str, steps: tuple[Step, ...], consequences: tuple[Consequence, ...], options: RollingOptions
) -> Plan:
    """Return the plan of steps that each restart one node."""
    resources = tuple(step.about[0] for step in steps)
    changes = tuple(Change(resource, {"restarted": False}, _RESTARTED) for resource in resources)
    return Plan(
        title,
        changes,
        steps,
        consequences=consequences,
        allowed=options.allowed,
        wants=SnapshotRequest(resources=resources),
    )


def _restart(node: LocalNode) -> Resource:
    return _named(node.node_id, node.started_ms, node.log_dir)


def _named(node_id: int, since_ms: int, log_dir: str) -> Resource:
    return Resource("restart", f"{node_id}@{since_ms}@{log_dir}")


def observe_restarts(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Whether each node runs since later than its name says."""
    found = {}
    for name in names:
        _, since, log_dir = name.split("@", 2)
        node = local_nodes.describe(Path(log_dir))
        found[name] = {"restarted": node.is_running and node.started_ms > int(since)}
    return ObservedStates(dict(found), {})


class LocalNodeService:
    """A node of a data folder. Raises LogctlError if the directory is another node's."""

    def __init__(self, cluster: Cluster, arguments: RestartArguments) -> None:
        self.node_id, self.folder = int(arguments["node_id"]), Path(arguments["folder"])
        self._log_dir, self._since_ms = Path(arguments["log_dir"]), int(arguments.get("since_ms", 0))
        node = self.describe()
        if node.node_id != self.node_id or node.cluster_id != cluster.cluster_id:
            raise OperationFailed(
                f"{node.log_dir} belongs to node {node.node_id} of cluster {node.cluster_id}, not to node "
                f"{self.node_id} of the connected cluster"
            )
        if node.pid is not None and node.pid <= 0:
            raise Declined(
                f"cannot stop node {self.node_id}: its log directory is locked by a process whose id cannot be found",
                "restart the node on the host or in the container where it runs",
            )

    def describe(self) -> LocalNode:
        return local_nodes.describe(self._log_dir)

    def prepare(self, deadline: Deadline) -> bool:
        node = self.describe()
        return not (node.is_running and node.started_ms > self._since_ms)

    def is_running(self) -> bool:
        node = self.describe()
        return node.is_running and node.state != "stopping"

    def restart(self, deadline: Deadline) -> None:
        self.stop(deadline)
        self.start(deadline)

    def stop(self, deadline: Deadline) -> None:
        node = self.describe()
        if node.is_running:
            resume(node)  # a suspended process does not handle SIGTERM
            if node.state != "stopping":
                local_nodes.ask_to_stop(node)
            local_nodes.wait_for_end(node, deadline.left_s)

    def start(self, deadline: Deadline) -> None:
        deadline.renew()
        start_node(self.folder, self.node_id, deadline.left_s)

    def check_alive(self) -> None:
        if not self.describe().is_running:
            raise OperationFailed(
                f"node {self.node_id} exited after its restart",
                f"see the log of node {self.node_id}, {self._log_dir}.log; no further node was stopped",
            )


def restart_timeout_s(session: Session, arguments: RollingArguments) -> float:
    """Return how long a restart waits for its node: --node-timeout, else a given --timeout, else the long default."""
    if node_timeout_s := arguments.get("timeout_s"):
        return node_timeout_s
    if session.has_chosen_timeout:
        return session.timeout_s
    return max(NODE_TIMEOUT_S, session.timeout_s)


def rolled(
    session: Session, resource: Resource, service: NodeService, arguments: RollingArguments
) -> Generator[Event, None, ExplainedOutcomes]:
    """Takes a step's node through `roll_node`; the outcome counts as verified."""
    cluster, node_id = session.cluster, int(arguments["node_id"])
    with only_restart_on(cluster.cluster_id, Journal().folder, node_id):
        yield from roll_node(cluster, node_id, service, RollingOptions.of(arguments, session.allowed), session.deadline)
    outcomes = ExplainedOutcomes([resource])
    outcomes.seen[resource] = {BY_STEP: True}
    return outcomes


@action("restart.node")
def restart_node(session: Session, arguments: RestartArguments, dry: bool) -> Outcomes | RunningAction:
    """The action of a step: stops the node in order, starts it as it was started before, and waits for its replicas."""
    if dry:
        return {}
    resource = _named(int(arguments["node_id"]), int(arguments["since_ms"]), arguments["log_dir"])
    arguments = {**arguments, "timeout_s": restart_timeout_s(session, arguments)}
    return rolled(session, resource, LocalNodeService(session.cluster, arguments), arguments)
