"""Leaves the machines of removed nodes out of a command, while the inventory still lists them, and
names the brokers that the inventory lacks."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Final

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import with_noun
from logctl.admin.nodes.listening import has_listening_server
from logctl.admin.nodes.rolling import rolling_facts
from logctl.client.deadline import Deadline
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, Unreachable

_PATIENCE_S: Final = 3.0


def lost_machines(
    session: Session, hosts: Mapping[str, RemoteHost], failures: Mapping[str, LogctlError], members: Collection[int]
) -> set[str]:
    """Return the unreachable machines whose node is none of the cluster's `members`, and warn of each."""
    lost = set()
    for name, failure in failures.items():
        if isinstance(failure, Unreachable) and hosts[name].node_id not in members:
            session.cluster.warn_operator(
                f"{name} is left out: its node has no replicas and no vote, and {failure.message}; "
                f"if the machine is lost, delete {name} from the inventory"
            )
            lost.add(name)
    return lost


def lost_among(session: Session, hosts: Mapping[str, RemoteHost], failures: Mapping[str, LogctlError]) -> set[str]:
    """Return the unreachable machines of removed nodes; none if the cluster does not report its members."""
    if not failures:
        return set()
    session.deadline.renew()
    try:
        members = rolling_facts(session.cluster, session.deadline).members
    except Unreachable, DeadlineExceeded, AccessDenied:
        return set()
    return lost_machines(session, hosts, failures, members)


def warn_of_unlisted(session: Session, hosts: Mapping[str, RemoteHost]) -> None:
    """Warn of the running brokers that the inventory lacks, if the cluster answers soon."""
    with suppress(Unreachable, DeadlineExceeded, AccessDenied):
        if has_listening_server(session.cluster):
            running = session.cluster.refresh(Deadline(_PATIENCE_S, whole=session.deadline)).brokers
            if unlisted := sorted(running.keys() - {host.node_id for host in hosts.values()}):
                session.cluster.warn_operator(
                    f"this command leaves out {with_noun('broker', unlisted)}, which the inventory does not list"
                )
    session.deadline.renew()
