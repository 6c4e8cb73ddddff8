"""Requests that act on the machines of the context's inventory if it lists the node, and else as without one."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.contexts.inventory import RemoteHost, node_hosts

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.local_node import DecommissionHere
    from logctl.admin.nodes.start import StartRequest


def _listed_nodes(session: Session) -> dict[int | None, RemoteHost]:
    return {host.node_id: host for host in node_hosts(session.connection_settings.context)}


class AnyNodeStart(NamedTuple):
    local: StartRequest

    def check(self) -> None:
        self.local.check()

    def resolve(self, session: Session) -> Operation:
        listed = _listed_nodes(session) if self.local.data is None else {}
        if listed.keys().isdisjoint(self.local.node_ids):
            return self.local.resolve(session)
        from logctl.admin.contexts.inventory import select
        from logctl.admin.remote.units import units_start

        hosts = {host.name: host for host in listed.values()}
        names = select(hosts, list(map(str, self.local.node_ids)))
        return units_start(tuple(hosts[name] for name in names), session.expected_cluster_id)


class AnyNodeDecommission(NamedTuple):
    local: DecommissionHere

    def check(self) -> None:
        self.local.check()

    def resolve(self, session: Session) -> Operation:
        operation = self.local.operation
        host = _listed_nodes(session).get(operation.node_id) if self.local.data is None else None
        if host is None:
            return VoterChange(self.local.resolve(session)).resolve(session)
        from logctl.admin.remote.machine_decommission import MachineDecommission

        return MachineDecommission.of(session, operation, host)


class VoterChange(NamedTuple):
    """An operation after which the machines' settings must name the new voters."""

    operation: Operation

    def check(self) -> None:
        self.operation.check()

    def resolve(self, session: Session) -> Operation:
        if not _listed_nodes(session):
            return self.operation
        from logctl.admin.remote.quorum_settings import with_voter_settings

        return with_voter_settings(session, self.operation)
