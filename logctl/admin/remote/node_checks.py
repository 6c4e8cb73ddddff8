"""Finds what a node's engine would refuse or ignore, and what its clients would refuse: mistakes in settings,
lost+found in a log directory, and a certificate that lacks an advertised name."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from ipaddress import ip_address

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.file_edits import unit_entries
from logctl.admin.remote.node_files import EngineFlags, directories_in
from logctl.admin.remote.node_settings import (
    Settings,
    advertised_listeners,
    broker_listener_names,
    client_listener,
    is_secured,
    roles_in,
    tls_listeners,
)
from logctl.admin.remote.survey import MachineSurvey
from logctl.common.advice import Command
from logctl.common.errors import Declined, UsageError
from logctl.local.setting_checks import check_setting_for


def installed_flags(host: RemoteHost, machine: MachineSurvey) -> EngineFlags | None:
    """Returns the engine flags that an installation keeps, or None if the inventory decides. The unit of a
    decommissioned node counts only if it has the inventory's engine."""
    command = unit_entries(machine.unit_text or "").get("ExecStart")
    if command is None:
        return None
    flags, is_gone = EngineFlags.in_command(command), machine.is_decommissioned and machine.cluster_id is None
    return None if is_gone and flags.engine != host.engine else flags


def setting_mistakes(
    host: RemoteHost, machine: MachineSurvey, settings: Mapping[str, str], source: str = "the inventory"
) -> Iterator[UsageError]:
    """Yields an error for each wrong name or value. An installed node's engine is that of its unit."""
    flags = installed_flags(host, machine) or EngineFlags(host.engine)
    engine = "logctl" if flags.translate else flags.engine
    for name, text in settings.items():
        try:
            check_setting_for(engine, name, text, f"settings of {host.name} in {source}")
        except UsageError as error:
            yield error


def mistake_text(error: UsageError) -> str:
    return f"{error.message} ({error.hint})" if error.hint else error.message


def uncertified(host: RemoteHost, machine: MachineSurvey) -> Declined | None:
    """Returns the refusal to restart a node whose certificate lacks a host that its settings file advertises."""
    if not is_secured(machine.settings) or not (certified := set(map(_comparable, machine.certified_names))):
        return None
    with_tls = {listener.name for listener in tls_listeners(machine.settings)}
    # A listener without a host, or with a variable, gets its name only at the start.
    listeners = advertised_listeners(host._replace(host=""), machine.settings)
    stated = {item.host for item in listeners if item.name in with_tls and item.host and "${" not in item.host}
    missing = sorted(name for name in stated if certified.isdisjoint(_covering(name)))
    if not missing:
        return None
    return Declined(
        f"the certificate of {host.name} is not valid for {', '.join(missing)}, which its settings file advertises",
        f"run {Command(t'node renew-certificates {host.name}')} before the node restarts",
    )


def _covering(name: str) -> tuple[str, str]:
    """Returns the names by which a certificate covers a host. A wildcard stands for the first label only."""
    return _comparable(name), f"*.{name.lower().partition('.')[2]}"


def _comparable(name: str) -> str:
    try:
        return str(ip_address(name))
    except ValueError:
        return name.lower()


def lost_and_found(host: RemoteHost, machine: MachineSurvey, settings: Mapping[str, str]) -> Declined | None:
    """Returns the refusal to run Apache Kafka, whose brokers take every folder in log.dirs for a partition."""
    log_dirs = directories_in({**settings, "metadata.log.dir": ""}) if "broker" in roles_in(settings) else ()
    paths = [f"{path.rstrip('/')}/lost+found" for path in log_dirs if path in machine.with_lost_and_found]
    if not paths:
        return None
    return Declined(
        f"Apache Kafka cannot start on {host.name} while a log directory contains {' and '.join(paths)}",
        f"remove the folder if it is empty, with {Command(t'node exec {host.name} --sudo -- rmdir {[*paths]}')}; for "
        "a new node, name a subfolder of the mount point in `directories`",
    )


def refuse_unknown_client_listener(host: RemoteHost, settings: Settings, peers: Iterable[Settings]) -> None:
    """Raise Declined if no other broker has the name of a new broker's client listener. A client learns only of the
    brokers that have the listener through which the client has connected."""
    brokers = [peer for peer in peers if "broker" in roles_in(peer)]
    listener = client_listener(host, settings)
    if brokers and listener and not any(listener.name in broker_listener_names(peer) for peer in brokers):
        raise Declined(
            f"no other broker has the listener {listener.name} of {host.name}, so clients would see only a part of "
            "the cluster",
            f"give {host.name} the listener names of the other brokers: {', '.join(broker_listener_names(brokers[0]))}",
        )
