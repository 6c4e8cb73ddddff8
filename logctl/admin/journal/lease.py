"""A lease that the cluster keeps and ends: the only membership of a group that reads nothing.

Theory of operation
-------------------
Members of a group must have a protocol in common, and every owner has one of its own, so the coordinator refuses a
second owner at once. When an owner has died, the coordinator removes it once its session is over.

The protocol's name is that of the user, the machine and the journal, and so is the member's static id (KIP-345). A run
on the same journal takes the place of a dead run immediately; a lock on a local file has made sure that it is dead.

A thread with connections of its own keeps the session alive. A coordinator that fails over or restarts is waited for.
"""

from __future__ import annotations

import threading
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from typing import Final

from logctl.admin.contexts.session import Session, session_with
from logctl.client.admin.groups import describe_classic
from logctl.client.consuming.group_member import (
    ClassicMembership,
    GroupMember,
    GroupOccupied,
    ask_coordinator,
    first_member,
    leave_request,
)
from logctl.client.coordinators import Coordinators, GroupMetadata
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError
from logctl.wire import errors

_PROTOCOL_TYPE: Final = "logctl"
_REQUEST_S: Final = 20.0
_HEARTBEATS_IN_A_SESSION: Final = 6


@contextmanager
def leased(session: Session, group: str, owner: str, lease_s: float, patience_s: float) -> Iterator[None]:
    """Hold the lease. If another owner takes over an expired lease, the session's deadline is cancelled. Raises
    GroupOccupied while another owner has the lease, and another LogctlError where the group cannot be joined."""
    coordinators, deadline = Coordinators(session.cluster), Deadline(patience_s)
    if (present := first_member(coordinators, group, deadline)) not in ("", owner):
        raise GroupOccupied(group, present)
    membership = ClassicMembership(
        _PROTOCOL_TYPE, owner, owner, int(lease_s * 1000), lease_s / _HEARTBEATS_IN_A_SESSION
    )
    holder = _Holder(session, group, membership)
    holder.start()
    try:
        backoff = Backoff(0.005)
        while first_member(coordinators, group, deadline) != owner:  # seconds before JoinGroup is answered
            if holder.refusal or deadline.expired:
                raise holder.refusal or DeadlineExceeded(f"group {group} could not be joined in {patience_s:g} s")
            backoff.pause(deadline)
        yield
    finally:
        holder.lifetime.cancel()
        if not holder.refusal:
            with suppress(LogctlError):  # the session expires by itself
                request = leave_request(GroupMetadata(group, "", -1, owner))
                ask_coordinator(coordinators, group, request, Deadline(patience_s), errors.ERRORS)
        holder.join(patience_s)


def lease_owners(cluster: Cluster, groups: Collection[str], deadline: Deadline) -> dict[str, str | None]:
    """Return the owner of each lease that is held, and None for a lease whose coordinator does not say."""
    try:
        answers = describe_classic(Coordinators(cluster), groups, deadline, (errors.GROUP_ID_NOT_FOUND,))
    except LogctlError:
        return dict.fromkeys(groups)
    held = {name: group.members[0].instance_id or "" for name, group in answers.found.items() if group.members}
    return {**dict.fromkeys(answers.failures), **held}


class _Holder(threading.Thread):
    def __init__(self, session: Session, group: str, membership: ClassicMembership) -> None:
        super().__init__(name=f"lease {group}", daemon=True)
        self.lifetime = Deadline(_REQUEST_S)
        self.refusal: LogctlError | None = None
        self._session, self._group, self._membership = session, group, membership

    def run(self) -> None:
        has_joined = False
        try:
            with session_with(self._session.connection_settings, self._session.target, _REQUEST_S) as own:
                member = GroupMember(Coordinators(own.cluster), self._group, self._membership)
                has_joined = member.join(Deadline(_REQUEST_S, whole=self.lifetime))
                member.keep_alive(self.lifetime, _REQUEST_S)
        except LogctlError as error:
            if not self.lifetime.cancelled:
                self.refusal = error
                if has_joined:
                    self._session.deadline.cancel()
