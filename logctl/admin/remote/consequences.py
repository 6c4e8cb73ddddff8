"""Consequences of replacing the executable of some nodes."""

from __future__ import annotations

from collections.abc import Iterator

from logctl.admin.changes.consequence import Consequence, note, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.remote.machine_builds import site_builds
from logctl.admin.remote.machines import machines_of
from logctl.common.advice import Command


def other_build_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the nodes that stay on another build than the plan's: as a note for an upgrade, whose first node may be a
    trial, and as a warning for a rollback."""
    changed = {
        change.resource.name: change.after["executable"]
        for change in plan.changes
        if change.resource.kind == "program" and change.before and change.after
        if change.before["executable"] != change.after["executable"]
    }
    if not changed:
        return
    with machines_of(session) as nodes:
        others = [host for host in nodes.hosts.values() if host.node_id is not None and host.name not in changed]
        site = site_builds(nodes, others)
    is_rollback = all(step.arguments.get("source") is None for step in plan.steps)
    state, option = (warning, ["--previous"]) if is_rollback else (note, ["--executable", "FILE"])
    advice = f"{Command(t'node upgrade --rolling {option}')} brings all nodes to one build"
    for build, names in site.by_build().items():
        if {build.digest} != set(changed.values()):
            message = f"{', '.join(names)} {'stays' if len(names) == 1 else 'stay'} on {build}"
            yield state("mixed-builds", message, advice, machines=names, digest=build.digest)
    if len(set(changed.values())) > 1:
        builds = ", ".join(f"{name} (digest {digest})" for name, digest in changed.items())
        yield state("mixed-builds", f"the nodes return to different builds: {builds}", advice, machines=list(changed))
    for name, error in site.failures.items():
        yield unknown(f"the build of {name} is unknown: {error.message}", machine=name)
