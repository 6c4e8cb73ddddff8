"""The fast path for Heartbeat: a member of a stable classic group renews its session.

A member sends the same bytes every time, except for the correlation id, and the response depends on nothing that is
written. So a connection remembers the last heartbeat that the general handler has answered without an error. When the
same bytes arrive on an idle connection and the group is unchanged, the deadline of the session moves and the response
is sent at once, without a tick of the server: a later deadline gives no other part of the broker any work.

Anything else takes the general path, which words the error. Permissions are not checked here: the server drops the
remembered heartbeats when ACLs change.
"""

from __future__ import annotations

from functools import cache
from struct import Struct
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.groups.classic import ClassicGroup, ClassicGroupState
from logctl.engine.broker.request_codec import answer_parts
from logctl.wire.errors import WireError
from logctl.wire.messages.heartbeat import HeartbeatRequest, HeartbeatResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.coordinators.partition import CoordinatorPartition
    from logctl.engine.broker.groups.shard import Shard
    from logctl.engine.broker.request import Request

_STABLE: Final = ClassicGroupState.STABLE
_FRAME_BYTES_MAX: Final = 1024
"""Bounds the memory of a connection."""


class KnownHeartbeat:
    """`size`: of the frame, with its length."""

    __slots__ = (
        "_coordinator",
        "_generation",
        "_group",
        "_head",
        "_layout",
        "_member",
        "_member_id",
        "_response_head",
        "_response_tail",
        "_shard",
        "_tail",
        "size",
    )

    def __init__(
        self,
        frame: bytes,
        request: Request[HeartbeatRequest],
        coordinator: CoordinatorPartition[Shard],
        group: ClassicGroup,
    ) -> None:
        self.size = len(frame)
        self._layout = _frame_layout(self.size)
        self._head, _, self._tail = self._layout.unpack(frame)
        response = b"".join(answer_parts(request, HeartbeatResponse()))
        self._response_head, self._response_tail = response[:4], response[8:]
        self._coordinator, self._shard = coordinator, coordinator.shard
        self._group, self._generation = group, group.generation
        self._member = group.members[request.body.member_id]
        self._member_id = self._member.member_id

    def respond(self, chunk: memoryview, now_ms: int) -> bytes | None:
        """Renew the session and return the response to the frame of `size` bytes at the beginning of `chunk`.

        None when the general path is needed; nothing has changed then.
        """
        head, correlation_id, tail = self._layout.unpack_from(chunk)
        coordinator, group, member = self._coordinator, self._group, self._member
        session = member.session
        deadline_ms = now_ms + member.session_timeout_ms
        if (
            tail != self._tail
            or head != self._head
            or coordinator.loading
            or coordinator.shard is not self._shard
            or coordinator.replica.refusal
            or group.state is not _STABLE
            or group.generation != self._generation
            or group.members.get(self._member_id) is not member
            or session is None
            or session.deadline_ms is None  # the group is dissolved
            or session.deadline_ms > deadline_ms  # an earlier deadline must be queued
        ):
            return None
        session.deadline_ms = deadline_ms
        return b"".join((self._response_head, correlation_id, self._response_tail))


@cache
def _frame_layout(frame_bytes: int) -> Struct:
    """Splits a frame into the bytes before the correlation id, the id, and the bytes behind it."""
    return Struct(f"8s4s{frame_bytes - 12}s")


def learn(frame: bytes, request: Request[HeartbeatRequest], response: object, broker: Broker) -> KnownHeartbeat | None:
    """Remember a heartbeat that the general handler has accepted. `frame` begins with its length."""
    if not isinstance(response, HeartbeatResponse) or response.error_code:
        return None
    if request.throttle_ms or len(frame) > _FRAME_BYTES_MAX:
        return None
    try:
        coordinator = broker.groups.coordinator(request.body.group_id)
    except WireError:
        return None
    group = coordinator.shard.groups.get(request.body.group_id)
    return KnownHeartbeat(frame, request, coordinator, group) if isinstance(group, ClassicGroup) else None
