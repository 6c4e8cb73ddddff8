"""Detects a group that spends most of its time in long rebalances, even if it commits between them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

REBALANCING_SHARE: Final = 0.7
_ENDLESS_S: Final = 70.0
"""Longer than the one rebalance that waits for a dead member's session of 45 s."""
_LONG_S: Final = 15.0
_SETTLED_S: Final = 25.0
_SUSPECTED_S: Final = 180.0
_CHANGES_SUSPECTED: Final = 2


class _State(NamedTuple):
    at_s: float
    is_rebalancing: bool
    held_s: float


class Rebalances:
    """The states of a group since it was last settled. `is_endless` stays set until the group has settled again."""

    def __init__(self) -> None:
        self.is_endless = False
        self._states: list[_State] = []
        self._at_s = 0.0
        self.is_suspected = False
        """The past has many rebalances, and only samples can show how long they take."""

    @property
    def is_calm(self) -> bool:
        return not self._states

    def suspect(self, changes_ago_s: Sequence[float], is_rebalancing: bool) -> None:
        """Take in how long ago the members changed. The suspicion ends with the verdict of the next samples."""
        recent_s = [ago_s for ago_s in changes_ago_s if ago_s < _SUSPECTED_S]
        if len(recent_s) >= _CHANGES_SUSPECTED and (is_rebalancing or min(recent_s) < _SETTLED_S):
            self.is_suspected = True
            self._states = self._states or [_State(self._at_s, False, 0.0)]

    def add(self, step_s: float, is_rebalancing: bool, is_held: bool) -> None:
        """Add a sample. `is_held`: records were unread since the sample before, and the group committed none."""
        states = self._states
        if not (step_s if states else is_rebalancing):
            return
        self._at_s += step_s
        continues = is_rebalancing and is_held and states and states[-1].is_rebalancing
        states.append(_State(self._at_s, is_rebalancing, states[-1].held_s + step_s if continues else 0.0))
        while len(states) > 3 and self._at_s - states[1].at_s >= _ENDLESS_S:
            del states[0]
        self.is_suspected &= self._at_s - states[0].at_s < _ENDLESS_S
        if self._is_settled():
            self.is_endless = self.is_suspected = False
            states.clear()
        elif is_rebalancing and self._at_s - states[0].at_s >= _ENDLESS_S:
            is_mostly = sum(state.is_rebalancing for state in states) > REBALANCING_SHARE * len(states)
            self.is_endless |= is_mostly and any(state.held_s >= _LONG_S for state in states)

    def _is_settled(self) -> bool:
        for state in reversed(self._states):
            if state.is_rebalancing or self._at_s - state.at_s >= _SETTLED_S:
                return not state.is_rebalancing
        return False
