"""What the commit log shows of a group's work before a fault that no longer grows."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection, Sequence
from itertools import pairwise
from operator import attrgetter
from statistics import median_low
from typing import TYPE_CHECKING, Final

from logctl.admin.groups.lag_figures import GroupLag
from logctl.admin.timeline.group_log import LoggedCommit

if TYPE_CHECKING:
    from logctl.admin.lag.past import GroupPast

_STAYED_MS: Final = 60_000
"""A job leaves when it has read its backlog. A service stays for longer than this time."""


def first_delays_s(
    past: GroupPast, moves: Sequence[Sequence[LoggedCommit]], lag: GroupLag, resets_ms: Collection[int]
) -> dict[str, float]:
    """Return for each topic how late the group read at most, where its known past begins. The record at an earlier
    end arrived after that end's time, so a pause or a burst of writes can only raise the figure.
    `moves`: the first commit of each position, in the order of the group's partitions."""
    delays_s = defaultdict[str, list[float]](list)
    for entry, own in zip(lag.partitions, moves, strict=True):
        if len(own) < 2:
            continue
        bounds_ms = []
        for at_ms, end in zip(past.times_ms, past.ends.get(entry[:2], ()), strict=False):
            index = bisect_right(own, end, key=attrgetter("offset"))
            reads = own[max(1, index) : max(1, index) + 1]  # a group's first commit may skip records
            bounds_ms += [read.at_ms - at_ms for read in reads if at_ms < read.at_ms and read.at_ms not in resets_ms]
            if index or at_ms >= own[0].at_ms:
                break
        if bounds_ms:
            delays_s[entry.topic].append(min(bounds_ms) / 1000)
    return {topic: median_low(own) for topic, own in delays_s.items()}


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
