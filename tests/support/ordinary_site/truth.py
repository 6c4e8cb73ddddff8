"""Confirms from the journal when an application really behaved as its story says.

Each rule takes a story's events and the span of the run, and returns the confirmed spans. Statements of a monitor are
scored only inside these spans: a healthy consumer that an outage holds up may rightly be reported.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from itertools import pairwise
from typing import Final, NamedTuple

from support.ordinary_site.journal import Event, Events

RECOVERY_S: Final = 30
"""How long a warning may outlast a real delay."""
_DELIVERY_REPORT_S: Final = 10
"""How much later than its arrival a record may be noted as produced."""
_DELIVERY_LIMIT: Final = 5


class Span(NamedTuple):
    start_s: float
    end_s: float

    def covers(self, at_s: float) -> bool:
        return self.start_s <= at_s < self.end_s


# -- healthy stories ---------------------------------------------------------------------------------------------------


def keeps_up(events: Events, run: Span, within_s: float = 45) -> list[Span]:
    """Confirm the times in which every record was processed within the limit."""
    processed_s = {event.number: event.at_s for event in reversed(events["processed"])}
    waits = (Span(event.at_s, processed_s.get(event.number, run.end_s)) for event in events["produced"])
    return _without_delays(run, waits, within_s) if processed_s else []


def catches_up(events: Events, run: Span) -> list[Span]:
    """Confirm a consumer that works without long pauses, and at least as fast as new records arrive."""
    times_s = [event.at_s for event in events["processed"]]
    if not times_s:
        return []
    second_half_s = (times_s[0] + run.end_s) / 2
    if _count(events["processed"], second_half_s) < 0.8 * _count(events["produced"], second_half_s):
        return []
    return _without_delays(Span(times_s[0], run.end_s), map(Span._make, pairwise([*times_s, run.end_s])), 45)


def has_nothing_to_read(events: Events, run: Span) -> list[Span]:
    is_idle = events["assigned"] and not _count(events["produced"], events["assigned"][0].at_s)
    return [run] if is_idle and not events["processed"] else []


def is_not_throttled(events: Events, run: Span) -> list[Span]:
    return [run] if events["quota-set"] and not events["throttled"] else []


def move_advances(events: Events, run: Span) -> list[Span]:
    times_s = [later.at_s for earlier, later in pairwise(events["remaining"]) if later.number < earlier.number]
    if not times_s:
        return []
    end_s = events["moved"][0].at_s if events["moved"] else run.end_s
    return _without_delays(run, map(Span._make, pairwise([events["remaining"][0].at_s, *times_s, end_s])), 45)


def _without_delays(run: Span, waits: Iterable[Span], limit_s: float) -> list[Span]:
    spans, start_s = [], run.start_s
    for delay in sorted(wait for wait in waits if wait.end_s - wait.start_s > limit_s):
        spans.append(Span(start_s, delay.start_s))
        start_s = max(start_s, delay.end_s + RECOVERY_S)
    return [span for span in (*spans, Span(start_s, run.end_s)) if span.start_s < span.end_s]


# -- sick stories ------------------------------------------------------------------------------------------------------


def fails_repeatedly(events: Events, run: Span) -> list[Span]:
    """Confirm the time from the first to the last failure on the same record."""
    times_s = [event.at_s for event in events["failed"] if event.number == events["failed"][0].number]
    return [Span(times_s[0], min(run.end_s, times_s[-1] + RECOVERY_S))] if len(times_s) > 1 else []


def halts(events: Events, run: Span, after: str = "stopped") -> list[Span]:
    """Confirm that records arrived after the event, and that none of these records was processed."""
    if not events[after]:
        return []
    start_s = events[after][0].at_s
    later = {event.number for event in events["produced"] if event.at_s > start_s + _DELIVERY_REPORT_S}
    end_s = next((event.at_s for event in events["processed"] if event.number in later), run.end_s)
    return [Span(start_s, end_s)] if later else []


def falls_behind(events: Events, run: Span, after: str) -> list[Span]:
    if not events[after]:
        return []
    start_s = events[after][0].at_s
    is_slower = 0 < _count(events["processed"], start_s) < 0.8 * _count(events["produced"], start_s)
    return [Span(start_s, run.end_s)] if is_slower else []


def will_lose_records(events: Events, run: Span) -> list[Span]:
    """Confirm that the consumer's rate does not suffice to read the backlog before the backlog expires."""
    if not events["expires-in"] or not events["processed"]:
        return []
    start_s, left_s = events["expires-in"][0]
    readable = len(events["processed"]) / (run.end_s - start_s) * left_s
    return [Span(start_s, run.end_s)] if readable < events["backlog"][0].number else []


def has_lost_records(events: Events, run: Span) -> list[Span]:
    return [Span(at_s, run.end_s) for at_s, offset in events["deleted-before"] if offset > len(events["processed"])]


def keeps_rebalancing(events: Events, run: Span) -> list[Span]:
    """Confirm repeated rebalances, with no record processed in most seconds."""
    if not events["disturbed"]:
        return []
    span = Span(events["disturbed"][0].at_s, run.end_s)
    busy_s = len({int(event.at_s) for event in events["processed"] if span.covers(event.at_s)})
    return [span] if _count(events["revoked"], span.start_s) > 1 and busy_s < (span.end_s - span.start_s) / 2 else []


def gives_jobs_up(events: Events, run: Span) -> list[Span]:
    failures: Counter[int] = Counter()
    for at_s, number in events["failed"]:
        failures[number] += 1
        if failures[number] == _DELIVERY_LIMIT:
            return [Span(at_s, run.end_s)]
    return []


def move_falls_behind(events: Events, run: Span) -> list[Span]:
    """Confirm a move up to the time at which the most bytes remained to be copied."""
    remaining = events["remaining"]
    peak = max(remaining, key=lambda event: event.number, default=None)
    return [Span(remaining[0].at_s, peak.at_s)] if peak and peak != remaining[0] else []


def disk_fills(events: Events, run: Span) -> list[Span]:
    """Confirm a volume that would be full within an hour, for as long as its free space shrinks without a pause."""
    free = events["free"]
    last = next(
        (earlier for earlier, later in zip(free, free[6:], strict=False) if later.number >= earlier.number), None
    )
    if len(free) < 2 or last == free[0]:
        return []
    last = last or free[-1]
    bytes_per_s = (free[0].number - last.number) / (last.at_s - free[0].at_s)
    return [Span(free[0].at_s, min(last.at_s, run.end_s))] if bytes_per_s * 3600 > last.number else []


def broker_is_away(events: Events, run: Span) -> list[Span]:
    ends_s = [*(event.at_s for event in events["back"]), run.end_s]
    return [Span(event.at_s, end_s) for event, end_s in zip(events["away"], ends_s, strict=False)]


def _count(events: list[Event], after_s: float) -> int:
    return sum(event.at_s > after_s for event in events)
