"""Which executable `node install` copies to which machine, and which installed nodes it upgrades."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.executable import ExecutableBuild, LogctlExecutable, executable_at
from logctl.admin.remote.file_edits import unit_entries
from logctl.admin.remote.interpreters import python_for, python_in
from logctl.admin.remote.machine_builds import MachineBuilds, SiteBuilds, site_builds
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.survey import MachineSurvey
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed


class ExecutableChoice(NamedTuple):
    """`copied`: by the name of each machine that gets an executable with its installation. `upgraded`: the machines
    whose node gets the given executable by a rolling upgrade. `histories`: the new build history of each machine
    whose executable is replaced while its node is stopped. `pythons`: the interpreter for each machine's unit, if
    the executable has compiled libraries."""

    copied: Mapping[str, LogctlExecutable]
    upgraded: tuple[str, ...]
    consequences: tuple[Consequence, ...]
    histories: Mapping[str, tuple[str, ...]]
    pythons: Mapping[str, str]


def choose_executable(
    nodes: RemoteNodes,
    chosen: Sequence[RemoteHost],
    machines: Mapping[str, MachineSurvey],
    given: LogctlExecutable | None,
) -> ExecutableChoice:
    """Decide which of the chosen machines get the executable, and how.

    `machines`: the chosen machines, and the others of the cluster as far as they were read. Raises the failure of a
    chosen machine, and UsageError if a machine needs an executable and none is at hand."""
    site = site_builds(
        nodes, [nodes.hosts[name] for name, machine in machines.items() if machine.unit_text is not None]
    )
    for host in chosen:
        if host.name in site.failures:
            raise site.failures[host.name]
    new = [host.name for host in chosen if host.name not in site.machines]
    executable = given or (executable_at(None) if new else None)
    if executable is None:
        pythons, missing_pythons = _pythons(nodes, chosen, machines, site, {})
        return ExecutableChoice({}, (), missing_pythons, {}, pythons)
    upgraded, warnings, histories = [], [], {}
    for name in [host.name for host in chosen if given and host.name in site.machines]:
        builds = site.machines[name]
        if builds.installed.digest == executable.digest:
            continue
        if reason := reason_to_keep(builds, executable.build):
            message = (
                f"{executable.path} ({executable.build}) is not copied to {name}, because {reason}: the node keeps "
                f"{builds.installed}"
            )
            warnings.append(warning("build-kept", message, f"change it with {Command('node upgrade')}", machine=name))
        elif builds.words is None:  # there is no process to restart, and the cluster may be down
            histories[name] = builds.history.changed_to(executable.digest).digests
            new.append(name)
        else:
            upgraded.append(name)
    if new:
        warnings += _mixed_builds(site, executable, new, upgraded)
    copied = dict.fromkeys(new, executable)
    pythons, missing_pythons = _pythons(nodes, chosen, machines, site, copied)
    return ExecutableChoice(copied, tuple(upgraded), (*warnings, *missing_pythons), histories, pythons)


def _pythons(
    nodes: RemoteNodes,
    chosen: Sequence[RemoteHost],
    machines: Mapping[str, MachineSurvey],
    site: SiteBuilds,
    copied: Mapping[str, LogctlExecutable],
) -> tuple[dict[str, str], tuple[Consequence, ...]]:
    """Return by machine the interpreter for the copied executable, or else for the installed executable, and warnings.

    A node that has lost its Python keeps its unit's interpreter, so that the node can still get other settings. Raises
    OperationFailed if a machine cannot run the executable that it is to get."""
    pythons: dict[str, str | None] = {}
    warnings = []
    for host in chosen:
        command = unit_entries(machines[host.name].unit_text or "").get("ExecStart", "")
        if host.name in copied:
            pythons[host.name] = python_for(nodes, host, copied[host.name].build, command)
            continue
        try:
            pythons[host.name] = python_for(nodes, host, site.machines[host.name].installed, command)
        except OperationFailed as error:
            pythons[host.name] = python_in(host, command)
            message = f"the next start of the node on {host.name} may fail: {error.with_hint()}"
            warnings.append(warning("python-missing", message, machine=host.name))
    return {name: python for name, python in pythons.items() if python}, tuple(warnings)


def reason_to_keep(machine: MachineBuilds, build: ExecutableBuild) -> str | None:
    """Return why `node install` must not replace the installed build with another build, or None for an upgrade.

    A provisioning script that still names its old file must not take back a later upgrade or rollback.
    """
    if build.is_older_than(machine.installed):
        return "that build is older"
    if build.digest in machine.history.digests or build.digest in machine.builds:
        return "the node has left that build"
    if machine.words is not None and build.suffix != machine.installed.suffix:
        return "that build needs another Python"
    return None


def _mixed_builds(
    site: SiteBuilds, executable: LogctlExecutable, new: Sequence[str], upgraded: Sequence[str]
) -> Iterator[Consequence]:
    """Yield a warning if the new machines get another build than some installed machines keep."""
    unchanged = {name: machine for name, machine in site.machines.items() if name not in (*new, *upgraded)}
    by_build = site._replace(machines=unchanged).by_build()
    if others := {build: names for build, names in by_build.items() if build.digest != executable.digest}:
        builds = "; ".join(f"{build} on {', '.join(names)}" for build, names in others.items())
        yield warning(
            "mixed-builds",
            f"{', '.join(new)} would get {executable.build}, but the cluster has another build ({builds})",
            f"give the cluster's build with --executable, or run {Command('node upgrade --rolling')} afterwards",
            machines=list(new),
        )
