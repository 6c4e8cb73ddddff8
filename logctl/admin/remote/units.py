"""Starts the systemd unit of a machine, or takes it out of use: the observer and the actions of `unit`.

A machine that cannot be reached has a state too, so that a plan does what is possible elsewhere, and names the rest.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import Final, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes, Progressed, RunningAction, explained
from logctl.admin.changes.operation import Change, Operation, Plan, Risk, SimpleOperation, Step
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.decommission import refuse_while_it_holds, wait_until_fenced
from logctl.admin.nodes.join import wait_until_in
from logctl.admin.remote.events import last_event
from logctl.admin.remote.identity import verify_identity
from logctl.admin.remote.machines import machines_of, query_machine, run_script
from logctl.admin.remote.node_files import data_directories, directories_in, places_of
from logctl.admin.remote.node_settings import roles_in
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.registration import on_own_machine
from logctl.admin.remote.scripts import script_text
from logctl.admin.remote.services import host_named, service_run
from logctl.admin.remote.survey import MachineSurvey, decommissioned, not_installed, refuse_other_service, survey_of
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, DeadlineExceeded, LogctlError, OperationFailed, Unreachable

OUT_OF_USE: Final = {"running": False, "enabled": False, "in_use": False}
_RUNNING: Final = {"running": True}
_ROUND_S: Final = 2.0
_REMOTE_S: Final = 60.0

_DISABLE: Final = """
systemctl stop "$1"
systemctl disable "$1"
systemctl reset-failed "$1"
exit 0
"""
"""Each command fails for a unit that is no longer linked, so the unit's state decides."""


class UnitArguments(TypedDict):
    node: str
    node_id: int


class StartUnitsArguments(TypedDict):
    nodes: list[str]


def unit_of(name: str) -> Resource:
    return Resource("unit", name)


def formatted_directories(host: RemoteHost, machine: MachineSurvey) -> list[str]:
    """Return the node's log directories that have data: those of its settings file, else those of the inventory."""
    return [path for path in directories_in(machine.settings) or data_directories(host) if path in machine.owners]


@contextmanager
def uncounted(deadline: Deadline) -> Iterator[None]:
    """Extend the deadline by the time of the block: a lost machine must not use up the time for the cluster."""
    began_s = time.monotonic()
    try:
        yield
    finally:
        deadline.extend(time.monotonic() - began_s)


def service_state(nodes: RemoteNodes, host: RemoteHost) -> dict[str, bool]:
    return query_machine(nodes, host, [script_text("unit_state"), host.service], Deadline(_REMOTE_S))


def observe_units(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Whether each unit runs and starts at a boot, and whether the node has settings or data in use. A machine that
    cannot be reached has only `unreachable`, with the reason."""
    states: dict[str, State] = {}
    with uncounted(session.deadline), machines_of(session) as nodes:
        for name in names:
            host = host_named(nodes, name)
            try:
                machine = survey_of(nodes, host)
                is_in_use = machine.settings_text is not None or bool(formatted_directories(host, machine))
                files = {"in_use": is_in_use, "decommissioned": machine.is_decommissioned}
                states[name] = {**service_state(nodes, host), **files}
            except (Unreachable, DeadlineExceeded) as error:
                states[name] = {"unreachable": error.message}
    return ObservedStates(states, {})


# -- starting ----------------------------------------------------------------------------------------------------------


def units_start(hosts: Sequence[RemoteHost], cluster_id: str | None) -> Operation:
    """Needs no broker. All units start in one step, because no node is ready before a majority of the voters runs."""
    wants = SnapshotRequest(resources=tuple(unit_of(host.name) for host in hosts))

    def plan(snapshot: Snapshot) -> Plan:
        changes, sentences, notes, warnings = [], [], [], []
        for host in hosts:
            state = snapshot.states[unit_of(host.name)] or {}
            if state.get("running") and not state.get("starting"):
                notes.append(f"node {host.node_id} on {host.name} is already running")
                continue
            if state.get("decommissioned"):
                raise decommissioned(host)
            if "unreachable" in state:
                message = f"node {host.node_id} starts only if {host.name} answers: {state['unreachable']}"
                warnings.append(warning("machine-unreachable", message, machine=host.name))
            changes.append(Change(unit_of(host.name), {}, _RUNNING))
            sentences.append(f"start node {host.node_id} on {host.name} ({host.service})")
        arguments: StartUnitsArguments = {"nodes": [change.resource.name for change in changes]}
        steps = (Step(start_units.name, "; ".join(sentences), arguments, Risk.SAFE),) if changes else ()
        title = f"start {', '.join(host.name for host in hosts)}"
        return Plan(
            title, tuple(changes), steps, tuple(notes), cluster_id=cluster_id, wants=wants, consequences=tuple(warnings)
        )

    return SimpleOperation(wants, plan)


@action("unit.start")
def start_units(session: Session, arguments: StartUnitsArguments, dry: bool) -> Outcomes | RunningAction:
    """Start services, and wait until their nodes have joined the cluster."""
    names = list(arguments["nodes"])
    return {} if dry else _starting(session, names)


def _starting(session: Session, names: Sequence[str]) -> RunningAction:
    outcomes = ExplainedOutcomes(list(map(unit_of, names)))
    started: dict[str, bool] = {}
    with machines_of(session) as nodes:
        for name in names:
            with _failure_in(outcomes, name):
                started[name] = _start(session, nodes, host_named(nodes, name))
        session.deadline.renew()
        for number, (name, is_broker) in enumerate(started.items()):
            yield Progressed("node", number, len(started))
            host = nodes.hosts[name]
            with _failure_in(outcomes, name):
                with on_own_machine(session, nodes, host):
                    _wait_until_joined(session, nodes, host, is_broker)
                outcomes.sentences[unit_of(name)] = (
                    f"node {host.node_id} on {name} is running and has joined the cluster"
                )
                outcomes.seen[unit_of(name)] = _RUNNING
    return outcomes


@contextmanager
def _failure_in(outcomes: ExplainedOutcomes, name: str) -> Iterator[None]:
    try:
        yield
    except Cancelled:
        raise
    except LogctlError as error:
        outcomes[unit_of(name)] = error


def _start(session: Session, nodes: RemoteNodes, host: RemoteHost) -> bool:
    """Start the unit; returns whether the node is a broker."""
    machine = survey_of(nodes, host)
    if machine.is_decommissioned:
        raise decommissioned(host)
    refuse_other_service(host, machine)
    verify_identity(nodes, host, service_run(nodes, host).partition("-")[0], session.expected_cluster_id)
    try:
        last_event(nodes.service([host.name], "start"))
    except OperationFailed as error:
        if machine.is_empty:
            raise not_installed(host) from error
        raise
    return "broker" in (roles_in(machine.settings) if machine.settings else host.roles or ("broker",))


def _wait_until_joined(session: Session, nodes: RemoteNodes, host: RemoteHost, is_broker: bool) -> None:
    run, log = service_run(nodes, host), f"read the node's log with {Command(t'node logs {host.name}')}"
    while True:
        with suppress(DeadlineExceeded):
            wait_until_in(
                session.cluster, int(host.node_id or 0), session.deadline.at_most(_ROUND_S), is_broker=is_broker
            )
            if run and service_run(nodes, host) == run:
                return
        if session.deadline.cancelled:
            raise Cancelled("waiting for the nodes was cancelled; the nodes continue to start")
        if not run or service_run(nodes, host) != run:
            if survey_of(nodes, host).is_empty:  # not refused earlier: a unit of the operator's own has other files
                raise not_installed(host)
            raise OperationFailed(f"{host.name}: the process of systemd unit {host.service} ended during startup", log)
        if session.deadline.expired:
            raise DeadlineExceeded(
                f"node {host.node_id} on {host.name} runs, but has not joined the cluster after "
                f"{session.deadline.timeout_s:g} s",
                f"the node keeps trying to join, which needs a majority of the voters; {log}",
            )


# -- taking out of use -------------------------------------------------------------------------------------------------


def left_to_do(host: RemoteHost) -> str:
    return f"stop and disable {host.service} on {host.name}, and set its log directories aside"


@contextmanager
def _leaving_machine(session: Session, arguments: UnitArguments) -> Iterator[tuple[RemoteNodes, RemoteHost]]:
    """Yield the machine once it is known to have the planned node. Raises OperationFailed if it cannot be reached."""
    with uncounted(session.deadline), machines_of(session) as nodes:
        host = host_named(nodes, arguments["node"])._replace(node_id=arguments["node_id"])
        try:
            verify_identity(nodes, host, "", session.cluster.cluster_id)
            yield nodes, host
        except Unreachable as error:
            raise OperationFailed(
                f"left to do: {left_to_do(host)} ({error.message})",
                f"node {host.node_id} registers again if its unit starts: once {host.name} answers, run "
                f"{Command(t'node decommission {host.node_id} --drain')}",
            ) from error


@action("unit.disable", removes_node=True)
def disable_unit(session: Session, arguments: UnitArguments, dry: bool) -> Outcomes:
    """Stop a drained node, and keep the node from starting at a boot."""
    name, node_id = str(arguments["node"]), int(arguments["node_id"])
    if dry:
        return {}
    refuse_while_it_holds(session, node_id)
    with _leaving_machine(session, arguments) as (nodes, host):
        run_script(nodes, host, _DISABLE, [host.service], f"cannot disable {host.service}")
        _refuse_unit_in_use(host, service_state(nodes, host))
    return {unit_of(name): None}


def _refuse_unit_in_use(host: RemoteHost, state: Mapping[str, bool]) -> None:
    if state["running"] or state["enabled"]:
        raise OperationFailed(
            f"{host.name}: systemd unit {host.service} is still {'running' if state['running'] else 'enabled'}",
            f"run `systemctl disable --now {host.service}` as root on {host.name}, and repeat the command",
        )


@action("unit.set-aside")
def set_unit_aside(session: Session, arguments: UnitArguments, dry: bool) -> Outcomes:
    """Rename the log directories and the settings file of a stopped node; nothing is deleted."""
    name, node_id = str(arguments["node"]), int(arguments["node_id"])
    if dry:
        return {}
    wait_until_fenced(session, node_id)  # the inventory may name another unit than the one that runs the node
    with _leaving_machine(session, arguments) as (nodes, host):
        _refuse_unit_in_use(host, service_state(nodes, host))
        places, directories = places_of(host), formatted_directories(host, survey_of(nodes, host))
        words = [str(node_id), str(session.cluster.cluster_id), places.settings, places.removed_settings, *directories]
        kept = query_machine(nodes, host, [script_text("set_aside"), *words], Deadline(_REMOTE_S))["kept"]
    data = f"its data is kept in {', '.join(kept)}" if kept else "no log directory with data was found"
    return explained(unit_of(name), f"stopped and disabled node {node_id} on {name}; {data}")
