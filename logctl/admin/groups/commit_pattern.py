"""When and how often a group commits, from its records in the offsets topic."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import pairwise
from statistics import median_low
from typing import Final, NamedTuple

from logctl.admin.timeline.group_log import GroupLog
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster

PAST_S: Final = 1200
"""How much of a group's past is read."""
_RECENT_BYTES: Final = 256 << 10

PATIENCE_S: Final = 90.0
"""Longer than the usual intervals: Connect sinks commit every 60 s, and transactions time out after 60 s."""
MAX_PATIENCE_S: Final = 1200.0

_COMMITS_KEPT: Final = 9
_COMMITS_NEEDED: Final = 3


class CommitPattern(NamedTuple):
    active_ms: int
    """The time of the group's last commit or change of members; 0 if the log has no such record."""
    interval_s: float | None
    is_self_assigned: bool
    """The group has kept committing since its members last changed. In a group that has had members, rare commits
    without a member are resets."""


def pattern_of(log: GroupLog) -> CommitPattern:
    """Sum up the newest part of a log that has no gap. The interval is that of the busiest partition: members commit
    at different moments, and some clients commit only the offsets that have changed."""
    from_ms = log.spans[-1][0] if log.spans else 0
    active_ms = changed_ms = log.changes[-1].at_ms if log.changes else 0
    intervals_ms, is_self_assigned = [], False
    for logged in filter(None, log.commits.values()):
        active_ms = max(active_ms, logged[-1].at_ms)
        recent = [commit for commit in logged[-_COMMITS_KEPT:] if commit.at_ms >= from_ms]
        if len(recent) >= _COMMITS_NEEDED:
            intervals_ms.append(max(0, median_low(later.at_ms - earlier.at_ms for earlier, later in pairwise(recent))))
            latest = recent[-_COMMITS_NEEDED:]
            is_forward = all(earlier.offset <= later.offset for earlier, later in pairwise(latest))
            is_frequent = not log.changes or latest[-1].at_ms - latest[0].at_ms <= 2 * PATIENCE_S * 1000
            is_self_assigned |= is_forward and is_frequent and latest[0].at_ms > changed_ms
    return CommitPattern(active_ms, min(intervals_ms) / 1000 if intervals_ms else None, is_self_assigned)


def shows_interval(log: GroupLog) -> bool:
    """Return whether a partition has enough commits for an interval."""
    return any(len(commits) >= _COMMITS_NEEDED for commits in log.commits.values())


def patience_for(interval_s: float) -> float:
    """Return how long a position may stand still in a group that commits at this interval. One commit may fail."""
    return min(MAX_PATIENCE_S, max(PATIENCE_S, 2.5 * interval_s))


def recent_logs(cluster: Cluster, members: Mapping[str, frozenset[str]], deadline: Deadline) -> dict[str, GroupLog]:
    """Return the newest records of the groups that can be read. `members`: the member ids of each group."""
    from logctl.admin.timeline.offsets_topic import read_group_logs

    logs = read_group_logs(cluster, members, [now_ms() - PAST_S * 1000], deadline, _RECENT_BYTES)
    return {name: log for name, log in logs.items() if log.reaches_present}
