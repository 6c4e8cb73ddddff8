"""Distinguishes a cause that has ended from a cause that a round could not see.

The floor of lag keeps a group's cause until the group has caught up. The problem ends when the group then keeps up
through its consumer's own work, or when the group is gone. No problem ends in a round in which the lag grows, unless
the group's delay is declared.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING

from logctl.admin.groups.commit_pattern import PATIENCE_S, recent_logs
from logctl.admin.health.causes.brokers import down_brokers
from logctl.admin.health.causes.evidence import GROUPS, Evidence
from logctl.admin.health.causes.incidents import Incident
from logctl.admin.health.causes.model import is_unchecked
from logctl.admin.health.causes.recovery import measure_recovery
from logctl.admin.health.notifications.problems import LAG_KINDS, Problem
from logctl.admin.lag.resets import ends_with_reset
from logctl.client.admin.groups import may_describe
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError

if TYPE_CHECKING:
    from logctl.admin.groups.lag_figures import PartitionLag
    from logctl.admin.lag.verdict import LagVerdict


def gaps_of(evidence: Evidence) -> list[str]:
    """Return the checks, the data and the brokers that the round could not read, apart from groups."""
    checks = {finding.check for finding in evidence.findings if finding.obstacle is not None}
    brokers = {f"broker {broker}" for broker in down_brokers(evidence.view) | evidence.view.silent.keys()}
    return sorted(checks | brokers | (evidence.unread.keys() - {GROUPS}))


def has_recovered(evidence: Evidence, gaps: Sequence[str], deleted: Collection[str], problem: Problem) -> bool | None:
    """Return whether a cause that is not reported has ended, or None if the round gives no sign of an end.
    A gap that existed while the cause was reported does not hide that cause. `deleted`: groups."""
    cause = problem.cause
    if (group := _group_of(problem)) is not None:
        if group in deleted:
            return True
        if group not in evidence.checked_groups:
            return None
        return _has_caught_up(evidence, group) if cause["kind"] in LAG_KINDS else True
    if cause["kind"] != "broker-down" and (
        set(gaps) - set(problem.gaps) or (is_unchecked(cause) and _is_late(evidence))
    ):
        return None
    recovery = measure_recovery(evidence, Incident(cause["name"], cause, problem.seen_ms, gone_ms=problem.gone_ms))
    return None if recovery is None else recovery.is_complete


def _has_caught_up(evidence: Evidence, group: str) -> bool | None:
    """Return True if the consumer keeps up, False while the next rounds must show that, and otherwise None."""
    if group in evidence.reset_groups:
        return None
    partitions = [pair for backlog in evidence.backlogs if backlog.group == group for pair in backlog.partitions]
    if doubtful := [(entry, verdict) for entry, verdict in partitions if not _is_explained(verdict)]:
        return False if all(_is_new(entry, verdict, evidence.now_ms) for entry, verdict in doubtful) else None
    is_declared = any(verdict.progress == "delayed" and not verdict.waited_s for _, verdict in partitions)
    return is_declared or group not in evidence.growing_groups


def _is_explained(verdict: LagVerdict) -> bool:
    """Return whether the partition is in time, or is no longer the consumer's work."""
    is_in_time = verdict.word == "ok" and verdict.progress not in ("catching-up", "waiting")
    return is_in_time or verdict.word == "unsubscribed"


def _is_new(entry: PartitionLag, verdict: LagVerdict, now_ms: int) -> bool:
    may_keep_up = verdict.word in ("ok", None) and verdict.progress != "lag-growing"
    return may_keep_up and now_ms - (entry.oldest_ms or 0) < PATIENCE_S * 1000


def deleted_groups(cluster: Cluster, evidence: Evidence, problems: Iterable[Problem], deadline: Deadline) -> set[str]:
    """Return the problems' groups that no longer exist. Brokers also omit a group that the user may not describe."""
    groups = {group for problem in problems if (group := _group_of(problem)) is not None}
    missing = groups - evidence.listed_groups
    if not missing or not evidence.has_groups or _is_late(evidence) or _lacks_coordinator(evidence):
        return set()
    try:
        rights = may_describe(cluster, {broker: sorted(missing) for broker in [*evidence.view.brokers][:1]}, deadline)
    except LogctlError:
        return set()
    return {group for group in missing if rights.get(group)}


def with_earlier_resets(
    cluster: Cluster, evidence: Evidence, problems: Iterable[Problem], deadline: Deadline
) -> Evidence:
    """Add the resets of the groups whose problems only an earlier process saw. A reset may have left such a group
    without lag, and then no round reads the group's commits."""
    names = {_group_of(problem) for problem in problems if problem.is_restored and problem.cause["kind"] in LAG_KINDS}
    idle = (lag.group for lag in evidence.described_groups if lag.group.name in names and not lag.total)
    members = {group.name: frozenset(member.member_id for member in group.members) for group in idle}
    try:
        logs = recent_logs(cluster, members, deadline) if members else {}
    except LogctlError:
        return evidence
    reset = {name for name, log in logs.items() if ends_with_reset(log)}
    return evidence._replace(reset_groups=evidence.reset_groups | reset)


def _group_of(problem: Problem) -> str | None:
    return problem.cause["subject"].partition(" ")[2] if problem.cause["kind"].startswith("group-") else None


def _is_late(evidence: Evidence) -> bool:
    return any(not isinstance(error, AccessDenied) for error in evidence.unread.values())


def _lacks_coordinator(evidence: Evidence) -> bool:
    return any(finding.serious and finding.check == "group-coordinators" for finding in evidence.findings)
