"""Reads what the machines of an inventory have of a node: its files, its service and its log directories."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from logctl.admin.contexts.inventory import UNITS, RemoteHost
from logctl.admin.remote.file_edits import settings_in
from logctl.admin.remote.machines import query_machines
from logctl.admin.remote.node_files import data_directories, directories_in, places_of
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.scripts import script_text
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed


class MachineSurvey(NamedTuple):
    """The texts are None for missing files, and may hold secrets. `units`: the unit files in the node's folder.
    `cluster_id` and `directory_id` are None until a log directory is formatted. `has_records`: the metadata log is not
    empty, so the cluster has had a controller. `directories`: 'formatted', 'not formatted' or 'missing', by path.
    `owners`: of the data in the formatted directories. `open_modes`: the mode of each formatted directory that all
    local users can enter. `certificate`: that of the keystore, in PEM."""

    settings_text: str | None = None
    unit_text: str | None = None
    truststore: str | None = None
    has_keystore: bool = False
    is_decommissioned: bool = False
    units: Sequence[str] = ()
    cluster_id: str | None = None
    directory_id: str | None = None
    has_records: bool = False
    has_dynamic_voters: bool = False
    settings: Mapping[str, str] = {}
    directories: Mapping[str, str] = {}
    owners: Mapping[str, str] = {}
    open_modes: Mapping[str, str] = {}
    with_lost_and_found: Sequence[str] = ()
    certificate: str = ""

    @property
    def certified_names(self) -> tuple[str, ...]:
        """The hosts that the keystore's certificate is valid for; none if the certificate is missing or damaged."""
        from cryptography.x509 import load_pem_x509_certificate

        from logctl.security.authority import host_names

        try:
            return host_names(load_pem_x509_certificate(self.certificate.encode()))
        except ValueError:
            return ()

    @property
    def is_new(self) -> bool:
        """Whether the machine lacks the settings or the formatted log directory of a node."""
        return self.settings_text is None or self.cluster_id is None

    @property
    def is_empty(self) -> bool:
        """Whether the machine has neither the settings, nor the unit, nor the data of a node."""
        return self.settings_text is None and self.unit_text is None and self.cluster_id is None

    def unformatted(self, paths: Sequence[str]) -> tuple[str, ...]:
        return tuple(path for path in paths if self.directories.get(path, "formatted") != "formatted")

    def open_among(self, paths: Sequence[str]) -> dict[str, str]:
        return {path: self.open_modes[path] for path in paths if path in self.open_modes}


class SiteSurvey(NamedTuple):
    """By the name of the machine."""

    machines: Mapping[str, MachineSurvey]
    failures: Mapping[str, LogctlError]

    def installed(self) -> dict[str, Mapping[str, str]]:
        """Return the settings of the machines that have a node."""
        return {name: machine.settings for name, machine in self.machines.items() if machine.settings}


def survey(nodes: RemoteNodes, hosts: Sequence[RemoteHost], more_directories: Sequence[str] = ()) -> SiteSurvey:
    """Machines with the same paths are read in parallel."""
    words: dict[str, tuple[str, ...]] = {}
    for host in hosts:
        places = places_of(host)
        files = places.home, places.settings, places.removed_settings, places.unit, places.keystore, places.truststore
        directories = *data_directories(host), *directories_in(host.settings), *more_directories
        words[host.name] = script_text("survey"), *files, *directories
    return SiteSurvey(*query_machines(nodes, words, _machine, "read the node's files"))


def survey_of(nodes: RemoteNodes, host: RemoteHost) -> MachineSurvey:
    """Raises the failure of the machine."""
    found = survey(nodes, [host])
    for failure in found.failures.values():
        raise failure
    return found.machines[host.name]


def refuse_other_service(host: RemoteHost, machine: MachineSurvey) -> None:
    """Refuse a machine whose node runs under another unit than the inventory names. The default of `service` follows
    `engine`, which the operator updates after a switch of the engine."""
    others = [unit for unit in UNITS.values() if unit in machine.units]
    if machine.unit_text is None and machine.cluster_id is not None and others:
        raise OperationFailed(
            f"the node on {host.name} is installed as systemd unit {others[0]}, but the inventory names {host.service}",
            f"add `service: {others[0]}` to the node in the inventory",
        )


def decommissioned(host: RemoteHost) -> OperationFailed:
    """Return the refusal of a command that needs the node on a decommissioned machine."""
    return OperationFailed(
        f"node {host.node_id} on {host.name} was decommissioned",
        f"install the machine again with {Command(t'node install {host.name}')}, or remove it from the inventory",
    )


def not_installed(host: RemoteHost) -> OperationFailed:
    """Return the refusal of a command that needs the node on an empty machine."""
    return OperationFailed(
        f"nothing is installed on {host.name}: {places_of(host).home} has no node, and no log directory has data",
        f"install the machine with {Command(t'node install {host.name}')}, or delete {host.name} from the inventory",
    )


def _machine(answer: Mapping[str, Any], host: RemoteHost) -> MachineSurvey:
    machine = MachineSurvey(**answer)
    source = f"{host.name}:{places_of(host).settings}"
    return machine._replace(settings=settings_in(machine.settings_text or "", source))
