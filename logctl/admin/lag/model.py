"""The model of groups, from which `group lag`, health, the dashboard, the exporter and playbooks get verdicts.

The model sends no request and reads no clock, so the same samples always give the same verdicts.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.groups.commit_pattern import PAST_S
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.groups.streams_status import is_unready
from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.lag.floor import GroupState, OpenProblems, concerns_floor, grace_s, with_declared_delay, with_floor
from logctl.admin.lag.hot_partitions import with_hot_share
from logctl.admin.lag.judge import ALL_READ, LagLimits, judge_partitions
from logctl.admin.lag.memory import LagMemory, evidence_of, kept_group
from logctl.admin.lag.pace import lag_growths
from logctl.admin.lag.samples import SHORT_GAP_S, add_sample, restarted
from logctl.admin.lag.share_verdict import ShareHistory
from logctl.admin.lag.trend import HISTORY_S
from logctl.admin.lag.verdict import LagVerdict, judge_group
from logctl.client.admin.group_kinds import SHARE

if TYPE_CHECKING:
    from logctl.admin.lag.quotas import ReachedQuota


_PAUSE: Final = 1.5
"""A long step that is so much longer than the two steps before means that the watcher could not reach the cluster."""
_RESUME_S: Final = 150.0
"""Up to this pause, a model continues the samples of an earlier model."""
_IDLE: Final = (ALL_READ.word, ALL_READ.reason, 0.0, 0.0)
"""The verdict and rates of an idle group, which most groups of a shared cluster are at any time."""


class JudgedGroup(NamedTuple):
    """A group with its verdict, and one for each of its partitions in their order. `quota`: the quota that holds
    the group back. `low_quota`: a quota below the writes, which a stalled group is not known to use up."""

    found: GroupLag
    verdict: LagVerdict
    partitions: tuple[LagVerdict, ...]
    quota: ReachedQuota | None = None
    low_quota: ReachedQuota | None = None
    was_reset: bool = False
    """An operator has moved an offset, and the consumer has not shown since that it works."""
    grace_s: float = 0.0
    """For how much longer the group's standstill may be a pause in one of its first cycles."""
    is_growing: bool = False
    """The lag is higher than in one of the last samples."""


class LagModel:
    """Keeps the samples of groups, and judges each group by its samples."""

    def __init__(self, limits: LagLimits | None = None) -> None:
        self.limits = limits or LagLimits()
        self._shares = ShareHistory(self.limits.patience_s, self.limits.trend_s)
        self._looks = self.now_ms = 0
        self._has_listed = False
        self._times_s = deque[float](maxlen=4)
        self.evidence: dict[str, LagEvidence] = {}
        self.unread: set[str] = set()
        """The groups with evidence that the latest sample lacks."""
        self._latest: dict[str, JudgedGroup] = {}
        self._problems: dict[str, OpenProblems] = {}
        self.allowed_delays: Mapping[str, float] = {}
        """In seconds, as operators have declared them for groups."""

    def memory(self) -> LagMemory:
        """Return what a later model needs to continue."""
        groups = {name: kept_group(evidence) for name, evidence in self.evidence.items()}
        return LagMemory(groups, self.unread, self._shares.samples, self._problems)

    def resume(self, memory: LagMemory) -> None:
        """Continue from the samples of an earlier model with the same clock."""
        self.evidence = {name: evidence_of(name, kept) for name, kept in memory.groups.items()}
        self.unread, self._shares.samples, self._problems = memory.unread, memory.shares, memory.problems

    def add(self, at_s: float, lags: Sequence[GroupLag], now_ms: int = 0) -> None:
        """Keep a sample. `at_s` is of any steady clock, and `now_ms` of the clock that timestamps are compared with.
        For a group that the sample lacks, the time until its next sample counts at most in part."""
        self.now_ms, self._looks = now_ms, self._looks + 1
        self._shares.add(at_s, (lag for lag in lags if lag.group.kind == SHARE))
        self._times_s.append(at_s)
        *usual_s, step_s = [later - earlier for earlier, later in pairwise(self._times_s)] or [0.0]
        was_paused = step_s > max(SHORT_GAP_S, _PAUSE * max(usual_s, default=math.inf))
        absent, self.evidence = self.evidence, {}
        self._has_listed = self._has_listed or any(at_s - one.samples[-1].at_s <= _RESUME_S for one in absent.values())
        for lag in lags:
            if lag.group.kind != SHARE:
                name = lag.group.name
                evidence = self.evidence[name] = self._continued(absent.pop(name, None), at_s, lag)
                add_sample(evidence, at_s, now_ms, lag, follows_gap=was_paused or name in self.unread)
        self._has_listed = self._has_listed or bool(lags)
        kept_s = HISTORY_S if lags else math.inf  # without a sample, no group is known to be deleted
        self.unread = {name for name, evidence in absent.items() if at_s - evidence.samples[-1].at_s < kept_s}
        self.evidence |= {name: absent[name] for name in self.unread}
        self._latest = {name: self._latest[name] for name in self._latest.keys() & self.evidence}
        known = self.unread | {lag.group.name for lag in lags}
        self._problems = {name: self._problems[name] for name in self._problems if name in known or not lags}

    def _continued(self, earlier: LagEvidence | None, at_s: float, lag: GroupLag) -> LagEvidence:
        """Return the evidence to which a sample is added. Long after an earlier model, the group's past shows more
        than that model's samples, and a problem stays open only if its records still wait."""
        if earlier is None:
            is_new = self._has_listed or all(entry.committed is None for entry in lag.partitions)
            return LagEvidence(lag, at_s, born_s=at_s if is_new else -math.inf)
        pause_s = at_s - earlier.samples[-1].at_s
        if self._looks > 1 or pause_s <= _RESUME_S:
            return earlier
        evidence, name = restarted(earlier, at_s, lag), lag.group.name
        if pause_s > PAST_S and name in self._problems:
            seen = evidence.seen_unread
            waiting = {row[:2] for row in lag.partitions if row[:2] in seen and row.aged_offset < seen[row[:2]].end}
            self._problems[name] = {at: cycle_s for at, cycle_s in self._problems[name].items() if at in waiting}
        return evidence

    def has_rates(self, lags: Sequence[GroupLag]) -> bool:
        """Return whether any of these groups has more than its first sample."""
        records = (self.evidence.get(lag.group.name) for lag in lags)
        return any(len(evidence.samples) > 1 if evidence else self._looks > 1 for evidence in records)

    def has_unread(self, lag: GroupLag) -> bool:
        """Return whether the group is known to have unread records, also in a partition without a commit."""
        evidence = self.evidence.get(lag.group.name)
        return bool(evidence.standstills if evidence else lag.total)

    def kept_up(self, lag: GroupLag) -> bool:
        """Return whether the group had no backlog when it was last judged."""
        judged = self._latest.get(lag.group.name)
        return (judged.verdict.word, judged.verdict.progress) == ("ok", None) if judged else not lag.total

    def judge(self, lag: GroupLag, is_batch_job: bool = False, is_watcher: bool = False) -> JudgedGroup:
        """Return the verdicts on a group of the latest sample. `is_batch_job`: the operator has declared the group's
        times without members as usual. `is_watcher`: further samples will follow."""
        judged = self._latest.get(lag.group.name)
        if not (judged and judged.verdict[:4] == _IDLE and judged.found == lag and not judged.was_reset):
            judged = self._latest[lag.group.name] = self._judged(lag, is_batch_job, is_watcher)
        return judged

    def _judged(self, lag: GroupLag, is_batch_job: bool, is_watcher: bool) -> JudgedGroup:
        if is_unready(lag.group):
            return _judged_unready(lag)
        if lag.group.kind == SHARE:
            verdicts = self._shares.judge(lag)
        else:
            evidence = self.evidence[lag.group.name]
            lag, verdicts = evidence.lag, judge_partitions(evidence, self.limits, is_watcher)
            words = zip(evidence.timeline.places, verdicts, strict=True)
            evidence.slow = {place for place, verdict in words if verdict.is_slow}
        verdicts, left_s = self._floored(lag, verdicts, is_batch_job)
        if lag.group.kind == SHARE:
            return _judged_share(lag, verdicts)
        verdicts = with_hot_share(lag, verdicts) if evidence.standstills else verdicts
        whole = _summed_up(lag, verdicts)
        if lag.held_back:
            whole = _with_held_back(whole, lag.partitions)
            pairs = zip(verdicts, lag.partitions, strict=True)
            verdicts = tuple(_with_held_back(verdict, (entry,)) for verdict, entry in pairs)
        is_growing = bool(lag.total) and any(lag_growths(evidence.samples))
        return JudgedGroup(lag, whole, verdicts, was_reset=bool(evidence.resets), grace_s=left_s, is_growing=is_growing)

    def _floored(
        self, lag: GroupLag, verdicts: tuple[LagVerdict, ...], is_batch_job: bool
    ) -> tuple[tuple[LagVerdict, ...], float]:
        """Return the verdicts under the group's allowed delay, and the group's grace. Opens and ends problems."""
        name, left_s = lag.group.name, 0.0
        problems, allowed_s = self._problems.pop(name, {}), self.allowed_delays.get(name)
        if not allowed_s and (problems or any(map(concerns_floor, verdicts))):
            state = self._state_of(lag, verdicts)
            if not (left_s := grace_s(verdicts, state, problems)):
                floored, self._problems[name] = with_floor(lag, verdicts, state, problems)
                verdicts = verdicts if is_batch_job else floored
        if is_batch_job and not lag.group.members:
            verdicts = tuple(map(_between_runs, verdicts))
        if allowed_s:
            pairs = zip(verdicts, lag.partitions, strict=True)
            verdicts = tuple(with_declared_delay(verdict, entry, allowed_s, self.now_ms) for verdict, entry in pairs)
        return verdicts, left_s

    def _state_of(self, lag: GroupLag, verdicts: Sequence[LagVerdict]) -> GroupState:
        is_written = any(verdict.produce_rate for verdict in verdicts)
        if lag.group.kind == SHARE:
            return GroupState(self.now_ms, bool(lag.group.members), is_written)
        evidence = self.evidence[lag.group.name]
        is_written = is_written or evidence.has_grown or evidence.is_written or evidence.has_quit
        offsets = {(*place, reset.offset) for place, reset in evidence.resets.items()}
        resets = {entry[:2] for entry in lag.partitions if entry[:3] in offsets}
        age_s = evidence.samples[-1].at_s - evidence.began_s
        has_left = evidence.had_members and not evidence.is_running
        return GroupState(self.now_ms, evidence.is_running, is_written, evidence.is_new, age_s, resets, has_left)


def _between_runs(verdict: LagVerdict) -> LagVerdict:
    if verdict.word != "stopped" and verdict.is_confirmed:
        return verdict
    reason = "the records wait for the group's next run"
    return LagVerdict(
        "ok", reason, verdict.commit_rate, verdict.produce_rate, still_s=verdict.still_s, progress="between-runs"
    )


def _summed_up(group: GroupLag, verdicts: Sequence[LagVerdict]) -> LagVerdict:
    names = (f"{entry.topic}:{entry.partition}" for entry in group.partitions)
    return judge_group(zip(names, verdicts, strict=True), [entry.lag for entry in group.partitions])


def _judged_share(group: GroupLag, verdicts: tuple[LagVerdict, ...]) -> JudgedGroup:
    if not verdicts:
        reason = "the group has no start offset in a topic that this user may describe"
        return JudgedGroup(group, LagVerdict(None, reason), ())
    return JudgedGroup(group, _summed_up(group, verdicts), verdicts)


def _judged_unready(group: GroupLag) -> JudgedGroup:
    """Return the verdict 'not-ready' for a streams group without tasks, whatever its lag."""
    details = "; ".join(status.detail for status in group.statuses) or "the coordinator refuses the topology's topics"
    verdict = LagVerdict("not-ready", f"no tasks are assigned: {details}")
    partitions = tuple(verdict._replace(never=bool(entry.lag)) for entry in group.partitions)
    return JudgedGroup(group, verdict._replace(never=bool(group.total)), partitions)


def _with_held_back(verdict: LagVerdict, partitions: Iterable[PartitionLag]) -> LagVerdict:
    """Return the verdict with a reason that names the open transaction that holds records back."""
    held = [entry for entry in partitions if entry.held_back]
    if not held or verdict.word == "blocked":
        return verdict
    count = sum(entry.held_back for entry in held)
    named = sorted({str(entry.waits_for) for entry in held if entry.waits_for is not None}) or ["a transaction"]
    more = f" and {len(named) - 1} more" if len(named) > 1 else ""
    records = "1 newer record" if count == 1 else f"{count:,} newer records"
    return verdict._replace(reason=f"{verdict.reason}; {records} cannot be read before the end of {named[0]}{more}")
