"""`node stop` for the machines of an inventory: stops their units one after the other, with the checks of a restart."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.operation import Change, Operation, Plan, Risk, SimpleOperation, Step, Undo
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, Topic
from logctl.admin.contexts.inventory import RemoteHost, node_hosts, select
from logctl.admin.contexts.session import Session
from logctl.admin.journal.cluster_lock import only_restart_on
from logctl.admin.journal.journal import Journal
from logctl.admin.nodes.cluster_view import look
from logctl.admin.nodes.listening import has_listening_server
from logctl.admin.nodes.rolling import (
    NODE_TIMEOUT_S,
    OUTAGE,
    RollingFacts,
    RollingOptions,
    rolling_facts,
    wait_until_safe,
)
from logctl.admin.remote.events import last_event
from logctl.admin.remote.identity import verify_identity
from logctl.admin.remote.machines import machines_of
from logctl.admin.remote.services import host_named, service_run
from logctl.admin.remote.units import StartUnitsArguments, UnitArguments, service_state, start_units, uncounted, unit_of
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, LogctlError, OperationFailed, Unreachable, UsageError


class StopUnitArguments(UnitArguments):
    blocking: bool


class StopRequest(NamedTuple):
    """`nodes`: ids, or names of machines. `blocking`: stop even if clients are interrupted, or nothing answers."""

    nodes: tuple[str, ...]
    blocking: bool = False

    def check(self) -> None:
        if not self.nodes:
            raise UsageError("no node was named to stop", "give the ids of the nodes, or the names of their machines")

    def resolve(self, session: Session) -> Operation:
        listed = {host.name: host for host in node_hosts(session.connection_settings.context)}
        if not listed:
            raise UsageError(
                "the context lists no machines with a node_id",
                "use -C to name a context with an inventory; stop local nodes with `node stop ID --data DIR`",
            )
        hosts = [listed[name] for name in select(listed, self.nodes)]
        with uncounted(session.deadline), machines_of(session) as nodes:
            running = [host for host in hosts if service_run(nodes, host) or service_state(nodes, host)["running"]]
        warnings: tuple[Consequence, ...] = ()
        found = self._cluster(session) if running else None
        if isinstance(found, LogctlError):
            message = f"the cluster did not answer, so logctl did not check what the stop interrupts: {found.message}"
            warnings = (warning(OUTAGE, message, found.hint),)
        elif found:
            facts, topics = found
            running.sort(key=lambda host: (host.node_id in facts.voters, host.node_id == facts.controller))
            warnings = facts.stop_warnings([int(host.node_id or 0) for host in running], topics)
        notes = tuple(f"node {host.node_id} on {host.name} is not running" for host in hosts if host not in running)
        wants = SnapshotRequest(resources=tuple(unit_of(host.name) for host in hosts))

        def plan(snapshot: Snapshot) -> Plan:
            changes = tuple(Change(unit_of(host.name), {"running": True}, {"running": False}) for host in running)
            title = f"stop {', '.join(host.name for host in hosts)}"
            stops = Plan(
                title, changes, self._steps(running), notes, cluster_id=session.expected_cluster_id, wants=wants
            )
            return stops.with_consequences(warnings).allowing(*RollingOptions(self.blocking).allowed)

        return SimpleOperation(wants, plan)

    def _cluster(self, session: Session) -> tuple[RollingFacts, Mapping[str, Topic]] | LogctlError:
        """Return what the checks need, or the error that prevents the checks."""
        cluster = session.cluster
        try:
            if not has_listening_server(cluster):
                raise Unreachable("no broker accepts connections")
            return rolling_facts(cluster, session.deadline), look(cluster, session.deadline, ("topics",)).topics
        except Cancelled, UsageError:
            raise
        except LogctlError as error:
            return error
        finally:
            session.deadline.renew()

    def _steps(self, hosts: Sequence[RemoteHost]) -> tuple[Step, ...]:
        """Return a step that stops each node. The last step's undo starts all nodes together, because no node joins
        before a majority of voters runs."""
        steps = []
        for number, host in enumerate(hosts, 1):
            stopped = [earlier.name for earlier in hosts[:number]]
            undo = Undo(start_units.name, f"start {', '.join(stopped)}", StartUnitsArguments(nodes=stopped))
            arguments = StopUnitArguments(node=host.name, node_id=int(host.node_id or 0), blocking=self.blocking)
            sentence = f"stop node {host.node_id} on {host.name} ({host.service}), until its next start or boot"
            steps.append(Step(stop_unit.name, sentence, arguments, Risk.DISRUPTIVE, (unit_of(host.name),), undo))
        return tuple(steps)


@action("unit.stop")
def stop_unit(session: Session, arguments: StopUnitArguments, dry: bool) -> Outcomes:
    """Check the live cluster again, and stop a node's unit; the unit stays enabled."""
    name, node_id = str(arguments["node"]), int(arguments["node_id"])
    if dry:
        return {}
    cluster_id = session.expected_cluster_id or session.cluster.cluster_id
    with only_restart_on(cluster_id, Journal().folder, node_id), machines_of(session) as nodes:
        host = host_named(nodes, name)._replace(node_id=node_id)
        run = service_run(nodes, host)
        verify_identity(nodes, host, run.partition("-")[0], cluster_id)
        session.deadline.renew()
        if run and not (arguments["blocking"] or OUTAGE in session.allowed):
            wait_until_safe(session.cluster, node_id, session.deadline, "is stopped")
        last_event(nodes.service([name], "stop", timeout_s=max(NODE_TIMEOUT_S, session.timeout_s)))
        if service_run(nodes, host):
            hint = f"read the node's log with {Command(t'node logs {name}')}"
            raise OperationFailed(f"{name}: systemd unit {host.service} still has a process after its stop", hint)
    session.deadline.renew()
    return explained(unit_of(name), f"stopped node {node_id} on {name}")
