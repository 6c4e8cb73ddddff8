"""A follower's watch on the leader of the quorum: in a punctual cluster, a leader that hangs is replaced early."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.controller.punctuality import HANG_MS, LATE_MS, Punctuality
from logctl.engine.quorum.messages import NO_NODE
from logctl.engine.quorum.roles import FollowerState

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog


class LeaderWatch:
    """`leader_id` answered a fetch at `heard_ms`. Without `adapts` only the fetch timeout begins an election."""

    def __init__(self, metadata: MetadataLog, punctuality: Punctuality, *, adapts: bool) -> None:
        self.leader_id = NO_NODE
        self.heard_ms = 0
        self._due_ms: int | None = None
        self._metadata = metadata
        self._punctuality = punctuality
        self._adapts = adapts

    def tick(self, now_ms: int) -> None:
        """At the end of every tick of a node that does not lead."""
        raft = self._metadata.raft
        role = raft.role
        if not isinstance(role, FollowerState) or not role.has_fetched:
            self._due_ms = None
        elif (heard_ms := role.deadline_ms - raft.timing.fetch_timeout_ms) > self.heard_ms:
            if role.leader_id == self.leader_id and heard_ms - self.heard_ms > LATE_MS:
                self._punctuality.note_late(now_ms)
            self._punctuality.note_following(now_ms)
            self.leader_id, self.heard_ms = role.leader_id, heard_ms
            self._due_ms = heard_ms + HANG_MS if self._adapts else None
        elif self._due_ms is not None and now_ms >= self._due_ms:
            self._due_ms = None
            if self._punctuality.holds(now_ms):
                self._metadata.leader_is_gone(role.leader_id)

    def next_deadline_ms(self, ticked_ms: int) -> int | None:
        """Also soon after the last tick: a node that is idle because its leader hangs must not count as late itself."""
        return None if self._due_ms is None else min(self._due_ms, ticked_ms + LATE_MS * 2 // 3)
