"""The arithmetic of majorities.

voters   flushed up to
1        ##########          10
2        ######               6   <- two of three have at least this much: committed is 6
3        ###                  3
"""

from __future__ import annotations

from collections.abc import Collection
from enum import Enum


class ElectionOutcome(Enum):
    PENDING = "no majority has granted or refused the vote yet"
    WON = "a majority has granted the vote"
    LOST = "too many voters have refused the vote for a majority"


def majority(voters: int) -> int:
    """The smallest number of voters that is a majority."""
    return voters // 2 + 1


def committed_offset(ends: Collection[int]) -> int:
    """The largest offset that a majority has reached; `ends` holds one offset per voter, at least one."""
    return sorted(ends, reverse=True)[majority(len(ends)) - 1]


def outcome(voters: int, granted: int, rejected: int) -> ElectionOutcome:
    """The state of an election."""
    assert granted + rejected <= voters
    if granted >= majority(voters):
        return ElectionOutcome.WON
    if voters - rejected < majority(voters):
        return ElectionOutcome.LOST
    return ElectionOutcome.PENDING
