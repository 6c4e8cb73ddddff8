"""Distinguishes a cause that has ended from a cause that a round could not see."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from logctl.admin.health.causes.brokers import down_brokers
from logctl.admin.health.causes.evidence import GROUPS, Evidence
from logctl.admin.health.causes.incidents import Incident
from logctl.admin.health.causes.model import is_unchecked
from logctl.admin.health.causes.recovery import measure_recovery
from logctl.admin.health.notifications.problems import Problem
from logctl.client.admin.groups import may_describe
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError


def gaps_of(evidence: Evidence) -> list[str]:
    """Return the checks, the data and the brokers that the round could not read, apart from groups."""
    checks = {finding.check for finding in evidence.findings if finding.obstacle is not None}
    brokers = {f"broker {broker}" for broker in down_brokers(evidence.view) | evidence.view.silent.keys()}
    return sorted(checks | brokers | (evidence.unread.keys() - {GROUPS}))


def has_recovered(evidence: Evidence, gaps: Sequence[str], deleted: Collection[str], problem: Problem) -> bool | None:
    """Return whether a cause that is not reported has ended, or None if the round could not check the cause.
    A gap that existed while the cause was reported does not hide that cause. `deleted`: groups."""
    cause = problem.cause
    if (group := _group_of(problem)) is not None:
        if group not in evidence.checked_groups and group not in deleted:
            return None
        evidence = evidence._replace(unread={})
    elif cause["kind"] != "broker-down" and (
        set(gaps) - set(problem.gaps) or (is_unchecked(cause) and _is_late(evidence))
    ):
        return None
    recovery = measure_recovery(evidence, Incident(cause["name"], cause, problem.seen_ms, gone_ms=problem.gone_ms))
    return None if recovery is None else recovery.is_complete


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


def _group_of(problem: Problem) -> str | None:
    return problem.cause["subject"].partition(" ")[2] if problem.cause["kind"].startswith("group-") else None


def _is_late(evidence: Evidence) -> bool:
    return any(not isinstance(error, AccessDenied) for error in evidence.unread.values())


def _lacks_coordinator(evidence: Evidence) -> bool:
    return any(finding.serious and finding.check == "group-coordinators" for finding in evidence.findings)
