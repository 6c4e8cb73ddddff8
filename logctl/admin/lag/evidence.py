"""The record from which a consumer group is judged. `samples.py` and `past.py` fill the record with facts.

All times in seconds are those of the samples' clock. A *consumer* is a member. All partitions without a member count as
one more consumer, because a job may assign partitions to itself.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from logctl.admin.groups.commit_pattern import PAST_S, PATIENCE_S, CommitPattern
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.timeline.timeline import OffsetSample, Timeline
from logctl.client.positions import TopicPartition

_LONG_WAIT_S: Final = 20.0
NO_REBALANCES: Final = (-math.inf,) * 3
_KEPT: Final = 5
_CLEARED_SHARE: Final = 0.2
_FIRST_RUN_S: Final = 60.0
"""A new job or sink commits within this time of its start, and then pauses."""


class Standstill(NamedTuple):
    """A position that has not moved while records were unread, without the times of outages."""

    since_s: float
    """The position is proved to have stood since this time."""
    suspected_s: float
    """The position has stood since this time, unless its records arrived later than their timestamps say."""
    step: int | None = None
    """The offsets by which the position last moved; None if no move is known."""
    lacks_rhythm: bool = False
    """The earlier commits were compacted, or lie behind too many commits of other groups."""


class Wait(NamedTuple):
    """A standstill that a commit ended at `at_s`. `is_minimum`: the standstill began before the known past."""

    at_s: float
    seconds: float
    is_minimum: bool = False


class Rewind(NamedTuple):
    at_s: float
    from_offset: int


class OffsetReset(NamedTuple):
    """An operator's reset to `offset`, which left at least `lag` records unread."""

    at_s: float
    offset: int
    lag: int


class Membership(NamedTuple):
    at_s: float
    members: frozenset[str]


class SeenEnd(NamedTuple):
    """An end offset in the sample at `at_s`. The records before that end have existed since then."""

    at_s: float
    end: int


@dataclass(slots=True, kw_only=True)
class GroupFacts:
    """What samples and the past have shown of a group, up to the sample that was taken at `now_ms`."""

    now_ms: int = 0
    timeline: Timeline = field(default_factory=Timeline)
    standstills: dict[TopicPartition, Standstill] = field(default_factory=dict)
    long_waits: dict[TopicPartition, list[Wait]] = field(default_factory=dict)
    prompt: set[TopicPartition] = field(default_factory=set)
    """The partitions that have had a short wait."""
    waits_s: Sequence[float] = ()
    """For the latest samples with a commit, the shortest wait that the commit ended."""
    moves_s: Sequence[float] = (-math.inf,) * 2
    """The last two samples in which a position without a member moved."""
    rewinds: dict[TopicPartition, list[Rewind]] = field(default_factory=dict)
    memberships: list[Membership] = field(default_factory=list)
    rebalances_s: Sequence[float] = NO_REBALANCES
    """The ends of the latest rebalances before the first sample."""
    rejoined_s: float = -math.inf
    """The last change of members before the first sample, which may have ended an outage."""
    cut_run_s: float = 0.0
    """For how long the group committed in a run whose start lies before the log."""
    pattern: CommitPattern = field(default=CommitPattern(0, None, False))
    has_past: bool = False
    logged_s: float = -math.inf
    """When the group's records in the offsets topic were last read."""
    left_s: float = -math.inf
    """When a group without members was last active, if that time is known without the group's past."""
    quit_s: float = -math.inf
    """When the last member left, if the log shows a service that has ended while records still arrived."""
    replaced_s: float = -math.inf
    """When a long standstill last ended with another owner, as after a reset."""
    resets: dict[TopicPartition, OffsetReset] = field(default_factory=dict)
    """The resets after which the consumer has yet to show that it works."""
    reset_s: float = -math.inf
    """The time of the last known reset."""
    born_s: float = -math.inf
    """When the group appeared, if that was seen."""
    known_s: float = math.inf
    """Since when the group is known from evidence that has been dropped."""
    has_cycled: bool = False
    """A position has moved promptly after the group's first run."""
    had_members: bool = False
    has_grown: bool = False
    """The group's topics have got records between two samples."""
    seen_unread: dict[TopicPartition, SeenEnd] = field(default_factory=dict)
    """For each partition with unread records, an early end that the position has not reached."""
    committed_s: float = -math.inf
    """When the group last committed."""
    resting_s: float = -math.inf
    """Since when no position has moved, according to the past. A move between two samples clears this time."""
    first_ends: dict[TopicPartition, int] = field(default_factory=dict)
    """The end of each partition without a commit when the partition first had a consumer."""
    record_times: dict[TopicPartition, list[tuple[float, int]]] = field(default_factory=dict)
    """The times of some recent moves of each position, with the timestamp of the next record."""
    losses: dict[TopicPartition, tuple[float, int]] = field(default_factory=dict)
    """When a member jumped over deleted records, and their number."""
    slow: set[TopicPartition] = field(default_factory=set)
    """The partitions whose consumer was too slow in the previous verdict."""
    gap_s: float = -math.inf
    """The end of the last time in which offsets could not be read or committed."""
    outage: str | None = None
    """Why the cluster itself now keeps the group from committing."""


@dataclass(slots=True)
class LagEvidence(GroupFacts):
    """What is known of a group. `lag` is the latest sample; the first was taken at `watched_s`."""

    lag: GroupLag
    watched_s: float

    @property
    def began_s(self) -> float:
        """Return when the group appeared at the latest; minus infinity if it is older than the known past."""
        return min(self.born_s, self.known_s)

    @property
    def is_new(self) -> bool:
        """Return whether the group may have a long cycle that it has had no time to show."""
        commits_promptly = self.prompt and self.pattern.interval_s and self.is_running
        return not (self.has_cycled or commits_promptly) and self.samples[-1].at_s - self.began_s < PAST_S

    @property
    def is_running(self) -> bool:
        return bool(self.lag.group.members) or self.is_self_assigned

    @property
    def is_written(self) -> bool:
        """Return whether the group's topics got records within the samples."""
        return self.samples[0].ends != self.samples[-1].ends

    @property
    def has_quit(self) -> bool:
        """Return whether the group lately ran like a service, and records arrived after its last member left."""
        return self.quit_s >= max(self.memberships[-1].at_s, self.samples[-1].at_s - PAST_S)

    @property
    def samples(self) -> list[OffsetSample]:
        return self.timeline.samples

    @property
    def logged_interval_s(self) -> float:
        """Return the time between the commits in the offsets topic, or 0."""
        return self.pattern.interval_s or 0.0

    @property
    def is_self_assigned(self) -> bool:
        """Return whether a consumer that is no member has been committing. A single move may be a reset, and a log that
        was read before the last member left shows that member's commits. In a group that has had members, the log
        decides whether the moves before its last read were resets."""
        changed_s, members = self.memberships[-1]
        is_logged = self.pattern.is_self_assigned and not members and self.logged_s >= changed_s
        return is_logged or self.moves_s[0] > (max(changed_s, self.logged_s) if self.had_members else changed_s)

    def time_s(self, at_ms: float) -> float:
        """Return a timestamp as a time of the samples' clock."""
        return self.samples[-1].at_s - (self.now_ms - at_ms) / 1000

    def oldest_s(self, entry: PartitionLag) -> float:
        """Return the timestamp of the oldest unread record as a time of the samples' clock; at the latest now."""
        return self.time_s(min(self.now_ms, entry.oldest_ms or self.now_ms))

    def add_wait(self, place: TopicPartition, wait: Wait) -> None:
        if wait.seconds >= _LONG_WAIT_S:
            self.long_waits[place] = sorted([*self.long_waits.get(place, ()), wait])[-_KEPT:]
        elif not wait.is_minimum:
            self.prompt.add(place)

    def add_move(self, from_s: float, wait: Wait) -> None:
        """Note that a position moved at this time or later, and so ended a wait."""
        self.has_cycled |= wait.seconds < PATIENCE_S and _FIRST_RUN_S <= from_s - self.born_s < math.inf

    def add_rewind(self, place: TopicPartition, rewind: Rewind) -> None:
        self.rewinds[place] = sorted([*self.rewinds.get(place, ()), rewind])[-_KEPT:]


def is_cleared(timeline: Timeline, column: int, wait: Wait, before: int, after: int) -> bool:
    """Return whether a move between these offsets has cleared a good part of the records that waited. Only then can
    the wait be a habit."""
    if wait.seconds < PATIENCE_S or before < 0 or after >= timeline.samples[-1].ends[column]:
        return True
    return timeline.reached_s(column, after) - timeline.reached_s(column, before) >= wait.seconds * _CLEARED_SHARE


def consumer_of(entry: PartitionLag) -> str | None:
    return entry.member.member_id if entry.member else None
