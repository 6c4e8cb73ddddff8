"""Reads the topics and the settings of a node that does not run."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from logctl.common.errors import LogctlError


class StoredTopics(NamedTuple):
    """`configs`: by topic, what is set on the topic itself. `dynamic`: the node's dynamic broker settings."""

    configs: Mapping[str, Mapping[str, str]] = {}
    dynamic: Mapping[str, str] = {}


def configured_node(config: str) -> tuple[Path, int, dict[str, str]] | None:
    """Return the metadata directory, the node id and the settings of a config file; None if the file names no
    directory. Raises UsageError."""
    from logctl.engine.config.config_file import read_config

    settings = {entry.name: entry.text for entry in read_config(config)}
    directories = settings.get("metadata.log.dir") or settings.get("log.dirs") or settings.get("log.dir")
    if not directories:
        return None
    node_id = settings.get("node.id", "")
    return Path(directories.split(",")[0].strip()), int(node_id) if node_id.isdecimal() else -1, settings


def stored_topics(log_dir: Path, node_id: int) -> StoredTopics:
    """Return what the metadata log holds; nothing for an unreadable log, which the start then reports."""
    from logctl.engine.broker.metadata.loader import peek_image
    from logctl.engine.log.disk import RealDisk

    try:
        image = peek_image(RealDisk(), str(log_dir))
    except LogctlError, OSError:
        return StoredTopics()
    configs = {name: image.topic_configs(name) for name in sorted(image.topics)}
    return StoredTopics(configs, {**image.broker_configs(None), **image.broker_configs(node_id)})
