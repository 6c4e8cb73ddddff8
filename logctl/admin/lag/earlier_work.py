"""Whether the commit log shows a service that has ended, although its topics have since gone quiet."""

from __future__ import annotations

from bisect import bisect_right
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from logctl.admin.groups.lag_figures import GroupLag

if TYPE_CHECKING:
    from logctl.admin.lag.past import GroupPast

_STAYED_MS: Final = 60_000
"""A job leaves when it has read its backlog. A service stays for longer than this time."""


def has_quit(past: GroupPast, lag: GroupLag) -> bool:
    """Return whether a group ran like a service within the past, and got records after its last member left."""
    log = past.log
    if lag.group.members or not log.changes or log.changes[-1].members or not any(log.commits.values()):
        return False
    left_ms = log.changes[-1].at_ms
    committed_ms = max(commits[-1].at_ms for commits in log.commits.values() if commits)
    later = bisect_right(past.times_ms, left_ms)
    has_new_records = any(
        (entry.oldest_ms or 0) > committed_ms
        or any(end < (entry.end or 0) for end in past.ends.get(entry[:2], ())[later:][:1])
        for entry in lag.partitions
        if entry.lag
    )
    return has_new_records and _ran_like_a_service(past, left_ms)


def _ran_like_a_service(past: GroupPast, left_ms: int) -> bool:
    """Return whether the group stayed after it had caught up, or began together with its topics. A group that has
    started twice within the past may have a schedule."""
    log = past.log
    starts_ms = [two.at_ms for one, two in pairwise(log.changes) if two.members and not one.members]
    first_commit_ms = min(commits[0].at_ms for commits in log.commits.values() if commits)
    is_new = bool(log.changes[0].members) and log.changes[0].at_ms <= first_commit_ms
    if len(starts_ms) + is_new > 1:
        return False
    start_ms = log.changes[0].at_ms if is_new else max(starts_ms, default=0)
    first = bisect_right(past.times_ms, start_ms)
    if is_new and first and not any(ends[first - 1] for ends in past.ends.values()):
        return True
    if first == len(past.times_ms) or past.times_ms[first] > left_ms - _STAYED_MS:
        return False
    stayed = ((log.commits_around(place, left_ms - _STAYED_MS), ends[first]) for place, ends in past.ends.items())
    return all(before.offset >= end if before else after is None for (before, after), end in stayed)
