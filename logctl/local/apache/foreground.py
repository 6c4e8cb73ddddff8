"""Nodes of Apache Kafka that this process attends and logs for, and the node of a config file."""

from __future__ import annotations

import itertools
import signal
import time
from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from pathlib import Path

from logctl.common.errors import UsageError
from logctl.common.identifiers import new_cluster_id
from logctl.common.system.private_folders import close_all_if_unused
from logctl.engine.config.config_file import read_config
from logctl.local import local_nodes
from logctl.local.apache import tiering
from logctl.local.apache.by_config import ByConfig, ConfiguredNode, start_lock_of
from logctl.local.apache.cluster import ApacheNodes, LogEvent
from logctl.local.apache.layout import ApacheMember
from logctl.local.apache.translation import for_apache
from logctl.local.jvm.install import require_kafka
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartFlags, given_settings
from logctl.local.start_plan import FOREGROUND_TIMEOUT_S, caught_signals


def attend(
    nodes: ApacheNodes, members: Sequence[ApacheMember], while_starting: AbstractContextManager[None] | None = None
) -> None:
    """Start the members, wait for their end, and stop them when a signal asks for that."""
    log_event, begun_s, seconds = nodes.log_event, time.monotonic(), itertools.count(1)

    def log_progress(message: str) -> None:
        if next(seconds) % 5 == 0:
            log_event("start", message, 0)

    with caught_signals(signal.SIGINT, signal.SIGTERM, signal.SIGHUP) as stop_signal:
        with while_starting or nullcontext():
            nodes.bring_up(members, FOREGROUND_TIMEOUT_S, log_progress, stop_signal)
        addresses = [nodes.started[member.node_id].address for member in members if member.is_broker]
        took_ms = int((time.monotonic() - begun_s) * 1000)
        next_step = f"; next: logctl topic create NAME -b {addresses[0]}" if addresses else ""
        log_event("ready", f"Ready at {' and '.join(addresses)} after {took_ms} ms{next_step}", 0)
        if nodes.wait_for_end(stop_signal):
            log_event("stop", f"Stopping cleanly ({stop_signal()})", 0)
            nodes.stop(stop_signal)


def log_to_terminal(log_format: str, reporter: Reporter) -> LogEvent:
    node_log = reporter.node_log(log_format)
    return lambda kind, message, node_id: node_log.log_event(kind, message, **({"node": node_id} if node_id else {}))


def run_config(path: str, flags: StartFlags, reporter: Reporter, *, translate: bool) -> None:
    """Run the node of a config file until the node is stopped. `translate`: the file is a logctl node's."""
    config = _read(path, flags, reporter, translate=translate)
    tiering.refuse_untranslated(config.settings)
    log_dir, node_id = config.log_dirs[0], config.members[0].node_id
    if not config.cluster_id:
        raise UsageError(
            f"{log_dir} has no meta.properties",
            "format the log directory with `logctl node format --engine apache --config FILE`",
        )
    require_kafka(config.version, config.kafka_home, reporter)
    log_event, lock = log_to_terminal(flags.log_format or "text", reporter), start_lock_of(log_dir)
    config = replace(config, write_line=lambda line: log_event("kafka", line, node_id))
    nodes = ApacheNodes(log_dir if lock else log_dir.parent, config, log_event, logs_to_files=False, lock=lock)
    try:
        attend(nodes, config.members)
    finally:
        if isinstance(node := nodes.started.get(node_id), ConfiguredNode):
            node.clean_up()


def format_config(
    path: str, flags: StartFlags, cluster_id: str | None, options: Sequence[str], reporter: Reporter
) -> None:
    """Let Apache's own tool format the directories of a config file. `options`: more arguments of that tool."""
    config = _read(path, flags, reporter, translate=False)
    log_dir = config.log_dirs[0]
    if identity := refuse_other_cluster(log_dir, cluster_id):
        owner = f"node {identity.get('node.id')} of cluster {identity.get('cluster.id')}"
        reporter.note(f"{log_dir} was already formatted for {owner}")
        return
    require_kafka(config.version, config.kafka_home, reporter)
    cluster_id = cluster_id or new_cluster_id()
    if any(option.startswith("--add-scram") for option in options):
        for warning in close_all_if_unused(dict.fromkeys([*config.log_dirs, config.metadata_dir])):
            reporter.warn(warning)
    config.format(cluster_id, options)
    reporter.note(f"{log_dir} is formatted for node {config.members[0].node_id} of cluster {cluster_id}")


def refuse_other_cluster(log_dir: Path, cluster_id: str | None) -> dict[str, str]:
    """Return the directory's meta.properties. Raises UsageError if they name another cluster."""
    identity = local_nodes.read_properties(log_dir / "meta.properties")
    if (owner := identity.get("cluster.id")) and cluster_id and owner != cluster_id:
        raise UsageError(
            f"{log_dir} belongs to cluster {owner}, not to cluster {cluster_id}",
            "nothing was changed; check the value of --cluster-id, or use an empty log directory",
        )
    return identity


def _read(path: str, flags: StartFlags, reporter: Reporter, *, translate: bool) -> ByConfig:
    given = given_settings(flags.settings)
    version, home = flags.kafka()
    entries = [*read_config(path), *given]
    if not translate:
        return ByConfig.checked({entry.name: entry.text for entry in entries}, version, home, flags.heap)
    config = ByConfig.checked(for_apache(entries), version, home, flags.heap)
    version = version or tiering.default_version(config.settings, config.metadata_dir) or config.version
    return with_tier(replace(config, version=version), reporter)


def with_tier(config: ByConfig, reporter: Reporter) -> ByConfig:
    """Return the translated settings of a logctl node, with those of the plugin in the place of the store's URL."""
    tiering.refuse_expiring_metadata(config.settings, config.metadata_dir)
    choice = tiering.reported_choice(config.settings, config.version, config.metadata_dir, reporter)
    return replace(config, settings=choice.applied(config.settings))
