"""Which engine starts a data folder. A folder may change its engine, because both engines read the same directories."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from logctl.common.errors import Declined, UsageError
from logctl.local import local_cluster, local_nodes, start_options
from logctl.local.node_engines import (
    ENGINE_NAMES,
    ENGINES,
    NodeEngines,
    engine_of,
    is_switched,
    kafka_version_of,
    load_engines,
    save_engines,
)
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartFlags, check_format, choose
from logctl.local.tier_store import prepare_store, warn_of_missing_folder


def prepare_folder(folder: Path, flags: StartFlags, reporter: Reporter) -> StartFlags:
    """Store the engine that the flags name, and check their tiered storage. Returns the flags for `lifecycle.start`,
    with the engine whose layout the folder is started from. Raises LogctlError."""
    check_format(flags.log_format)
    flags = checked_for_tier(folder, flags, reporter)
    _refuse_older_kafka(folder, flags)
    engine = _engine_for(folder, flags, reporter)
    prepare_store(folder, flags, reporter, folders_only=engine == "apache")
    if engine != "apache":  # Apache Kafka is refused, or runs without tiered storage
        warn_of_missing_folder(folder, flags, reporter)
    return flags._replace(engine=engine)


def _refuse_older_kafka(folder: Path, flags: StartFlags) -> None:
    """Raise Declined if a node is to start with an Apache Kafka that cannot read the folder."""
    engines = load_engines(folder)
    if any((flags.engine or engines.of(node_id)) == "apache" for node_id in _nodes_to_start(folder, flags.engine)):
        from logctl.local.apache.releases import refuse_older_than_folder

        refuse_older_than_folder(folder, flags.kafka()[0] or kafka_version_of(folder))


def _engine_for(folder: Path, flags: StartFlags, reporter: Reporter) -> str:
    """The engine whose layout the folder is to be started from; the engine of the flags becomes that of all nodes.
    Raises UsageError and Declined."""
    named = flags.engine
    if named is not None and named not in ENGINES:
        raise UsageError(f"--engine must be logctl or apache, not {named!r}")
    remembered, engines = engine_of(folder), load_engines(folder)
    others = [node for node in local_nodes.running_in(folder) if named not in (None, node.engine)]
    if others:
        raise Declined(
            f"cannot change the broker implementation (--engine) of the nodes in {folder} "
            f"while node {others[0].node_id} runs with {ENGINE_NAMES[others[0].engine]}",
            f"stop the nodes first with `logctl down{local_nodes.data_flag(folder)}`",
        )
    engine = named or engines.engine
    if engine == "logctl" and (named or not engines.exceptions):
        flags.check_nodes()
        if given := flags.of_apache():
            raise UsageError(
                f"{given[0]} applies only to Apache Kafka nodes",
                f"add --engine apache to run Apache Kafka instead of logctl's own broker, or leave out {given[0]}",
            )
    if _has_several_nodes(folder):
        _switch_several(folder, engines, flags, reporter)
        return remembered
    if (engine, remembered) == ("logctl", "apache"):
        _back_to_bundled(folder, reporter)
    return engine


def _has_several_nodes(folder: Path) -> bool:
    if engine_of(folder) == "apache":
        from logctl.local.apache import layout

        laid = layout.load(folder)
        return is_switched(folder) or (laid is not None and len(laid.members) > 1)
    return local_cluster.load_layout(folder) is not None


def _switch_several(folder: Path, before: NodeEngines, flags: StartFlags, reporter: Reporter) -> None:
    """The folder keeps its layout; only the engine of its nodes is stored."""
    if flags.controllers == "separate" and engine_of(folder) == "logctl":
        raise UsageError(
            f"--controllers separate applies only to a new cluster, and {folder} already holds a cluster",
            "leave out --controllers",
        )
    after = before._replace(engine=flags.engine, exceptions={}) if flags.engine else before
    if is_switched(folder) or after != before:
        after = after.with_kafka(*flags.kafka())
    if after == before:
        return
    if after.engine == "apache":
        from logctl.local.jvm.install import require_kafka
        from logctl.local.jvm.kafka_jars import VERSION

        require_kafka(after.kafka_version or VERSION, after.kafka_home, reporter)
    save_engines(folder, after)
    if after.engine != before.engine:
        back = f"logctl up --engine {before.engine}{local_nodes.data_flag(folder)}"
        reporter.note(f"switching the data in {folder} to {ENGINE_NAMES[after.engine]}; switch back with `{back}`")
        if after.engine == "apache":
            reporter.note(
                "Apache Kafka acknowledges a write before the write is on disk, regardless of log.flush.policy"
            )


def _back_to_bundled(folder: Path, reporter: Reporter) -> None:
    """Run a single node's directory with the bundled engine from now on."""
    from logctl.local.apache import layout

    before = layout.load(folder)
    assert before is not None
    layout.save(folder, replace(before, engine="logctl"))
    back = f"logctl up --engine apache{local_nodes.data_flag(folder)}"
    reporter.note(f"switching the data in {folder} from Apache Kafka to logctl's own broker; switch back with `{back}`")


def checked_for_tier(folder: Path, flags: StartFlags, reporter: Reporter) -> StartFlags:
    """The flags, with the version of Apache Kafka that the store needs if the folder has none. Raises LogctlError,
    before the folder is changed, if the engine of a node could not read its remote segments."""
    named, engines = flags.engine, load_engines(folder)
    if "apache" not in (named, engines.engine, *engines.exceptions.values()) or named not in (None, "apache", "logctl"):
        return flags
    from logctl.local.apache import tiering
    from logctl.local.jvm.kafka_jars import VERSION

    chosen = choose(folder, flags)
    for node_id, log_dir in _nodes_to_start(folder, named).items():
        settings, before = chosen.options.of(node_id), engines.of(node_id)
        if (named or before) == "logctl":
            if before == "apache":
                tiering.refuse_unreadable_by_logctl(settings, log_dir)
            continue
        if before == "logctl":
            tiering.refuse_without_store(settings, log_dir)
            tiering.refuse_expiring_metadata(settings, log_dir)
        version = flags.kafka()[0] or kafka_version_of(folder)
        if version is None and (version := tiering.default_version(settings, log_dir)):
            flags = flags._replace(kafka_version=version)
        is_new = flags.check_store and settings != start_options.load(folder).of(node_id)
        tiering.tier_choice(settings, version or VERSION, log_dir, reporter.note, chosen.given, makes_folder=is_new)
    return flags


def _nodes_to_start(folder: Path, named: str | None) -> dict[int, Path]:
    """Log directories by node id. A running node of another engine counts, so that it is not stopped in vain."""
    nodes = local_nodes.nodes_in(folder)
    if not nodes:
        return {1: local_nodes.log_dir_of(folder, 1)}
    starting = (node for node in nodes if not node.is_running or named not in (None, node.engine))
    return {node.node_id: Path(node.log_dir) for node in starting}
