"""Tiered storage when nodes are started with Apache Kafka, or return from it (`local/apache/tiering.py`)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from logctl.local import local_nodes, start_options
from logctl.local.node_engines import kafka_version_of, load_engines
from logctl.local.start_flags import StartFlags, choose

if TYPE_CHECKING:
    from logctl.engine.config.config_file import ConfigFileEntry
    from logctl.local.apache.by_config import ByConfig
    from logctl.local.apache.engine import ApacheFlags
    from logctl.local.apache.tiering import TierChoice


def checked_for_tier(folder: Path, named: str | None, flags: ApacheFlags, asked: StartFlags) -> ApacheFlags:
    """The flags, with the version of Apache Kafka that the store needs if the folder has none. Raises LogctlError,
    before the folder is changed, if the engine of a node could not read its remote segments."""
    engines = load_engines(folder)
    if "apache" not in (named, engines.engine, *engines.exceptions.values()) or named not in (None, "apache", "logctl"):
        return flags
    from logctl.cli.shell.output import note
    from logctl.local.apache import VERSION, tiering
    from logctl.local.apache.engine import wish

    chosen = choose(folder, asked)
    for node_id, log_dir in _nodes_to_start(folder, named).items():
        settings, before = chosen.options.of(node_id), engines.of(node_id)
        if (named or before) == "logctl":
            if before == "apache":
                tiering.refuse_unreadable_by_logctl(settings, log_dir)
            continue
        if before == "logctl":
            tiering.refuse_without_store(settings, log_dir)
            tiering.refuse_expiring_metadata(settings, log_dir)
        version = wish(None, (), flags).version or kafka_version_of(folder)
        if version is None and (version := tiering.default_version(settings, log_dir)):
            flags = flags._replace(kafka_version=version)
        is_new = asked.check_store and settings != start_options.load(folder).of(node_id)
        tiering.tier_choice(settings, version or VERSION, log_dir, note, chosen.given, makes_folder=is_new)
    return flags


def _nodes_to_start(folder: Path, named: str | None) -> dict[int, Path]:
    """Log directories by node id. A running node of another engine counts, so that it is not stopped in vain."""
    nodes = local_nodes.nodes_in(folder)
    if not nodes:
        return {1: local_nodes.log_dir_of(folder, 1)}
    starting = (node for node in nodes if not node.is_running or named not in (None, node.engine))
    return {node.node_id: Path(node.log_dir) for node in starting}


def with_tier(config: ByConfig) -> ByConfig:
    """The translated settings of a logctl node, with those of the plugin in the place of the store's URL."""
    from logctl.local.apache.tiering import refuse_expiring_metadata

    refuse_expiring_metadata(config.settings, config.metadata_dir)
    choice = reported_choice(config.settings, config.version, config.metadata_dir)
    return replace(config, settings=choice.applied(config.settings))


def check_config_for_logctl(entries: Sequence[ConfigFileEntry]) -> None:
    """Raises Declined if the file is that of an Apache Kafka whose remote segments logctl could not read."""
    if any(entry.name == "remote.log.storage.manager.class.name" for entry in entries):
        from logctl.engine.config.settings import Settings
        from logctl.local.apache.tiering import refuse_unreadable_by_logctl

        log_dir = Path(Settings.of(entries).metadata_dir)
        refuse_unreadable_by_logctl({entry.name: entry.text for entry in entries}, log_dir)


def reported_choice(settings: Mapping[str, str], version: str, log_dir: Path) -> TierChoice:
    """The choice for a start, with a warning if tiered storage is off. Raises LogctlError."""
    from logctl.cli.shell.output import note
    from logctl.local.apache.tiering import tier_choice

    choice = tier_choice(settings, version, log_dir, note)
    if choice.obstacle is not None:
        note(f"warning: Apache Kafka runs without tiered storage: {choice.obstacle.reason}; {choice.obstacle.remedy}")
    return choice
