"""Finds the groups in whose name a consumer commits without being a member."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from logctl.admin.contexts.session import Session
from logctl.admin.groups.lag.probes import ClusterProbes
from logctl.admin.groups.lag.verdict import patience_for
from logctl.client.deadline import now_ms
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.groups.commit_times import RecentCommits


def still_committing(session: Session, groups: Collection[str]) -> dict[str, RecentCommits]:
    """Return those of the groups whose consumer is known to be running, with their recent commits."""
    commits = ClusterProbes(session.cluster, session.deadline).recent_commits(groups) if groups else {}
    if suspected := [group for group, recent in commits.items() if recent.is_self_assigned]:
        commits = commits | _without_own_resets(session, suspected)
    return {
        group: recent
        for group, recent in commits.items()
        if recent.is_self_assigned and now_ms() - recent.silent_since_ms < patience_for(recent.interval_s or 0.0) * 1000
    }


def _without_own_resets(session: Session, groups: Collection[str]) -> dict[str, RecentCommits]:
    """Return the commits of the groups that the journal has resets of, without those resets. In the offsets topic, a
    reset looks like a consumer's commit."""
    from logctl.admin.changes.history import read_history
    from logctl.admin.changes.journal import Journal
    from logctl.admin.groups.commit_times import OffsetReset, recent_commits

    try:
        records = read_history(Journal()).records
    except LogctlError:
        return {}
    resets = [
        OffsetReset(step["arguments"]["group"], *entry)
        for record in records
        if record.cluster_id == session.cluster.cluster_id
        for step in record.document["steps"]
        if step["action"] == "group.set_offsets" and step["arguments"]["group"] in groups
        for entry in step["arguments"]["offsets"]
    ]
    return (
        recent_commits(session.cluster, {reset.group for reset in resets}, session.deadline, resets) if resets else {}
    )
