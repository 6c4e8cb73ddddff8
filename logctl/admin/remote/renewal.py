"""`node renew-certificates`: a new key and certificate for each node of a cluster from `node install --secure`.

Theory of operation
-------------------
A resource's name holds the fingerprint of the certificate that the plan saw, so a resumed plan renews no node twice.
The listeners are probed from the node's own machine: the operator may not reach all of them, and needs no connection to
a cluster whose certificates have expired.

A new certificate keeps the host names of the present one: clients may still use them, and a running node refuses a
certificate that drops a name.

logctl's engine reloads a changed keystore, and is not restarted. Apache Kafka does not watch the file, so its nodes get
a rolling restart. All keystores are written before the first check: with expired certificates there is no quorum until
a majority is renewed, and a broker without a quorum does not answer.
"""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import Change, Operation, Plan, Risk, Step, merge_plans
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.inventory import RemoteHost, hosts_of, select
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.rolling import RollingOptions
from logctl.admin.remote.file_edits import unit_entries
from logctl.admin.remote.install_request import inventory_context
from logctl.admin.remote.lost_machines import lost_among, warn_of_unlisted
from logctl.admin.remote.machines import machines_of, observe_each, query_machine, write_secret
from logctl.admin.remote.node_files import EngineFlags, places_of
from logctl.admin.remote.node_settings import host_names, is_secured, tls_listeners
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.scripts import script_text
from logctl.admin.remote.services import host_named, inventory_nodes, service_run, services_restart
from logctl.admin.remote.site_security import SiteSecurity
from logctl.admin.remote.survey import MachineSurvey, refuse_other_service, survey, survey_of
from logctl.client.deadline import Backoff, Deadline
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed, Unreachable, UsageError

_KIND: Final = "certificate"
_QUERY_S: Final = 60.0
_MOST_DAYS: Final = 3650


class VerifyArguments(TypedDict):
    node: str
    resource: str


class RenewArguments(VerifyArguments):
    cluster_id: str
    certificate: dict[str, Any]  # hosts, ca and days
    run_as: str


class RenewalRequest(NamedTuple):
    """`restarts`: False leaves nodes of Apache Kafka running with their old certificates. `unused`: sentences about
    options that have no effect."""

    nodes: tuple[str, ...]
    days: int
    ca: str | None
    restarts: bool
    options: RollingOptions
    unused: tuple[str, ...] = ()

    def check(self) -> None:
        if not 1 <= self.days <= _MOST_DAYS:
            raise UsageError(f"--days must be from 1 to {_MOST_DAYS}, not {self.days}")

    def resolve(self, session: Session) -> Operation:
        context = inventory_context(session)
        hosts = hosts_of(context)
        chosen = [hosts[name] for name in select(hosts, self.nodes) if self.nodes or hosts[name].node_id is not None]
        security = SiteSecurity(str(context.cluster_id), self.ca and os.path.abspath(os.path.expanduser(self.ca)))
        with machines_of(session) as nodes:
            found = survey(nodes, chosen)
            lost = set() if self.nodes else lost_among(session, hosts, found.failures)
            for name, failure in found.failures.items():
                if name not in lost:
                    raise failure
            for name, machine in found.machines.items():
                refuse_other_service(hosts[name], machine)
            machines = {name: machine for name, machine in found.machines.items() if self.nodes or machine.settings}
            _refuse_unsecured(machines)
            security.check({name: machine.truststore or "" for name, machine in machines.items()})
            renewed = tuple(_RenewedNode.of(nodes, hosts[name], machine) for name, machine in machines.items())
        warn_of_unlisted(session, hosts)  # a cluster that has answered also gets the entry in its shared journal
        stale = [node.host.name for node in renewed if node.needs_restart] if self.restarts else []
        restart = self._restart(session, stale) if stale else None
        return _Renewal(renewed, security, self.days, restart, security.expiry_warnings(self.days), self.unused)

    def _restart(self, session: Session, names: list[str]) -> Operation:
        try:
            return services_restart(inventory_nodes(session, names, self.options))
        except (Unreachable, DeadlineExceeded, AccessDenied) as error:
            error.hint = (
                f"if the nodes' certificates have expired, run {Command('node renew-certificates --no-restart')}, "
                "then restart each node's systemd unit"
            )
            raise


def _refuse_unsecured(machines: Mapping[str, MachineSurvey]) -> None:
    hint = "for certificates that logctl did not issue, use the playbook rotate-tls-certificates"
    if not machines:
        raise OperationFailed("no machine of the inventory has a node installed with `node install`", hint)
    for name, machine in machines.items():
        if not is_secured(machine.settings):
            raise OperationFailed(f"machine {name} has no node installed with `node install --secure`", hint)


class _RenewedNode(NamedTuple):
    """`fingerprint`: of the certificate in the keystore; empty without one."""

    host: RemoteHost
    machine: MachineSurvey
    fingerprint: str
    is_running: bool

    @classmethod
    def of(cls, nodes: RemoteNodes, host: RemoteHost, machine: MachineSurvey) -> _RenewedNode:
        return cls(host, machine, _probe(nodes, host, None)["file"], bool(service_run(nodes, host)))

    @property
    def resource(self) -> Resource:
        return Resource(_KIND, f"{self.host.name}@{self.fingerprint}")

    @property
    def unit(self) -> dict[str, str]:
        return unit_entries(self.machine.unit_text or "")

    @property
    def needs_restart(self) -> bool:
        return self.is_running and EngineFlags.in_command(self.unit.get("ExecStart", "")).engine == "apache"


class _Renewal(NamedTuple):
    nodes: tuple[_RenewedNode, ...]
    security: SiteSecurity
    days: int
    restart: Operation | None
    expiry_warnings: tuple[str, ...]
    unused: tuple[str, ...] = ()

    def check(self) -> None:
        """Do nothing, because the machines were checked when they were read."""

    def wants(self) -> SnapshotRequest:
        return (
            self.restart.wants()
            if self.restart
            else SnapshotRequest(resources=tuple(node.resource for node in self.nodes))
        )

    def plan(self, snapshot: Snapshot) -> Plan:
        title = f"renew the certificates of {', '.join(node.host.name for node in self.nodes)}"
        changes, steps, checks = [], [], []
        warnings = [warning("options-doubtful", text) for text in self.unused]
        warnings += [warning("ca-expires", text) for text in self.expiry_warnings]
        for node in self.nodes:
            is_loaded = node.is_running and (self.restart is not None or not node.needs_restart)
            after = {"renewed": True, **({"presented": True} if is_loaded else {})}
            changes.append(Change(node.resource, dict.fromkeys(after, False), after))
            steps.append(self._write_step(node))
            if is_loaded:
                checks.append(_verify_step(node))
            else:
                message = f"{node.host.name} will present the new certificate after its next start"
                warnings.append(warning("restart-needed", message, machine=node.host.name))
        plans = [Plan(title, tuple(changes), tuple(steps), consequences=tuple(warnings))]
        plans += [self.restart.plan(snapshot)._replace(wants=SnapshotRequest())] if self.restart else []
        return merge_plans(title, [*plans, Plan(title, steps=tuple(checks))], self.security.cluster_id)

    def _write_step(self, node: _RenewedNode) -> Step:
        hosts = list(dict.fromkeys([*host_names(node.host, node.machine.settings), *node.machine.certified_names]))
        arguments: RenewArguments = {
            "node": node.host.name,
            "resource": node.resource.name,
            "cluster_id": self.security.cluster_id,
            "certificate": {"hosts": hosts, "ca": self.security.own_ca, "days": self.days},
            "run_as": node.unit.get("User", "root"),
        }
        period = "valid until the CA expires" if self.expiry_warnings else f"valid for {self.days} days"
        sentence = f"give {node.host.name} a new TLS key and certificate (hosts: {', '.join(hosts)}; {period})"
        return Step(renew.name, sentence, arguments, Risk.DISRUPTIVE, (node.resource,))


def _verify_step(node: _RenewedNode) -> Step:
    sentence = f"check that each listener of {node.host.name} presents the new certificate"
    arguments: VerifyArguments = {"node": node.host.name, "resource": node.resource.name}
    return Step(verify.name, sentence, arguments, Risk.SAFE, (node.resource,))


def _probe(nodes: RemoteNodes, host: RemoteHost, machine: MachineSurvey | None) -> dict[str, Any]:
    """Return the fingerprint of the keystore's certificate, and with a `machine` of the certificate at each
    listener."""
    listeners = [] if machine is None else tls_listeners(machine.settings)
    return query_machine(
        nodes, host, [script_text("certificates"), places_of(host).keystore, json.dumps(listeners)], Deadline(_QUERY_S)
    )


def _outdated(probed: Mapping[str, Any]) -> list[str]:
    """Return the listeners that do not present the keystore's certificate."""
    return [name for name, fingerprint in probed["presented"].items() if fingerprint != probed["file"]]


def observe_certificates(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Whether each keystore has another certificate than the one in the name, and all listeners present it."""

    def observe(nodes: RemoteNodes, name: str) -> State:
        machine, _, before = name.partition("@")
        host = host_named(nodes, machine)
        is_renewed = _probe(nodes, host, None)["file"] not in ("", before)
        is_presented = is_renewed and not _outdated(_probe(nodes, host, survey_of(nodes, host)))
        return {"renewed": is_renewed, "presented": is_presented}

    return observe_each(session, names, observe)


@action("certificate.renew")
def renew(session: Session, arguments: RenewArguments, dry: bool) -> Outcomes:
    if dry:
        return {}
    security, wanted = SiteSecurity.of_step(arguments), arguments["certificate"]
    with machines_of(session) as nodes:
        host = host_named(nodes, arguments["node"])
        security.check({host.name: survey_of(nodes, host).truststore or ""})
        security.create(with_admin=False)
        keystore = security.keystore(host.name, wanted["hosts"], wanted["days"])
        write_secret(nodes, host, keystore, places_of(host).keystore, arguments["run_as"])
    session.deadline.renew()
    return {Resource(_KIND, arguments["resource"]): None}


@action("certificate.verify")
def verify(session: Session, arguments: VerifyArguments, dry: bool) -> Outcomes:
    if dry:
        return {}
    with machines_of(session) as nodes:
        host, backoff = host_named(nodes, arguments["node"]), Backoff()
        machine = survey_of(nodes, host)
        session.deadline.renew()
        while outdated := _outdated(_probe(nodes, host, machine)):
            if session.deadline.expired:
                session.deadline.renew()  # the other nodes are still to be checked
                names = ", ".join(outdated)
                subject = f"listener {names} does" if len(outdated) == 1 else f"listeners {names} do"
                raise OperationFailed(
                    f"{host.name} has a new certificate, but {subject} not present it",
                    f"read the node's log with {Command(t'node logs {host.name}')}; "
                    f"{Command(t'node restart {host.name}')} loads the new certificate",
                )
            backoff.pause(session.deadline)
    session.deadline.renew()
    return {Resource(_KIND, arguments["resource"]): None}


CERTIFICATE_KIND: Final = ResourceKind(
    "certificate", actions=(renew, verify), observe=observe_certificates, needs_broker=False
)
