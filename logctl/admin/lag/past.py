"""Adds what the cluster has kept of a group's past to the group's evidence.

Commits and members come from the offsets topic, with the broker's times. Earlier end offsets come from the timestamps
of records, which producers may set at will. Those ends therefore prove a standstill only in a partition that grew
again and again after the last commit; any other standstill is only suspected until a sample confirms it.
"""

from __future__ import annotations

import math
from array import array
from bisect import bisect_right, insort
from collections.abc import Collection, Mapping, Sequence
from itertools import groupby, pairwise
from operator import attrgetter
from typing import Final, NamedTuple

from logctl.admin.groups.commit_pattern import PAST_S, PATIENCE_S, pattern_of
from logctl.admin.lag.earlier_work import has_quit
from logctl.admin.lag.evidence import NO_REBALANCES, LagEvidence, Membership, Rewind, Standstill, Wait, is_cleared
from logctl.admin.lag.resets import add_resets, reset_times_ms, without_resets
from logctl.admin.lag.trend import SLACK_S, latest_until
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample, Timeline, offset_array
from logctl.client.positions import TopicPartition

LONG_STEP_S: Final = 40.0
"""Samples that are further apart do not show a trend in time."""
_JOIN_S: Final = 10.0
"""A new member may skip the records of this time, before it has looked up the end."""
_SAME_TIME_S: Final = 0.5
"""By how much two reads may differ in the time of one record."""
_WRITES_NEEDED: Final = 3
_RECENT_S: Final = 180.0


class GroupPast(NamedTuple):
    """`ends`: of each partition at the ascending `times_ms`. `is_cut_off`: the log lacks older commits that were
    wanted."""

    log: GroupLog
    times_ms: Sequence[int]
    ends: Mapping[TopicPartition, Sequence[int]]
    is_cut_off: bool = False


def add_commits(evidence: LagEvidence, log: GroupLog) -> set[int]:
    """Add when and how often the group commits, and the group's resets. Return the times of the resets."""
    evidence.had_members |= any(change.members for change in log.changes)
    if evidence.had_members and not (log.changes or evidence.lag.group.members):
        log = log._replace(changes=[MemberChange(0, frozenset())])  # the last member left before the log
    resets_ms = reset_times_ms(log)
    add_resets(evidence, log, resets_ms)
    evidence.pattern, evidence.logged_s = pattern_of(without_resets(log, resets_ms)), evidence.samples[-1].at_s
    ends_s = [evidence.time_s(two.at_ms) for one, two in pairwise(log.changes) if one.members & two.members]
    evidence.rebalances_s = [*NO_REBALANCES, *ends_s[: bisect_right(ends_s, evidence.watched_s)]][-len(NO_REBALANCES) :]
    newest = (commit for commits in log.commits.values() for commit in commits[-1:])
    evidence.committed_s = max((evidence.time_s(commit.at_ms) for commit in newest), default=evidence.committed_s)
    return resets_ms


def add_past(evidence: LagEvidence, past: GroupPast) -> None:
    """Add a past. For the time that the log covers, its members and waits replace those that samples have shown."""
    resets_ms = add_commits(evidence, past.log)
    known_s = evidence.time_s(max((from_ms for from_ms, _ in past.log.spans), default=evidence.now_ms))
    known_s = max(known_s, evidence.samples[-1].at_s - PAST_S)
    _replace_memberships(evidence, past.log)
    earlier = _fill_samples(evidence, past)
    timeline = Timeline(evidence.timeline.places, earlier + evidence.samples)
    moves = [_moves(past.log, place) for place in timeline.places]
    if not evidence.has_past:
        _date_birth(evidence, past, moves)
    for index, own in enumerate(moves):
        ends = past.ends.get(timeline.places[index], ())
        _replace_waits(evidence, timeline, index, own, known_s, resets_ms, has_arrivals=len(set(ends)) > 1)
    evidence.quit_s = evidence.time_s(past.log.changes[-1].at_ms) if has_quit(past, evidence.lag) else -math.inf
    if not evidence.has_past:
        _add_earlier_time(evidence, past, timeline, moves, known_s)
        evidence.has_past = True


def _replace_memberships(evidence: LagEvidence, log: GroupLog) -> None:
    """Take the members from the log. Samples stay for the times before and after the logged changes."""
    logged = [Membership(evidence.time_s(at_ms), members) for at_ms, members in log.changes]
    logged = [entry for entry in logged if entry.at_s < evidence.samples[-1].at_s]
    known, latest = evidence.memberships, evidence.memberships[-1]
    if not evidence.has_past:
        earlier = [entry for entry in logged if entry.at_s < evidence.watched_s]
        known = [Membership(-math.inf, frozenset() if earlier else known[0].members), *known]
        evidence.rejoined_s = [known[0], *earlier][-1].at_s
    if log.changes and not log.changes[0].members:
        firsts_ms = (commits[0].at_ms for commits in log.commits.values() if commits)
        evidence.cut_run_s = (log.changes[0].at_ms - min(firsts_ms, default=log.changes[0].at_ms)) / 1000
    if logged:
        before = [entry for entry in known if entry.at_s < logged[0].at_s - _SAME_TIME_S]
        after = [entry for entry in known if entry.at_s > logged[-1].at_s + _SAME_TIME_S]
        known = [*before, *logged, *after, latest._replace(at_s=evidence.samples[-1].at_s)]
    evidence.memberships = [next(same) for _, same in groupby(known, attrgetter("members"))]


def _moves(log: GroupLog, place: TopicPartition) -> list[LoggedCommit]:
    """Return the first commit of each of a partition's positions."""
    return [next(same) for _, same in groupby(log.commits.get(place, ()), attrgetter("offset"))]


def _date_birth(evidence: LagEvidence, past: GroupPast, moves: Sequence[Sequence[LoggedCommit]]) -> None:
    """Date a group whose whole life may lie in the log. Members that joined before the log belong to an older group."""
    log = past.log
    if past.is_cut_off:
        return
    firsts_ms = [change.at_ms for change in log.changes[:1]] + [own[0].at_ms for own in moves if own]
    firsts_s = [evidence.time_s(at_ms) for at_ms in firsts_ms]
    is_older = not firsts_s or (evidence.lag.group.members and not log.changes)
    evidence.born_s = -math.inf if is_older else min(evidence.watched_s, *firsts_s)


def _add_earlier_time(
    evidence: LagEvidence, past: GroupPast, timeline: Timeline, logged: Sequence[Sequence[LoggedCommit]], known_s: float
) -> None:
    """Add the standstills and the samples of the time before the first sample."""
    writes_s: set[float] = set()
    for index in range(len(timeline.places)):
        steps = pairwise(timeline.samples)
        grown = [(one.at_s, two.at_s) for one, two in steps if UNKNOWN < one.ends[index] < two.ends[index]]
        writes_s.update(until_s for _, until_s in grown)
        moves = _until_offset(logged[index], evidence.samples[0].committed[index])
        evidence.resting_s = max([evidence.resting_s, *(evidence.time_s(move.at_ms) for move in moves[1:][-1:])])
        _date_standstill(evidence, timeline, index, moves, grown, known_s, past)
    if len(writes_s) >= _WRITES_NEEDED and evidence.watched_s - max(writes_s) <= _RECENT_S:
        evidence.timeline = timeline  # otherwise the topics may get old timestamps, which would give wrong rates


def _fill_samples(evidence: LagEvidence, past: GroupPast) -> list[OffsetSample]:
    """Add the past's offsets between samples that are far apart, where both samples agree with them. Return the past's
    offsets before the first sample."""
    places, samples, earlier = evidence.timeline.places, list(evidence.samples), []
    columns = [past.ends.get(place, [UNKNOWN] * len(past.times_ms)) for place in places]
    for number, at_ms in enumerate(past.times_ms):
        at_s = evidence.time_s(at_ms)
        index = min(bisect_right(samples, at_s, key=attrgetter("at_s")), len(samples) - 1)
        before, after = samples[index - 1], samples[index]
        if index and not (after.at_s - before.at_s > LONG_STEP_S and before.at_s + SLACK_S / 2 < at_s < after.at_s):
            continue
        pairs = zip(places, after.committed, strict=True)
        committed = offset_array([past.log.committed_at(place, at_ms, offset) for place, offset in pairs])
        ends = array("q", map(min, (column[number] for column in columns), after.ends, strict=False))
        rows = zip(before.committed + before.ends, committed + ends, after.committed + after.ends, strict=True)
        if not index:
            earlier.append(OffsetSample(at_s, committed, ends, ends))
        elif ends != after.ends and all(first <= offset <= last for first, offset, last in rows):
            sample = OffsetSample(at_s, committed, ends, ends, before.is_rebalancing and after.is_rebalancing)
            insort(evidence.samples, sample, key=attrgetter("at_s"))
    return earlier


def _until_offset(moves: Sequence[LoggedCommit], offset: int) -> Sequence[LoggedCommit]:
    """Return the moves without those that followed a sample with this offset."""
    count = len(moves)
    while count and moves[count - 1].offset != offset:
        count -= 1
    return moves[:count]


def _replace_waits(
    evidence: LagEvidence,
    timeline: Timeline,
    index: int,
    moves: Sequence[LoggedCommit],
    known_s: float,
    resets_ms: Collection[int],
    *,
    has_arrivals: bool,
) -> None:
    """Take a partition's waits and rewinds from the log. Those before the log's first move stay.
    `has_arrivals`: the records' timestamps fall into the past, and so can date the wait before the first move."""
    place, moves = timeline.places[index], _until_offset(moves, evidence.samples[-1].committed[index])
    if not moves:
        return
    first_s = evidence.time_s(moves[0].at_ms)
    kept_s = max(first_s, known_s) - _SAME_TIME_S
    if waits := [wait for wait in evidence.long_waits.pop(place, ()) if wait.at_s < kept_s]:
        evidence.long_waits[place] = waits
    if place in evidence.rewinds:
        evidence.rewinds[place] = [rewind for rewind in evidence.rewinds[place] if rewind.at_s < kept_s]
    joined = evidence.memberships[1:2] if evidence.lag.group.members else []  # a job's records wait for its run
    from_s, offset = max([known_s, *(entry.at_s for entry in joined)]), UNKNOWN
    starts_s = [two.at_s for one, two in pairwise(evidence.memberships) if not one.members]
    for at_ms, following in moves:
        at_s = evidence.time_s(at_ms)
        if following < offset:
            evidence.add_rewind(place, Rewind(at_s, offset))
        unread_s = max(from_s, timeline.reached_s(index, max(offset, 0)))
        wait = Wait(at_s, at_s - unread_s, offset == UNKNOWN)
        begins_run = any(from_s <= start_s <= at_s for start_s in starts_s)
        has_worked = begins_run or is_cleared(timeline, index, wait, offset, following)
        if has_worked and at_ms not in resets_ms and (has_arrivals or not wait.is_minimum):
            evidence.add_wait(place, wait)
        if not wait.is_minimum:
            evidence.add_move(at_s, wait)
        from_s, offset = at_s, following


def _date_standstill(
    evidence: LagEvidence,
    timeline: Timeline,
    index: int,
    moves: Sequence[LoggedCommit],
    grown: Sequence[tuple[float, float]],
    known_s: float,
    past: GroupPast,
) -> None:
    """Date the standstill of a position that no sample has seen moving. `grown`: the spans with new records."""
    entry, place = evidence.lag.partitions[index], timeline.places[index]
    if evidence.standstills.get(place, Standstill(0, 0)).step is not None:
        return
    moved_s = max((evidence.time_s(move.at_ms) for move in moves[-1:]), default=known_s)
    if place in evidence.first_ends:
        changes = past.log.changes[-1:] if past.log.commits else past.log.changes[:1]
        moved_s = max([moved_s, *(evidence.time_s(change.at_ms) + _JOIN_S for change in changes)])
        spans = [span for span in grown if span[0] >= moved_s]
        if not spans:
            return
        evidence.first_ends[place] = latest_until(timeline.samples, spans[0][0]).ends[index]
        since_s = spans[0][1]
    elif entry.lag:
        since_s = min(timeline.samples[-1].at_s - timeline.age_s(index, entry.aged_offset), evidence.watched_s)
        since_s = since_s if entry.follows_gap or entry.oldest_ms is None else evidence.standstills[place].suspected_s
        since_s = max(since_s, moved_s)
    else:
        return
    since_s = _after_rejoining(evidence, past.log, since_s)
    later = [until_s for _, until_s in grown if until_s > since_s]
    is_proved = max(later, default=0) - min(later, default=0) >= PATIENCE_S / 2
    step = next((two.offset - one.offset for one, two in pairwise(moves[-2:])), None)
    lacks_rhythm = past.is_cut_off and since_s - known_s < _RECENT_S
    evidence.standstills[place] = Standstill(since_s if is_proved else evidence.watched_s, since_s, step, lacks_rhythm)


def _after_rejoining(evidence: LagEvidence, log: GroupLog, since_s: float) -> float:
    """Return from when a standstill counts. If its only rebalance is recent or under way, the members may be returning
    from an outage of the cluster, which the past does not show."""
    times_s = [evidence.time_s(change.at_ms) for change in log.changes]
    times_s += [evidence.watched_s] * evidence.samples[0].is_rebalancing
    match [at_s for at_s in times_s if at_s > since_s]:
        case [at_s] if evidence.lag.group.members and evidence.watched_s - at_s < PATIENCE_S:
            return at_s
    return since_s
