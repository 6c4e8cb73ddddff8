"""Judges each partition of a consumer group by the group's evidence alone. The first rule that fits decides.

    (none)          the end is unknown, or nothing was committed and no record is known to be unread
    unsubscribed    records are unread, and the members subscribe to other topics only
    expired         the position lies before the partition's start, or has lately jumped from there
    out-of-range    the position lies behind the partition's end
    ok              nothing is unread, apart from what the consumer always leaves uncommitted
    stopped         no member owns the partition, and nothing commits
    stalled         the position has stood still for the patience, or while its consumer read newer records elsewhere
    rewinding       the position went back, and is still behind where it had been
    ok              the partition's rhythm or the usual delay explains the lag (`habits.py`)
    falling-behind  the lag of the partition's consumer keeps growing (`trend.py`); `behind` if it stays, or
                    if the group spends most of its time in long rebalances
    ok              the commit interval explains the lag, or the consumer catches up
    (none)          the evidence does not suffice

A partition that is ok is `blocked` instead, if an open transaction has held records back for long. These rules warn
early and explain; `floor.py` keeps a late partition from being ok or without a verdict.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from functools import cached_property, lru_cache, partial
from itertools import pairwise
from typing import Final, NamedTuple

from logctl.admin.groups.commit_pattern import MAX_PATIENCE_S, PAST_S, PATIENCE_S, patience_for
from logctl.admin.groups.lag_figures import PartitionLag
from logctl.admin.lag import habits
from logctl.admin.lag.evidence import LagEvidence, Standstill, consumer_of
from logctl.admin.lag.pace import Commit, Pace, commits_in, lag_growths, lag_points, pace_of
from logctl.admin.lag.trend import HISTORY_S, SLACK_S, TREND_S, SlowWord, latest_until, slow_word
from logctl.admin.lag.verdict import MAX_POLL_S, LagVerdict
from logctl.admin.lag.waiting import UsualWait, with_wait
from logctl.admin.lag.words import Progress
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.admin.timeline.timeline import UNKNOWN
from logctl.client.admin.group_kinds import classic_subscriptions, topics_read

_OVERTAKEN_S: Final = 30.0
_OVERTAKEN_SAMPLES: Final = 5
_LATE: Final = 1.5
"""How much longer than usual a pause may be."""
_DISCOVERY_S: Final = 300.0
"""How often jobs that assign partitions to themselves look for new partitions by default."""
_REPEATS: Final = 3
_REWIND_SHOWN_S: Final = 120.0
_DOWNTIME_S: Final = 25.0
"""A consumer that starts after this time without members gets the whole patience."""
_RESTART_S: Final = 360.0
"""How long a group in a crash loop may be without members. Kubernetes waits up to five minutes."""
_CRASHED_MEMBER_S: Final = 100.0
"""A member that crashes at once is listed for its predecessor's session and its own, of 45 s each."""
_SURVIVOR_S: Final = 150.0
"""Longer than a crashing member is listed, even with a short run and a late sample."""
_CONSOLE_GROUP: Final = "console-consumer-"
"""Without --group, Apache Kafka's console consumer has this prefix and never commits."""

ALL_READ: Final = LagVerdict("ok", "the group has read all records")
_KEEPS_UP: Final = LagVerdict("ok", "the group's commit interval explains its lag")
_REBALANCING: Final = LagVerdict("behind", "the group keeps rebalancing", progress="rebalancing")
_OFTEN_REBALANCED: Final = LagVerdict(None, "the group has lately rebalanced again and again", is_pending=True)
_EMPTY: Final = LagVerdict("ok", "the partition has no records to read")
_NO_COMMIT: Final = LagVerdict(None, "the group has no committed offset", progress="never-committed")
_NO_END: Final = LagVerdict(None, "the partition's end offset is unknown")
_SLOW_TEXTS: Final[dict[SlowWord, str]] = {
    "falling-behind": "the consumer reads less than is written, and its lag of {} grows",
    "behind": "the consumer is reading, but its lag of {} is not shrinking",
}
_STALL_TEXTS: Final[dict[Progress, str]] = {
    "stuck-partition": ", while its consumer reads other partitions",
    "restarting": ", while its consumer keeps restarting",
    "rebalancing": ", while the group keeps rebalancing",
}


class LagLimits(NamedTuple):
    """`patience_s`: the operator's, in place of what the commit interval gives. `trend_s`: as in `slow_word`."""

    patience_s: float | None = None
    trend_s: float = TREND_S


class _Position(NamedTuple):
    """A partition with unread records, by its `column` in the samples."""

    column: int
    entry: PartitionLag
    still_s: float
    """Without the time before its consumer started, or in which the consumer worked off another backlog."""
    suspected_s: float
    age_s: float
    """How long the oldest unread record has waited, by the end offsets."""
    rhythm_s: float
    patience_s: float
    overtaken: int = 0
    """The samples in which the consumer committed newer records of other partitions."""
    restarts: int = 0
    """1 once a member has come and gone within the standstill, and 1 more for each later arrival of members."""


class _Partitions:
    """What a group's commits show in some partitions: those of a topic, or of a consumer."""

    def __init__(self, evidence: LagEvidence, columns: Sequence[int] = ()) -> None:
        self._timeline, self._reset_s, self.columns = evidence.timeline, evidence.reset_s, list(columns)

    @cached_property
    def leftover(self) -> int:
        return habits.leftover(self._timeline.samples, self.columns)

    @cached_property
    def delays_s(self) -> tuple[float, float]:
        return habits.usual_delay_s([commit for commit in self.commits if commit.after_s > self._reset_s])

    @cached_property
    def commits(self) -> list[Commit]:
        return list(commits_in(self._timeline, self.columns))


def judge_partitions(evidence: LagEvidence, limits: LagLimits, is_watcher: bool = False) -> tuple[LagVerdict, ...]:
    """Return the verdicts in the order of the partitions. `is_watcher`: further samples will follow."""
    judge, by_consumer = _Judge(evidence, limits, is_watcher), defaultdict[str | None, list[int]](list)
    for column, entry in enumerate(evidence.lag.partitions):
        by_consumer[consumer_of(entry)].append(column)
    verdicts = {column: verdict for columns in by_consumer.values() for column, verdict in judge.of_consumer(columns)}
    return tuple(verdicts[column] for column in sorted(verdicts))


class _Judge:
    def __init__(self, evidence: LagEvidence, limits: LagLimits, is_watcher: bool) -> None:
        self._evidence, self._limits, self._samples = evidence, limits, evidence.samples
        self._group, self._rows, self._now_s = evidence.lag.group, evidence.lag.partitions, evidence.samples[-1].at_s
        self._awaits_second_sample = is_watcher and len(self._samples) == 1
        self._interval_s = habits.commit_interval_s(evidence)
        step_s = self._now_s - max(evidence.gap_s, self._samples[-2:][0].at_s)
        self._allowance_s = 1.5 * self._interval_s + step_s + SLACK_S
        """The age up to which the intervals of commits and samples explain an unread record."""
        self._patience_s = limits.patience_s or patience_for(self._interval_s)
        self._is_running, self._is_written = evidence.is_running, evidence.is_written
        self._rebalancing_s = habits.rebalancing_since_s(evidence, evidence.gap_s)
        self._may_keep_rebalancing = habits.may_keep_rebalancing(evidence)

    def of_consumer(self, columns: Sequence[int]) -> Iterator[tuple[int, LagVerdict]]:
        """Yield the verdicts on the partitions of one consumer."""
        evidence, (before, last) = self._evidence, (self._samples[-2:][0], self._samples[-1])
        measured = [
            column
            for column in columns
            if min(before.committed[column], last.committed[column], last.ends[column]) > UNKNOWN
        ]
        consumer = _Partitions(evidence, columns)
        standing = (column for column in columns if self._rows[column][:2] in evidence.standstills)
        positions = {column: self._position(column, consumer) for column in standing}
        pace = slow = None
        if measured:
            pace = pace_of(evidence, measured, self._interval_s, self._allowance_s)
            slow = self._slow_word(measured, [*positions.values()])
        paces = dict.fromkeys(measured, pace)
        for column in columns:
            entry = self._rows[column]
            verdict = self._verdict(column, positions.get(column), pace, slow)
            if verdict.word == "ok" and self._may_keep_rebalancing:
                verdict = _OFTEN_REBALANCED
            if verdict.word is None and entry.lag:
                verdict = self._with_facts(verdict, entry, positions[column])
            if own := paces.get(column):
                verdict = self._with_rates(verdict, column, own)
            if column in positions and entry.end is not None and not entry.may_be_markers:
                usual = partial(self._usual_wait, positions[column])
                verdict = with_wait(verdict, evidence, column, self._interval_s, usual)
            yield column, self._with_transaction(verdict, column) if entry.held_back else verdict

    # -- figures -------------------------------------------------------------------------------------------------------

    @cached_property
    def _topics(self) -> dict[str, _Partitions]:
        topics = {topic: _Partitions(self._evidence) for topic in {entry.topic for entry in self._rows}}
        for column, entry in enumerate(self._rows):
            topics[entry.topic].columns.append(column)
        return topics

    def _position(self, column: int, consumer: _Partitions) -> _Position:
        """Return the figures of a partition with unread records."""
        evidence, entry, now_s = self._evidence, self._rows[column], self._now_s
        place = entry.topic, entry.partition
        standstill, offset = evidence.standstills[place], evidence.first_ends.get(place, entry.aged_offset)
        age_s, rhythm_s = evidence.timeline.age_s(column, offset), habits.rhythm_s(evidence, place)
        since_s = self._proved_since_s(standstill)
        has_just_moved = now_s - standstill.suspected_s <= min(self._allowance_s, self._patience_s / 2)
        if has_just_moved:
            return _Position(column, entry, now_s - since_s, now_s - since_s, age_s, rhythm_s, self._patience_s)
        from_s, restarts = self._start_of_consumer(standstill.suspected_s)
        if self._is_running and (leftover := self._topics[entry.topic].leftover):
            age_s = evidence.timeline.age_s(column, offset + leftover)
            from_s = max(from_s, now_s - min(2 * age_s, age_s + self._interval_s))  # the interval includes the filling
        from_s, overtaken = self._after_other_backlogs(consumer, standstill, from_s, restarts)
        patience_s = self._patience_in(entry, standstill, rhythm_s, overtaken)
        began_in_outage = 0 < evidence.gap_s - from_s < patience_s
        if began_in_outage:
            from_s = evidence.gap_s  # consumers need time to rejoin
        still_s = now_s - max(since_s, from_s)
        return _Position(column, entry, still_s, now_s - from_s, age_s, rhythm_s, patience_s, overtaken, restarts)

    def _proved_since_s(self, standstill: Standstill) -> float:
        """Return since when a position has stood. A commit that is missed under observation confirms the past, apart
        from the time in which the position may have waited for other partitions."""
        evidence = self._evidence
        has_missed_commit = self._now_s - evidence.watched_s > (evidence.pattern.interval_s or self._patience_s) + 1
        if has_missed_commit and evidence.has_past:
            return min(standstill.since_s, max(standstill.suspected_s, evidence.resting_s))
        return standstill.since_s

    def _after_other_backlogs(
        self, consumer: _Partitions, standstill: Standstill, from_s: float, restarts: int
    ) -> tuple[float, int]:
        """Return when the consumer last worked on an older backlog, at least `from_s`, and `overtaken` since then."""
        overtaken, first_s = 0, self._samples[0].at_s
        first = bisect_left(consumer.commits, (standstill.suspected_s + 1,))
        for after_s, at_s, arrival_s in consumer.commits[first:]:
            was_backlog = arrival_s < after_s - self._allowance_s
            was_older = arrival_s < max(from_s, first_s) + SLACK_S
            if was_backlog and was_older and restarts < _REPEATS:
                from_s, overtaken = max(from_s, at_s), 0
            overtaken += arrival_s > from_s
        return from_s, overtaken

    def _start_of_consumer(self, since_s: float) -> tuple[float, int]:
        """Return from when a standstill counts, and its `restarts`."""
        steps = [(before, after) for before, after in pairwise(self._evidence.memberships) if after.at_s > since_s]
        newcomers, restarts = set[str](), 0
        for before, after in steps:
            newcomers |= (joined := after.members - before.members)
            if newcomers - after.members:
                restarts = max(1, restarts) + bool(joined)
        starts = (after for before, after in steps if not before.members and after.at_s - before.at_s >= _DOWNTIME_S)
        return (since_s, restarts) if restarts else (max((start.at_s for start in starts), default=since_s), 0)

    def _patience_in(self, entry: PartitionLag, standstill: Standstill, rhythm_s: float, overtaken: int) -> float:
        """Return how long a position may stand. That time is short if the consumer is used to committing the partition
        as promptly as the others, which it still reads."""
        if self._limits.patience_s:
            return self._patience_s
        if standstill.lacks_rhythm:
            return MAX_PATIENCE_S
        if (
            entry.committed is None
            and not entry.member
            and any(commit.at_s < standstill.suspected_s for commit in self._topics[entry.topic].commits)
        ):
            return max(self._patience_s, _DISCOVERY_S + self._interval_s + SLACK_S)
        if rhythm_s > self._allowance_s:
            return min(MAX_PATIENCE_S, max(self._patience_s, _LATE * rhythm_s + self._allowance_s))
        if overtaken >= _OVERTAKEN_SAMPLES:
            return min(self._patience_s, max(_OVERTAKEN_S, 1.5 * self._allowance_s))
        return self._patience_s

    def _slow_word(self, columns: Sequence[int], positions: Sequence[_Position]) -> SlowWord | None:
        """Return the verdict on a consumer's trend."""
        evidence = self._evidence
        leaves_out = any(position.overtaken > 1 and position.still_s > self._allowance_s for position in positions)
        if leaves_out or all(position.age_s < SLACK_S / 2 for position in positions):
            return None
        was_slow = any(position.entry[:2] in evidence.slow for position in positions)
        from_s = max(self._now_s - HISTORY_S, evidence.gap_s, evidence.rejoined_s, self._started_s)
        return slow_word(lag_points(self._samples, columns, from_s), self._limits.trend_s, was_slow)

    @cached_property
    def _started_s(self) -> float:
        """Return when the group last got its first member or lost its last."""
        steps = pairwise(self._evidence.memberships)
        return max((two.at_s for one, two in steps if bool(one.members) != bool(two.members)), default=-math.inf)

    @cached_property
    def _survived_s(self) -> float:
        """Return when a member that has outlasted long rebalances was last listed."""
        memberships, now_s = self._evidence.memberships, self._now_s
        current = memberships[-1].members
        since_s = max(now_s - _SURVIVOR_S, min(self._rebalancing_s, now_s - _CRASHED_MEMBER_S))
        if latest_until(memberships, since_s).members & current:
            return now_s
        ends_s = (
            after.at_s
            for before, after in pairwise(memberships)
            if after.at_s - _SURVIVOR_S >= memberships[0].at_s
            and before.members & latest_until(memberships, after.at_s - _SURVIVOR_S).members
        )
        return max(ends_s, default=-math.inf)

    def _has_survivors(self, position: _Position) -> bool:
        """Return whether a member has lately outlasted long rebalances within the standstill. That member need not be
        listed any more, because an outage gives all members new ids."""
        return self._now_s - self._survived_s <= min(max(0.0, position.suspected_s - _SURVIVOR_S), _RESTART_S)

    @cached_property
    def _unsubscribed(self) -> set[str]:
        topics = topics_read(self._group) if self._group.members and not self._evidence.is_self_assigned else None
        return set() if topics is None else self._topics.keys() - topics

    @cached_property
    def _topics_being_assigned(self) -> Collection[str]:
        """Return the topics whose owners may be invisible: an assignment cannot be decoded, or is being replaced.
        Between the rounds of a cooperative rebalance, a classic group is Stable while partitions have no owner."""
        if self._samples[-1].is_rebalancing or any(member.assignment is None for member in self._group.members):
            return self._topics.keys()
        return classic_subscriptions(self._group)

    def _unread(self, position: _Position) -> int:
        """Count the unread records; without a commit, those that were written since a member got the partition."""
        column, entry = position[:2]
        return self._samples[-1].ends[column] - self._evidence.first_ends.get(entry[:2], entry.aged_offset)

    # -- rules ---------------------------------------------------------------------------------------------------------

    def _verdict(self, column: int, position: _Position | None, pace: Pace | None, slow: SlowWord | None) -> LagVerdict:
        entry = self._rows[column]
        if entry.end is None:
            return _NO_END
        if entry.committed is None and (position is None or self._group.name.startswith(_CONSOLE_GROUP)):
            return _EMPTY if entry.end == entry.start else _NO_COMMIT
        if position and entry.topic in self._unsubscribed:
            reason = f"no member subscribes to the topic, which has {counted(self._unread(position), 'unread record')}"
            is_dropped = self._evidence.standstills[entry[:2]].step is not None and position.still_s >= self._patience_s
            return LagVerdict("unsubscribed", reason, never=True, progress="lag-growing" if is_dropped else None)
        if verdict := _outside_log(entry, self._samples[-1].written[column]):
            return verdict
        is_crash_loop = position and position.still_s >= position.patience_s and not self._has_survivors(position)
        if self._rebalancing_s + _OVERTAKEN_S < self._evidence.committed_s and not is_crash_loop:
            return _REBALANCING
        if position is None:
            return ALL_READ
        if outage := self._evidence.outage:
            return LagVerdict(None, f"the consumer is not judged while {outage}")
        if self._group.hides_members:
            return LagVerdict(None, "the broker does not describe the group's members")
        if not self._has_consumer(position):
            return self._without_consumer(position)
        if entry.may_be_markers and position.still_s > min(self._allowance_s, self._patience_s / 2):
            return LagVerdict(None, "no unread record was fetched, and the lag may consist of transaction markers")
        if position.still_s >= position.patience_s and not self._is_delayed_as_usual(position):
            return self._stalled(position)
        return self._moving(position, pace, slow)

    def _has_consumer(self, position: _Position) -> bool:
        """Return whether a member owns the partition or is about to, or a job without members still commits."""
        entry, absent_s = position.entry, self._now_s - self._evidence.memberships[-1].at_s
        if entry.member or entry.topic in self._topics_being_assigned:
            return True
        if self._evidence.is_self_assigned:
            silent_s = self._now_s - self._evidence.committed_s
            is_committing = silent_s < max(self._patience_s, position.patience_s)
            return is_committing or (position.still_s < position.patience_s and self._is_written)
        has_hung = entry.committed is None and position.still_s - absent_s >= 0.8 * MAX_POLL_S
        return has_hung or (position.restarts > 0 and absent_s <= _RESTART_S)

    def _without_consumer(self, position: _Position) -> LagVerdict:
        entry, evidence = position.entry, self._evidence
        still_s = position.suspected_s if evidence.has_past else position.still_s
        is_confirmed, unread = still_s >= position.patience_s, self._unread(position)
        if entry.lag is None and not (is_confirmed and max(self._samples[-1].committed) > UNKNOWN):
            return (
                _NO_COMMIT._replace(progress="overdue") if evidence.standstills[entry[:2]].lacks_rhythm else _NO_COMMIT
            )
        if is_confirmed or self._group.members:
            is_missed = self._is_written or evidence.has_quit
            return _stopped(unread, still_s, True)._replace(progress="lag-growing" if is_missed else None)
        if (
            len(evidence.memberships) > 1
            and self._is_written
            and position.rhythm_s > max(min(self._allowance_s, PATIENCE_S), position.age_s - still_s)
        ):
            reason = f"the records wait for the next run; the group usually pauses for {_text(position.rhythm_s)}"
            return LagVerdict("ok", reason, still_s=still_s, progress="between-runs")
        has_ended = len(evidence.memberships) > 1 or evidence.pattern.active_ms
        is_new = not has_ended and entry.oldest_ms is not None and position.suspected_s < self._patience_s
        if self._is_written or is_new or self._awaits_second_sample:
            reason = f"no member owns the partition, with {counted(unread, 'record')} unread; a consumer may be "
            reason += "restarting, or commit without joining"
            return LagVerdict(None, reason, still_s=still_s, is_pending=True, is_confirmed=False)
        return _stopped(unread, still_s, False)._replace(is_pending=not has_ended)

    def _stalled(self, position: _Position) -> LagVerdict:
        entry, still_s = position.entry, position.still_s
        kinds: dict[Progress, bool] = {
            "rebalancing": self._may_keep_rebalancing and self._has_survivors(position),
            "never-committed": entry.committed is None,
            "restarting": position.restarts > 0,
            "stuck-partition": position.overtaken > 1,
            "stuck-consumer": True,
        }
        progress = max(kinds, key=kinds.__getitem__)
        span, unread = duration_text(still_s * 1000), counted(self._unread(position), "record")
        may_be_longer = self._evidence.standstills[entry[:2]].step is None and position.suspected_s > PAST_S * 0.75
        reason = f"the committed offset has not moved for {'at least ' * may_be_longer}{span}, with {unread} unread"
        if entry.committed is None:
            reason = f"the group has never committed, although at least {unread} arrived in {span}"
        reason, blames = reason + _STALL_TEXTS.get(progress, ""), self._blames_record(position, progress)
        return LagVerdict("stalled", reason, never=True, still_s=still_s, progress=progress, blames_record=blames)

    def _blames_record(self, position: _Position, progress: Progress) -> bool:
        """Return whether the next record is the likely cause of a stall. A slow or paused consumer, a dead instance
        and a long poll hold up all partitions of a member, also if the member has only one. A record that crashes its
        readers leaves no survivor."""
        entry, still_s = position.entry, position.still_s
        if entry.member and progress == "stuck-partition":
            own = [late for row, late in zip(self._rows, self._late, strict=True) if row.member is entry.member]
            return 0 < sum(own) <= len(own) / 2
        if progress != "restarting" or self._has_survivors(position):
            return False
        # Each run may read some of the other partitions before it meets the record.
        return sum(age >= still_s / 2 for age in self._ages_s) == 1

    @cached_property
    def _ages_s(self) -> list[float]:
        """Return for each partition how long its oldest unread record has waited."""
        age_s = self._evidence.timeline.age_s
        return [age_s(column, row.aged_offset) if row.lag else 0 for column, row in enumerate(self._rows)]

    @cached_property
    def _late(self) -> list[bool]:
        """Return for each partition whether it has unread records that the commit interval does not explain."""
        return [age_s >= min(self._patience_s, self._allowance_s) for age_s in self._ages_s]

    def _moving(self, position: _Position, pace: Pace | None, slow: SlowWord | None) -> LagVerdict:
        evidence, (column, entry, *_) = self._evidence, position
        rewinds = evidence.rewinds.get(entry[:2], [])
        # The rounds of a loop end at slightly different offsets.
        loop_end = entry.aged_offset - (len(rewinds) >= _REPEATS) * self._unread(position) / 20
        rewinds = [one for one in rewinds if one.from_offset > loop_end]
        if any(last.at_s > max(self._started_s, self._now_s - _REWIND_SHOWN_S) for last in rewinds):
            reason = f"the committed offset went back from {rewinds[-1].from_offset} to {entry.committed}"
            return LagVerdict("rewinding", reason, progress="repeating" if len(rewinds) >= _REPEATS else None)
        if entry.committed is None:
            return self._undecided(
                position, "the group has never committed, with at least {} unread", "never-committed"
            )
        is_watched = evidence.watched_s < self._now_s
        if not slow and self._keeps_up(position) and not (is_watched and self._slips(position)):
            return _KEEPS_UP
        if self._allowance_s < position.rhythm_s >= position.age_s - self._allowance_s:
            reason = f"the consumer usually commits here after {_text(position.rhythm_s)}"
            return LagVerdict("ok", reason, progress="delayed")
        if pace is None:
            return self._undecided(position, "{} unread; a lag trend needs more than one sample")
        delay_s = self._topics[entry.topic].delays_s[0]
        if (slow or abs(pace.gain) <= pace.write_rate / 2) and self._is_delayed_as_usual(position):
            if self._slips(position, delay_s):
                return self._undecided(position, "{} unread; the lag grows beyond the usual delay", "lag-growing")
            return LagVerdict("ok", f"the consumer usually reads {_text(delay_s)} late", progress="delayed")
        aging = _aging(evidence.record_times.get(entry[:2], ()))
        if slow:
            lag = counted(pace.lag, "record") + (f" in {pace.partitions} partitions" if pace.partitions > 1 else "")
            return LagVerdict(slow, _SLOW_TEXTS[slow].format(lag), never=True, aging=aging)
        if position.suspected_s > self._allowance_s or pace.gain + pace.write_rate <= 0:
            return self._undecided(position, "{} unread; the proved standstill is too short to count as stalled")
        if pace.gain > pace.gain_error:
            return _catching_up(column, pace)._replace(aging=aging)
        reason = "{} unread; the lag is not shrinking, but a burst of records may still explain that"
        return self._undecided(position, reason, "lag-growing")._replace(aging=aging)

    def _undecided(self, position: _Position, reason: str, progress: Progress | None = None) -> LagVerdict:
        """Return no verdict. `reason` has a place for the number of unread records."""
        standstill = self._evidence.standstills[position.entry[:2]]
        may_be_old = standstill.lacks_rhythm and standstill.step is None
        is_late = may_be_old or position.suspected_s >= 0.75 * self._patience_s
        reason = reason.format(counted(self._unread(position), "record"))
        progress = "overdue" if is_late else progress
        return LagVerdict(None, reason, still_s=position.still_s, progress=progress, is_pending=True)

    def _keeps_up(self, position: _Position) -> bool:
        """Return whether the oldest unread record is new, or the next commit will cover all unread records."""
        evidence, entry = self._evidence, position.entry
        step = evidence.standstills[entry[:2]].step
        if step is None:
            return evidence.now_ms - (entry.oldest_ms or 0) < 1200 * min(evidence.logged_interval_s, self._patience_s)
        is_covered = evidence.has_past and len(self._samples) < 3 and self._unread(position) <= _LATE * step
        return position.suspected_s <= self._allowance_s and (position.age_s <= self._allowance_s or is_covered)

    def _slips(self, position: _Position, usual_s: float = 0.0) -> bool:
        """Return whether the lag grows, and the oldest unread record has waited for longer than is usual."""
        evidence, (column, entry) = self._evidence, position[:2]
        arrival_s = max(evidence.oldest_s(entry), evidence.timeline.reached_s(column, entry.aged_offset))
        is_late = self._now_s - arrival_s > usual_s + self._interval_s + SLACK_S
        return is_late and lag_growths(self._samples).count(True) > 1

    def _is_delayed_as_usual(self, position: _Position) -> bool:
        return self._limits == LagLimits() and position.age_s < self._topics[position.entry.topic].delays_s[1]

    def _usual_wait(self, position: _Position) -> UsualWait:
        topic = self._topics[position.entry.topic]
        return UsualWait(topic.leftover if self._is_running else 0, max(position.rhythm_s, topic.delays_s[0]))

    def _with_facts(self, verdict: LagVerdict, entry: PartitionLag, position: _Position) -> LagVerdict:
        evidence = self._evidence
        behind_s = max(position.suspected_s, self._now_s - evidence.oldest_s(entry))
        if behind_s < PATIENCE_S or self._has_only_old_timestamps(position):
            return verdict
        facts = f"{duration_text(behind_s * 1000)} behind"
        if math.isfinite(evidence.committed_s):
            facts += f", last commit {duration_text(max(1, round(self._now_s - evidence.committed_s)) * 1000)} ago"
        return verdict._replace(reason=f"{facts}; {verdict.reason}", facts=facts)

    def _has_only_old_timestamps(self, position: _Position) -> bool:
        """Return whether a moving position has records that arrived lately, or that the next commits will cover."""
        step = self._evidence.standstills[position.entry[:2]].step or 0
        is_covered = self._unread(position) * self._interval_s < step * PATIENCE_S
        return position.suspected_s < PATIENCE_S and (position.age_s < PATIENCE_S or is_covered)

    def _with_rates(self, verdict: LagVerdict, column: int, pace: Pace) -> LagVerdict:
        (begin, end), (first, last) = pace.reads, pace.writes
        is_read = self._is_running and verdict.word not in ("stalled", "stopped")
        commit_rate = is_read * max(0, end.committed[column] - begin.committed[column]) / pace.reads_s
        produce_rate = max(0, last.written[column] - first.written[column]) / (last.at_s - first.at_s)
        is_known = pace.write_rate > 0 or first.at_s >= self._evidence.watched_s  # late timestamps hide recent writes
        verdict = _rated(verdict, commit_rate, produce_rate if is_known else None)
        if verdict.word in ("rewinding", "expired"):
            gains = pace.gain > 0
            return verdict._replace(catch_up_s=pace.lag / pace.gain if gains else None, never=not gains)
        return verdict

    def _with_transaction(self, verdict: LagVerdict, column: int) -> LagVerdict:
        """Return 'blocked' in place of 'ok' behind a long transaction. A group that has committed past the last stable
        offset reads uncommitted records, and is not blocked."""
        entry, last = self._rows[column], self._samples[-1]
        reads_past = last.committed[column] > last.ends[column]
        if reads_past or entry.topic in self._unsubscribed or verdict.word not in ("ok", None):
            return verdict
        held_s = next(one.at_s for one in self._samples if last.ends[column] == one.ends[column] < one.written[column])
        open_s = max(((entry.waits_for and entry.waits_for.age_ms) or 0) / 1000, self._now_s - held_s)
        if verdict.word is None or open_s < (self._limits.patience_s or PATIENCE_S):
            return verdict._replace(may_block=True)
        reason = f"{entry.waits_for or 'a transaction'} has been open for {duration_text(open_s * 1000)}, and holds "
        reason += f"back {counted(entry.held_back, 'record')} from read_committed consumers"
        return verdict._replace(word="blocked", reason=reason, catch_up_s=None, blocked_s=open_s, progress=None)


def _aging(times: Sequence[tuple[float, int]]) -> float:
    """Return the seconds by which a moving position's time lag grows in a second; 0 if it does not."""
    if len(times) < 2:
        return 0.0
    (first_s, first_ms), (last_s, last_ms) = times[0], times[-1]
    return min(1.0, max(0.0, 1 - (last_ms - first_ms) / 1000 / (last_s - first_s)))


def _outside_log(entry: PartitionLag, log_end: int) -> LagVerdict | None:
    if lost := entry.lost:
        records = counted(lost, "record") + ("" if entry.skipped else f" from offset {entry.committed} on")
        return LagVerdict("expired", f"{records} {'was' if lost == 1 else 'were'} deleted before being read")
    if UNKNOWN < log_end < entry.aged_offset:
        reason = f"the committed offset {entry.committed} is beyond the end offset {log_end}: records were lost"
        return LagVerdict("out-of-range", reason)
    return None


@lru_cache(maxsize=256)
def _rated(verdict: LagVerdict, commit_rate: float, produce_rate: float | None) -> LagVerdict:
    """Return the verdict with these rates. The many quiet partitions share one result."""
    return LagVerdict(verdict.word, verdict.reason, commit_rate, produce_rate, *verdict[4:])


@lru_cache(maxsize=4096)
def _stopped(unread: int, still_s: float, is_confirmed: bool) -> LagVerdict:
    reason = f"no member owns the partition, and {counted(unread, 'record')} {'is' if unread == 1 else 'are'} unread"
    return LagVerdict("stopped", reason, never=True, still_s=still_s, is_confirmed=is_confirmed)


def _catching_up(index: int, pace: Pace) -> LagVerdict:
    catch_up_s = pace.lag / pace.gain
    if pace.reads[0].committed[index] == pace.reads[1].committed[index]:
        reason = "the partition waits while its consumer works off other backlogs"
        return LagVerdict("ok", reason, catch_up_s=catch_up_s, progress="waiting")
    reason = f"the consumer needs about {duration_text(catch_up_s * 1000)} for its backlog"
    return LagVerdict("ok", reason, catch_up_s=catch_up_s, progress="catching-up")


def _text(span_s: float) -> str:
    return f"about {duration_text(round(span_s, -1) * 1000)}"
