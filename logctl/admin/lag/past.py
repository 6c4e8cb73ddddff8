"""Adds what the cluster has kept of a group's past to the group's evidence.

Commits and members come from the offsets topic, with the broker's times. Earlier end offsets come from the timestamps
of records, which producers may set at will. Those ends therefore prove a standstill only in a partition that grew
again and again after the last commit; any other standstill is only suspected until a sample confirms it.
"""

from __future__ import annotations

import math
from array import array
from bisect import bisect_right
from collections.abc import Mapping, Sequence
from itertools import groupby, pairwise
from operator import attrgetter
from typing import Final, NamedTuple

from logctl.admin.groups.commit_pattern import PAST_S, PATIENCE_S, pattern_of
from logctl.admin.lag.evidence import NO_REBALANCES, LagEvidence, Membership, Rewind, Standstill, Wait
from logctl.admin.lag.trend import latest_until
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample, Timeline, offset_array
from logctl.client.positions import TopicPartition

_JOIN_S: Final = 10.0
"""A new member may skip the records of this time, before it has looked up the end."""
_WRITES_NEEDED: Final = 3
_RECENT_S: Final = 180.0


class GroupPast(NamedTuple):
    """`ends`: of each partition at the ascending `times_ms`. `is_cut_off`: the log lacks older commits that were
    wanted."""

    log: GroupLog
    times_ms: Sequence[int]
    ends: Mapping[TopicPartition, Sequence[int]]
    is_cut_off: bool = False


def add_commits(evidence: LagEvidence, log: GroupLog) -> None:
    """Add when and how often the group commits."""
    evidence.pattern = pattern_of(log)
    ends_s = [evidence.time_s(two.at_ms) for one, two in pairwise(log.changes) if one.members & two.members]
    evidence.rebalances_s = [*NO_REBALANCES, *ends_s[: bisect_right(ends_s, evidence.watched_s)]][-len(NO_REBALANCES) :]
    newest = (commit for commits in log.commits.values() for commit in commits[-1:])
    evidence.committed_s = max((evidence.time_s(commit.at_ms) for commit in newest), default=evidence.committed_s)


def add_past(evidence: LagEvidence, past: GroupPast) -> None:
    """Add the time before the first sample."""
    add_commits(evidence, past.log)
    evidence.has_past = True
    logged = [Membership(evidence.time_s(at_ms), members) for at_ms, members in past.log.changes]
    known_s = evidence.time_s(max((from_ms for from_ms, _ in past.log.spans), default=evidence.now_ms))
    known_s = max(known_s, evidence.samples[-1].at_s - PAST_S)
    earlier = [entry for entry in logged if entry.at_s < evidence.watched_s]
    first = Membership(-math.inf, frozenset() if earlier else evidence.memberships[0].members)
    evidence.rejoined_s = [first, *earlier][-1].at_s
    merged = [first, *earlier, *evidence.memberships]
    evidence.memberships = [next(same) for _, same in groupby(merged, attrgetter("members"))]
    timeline = Timeline()
    timeline.places, timeline.samples = evidence.timeline.places, _earlier_samples(evidence, past) + evidence.samples
    writes_s: set[float] = set()
    for index in range(len(timeline.places)):
        steps = pairwise(timeline.samples)
        grown = [(one.at_s, two.at_s) for one, two in steps if UNKNOWN < one.ends[index] < two.ends[index]]
        writes_s.update(until_s for _, until_s in grown)
        moves = _add_waits(evidence, past.log, timeline, index, known_s)
        evidence.resting_s = max([evidence.resting_s, *(evidence.time_s(move.at_ms) for move in moves[1:][-1:])])
        _date_standstill(evidence, timeline, index, moves, grown, known_s, past)
    if len(writes_s) >= _WRITES_NEEDED and evidence.watched_s - max(writes_s) <= _RECENT_S:
        evidence.timeline = timeline  # otherwise the topics may get old timestamps, which would give wrong rates


def _earlier_samples(evidence: LagEvidence, past: GroupPast) -> list[OffsetSample]:
    places, first, samples = evidence.timeline.places, evidence.samples[0], []
    columns = [past.ends.get(place, [UNKNOWN] * len(past.times_ms)) for place in places]
    for number, at_ms in enumerate(past.times_ms):
        if (at_s := evidence.time_s(at_ms)) < first.at_s:
            pairs = zip(places, first.committed, strict=True)
            committed = offset_array([past.log.committed_at(place, at_ms, offset) for place, offset in pairs])
            ends = array("q", map(min, (column[number] for column in columns), first.ends))
            samples.append(OffsetSample(at_s, committed, ends, ends))
    return samples


def _add_waits(
    evidence: LagEvidence, log: GroupLog, timeline: Timeline, index: int, known_s: float
) -> list[LoggedCommit]:
    """Add a partition's waits and rewinds, and return the first commit of each of its positions."""
    place, first = timeline.places[index], evidence.samples[0]
    moves = [next(same) for _, same in groupby(log.commits.get(place, ()), attrgetter("offset"))]
    while moves and moves[-1].offset != first.committed[index]:
        moves.pop()  # committed after the first sample
    joined = evidence.memberships[1:2] if evidence.lag.group.members else []  # a job's records wait for its run
    from_s, offset = max([known_s, *(entry.at_s for entry in joined)]), UNKNOWN
    for at_ms, following in moves:
        at_s = evidence.time_s(at_ms)
        if following < offset:
            evidence.add_rewind(place, Rewind(at_s, offset))
        unread_s = max(from_s, timeline.reached_s(index, max(offset, 0)))
        evidence.add_wait(place, Wait(at_s, at_s - unread_s, offset == UNKNOWN))
        from_s, offset = at_s, following
    return moves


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
    is_undisturbed = evidence.rejoined_s < since_s + PATIENCE_S  # a sink would have committed at a change of members
    is_first_cycle = len(past.log.commits.get(place, ())) == 1 and place in evidence.long_waits and is_undisturbed
    lacks_rhythm = is_first_cycle or (past.is_cut_off and since_s - known_s < _RECENT_S)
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
