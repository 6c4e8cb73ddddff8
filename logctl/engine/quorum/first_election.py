"""Extra conditions for a voter's first election after its start, when a voter's disk may be empty or an old copy.

Raft assumes that no voter forgets. A voter that has forgotten records can elect a voter that never had them, although
a third voter has them. Until a voter has followed a leader or has led, three rules make the longest log win:

- A candidate with a majority of pre-votes waits a moment for the other voters, and longer once a voter has refused.
- A voter with an empty log supports an existing log only after comparing the logs of so many voters that one of them
  has every committed record. Voters that are known by their directory id need no such rule (KIP-853).
- A candidate that goes ahead without some voter skips epochs. The absent voter may have records of the next epochs, and
  logs with equal epochs and offsets are taken to be equal.
"""

from __future__ import annotations

from typing import Final

from logctl.engine.quorum.majority import majority

SKIPPED_EPOCHS: Final = 100
_WAITS_AFTER_REFUSAL: Final = 10

LogPosition = tuple[int, int]
"""The epoch of a log's last record, and the log's end offset."""


class FirstElection:
    """What a voter has seen of the other voters since its start."""

    def __init__(self, wait_ms: int) -> None:
        self.was_refused = False
        self.log_ends: dict[int, LogPosition] = {}
        """By voter, from its last request for a vote."""
        self._wait_ms = wait_ms
        self._majority_since_ms: int | None = None

    def has_waited(self, now_ms: int) -> bool:
        """Note a majority of pre-votes, and return whether the other voters have had their time."""
        if self._majority_since_ms is None:
            self._majority_since_ms = now_ms
        return now_ms - self._majority_since_ms >= self._wait_ms * (_WAITS_AFTER_REFUSAL if self.was_refused else 1)

    def may_empty_voter_support(self, candidate: LogPosition, voter_count: int) -> bool:
        """Return whether a voter with an empty log may vote for a candidate whose log ends there."""
        if not any(end_offset for _, end_offset in self.log_ends.values()):
            return True  # a new cluster
        has_seen_enough = len(self.log_ends) > voter_count - majority(voter_count)
        return has_seen_enough and candidate >= max(self.log_ends.values())
