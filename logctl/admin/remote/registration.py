"""Checks that the node which the cluster has under a machine's node id runs on that machine.

A replaced machine that boots again takes its old id as soon as the new machine stops. A broker is recognized by its
registered address, and a controller by its directory id. A machine without installed settings cannot be checked.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final, NamedTuple

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.rolling import quorum_of
from logctl.admin.nodes.voters import ALIVE_MS
from logctl.admin.remote.node_settings import host_names, may_advertise, roles_in
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.survey import MachineSurvey, survey_of
from logctl.client.admin.quorum import Quorum, QuorumReplica
from logctl.client.connection.link import Address
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed

_ANSWER_S: Final = 10.0


class Registrations(NamedTuple):
    """The addresses of the unfenced brokers by node id, and the quorum if the cluster reports one."""

    brokers: dict[int, Address]
    quorum: Quorum | None

    @classmethod
    def read(cls, session: Session) -> Registrations:
        """Ask the cluster. Raises LogctlError if no broker answers."""
        session.deadline.renew()
        brokers = session.cluster.refresh(session.deadline.at_most(_ANSWER_S)).brokers
        quorum = None
        with suppress(LogctlError):
            quorum = quorum_of(session.cluster, session.deadline.at_most(_ANSWER_S))
        session.deadline.renew()
        return cls({node_id: broker.address for node_id, broker in brokers.items()}, quorum)

    def other_machine(self, host: RemoteHost, machine: MachineSurvey, *, is_restarted: bool) -> str | None:
        """Return the address at which another machine runs the host's node, or None.

        Unless `is_restarted`, the machine's own process may still have the address of an earlier settings file.
        """
        node_id = int(host.node_id or 0)
        if not machine.settings:
            return None
        if "broker" not in roles_in(machine.settings):
            return self._other_voter(node_id, machine)
        address = self.brokers.get(node_id)
        if address is None or may_advertise(machine.settings, address.host, address.port):
            return None
        if is_restarted:
            return str(address)
        replicas = (*self.quorum.voters, *self.quorum.observers) if self.quorum else ()
        if directories := _running_directories(replicas, node_id):
            is_own = directories == {machine.directory_id}
        else:
            is_own = address.host in host_names(host, machine.settings)
        return None if is_own else str(address)

    def _other_voter(self, node_id: int, machine: MachineSurvey) -> str | None:
        if self.quorum is None or not machine.directory_id:
            return None
        if _running_directories(self.quorum.voters, node_id) <= {machine.directory_id}:
            return None
        return self.quorum.addresses.get(node_id) or "an unknown address"


def _running_directories(replicas: tuple[QuorumReplica, ...], node_id: int) -> set[str]:
    running = (replica for replica in replicas if replica.behind_ms is not None and replica.behind_ms <= ALIVE_MS)
    return {replica.directory_id for replica in running if replica.node_id == node_id and replica.directory_id}


def taken_id(host: RemoteHost, address: str) -> OperationFailed:
    """Return the failure for a node that runs at `address`, and not on its machine."""
    return OperationFailed(
        f"another machine runs node {host.node_id}, at {address}, so {host.name} is not part of the cluster",
        f"stop and disable the node's systemd unit on that machine, then run {Command(t'node start {host.name}')}; if "
        f"that machine is the right one, correct the entry {host.name} in the inventory",
    )


@contextmanager
def on_own_machine(session: Session, nodes: RemoteNodes, host: RemoteHost) -> Iterator[None]:
    """Check, after a block that starts the node and waits for it, that the machine's process has the node id. Raises
    OperationFailed, also in place of a failure of the block that another machine explains."""

    def other_machine(*, is_restarted: bool) -> str | None:
        return Registrations.read(session).other_machine(host, survey_of(nodes, host), is_restarted=is_restarted)

    try:
        yield
    except (OperationFailed, DeadlineExceeded) as failure:
        address = None
        with suppress(LogctlError):
            address = other_machine(is_restarted=False)
        if address is None:
            raise
        raise taken_id(host, address) from failure
    if address := other_machine(is_restarted=True):
        raise taken_id(host, address)
