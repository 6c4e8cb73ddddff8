"""The states of a voter, and the allowed transitions.

    unattached   knows no leader; may have voted in this epoch
    prospective  asks for pre-votes
    candidate    asks for votes in a new epoch, has voted for itself
    leader       was elected; the only one in its epoch (`leader_state.py`)
    follower     knows the leader of its epoch and copies its log
    resigned     led this epoch until it stopped, restarted or lost its majority

Each state has only the fields that are valid in it. `deadline_ms` is the time of the next `tick` with something to do
(`raft.py`). Names and transitions are Apache's (QuorumState). An observer, which has no vote, is a follower or
unattached.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from logctl.engine.quorum.leader_state import LeaderState
from logctl.engine.quorum.messages import NO_NODE


@dataclass(slots=True)
class UnattachedState:
    deadline_ms: int
    voted_id: int = NO_NODE


@dataclass(slots=True)
class ProspectiveState:
    """`leader_id` is the leader that it no longer reaches: it follows it again if the majority still does.
    `defers`: this voter has granted a pre-vote to a lower id, and begins no election, which would split the vote."""

    deadline_ms: int
    voted_id: int = NO_NODE
    leader_id: int = NO_NODE
    granted: set[int] = field(default_factory=set)
    rejected: set[int] = field(default_factory=set)
    defers: bool = False


@dataclass(slots=True)
class CandidateState:
    deadline_ms: int
    voted_id: int
    granted: set[int] = field(default_factory=set)
    rejected: set[int] = field(default_factory=set)


@dataclass(slots=True)
class FollowerState:
    """`has_fetched`: at least once from this leader, so it need not be replaced."""

    deadline_ms: int
    leader_id: int
    voted_id: int = NO_NODE
    has_fetched: bool = False


@dataclass(slots=True)
class ResignedState:
    deadline_ms: int
    voted_id: int = NO_NODE


Role = UnattachedState | ProspectiveState | CandidateState | LeaderState | FollowerState | ResignedState

NEXT: Final[dict[type, tuple[type, ...]]] = {
    UnattachedState: (UnattachedState, ProspectiveState, CandidateState, FollowerState),
    ProspectiveState: (UnattachedState, ProspectiveState, CandidateState, FollowerState),
    CandidateState: (UnattachedState, ProspectiveState, LeaderState, FollowerState),
    LeaderState: (UnattachedState, ResignedState, FollowerState),
    FollowerState: (UnattachedState, ProspectiveState, FollowerState),
    ResignedState: (UnattachedState, ProspectiveState, CandidateState, FollowerState),
}
"""Only a candidate becomes leader. A leader leaves its epoch only by resigning, or for a higher one."""
