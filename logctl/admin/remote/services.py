"""Restarts the systemd services of the inventory's nodes one after the other (`nodes/rolling.py` has the step).

A run of a service is identified by its main process and its invocation id. A resource's name holds the run that the
plan saw, so a resumed plan does not restart a node twice.
"""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple, NotRequired

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Outcomes, RunningAction
from logctl.admin.changes.operation import Operation, Risk, SimpleOperation, Step
from logctl.admin.changes.snapshot import BY_STEP, ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.inventory import RemoteHost, inventory, select
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.restart import restart_plan, rolled
from logctl.admin.nodes.rolling import (
    NODE_TIMEOUT_S,
    OUTAGE,
    RollingArguments,
    RollingFacts,
    RollingOptions,
    rolling_facts,
)
from logctl.admin.remote.events import last_event, refuse_failure
from logctl.admin.remote.expected_change import ExpectedChange, is_repetition, remember_change, verify_change
from logctl.admin.remote.fatal_line import with_fatal_line
from logctl.admin.remote.identity import verify_identity
from logctl.admin.remote.login_checks import with_way_back
from logctl.admin.remote.lost_machines import lost_machines
from logctl.admin.remote.machines import machines_of, observe_each
from logctl.admin.remote.node_checks import uncertified
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.registration import on_own_machine
from logctl.admin.remote.survey import decommissioned, not_installed, survey
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError

_KIND: Final = "service"


class RemoteRollingArguments(RollingArguments):
    node: str


class RestartServiceArguments(RemoteRollingArguments):
    since: str
    command: list[str]
    expected: NotRequired[ExpectedChange | None]


def service_run(nodes: RemoteNodes, host: RemoteHost) -> str:
    """Identifies the current run of the node's service; empty while the service has no process."""
    command = ["systemctl", "show", host.service, "--property=LoadState,MainPID,InvocationID"]
    done = last_event(nodes.run([host.name], command))
    refuse_failure(done, f"cannot read the state of systemd unit {host.service}")
    values = {name: value for name, _, value in (line.partition("=") for line in done.text.splitlines())}
    if "MainPID" not in values or values.get("LoadState") == "not-found":
        raise OperationFailed(
            f"{host.name}: systemd has no service {host.service}",
            "if the machine has no complete installation, run "
            f"{Command(t'node install {host.name} --executable FILE')}; if the node's systemd unit has another name, "
            "set `service` in the node's inventory entry to that name",
        )
    return "" if values["MainPID"] == "0" else f"{values['MainPID']}-{values.get('InvocationID', '')}"


class RemoteService:
    """The service of a node on another machine. `since`: the run that the plan saw; None restarts any run.
    `command` runs before the restart."""

    def __init__(self, nodes: RemoteNodes, host: RemoteHost, since: str | None, command: Sequence[str] = ()) -> None:
        self.nodes, self.host = nodes, host
        self._since, self._command = since, command
        self._run = ""

    def prepare(self, deadline: Deadline) -> bool:
        self._run = service_run(self.nodes, self.host)
        verify_identity(self.nodes, self.host, self._run.partition("-")[0], None)
        if self._command:  # a run that began meanwhile may be older than the command's effect
            events = self.nodes.run([self.host.name], self._command, sudo=self.host.sudo, timeout_s=deadline.left_s)
            refuse_failure(last_event(events), f"`{shlex.join(self._command)}` failed, and the node was not restarted")
            return True
        return self._since is None or self._run in ("", self._since)

    def is_running(self) -> bool:
        return bool(self._run)

    def restart(self, deadline: Deadline) -> None:
        before = service_run(self.nodes, self.host)
        last_event(self.nodes.service([self.host.name], "restart", timeout_s=deadline.left_s))
        self._run = service_run(self.nodes, self.host)
        if self._run in ("", before):
            raise self._failure("has no new process")

    def check_alive(self) -> None:
        if service_run(self.nodes, self.host) != self._run:
            raise self._failure("exited unexpectedly")

    def _failure(self, problem: str) -> OperationFailed:
        message = f"{self.host.name}: systemd unit {self.host.service} {problem} after its restart"
        return OperationFailed(
            with_fatal_line(message, self.nodes, self.host),
            f"no further node was stopped; read the node's log with {Command(t'node logs {self.host.name}')}",
        )


class _InstallingService(RemoteService):
    """A service whose command installs a certificate or version. `is_current`: the command has installed what the
    node already runs, so the node is not restarted."""

    def __init__(
        self, session: Session, nodes: RemoteNodes, arguments: RestartServiceArguments, expected: ExpectedChange
    ) -> None:
        super().__init__(nodes, host_named(nodes, arguments["node"]), arguments["since"], arguments["command"])
        self._session, self._expected = session, expected
        self.is_current = False

    def prepare(self, deadline: Deadline) -> bool:
        must_restart = super().prepare(deadline)
        if self._command and self._run:
            subject = self._expected["subject"]
            self.is_current = is_repetition(self._session, self.nodes, self.host, subject, self._command, self._pid)
        return must_restart and not self.is_current

    def verify(self) -> None:
        """Raise OperationFailed if the restarted node is unchanged."""
        if verify_change(self._session, self.nodes, self.host, self._expected) and self._command:
            remember_change(self._session, self.nodes, self.host, self._expected["subject"], self._command, self._pid)

    @property
    def _pid(self) -> str:
        return self._run.partition("-")[0]


class InventoryNodes(NamedTuple):
    """The machines of a rolling operation in their order, with the run of each service by the machine's name.
    `uncertified`: the warnings about certificates that lack an advertised host."""

    hosts: tuple[RemoteHost, ...]
    runs: Mapping[str, str]
    facts: RollingFacts
    options: RollingOptions
    uncertified: tuple[Consequence, ...] = ()

    def name(self, host: RemoteHost) -> str:
        controller = ", the active controller" if host.node_id == self.facts.controller else ""
        return f"node {host.node_id} on {host.name}{controller}"

    def arguments(self, host: RemoteHost) -> RemoteRollingArguments:
        assert host.node_id is not None
        blocking, timeout_s = self.options
        return {"node": host.name, "node_id": host.node_id, "blocking": blocking, "timeout_s": timeout_s}

    def consequences(self, snapshot: Snapshot) -> tuple[Consequence, ...]:
        """Return the warnings about restarts that would interrupt clients or the quorum."""
        running = {int(host.node_id or 0): bool(self.runs[host.name]) for host in self.hosts}
        return *self.uncertified, *self.facts.restart_warnings(running, snapshot.topics)


def inventory_nodes(session: Session, names: Sequence[str], options: RollingOptions) -> InventoryNodes:
    """Return the named machines, or without names those of all nodes of the cluster. Raises UsageError."""
    if session.context is None:
        raise UsageError(
            "managing nodes on other machines requires a context with an inventory, but no context is in use",
            "use -C to name a context with an inventory; docs/guides/remote.md describes inventories",
        )
    hosts = inventory(session.context)[1]
    chosen = [hosts[name] for name in select(hosts, names)]
    with with_way_back(session):
        facts = rolling_facts(session.cluster, session.deadline)
    chosen = _members(chosen, facts, are_named=bool(names))
    with machines_of(session) as nodes:
        chosen = _in_use(session, nodes, chosen, facts, are_named=bool(names))
        runs = {host.name: service_run(nodes, host) for host in chosen}
        for host in chosen:
            is_verified = verify_identity(nodes, host, runs[host.name].partition("-")[0], session.cluster.cluster_id)
            if runs[host.name] and not is_verified and host.node_id not in facts.members | facts.observers:
                raise UsageError(
                    f"systemd unit {host.service} on {host.name} runs, but the cluster has no node {host.node_id}",
                    "correct the machine's node_id in the inventory, or list its log directories in `directories`, so "
                    "that logctl can read the id from meta.properties",
                )
    session.deadline.renew()
    chosen.sort(key=lambda host: facts.turn(int(host.node_id or 0), bool(runs[host.name])))
    return InventoryNodes(tuple(chosen), runs, facts, options._replace(timeout_s=options.timeout_s or NODE_TIMEOUT_S))


def _in_use(
    session: Session, nodes: RemoteNodes, hosts: Sequence[RemoteHost], facts: RollingFacts, *, are_named: bool
) -> list[RemoteHost]:
    """Return the machines without those of removed nodes, which the quorum's leader lists as observers for minutes."""
    found = survey(nodes, [host for host in hosts if host.node_id not in facts.members])
    left_out = {name for name, machine in found.machines.items() if machine.is_decommissioned}
    if are_named and left_out:
        raise decommissioned(nodes.hosts[min(left_out)])
    if not are_named:
        left_out |= lost_machines(session, nodes.hosts, found.failures, facts.members)
        for name, machine in found.machines.items():
            if machine.is_empty and name not in left_out and not service_run(nodes, nodes.hosts[name]):
                session.cluster.warn_operator(f"{name} is left out: {not_installed(nodes.hosts[name]).with_hint()}")
                left_out.add(name)
    return [host for host in hosts if host.name not in left_out]


def _members(hosts: Sequence[RemoteHost], facts: RollingFacts, *, are_named: bool) -> list[RemoteHost]:
    hint = (
        "list each node's machine, with its node_id, in the inventory of the connection context (docs/guides/remote.md)"
    )
    if are_named:
        for host in hosts:
            if host.node_id is None:
                raise UsageError(f"{host.name} has no node_id in the inventory", hint)
        return list(hosts)
    if absent := sorted(facts.members.difference(host.node_id for host in hosts)):
        raise UsageError(f"the inventory has no machine for node {', '.join(map(str, absent))}", hint)
    return [host for host in hosts if host.node_id in facts.members | facts.observers]


def with_checked_certificates(session: Session, chosen: InventoryNodes) -> InventoryNodes:
    """Return the nodes with a warning for each certificate that lacks an advertised host."""
    with machines_of(session) as nodes:
        machines = survey(nodes, chosen.hosts).machines
    session.deadline.renew()
    faults = [(host, uncertified(host, machines[host.name])) for host in chosen.hosts if host.name in machines]
    warnings = (warning(OUTAGE, fault.message, fault.hint, node=host.node_id) for host, fault in faults if fault)
    return chosen._replace(uncertified=tuple(warnings))


def services_restart(
    nodes: InventoryNodes, command: Sequence[str] = (), expected: Mapping[str, ExpectedChange] | None = None
) -> Operation:
    """Return the operation that restarts the nodes in turn. `command` runs on each machine before its restart, and the
    machine's `expected` change is verified afterwards."""
    steps = tuple(
        _restart_step(nodes, host, command, expected[host.name] if expected else None) for host in nodes.hosts
    )
    title = f"restart {', '.join(host.name for host in nodes.hosts)}"
    return SimpleOperation(
        SnapshotRequest(None), lambda snapshot: restart_plan(title, steps, nodes.consequences(snapshot), nodes.options)
    )


def _restart_step(
    nodes: InventoryNodes, host: RemoteHost, command: Sequence[str], expected: ExpectedChange | None
) -> Step:
    since = nodes.runs[host.name]
    rolling = nodes.arguments(host)
    arguments = RestartServiceArguments(**rolling, since=since, command=list(command), expected=expected)
    first = f"run `{shlex.join(command)}`{' as root' if host.sudo else ''}, " if command else ""
    sentence = f"{first}restart {nodes.name(host)}, and wait until its replicas are in sync"
    if expected is not None:
        sentence += f"; check that its {expected['subject']} is new"
    return Step(restart_service.name, sentence, arguments, Risk.DISRUPTIVE, (_resource(host.name, since),))


def _resource(name: str, since: str) -> Resource:
    return Resource(_KIND, f"{name}@{since}")


def host_named(nodes: RemoteNodes, name: str) -> RemoteHost:
    """Raises UsageError for a machine that has left the inventory."""
    return nodes.hosts[select(nodes.hosts, [name])[0]]


def observe_services(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Whether each service has another run than the one in its name."""

    def observe(nodes: RemoteNodes, name: str) -> State:
        machine, _, since = name.partition("@")
        return {"restarted": service_run(nodes, host_named(nodes, machine)) not in ("", since)}

    return observe_each(session, names, observe)


@action("service.restart")
def restart_service(session: Session, arguments: RestartServiceArguments, dry: bool) -> Outcomes | RunningAction:
    """Restart the service of one machine."""
    return {} if dry else _restarting(session, arguments)


def _restarting(session: Session, arguments: RestartServiceArguments) -> RunningAction:
    name, since = arguments["node"], arguments["since"]
    resource, expected = _resource(name, since), arguments.get("expected")
    with machines_of(session) as nodes, on_own_machine(session, nodes, host_named(nodes, name)):
        if not expected:
            plain = RemoteService(nodes, host_named(nodes, name), since, arguments["command"])
            return (yield from rolled(session, resource, plain, arguments))
        service = _InstallingService(session, nodes, arguments, expected)
        outcomes = yield from rolled(session, resource, service, arguments)
        if service.is_current:
            outcomes.seen[resource] = {"restarted": True, BY_STEP: True}  # the state that ends the step
            outcomes.sentences[resource] = (
                f"the node on {name} was not restarted: it already has the {expected['subject']} that the command "
                "installs"
            )
        else:
            service.verify()
        return outcomes
