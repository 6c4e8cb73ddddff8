"""Decommissions a node of the inventory: the plan of `nodes/decommission.py`, with the steps on the machines.

    node-settings.edit, service.restart, vote.add    a spare broker becomes a controller and a voter
    replicas.move, voter.add, voter.remove           as for any node
    unit.disable, unit.set-aside                     the node cannot start again, also not after a boot
    broker.forget
    node-settings.edit                               the other machines learn the new voters

A machine is lost if it cannot be reached and its broker is down. The plan then has no steps on that machine, and warns
of what is left. An unreachable machine whose broker runs keeps its steps, which fail. No step can be undone: without
the removed node, taking back the spare's role or vote would endanger the quorum. `node install` brings the machine
back.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.guard import harm_sentences, unallowed
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, observe
from logctl.admin.changes.state_check import agrees
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.inventory_fields import ROLES
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.decommission import Decommission
from logctl.admin.nodes.rolling import RollingOptions
from logctl.admin.nodes.voters import QUORUM, rack_warnings, staying_voters, successor, tolerance, voters_in_rack
from logctl.admin.remote.identity import verify_identity
from logctl.admin.remote.machines import machines_of
from logctl.admin.remote.node_settings import controller_listener, inventory_edits, roles_in
from logctl.admin.remote.quorum_settings import ROLE_SETTINGS, QuorumSite, edit_step
from logctl.admin.remote.services import InventoryNodes, inventory_nodes, services_restart
from logctl.admin.remote.survey import refuse_other_service
from logctl.admin.remote.units import (
    OUT_OF_USE,
    UnitArguments,
    disable_unit,
    formatted_directories,
    left_to_do,
    set_unit_aside,
    unit_of,
)
from logctl.admin.remote.votes import vote_step
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, Unreachable


class MachineDecommission(NamedTuple):
    """`spares`: the machines that could take over the node's vote, each ready for its restart."""

    operation: Decommission
    host: RemoteHost
    site: QuorumSite
    spares: tuple[InventoryNodes, ...]

    @classmethod
    def of(cls, session: Session, operation: Decommission, host: RemoteHost) -> MachineDecommission:
        """Raises Declined if the machine has another node, and the failure of a login."""
        site = QuorumSite.read(session)
        if (failure := site.found.failures.get(host.name)) is None:
            refuse_other_service(host, site.found.machines[host.name])
            with machines_of(session) as nodes:
                verify_identity(nodes, host, "", session.cluster.refresh(session.deadline).cluster_id)
        elif not isinstance(failure, Unreachable | DeadlineExceeded):
            raise failure
        spares = []
        if names := _spares(session, site, host):
            running = inventory_nodes(session, names, RollingOptions(False, None))
            spares = [running._replace(hosts=(site.hosts[name],)) for name in names]
        return cls(operation._replace(is_listed=True), host, site, tuple(spares))

    def check(self) -> None:
        self.operation.check()

    def wants(self) -> SnapshotRequest:
        wants = self.operation.wants()
        return wants._replace(resources=(*wants.resources, unit_of(self.host.name)))

    def plan(self, snapshot: Snapshot) -> Plan:
        snapshot = _with_present_roles(snapshot, self.site)
        is_running = self.host.node_id in snapshot.brokers
        promotion = self._promotion(snapshot, is_running)
        plan = self.operation.plan(_without_successors(snapshot) if promotion.steps else snapshot)
        state = snapshot.states[unit_of(self.host.name)] or {}
        moves = [step for step in plan.steps if step.action not in ("voter.add", "voter.remove", "broker.forget")]
        votes = [step for step in plan.steps if step.action in ("voter.add", "voter.remove")]
        forget = [step for step in plan.steps if step.action == "broker.forget"]
        is_lost = "unreachable" in state and not is_running
        machine = [] if is_lost else self._machine_steps(state)
        # The spare can restart while the node still serves, or else once the node's replicas have been replaced.
        steps = [*promotion.steps, *moves] if is_running else [*moves, *promotion.steps]
        steps += [*votes, *machine, *forget]
        if not steps and is_lost:
            return plan._replace(notes=(f"node {self.host.node_id} is not in the cluster; {self._if_lost(state)}",))
        if not steps:
            note = f"node {self.host.node_id} is not in the cluster, and {self.host.name} has no node in use"
            return plan._replace(notes=(note,))
        changes = (
            *promotion.changes,
            *plan.changes,
            *([Change(machine[0].about[0], {}, OUT_OF_USE)] if machine else ()),
        )
        is_replaced = bool(promotion.steps) or len(votes) != 1
        warnings = (*promotion.consequences, *self._warnings(snapshot, state, is_replaced))
        wants = SnapshotRequest(resources=tuple(change.resource for change in changes))
        plan = plan._replace(changes=changes, steps=tuple(steps), notes=(), wants=wants).with_consequences(warnings)
        plan = self.site.refreshed(plan, [self.host.name])
        return plan._replace(steps=tuple(step._replace(undo=None) for step in plan.steps))

    def _promotion(self, snapshot: Snapshot, checks_restart: bool) -> Plan:
        """Return the steps for the first spare that can restart without interrupting clients."""
        refusals = []
        for spare in self.spares:
            [host] = spare.hosts
            restart = services_restart(spare).plan(snapshot if checks_restart else snapshot._replace(topics={}))
            if harms := unallowed(restart, ()):
                reason = "; ".join(harm_sentences(harms))
                message = f"{host.name} does not take over the vote, which needs a restart: {reason}"
                refusals.append(warning("vote-not-replaced", message, machine=host.name))
                continue
            present = self.site.found.machines[host.name].settings
            stated = inventory_edits(host._replace(roles=host.roles or ROLES), present)
            edits = {
                name: stated[name] for name in ROLE_SETTINGS if stated.get(name, present.get(name)) != present.get(name)
            }
            pairs = [(restart.changes[0], restart.steps[0])]
            if edits:
                sentence = f"give node {host.node_id} on {host.name} the role controller and a controller listener"
                pairs.insert(0, edit_step(host, present, edits, "roles", sentence))
            pairs.append(vote_step(host, str(controller_listener(host, {**present, **edits}))))
            changes, steps = zip(*pairs, strict=True)
            voters = {*staying_voters(snapshot.states[QUORUM] or {}, self.operation.node_id), int(host.node_id or 0)}
            return Plan(
                "", changes, steps, consequences=(*restart.consequences, *rack_warnings(voters, snapshot.brokers))
            )
        return Plan("", consequences=tuple(refusals))

    def _machine_steps(self, state: Mapping[str, Any]) -> list[Step]:
        if agrees(state, OUT_OF_USE):
            return []
        host, about = self.host, (unit_of(self.host.name),)
        arguments = UnitArguments(node=host.name, node_id=self.operation.node_id)
        machine = self.site.found.machines.get(host.name)
        directories = ", ".join(formatted_directories(host, machine)) if machine else "the log directories"
        files = f"{directories} and the settings file" if directories else "the settings file"
        return [
            Step(
                disable_unit.name, f"stop and disable {host.service} on {host.name}", arguments, Risk.DISRUPTIVE, about
            ),
            Step(
                set_unit_aside.name, f"set {files} on {host.name} aside, deleting nothing", arguments, Risk.SAFE, about
            ),
        ]

    def _if_lost(self, state: Mapping[str, Any]) -> str:
        host = self.host
        return (
            f"{state['unreachable']}; if the machine is lost, delete {host.name} from the inventory once its node is "
            f"removed; if the machine returns, node {host.node_id} registers again: run "
            f"{Command(t'node decommission {host.node_id} --drain')} to {left_to_do(host)}"
        )

    def _warnings(self, snapshot: Snapshot, state: Mapping[str, Any], is_replaced: bool) -> Iterator[Consequence]:
        if "unreachable" in state and self.host.node_id not in snapshot.brokers:
            yield warning("machine-unreachable", self._if_lost(state), machine=self.host.name)
        elif "unreachable" in state:
            advice = f"unless the machine answers, this is left to do: {left_to_do(self.host)}"
            yield warning("machine-unreachable", state["unreachable"], advice, machine=self.host.name)
        if not is_replaced:
            advice = f"to keep the number of voters, first install another machine with {Command('node install')}"
            voters = (snapshot.states[QUORUM] or {})["voters"]
            yield from tolerance(len(voters) - 1, advice)


def _with_present_roles(snapshot: Snapshot, site: QuorumSite) -> Snapshot:
    """Return the snapshot without controller listeners for machines that lack the role: the quorum's leader still
    reports the listener of a former voter that was installed again as a broker."""
    if not (quorum := snapshot.states.get(QUORUM)):
        return snapshot
    installed = site.found.installed().items()
    brokers = {site.hosts[name].node_id for name, settings in installed if "controller" not in roles_in(settings)}
    observers = [{**node, "listeners": []} if node["node_id"] in brokers else node for node in quorum["observers"]]
    return snapshot._replace(states={**snapshot.states, QUORUM: {**quorum, "observers": observers}})


def _without_successors(snapshot: Snapshot) -> Snapshot:
    """Return the snapshot in which no observer can take over a vote."""
    quorum = snapshot.states[QUORUM] or {}
    observers = [{**node, "listeners": []} for node in quorum["observers"]]
    return snapshot._replace(states={**snapshot.states, QUORUM: {**quorum, "observers": observers}})


def _spares(session: Session, site: QuorumSite, leaving: RemoteHost) -> list[str]:
    """Return the running machines whose roles allow a vote, if an even number of voters would be left. If an observer
    can vote without a restart, only machines in a rack with fewer voters are returned."""
    if site.voters is None or leaving.node_id not in site.voters or len(site.voters) % 2 == 0 or len(site.voters) == 1:
        return []
    snapshot = _with_present_roles(observe(session, SnapshotRequest(resources=(QUORUM,))), site)
    quorum = snapshot.states[QUORUM] or {}
    staying = staying_voters(quorum, int(leaving.node_id or 0))

    def neighbours(node_id: int | None) -> int:
        return voters_in_rack(int(node_id or 0), staying, snapshot.brokers)

    alive = {observer["node_id"] for observer in quorum["observers"] if observer["alive"]} - site.voters.keys()
    installed = site.found.installed()
    hosts = (site.hosts[name] for name in installed)
    able = [host for host in hosts if host.node_id in alive and "controller" in (host.roles or ROLES)]
    if ready := successor(quorum, int(leaving.node_id or 0), snapshot.brokers):
        able = [host for host in able if neighbours(host.node_id) < neighbours(ready["node_id"])]
    able.sort(
        key=lambda host: (neighbours(host.node_id), "controller" not in roles_in(installed[host.name]), host.node_id)
    )
    return [host.name for host in able]
