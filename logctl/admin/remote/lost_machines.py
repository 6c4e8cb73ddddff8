"""Leaves the machines of removed nodes out of a command, while the inventory still lists them."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.rolling import rolling_facts
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, Unreachable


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
    except (Unreachable, DeadlineExceeded, AccessDenied):
        return set()
    return lost_machines(session, hosts, failures, members)
