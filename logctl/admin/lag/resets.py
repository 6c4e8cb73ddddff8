"""Tells an operator's reset from a consumer's commit. A reset is neither progress nor a habit.

A coordinator accepts a reset only while the group has no members. So a commit at such a time is a reset, unless the
group's consumers commit without joining.
"""

from __future__ import annotations

from collections.abc import Collection

from logctl.admin.groups.commit_pattern import pattern_of
from logctl.admin.lag.evidence import LagEvidence, OffsetReset
from logctl.admin.lag.trend import HISTORY_S, latest_until
from logctl.admin.timeline.group_log import GroupLog


def reset_times_ms(log: GroupLog) -> set[int]:
    """Return the times of the logged commits that are resets."""
    untils_ms: list[float] = [change.at_ms for change in log.changes[1:]]
    if log.changes and not log.changes[-1].members and not pattern_of(log).is_self_assigned:
        untils_ms.append(float("inf"))
    empty = [(one.at_ms, until_ms) for one, until_ms in zip(log.changes, untils_ms, strict=False) if not one.members]
    if not empty:
        return set()
    times_ms = {commit.at_ms for commits in log.commits.values() for commit in commits}
    return {at_ms for at_ms in times_ms if any(from_ms < at_ms < until_ms for from_ms, until_ms in empty)}


def ends_with_reset(log: GroupLog) -> bool:
    """Return whether a partition still has the offset that a reset gave."""
    resets_ms = reset_times_ms(log)
    return any(
        commit.at_ms in resets_ms and commit.offset == commits[-1].offset
        for commits in log.commits.values()
        for commit in commits
    )


def without_resets(log: GroupLog, resets_ms: Collection[int]) -> GroupLog:
    """Return the log with only the commits of the group's consumers."""
    if not resets_ms:
        return log
    own = {place: [one for one in commits if one.at_ms not in resets_ms] for place, commits in log.commits.items()}
    return log._replace(commits=own)


def add_resets(evidence: LagEvidence, log: GroupLog, resets_ms: Collection[int]) -> None:
    """Add each partition's last reset, unless an earlier read of the log has found that reset."""
    for column, place in enumerate(evidence.timeline.places if resets_ms else ()):
        resets = [commit for commit in log.commits.get(place, ()) if commit.at_ms in resets_ms]
        if resets and (at_s := evidence.time_s(resets[-1].at_ms)) > evidence.logged_s:
            evidence.reset_s = max(evidence.reset_s, at_s)
            before, offset = latest_until(evidence.samples, at_s), resets[-1].offset
            later = (commit.offset for commit in log.commits[place] if commit.at_ms > resets[-1].at_ms)
            end = before.ends[column] if before.at_s <= at_s else next(later, offset)
            evidence.resets[place] = OffsetReset(at_s, offset, max(0, end - offset))
    settle_resets(evidence)


def settle_resets(evidence: LagEvidence) -> None:
    """Forget each reset after which the consumer has committed, and has also reduced the lag that the reset left or
    has had the time to fall behind again."""
    rows = dict(zip(evidence.timeline.places, evidence.lag.partitions, strict=True)) if evidence.resets else {}
    for place, reset in list(evidence.resets.items()):
        entry = rows.get(place)
        if entry is None or entry.committed is None:
            del evidence.resets[place]
            continue
        has_gained = entry.lag is not None and entry.lag < max(1, reset.lag)
        is_old = evidence.samples[-1].at_s - reset.at_s >= HISTORY_S
        if entry.committed != reset.offset and (has_gained or is_old):
            del evidence.resets[place]
