"""Which executable `node install` copies to which machine. An installed node keeps its executable."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.executable import LogctlExecutable, executable_at
from logctl.admin.remote.machine_builds import SiteBuilds, site_builds
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.survey import MachineSurvey


class ExecutableChoice(NamedTuple):
    """`copied`: by the name of each machine that gets an executable."""

    copied: Mapping[str, LogctlExecutable]
    warnings: tuple[str, ...]


def choose_executable(
    nodes: RemoteNodes,
    chosen: Sequence[RemoteHost],
    machines: Mapping[str, MachineSurvey],
    given: LogctlExecutable | None,
) -> ExecutableChoice:
    """`machines`: the chosen machines, and the others of the cluster as far as they were read. Raises the failure of a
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
        return ExecutableChoice({}, ())
    kept = [host.name for host in chosen if host.name in site.machines] if given else []
    return ExecutableChoice(dict.fromkeys(new, executable), tuple(_warnings(site, executable, new, kept)))


def _warnings(site: SiteBuilds, executable: LogctlExecutable, new: Sequence[str], kept: Sequence[str]) -> Iterator[str]:
    others = {build: names for build, names in site.by_build().items() if build.digest != executable.digest}
    for build, names in others.items():
        if keeping := [name for name in names if name in kept]:
            yield (
                f"{executable.path} ({executable.build}) is not copied to {', '.join(keeping)}: an installed node "
                f"keeps its executable, {build}; change it with `logctl node upgrade`"
            )
    if new and others:
        builds = "; ".join(f"{build} on {', '.join(names)}" for build, names in others.items())
        yield (
            f"{', '.join(new)} would get {executable.build}, but the cluster has another build ({builds}); "
            "give the cluster's build with --executable, or run `logctl node upgrade --rolling` afterwards"
        )
