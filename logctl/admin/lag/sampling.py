"""Samples the lag for a given time, or until every lagging partition has a verdict."""

from __future__ import annotations

import math
import time
from collections.abc import Iterator
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.groups.commit_pattern import PATIENCE_S
from logctl.admin.groups.groups import FoundGroups
from logctl.admin.groups.lag_figures import AgePrecision, PartitionLag
from logctl.admin.lag.alerts import Alerts, FailOn
from logctl.admin.lag.listing import group_item
from logctl.admin.lag.monitor import LagMonitor
from logctl.admin.lag.verdict import MAX_POLL_S, LagVerdict
from logctl.admin.listings.wording import counted, join_names

BRIEF_S: Final = 12.0
"""Long enough for two commits at the default interval."""
_WRITES_S: Final = 2.0
"""How long a topic is watched for writes, without which a group that has just ended counts as stopped."""
_MAX_INTERVALS: Final = 12
_MIN_INTERVAL_S: Final = 0.5
_MAX_PAUSE_S: Final = 5.0

_Position = tuple[str, str, int, int | None]
"""Group, topic, partition, and the last stable offset if that has to move."""


def sample_for(session: Session, monitor: LagMonitor, span_s: float, times: AgePrecision) -> FoundGroups:
    """Sample the lag at even intervals over `span_s`, and return the last sample."""
    intervals = max(1, min(_MAX_INTERVALS, int(span_s / _MIN_INTERVAL_S)), int(span_s / _MAX_PAUSE_S))
    began_s = time.monotonic()
    with session.front_end.progress() as show:
        for number in range(1, intervals + 1):
            monitor.look(session.cluster, session.renewed().deadline, times, of_faults=True)
            show(f"sampling the lag, {began_s + span_s - time.monotonic():.0f} s left")
            time.sleep(max(0.0, began_s + span_s * number / intervals - time.monotonic()))
    return monitor.look(session.cluster, session.renewed().deadline, times)


def sample_until_judged(
    session: Session,
    monitor: LagMonitor,
    lags: FoundGroups,
    limits: Alerts,
    times: AgePrecision,
    at_most_s: float = math.inf,
) -> FoundGroups:
    """Go on from the sample `lags` until each of its partitions has had a verdict, and each open transaction has ended
    or blocks, or until a group meets --fail-on. Return the last sample. The patience bounds the time, because no
    partition is added."""
    pending, began_s = set(_undecided(monitor, lags, limits, 0.0)), time.monotonic()
    with session.front_end.progress() as show:
        while pending and (waited_s := time.monotonic() - began_s) < at_most_s:
            groups = sorted({position[0] for position in pending})
            show(f"waiting for a verdict on {counted(len(groups), 'group')}: {join_names(groups)}")
            time.sleep(min(_MAX_PAUSE_S, max(_MIN_INTERVAL_S, waited_s / 10)))
            lags = monitor.look(session.cluster, session.renewed().deadline, times)
            pending.intersection_update(_undecided(monitor, lags, limits, time.monotonic() - began_s))
    return lags


def _undecided(monitor: LagMonitor, lags: FoundGroups, limits: Alerts, waited_s: float) -> Iterator[_Position]:
    """Yield the partitions of the listed groups whose verdicts further samples can decide; none if the command fails
    anyway."""
    now_ms = int(time.time() * 1000)
    items = [(judged, group_item(judged, now_ms, True)) for judged in map(monitor.judge, lags.groups)]
    is_any = limits.fail_on is FailOn.ANY  # then only a stall can add a group, whose lag is partly unknown
    if limits.fails(item for judged, item in items if (is_any or judged.verdict.is_confirmed) and limits.holds(item)):
        return
    for judged, item in items:
        is_shown = limits.holds(item) or limits.is_uncertain(item)
        is_awaited = is_shown and (limits.awaits_members or not item["member_count"])
        blocked = {**item, "diagnosis": "blocked", "blocked_records": judged.found.held_back}
        blocked["blocked_ms"] = PATIENCE_S * 1000
        minds_blocking = limits.holds(blocked) and (limits.fail_on is None or limits.fails([blocked]))
        for entry, verdict in zip(judged.found.partitions, judged.partitions, strict=True):
            if is_awaited and waited_s < _worth_waiting_s(entry, verdict):
                yield item["name"], entry.topic, entry.partition, None
            if minds_blocking and not is_any and verdict.may_block:
                yield item["name"], entry.topic, entry.partition, entry.end


def _worth_waiting_s(entry: PartitionLag, verdict: LagVerdict) -> float:
    """Return up to which time of sampling the partition's verdict may still change."""
    if verdict.is_pending:
        return MAX_POLL_S + verdict.still_s
    if not verdict.is_confirmed:
        return _WRITES_S
    is_open = verdict.progress in ("never-committed", "catching-up", "waiting") and entry.member is not None
    return BRIEF_S if is_open else 0.0
