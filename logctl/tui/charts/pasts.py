"""The charts and sparklines of groups and topics: the cluster's past, continued by the dashboard's own reads."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.timeline.changes import group_filter
from logctl.tui.charts.drawing import PER_SECOND, RECORDS, Chart, ChartSet, Curve
from logctl.tui.charts.marks import clock_text, time_marks
from logctl.tui.data.collect import PolledSource
from logctl.tui.data.past import LAG_PASTS, cluster_past, group_past, past_series
from logctl.tui.data.series import Series
from logctl.tui.data.sources import LAG
from logctl.tui.data.store import ReadingStore
from logctl.tui.data.trends import GROUP_LAG, GROUP_READS, GROUP_WRITES, TOPIC_WRITES
from logctl.tui.widgets.columns import MUTED, WARNING
from logctl.tui.widgets.styled import Span

_OLD_S: Final = 60.0


def group_charts(store: ReadingStore, group: str, title: str = "Lag") -> ChartSet:
    """Return a group's lag, and its writes against its reads."""
    source = group_past(store, group)
    lag, writes, reads = (
        past_series(store, source.name, group, field).filled_with(store.trend(figure).series(group))
        for field, figure in (("lag", GROUP_LAG), ("writes", GROUP_WRITES), ("reads", GROUP_READS))
    )
    peak = max(filter(None, lag.after(store.now_s() - store.window.span_s).values), default=0)
    remarks = [("or more", WARNING)] if (store.item(LAG.name, group) or {}).get("total_lag_is_minimum") else []
    remarks += [(f"peak {RECORDS.text(peak)}", MUTED)] if peak > (lag.newest or 0) else []
    charts = [
        Chart(
            title, RECORDS, [Curve(lag, "lag")], [*loading_remarks(store, source), *age_remarks(store, lag), *remarks]
        ),
        Chart("Records", PER_SECOND, [Curve(writes, "writes", "writes"), Curve(reads, "reads", "reads")]),
    ]
    past = store.item(source.name, group)
    topics = past["topics"] if past else ()
    clients = {row["client_id"] for row in (store.item(LAG.name, group) or {}).get("partitions", ())}
    is_related = group_filter(group, topics, clients)
    return ChartSet(charts, time_marks(store, past, is_related), past_notes(store, source, group))


def coarse_lag(store: ReadingStore, group: str) -> Series:
    return past_series(store, LAG_PASTS, group, "lag").filled_with(store.trend(GROUP_LAG).series(group))


def topic_writes(store: ReadingStore, topic: str, span_s: float) -> Series:
    """Return the writes to a topic, or to the TOTAL, from the past of the whole cluster."""
    past = past_series(store, cluster_past(store, span_s).name, topic, "writes")
    return continued(past, store.trend(TOPIC_WRITES).series(topic))


def continued(past: Series, own: Series) -> Series:
    """Return a coarse past of rates, replaced by the dashboard's own reads from the first step that these cover."""
    overlap_s = past.after(own.times_s[0]).times_s if own.times_s else ()
    return (own.after(overlap_s[0]) if overlap_s else own).filled_with(past)


def loading_remarks(store: ReadingStore, source: PolledSource) -> Sequence[Span]:
    reading = store.reading(source.name)
    return [("reading the past…", MUTED)] if reading.value is None and reading.error is None else []


def age_remarks(store: ReadingStore, series: Series) -> Sequence[Span]:
    """Return the time of a last value that is no longer the present value."""
    is_old = series.newest is not None and store.now_s() - series.times_s[-1] > _OLD_S
    return [(f"at {clock_text(series.times_s[-1])}", WARNING)] if is_old else []


def past_notes(store: ReadingStore, source: PolledSource, name: str) -> Sequence[Span]:
    """Return why a past, or a part of it, is missing."""
    error = store.reading(source.name).error
    failures = [f"the past was not read: {error.message}"] if error and not store.is_replay else []
    failures += list(store.value(source.name).errors.values())[:1]
    notes = (store.item(source.name, name) or {}).get("notes", ())
    return [*((text, WARNING) for text in failures), *((text, MUTED) for text in notes)]
