"""Apache Kafka as a `NodeEngine`. Flags and messages are those of bundled nodes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from logctl.common.detached import reap_in_background
from logctl.common.errors import OperationFailed
from logctl.common.identifiers import new_cluster_id
from logctl.common.node_description import LocalNode
from logctl.common.ports import distinct_ports
from logctl.common.process_log import ProcessLog
from logctl.common.system.private_folders import open_private
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.local import local_nodes, start_options
from logctl.local.apache import cluster, layout
from logctl.local.apache.by_config import ByConfig, NodeConfigs
from logctl.local.apache.cluster import ApacheNodes, LogEvent, NodePlan
from logctl.local.apache.foreground import attend, log_to_terminal, refuse_other_cluster, with_tier
from logctl.local.apache.layout import ApacheLayout, ApacheMember
from logctl.local.apache.node import ApacheNode, why_failed
from logctl.local.apache.tiering import reported_choice
from logctl.local.apache.translation import for_apache
from logctl.local.engine_choice import checked_for_tier
from logctl.local.jvm.install import require_kafka
from logctl.local.jvm.kafka_jars import VERSION
from logctl.local.local_nodes import log_dir_of, log_file_of
from logctl.local.metrics_ports import without_kept_metrics
from logctl.local.node_engines import engine_of, is_switched, load_engines
from logctl.local.probe import answers
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartChoice, StartFlags, choose, no_such_node
from logctl.local.start_plan import (
    NodeStart,
    NodeStatus,
    OnReady,
    ReadyNodes,
    StartPlan,
    WaitUntilReady,
    report_running,
)


def plan(folder: Path, flags: StartFlags, reporter: Reporter) -> StartPlan | None:
    decided, members, chosen = _decide(folder, flags, reporter)
    if flags.node_id is None:
        for node in local_nodes.running_in(folder):
            report_running(node, reporter)
    elif flags.node_id not in (ids := [member.node_id for member in decided.members]):
        raise no_such_node(folder, flags.node_id, ids)
    elif not (members := [member for member in members if member.node_id == flags.node_id]):
        reporter.note(f"node {flags.node_id} is already running")
    if not members:
        return None
    brokers = decided.brokers
    ports = {broker.node_id: broker.port for broker in brokers if broker in members and len(brokers) > 1}
    ready = ReadyNodes([f"127.0.0.1:{broker.port}" for broker in brokers], ports)
    if _has_bundled_nodes(folder):
        return StartPlan(chosen, _with_own_settings(folder, decided, members, reporter), flags.detach, ready)

    def run_in_foreground(on_ready: OnReady) -> None:
        nodes = ApacheNodes(folder, decided, log_to_terminal(chosen.log_format, reporter), logs_to_files=False)
        if message := chosen.taken_over(flags):
            nodes.log_event("settings", message, 0)
        attend(nodes, members, start_options.remembered_if_started(folder, chosen.options))

    ids = [member.node_id for member in members]
    starts = [NodeStart(node_id, (), log_dir_of(folder, node_id), apache_layout=decided) for node_id in ids]
    return StartPlan(chosen, [starts], flags.detach, ready, run_in_foreground)


def _decide(
    folder: Path, flags: StartFlags, reporter: Reporter, cluster_id: str | None = None
) -> tuple[ApacheLayout, list[ApacheMember], StartChoice]:
    """Return the layout of the folder, its members that do not run, and the options to store."""
    chosen, stored = choose(folder, flags), layout.load(folder)
    running = tuple(node.node_id for node in local_nodes.running_in(folder))
    port = flags.port
    if not running and port is None and (stored is None or len(stored.brokers) == 1):
        port = chosen.options.port  # of the bundled engine, which ran the node before
    version, kafka_home = flags.kafka()
    options = layout.ApacheOptions(
        nodes=flags.nodes,
        controllers=flags.controllers,
        port=port,
        version=version,
        kafka_home=kafka_home,
        heap=chosen.options.heap,
        settings=without_kept_metrics(chosen),
        of_nodes=chosen.options.of_nodes,
    )
    first_node = local_nodes.read_properties(log_dir_of(folder, 1) / "meta.properties")
    if first_node and (stored is None or stored.engine != "apache"):
        back = f"logctl up --engine logctl{local_nodes.data_flag(folder)}"
        reporter.note(f"switching the data in {folder} to Apache Kafka; switch back with `{back}`")
    state = layout.ApacheFolderState(stored, first_node.get("cluster.id"), running)
    decided = layout.decide(options, state, lambda: cluster_id or new_cluster_id(), distinct_ports())
    members = [member for member in decided.members if member.node_id not in running]
    for member in members:
        decided.node(folder, member).refuse_taken_ports()
    if any(load_engines(folder).of(member.node_id) == "apache" for member in members) or not is_switched(folder):
        require_kafka(decided.version, decided.kafka_home, reporter)
    if members and not _has_bundled_nodes(folder):
        log_dir = log_dir_of(folder, members[0].node_id)
        decided = replace(decided, tier=reported_choice(decided.settings, decided.version, log_dir, reporter))
    return decided, members, chosen._replace(options=chosen.options._replace(port=decided.brokers[0].port))


def _has_bundled_nodes(folder: Path) -> bool:
    engines = load_engines(folder)
    return is_switched(folder) and "logctl" in (engines.engine, *engines.exceptions.values())


def _with_own_settings(
    folder: Path, decided: ApacheLayout, members: Sequence[ApacheMember], reporter: Reporter
) -> Iterator[list[NodeStart]]:
    """Yield the members as one wave, formatted and with settings that either engine takes."""
    starts = []
    for member, node in _format(folder, decided, members, reporter).items():
        settings = [ConfigFileEntry(name, text, "logctl up") for name, text in node.properties().items()]
        starts.append(NodeStart(member.node_id, settings, node.data))
    yield starts


def _format(
    folder: Path, decided: ApacheLayout, members: Sequence[ApacheMember], reporter: Reporter
) -> dict[ApacheMember, ApacheNode]:
    nodes = ApacheNodes(folder, decided, lambda kind, message, node_id: reporter.note(message), logs_to_files=False)
    return nodes.prepare(members)


def format_folder(folder: Path, flags: StartFlags, cluster_id: str | None, reporter: Reporter) -> None:
    """Format all nodes of a new folder, and store the flags for `logctl up`."""
    refuse_other_cluster(log_dir_of(folder, 1), cluster_id)
    decided, members, chosen = _decide(folder, checked_for_tier(folder, flags, reporter), reporter, cluster_id)
    _format(folder, decided, members, reporter)
    start_options.save(folder, chosen.options)


@contextmanager
def starting(
    starts: Sequence[NodeStart], log_format: str, parent_pipe: int | None, reporter: Reporter
) -> Iterator[WaitUntilReady]:
    """The JVMs are launched by the wait, which holds the folder's start lock."""
    folder, ids = starts[0].log_dir.parent, [start.node_id for start in starts]
    planned = starts[0].apache_layout or _translated(folder, starts, reporter, dies_with_parent=parent_pipe is not None)
    log_event = _log_to_files(folder, [member.node_id for member in planned.members], log_format)
    nodes = ApacheNodes(folder, planned, log_event, logs_to_files=True)
    try:
        yield partial(nodes.bring_up, [member for member in planned.members if member.node_id in ids])
    finally:
        for process in filter(None, (node.process for node in nodes.started.values())):
            reap_in_background(process)


def _translated(folder: Path, starts: Sequence[NodeStart], reporter: Reporter, *, dies_with_parent: bool) -> NodePlan:
    """Return the nodes of a folder whose nodes have changed their engine. Raises LogctlError if they cannot run."""
    engines, heap = load_engines(folder), start_options.load(folder).heap
    if not engines.kafka_version and engine_of(folder) == "apache" and (stored := layout.load(folder)) is not None:
        engines = engines.with_kafka(stored.version, stored.kafka_home)
    version, home = engines.kafka_version, engines.kafka_home
    configs = [
        with_tier(ByConfig.checked(for_apache(start.settings), version, home, heap), reporter) for start in starts
    ]
    first = configs[0]
    require_kafka(first.version, first.kafka_home, reporter)
    by_member = {config.members[0]: config for config in configs}
    return NodeConfigs(by_member, first.cluster_id, first.version, dies_with_parent)


def _log_to_files(folder: Path, node_ids: Sequence[int], log_format: str) -> LogEvent:
    """Each node's entries go to its own file; what concerns all of them to every file."""

    def write_entry(kind: str, message: str, node_id: int) -> None:
        for owner in [node_id] if node_id else node_ids:
            path = log_file_of(log_dir_of(folder, owner))
            try:
                with open(path, "a", encoding="utf-8", opener=open_private) as file:
                    ProcessLog(file, log_format).log_event(kind, message)
            except OSError as error:
                raise OperationFailed(f"cannot write the log file {path}: {error.strerror}") from error

    return write_entry


def ready_message(start: NodeStart) -> str:
    node, details = start.node, "Apache Kafka"
    if start.apache_layout is not None:
        details = f"log in {log_file_of(start.log_dir)}, Apache Kafka's log in {layout.files_of(start.log_dir).log}"
    return f"node {start.node_id} is ready at {','.join(node.addresses)} (process {node.pid}, {details})"


def stop(nodes: Sequence[LocalNode], timeout_s: float, reporter: Reporter) -> None:
    def on_stopped(node: LocalNode, took_s: float) -> None:
        _log_stop(node, f"Node {node.node_id} stopped cleanly in {took_s:.1f} s")
        reporter.note(f"node {node.node_id} (process {node.pid}) stopped in {took_s:.1f} s")

    for node in nodes:
        _log_stop(node, "Stopping cleanly (logctl)")
    cluster.stop(nodes, timeout_s, on_stopped, progress=reporter.note)


def _log_stop(node: LocalNode, message: str) -> None:
    """Append to the node's log. A node stops even if its log cannot be written."""
    if node.diary:
        with suppress(OSError), open(node.diary, "a", encoding="utf-8", opener=open_private) as file:
            ProcessLog(file).log_event("stop", message)


def status(node: LocalNode) -> NodeStatus:
    """A node whose starting process has ended counts as starting until the node answers a request."""
    if node.state == "starting" and node.addresses and answers(node.addresses[0], 1.0):
        node = replace(node, state="running")
    log_dir = Path(node.log_dir)
    reason = why_failed(layout.files_of(log_dir)) if node.state == "died" else None
    return NodeStatus(node, reason, _kafka_version(log_dir.parent))


def _kafka_version(folder: Path) -> str | None:
    if engine_of(folder) == "apache" and (stored := layout.load(folder)) is not None:
        return stored.version
    return load_engines(folder).kafka_version or VERSION if is_switched(folder) else None
