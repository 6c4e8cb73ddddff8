"""The charts of the overview: the writes to the cluster, and the lag of a group. Both follow the selected row."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.admin.listings.units import rate_text
from logctl.tui.charts.drawing import PER_SECOND, Chart, ChartSet, Curve
from logctl.tui.charts.marks import time_marks
from logctl.tui.charts.pasts import age_remarks, group_charts, loading_remarks, past_notes, topic_writes
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.data.past import cluster_past, group_past, lag_pasts
from logctl.tui.data.sources import HEALTH, LAG
from logctl.tui.data.store import ReadingStore
from logctl.tui.data.trends import BROKER_IN, BROKER_OUT, SPAN_S, TOTAL
from logctl.tui.widgets.columns import MUTED
from logctl.tui.widgets.styled import Span

_MEAN_S: Final = 30.0
"""Records and bytes are read at different times, so only their means over several reads agree."""


class OverviewCharts(NamedTuple):
    """`topic`: TOTAL for the whole cluster. `group`: None on a cluster without groups."""

    store: ReadingStore
    topic: str
    group: str | None

    @classmethod
    def of_row(cls, store: ReadingStore, row: Item, usual_group: str | None) -> OverviewCharts:
        group = row["name"] if row.get("panel") == "group" else group_of_cause(row) or usual_group
        return cls(store, row["name"] if row.get("panel") == "topic" else TOTAL, group)

    def sources(self) -> Sequence[PolledSource]:
        """Return the sources of the charts and of the sparklines."""
        store = self.store
        of_groups = [group_past(store, self.group)] if self.group is not None else []
        of_groups += [lag_pasts(store)] if store.items(LAG.name) else []
        return *of_groups, cluster_past(store, SPAN_S), cluster_past(store, store.window.span_s)

    def shown(self) -> ChartSet:
        store, topic, group = self
        source = cluster_past(store, store.window.span_s)
        rates = topic_writes(store, topic, store.window.span_s)
        writes = Chart(
            f"Writes to {topic}" if topic else "All writes",
            PER_SECOND,
            [Curve(rates, "writes")],
            [*loading_remarks(store, source), *age_remarks(store, rates), *(() if topic else self._byte_rates())],
            mean_s=0.0 if topic else _MEAN_S,
        )
        charts, marks, notes = (
            ChartSet((), time_marks(store)) if group is None else group_charts(store, group, f"Lag of {group}")
        )
        return ChartSet([writes, *charts], marks, [*past_notes(store, source, topic), *notes])

    def _byte_rates(self) -> Sequence[Span]:
        facts = {} if self.store.is_stale(HEALTH) else self.store.value(HEALTH.name).facts
        brokers, texts = facts.get("broker_figures") or (), []
        for direction, figure in (("in", BROKER_IN), ("out", BROKER_OUT)):
            if facts.get(figure.field) is not None:
                trend = self.store.trend(figure)
                rate = round(sum(trend.series(broker["name"]).recent_mean(_MEAN_S) or 0 for broker in brokers))
                texts.append(
                    f"{direction} {rate_text(rate)}{'+' if facts.get(f'bytes_{direction}_is_partial') else ''}"
                )
        return [(text, MUTED) for text in (*texts, f"{_MEAN_S:.0f} s mean")]


def group_of_cause(cause: Item) -> str | None:
    kind, _, name = str(cause.get("subject")).partition(" ")
    return name if kind == "group" else None
