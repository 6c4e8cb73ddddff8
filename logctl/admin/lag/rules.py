"""The rules that give each partition of a consumer group its verdict. The first rule that fits decides.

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
    (none)          the samples do not suffice yet

A partition that is ok is `blocked` instead, if an open transaction has held records back for long.

A position does not count as standing still while its consumer works off another backlog.
"""

from __future__ import annotations

import math
from functools import cached_property, lru_cache
from typing import Final, NamedTuple

from logctl.admin.groups.commit_pattern import MAX_PATIENCE_S, PATIENCE_S, patience_for
from logctl.admin.groups.lag_figures import PartitionLag
from logctl.admin.lag.habits import UsualDelay
from logctl.admin.lag.history import (
    CRASH_LOOP_OWNERS,
    GroupHistory,
    Standstill,
)
from logctl.admin.lag.pace import Pace, Paces
from logctl.admin.lag.rebalances import REBALANCING_SHARE
from logctl.admin.lag.trend import SLACK_S, TREND_S, latest_until
from logctl.admin.lag.verdict import MAX_POLL_S, LagVerdict
from logctl.admin.lag.words import Progress
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.client.admin.group_kinds import classic_subscriptions, topics_read
from logctl.client.positions import TopicPartition

_OVERTAKEN_S: Final = 30.0
_OVERTAKEN_SAMPLES: Final = 5
_LATE: Final = 1.5
"""How much longer than usual a pause may be."""
_DISCOVERY_S: Final = 300.0
"""How often jobs that assign partitions to themselves look for new partitions by default."""
_REPEATS: Final = 3
_HANGING_S: Final = 0.8 * MAX_POLL_S
_CONSOLE_GROUP: Final = "console-consumer-"
"""Without --group, Apache Kafka's console consumer has this prefix and never commits."""
_RESTART_S: Final = 60.0
"""How long a group in a crash loop may be without members."""

_ALL_READ: Final = LagVerdict("ok", "the group has read all records")
_IDLE: Final = _ALL_READ._replace(commit_rate=0.0, produce_rate=0.0)
_KEEPS_UP: Final = LagVerdict("ok", "the group keeps up: its commit interval explains its lag")
_LEFTOVER: Final = LagVerdict("ok", "the consumer always leaves so few records uncommitted")
_BETWEEN_REBALANCES: Final = LagVerdict("behind", "the group keeps rebalancing", progress="rebalancing")
_OFTEN_REBALANCED: Final = LagVerdict(None, "the group has lately rebalanced again and again", is_pending=True)
_EMPTY: Final = LagVerdict("ok", "the partition has no records to read")
_NO_COMMIT: Final = LagVerdict(None, "the group has no committed offset", progress="never-committed")
_NO_END: Final = LagVerdict(None, "the partition's end offset is unknown")
_STALL_TEXTS: Final[dict[Progress, str]] = {
    "stuck-partition": ", while its consumer reads other partitions",
    "restarting": ", while its consumer keeps restarting",
    "rebalancing": ", while the group keeps rebalancing",
}


class LagLimits(NamedTuple):
    """`patience_s`: the operator's, in place of what the commit interval gives. `trend_s`: as in `slow_word`."""

    patience_s: float | None = None
    trend_s: float = TREND_S


class GroupRules:
    """Judges the latest sample of a group."""

    def __init__(self, history: GroupHistory, limits: LagLimits, now_ms: int, is_watcher: bool = False) -> None:
        self._awaits_second_sample = is_watcher and len(history.samples) == 1
        self._history, self._limits, self._now_ms = history, limits, now_ms
        self._group, self._rows, self._habits = history.lag.group, history.lag.partitions, history.habits
        self._at_s = history.samples[-1].at_s
        self._interval_s, self._allowance_s = history.habits.interval_s, history.allowance_s
        self._patience_s = patience_for(self._interval_s) if limits.patience_s is None else limits.patience_s
        self._paces = Paces(history, limits.trend_s)
        self._delays: dict[str, UsualDelay] = {}

    def verdicts(self) -> list[LagVerdict]:
        """Return the verdicts in the order of the partitions."""
        verdicts, is_suspected = [], self._history.rebalances.is_suspected
        for index, entry in enumerate(self._rows):
            pace = self._paces.by_index.get(index)
            verdict = self._verdict(index, entry, pace)
            if is_suspected and verdict.word == "ok" and entry.lag:
                verdict = _OFTEN_REBALANCED
            if pace:
                verdict = self._with_rates(verdict, index, entry, pace)
            verdicts.append(self._with_transaction(verdict, entry) if entry.held_back else verdict)
        self._paces.keep_slow()
        return verdicts

    def _verdict(self, index: int, entry: PartitionLag, pace: Pace | None) -> LagVerdict:
        if entry.end is None:
            return _NO_END
        if entry.committed == entry.end and not (entry.skipped or self._history.rebalances.is_endless):
            return _ALL_READ
        standstill = self._history.standstills.get(entry[:2])
        if entry.committed is None and (standstill is None or self._group.name.startswith(_CONSOLE_GROUP)):
            return _EMPTY if entry.end == entry.start else _NO_COMMIT
        if standstill and self._is_unsubscribed(entry):
            reason = f"no member subscribes to the topic, which has {counted(self._unread(entry), 'unread record')}"
            is_dropped = not standstill.is_from_start and standstill.still_s >= self._patience_s
            return LagVerdict("unsubscribed", reason, never=True, progress="lag-growing" if is_dropped else None)
        if verdict := _outside_log(entry):
            return verdict
        if standstill is None:
            is_between = self._history.rebalances.is_endless and self._is_written and not self._history.standstills
            return _BETWEEN_REBALANCES if is_between else _LEFTOVER if entry.lag else _ALL_READ
        if outage := self._history.outage:
            return LagVerdict(None, f"the consumer is not judged while {outage}")
        if not self._is_owned(entry, standstill) and (verdict := self._without_consumer(entry, standstill)):
            return verdict
        if entry.may_be_markers and standstill.still_s > min(self._allowance_s, self._patience_s / 2):
            return LagVerdict(None, "no unread record was fetched, and the lag may consist of transaction markers")
        return self._stalled(index, entry, standstill) or self._moving(index, entry, standstill, pace)

    def _unread(self, entry: PartitionLag) -> int:
        """Count the unread records; without a commit, those that were written since a member got the partition."""
        return entry.lag or (entry.end or 0) - self._history.first_ends.get(entry[:2], 0)

    def _record_age_s(self, entry: PartitionLag) -> float | None:
        return None if entry.oldest_ms is None else (self._now_ms - entry.oldest_ms) / 1000

    def _rhythm_s(self, entry: PartitionLag) -> float:
        return self._habits.rhythm_s(entry[:2], self._at_s, self._history.standstills[entry[:2]].overtaken <= 1)

    def _usual_delay(self, topic: str) -> UsualDelay:
        if topic not in self._delays:
            self._delays[topic] = self._habits.usual_delay(topic)
        return self._delays[topic]

    def _patience_with(self, habit_s: float) -> float:
        """Return the patience with a consumer that is used to pausing for this long. The operator's patience stays."""
        if self._limits.patience_s is not None or habit_s <= self._allowance_s:
            return self._patience_s
        return min(MAX_PATIENCE_S, max(self._patience_s, _LATE * habit_s + self._allowance_s))

    # -- whether a consumer runs ---------------------------------------------------------------------------------------

    def _is_unsubscribed(self, entry: PartitionLag) -> bool:
        topics = None if entry.member else self._topics_read
        return topics is not None and entry.topic not in topics and not self._is_self_assigned

    @cached_property
    def _topics_read(self) -> set[str] | None:
        return topics_read(self._group) if self._group.members else None

    def _is_owned(self, entry: PartitionLag, standstill: Standstill) -> bool:
        """Return whether a member owns the partition, or is about to."""
        if self._group.members:
            return entry.member is not None or entry.topic in self._topics_being_assigned
        absent_s = self._at_s - self._history.members_seen_s
        if entry.committed is None and standstill.still_s - absent_s >= _HANGING_S:
            return True  # a hanging member has left after max.poll.interval.ms, and no offset shows the fault
        return standstill.owner_count >= CRASH_LOOP_OWNERS and absent_s <= _RESTART_S

    @cached_property
    def _topics_being_assigned(self) -> set[str]:
        """Return the topics whose owners may be invisible: an assignment cannot be decoded, or is being replaced.
        Between the rounds of a cooperative rebalance, a classic group is Stable while partitions have no owner."""
        if self._group.is_rebalancing or any(member.assignment is None for member in self._group.members):
            return {entry.topic for entry in self._rows}
        return classic_subscriptions(self._group)

    @cached_property
    def _is_self_assigned(self) -> bool:
        """Return whether a consumer that is no member has been committing. A single move may be a reset."""
        pattern = self._habits.pattern
        is_logged = pattern is not None and pattern.is_self_assigned and not self._had_members
        return is_logged or self._history.memberless_moves >= 2

    @cached_property
    def _silent_s(self) -> float:
        """Return the time since the group's last known commit."""
        active_ms = self._habits.pattern.active_ms if self._habits.pattern else 0
        return min(self._at_s - self._history.moved_s, (self._now_ms - active_ms) / 1000 if active_ms else math.inf)

    def _missed_commit(self, still_s: float) -> bool:
        """Return whether a position has stood for longer than the time between the group's logged commits."""
        logged_s = self._habits.logged_interval_s
        return logged_s is not None and still_s > logged_s + 1

    @cached_property
    def _had_members(self) -> bool:
        return self._history.members_seen_s >= self._history.samples[0].at_s

    @cached_property
    def _is_written(self) -> bool:
        return self._history.samples[0].ends != self._history.samples[-1].ends

    @cached_property
    def _has_offsets(self) -> bool:
        return any(entry.committed is not None for entry in self._rows)

    @cached_property
    def _is_between_runs(self) -> bool:
        """Return whether the group is a job whose next run is not yet late, and whose last run left no old records."""
        absent_s, usual_s = self._at_s - self._history.started_s, self._habits.absence_s
        if self._group.members or usual_s < _RESTART_S or absent_s >= self._patience_with(usual_s):
            return False
        before_run = latest_until(self._history.samples, self._history.started_s - usual_s)
        is_covered = before_run.at_s < self._history.started_s
        pairs = zip(self._rows, before_run.ends, strict=True)
        return not (is_covered and any(entry.lag and (entry.committed or 0) + 1 < end for entry, end in pairs))

    def _without_consumer(self, entry: PartitionLag, standstill: Standstill) -> LagVerdict | None:
        """Return the verdict on a partition without a member, or None if a consumer commits all the same."""
        if entry.lag is None and (self._group.members or not self._has_offsets):
            return _NO_COMMIT
        pattern, age_s, still_s = self._habits.pattern, self._record_age_s(entry), standstill.still_s
        patience_s = self._patience_with(self._rhythm_s(entry))
        is_committing = self._is_self_assigned and self._silent_s < patience_s
        if standstill.is_from_start and (
            not is_committing or still_s > self._interval_s or self._missed_commit(still_s)
        ):
            still_s += standstill.earlier_s or 0.0
        is_confirmed = still_s >= patience_s
        if (self._is_self_assigned and not is_confirmed) or (is_committing and standstill.overtaken > 1):
            return None
        if self._is_between_runs:
            reason = f"the records wait for the next run; the group usually pauses for {_text(self._habits.absence_s)}"
            return LagVerdict("ok", reason, still_s=still_s, progress="between-runs")
        if entry.lag is None and not is_confirmed:
            return _NO_COMMIT
        unread = self._unread(entry)
        if self._group.members:
            return _stopped(unread, still_s, True)
        has_ended = self._had_members or bool(pattern and pattern.active_ms)
        is_new = not has_ended and age_s is not None and age_s < self._patience_s
        if not is_confirmed and (self._is_written or is_new or self._awaits_second_sample):
            reason = f"no member owns the partition, with {counted(unread, 'record')} unread; a consumer may be "
            reason += "restarting, or commit without joining"
            return LagVerdict(None, reason, still_s=still_s, is_pending=True, is_confirmed=False)
        verdict = _stopped(unread, still_s, is_confirmed)
        if self._is_written:
            return verdict._replace(progress="lag-growing")
        return verdict if is_confirmed or has_ended else verdict._replace(is_pending=True)

    # -- a position that stands still ----------------------------------------------------------------------------------

    def _stalled(self, index: int, entry: PartitionLag, standstill: Standstill) -> LagVerdict | None:
        if not (still_s := standstill.still_s):
            return None
        if standstill.earlier_s and self._missed_commit(still_s):
            still_s = max(still_s, self._earlier_still_s(entry, standstill))
        if still_s < self._patience_in(entry, standstill):
            return None
        if self._limits.patience_s is None and self._is_delayed_as_usual(index, entry):
            return None
        progress = self._kind_of_stall(standstill)
        span, unread = duration_text(still_s * 1000), counted(self._unread(entry), "record")
        reason = f"the committed offset has not moved for {span}, with {unread} unread"
        if entry.committed is None:
            reason = f"the group has never committed, although at least {unread} arrived in {span}"
        reason += _STALL_TEXTS.get(progress, "")
        progress = "never-committed" if entry.committed is None and progress != "rebalancing" else progress
        blames = self._blames_record(entry, progress, still_s)
        return LagVerdict("stalled", reason, never=True, still_s=still_s, progress=progress, blames_record=blames)

    def _patience_in(self, entry: PartitionLag, standstill: Standstill) -> float:
        """Return how long a position may stand. That time is short if the consumer is used to committing the partition
        as promptly as the others, which it still reads."""
        rhythm_s = self._rhythm_s(entry)
        if self._limits.patience_s is not None or rhythm_s > self._allowance_s:
            return self._patience_with(rhythm_s)
        if standstill.is_undiscovered and not entry.member:
            return self._patience_with(_DISCOVERY_S / _LATE)
        if standstill.overtaken >= _OVERTAKEN_SAMPLES and entry.topic in self._moving_topics:
            return min(self._patience_s, max(_OVERTAKEN_S, 1.5 * self._allowance_s))
        return self._patience_s

    @cached_property
    def _moving_topics(self) -> set[str]:
        first, last = self._history.samples[0], self._history.samples[-1]
        offsets = zip(self._rows, first.committed, last.committed, strict=True)
        return {entry.topic for entry, before, after in offsets if before != after}

    def _earlier_still_s(self, entry: PartitionLag, standstill: Standstill) -> float:
        """Return how long the position has stood if the timestamps of its records are the times of their arrival."""
        if not standstill.is_from_start:
            return 0.0
        if standstill.earlier_s is not None:
            return standstill.earlier_s + standstill.still_s
        return 0.0 if standstill.owner_count > 1 else self._record_age_s(entry) or 0.0

    def _blames_record(self, entry: PartitionLag, progress: Progress, still_s: float) -> bool:
        """Return whether the next record is the likely cause of a stall. A slow consumer, a dead instance and a poll
        that takes too long hold up all partitions of a member."""
        if progress == "stuck-partition":
            own = [row[:2] for row in self._rows if entry.member and row.member is entry.member]
            return 0 < len(self._late.intersection(own)) <= len(own) / 2
        is_alive = entry.member is not None and entry.member.instance_id is None and still_s >= MAX_POLL_S
        return len(self._late) == 1 and (progress == "restarting" or (progress == "stuck-consumer" and is_alive))

    @cached_property
    def _late(self) -> set[TopicPartition]:
        """Return the partitions with unread records that the commit interval does not explain."""
        age_s, stills = self._history.timeline.age_s, self._history.standstills
        limit_s = min(self._patience_s, self._allowance_s)
        rows = ((index, entry) for index, entry in enumerate(self._rows) if entry[:2] in stills)
        return {entry[:2] for index, entry in rows if age_s(index, entry.committed or 0) >= limit_s}

    def _kind_of_stall(self, standstill: Standstill) -> Progress:
        if self._keeps_rebalancing:
            return "rebalancing"
        if standstill.owner_count >= CRASH_LOOP_OWNERS:
            return "restarting"
        return "stuck-partition" if standstill.overtaken > 1 else "stuck-consumer"

    @cached_property
    def _keeps_rebalancing(self) -> bool:
        since_s = max(self._history.watched_since_s, self._at_s - PATIENCE_S)
        states = [sample.is_rebalancing for sample in self._history.samples if sample.at_s >= since_s]
        return self._history.rebalances.is_endless or sum(states) > REBALANCING_SHARE * len(states)

    # -- a position that moves -----------------------------------------------------------------------------------------

    def _moving(self, index: int, entry: PartitionLag, standstill: Standstill, pace: Pace | None) -> LagVerdict:
        if entry.committed is None:
            return self._before_first_commit(entry, standstill)
        if (rewind := self._history.rewinds.get(entry[:2])) and entry.committed < rewind.highest:
            reason = f"the committed offset went back from {rewind.highest} to {entry.committed}"
            return LagVerdict("rewinding", reason, progress="repeating" if rewind.times >= _REPEATS else None)
        if self._history.rebalances.is_endless:
            reason = f"the group keeps rebalancing, with {counted(entry.lag or 0, 'record')} unread"
            return LagVerdict("behind", reason, progress="rebalancing")
        still_s = standstill.still_s
        whole_s = still_s + standstill.before_rebalance_s
        is_overdue = still_s > self._allowance_s or whole_s >= PATIENCE_S
        keeps_up = not is_overdue and self._keeps_up(index, entry, standstill)
        if keeps_up and not (pace and pace.slow) and entry[:2] not in self._paces.slow_before_gap:
            return _KEEPS_UP
        if verdict := self._as_usual(index, entry, pace):
            return verdict
        aging = self._history.aging(entry[:2])
        if pace and pace.slow:
            return self._slow(pace)._replace(aging=aging)
        if word := self._paces.slow_before_gap.get(entry[:2]):
            reason = "the consumer was too slow before a gap in the samples, and its lag is still high"
            return LagVerdict(word, reason, never=True, aging=aging)
        unread = f"{counted(entry.lag or 0, 'record')} unread"
        if pace and pace.has_moved and not (is_overdue or standstill.is_from_start):
            if pace.gain > 0:
                return _catching_up(index, pace)._replace(aging=aging)
            reason = f"{unread}; the lag grows, but not yet for longer than a burst of records explains"
            return LagVerdict(None, reason, progress="lag-growing", aging=aging, is_pending=True)
        reason = f"{unread}; a lag trend needs more than one sample"
        if pace and still_s:
            reason = f"{unread}; {duration_text(still_s * 1000)} without progress is too short to count as stalled"
        patience_s = self._patience_with(self._rhythm_s(entry))
        is_late = is_overdue and (standstill.overtaken > 1 or whole_s >= patience_s * 0.75)
        is_late = is_late or self._earlier_still_s(entry, standstill) >= patience_s
        progress: Progress | None = "overdue" if is_late else None
        return LagVerdict(None, reason, still_s=still_s, progress=progress, is_pending=True)

    def _as_usual(self, index: int, entry: PartitionLag, pace: Pace | None) -> LagVerdict | None:
        """Return the verdict on a lag that the group's habits explain. A growing lag must have a steady delay."""
        leftover = self._history.leftover(entry)
        age_s = self._history.timeline.age_s(index, (entry.committed or 0) + leftover)
        if leftover and age_s <= self._allowance_s:
            return _LEFTOVER
        rhythm_s = self._rhythm_s(entry)
        if rhythm_s > self._allowance_s and age_s <= rhythm_s + self._allowance_s:
            return LagVerdict("ok", f"the consumer usually commits here after {_text(rhythm_s)}", progress="delayed")
        if not self._is_delayed_as_usual(index, entry):
            return None
        delay = self._usual_delay(entry.topic)
        if (pace and pace.slow == "behind") or (delay.is_steady and not (pace and pace.is_catching_up)):
            return LagVerdict("ok", f"the consumer usually reads {_text(delay.seconds)} late", progress="delayed")
        return None

    def _is_delayed_as_usual(self, index: int, entry: PartitionLag) -> bool:
        if not (usual_s := self._usual_delay(entry.topic).seconds) or self._limits.trend_s < TREND_S:
            return False
        offset = self._history.first_ends.get(entry[:2], entry.committed or 0)
        age_s = min(self._history.timeline.age_s(index, offset), self._record_age_s(entry) or math.inf)
        return age_s <= 1.1 * usual_s + self._allowance_s + SLACK_S

    def _before_first_commit(self, entry: PartitionLag, standstill: Standstill) -> LagVerdict:
        reason = f"the group has never committed, with at least {counted(self._unread(entry), 'record')} unread"
        is_late = self._earlier_still_s(entry, standstill) >= self._patience_s
        progress: Progress = "overdue" if is_late else "never-committed"
        return LagVerdict(None, reason, still_s=standstill.still_s, progress=progress, is_pending=True)

    def _keeps_up(self, index: int, entry: PartitionLag, standstill: Standstill) -> bool:
        """Return whether the oldest unread record is new, in a position that is known to move."""
        age_s = self._record_age_s(entry)
        if not standstill.is_from_start:
            is_new = age_s is not None and age_s <= self._interval_s and len(self._history.samples) > 1
            return (is_new and self._is_written) or self._history.timeline.age_s(
                index, entry.committed or 0
            ) <= self._allowance_s
        interval_s = self._habits.logged_interval_s
        return interval_s is not None and age_s is not None and age_s <= 1.2 * min(interval_s, self._patience_s)

    def _slow(self, pace: Pace) -> LagVerdict:
        lag = counted(pace.lag, "record")
        reason = f"the consumer reads less than is written, and its lag of {lag} grows"
        if pace.slow == "behind":
            reason = f"the consumer is reading, but its lag of {lag} is not shrinking"
        if self._keeps_rebalancing:
            return LagVerdict(pace.slow, reason + _STALL_TEXTS["rebalancing"], never=True, progress="rebalancing")
        return LagVerdict(pace.slow, reason, never=True)

    def _with_rates(self, verdict: LagVerdict, index: int, entry: PartitionLag, pace: Pace) -> LagVerdict:
        (begin, end), (first, last) = pace.reads, pace.writes
        committed, written = end.committed[index] - begin.committed[index], last.written[index] - first.written[index]
        if verdict is _ALL_READ and not (committed or written):
            return _IDLE
        is_read = verdict.word not in ("stalled", "stopped") and (self._group.members or self._is_self_assigned)
        commit_rate = committed / pace.reads_s if is_read and committed > 0 else 0.0
        produce_rate = written / (last.at_s - first.at_s) if written > 0 else 0.0
        verdict = LagVerdict(verdict.word, verdict.reason, commit_rate, produce_rate, *verdict[4:])
        if verdict.word in ("rewinding", "expired") and entry.lag and not entry.skipped:
            gains = is_read and pace.gain > 0
            return verdict._replace(catch_up_s=pace.lag / pace.gain if gains else None, never=not gains)
        return verdict

    def _with_transaction(self, verdict: LagVerdict, entry: PartitionLag) -> LagVerdict:
        """Return 'blocked' in place of 'ok' behind a long transaction. A group that has committed past the last stable
        offset reads uncommitted records, and is not blocked."""
        is_waiting = (entry.committed or 0) <= (entry.end or 0) and not self._is_unsubscribed(entry)
        if not is_waiting or verdict.word not in ("ok", None):
            return verdict
        age_ms = (entry.waits_for and entry.waits_for.age_ms) or 0
        open_s = max(age_ms / 1000, self._at_s - self._history.held_since[entry[:2]][1])
        if verdict.word is None or open_s < (PATIENCE_S if self._limits.patience_s is None else self._patience_s):
            return verdict._replace(may_block=True)
        reason = f"{entry.waits_for or 'a transaction'} has been open for {duration_text(open_s * 1000)}, and holds "
        reason += f"back {counted(entry.held_back, 'record')} from read_committed consumers"
        return verdict._replace(word="blocked", reason=reason, catch_up_s=None, blocked_s=open_s, progress=None)


def _outside_log(entry: PartitionLag) -> LagVerdict | None:
    if lost := entry.lost:
        records = counted(lost, "record") + ("" if entry.skipped else f" from offset {entry.committed} on")
        return LagVerdict("expired", f"{records} {'was' if lost == 1 else 'were'} deleted before being read")
    if entry.log_end is not None and (entry.committed or 0) > entry.log_end:
        reason = f"the committed offset {entry.committed} is beyond the end offset {entry.log_end}: records were lost"
        return LagVerdict("out-of-range", reason)
    return None


@lru_cache(maxsize=4096)
def _stopped(unread: int, still_s: float, is_confirmed: bool) -> LagVerdict:
    reason = f"no member owns the partition, and {counted(unread, 'record')} {'is' if unread == 1 else 'are'} unread"
    return LagVerdict("stopped", reason, never=True, still_s=still_s, is_confirmed=is_confirmed)


def _catching_up(index: int, pace: Pace) -> LagVerdict:
    catch_up_s = pace.lag / pace.gain
    if pace.reads[0].committed[index] == pace.reads[1].committed[index]:
        reason = "the partition waits while its consumer works off other backlogs"
        return LagVerdict("ok", reason, catch_up_s=catch_up_s, progress="waiting")
    reason = f"the consumer is catching up, and needs about {duration_text(catch_up_s * 1000)}"
    return LagVerdict("ok", reason, catch_up_s=catch_up_s, progress="catching-up")


def _text(span_s: float) -> str:
    return f"about {duration_text(round(span_s, -1) * 1000)}"
