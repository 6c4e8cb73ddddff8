"""What the Raft state machine gets from its owner (the log and the timeouts), and the actions that it returns."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple, Protocol

from logctl.engine.quorum.election_state import ElectionState
from logctl.engine.quorum.messages import Envelope
from logctl.engine.quorum.voters import VoterSet


class RaftLog(Protocol):
    """The log, as the state machine reads it."""

    @property
    def end_offset(self) -> int:
        """The next offset to be written."""

    @property
    def flushed_end(self) -> int:
        """Everything below is on disk."""

    @property
    def last_epoch(self) -> int:
        """The epoch of the last record; 0 for an empty log."""


class Timing(NamedTuple):
    """Apache's controller.quorum.*.timeout.ms."""

    election_timeout_ms: int = 1000
    fetch_timeout_ms: int = 2000
    election_backoff_max_ms: int = 1000
    first_election_wait_ms: int = 0  # see `first_election.py`; 0 gives plain Raft


class LeaderChange(NamedTuple):
    """The first record of a leader: its id, the voters, and those that voted for it."""

    leader_id: int
    epoch: int
    voters: VoterSet
    granting: tuple[int, ...]


@dataclass(slots=True)
class Ready:
    """Actions, in this order."""

    state: ElectionState | None = None  # on disk BEFORE anything below happens
    leader_change: LeaderChange | None = None  # append this, in its epoch, before any other record of that epoch
    messages: list[Envelope] = field(default_factory=list)
    high_watermark: int | None = None  # everything below is committed
    log_lines: list[str] = field(default_factory=list)  # sentences for the node's log

    def __bool__(self) -> bool:
        return bool(
            self.state or self.leader_change or self.messages or self.log_lines or self.high_watermark is not None
        )
