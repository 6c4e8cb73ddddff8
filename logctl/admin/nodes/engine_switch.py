"""Changes the engine of a data folder's nodes one after the other (`rolling.py` has the step).

A node is started on its own directory with the other engine, which `local/node_engines.py` stores. A node that cannot
start with the new engine is started with its previous engine again, and the operation ends there.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext, suppress
from itertools import chain
from pathlib import Path
from typing import Final, NamedTuple, NotRequired

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Outcomes, RunningAction
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import BY_STEP, ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.restart import LocalNodeService, RestartArguments, RestartNodes, rolled
from logctl.admin.nodes.rolling import NODE_TIMEOUT_S, RollingArguments, RollingOptions
from logctl.admin.nodes.tiered_switch import ClusterTiering, cluster_tiering
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common import metrics_listener
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, OperationFailed, UsageError
from logctl.common.node_description import LocalNode
from logctl.local import local_nodes, start_options
from logctl.local.apache.releases import refuse_older_than_folder
from logctl.local.jvm.install import install_kafka
from logctl.local.jvm.kafka_jars import VERSION
from logctl.local.jvm.tier_plugin import fetch_plugin
from logctl.local.node_engines import ENGINE_NAMES, ENGINES, engine_of, kafka_version_of, load_engines, save_engines
from logctl.local.reporter import Reporter
from logctl.tier.engines import apache_obstacle, kafka_version_for, needs_fetched_plugin

_DIFFERENCES: Final = {
    "apache": (
        "Apache Kafka acknowledges writes before they are on disk: a power failure of all replicas can lose "
        "acknowledged records",
        "settings that only logctl has, such as log.flush.policy and metrics.listener, are kept but have no effect on "
        "Apache Kafka",
        "Apache Kafka 4 refuses SCRAM logins from librdkafka before 2.6.1, which older builds of kcat use: upgrade "
        "such clients first",
    ),
    "logctl": ("logctl's own broker does not serve two-phase commits: end them first, or their clients stop working",),
}
"""By the new engine."""
_METRICS: Final = {
    "apache": "nodes stop serving logctl's metrics after the switch to Apache Kafka: if Prometheus scrapes the nodes, "
    "repeat `logctl metrics setup` afterwards, or the alert LogctlNodeDown fires",
    "logctl": "a node with metrics.listener starts to serve logctl's metrics after the switch from Apache Kafka to "
    "logctl's own broker: repeat `logctl metrics setup` afterwards, so that Prometheus scrapes the node",
}


def engine_warnings(engine: str, *, has_metrics: bool) -> list[Consequence]:
    """Return the warnings about what changes with the switch to this engine."""
    metrics = [warning("gauges-change", _METRICS[engine], engine=engine)] if has_metrics else []
    return [*(warning("engine-differs", text, engine=engine) for text in _DIFFERENCES[engine]), *metrics]


class SwitchArguments(RestartArguments):
    engine: str
    previous: NotRequired[str]
    heap: NotRequired[str]


class SwitchLocalNodes(NamedTuple):
    restart: RestartNodes
    engine: str
    tiering: ClusterTiering
    heap: str | None = None

    @classmethod
    def of(cls, restart: RestartNodes, engine: str, cluster: Cluster, deadline: Deadline) -> SwitchLocalNodes:
        options = start_options.load(Path(restart.folder))
        settings = (options.of(node.node_id) for node in restart.nodes)
        return cls(restart, engine, cluster_tiering(cluster, settings, deadline))

    def check(self) -> None:
        """Raises UsageError and Declined."""
        folder = Path(self.restart.folder)
        if len(local_nodes.nodes_in(folder)) < 2:
            flag = local_nodes.data_flag(folder)
            raise UsageError(
                "a single-node cluster must be stopped to switch between logctl's own broker and Apache Kafka",
                f"run `logctl down{flag}`, then `logctl up --engine {self.engine}{flag}`",
            )
        mode = start_options.load(folder).settings.get("ssl.mode", "require")
        if self.engine == "apache" and mode != "require":
            raise Declined(
                f"the nodes have logctl's setting ssl.mode={mode}, which needs listeners that serve both TLS and "
                "plain connections; Apache Kafka has no such listeners",
                f"run the remaining stages of {Command('node secure')}, up to `require`, then repeat the command",
            )

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(
            None, resources=tuple(_resource(node.node_id, self.restart.folder) for node in self.restart.nodes)
        )

    def plan(self, snapshot: Snapshot) -> Plan:
        title = f"switch the nodes to {ENGINE_NAMES[self.engine]}"
        stored = {
            node.node_id: (snapshot.states[_resource(node.node_id, self.restart.folder)] or {})["engine"]
            for node in self.restart.nodes
        }
        nodes = tuple(
            node
            for node in self.restart.nodes
            if not (node.is_running and node.engine == stored[node.node_id] == self.engine)
        )
        if not nodes and self.heap not in (None, start_options.load(Path(self.restart.folder)).heap):
            flag = local_nodes.data_flag(Path(self.restart.folder))
            raise UsageError(
                "--heap applies to nodes that switch, but the nodes already run Apache Kafka",
                f"run `logctl down{flag}`, then `logctl up --heap {self.heap}{flag}`",
            )
        if not nodes:
            return Plan(title, notes=(f"the nodes already run {ENGINE_NAMES[self.engine]}",))
        folder = Path(self.restart.folder)
        of_tier = [_tier_warnings(self.tiering, folder, node.node_id, self.engine) for node in nodes]
        has_metrics = any(start_options.load(folder).of(node.node_id).get(metrics_listener.SETTING) for node in nodes)
        warnings = (
            *self.restart._replace(nodes=nodes).consequences(snapshot),
            *engine_warnings(self.engine, has_metrics=has_metrics),
            *chain.from_iterable(of_tier),
        )
        steps = tuple(self._step(node, stored[node.node_id]) for node in nodes)
        changes = tuple(
            Change(step.about[0], {"engine": stored[node.node_id]}, {"engine": self.engine, BY_STEP: True})
            for node, step in zip(nodes, steps, strict=True)
        )
        resources = tuple(change.resource for change in changes)
        plan = Plan(
            title, changes, steps, allowed=self.restart.options.allowed, wants=SnapshotRequest(resources=resources)
        )
        return plan.with_consequences(warnings)

    def _step(self, node: LocalNode, previous: str) -> Step:
        arguments = self.restart.arguments(node)
        arguments["timeout_s"] = self.restart.options.timeout_s or NODE_TIMEOUT_S
        forward: SwitchArguments = {**arguments, "engine": self.engine, "previous": previous}  # type: ignore[typeddict-item]
        backward = forward.copy()
        backward["engine"] = backward.pop("previous")
        if self.heap is not None:
            forward["heap"] = self.heap
        back = f"restart node {node.node_id} with {ENGINE_NAMES[previous]}"
        undo = Undo(switch_engine.name, back, backward, Risk.DISRUPTIVE)
        sentence = f"restart {self.restart.facts.name(node.node_id)}: it will then run {ENGINE_NAMES[self.engine]}"
        sentence += f" with a heap of {self.heap}" if self.heap else ""
        about = (_resource(node.node_id, self.restart.folder),)
        return Step(switch_engine.name, sentence, forward, Risk.DISRUPTIVE, about, undo)


def _tier_warnings(tiering: ClusterTiering, folder: Path, node_id: int, engine: str) -> tuple[Consequence, ...]:
    """Raises Declined if the engine could not read the node's remote segments or metadata."""
    version = (_kafka_version(tiering, folder, node_id) or VERSION) if engine == "apache" else None
    warnings = tiering.consequences(start_options.load(folder).of(node_id), version, is_local=True)
    refuse_older_than_folder(folder, version)
    return warnings


def _kafka_version(tiering: ClusterTiering, folder: Path, node_id: int) -> str | None:
    """The folder's own choice, else the version that its store needs; None for the default."""
    return kafka_version_of(folder) or kafka_version_for(start_options.load(folder).of(node_id), tiering.metadata_level)


def _resource(node_id: int, folder: str) -> Resource:
    return Resource("engine", f"{node_id}@{folder}")


def observe_engines(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """The engine that each node gets at its next start. A name is ID@FOLDER."""
    states: dict[str, State] = {}
    for name in names:
        node_id, _, folder = name.partition("@")
        states[name] = {"engine": load_engines(Path(folder)).of(int(node_id))}
    return ObservedStates(states, {})


class _SwitchedService(LocalNodeService):
    def __init__(self, cluster: Cluster, arguments: SwitchArguments) -> None:
        super().__init__(cluster, arguments)
        self._engine: str = arguments["engine"]
        self._previous: str = arguments.get("previous", self._engine)
        self._replaced: str | None = None
        self._cluster = cluster
        self._heap = arguments.get("heap")

    def prepare(self, deadline: Deadline) -> bool:
        if load_engines(self.folder).of(self.node_id) == self._engine != self._previous:  # by an interrupted run
            self._replaced = self._previous
        if self.is_running() and self.describe().engine == self._engine:
            self._store(self._engine)
            return False
        # Checked again, because a saved plan or an undo may be older than a tiered topic.
        tiering = cluster_tiering(self._cluster, [start_options.load(self.folder).of(self.node_id)], deadline)
        _tier_warnings(tiering, self.folder, self.node_id, self._engine)
        if self._engine == "apache":
            self._prepare_apache(tiering)
        return True

    def _prepare_apache(self, tiering: ClusterTiering) -> None:
        version = _kafka_version(tiering, self.folder, self.node_id)
        _install_apache(self.folder, version)
        if self._heap is not None:
            start_options.save(self.folder, start_options.load(self.folder)._replace(heap=self._heap))
        settings = start_options.load(self.folder).of(self.node_id)
        if needs_fetched_plugin(settings) and not apache_obstacle(settings, version or VERSION, tiering.metadata_level):
            with nullcontext() if tiering.topics else suppress(LogctlError):  # the node then starts without the store
                fetch_plugin()
        if version != kafka_version_of(self.folder):
            save_engines(self.folder, load_engines(self.folder).with_kafka(version, None))

    def restart(self, deadline: Deadline) -> None:
        previous = load_engines(self.folder).of(self.node_id)
        self.stop(deadline)
        if previous != self._engine:
            self._replaced = previous
        self._store(self._engine)
        self.start(deadline)

    def put_back(self, deadline: Deadline) -> bool:
        if self._replaced is None:
            return False
        self._store(self._replaced)
        super().restart(deadline)
        return True

    def _store(self, engine: str) -> None:
        ids = [node.node_id for node in local_nodes.nodes_in(self.folder)]
        save_engines(self.folder, load_engines(self.folder).with_node(self.node_id, engine, ids))


def _install_apache(folder: Path, kafka_version: str | None) -> None:
    """Check Java, and fetch missing artifacts. Raises OperationFailed."""
    engines = load_engines(folder)
    if engines.kafka_home is not None or engine_of(folder) == "apache":
        return  # the folder has run with its own choice of Apache Kafka
    try:
        install_kafka(kafka_version, Reporter())
    except LogctlError as error:
        raise OperationFailed(
            f"Apache Kafka cannot run on this machine: {error.message}",
            "the node was not stopped; run `logctl engine install apache`, then repeat the command",
        ) from error


def or_put_back(
    step: RunningAction,
    put_back: Callable[[Deadline], bool],
    arguments: RollingArguments,
    deadline: Deadline,
) -> RunningAction:
    """Runs the step. If the new process fails, `put_back` starts the node as it was; it returns False if the node was
    not changed. A node that is only slow is left running."""
    try:
        return (yield from step)
    except OperationFailed as error:
        try:
            if put_back(Deadline(RollingOptions.of(arguments).timeout_s or NODE_TIMEOUT_S, whole=deadline)):
                error.hint = f"the node was started again with its previous engine and version; {error.hint}"
        except LogctlError as failure:
            failed = f"rolling the node back to its previous engine and version also failed ({failure.message})"
            error.hint = f"{failed}; {error.hint}"
        deadline.renew()
        raise


@action("engine.switch")
def switch_engine(session: Session, arguments: SwitchArguments, dry: bool) -> Outcomes | RunningAction:
    """The action of a step."""
    if arguments["engine"] not in ENGINES:
        raise UsageError(f"the plan names the unknown broker engine {arguments['engine']!r}")
    if dry:
        return {}
    service = _SwitchedService(session.cluster, arguments)
    step = rolled(session, _resource(service.node_id, arguments["folder"]), service, arguments)
    return or_put_back(step, service.put_back, arguments, session.deadline)
