"""Chooses how much of a late group's past is read, by the group's own facts.

The last `SHORT_S` are read first. They suffice if the members have not changed, and the group is one of these:

    idle      has no member and no commit, and its topics have had no record for the whole past
    on time   has only unread records that its commit interval explains
    trailing  reads steadily written partitions without a pause or a gain, but later than any usual delay
    standing  repeats the offsets that it also committed at the beginning of the whole past

Any other group gets the whole past of `PAST_S`, in which earlier pauses and slow trends show.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Final

from logctl.admin.groups.commit_pattern import PAST_S, pattern_of
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.habits import MAX_USUAL_DELAY_S
from logctl.admin.lag.past import GroupPast
from logctl.admin.lag.trend import SLACK_S
from logctl.admin.timeline.group_log import GroupLog
from logctl.admin.timeline.timeline import UNKNOWN
from logctl.client.positions import TopicPartition

SHORT_S: Final = 200
"""Holds three commits of a Connect sink, and twice the time of a trend."""
SHORT_AGES_S: Final = (PAST_S, 180, 150, 120, 80, 60, 30, 10)
AGES_S: Final = (PAST_S, 980, 780, 620, 500, 400, 330, 270, 220, 180, 150, 120, 100, 80, 60, 45, 30, 20, 10)
"""How long ago the earlier ends are searched."""

EarlierEnds = Mapping[TopicPartition, Mapping[int, int]]
"""The end offsets of each partition, by their ages in seconds."""


def short_past(
    lag: GroupLag, log: GroupLog, ends: EarlierEnds, now_ms: int, doubts_idle: bool = False
) -> GroupPast | None:
    """Return the past of an idle, on-time or trailing group from the log of the short span; None for other groups.
    `doubts_idle`: a group that seems idle may be a dead consumer of records with old timestamps."""
    if not _is_calm(log, now_ms):
        return None
    rows = [row for row in lag.partitions if row.end is not None]
    if not (lag.group.members or log.commits):
        is_idle = all(row.end in (row.start, ends[row[:2]][PAST_S]) for row in rows)
        return past_of(lag, log, ends, now_ms, SHORT_S, [PAST_S]) if is_idle and not doubts_idle else None
    new_ms = now_ms - (1.2 * (pattern_of(log).interval_s or 0.0) + SLACK_S) * 1000
    late = (row for row in rows if row.may_lag and has_waited(row, new_ms))
    if all(_is_trailing(row, log, ends[row[:2]], now_ms) for row in late):
        return past_of(lag, log, ends, now_ms, SHORT_S, SHORT_AGES_S[1:])
    return None


def is_standing(lag: GroupLag, log: GroupLog, now_ms: int, since_ms: int) -> bool:
    """Return whether the log has only the present offsets, and each lagging partition has several commits, the first
    up to `since_ms`, and an unread record that is older than the whole past."""

    def stands(row: PartitionLag) -> bool:
        commits = log.commits.get(row[:2], ())
        if row.is_unmeasured or any(commit.offset != row.committed for commit in commits):
            return False
        is_old = (row.oldest_ms or now_ms) < now_ms - PAST_S * 1000
        return not row.lag or (is_old and len(commits) > 2 and commits[0].at_ms <= since_ms)

    return bool(lag.total) and _is_calm(log, now_ms) and all(map(stands, lag.partitions))


def standing_past(lag: GroupLag, log: GroupLog, ends: EarlierEnds, now_ms: int) -> GroupPast:
    """Return the past of a standing group, from its early commits on. The commits that were not read count as further
    repetitions."""
    from_ms = max(log.commits[row[:2]][0].at_ms for row in lag.partitions if row.lag)
    spans = [(from_ms, log.spans[-1][1])]
    past = past_of(lag, log._replace(spans=spans, read_spans=spans), ends, now_ms, SHORT_S, SHORT_AGES_S)
    return past._replace(times_ms=[from_ms, *past.times_ms[1:]])


def past_of(
    lag: GroupLag, log: GroupLog, ends: EarlierEnds, now_ms: int, span_s: int = PAST_S, ages_s: Sequence[int] = AGES_S
) -> GroupPast:
    """Return a past with the ends at these ages, which is cut off unless the log covers the span."""
    places = (row[:2] for row in lag.partitions if row.end is not None)
    columns = {place: [ends[place][age_s] for age_s in ages_s] for place in places}
    return GroupPast(log, [now_ms - round(age_s * 1000) for age_s in ages_s], columns, not _covers(log, now_ms, span_s))


def has_waited(row: PartitionLag, since_ms: float) -> bool:
    """Return whether a record may have been unread since this time. Compaction may have removed the oldest record."""
    return (row.oldest_ms or 0) < since_ms or row.follows_gap


def _covers(log: GroupLog, now_ms: int, span_s: int) -> bool:
    return any(from_ms <= now_ms - span_s * 1000 for from_ms, _ in log.spans[-1:])


def _is_calm(log: GroupLog, now_ms: int) -> bool:
    """Return whether the short span was read, and has neither a change of members nor a rewind."""
    steps = (pair for commits in log.commits.values() for pair in pairwise(commits))
    return _covers(log, now_ms, SHORT_S) and not log.changes and all(one.offset <= two.offset for one, two in steps)


def _is_trailing(row: PartitionLag, log: GroupLog, ends: Mapping[int, int], now_ms: int) -> bool:
    ages_s = SHORT_AGES_S[1:]
    committed = [log.committed_at(row[:2], now_ms - age_s * 1000, row.committed) or UNKNOWN for age_s in ages_s]
    steps = (*pairwise(committed), *pairwise(ends[age_s] for age_s in ages_s))
    is_far = (row.oldest_ms or now_ms) < now_ms - 1.5 * MAX_USUAL_DELAY_S * 1000
    is_gaining = committed[-1] - committed[0] > ends[ages_s[-1]] - ends[ages_s[0]]  # the group's age then decides
    return is_far and not is_gaining and all(UNKNOWN < earlier < later for earlier, later in steps)
