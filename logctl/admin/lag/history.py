"""What is kept of a group from one sample to the next: its offsets, and how long each position has stood still.

A *consumer* is a member. All partitions without a member count as one more consumer, because a job may assign
partitions to itself.
"""

from __future__ import annotations

import math
from array import array
from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from operator import ge
from typing import Final, NamedTuple

from logctl.admin.groups.commit_pattern import patience_for
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.groups.streams_ownership import is_purged_by
from logctl.admin.lag.habits import Habits
from logctl.admin.lag.rebalances import Rebalances
from logctl.admin.lag.trend import HISTORY_S, SLACK_S, SlowWord, latest_until, thin
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample, Timeline
from logctl.client.positions import TopicPartition

CRASH_LOOP_OWNERS: Final = 3
_DOWNTIME_S: Final = 25.0
"""A consumer that starts after this time without members gets the whole patience."""
_REWIND_SHOWN_S: Final = 120.0
_LOSS_SHOWN_S: Final = 300.0
_AGING_S: Final = 20.0
_SHORT_GAP_S: Final = 50.0
"""Up to this time between two samples, a failed read is likelier a slow answer than an outage."""


@dataclass(slots=True)
class Standstill:
    """A position with unread records that has not moved."""

    still_s: float = 0.0
    """Without the time in which the cluster was unavailable, or the consumer worked off another backlog."""
    is_from_start: bool = False
    """The position may have stood since before the first sample."""
    overtaken: int = 0
    """The samples in which the consumer committed newer records of other partitions."""
    owner: str | None = None
    owner_count: int = 0
    had_downtime: bool = False
    is_undiscovered: bool = False
    """The partition began to grow while a job without members was running, so the partition may be new."""
    earlier_s: float | None = None
    """The time before the first sample, where only the timestamps of records show that time."""
    before_rebalance_s: float = 0.0
    """The time before a recent rebalance in the replayed past, when the partition may have had another owner."""


class Rewind(NamedTuple):
    """`highest`: the offset from which a position went back. `times`: how often it did so without getting further."""

    highest: int
    at_s: float
    times: int = 1


class _Move(NamedTuple):
    """A position that has gone forward since the last sample. `standstill`: what the move has ended."""

    column: int
    old: PartitionLag
    entry: PartitionLag
    standstill: Standstill | None


def consumer_of(entry: PartitionLag) -> str | None:
    return entry.member.member_id if entry.member else None


class GroupHistory:
    """The samples of one group. `lag` is the latest sample."""

    def __init__(self, lag: GroupLag) -> None:
        self.lag = lag
        self.timeline = Timeline()
        self.standstills: dict[TopicPartition, Standstill] = {}
        self.rewinds: dict[TopicPartition, Rewind] = {}
        self.held_since: dict[TopicPartition, tuple[int | None, float]] = {}
        """The last stable offset at which a transaction is open, and since when."""
        self.first_ends: dict[TopicPartition, int] = {}
        """The end of each partition without a commit when it was first seen with a consumer."""
        self.record_times: dict[TopicPartition, list[tuple[float, int]]] = {}
        """The time of some recent moves of each position, with the timestamp of the record behind the move."""
        self.slow: dict[TopicPartition, SlowWord] = {}
        """The partitions whose consumer fell behind in the last verdict."""
        self.slow_lag = 0
        """The lag of those partitions when their trend was last measured."""
        self.gap_s = -math.inf
        """When a trend last had to start again, because offsets could not be read."""
        self.rebalances = Rebalances()
        self.habits = Habits()
        self._changed_s = -math.inf
        """The time of the last sample in which the group was not idle."""
        self.has_past = False
        self.watched_since_s = math.inf
        """The time of the first sample that was not rebuilt from the past."""
        self.retry_s = -math.inf
        """When to read the past again after a failure."""
        self.outage: str | None = None
        """Why the cluster itself keeps the group from committing."""
        self.kept_up = False
        self.memberless_moves = 0
        self.members_seen_s = -math.inf
        self.started_s = -math.inf
        """When the group last got its first member or lost its last."""
        self.is_interrupted = False
        """The group could not be read since the latest sample."""
        self._step_s = 0.0
        self._losses: dict[TopicPartition, tuple[int, float]] = {}
        self.moved_s = -math.inf
        """When a position last went forward."""
        self._absence_s = 0.0

    @property
    def samples(self) -> list[OffsetSample]:
        return self.timeline.samples

    @property
    def allowance_s(self) -> float:
        """Return the age up to which the intervals of commits and samples explain an unread record."""
        return 1.5 * self.habits.interval_s + self._step_s + SLACK_S

    @property
    def is_idle(self) -> bool:
        """Return whether nothing has been unread or changed for so long that the group's rates are 0."""
        idle_s = self.samples[-1].at_s - self._changed_s
        return idle_s > (0 if self._changed_s <= self.samples[0].at_s else patience_for(self.allowance_s))

    @property
    def has_backlog(self) -> bool:
        """Return whether an unread record is older than the allowance."""
        last = self.samples[-1]
        earlier = latest_until(self.samples, last.at_s - self.allowance_s)
        is_long = last.at_s - earlier.at_s >= self.allowance_s
        columns = zip(self.timeline.places, last.committed, earlier.ends, strict=True)
        return is_long and any(offset < end and place in self.standstills for place, offset, end in columns)

    @property
    def has_standing_consumer(self) -> bool:
        """Return whether a whole consumer has missed a commit."""
        return any(still_s >= self.habits.interval_s + SLACK_S for still_s in self._consumers_still_s())

    @property
    def may_wait_for_cluster(self) -> bool:
        """Return whether a whole consumer has begun to stand still, which a fault of the cluster would explain."""
        if not (stills_s := self._consumers_still_s()):
            return False
        from_s = 0.0 if self.outage else self.habits.interval_s + SLACK_S
        until_s = patience_for(self.habits.interval_s)
        return any(from_s <= still_s < until_s for still_s in stills_s)

    def _consumers_still_s(self) -> set[float]:
        is_running = self.lag.group.members or self.memberless_moves
        return {still.still_s for still in self.standstills.values() if still.overtaken <= 1} if is_running else set()

    @property
    def unstarted(self) -> list[TopicPartition]:
        """Return the partitions with records and a consumer, but without a commit."""
        rows = self.lag.partitions if self.first_ends else ()
        return [row[:2] for row in rows if row[:2] in self.first_ends and row.end not in (None, row.start)]

    def leftover(self, entry: PartitionLag) -> int:
        """Return how many records the partition's consumer leaves uncommitted by habit; 0 without a consumer."""
        return self.habits.leftover(entry.topic) if self.lag.group.members or self.memberless_moves > 1 else 0

    def aging(self, place: TopicPartition) -> float:
        """Return the seconds by which a moving position's time lag grows in a second; 0 if it does not."""
        if len(times := self.record_times.get(place, [])) < 2:
            return 0.0
        (first_s, first_ms), (last_s, last_ms) = times[0], times[-1]
        return min(1.0, max(0.0, 1 - (last_ms - first_ms) / 1000 / (last_s - first_s)))

    def add(self, at_s: float, lag: GroupLag) -> None:
        earlier, places, is_first = self.lag, self.timeline.places, not self.samples
        self._step_s = at_s - self.samples[-1].at_s if self.samples else 0.0
        if not (is_first or self.standstills or self._is_unsettled) and lag == earlier:
            self._repeat_sample(at_s)
            return
        self._changed_s = at_s
        if self.outage or (self.is_interrupted and self._step_s > _SHORT_GAP_S):
            self.samples.clear()
            self._step_s, self.gap_s = 0.0, at_s
        elif self.is_interrupted:
            self._step_s /= 2  # the cluster may have refused commits for a part of the time
        self.lag, self.is_interrupted = self._with_abandoned(at_s, lag), False
        self._add_sample(at_s)
        if is_first:
            self.watched_since_s = at_s
            for entry in lag.partitions:
                if entry.committed and entry.end is not None:
                    self.habits.add_commit(entry.end - entry.committed)
        else:
            self._follow_moves(at_s, earlier, places)
            self._add_losses(at_s)
        last = self.samples[-1]
        is_held = bool(self.standstills) and self.samples[-2:][0].committed == last.committed
        self.rebalances.add(self._step_s, last.is_rebalancing, is_held)
        if UNKNOWN in last.ends:
            self.gap_s = at_s
        if lag.group.members and not earlier.group.members and set(last.committed) - {UNKNOWN}:
            self._forget_unowned_ends()
        self._follow_standstills(at_s, is_first)
        if lag.group.members:
            if not (is_first or earlier.group.members) and at_s - self._step_s - self.started_s >= _DOWNTIME_S:
                self._end_downtime()
            self.members_seen_s = at_s
        if not is_first and bool(lag.group.members) != bool(earlier.group.members):
            self._follow_runs(at_s)
            self.memberless_moves, self.rewinds, self.started_s = 0, {}, at_s
        thin(self.samples, max(HISTORY_S, 4 * self.habits.interval_s), is_calm=self._is_calm)

    @property
    def _is_calm(self) -> bool:
        """Return whether the group has committed all that had been written three samples ago."""
        return all(map(ge, self.samples[-1].committed, self.samples[-4:][0].ends))

    @property
    def _is_unsettled(self) -> bool:
        """Return whether time alone can change what is kept of a group without unread records."""
        is_timed = self.rewinds or self.held_since or self.first_ends or self._losses or not self.rebalances.is_calm
        return bool(is_timed or self.outage or self.is_interrupted or self.gap_s == self.samples[-1].at_s)

    def _repeat_sample(self, at_s: float) -> None:
        """Extend the history of an idle group, which most groups of a shared cluster are at any time."""
        self.samples.append(self.samples[-1]._replace(at_s=at_s))
        if self.lag.group.members:
            self.members_seen_s = at_s
        thin(self.samples, HISTORY_S, is_calm=True)

    def _follow_runs(self, at_s: float) -> None:
        """Note that the group has got its first member or lost its last. A job's run moves positions, and is not much
        longer than the pause before the run."""
        span_s = at_s - self.started_s if math.isfinite(self.started_s) else 0.0
        if self.lag.group.members:
            self._absence_s = span_s
        else:
            is_job = self.moved_s >= self.started_s and span_s <= 2 * self._absence_s
            self.habits.absence_s = self._absence_s if is_job else 0.0

    def _with_abandoned(self, at_s: float, lag: GroupLag) -> GroupLag:
        """Keep the partitions without a commit while members restart, when the coordinator does not list them."""
        is_settled = lag.group.members and not lag.group.is_rebalancing
        if not self.first_ends or is_settled or at_s - self.members_seen_s > HISTORY_S:
            return lag
        absent = self.first_ends.keys() - {entry[:2] for entry in lag.partitions}
        kept = [entry._replace(member=None) for entry in self.lag.partitions if entry[:2] in absent]
        return lag._replace(partitions=tuple(sorted((*lag.partitions, *kept), key=lambda entry: entry[:2])))

    def _add_sample(self, at_s: float) -> None:
        rows, group = self.lag.partitions, self.lag.group
        committed = array("q", [UNKNOWN if entry.committed is None else entry.committed for entry in rows])
        ends = array("q", [UNKNOWN if entry.end is None else entry.end for entry in rows])
        written = array("q", [entry.log_end or end for entry, end in zip(rows, ends, strict=True)])
        is_rebalancing = bool(group.members) and group.is_rebalancing
        self.timeline.add([entry[:2] for entry in rows], OffsetSample(at_s, committed, ends, written, is_rebalancing))

    def _follow_moves(self, at_s: float, earlier: GroupLag, places: Sequence[TopicPartition]) -> None:
        """End the standstills of the positions that have moved, and add the time since the last sample to the rest."""
        before = dict(zip(places, earlier.partitions, strict=True))
        moves, standing = [], []
        for index, (place, entry) in enumerate(zip(self.timeline.places, self.lag.partitions, strict=True)):
            old = before.get(place)
            offset = old.committed if old else None
            if entry.committed == offset:
                if place in self.standstills and old and old.end is not None and entry.end is not None:
                    standing.append((consumer_of(entry), self.standstills[place]))
                continue
            standstill = self.standstills.pop(place, None)
            if entry.committed is None:
                continue
            if offset is None and entry.committed == 0:
                continue  # nothing was read: `topic alter` sets this offset in new partitions
            if offset is not None and entry.committed < offset:
                self._add_rewind(place, offset, entry.committed)
                continue
            moves.append(_Move(index, old or entry._replace(committed=None), entry, standstill))
            if offset is not None and offset < (entry.start or 0):
                self._note_jump(index, old or entry, entry)
            self._add_record_time(at_s, entry)
        if moves:
            self.moved_s = at_s
            self._learn_waits(moves, bool(earlier.group.members))
            self._learn_steps(moves)
        if not all(move.entry.member for move in moves) and not self.lag.group.is_rebalancing:
            self.memberless_moves += 1
        if standing:
            self._extend(standing, self._oldest_committed_s(moves))

    def _oldest_committed_s(self, moves: Sequence[_Move]) -> dict[str | None, float]:
        """Return, by consumer, the age of the oldest record that the consumer has just committed."""
        oldest_s: dict[str | None, float] = {}
        for column, old, entry, _ in moves:
            first_end = self.first_ends.get(entry[:2])
            if old.committed is not None:
                age_s = self.timeline.age_s(column, old.committed)
            elif first_end is None:
                age_s = self.timeline.age_s(column, entry.start or 0)
            else:
                age_s = self.timeline.age_s(column, first_end) if (entry.committed or 0) > first_end else math.inf
            oldest_s[consumer_of(entry)] = max(age_s, oldest_s.get(consumer_of(entry), 0.0))
        return oldest_s

    def _add_rewind(self, place: TopicPartition, from_offset: int, to_offset: int) -> None:
        earlier, at_s = self.rewinds.get(place), self.samples[-1].at_s
        if earlier and to_offset < earlier.highest:
            self.rewinds[place] = Rewind(max(from_offset, earlier.highest), at_s, earlier.times + 1)
        else:
            self.rewinds[place] = Rewind(from_offset, at_s)
        self.memberless_moves = 0

    def _learn_waits(self, moves: Sequence[_Move], had_members: bool) -> None:
        """Give the habits the waits that these moves have ended. A wait that a restart has ended is no habit."""
        waits_s, partial, pause_s = {}, set(), 0.0
        for _, old, entry, standstill in moves:
            if standstill is None:
                if old.committed is not None and not old.lag:
                    self.habits.add_prompt_move(entry[:2])
            elif standstill.owner_count <= 1 and not standstill.had_downtime and had_members == bool(entry.member):
                waits_s[entry[:2]] = standstill.still_s
                if standstill.overtaken <= 1 and standstill.still_s > pause_s:
                    pause_s = standstill.still_s
                if standstill.is_from_start or old.committed is None:
                    partial.add(entry[:2])
        if waits_s:
            self.habits.add_waits(self.moved_s, waits_s, partial)
            self.habits.add_pause(self.moved_s, pause_s)

    def _learn_steps(self, moves: Sequence[_Move]) -> None:
        """Give the habits the sizes and delays of these moves. A new owner may have committed an incomplete batch."""
        largest: dict[str, tuple[int, int]] = {}  # by topic, the size and column of the largest move
        for column, old, entry, _ in moves:
            if old.committed is None or entry.committed is None or old.end is None or entry.end is None:
                continue
            if step := entry.committed - old.committed:
                self.habits.add_commit(entry.end - entry.committed)
                if consumer_of(old) == consumer_of(entry):
                    self.habits.add_move(entry.topic, step, entry.end - old.end)
                largest[entry.topic] = max((step, column), largest.get(entry.topic, (0, 0)))
        for topic, (_, column) in largest.items():
            if (delay_s := self._commit_delay_s(column)) is not None:
                self.habits.add_delay(self.moved_s, topic, delay_s)

    def _commit_delay_s(self, column: int) -> float | None:
        """Estimate how old the newest committed record was at its commit; None if the samples are too few for that."""
        samples, offset = self.samples, self.samples[-1].committed[column] - 1
        number = min(len(samples) - 1, bisect_right(samples, offset, key=lambda sample: sample.ends[column]))
        before, after = samples[max(0, number - 1)], samples[number]
        if UNKNOWN < before.ends[column] < after.ends[column]:
            share = (offset + 0.5 - before.ends[column]) / (after.ends[column] - before.ends[column])
            age_s = samples[-1].at_s - before.at_s - share * (after.at_s - before.at_s)
        elif samples[-1].at_s - after.at_s >= _AGING_S:
            age_s = self.timeline.age_s(column, offset)
        else:
            return None
        return age_s - min(self._step_s, self.habits.interval_s) / 2

    def _extend(self, standing: list[tuple[str | None, Standstill]], oldest_s: Mapping[str | None, float]) -> None:
        """Add the time since the last sample to these standstills, unless their consumer works off another backlog."""
        allowance_s = self.allowance_s
        follows_gap = self.gap_s >= self.samples[-2:][0].at_s
        for consumer, standstill in standing:
            standstill.still_s += self._step_s
            if follows_gap and standstill.overtaken > 1:
                continue  # the records of a gap have no known age, and would look like another backlog
            if oldest_s.get(consumer, 0.0) > max(allowance_s, standstill.still_s + SLACK_S):
                standstill.still_s, standstill.overtaken, standstill.is_from_start = 0.0, 0, False
                standstill.owner_count, standstill.before_rebalance_s = min(1, standstill.owner_count), 0.0
            elif consumer in oldest_s and (standstill.is_from_start or oldest_s[consumer] < standstill.still_s):
                standstill.overtaken += 1

    def _note_jump(self, index: int, old: PartitionLag, entry: PartitionLag) -> None:
        """Note the deleted records that a member has jumped over by `auto.offset.reset`. Records that the member had
        the time to read do not count, nor do those that Kafka Streams deletes after reading them."""
        deleted = (entry.start or 0) - (old.committed or 0)
        if deleted <= 0 or old.committed is None or entry.lost or is_purged_by(self.lag.group.name, entry.topic):
            return
        if not (old.lost or entry[:2] in self.slow) or not entry.member or consumer_of(old) != consumer_of(entry):
            return
        first = next(sample for sample in self.samples if sample.committed[index] != UNKNOWN)
        span_s = max(self.allowance_s, self.samples[-1].at_s - first.at_s)
        if deleted > (old.committed - first.committed[index]) / span_s * 2 * self.allowance_s:
            self._losses[entry[:2]] = deleted, self.samples[-1].at_s

    def _add_losses(self, at_s: float) -> None:
        """Add the recent jumps to the latest sample, whose offsets no longer show the loss."""
        self._losses = {place: loss for place, loss in self._losses.items() if at_s - loss[1] < _LOSS_SHOWN_S}
        if losses := self._losses:
            rows = (
                row._replace(skipped=losses[row[:2]][0]) if row[:2] in losses else row for row in self.lag.partitions
            )
            self.lag = self.lag._replace(partitions=tuple(rows))

    def _add_record_time(self, at_s: float, entry: PartitionLag) -> None:
        times = self.record_times.get(entry[:2], [])
        if entry.oldest_ms is not None and (not times or at_s - times[-1][0] >= _AGING_S):
            self.record_times[entry[:2]] = [*times[-2:], (at_s, entry.oldest_ms)]

    def _follow_standstills(self, at_s: float, is_first: bool) -> None:
        """Begin a standstill for each position with unread records, and drop what is kept of other positions."""
        standstills, first_ends, held_since = {}, {}, {}
        members = self.lag.group.members
        joining = members[0] if len(members) == 1 else None  # a crash loop is seldom seen with an assignment
        for place, entry in zip(self.timeline.places, self.lag.partitions, strict=True):
            if entry.committed == entry.end == entry.log_end is not None:
                continue
            unread = entry.lag or 0
            if entry.committed is None:
                first_end = self.first_ends.get(place, entry.end if entry.member or not members else None)
                if first_end is not None:
                    first_ends[place] = first_end
                    unread = unread or (entry.end or 0) - first_end
            if (unread > 0 and unread > self.leftover(entry)) or (entry.end is None and place in self.standstills):
                standstill = standstills[place] = self.standstills.get(place) or self._new_standstill(entry, is_first)
                if (owner := entry.member or joining) and owner.member_id != standstill.owner:
                    standstill.owner, standstill.overtaken = owner.member_id, 0
                    standstill.owner_count += 1
            if entry.end != entry.log_end:
                held = self.held_since.get(place)
                held_since[place] = held if held and held[0] == entry.end else (entry.end, at_s)
        self.standstills, self.first_ends, self.held_since = standstills, first_ends, held_since
        self.record_times = {place: times for place, times in self.record_times.items() if place in standstills}
        self.rewinds = {place: rewind for place, rewind in self.rewinds.items() if at_s - rewind.at_s < _REWIND_SHOWN_S}

    def _new_standstill(self, entry: PartitionLag, is_first: bool) -> Standstill:
        if entry.committed is not None:
            return Standstill(0.0, is_first)
        waited_s = min(SLACK_S, self._step_s / 2)  # the growth of a partition without a commit is found a sample later
        return Standstill(waited_s, is_first, is_undiscovered=self.memberless_moves > 2)

    def _end_downtime(self) -> None:
        """Give a consumer that starts the whole patience, but once for each position: a crash loop starts often."""
        for standstill in self.standstills.values():
            if standstill.still_s and not standstill.had_downtime and standstill.owner_count < CRASH_LOOP_OWNERS:
                standstill.still_s, standstill.is_from_start, standstill.had_downtime = 0.0, False, True

    def _forget_unowned_ends(self) -> None:
        """Let a first member begin at the end of the partitions without a commit, as auto.offset.reset may demand."""
        owned = {place for place, standstill in self.standstills.items() if standstill.owner_count}
        self.first_ends = {place: end for place, end in self.first_ends.items() if place in owned}
