"""The state of the quorum's leader: how far each voter and observer has fetched the log."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from logctl.engine.quorum.voters import ANY_DIRECTORY, VoterSet

OBSERVERS_KEPT: Final = 1000


@dataclass(slots=True)
class VoterProgress:
    """The position of another voter, and the time of its last fetch; before its first fetch, of the beginning of the
    epoch."""

    offset: int
    fetched_ms: int
    knows_leader: bool = False  # it has fetched or answered in this epoch
    leader_end: int = -1  # where the leader's log ended when it last fetched; -1 before its first fetch
    caught_up_ms: int = -1

    def after_fetch(self, offset: int, leader_end: int, now_ms: int) -> VoterProgress:
        """Return the progress after a fetch from `offset`, while the leader's log ends at `leader_end`."""
        caught_up_ms = self.caught_up_ms
        if offset >= leader_end:
            caught_up_ms = now_ms
        elif 0 <= self.leader_end <= offset:
            caught_up_ms = max(caught_up_ms, self.fetched_ms)
        return VoterProgress(offset, now_ms, True, leader_end, caught_up_ms)


@dataclass(slots=True)
class LeaderState:
    """`epoch_start`: the offset of its LeaderChange record; nothing is committed before that is. `progress`: of the
    other voters. `observers`: of nodes that fetch without a vote, by node and directory, the latest fetch last."""

    deadline_ms: int
    epoch_start: int
    progress: dict[int, VoterProgress] = field(default_factory=dict)
    observers: dict[tuple[int, bytes], VoterProgress] = field(default_factory=dict)

    def voter_fetched(self, node_id: int, offset: int, leader_end: int, now_ms: int) -> None:
        """Record the fetch of another voter."""
        self.progress[node_id] = self.progress[node_id].after_fetch(offset, leader_end, now_ms)

    def observer_fetched(self, node_id: int, directory_id: bytes, offset: int, leader_end: int, now_ms: int) -> None:
        """Record the fetch of an observer. Only the `OBSERVERS_KEPT` most recent observers are kept."""
        last = self.observers.pop((node_id, directory_id), VoterProgress(0, now_ms))
        self.observers[node_id, directory_id] = last.after_fetch(offset, leader_end, now_ms)
        while len(self.observers) > OBSERVERS_KEPT:
            del self.observers[next(iter(self.observers))]

    def change_voters(self, voters: VoterSet, leader_id: int, now_ms: int) -> None:
        """Track these voters from now on. A new voter keeps the progress that it had as an observer."""
        known = {(voter, ANY_DIRECTORY): progress for voter, progress in self.progress.items()} | self.observers
        self.progress = {}
        for voter in voters:
            if voter.node_id != leader_id:
                found = known.get((voter.node_id, voter.directory_id)) or known.get((voter.node_id, ANY_DIRECTORY))
                self.observers.pop((voter.node_id, voter.directory_id), None)
                self.progress[voter.node_id] = found or VoterProgress(0, now_ms)

    def successors(self) -> tuple[int, ...]:
        """Return the other voters, with the longest log first."""
        return tuple(sorted(self.progress, key=lambda voter: (-self.progress[voter].offset, voter)))
