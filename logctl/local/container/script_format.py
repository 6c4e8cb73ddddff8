"""The work of `kafka-storage format`, whose config file may stand for a container's variables."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path

from logctl.engine.config.config_file import read_config
from logctl.engine.config.settings import Settings
from logctl.engine.node import format_node
from logctl.engine.storage.log_dir_setup import JOINING
from logctl.local.bundled.scram_arguments import parse_credential
from logctl.local.container import volumes
from logctl.local.container.settings import (
    ROOT_VARIABLE,
    container_settings,
    is_scripts_file,
    last_of_each,
    stands_for_variables,
)
from logctl.wire.stored.user_scram_credential_record import UserScramCredentialRecord


class ScriptFormat:
    """A container's CLUSTER_ID overrides `cluster_id`: Testcontainers for Go passes a random id beside it.

    After the image's own server.properties is formatted, either kafka-server-start.sh starts the node of that file, or
    the entry point starts the node of the variables. So the directories of both nodes are formatted.
    """

    def __init__(self, config: str, cluster_id: str, variables: Mapping[str, str]) -> None:
        container = container_settings(variables) if stands_for_variables(Path(config)) else None
        self._entries = last_of_each(container.entries) if container else read_config(config)
        self.cluster_id = container.cluster_id if container and container.cluster_id else cluster_id
        texts = {entry.name: entry.text for entry in self._entries}
        self._variables = variables
        self._is_scripts_file = is_scripts_file(Path(config), texts, Path(variables.get(ROOT_VARIABLE) or "/"))
        self.directories = [path.strip() for path in texts.get("log.dirs", texts.get("log.dir", "")).split(",")]

    def run(self, voters: str, scram_arguments: Sequence[str], *, joins: bool = False) -> list[str]:
        """Format the log directories; returns what was done. Raises LogctlError.

        `joins`: --no-initial-controllers, with which Apache Kafka also formats a new cluster of fixed voters.
        """
        credentials = [parse_credential(text) for text in scram_arguments]
        messages = self._format_for_variables(voters, credentials) if self._is_scripts_file else []
        if joins and Settings.of(self._entries).voters:
            messages.append(
                "--no-initial-controllers: controller.quorum.voters is set, so a majority of these voters can start a "
                "new cluster; after a lost disk, format with `logctl node format --no-initial-controllers`"
            )
        elif joins:
            voters = JOINING
        return messages + format_node(self._entries, self.cluster_id, voters, credentials=credentials)

    def _format_for_variables(self, voters: str, credentials: Sequence[UserScramCredentialRecord]) -> list[str]:
        """Format the entry point's directories, unless they have data or are those of the file."""
        container = container_settings(self._variables)
        settings = Settings.of(container.entries)
        folders = [Path(path) for path in (settings.metadata_dir, *settings.log_dirs)]
        if Path(self.directories[0]) in folders:
            return []
        for folder in folders:
            volumes.refuse_unusable(folder)
            if volumes.has_data(folder):
                return [f"{folder} is already formatted, and keeps its cluster id and users"]
        messages = []
        if voters and (volumes.static_voter_ids(settings) or not settings.is_controller):
            voters = ""
            messages.append(f"the container's variables determine the voters for {folders[0]}")
        cluster_id = container.cluster_id or self.cluster_id
        return messages + format_node(last_of_each(container.entries), cluster_id, voters, container.users, credentials)
