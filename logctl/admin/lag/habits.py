"""What is usual for a group, as its own commits have shown.

interval   how long the group takes to commit a record
rhythm     a longer wait that keeps recurring in one partition
delay      how old the records of a topic are when they are committed, as in a retry topic
leftover   the records that stay uncommitted: a sink's incomplete file, or the last record of a consumer whose
           commits are one too low
absence    the time between two runs of a job
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field
from statistics import median_low
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.groups.commit_pattern import MAX_PATIENCE_S, patience_for
from logctl.admin.lag.trend import SLACK_S, TREND_S, thin
from logctl.admin.lag.verdict import USUAL_INTERVAL_S
from logctl.client.positions import TopicPartition

if TYPE_CHECKING:
    from logctl.admin.groups.commit_pattern import CommitPattern

MAX_USUAL_DELAY_S: Final = 360.0
"""A longer delay is a backlog, unless an operator declares the delay."""
_DELAYS_KEPT_S: Final = 1200.0
_WAITS_KEPT: Final = 16
LONG_WAIT_S: Final = 20.0
_LONG_WAITS_KEPT: Final = 5
_LONG_WAITS_KEPT_S: Final = 3600.0
_SMALLEST_BATCH: Final = 20
_BATCHES_NEEDED: Final = 6


class _Duration(NamedTuple):
    at_s: float
    seconds: float


class UsualDelay(NamedTuple):
    """`is_steady`: the delay has been observed for long, and has not grown."""

    seconds: float = 0.0
    is_steady: bool = False


@dataclass(slots=True)
class _TopicHabits:
    """`commit_step`, `write_step`: the greatest common divisors of the moves of positions and of end offsets."""

    delays: list[_Duration] = field(default_factory=list)
    commit_step: int = 0
    write_step: int = 0
    moves: int = 0


class Habits:
    """Learns from the moves of one group's positions."""

    def __init__(self) -> None:
        self.pattern: CommitPattern | None = None
        self.absence_s = 0.0
        self._waits_s: deque[float] = deque(maxlen=_WAITS_KEPT)
        self._longest_wait_s = 0.0
        self._long_waits: dict[TopicPartition, list[_Duration]] = {}
        self._pauses: deque[_Duration] = deque(maxlen=_LONG_WAITS_KEPT)
        self._prompt: set[TopicPartition] = set()
        """The partitions that have had a short wait."""
        self._topics: dict[str, _TopicHabits] = {}
        self._has_reached_end = False
        self._commits_one_short = 0

    @property
    def logged_interval_s(self) -> float | None:
        """Return the time between commits in the offsets topic, which also holds commits that move no position."""
        return self.pattern.interval_s if self.pattern else None

    @property
    def interval_s(self) -> float:
        """Return how long the group takes to commit a record. A single stall does not count as an interval."""
        return min(MAX_PATIENCE_S / 2, max(USUAL_INTERVAL_S, self._longest_wait_s, self.logged_interval_s or 0.0))

    def rhythm_s(self, place: TopicPartition, now_s: float, pauses_whole: bool) -> float:
        """Return the longest wait that a partition has had twice, or that it has had without any short wait. While its
        consumer `pauses_whole`, such pauses in other partitions count too."""
        rhythm_s = _recurring_s(self._pauses, now_s, 2) if pauses_whole and self._pauses else 0.0
        if waits := self._long_waits.get(place):
            return max(rhythm_s, _recurring_s(waits, now_s, 2 if place in self._prompt else 1))
        return rhythm_s

    def usual_delay(self, topic: str) -> UsualDelay:
        """Return the least delay that lasted in a topic; 0 if the group has been prompt, or always far behind."""
        if not (delays := self._of(topic).delays):
            return UsualDelay()
        seconds = [delay.seconds for delay in delays]
        lasting_s = [median_low(seconds[first : first + 3]) for first in range(max(1, len(seconds) - 2))]
        if not SLACK_S <= (least_s := min(lasting_s)) <= MAX_USUAL_DELAY_S:
            return UsualDelay()
        is_long = delays[-1].at_s - delays[0].at_s >= 2 * TREND_S
        early_s = median_low(seconds[: len(seconds) // 3 + 1])
        return UsualDelay(least_s, is_long and lasting_s[-1] <= early_s + SLACK_S)

    def leftover(self, topic: str) -> int:
        """Return how many records of a partition the running consumer leaves uncommitted. Steps of equal size that the
        producers' batches explain do not count."""
        habits = self._of(topic)
        step = habits.commit_step
        if habits.moves >= _BATCHES_NEEDED and step >= _SMALLEST_BATCH and habits.write_step % step:
            return step - 1
        return int(self._commits_one_short > 1 and not self._has_reached_end)

    def add_waits(self, at_s: float, waits_s: dict[TopicPartition, float], partial: set[TopicPartition]) -> None:
        """Note how long these positions had stood before they moved. `partial`: the waits whose start is unknown."""
        self._waits_s.append(min(waits_s.values()))
        patience_s = patience_for(median_low(self._waits_s) if len(self._waits_s) > 1 else 0.0)
        self._longest_wait_s = max((wait_s for wait_s in self._waits_s if wait_s < patience_s), default=0.0)
        for place, wait_s in waits_s.items():
            if wait_s >= LONG_WAIT_S:
                waits = [*self._long_waits.get(place, ()), _Duration(at_s, wait_s)]
                self._long_waits[place] = waits[-_LONG_WAITS_KEPT:]
            elif place not in partial:
                self._prompt.add(place)

    def add_pause(self, at_s: float, pause_s: float) -> None:
        """Note that a consumer has resumed after committing none of its partitions. Overlapping pauses count once."""
        if pause_s >= LONG_WAIT_S and not (self._pauses and at_s - pause_s < self._pauses[-1].at_s):
            self._pauses.append(_Duration(at_s, pause_s))

    def add_prompt_move(self, place: TopicPartition) -> None:
        """Note a move after a wait that was too short for the samples to show."""
        self._prompt.add(place)

    def add_delay(self, at_s: float, topic: str, delay_s: float) -> None:
        """Note the age of the newest record that a commit has covered."""
        delays = self._of(topic).delays
        delays.append(_Duration(at_s, delay_s))
        thin(delays, _DELAYS_KEPT_S)

    def add_move(self, topic: str, committed: int, written: int) -> None:
        """Note by how many records a position and its partition's end have moved between two samples."""
        habits = self._of(topic)
        habits.commit_step, habits.moves = math.gcd(habits.commit_step, committed), habits.moves + 1
        habits.write_step = math.gcd(habits.write_step, written)

    def add_commit(self, lag: int) -> None:
        """Note how many records a commit has left unread."""
        self._has_reached_end |= lag == 0
        self._commits_one_short += lag == 1

    def _of(self, topic: str) -> _TopicHabits:
        return self._topics.get(topic) or self._topics.setdefault(topic, _TopicHabits())


def _recurring_s(waits: Iterable[_Duration], now_s: float, times: int) -> float:
    """Return the longest wait that was lately reached so many times, or 0."""
    waits_s = sorted(wait.seconds for wait in waits if now_s - wait.at_s < _LONG_WAITS_KEPT_S)
    return waits_s[-times] if len(waits_s) >= times else 0.0
