"""Waits for the leases of a killed job, because a CI queue starts the next job before those leases have expired."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.journal.journal import Journal, owner_name
from logctl.admin.journal.team_topics import LEASE_PREFIX, LEASE_S, PATIENCE_S
from logctl.client.deadline import Backoff, Deadline
from logctl.common.errors import Cancelled

_WAIT_S: Final = LEASE_S + 5.0
"""A new group's session starts only after the coordinator's initial rebalance delay."""


def wait_for_leases(session: Session, work_ids: Sequence[str], other_groups: Sequence[str] = ()) -> bool:
    """Wait until no other machine holds a lease of this work, at most as long as a killed process keeps its lease.
    Returns whether there was a wait, which does not count against the timeout. Raises Cancelled."""
    groups = [*(LEASE_PREFIX + work_id for work_id in work_ids), *other_groups]
    if not (work_ids and _is_held_elsewhere(session, groups)):
        return False
    session.front_end.note(
        f"another machine holds the lease of {work_ids[0]}; "
        f"waiting up to {_WAIT_S:g} seconds for the lease to expire, in case that process was killed"
    )
    wait, backoff = Deadline(_WAIT_S, whole=session.deadline), Backoff()
    while not wait.expired and _is_held_elsewhere(session, groups):
        backoff.pause(wait)
    if wait.cancelled:
        raise Cancelled("the operation was cancelled; nothing was changed")
    session.deadline.extend(wait.elapsed_s)
    return True


def _is_held_elsewhere(session: Session, groups: Sequence[str]) -> bool:
    from logctl.admin.journal.lease import lease_owners

    owners = lease_owners(session.cluster, groups, Deadline(PATIENCE_S))
    return bool(set(owners.values()) - {None, owner_name(Journal().folder)})
