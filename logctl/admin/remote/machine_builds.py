"""The builds on the machines of the inventory: the installed executable, the running one, and those that were replaced.

The executable unpacks itself into a folder of the cache that is named after its build id. A process maps libraries
from that folder, which identifies its build even after the file was replaced, and also for releases that report no
build. For a process without such libraries, such as Apache Kafka's JVM, the age of the file decides.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.build_history import BuildHistory
from logctl.admin.remote.events import last_event
from logctl.admin.remote.executable import DESCRIBING_FILES, LIBRARY, ExecutableBuild, build_from, digest_of
from logctl.admin.remote.machines import query_machines, run_script
from logctl.admin.remote.node_files import places_of
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.scripts import script_text
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed
from logctl.common.files.sizes import ARTIFACT_MAX_BYTES

_COPY_S: Final = 300.0


class MachineBuilds(NamedTuple):
    """`builds`: the installed and the replaced executables, by digest. `running`: None without a process, and for a
    process whose file is unknown. `words`: the command of the process."""

    builds: Mapping[str, ExecutableBuild]
    history: BuildHistory
    running: ExecutableBuild | None
    words: Sequence[str] | None

    @property
    def installed(self) -> ExecutableBuild:
        return self.builds[self.history.installed]

    @property
    def needs_restart(self) -> bool:
        """Whether a process runs that was not started from the installed executable."""
        return self.words is not None and self.running != self.installed


class SiteBuilds(NamedTuple):
    """By the name of the machine. Machines without an executable are left out."""

    machines: Mapping[str, MachineBuilds]
    failures: Mapping[str, LogctlError]

    def by_build(self) -> dict[ExecutableBuild, list[str]]:
        """Return the names of the machines, by their installed build."""
        names: dict[ExecutableBuild, list[str]] = {}
        for name, machine in self.machines.items():
            names.setdefault(machine.installed, []).append(name)
        return names


def site_builds(nodes: RemoteNodes, hosts: Sequence[RemoteHost]) -> SiteBuilds:
    """Reads the builds of the machines; those with the same paths in parallel."""
    words: dict[str, tuple[str, ...]] = {}
    for host in hosts:
        places = places_of(host)
        paths = places.executable, places.previous, places.build_history
        patterns = DESCRIBING_FILES.pattern, LIBRARY.pattern
        words[host.name] = script_text("builds"), "inspect", host.service, *paths, *patterns
    answers, failures = query_machines(nodes, words, lambda answer, host: answer, "read the node's builds")
    return SiteBuilds({name: _machine(answer) for name, answer in answers.items() if answer.get("installed")}, failures)


def _machine(answer: Mapping[str, Any]) -> MachineBuilds:
    builds = {
        digest: build_from(digest, files)._replace(suffix=answer["suffixes"][digest])
        for digest, files in answer["files"].items()
    }
    history = BuildHistory.of(answer["history"], answer["installed"])
    return MachineBuilds(builds, history, builds.get(answer["running"]), answer["words"])


def builds_of(nodes: RemoteNodes, host: RemoteHost) -> MachineBuilds:
    """Raises the failure of the machine, and OperationFailed for a machine without an executable."""
    site = site_builds(nodes, [host])
    for failure in site.failures.values():
        raise failure
    if host.name not in site.machines:
        message = f"{host.name} has no executable {places_of(host).executable}"
        raise OperationFailed(message, f"run {Command(t'node install {host.name} --executable FILE')}")
    return site.machines[host.name]


def remove_unpacked(nodes: RemoteNodes, host: RemoteHost) -> None:
    """Removes the unpacked copies of other executables than the installed, unless a process uses them."""
    places = places_of(host)
    words = [script_text("builds"), "remove-unpacked", places.executable, places.cache]
    run_script(nodes, host, 'exec python3 -c "$@"', words, f"cannot remove the unpacked old builds in {places.cache}")


def fetch_executable(nodes: RemoteNodes, host: RemoteHost, digest: str) -> bytes:
    """Returns the installed or replaced executable with that digest. Raises OperationFailed."""
    places = places_of(host)
    path = places.executable if builds_of(nodes, host).installed.digest == digest else f"{places.previous}/{digest}"
    events = nodes.read_file([host.name], path, sudo=host.sudo, timeout_s=_COPY_S, max_bytes=ARTIFACT_MAX_BYTES)
    data = last_event(events).stdout
    if digest_of(data) != digest:
        raise OperationFailed(f"{host.name}: {path} is damaged", "name the build with --executable FILE")
    return data
