"""Elects one of several processes through a classic group.

Each candidate joins with its own name as the protocol, so the coordinator admits one and refuses the others, which
try again. The name is also the static instance id: a leader that restarts is the leader again at once. Nodes of logctl
admit such a candidate without the initial rebalance delay. A paused leader learns late that it has been replaced, so
an election alone cannot protect data (see client/topic_table).
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.client.consuming.group_member import ClassicMembership, GroupMember, GroupOccupied
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_JOIN_TIMEOUT_S: Final = 30.0
_LEAVE_TIMEOUT_S: Final = 2.0
_MAX_INTERVAL_S: Final = 1.0


class ElectionResult(NamedTuple):
    """`leader` is None while none is known, with `error` as the cause if there is one."""

    leader: str | None = None
    valid_until_s: float = 0.0
    error: LogctlError | None = None

    @property
    def current_leader(self) -> str | None:
        """None also when the result is older than a session."""
        return self.leader if time.monotonic() < self.valid_until_s else None


class GroupElection:
    def __init__(self, cluster: Cluster, group: str, protocol_type: str, name: str, session_timeout_s: float) -> None:
        self._name = name
        self._session_timeout_s = session_timeout_s
        membership = ClassicMembership(protocol_type, name, name, int(session_timeout_s * 1000))
        self._new_member: Callable[[], GroupMember] = lambda: GroupMember(Coordinators(cluster), group, membership)
        self._member = self._new_member()

    def run(self, lifetime: Deadline, on_result: Callable[[ElectionResult], None]) -> None:
        """Report a result after each heartbeat or attempt to join. Leaves the group when `lifetime` is cancelled."""
        interval_s = min(_MAX_INTERVAL_S, self._session_timeout_s / 5)
        while not lifetime.cancelled:
            on_result(self._attempt(Deadline(_JOIN_TIMEOUT_S, whole=lifetime)))
            lifetime.pause(interval_s)
        if self._member.metadata.member_id:
            with suppress(LogctlError):
                self._member.leave(Deadline(_LEAVE_TIMEOUT_S))

    def _attempt(self, deadline: Deadline) -> ElectionResult:
        valid_until_s = time.monotonic() + self._session_timeout_s
        try:
            if self._member.metadata.member_id:
                self._member.heartbeat(deadline)
            else:
                self._member.join(deadline)
        except GroupOccupied as occupied:
            self._member = self._new_member()
            return ElectionResult(occupied.member, valid_until_s)
        except LogctlError as error:
            if error.kafka_name == "FENCED_INSTANCE_ID":  # another candidate has the same name
                self._member = self._new_member()
            return ElectionResult(error=error)
        return ElectionResult(self._name if self._member.metadata.member_id else None, valid_until_s)
