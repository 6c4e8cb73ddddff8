"""What a group's own commits show to be usual. Each function reads only the evidence."""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import groupby, pairwise
from statistics import median_low
from typing import Final

from logctl.admin.groups.commit_pattern import MAX_PATIENCE_S, patience_for
from logctl.admin.lag.evidence import LagEvidence, Wait
from logctl.admin.lag.pace import Commit
from logctl.admin.lag.trend import SLACK_S, TREND_S
from logctl.admin.lag.verdict import USUAL_INTERVAL_S
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample
from logctl.client.positions import TopicPartition

MAX_USUAL_DELAY_S: Final = 360.0
"""A longer delay is a backlog, unless an operator declares the delay."""
_WAITS_KEPT_S: Final = 3600.0
_SHORT_RUN_S: Final = 60.0
_UNEVEN: Final = 3
"""The factor by which the runs of one job may differ, and by which a job's pause exceeds a short run."""
_SMALLEST_BATCH: Final = 20
_BATCHES_NEEDED: Final = 6
_REBALANCING_SHARE: Final = 0.7
_ENDLESS_S: Final = 60.0
"""Longer than the one rebalance that waits for a dead member's session of 45 s."""
_STORM_S: Final = 200.0
_SESSION_S: Final = 40.0
"""How long a rebalance waits for a dead member, at least."""
_SETTLED_S: Final = 25.0
_LONG_REBALANCE_S: Final = 12.0
"""Less than the usual time between two scrapes, so that two samples prove a long rebalance."""


def commit_interval_s(evidence: LagEvidence) -> float:
    """Return how long the group takes to commit a record. A single stall does not count as an interval."""
    patience_s = patience_for(median_low([0.0, *evidence.waits_s]))
    waits_s = (wait_s for wait_s in evidence.waits_s if wait_s < patience_s)
    return min(MAX_PATIENCE_S / 2, max(USUAL_INTERVAL_S, evidence.logged_interval_s, *waits_s))


def rhythm_s(evidence: LagEvidence, place: TopicPartition) -> float:
    """Return the longest wait that a partition has had twice, or without any short wait, or before a job's last run."""
    left_s, members = evidence.memberships[-1]
    has_left = len(evidence.memberships) > 1 and not members and not evidence.is_self_assigned
    if has_left and evidence.has_past and not _runs_at_intervals(evidence, place):
        return 0.0
    waits = _recent_waits(evidence, place)
    runs_s, pauses_s = _runs_and_pauses_s(evidence)
    if has_left and len(runs_s) > 1:  # the backlog before the first run may be far older than a pause
        cycle_s = max(pauses_s) + max(runs_s)
        waits = [wait._replace(seconds=min(wait.seconds, cycle_s)) if wait.is_minimum else wait for wait in waits]
    is_only_clue = (len(waits), evidence.logged_interval_s) == (1, 0)
    lengths_s = sorted([0.0, 0.0, *(wait.seconds for wait in waits if is_only_clue or not wait.is_minimum)])
    recurring_s = lengths_s[-1 - (place in evidence.prompt)]
    before_run = (wait.seconds for wait in waits if not members and abs(left_s - wait.at_s) < wait.seconds)
    return max([recurring_s, *before_run])


def longest_wait_s(evidence: LagEvidence, place: TopicPartition) -> float:
    """Return the longest recent wait after which the consumer cleared a partition's records."""
    return max((wait.seconds for wait in _recent_waits(evidence, place) if not wait.is_minimum), default=0.0)


def _recent_waits(evidence: LagEvidence, place: TopicPartition) -> list[Wait]:
    kept_s = evidence.samples[-1].at_s - _WAITS_KEPT_S
    return [wait for wait in evidence.long_waits.get(place, ()) if wait.at_s > kept_s]


def _runs_at_intervals(evidence: LagEvidence, place: TopicPartition) -> bool:
    """Return whether a group without members has a schedule: its last three runs were of similar length, or its last
    two runs were also short. The time before the first known run is no pause, and a service's outage is none either."""
    runs_s, pauses_s = _runs_and_pauses_s(evidence)
    if len(runs_s) < 2:  # compaction may have left only a commit of the run before
        has_paused = any(not wait.is_minimum for wait in evidence.long_waits.get(place, ()))
        return has_paused and max([*runs_s, evidence.cut_run_s]) <= _SHORT_RUN_S
    are_short = max(runs_s[:2]) <= max(_SHORT_RUN_S, pauses_s[0] / _UNEVEN)
    return _are_similar(runs_s[:2]) and (are_short or (len(runs_s) > 2 and _are_similar(runs_s)))


def _runs_and_pauses_s(evidence: LagEvidence) -> tuple[list[float], list[float]]:
    """Return the lengths of the last three runs of a group without members, and of the pauses between its runs. The
    latest come first."""
    turns_s = [next(same).at_s for _, same in groupby(evidence.memberships, lambda entry: bool(entry.members))]
    spans_s = [later - earlier for earlier, later in pairwise(turns_s)][::-1]
    return spans_s[::2][:3], spans_s[1:-1:2]


def _are_similar(runs_s: Sequence[float]) -> bool:
    return max(runs_s) <= max(_SHORT_RUN_S, _UNEVEN * min(runs_s))


def usual_delay_s(commits: Sequence[Commit]) -> tuple[float, float]:
    """Return how late the group has read in each third of these commits, as in a retry topic, and
    the delay that is still usual. That margin is less than a consumer loses that is too slow."""
    delays = [(commit.after_s, commit.after_s - commit.arrival_s) for commit in commits[1:]]
    if not delays or (span_s := delays[-1][0] - delays[0][0]) < TREND_S / 2:
        return 0.0, 0.0
    thirds = groupby(delays, lambda delay: min(2, int(3 * (delay[0] - delays[0][0]) / span_s)))
    least_s = min(median_low(delay_s for _, delay_s in third) for _, third in thirds)
    if not SLACK_S <= least_s <= MAX_USUAL_DELAY_S:
        return 0.0, 0.0
    return least_s, least_s + min(least_s / 2 + 2 * SLACK_S, span_s / 8)


def leftover(samples: Sequence[OffsetSample], indexes: Sequence[int]) -> int:
    """Return how many records of a partition the consumer leaves uncommitted: a sink's incomplete file, or the last
    record if commits are one too low. Steps of equal size that the producers' batches explain do not count."""
    steps = [
        (sample.committed[index] - before.committed[index], sample.ends[index] - before.ends[index])
        for before, sample in pairwise(samples)
        for index in indexes
        if UNKNOWN < before.committed[index] < sample.committed[index]
    ]
    batch, written = (math.gcd(*(step[side] for step in steps)) for side in (0, 1))
    if len(steps) >= _BATCHES_NEEDED and batch >= _SMALLEST_BATCH and written % batch:
        return batch - 1
    positions = {(index, sample.committed[index], sample.ends[index]) for sample in samples for index in indexes}
    return int(sorted(end - offset for _, offset, end in positions if offset > 0)[:2] == [1, 1])


def rebalancing_since_s(evidence: LagEvidence, gap_s: float) -> float:
    """Return since when the group has spent most of its time in rebalances, one of them long; otherwise infinity. The
    past shows only the ends of rebalances, and the waits between the commits. Only time after `gap_s` counts."""
    samples, logged_s = evidence.samples, evidence.rebalances_s[0]
    now_s = from_s = samples[-1].at_s
    if any(sample.is_rebalancing for sample in samples[-2:]) and now_s - logged_s < _STORM_S:
        waits_s = (wait.seconds for waits in evidence.long_waits.values() for wait in waits if wait.at_s > logged_s)
        if max(waits_s, default=0) >= _SESSION_S:
            return logged_s
    stable_until_s = now_s
    rebalancing_s = held_s = longest_s = 0.0
    for later, sample in pairwise(reversed(samples)):
        if later.is_rebalancing:
            from_s, step_s = later.at_s, max(0.0, later.at_s - max(sample.at_s, gap_s))
            stable_until_s = sample.at_s
            held_s = (held_s + step_s) * (sample.is_rebalancing and sample.committed == later.committed)
            rebalancing_s, longest_s = rebalancing_s + step_s, max(longest_s, held_s)
        elif stable_until_s - later.at_s >= _SETTLED_S:
            break
    is_mostly = rebalancing_s >= max(_ENDLESS_S, _REBALANCING_SHARE * (now_s - max(from_s, gap_s) - _SETTLED_S))
    return from_s if is_mostly and longest_s >= _LONG_REBALANCE_S else math.inf


def may_keep_rebalancing(evidence: LagEvidence) -> bool:
    """Return whether the group keeps rebalancing if outages count too, or whether the last two logged rebalances ended
    a dead member's session apart, and a third may follow."""
    before_s, last_s = evidence.rebalances_s[-2:]
    may_follow = _SESSION_S <= last_s - before_s < 2 * _SESSION_S and evidence.samples[-1].at_s - last_s < _ENDLESS_S
    return may_follow or rebalancing_since_s(evidence, -math.inf) < math.inf
