"""The rules that give each partition of a consumer group its verdict. The first rule that fits decides.

    (none)          the end is unknown, or nothing was committed and no record is known to be unread
    unsubscribed    records are unread, and the members subscribe to other topics only
    expired         the position lies before the partition's start, or has lately jumped from there
    out-of-range    the position lies behind the partition's end
    ok              nothing is unread
    stopped         no member owns the partition, and nothing commits
    stalled         the position has stood still for the patience, or while its consumer read newer records elsewhere
    rewinding       the position went back, and is still behind where it had been
    falling-behind  the lag of the partition's consumer keeps growing (`trend.py`); `behind` if it stays, or
                    if the group spends most of its time in long rebalances
    ok              the commit interval explains the lag, or the consumer catches up
    (none)          the samples do not suffice yet

A partition that is ok is `blocked` instead, if an open transaction has held records back for long.

Clients work through one partition's fetch at a time. So rates and trends are those of the whole consumer, and a
position does not count as standing still while its consumer works off another backlog.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property, lru_cache
from itertools import pairwise
from typing import Final, NamedTuple

from logctl.admin.groups.lag.history import (
    CRASH_LOOP_OWNERS,
    GroupHistory,
    Standstill,
    consumer_of,
)
from logctl.admin.groups.lag.measure import PartitionLag
from logctl.admin.groups.lag.rebalances import REBALANCING_SHARE
from logctl.admin.groups.lag.trend import TREND_S, LagPoint, SlowWord, latest_until, slow_word
from logctl.admin.groups.lag.verdict import MAX_POLL_S, PATIENCE_S, LagVerdict, patience_for
from logctl.admin.groups.lag.words import Progress
from logctl.admin.listings.units import duration_text
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample
from logctl.admin.wording import counted
from logctl.client.admin.group_kinds import classic_subscriptions, topics_read
from logctl.client.positions import TopicPartition

_RATES_S: Final = 30.0
_OVERTAKEN_S: Final = 30.0
_OVERTAKEN_SAMPLES: Final = 5
_RECOVERED_SHARE: Final = 0.7
_HANGING_S: Final = 0.8 * MAX_POLL_S
_CONSOLE_GROUP: Final = "console-consumer-"
"""Without --group, Apache Kafka's console consumer has this prefix and never commits."""
_RESTART_S: Final = 60.0
"""How long a group in a crash loop may be without members."""

_ALL_READ: Final = LagVerdict("ok", "the group has read all records")
_KEEPS_UP: Final = LagVerdict("ok", "the group keeps up: its commit interval explains its lag")
_BETWEEN_REBALANCES: Final = LagVerdict("behind", "the group keeps rebalancing", progress="rebalancing")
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


class _Pace(NamedTuple):
    """A consumer's progress. `reads`, `writes`: the samples between which the rates are taken. `gain`: the records a
    second by which the lag shrinks."""

    reads: tuple[OffsetSample, OffsetSample]
    reads_s: float
    writes: tuple[OffsetSample, OffsetSample]
    lag: int
    gain: float
    has_moved: bool
    slow: SlowWord | None


class GroupRules:
    """Judges the latest sample of a group."""

    def __init__(self, history: GroupHistory, limits: LagLimits, now_ms: int, is_watcher: bool = False) -> None:
        self._awaits_second_sample = is_watcher and len(history.samples) == 1
        self._history, self._limits, self._now_ms = history, limits, now_ms
        self._group, self._rows, self._commits = history.lag.group, history.lag.partitions, history.commits
        self._at_s = history.samples[-1].at_s
        self._interval_s, self._allowance_s = history.interval_s, history.allowance_s
        self._patience_s = patience_for(self._interval_s) if limits.patience_s is None else limits.patience_s

    def verdicts(self) -> list[LagVerdict]:
        """Return the verdicts in the order of the partitions."""
        paces = self._paces() if len(self._history.samples) > 1 else {}
        verdicts = []
        for index, entry in enumerate(self._rows):
            pace = paces.get(index)
            verdict = self._verdict(index, entry, pace)
            if pace:
                verdict = self._with_rates(verdict, index, entry, pace)
            verdicts.append(self._with_transaction(verdict, entry) if entry.held_back else verdict)
        self._keep_slow(paces)
        return verdicts

    def _verdict(self, index: int, entry: PartitionLag, pace: _Pace | None) -> LagVerdict:
        if entry.end is None:
            return _NO_END
        standstill = self._history.standstills.get(entry[:2])
        if entry.committed is None and (standstill is None or self._group.name.startswith(_CONSOLE_GROUP)):
            return _EMPTY if entry.end == entry.start else _NO_COMMIT
        if standstill and self._is_unsubscribed(entry):
            reason = f"no member subscribes to the topic, which has {counted(self._unread(entry), 'unread record')}"
            return LagVerdict("unsubscribed", reason, never=True)
        if verdict := _outside_log(entry):
            return verdict
        if standstill is None:
            is_between = self._history.rebalances.is_endless and self._is_written and not self._history.standstills
            return _BETWEEN_REBALANCES if is_between else _ALL_READ
        if outage := self._history.outage:
            return LagVerdict(None, f"the consumer is not judged while {outage}")
        if not self._is_owned(entry, standstill) and (verdict := self._without_consumer(entry, standstill)):
            return verdict
        if entry.may_be_markers and standstill.still_s > min(self._allowance_s, self._patience_s / 2):
            return LagVerdict(None, "no unread record was fetched, and the lag may consist of transaction markers")
        return self._stalled(entry, standstill) or self._moving(index, entry, standstill, pace)

    def _unread(self, entry: PartitionLag) -> int:
        """Count the unread records; without a commit, those that were written since a member got the partition."""
        return entry.lag or (entry.end or 0) - self._history.first_ends.get(entry[:2], 0)

    def _record_age_s(self, entry: PartitionLag) -> float | None:
        return None if entry.oldest_ms is None else (self._now_ms - entry.oldest_ms) / 1000

    def _unmoved_s(self, entry: PartitionLag) -> float:
        """Return for how long the offsets topic shows neither a move of the position nor a change of the members."""
        return (self._now_ms - self._commits.unmoved_since_ms(entry[:2])) / 1000 if self._commits else 0.0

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
        is_logged = self._commits is not None and self._commits.is_self_assigned and not self._had_members
        return is_logged or self._history.memberless_moves >= 2

    @cached_property
    def _had_members(self) -> bool:
        return self._history.members_seen_s >= self._history.samples[0].at_s

    @cached_property
    def _is_written(self) -> bool:
        return self._history.samples[0].ends != self._history.samples[-1].ends

    def _without_consumer(self, entry: PartitionLag, standstill: Standstill) -> LagVerdict | None:
        """Return the verdict on a partition without a member, or None if a consumer commits all the same."""
        if entry.lag is None:
            return _NO_COMMIT
        commits, age_s, still_s = self._commits, self._record_age_s(entry), standstill.still_s
        if commits and standstill.is_from_start and not (self._history.memberless_moves or self._had_members):
            silent_s = (self._now_ms - commits.silent_since_ms) / 1000
            still_s = max(still_s, silent_s if age_s is None else min(silent_s, age_s))
        is_confirmed = still_s >= self._patience_s
        if self._is_self_assigned and (not is_confirmed or standstill.overtaken > 1):
            return None
        unread = self._unread(entry)
        if self._group.members:
            return _stopped(unread, still_s, True)
        has_ended = self._had_members or bool(commits and commits.is_recent)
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

    def _stalled(self, entry: PartitionLag, standstill: Standstill) -> LagVerdict | None:
        still_s, patience_s = standstill.still_s, self._patience_s
        logged_s = self._commits.interval_s if self._commits else None
        if logged_s is not None and still_s > logged_s + 1:
            still_s = max(still_s, self._earlier_still_s(entry, standstill))
        if self._limits.patience_s is None and standstill.overtaken >= _OVERTAKEN_SAMPLES:
            patience_s = min(patience_s, max(_OVERTAKEN_S, 1.5 * self._allowance_s))
        if still_s < patience_s or not standstill.still_s:
            return None
        progress = self._kind_of_stall(standstill)
        span, unread = duration_text(still_s * 1000), counted(self._unread(entry), "record")
        reason = f"the committed offset has not moved for {span}, with {unread} unread"
        if entry.committed is None:
            reason = f"the group has never committed, although at least {unread} arrived in {span}"
        reason += _STALL_TEXTS.get(progress, "")
        progress = "never-committed" if entry.committed is None and progress != "rebalancing" else progress
        blames = progress in ("stuck-partition", "restarting") or still_s >= MAX_POLL_S
        return LagVerdict("stalled", reason, never=True, still_s=still_s, progress=progress, blames_record=blames)

    def _earlier_still_s(self, entry: PartitionLag, standstill: Standstill) -> float:
        """Return how long the position has stood by the times of its record and of the group's commits."""
        if not standstill.is_from_start or standstill.owner_count > 1 or consumer_of(entry) in self._busy_consumers:
            return 0.0
        written_ms = standstill.written_ms or entry.oldest_ms or self._now_ms
        age_s = (self._now_ms - written_ms) / 1000
        return min(age_s, self._unmoved_s(entry)) if self._commits else age_s

    @cached_property
    def _busy_consumers(self) -> set[str | None]:
        """Return the consumers that have lately committed in front of an old record."""
        moved = (entry for entry in self._rows if self._commits and self._unmoved_s(entry) < self._patience_s)
        return {consumer_of(entry) for entry in moved if (self._record_age_s(entry) or 0.0) > self._patience_s}

    def _kind_of_stall(self, standstill: Standstill) -> Progress:
        if self._keeps_rebalancing:
            return "rebalancing"
        if standstill.owner_count >= CRASH_LOOP_OWNERS:
            return "restarting"
        return "stuck-partition" if standstill.overtaken > 1 else "stuck-consumer"

    @cached_property
    def _keeps_rebalancing(self) -> bool:
        states = [sample.is_rebalancing for sample in self._history.samples if self._at_s - sample.at_s <= PATIENCE_S]
        return self._history.rebalances.is_endless or sum(states) > REBALANCING_SHARE * len(states)

    # -- a position that moves -----------------------------------------------------------------------------------------

    def _moving(self, index: int, entry: PartitionLag, standstill: Standstill, pace: _Pace | None) -> LagVerdict:
        if entry.committed is None:
            return self._before_first_commit(entry, standstill)
        if entry.committed < (highest := self._history.rewinds.get(entry[:2], (0, 0.0))[0]):
            return LagVerdict("rewinding", f"the committed offset went back from {highest} to {entry.committed}")
        if self._history.rebalances.is_endless:
            reason = f"the group keeps rebalancing, with {counted(entry.lag or 0, 'record')} unread"
            return LagVerdict("behind", reason, progress="rebalancing")
        aging = self._history.aging(entry[:2])
        if pace and pace.slow:
            return self._slow(pace)._replace(aging=aging)
        if word := self._slow_before_gap.get(entry[:2]):
            reason = "the consumer was too slow before a gap in the samples, and its lag is still high"
            return LagVerdict(word, reason, never=True, aging=aging)
        still_s, earlier_s = standstill.still_s, self._earlier_still_s(entry, standstill)
        is_overdue = still_s > self._allowance_s
        if not is_overdue and self._keeps_up(index, entry, standstill):
            return _KEEPS_UP
        unread = f"{counted(entry.lag or 0, 'record')} unread"
        if pace and pace.has_moved and not (is_overdue or standstill.is_from_start):
            if pace.gain > 0:
                return _catching_up(index, pace)._replace(aging=aging)
            reason = f"{unread}; the lag grows, but not yet for longer than a burst of records explains"
            return LagVerdict(None, reason, progress="lag-growing", aging=aging, is_pending=True)
        reason = f"{unread}; a lag trend needs more than one sample"
        if pace:
            reason = f"{unread}; {duration_text(still_s * 1000)} without progress is too short to count as stalled"
        is_late = is_overdue and (standstill.overtaken > 1 or still_s >= self._patience_s * 0.75)
        progress: Progress | None = "overdue" if is_late or earlier_s >= self._patience_s else None
        return LagVerdict(None, reason, still_s=still_s, progress=progress, is_pending=True)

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
        interval_s = self._commits.interval_s if self._commits else None
        return interval_s is not None and age_s is not None and age_s <= 1.2 * min(interval_s, self._patience_s)

    @cached_property
    def _slow_before_gap(self) -> dict[TopicPartition, SlowWord]:
        """Return the verdicts from before a gap in the samples, until there is a new trend or the lag has fallen."""
        history = self._history
        if not history.slow or self._at_s - history.gap_s > 2 * self._limits.trend_s:
            return {}
        lags = [entry.lag for entry in self._rows if entry[:2] in history.slow]
        return history.slow if None in lags or sum(filter(None, lags)) >= _RECOVERED_SHARE * history.slow_lag else {}

    def _keep_slow(self, paces: dict[int, _Pace]) -> None:
        slow = {self._rows[index][:2]: pace.slow for index, pace in paces.items() if pace.slow}
        if not self._slow_before_gap:
            self._history.slow = slow
            self._history.slow_lag = sum(self._rows[index].lag or 0 for index, pace in paces.items() if pace.slow)

    def _slow(self, pace: _Pace) -> LagVerdict:
        lag = counted(pace.lag, "record")
        reason = f"the consumer reads less than is written, and its lag of {lag} grows"
        if pace.slow == "behind":
            reason = f"the consumer is reading, but its lag of {lag} is not shrinking"
        if self._keeps_rebalancing:
            return LagVerdict(pace.slow, reason + _STALL_TEXTS["rebalancing"], never=True, progress="rebalancing")
        return LagVerdict(pace.slow, reason, never=True)

    def _paces(self) -> dict[int, _Pace]:
        """Return the pace of each partition's consumer, for the partitions that the last two samples have measured."""
        before, last = self._history.samples[-2:]
        by_consumer: dict[str | None, list[int]] = {}
        for index, entry in enumerate(self._rows):
            if (
                UNKNOWN < before.committed[index] <= last.committed[index]
                and UNKNOWN < before.ends[index] <= last.ends[index]
            ):
                by_consumer.setdefault(consumer_of(entry), []).append(index)
        paces: dict[int, _Pace] = {}
        for indexes in by_consumer.values() if last.at_s > before.at_s else ():
            paces.update(dict.fromkeys(indexes, self._pace(indexes)))
        return paces

    def _pace(self, indexes: Sequence[int]) -> _Pace:
        """Return the pace of the consumer of these partitions. Commits come in steps, so their rate is taken from one
        commit to another where the samples show two."""
        points, samples = _points(self._history.samples, indexes), self._samples_by_time
        moves = [later for earlier, later in pairwise(points) if later.committed > earlier.committed]
        first, last = latest_until(points, self._at_s - max(_RATES_S, self._interval_s)), points[-1]
        begin, end = first, last
        if moves and self._at_s - moves[-1].at_s > self._allowance_s:
            begin = moves[-1]
        elif len(recent := [move for move in moves if move.at_s >= first.at_s - 2 * self._allowance_s]) > 1:
            begin, end = latest_until(recent, recent[-1].at_s - _RATES_S), recent[-1]
        reads_s = end.at_s - begin.at_s
        if len(moves) == 1 and len(points) > 2 and self._commits and (logged_s := self._commits.interval_s):
            reads_s = logged_s if reads_s < 2.5 * logged_s else reads_s  # a single commit holds the work of an interval
        gain = (end.committed - begin.committed) / reads_s
        gain -= (last.end - first.end) / (last.at_s - first.at_s)
        was_slow = any(self._rows[index][:2] in self._history.slow for index in indexes)
        of_run = [point for point in points if point.at_s >= self._history.started_s]
        slow = slow_word(of_run, self._limits.trend_s, was_slow) if moves and self._has_backlog(indexes) else None
        reads, writes = (samples[begin.at_s], samples[end.at_s]), (samples[first.at_s], samples[last.at_s])
        return _Pace(
            reads, reads_s, writes, sum(self._rows[index].lag or 0 for index in indexes), gain, bool(moves), slow
        )

    @cached_property
    def _samples_by_time(self) -> dict[float, OffsetSample]:
        return {sample.at_s: sample for sample in self._history.samples}

    def _has_backlog(self, indexes: Sequence[int]) -> bool:
        """Return whether a consumer lags for another reason than a partition that it leaves out."""
        standstills = list(filter(None, (self._history.standstills.get(self._rows[index][:2]) for index in indexes)))
        return bool(standstills) and not any(
            standstill.overtaken and standstill.still_s > self._allowance_s for standstill in standstills
        )

    def _with_rates(self, verdict: LagVerdict, index: int, entry: PartitionLag, pace: _Pace) -> LagVerdict:
        (begin, end), (first, last) = pace.reads, pace.writes
        is_read = verdict.word not in ("stalled", "stopped") and (self._group.members or self._is_self_assigned)
        committed = max(0, end.committed[index] - begin.committed[index]) if is_read else 0
        written = max(0, last.written[index] - first.written[index])
        verdict = verdict._replace(
            commit_rate=committed / pace.reads_s, produce_rate=written / (last.at_s - first.at_s)
        )
        if entry.lag and verdict.word in ("rewinding", "expired") and not entry.skipped:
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


def _catching_up(index: int, pace: _Pace) -> LagVerdict:
    catch_up_s = pace.lag / pace.gain
    if pace.reads[0].committed[index] == pace.reads[1].committed[index]:
        reason = "the partition waits while its consumer works off other backlogs"
        return LagVerdict("ok", reason, catch_up_s=catch_up_s, progress="waiting")
    reason = f"the consumer is catching up, and needs about {duration_text(catch_up_s * 1000)}"
    return LagVerdict("ok", reason, catch_up_s=catch_up_s, progress="catching-up")


def _points(samples: Sequence[OffsetSample], indexes: Sequence[int]) -> list[LagPoint]:
    """Return the sums over these partitions, since an offset was last unknown or went back."""
    points: list[LagPoint] = []
    later = None
    for sample in reversed(samples):
        if later is None or sample.committed is not later.committed or sample.ends is not later.ends:
            committed, ends = [sample.committed[index] for index in indexes], [sample.ends[index] for index in indexes]
            sums = sum(committed), sum(ends)
            went_back = points and (sums[0] > points[-1].committed or sums[1] > points[-1].end)
            if went_back or UNKNOWN in committed or UNKNOWN in ends:
                break
        points.append(LagPoint(sample.at_s, *sums))
        later = sample
    return points[::-1]
