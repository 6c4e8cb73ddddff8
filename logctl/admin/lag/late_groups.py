"""Chooses the groups whose past is read, and reads what their samples do not show.

A past is read when a group is first late, and for each late sample that follows a long step. Members come and go
between samples, and a reset looks like a commit in a sample. So a watcher reads the past again before it reports a new
fault, a changed fault or the end of a fault, and at growing intervals while a fault lasts. A group that keeps up causes
no further read.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.admin.groups.commit_pattern import PAST_S, PATIENCE_S
from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.lag.judge import LagLimits, judge_partitions
from logctl.admin.lag.past import LONG_STEP_S, add_commits, add_past
from logctl.admin.lag.probes import ClusterProbes
from logctl.admin.lag.spans import has_waited

_NEW_S: Final = 25.0
_RETRY_S: Final = 60.0
_LONGEST_PAUSE_S: Final = 300.0
_FAULTS: Final = ("stalled", "stopped", "behind", "falling-behind", "rewinding", "expired")

_Faults = frozenset[tuple[str | None, str | None, bool]]


class _CheckedFaults(NamedTuple):
    """A group's faults after the last read of its past, and since when the group has had these faults."""

    faults: _Faults
    since_s: float


class PastReader:
    """`retries_s`: when to read again the commits of the groups whose read has failed."""

    def __init__(self, limits: LagLimits) -> None:
        self._limits = limits
        self._checked: dict[str, _CheckedFaults] = {}
        self.retries_s: dict[str, float] = {}
        self._with_commits: set[str] = set()

    def complete(self, groups: Mapping[str, LagEvidence], probes: ClusterProbes, at_s: float) -> None:
        """Add the newest commits of lagging groups, the past of late groups, and the faults of the cluster."""
        self.retries_s = {name: retry_s for name, retry_s in self.retries_s.items() if retry_s > at_s}
        self._with_commits &= groups.keys()
        lagging = {name for name in groups.keys() - self.retries_s if _lacks_past(groups[name])}
        late = {name for name in groups.keys() - self.retries_s if _is_late(groups[name])}
        self._checked = {name: self._checked[name] for name in self._checked.keys() & groups.keys()}
        late |= {name for name in groups.keys() - self.retries_s - late if self._is_due(name, groups[name])}
        prompt = lagging - late - self._with_commits
        logs, pasts = probes.pasts([groups[name].lag for name in prompt], [groups[name].lag for name in late])
        for name, log in logs.items():
            add_commits(groups[name], log)
        for name, past in pasts.items():
            add_past(groups[name], past)
            if groups[name].watched_s < groups[name].logged_s:  # a command with one sample judges only once
                self._note_faults(name, groups[name])
        self._with_commits |= logs.keys()
        self.retries_s |= dict.fromkeys((prompt | late) - logs.keys() - pasts.keys(), at_s + _RETRY_S)
        standing = {name for name, evidence in groups.items() if _may_wait_for_cluster(evidence)}
        outages = probes.outages(standing) if standing else {}
        for name, evidence in groups.items():
            evidence.outage = outages.get(name)

    def _is_due(self, name: str, evidence: LagEvidence) -> bool:
        """Return whether a group's faults must be checked against its past."""
        checked, now_s = self._checked.get(name), evidence.samples[-1].at_s
        if evidence.replaced_s > evidence.logged_s:
            return True
        if checked is None:
            return (
                evidence.watched_s < now_s
                and _has_old_records(evidence)
                and _is_active(evidence)
                and bool(self._faults(evidence))
            )
        if self._faults(evidence) != checked.faults:
            return True
        pause_s = min(_LONGEST_PAUSE_S, max(_NEW_S, (now_s - checked.since_s) / 4))
        return now_s - evidence.logged_s >= pause_s

    def _note_faults(self, name: str, evidence: LagEvidence) -> None:
        before, faults = self._checked.pop(name, None), self._faults(evidence)
        if faults:
            is_same = before is not None and before.faults == faults
            self._checked[name] = before if before and is_same else _CheckedFaults(faults, evidence.samples[-1].at_s)

    def _faults(self, evidence: LagEvidence) -> _Faults:
        verdicts = judge_partitions(evidence, self._limits, is_watcher=True)
        return frozenset((one.word, one.progress, one.blames_record) for one in verdicts if one.word in _FAULTS)


def _lacks_past(evidence: LagEvidence) -> bool:
    return not evidence.has_past and any(row.may_lag for row in evidence.lag.partitions)


def _is_late(evidence: LagEvidence) -> bool:
    """Return whether the group has unread records that are not new, and its samples show less than its past: they are
    far apart, or cover a shorter time."""
    now_s = evidence.samples[-1].at_s
    is_sparse = now_s - evidence.samples[-2:][0].at_s > LONG_STEP_S and evidence.logged_s < now_s
    is_short = not evidence.has_past and now_s - evidence.watched_s < PAST_S
    return (is_short or (is_sparse and _is_active(evidence))) and _has_old_records(evidence)


def _has_old_records(evidence: LagEvidence) -> bool:
    step_s = evidence.samples[-1].at_s - evidence.samples[-2:][0].at_s  # estimated ages are only this exact
    exact_ms, estimated_ms = (evidence.now_ms - age_s * 1000 for age_s in (_NEW_S, max(_NEW_S, 2 * step_s)))
    rows = (row for row in evidence.lag.partitions if row.may_lag)
    return any(has_waited(row, estimated_ms if row.is_age_estimated else exact_ms) or not row.member for row in rows)


def _is_active(evidence: LagEvidence) -> bool:
    """Return whether the group has members or its topics get records. Other groups are retired, and often many."""
    return bool(evidence.lag.group.members) or evidence.is_written


def _may_wait_for_cluster(evidence: LagEvidence) -> bool:
    """Return whether a running group has lately ceased to commit, which a fault of the cluster would explain."""
    now_s = evidence.samples[-1].at_s
    is_running = evidence.lag.group.members or now_s - evidence.committed_s < PAST_S
    since_s = min((standstill.suspected_s for standstill in evidence.standstills.values()), default=now_s)
    is_recent = now_s - max(since_s, evidence.watched_s) < PATIENCE_S
    return bool(evidence.outage or (is_running and is_recent and now_s - since_s >= _NEW_S))
