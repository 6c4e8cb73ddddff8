"""The work of `kafka-storage format`, whose config file may stand for a container's variables."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path

from logctl.engine.config.config_file import read_config
from logctl.engine.node import format_node
from logctl.local.bundled.scram_arguments import parse_credential
from logctl.local.container.settings import container_settings, last_of_each, stands_for_variables


class ScriptFormat:
    """A container's CLUSTER_ID overrides `cluster_id`: Testcontainers for Go passes a random id beside it."""

    def __init__(self, config: str, cluster_id: str, variables: Mapping[str, str]) -> None:
        container = container_settings(variables) if stands_for_variables(Path(config)) else None
        self._entries = last_of_each(container.entries) if container else read_config(config)
        self.cluster_id = container.cluster_id if container and container.cluster_id else cluster_id
        texts = {entry.name: entry.text for entry in self._entries}
        self.directories = [path.strip() for path in texts.get("log.dirs", texts.get("log.dir", "")).split(",")]

    def run(self, voters: str, scram_arguments: Sequence[str]) -> list[str]:
        """Format the log directories; returns what was done. Raises LogctlError."""
        credentials = [parse_credential(text) for text in scram_arguments]
        return format_node(self._entries, self.cluster_id, voters, credentials=credentials)
