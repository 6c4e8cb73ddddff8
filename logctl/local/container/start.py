"""`logctl node start --from-env`: formats new log directories, and runs the node."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.common.errors import UsageError
from logctl.engine.config.settings import Settings
from logctl.engine.log.disk import RealDisk
from logctl.engine.node import format_node
from logctl.engine.storage.meta_properties import read_identity
from logctl.local.bundled.single_node import run_entries
from logctl.local.container.settings import ContainerSettings, container_settings
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartFlags, check_format, given_settings

_APACHE_READY: Final = "In Apache Kafka's words: Transitioning from RECOVERY to RUNNING; Kafka Server started"
"""Testcontainers and many scripts wait for one of these two phrases in the log."""


def run_from_variables(variables: Mapping[str, str], flags: StartFlags, reporter: Reporter) -> None:
    """Run the node until it is stopped. Raises LogctlError."""
    check_format(flags.log_format)
    node_log = reporter.node_log(flags.log_format or "text")
    container = container_settings(variables, given_settings(flags.settings))
    for remark in container.remarks:
        node_log.log_event("settings", remark)
    for message in format_if_new(container):
        node_log.log_event("start", message)
    run_entries(container.entries, node_log, lambda addresses: node_log.log_event("ready", _APACHE_READY))


def format_if_new(container: ContainerSettings) -> list[str]:
    """Format the log directories that have no identity; returns what was done. Raises LogctlError."""
    settings = Settings.of(container.entries)
    identities = {path: read_identity(RealDisk(), path) for path in (settings.metadata_dir, *settings.log_dirs)}
    for path, identity in identities.items():
        if identity is not None and identity.cluster_id != container.cluster_id:
            raise UsageError(
                f"{path} belongs to cluster {identity.cluster_id}, but CLUSTER_ID is {container.cluster_id}",
                f"to keep the data, set CLUSTER_ID={identity.cluster_id}; for a new cluster, mount an empty volume",
            )
    if all(identities.values()):
        return []
    return [message for message in format_node(container.entries, container.cluster_id) if "warning" not in message]
