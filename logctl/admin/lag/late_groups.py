"""Chooses the groups whose past is read, and reads what their samples do not show. Each past is read once."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.admin.groups.commit_pattern import PAST_S, PATIENCE_S
from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.lag.past import add_commits, add_past
from logctl.admin.lag.probes import ClusterProbes
from logctl.admin.lag.spans import has_waited

_NEW_S: Final = 25.0
_RETRY_S: Final = 60.0


class PastReader:
    """`retries_s`: when to read again the commits of the groups whose read has failed."""

    def __init__(self) -> None:
        self.retries_s: dict[str, float] = {}
        self._with_commits: set[str] = set()

    def complete(self, groups: Mapping[str, LagEvidence], probes: ClusterProbes, at_s: float) -> None:
        """Add the newest commits of lagging groups, the past of late groups, and the faults of the cluster."""
        self.retries_s = {name: retry_s for name, retry_s in self.retries_s.items() if retry_s > at_s}
        self._with_commits &= groups.keys()
        lagging = {name for name in groups.keys() - self.retries_s if _lacks_past(groups[name])}
        late = {name for name in lagging if _is_late(groups[name])}
        prompt = lagging - late - self._with_commits
        logs, pasts = probes.pasts([groups[name].lag for name in prompt], [groups[name].lag for name in late])
        for name, log in logs.items():
            add_commits(groups[name], log)
        for name, past in pasts.items():
            add_past(groups[name], past)
        self._with_commits |= logs.keys()
        self.retries_s |= dict.fromkeys((prompt | late) - logs.keys() - pasts.keys(), at_s + _RETRY_S)
        standing = {name for name, evidence in groups.items() if _may_wait_for_cluster(evidence)}
        outages = probes.outages(standing) if standing else {}
        for name, evidence in groups.items():
            evidence.outage = outages.get(name)


def _lacks_past(evidence: LagEvidence) -> bool:
    return not evidence.has_past and any(row.may_lag for row in evidence.lag.partitions)


def _is_late(evidence: LagEvidence) -> bool:
    """Return whether the group has unread records that are not new, and its samples cover less than its past."""
    step_s = evidence.samples[-1].at_s - evidence.samples[-2:][0].at_s  # estimated ages are only this exact
    old_ms = evidence.now_ms - max(_NEW_S, 2 * step_s) * 1000
    return evidence.samples[-1].at_s - evidence.watched_s < PAST_S and any(
        has_waited(row, old_ms) or not row.member for row in evidence.lag.partitions if row.may_lag
    )


def _may_wait_for_cluster(evidence: LagEvidence) -> bool:
    """Return whether a running group has lately ceased to commit, which a fault of the cluster would explain."""
    now_s = evidence.samples[-1].at_s
    is_running = evidence.lag.group.members or now_s - evidence.committed_s < PAST_S
    since_s = min((standstill.suspected_s for standstill in evidence.standstills.values()), default=now_s)
    is_recent = now_s - max(since_s, evidence.watched_s) < PATIENCE_S
    return bool(evidence.outage or (is_running and is_recent and now_s - since_s >= _NEW_S))
