"""Samples the lag for a given time, or until every lagging partition has a verdict."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import FoundGroups
from logctl.admin.groups.lag.alerts import Alerts
from logctl.admin.groups.lag.listing import group_item
from logctl.admin.groups.lag.monitor import LagMonitor
from logctl.admin.groups.lag.verdict import PATIENCE_S
from logctl.admin.wording import counted, listed

_MAX_INTERVALS: Final = 12
_MIN_INTERVAL_S: Final = 0.5
_MAX_PAUSE_S: Final = 5.0
_LOOKS_FOR_A_TREND: Final = 4

_Position = tuple[str, str, int, int]
"""Group, topic, partition, and the committed or last stable offset that has to move."""


def sample_for(session: Session, monitor: LagMonitor, span_s: float, times: bool | None) -> FoundGroups:
    """Sample the lag at even intervals over `span_s`, and return the last sample."""
    intervals = max(1, min(_MAX_INTERVALS, int(span_s / _MIN_INTERVAL_S)))
    began_s = time.monotonic()
    with session.front_end.progress() as show:
        for number in range(1, intervals + 1):
            monitor.look(session.cluster, session.renewed().deadline, False)
            show(f"sampling the lag, {began_s + span_s - time.monotonic():.0f} s left")
            time.sleep(max(0.0, began_s + span_s * number / intervals - time.monotonic()))
    return monitor.look(session.cluster, session.renewed().deadline, times)


def sample_until_judged(
    session: Session,
    monitor: LagMonitor,
    lags: FoundGroups,
    limits: Alerts,
    times: bool | None,
) -> FoundGroups:
    """Go on from the sample `lags` until each of its partitions without a verdict has moved or is stalled, and each
    open transaction has ended or blocks, or until a group meets --fail-on. Return the last sample. The patience bounds
    the time, because no partition is added."""
    pending, pause_s = set(_undecided(monitor, lags, limits)), _MIN_INTERVAL_S
    with session.front_end.progress() as show:
        while pending:
            groups = sorted({position[0] for position in pending})
            show(f"waiting for a verdict on {counted(len(groups), 'group')}: {listed(groups)}")
            time.sleep(pause_s)
            pause_s = min(_MAX_PAUSE_S, pause_s * 1.5)
            lags = monitor.look(session.cluster, session.renewed().deadline, times)
            undecided = set(_undecided(monitor, lags, limits))
            if not undecided or monitor.looks >= _LOOKS_FOR_A_TREND:
                pending &= undecided
    return lags


def _undecided(monitor: LagMonitor, lags: FoundGroups, limits: Alerts) -> Iterator[_Position]:
    """Yield the partitions of the listed groups that lag without a verdict, or may yet be blocked; none if the command
    fails anyway."""
    now_ms = int(time.time() * 1000)
    items = [(judged, group_item(judged, now_ms, True)) for judged in map(monitor.judge, lags.groups)]
    if limits.fails(item for _, item in items if limits.holds(item)):
        return
    for judged, item in items:
        is_shown = limits.holds(item)
        blocked = {**item, "diagnosis": "blocked", "blocked_records": judged.found.held_back}
        blocked["blocked_ms"] = PATIENCE_S * 1000
        minds_blocking = limits.holds(blocked) and (limits.fail_on is None or limits.fails([blocked]))
        for entry, verdict in zip(judged.found.partitions, judged.partitions, strict=True):
            if entry.committed is None or entry.end is None:
                continue
            if is_shown and verdict.word is None and entry.lag:
                yield item["name"], entry.topic, entry.partition, entry.committed
            if minds_blocking and verdict.may_block:
                yield item["name"], entry.topic, entry.partition, entry.end
