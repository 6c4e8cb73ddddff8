"""Finds the groups in whose name a consumer commits without being a member."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from logctl.admin.contexts.session import Session
from logctl.admin.groups.lag.probes import ClusterProbes
from logctl.admin.groups.lag.verdict import patience_for
from logctl.client.deadline import now_ms

if TYPE_CHECKING:
    from logctl.admin.groups.commit_times import RecentCommits


def still_committing(session: Session, groups: Collection[str]) -> dict[str, RecentCommits]:
    """Return those of the groups whose consumer is known to be running, with their recent commits."""
    commits = ClusterProbes(session.cluster, session.deadline).recent_commits(groups) if groups else {}
    return {
        group: recent
        for group, recent in commits.items()
        if recent.is_self_assigned and now_ms() - recent.silent_since_ms < patience_for(recent.interval_s or 0.0) * 1000
    }
