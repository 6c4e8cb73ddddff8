"""Finds the groups in whose name a consumer commits without being a member."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.groups.commit_pattern import CommitPattern, patience_for, pattern_of, recent_logs
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition
from logctl.common.errors import LogctlError

_TIMEOUT_S: Final = 5.0

_Reset = tuple[str, str, int, int]
"""The group, topic, partition and offset of a commit that logctl made for an operator."""


def still_committing(session: Session, groups: Collection[str]) -> dict[str, CommitPattern]:
    """Return those of the groups without members whose consumer is known to be running."""
    deadline = session.deadline.at_most(min(_TIMEOUT_S, session.deadline.left_s / 2))
    logs = recent_logs(session.cluster, dict.fromkeys(groups, frozenset()), deadline) if groups else {}
    logs = {group: log for group, log in logs.items() if pattern_of(log).is_self_assigned}
    resets = _journalled_resets(session) if logs else Counter()
    patterns = {group: pattern_of(_without(resets, group, log)) for group, log in logs.items()}
    return {
        group: pattern
        for group, pattern in patterns.items()
        if pattern.is_self_assigned and now_ms() - pattern.active_ms < patience_for(pattern.interval_s or 0.0) * 1000
    }


def _journalled_resets(session: Session) -> Counter[_Reset]:
    from logctl.admin.journal.cluster_plans import cluster_plans

    try:
        records = cluster_plans(session.cluster, whole=True)
    except LogctlError:
        return Counter()
    return Counter(
        (step["arguments"]["group"], topic, partition, offset)
        for record in records
        for step in record.document["steps"]
        if step["action"] == "group.set_offsets"
        for topic, partition, offset in step["arguments"]["offsets"]
    )


def _without(resets: Counter[_Reset], group: str, log: GroupLog) -> GroupLog:
    """Return the log without one commit for each reset. In the offsets topic, a reset looks like any other commit."""
    kept: dict[TopicPartition, list[LoggedCommit]] = {}
    for place, commits in log.commits.items():
        for commit in commits:
            if resets[reset := (group, *place, commit.offset)]:
                resets[reset] -= 1
            else:
                kept.setdefault(place, []).append(commit)
    return log._replace(commits=kept)
