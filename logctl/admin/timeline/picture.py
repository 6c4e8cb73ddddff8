"""A history for a terminal: its charts, followed by events, gaps and notes."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator
from typing import Final

from logctl.admin.listings.units import duration_text, iso_time
from logctl.admin.listings.wording import counted
from logctl.admin.timeline.chart import Line, Row, TimeChart
from logctl.admin.timeline.listing import lag_text
from logctl.admin.timeline.points import OffsetHistory
from logctl.admin.timeline.words import EventKind, explanation

MARKS: Final[dict[EventKind, str]] = {"rebalanced": "B", "resumed": "R", "stalled": "S", "rewound": "W", "changed": "C"}
"""In one column, a later kind hides an earlier kind."""
_EVENTS_SHOWN: Final = 12


def charts_of(history: OffsetHistory) -> list[TimeChart]:
    """Return the chart of the lag, if an earlier lag is known, and the chart of the rates."""
    points = history.points
    times_ms = [point.at_ms for point in points]
    marks = [(event.at_ms, mark) for kind, mark in MARKS.items() for event in history.events if event.kind == kind]
    writes = Line("writes", "writes", [point.produce_rate for point in points])
    reads = Line("reads", "reads", [point.commit_rate for point in points])
    if any(rate is not None for rate in reads.values):
        rates = TimeChart("Records a second", times_ms, [writes, reads], marks)
    else:
        rates = TimeChart("Records written a second", times_ms, [writes], marks)
    if all(point.lag is None for point in points[:-1]):
        return [rates]
    peak = max(points, key=lambda point: point.lag or 0)
    title = "Lag in records"
    if peak.lag:
        title += f": peak {lag_text(peak.lag, any(point.lag_is_minimum for point in points))}"
        title += f" at {_clock(history, peak.at_ms)}, last {lag_text(points[-1].lag, points[-1].lag_is_minimum)}"
    return [TimeChart(title, times_ms, [Line("lag", "lag", [point.lag for point in points])], marks), rates]


def picture(subject: str, history: OffsetHistory, width: int, height: int, is_ascii: bool) -> list[Row]:
    """Draw a history for a terminal of this size."""

    def wrapped(text: str, indent: int = 2) -> list[str]:
        return textwrap.wrap(text, max(20, width - indent), subsequent_indent=" " * indent, break_on_hyphens=False)

    first, last = history.points[0], history.points[-1]
    period = f"{_date_and_time(first.at_ms)} to {_clock(history, last.at_ms)} UTC"
    charts = charts_of(history)
    heading = f"{subject}, {counted(len(history.timeline.places), 'partition')}"
    if len(charts) == 1 and last.lag is not None:
        heading += f", lag {lag_text(last.lag, last.lag_is_minimum)}"
    rows: list[Row] = [[(heading, "title")]]
    rows += ([(line, "axis")] for line in wrapped(f"{period}, every {duration_text(history.step_ms)}, by record time"))
    for chart in charts:
        rows += [[], *chart.rows(width, min(16, max(12, (height - 12) // len(charts))), is_ascii=is_ascii)]
    if history.events:
        rows += [[], [("Events", "title")]]
    changes = [event for event in history.events if event.kind == "changed"]
    others = [event for event in history.events if event.kind != "changed"]
    shown = sorted(others, key=lambda event: (event.kind != "rebalanced", event.at_ms))[-_EVENTS_SHOWN:]
    shown += changes[-_EVENTS_SHOWN:]
    for event in sorted(shown):
        line, *rest = wrapped(f"{_clock(history, event.at_ms)}  {event.kind:<10}  {event.detail}")
        rows.append([(f"{MARKS[event.kind]} ", "mark"), (line, "text")])
        rows += ([(line, "text")] for line in rest)
    if hidden := len(history.events) - len(shown):
        rows.append([(f"  and {hidden:,} more; -o wide lists all events", "axis")])
    if sentences := list(remarks(history)):
        rows.append([])
        rows += ([(line, "text")] for sentence in sentences for line in wrapped(sentence))
    return rows


def remarks(history: OffsetHistory) -> Iterator[str]:
    """Yield a sentence and a hint for each reason of gaps, then the notes."""
    gaps = history.gaps
    for reason in dict.fromkeys(gap.reason for gap in gaps):
        same, (sentence, remedy) = [gap for gap in gaps if gap.reason == reason], explanation(reason)
        first, last = _clock(history, same[0].from_ms), _clock(history, same[-1].until_ms)
        when = f"at {first}" if first == last else f"from {first} to {last}"
        yield f"{'gap' if len(same) == 1 else counted(len(same), 'gap')} {when}: {sentence}"
        if remedy:
            yield f"hint: {remedy}"
    if partial_ms := [point.at_ms for point in history.points if point.lag_is_minimum]:
        yield f"note: the lag is a minimum from {_clock(history, partial_ms[0])} to {_clock(history, partial_ms[-1])}"
    yield from (f"note: {note}" for note in history.notes)


def _date_and_time(at_ms: int) -> str:
    return iso_time(at_ms)[:19].replace("T", " ")


def _clock(history: OffsetHistory, at_ms: int) -> str:
    """Format a time, with its date if the history has several days."""
    is_one_day = iso_time(history.points[0].at_ms)[:10] == iso_time(history.points[-1].at_ms)[:10]
    return _date_and_time(at_ms)[11 if is_one_day else 0 :]
