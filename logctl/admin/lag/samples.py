"""Adds a sample to the evidence of a group."""

from __future__ import annotations

import math
from collections.abc import Mapping
from operator import ge
from typing import Final

from logctl.admin.groups.commit_pattern import PAST_S, PATIENCE_S
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.groups.streams_ownership import is_purged_by
from logctl.admin.lag.evidence import (
    LagEvidence,
    Membership,
    Rewind,
    SeenEnd,
    Standstill,
    Wait,
    consumer_of,
    is_cleared,
)
from logctl.admin.lag.resets import settle_resets
from logctl.admin.lag.trend import HISTORY_S, latest_until, thin
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample, offset_array
from logctl.client.positions import TopicPartition

LOSS_SHOWN_S: Final = 300.0
_JUMP_S: Final = 60.0
"""A member has jumped over deleted records if they are more than the member reads in this time."""
_AGING_S: Final = 20.0
SHORT_GAP_S: Final = 50.0
"""Up to this time between two samples, a failed read is likelier a slow answer than an outage."""
_MEMBERSHIPS_KEPT: Final = 32
_WAITS_KEPT: Final = 16


def add_sample(evidence: LagEvidence, at_s: float, now_ms: int, lag: GroupLag, *, follows_gap: bool = False) -> None:
    """Add a sample to a group's evidence. `follows_gap`: the group could not be read since its latest sample."""
    before = dict(zip(evidence.timeline.places, evidence.lag.partitions, strict=False))
    step_s = at_s - evidence.samples[-1].at_s if evidence.samples else 0.0
    uncounted_s = follows_gap * step_s / 2
    if evidence.outage or 2 * uncounted_s > SHORT_GAP_S:
        evidence.gap_s, uncounted_s = at_s, step_s
    members = frozenset(member.member_id for member in lag.group.members)
    if [members] != [last.members for last in evidence.memberships[-1:]]:
        evidence.memberships = [*evidence.memberships[-_MEMBERSHIPS_KEPT:], Membership(at_s, members)]
    evidence.had_members |= bool(members)
    evidence.has_grown = evidence.has_grown or _has_grown(before, lag)
    evidence.lag, evidence.now_ms = _with_unlisted(evidence, at_s, lag), now_ms
    _add_offsets(evidence, at_s)
    _follow_positions(evidence, before, step_s, uncounted_s)
    settle_resets(evidence)
    if evidence.losses:
        recent = {place: loss for place, loss in evidence.losses.items() if at_s - loss[0] < LOSS_SHOWN_S}
        rows = (row._replace(skipped=recent.get(row[:2], (0, 0))[1]) for row in evidence.lag.partitions)
        evidence.lag, evidence.losses = lag._replace(partitions=tuple(rows)), recent
    samples = evidence.samples
    keeps_up = all(map(ge, samples[-1].committed, samples[-4:][0].ends, strict=False))
    thin(samples, PAST_S, is_calm=keeps_up and not any(sample.is_rebalancing for sample in samples[-4:]))


def restarted(earlier: LagEvidence, at_s: float, lag: GroupLag) -> LagEvidence:
    """Return new evidence for the sample `lag`, with those earlier facts that hold whatever has happened since."""
    before = {entry[:2]: entry for entry in earlier.lag.partitions}
    rows = (entry for entry in lag.partitions if entry[:2] in earlier.seen_unread)
    unread = [entry[:2] for entry in rows if (entry.committed or 0) >= (before[entry[:2]].committed or 0)]
    return LagEvidence(
        lag,
        at_s,
        known_s=min(earlier.began_s, earlier.watched_s),
        has_cycled=earlier.has_cycled,
        had_members=earlier.had_members,
        has_grown=earlier.has_grown or _has_grown(before, lag),
        seen_unread={place: earlier.seen_unread[place] for place in unread},
    )


def _has_grown(before: Mapping[TopicPartition, PartitionLag], lag: GroupLag) -> bool:
    ends = ((before.get(entry[:2], entry).end, entry.end) for entry in lag.partitions)
    return any(earlier is not None and earlier < (end or 0) for earlier, end in ends)


def _with_unlisted(evidence: LagEvidence, at_s: float, lag: GroupLag) -> GroupLag:
    """Keep the partitions without a commit while members restart, when the coordinator does not list them."""
    is_settled = lag.group.members and not lag.group.is_rebalancing
    if is_settled or at_s - evidence.memberships[-1].at_s > HISTORY_S:
        return lag
    absent = evidence.first_ends.keys() - {entry[:2] for entry in lag.partitions}
    kept = [entry._replace(member=None) for entry in evidence.lag.partitions if entry[:2] in absent]
    return lag._replace(partitions=tuple(sorted((*lag.partitions, *kept), key=lambda entry: entry[:2])))


def _add_offsets(evidence: LagEvidence, at_s: float) -> None:
    group, rows = evidence.lag[:2]
    committed = offset_array([entry.committed for entry in rows])
    ends, written = offset_array([entry.end for entry in rows]), offset_array([entry.log_end for entry in rows])
    is_rebalancing = bool(group.members) and group.is_rebalancing
    evidence.timeline.add([entry[:2] for entry in rows], OffsetSample(at_s, committed, ends, written, is_rebalancing))


def _follow_positions(
    evidence: LagEvidence, before: Mapping[TopicPartition, PartitionLag], step_s: float, uncounted_s: float
) -> None:
    """End the standstills of the positions that have moved, and begin those of the positions with unread records."""
    at_s, committed, ends = evidence.samples[-1][:3]
    earlier, first_ends, waits_s = evidence.standstills, evidence.first_ends, []
    seen, evidence.standstills, evidence.first_ends, evidence.seen_unread = evidence.seen_unread, {}, {}, {}
    for index, (place, entry) in enumerate(zip(evidence.timeline.places, evidence.lag.partitions, strict=True)):
        old, standstill = before.get(place, entry), earlier.get(place)
        step = max(0, committed[index]) - (old.committed or 0)
        if step:
            wait = Wait(at_s, at_s - standstill.since_s, standstill.step is None) if standstill else Wait(at_s, 0.0)
            has_stood = standstill is not None and at_s - standstill.suspected_s >= PATIENCE_S
            was_replaced = has_stood and old.member is not None and consumer_of(old) != consumer_of(entry)
            if was_replaced:
                evidence.replaced_s = at_s
            begins_run = old.member is None and entry.member is not None
            has_worked = begins_run or is_cleared(evidence.timeline, index, wait, old.committed or 0, committed[index])
            if has_worked and not was_replaced:
                if entry.member or not evidence.had_members:  # otherwise a reset or a job's run has ended the wait
                    waits_s.append(0.0 if wait.is_minimum else wait.seconds - step_s)
                evidence.add_wait(place, wait)
            evidence.add_move(at_s - step_s, wait)
            _add_move(evidence, index, old, step)
        if entry.committed is entry.reported is None and (
            entry.member or place in first_ends or not evidence.lag.group.members
        ):
            evidence.first_ends[place] = first_ends.get(place, ends[index])
        lost_s = uncounted_s
        if entry.end is None:
            evidence.gap_s, lost_s = at_s, step_s
        elif not entry.lag and not UNKNOWN < evidence.first_ends.get(place, UNKNOWN) < entry.end:
            continue
        if standstill and not step:
            standstill = Standstill(standstill.since_s + lost_s, standstill.suspected_s + lost_s, *standstill[2:])
        elif before:
            standstill = Standstill(at_s, at_s, step)
        else:
            standstill = Standstill(at_s, evidence.oldest_s(entry))
        evidence.standstills[place] = standstill
        is_same = place in seen and step >= 0 and committed[index] < seen[place].end
        evidence.seen_unread[place] = seen[place] if is_same else SeenEnd(at_s, ends[index])
    if waits_s:
        evidence.waits_s = [*evidence.waits_s, min(waits_s)][-_WAITS_KEPT:]
    evidence.record_times = {
        place: evidence.record_times[place] for place in evidence.record_times.keys() & evidence.standstills
    }


def _add_move(evidence: LagEvidence, index: int, old: PartitionLag, step: int) -> None:
    entry, place = evidence.lag.partitions[index], old[:2]
    at_s = evidence.committed_s = evidence.samples[-1].at_s
    evidence.resting_s = -math.inf
    from_offset = evidence.samples[-2].committed[index]
    if step < 0:
        return evidence.add_rewind(place, Rewind(at_s, from_offset))
    if not (entry.member or old.member) and evidence.moves_s[-1] < at_s:
        evidence.moves_s = evidence.moves_s[-1], at_s
    times = evidence.record_times.get(place, [])
    if entry.oldest_ms is not None and all(at_s - earlier_s >= _AGING_S for earlier_s, _ in times[-1:]):
        evidence.record_times[place] = [*times[-2:], (at_s, entry.oldest_ms)]
    if 0 < (deleted := (entry.start or 0) - from_offset) <= step and (old.lost or place in evidence.slow):
        read = from_offset - latest_until(evidence.samples, at_s - _JUMP_S).committed[index]
        if old.member and deleted > read and not is_purged_by(evidence.lag.group.name, entry.topic):
            evidence.losses[place] = at_s, deleted
    return None
