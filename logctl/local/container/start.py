"""`logctl node start --from-env`: formats new log directories, and runs the node."""

from __future__ import annotations

import socket
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.errors import UsageError
from logctl.engine.config.addresses import EVERYWHERE, SEEDS, ListenerAddress
from logctl.engine.config.settings import Settings
from logctl.engine.log.disk import RealDisk
from logctl.engine.network.host_names import resolve
from logctl.engine.node import format_node
from logctl.engine.storage.log_dir_setup import STANDALONE
from logctl.engine.storage.meta_properties import read_identity
from logctl.local.bundled.single_node import run_entries
from logctl.local.container import volumes
from logctl.local.container.settings import ContainerSettings, container_settings, last_of_each
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartFlags, check_format, given_settings

_APACHE_READY: Final = (
    "In Apache Kafka's words: Transitioning from RECOVERY to RUNNING; Kafka Server started; "
    "[KafkaServer id={}] started (kafka.server.KafkaServer)"
)
"""Testcontainers and many scripts wait for one of these phrases in the log."""
_NEW_QUORUM: Final = (
    "warning: this controller starts a new quorum without topics, and brokers that join it set their partitions aside "
    "as stray; if the cluster has run before, stop the brokers and restore this controller's volume"
)
_USERS_KEPT: Final = (
    "the volume keeps its SCRAM users: changes of KAFKA_CLIENT_USERS and of the password variables apply only to "
    "PLAIN; change or delete SCRAM users with kafka-configs.sh"
)


def run_from_variables(variables: Mapping[str, str], flags: StartFlags, reporter: Reporter) -> None:
    """Run the node until it is stopped. Raises LogctlError."""
    check_format(flags.log_format)
    node_log = reporter.node_log(flags.log_format or "text")
    container = container_settings(variables, given_settings(flags.settings))
    for remark in container.remarks:
        node_log.log_event("settings", remark)
    settings = Settings.of(container.entries)
    for message in (*format_if_new(container), *volumes.unused_volume_warnings(settings)):
        node_log.log_event("start", message)
    ready = _APACHE_READY.format(settings.node_id)
    run_entries(container.entries, node_log, lambda addresses: node_log.log_event("ready", ready))


def format_if_new(container: ContainerSettings) -> list[str]:
    """Format the log directories that have no identity; returns what was done. Raises LogctlError."""
    settings = Settings.of(container.entries)
    for path in (settings.metadata_dir, *settings.log_dirs):
        volumes.refuse_unusable(Path(path))
    identities = {path: read_identity(RealDisk(), path) for path in (settings.metadata_dir, *settings.log_dirs)}
    for path, identity in identities.items():
        if identity is not None and container.cluster_id not in ("", identity.cluster_id):
            raise UsageError(
                f"{path} belongs to cluster {identity.cluster_id}, but CLUSTER_ID is {container.cluster_id}",
                f"to keep the data, set CLUSTER_ID={identity.cluster_id}; for a new cluster, mount an empty volume",
            )
    owner = identities[settings.metadata_dir]
    if owner is not None and owner.node_id == settings.node_id:  # the node itself refuses another node's directory
        volumes.refuse_other_voters(settings)
    voters = container.initial_controllers if owner is None and settings.is_controller else ""
    is_founder = owner is None and not voters and _founds_quorum(settings)
    is_only_voter = is_founder or volumes.static_voter_ids(settings) == {settings.node_id}
    volumes.refuse_second_metadata_log(settings, is_only_voter=is_only_voter)
    if all(identities.values()):
        return [_USERS_KEPT] if container.users else []
    known_ids = (identity.cluster_id for identity in identities.values() if identity)
    cluster_id = container.cluster_id or next(known_ids, container.new_cluster_id)
    voters = STANDALONE if is_founder else voters
    messages = format_node(last_of_each(container.entries), cluster_id, voters, container.users)
    if owner is None and is_only_voter and not settings.is_broker:
        messages.append(_NEW_QUORUM)
    return messages


def _founds_quorum(settings: Settings) -> bool:
    """Return whether a new node is the first voter of a dynamic quorum: a controller whose only bootstrap server is
    itself. Raises UsageError for one of several, which cannot check whether the other servers have a quorum."""
    if settings.voters or not any(_is_own(seed, settings) for seed in settings.seeds):
        return False
    if len(settings.seeds) > 1:
        raise UsageError(
            f"{settings.place(SEEDS)}: this controller has no data and is one of several bootstrap servers, "
            "so the first voters are unknown",
            "set KAFKA_CONTROLLER_QUORUM_VOTERS=ID@HOST:PORT,...; or format the volume first, with `kafka-storage.sh "
            "format` and --initial-controllers for a new cluster, or --no-initial-controllers for a running cluster",
        )
    return True


def _is_own(seed: ListenerAddress, settings: Settings) -> bool:
    listeners = [
        one for one in (*settings.controller_listeners, *settings.advertised_controllers) if one.port == seed.port
    ]
    if any(listener.host == seed.host for listener in listeners):
        return True
    if not any(listener.host in ("", *EVERYWHERE) for listener in listeners):
        return False
    return seed.host == socket.gethostname() or _is_local(seed.host)


def _is_local(host: str) -> bool:
    """Return whether the name has an address of this machine, as the name of a compose service has."""
    with suppress(OSError):
        family, kind, protocol, _, address = resolve(host, 0)[0]
        with socket.socket(family, kind, protocol) as probe:
            probe.bind(address)
        return True
    return False
