"""The pane of a broker: its traffic, its data and its busiest partitions, and the load of a logctl node."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.listings.columns import plain
from logctl.admin.listings.units import duration_text, size_text
from logctl.tui.charts.drawing import BYTES_PER_SECOND, PER_SECOND, Chart, ChartSet, Curve, Unit
from logctl.tui.charts.marks import time_marks
from logctl.tui.charts.pasts import continued, loading_remarks, past_notes
from logctl.tui.data import trends
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.past import cluster_past, led_by, past_series
from logctl.tui.data.series import Series
from logctl.tui.data.sources import CHANGES, PRODUCE_RATE
from logctl.tui.data.store import ReadingStore
from logctl.tui.panes.parts import current_items, relative_bars
from logctl.tui.view import PaneTable
from logctl.tui.widgets.columns import MUTED, listed
from logctl.tui.widgets.styled import Span

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.wire.messages.describe_build import LoadTotals

_PATIENCE_S: Final = 2.0
_BAR_CELLS: Final = 12
_PERCENT: Final = Unit(lambda percent: f"{percent:.0f}%", scales=((1, "%"),))
_LATENCY: Final = Unit(
    lambda time_ms: f"{time_ms:.2g} ms" if time_ms < 10 else duration_text(time_ms),
    scales=((0.001, "µs"), (1, "ms"), (1000, "s")),
)
_BYTES: Final = Unit(lambda size: size_text(round(size)), is_rate=False, scales=BYTES_PER_SECOND.scales)
_LOAD_FIELDS: Final = (
    ("loop busy", trends.NODE_BUSY, _PERCENT),
    ("requests", trends.NODE_REQUESTS, PER_SECOND),
    ("produce", trends.NODE_PRODUCE, _LATENCY),
    ("flush", trends.NODE_FLUSH, _LATENCY),
)


class _LoadReader:
    """Reads the load of each broker since the last read."""

    def __init__(self) -> None:
        self._totals: Mapping[int, LoadTotals] = {}

    def __call__(self, session: Session, visible: Sequence[str]) -> ReadItems:
        from logctl.admin.nodes.node_load import loads_between
        from logctl.client.admin.builds import load_totals

        session.cluster.refresh(session.deadline, ())
        before, self._totals = self._totals, load_totals(session.cluster, session.deadline.at_most(_PATIENCE_S))
        loads = loads_between(before, self._totals)
        return ReadItems([{"name": f"node-{broker}", **load._asdict()} for broker, load in loads.items()])


def _load_source() -> PolledSource:
    return PolledSource(trends.NODE_LOAD, 2.0, _LoadReader())


def broker_sources(store: ReadingStore) -> Sequence[PolledSource]:
    """Return the sources of the pane. They are the same for all brokers, so that a move of the cursor leaves no gap."""
    return cluster_past(store, store.window.span_s), PRODUCE_RATE, _load_source(), CHANGES


def load_fields(store: ReadingStore, broker: Item) -> list[tuple[str, Span]]:
    """Return the present load as text, since a small pane has no room for its charts."""
    return [
        (label, (unit.text(load[figure.field]), ""))
        for load in current_items(store, _load_source())
        for label, figure, unit in _LOAD_FIELDS
        if load["name"] == broker["name"] and load[figure.field] is not None
    ]


def broker_charts(store: ReadingStore, broker: Item) -> ChartSet:
    """Return the charts of the figures that the cluster reports."""

    def series(figure: trends.Figure) -> Series:
        return store.trend(figure).series(broker["name"])

    def live(title: str, unit: Unit, *curves: Curve) -> list[Chart]:
        known = [curve for curve in curves if curve.series.is_known]
        return [Chart(title, unit, known, is_live=True)] if known else []

    if "broker" not in broker["roles"]:
        return ChartSet()
    source, name = cluster_past(store, store.window.span_s), led_by(broker["id"])
    writes = continued(past_series(store, source.name, name, "writes"), series(trends.BROKER_WRITES))
    loading = loading_remarks(store, source)
    sampled = [("sampled", MUTED)] if store.fact(PRODUCE_RATE.name, "partial") else []
    led = Chart("Writes as leader", PER_SECOND, [Curve(writes, "writes")], [*loading, *sampled])
    bytes_out = scraped if (scraped := series(trends.BROKER_OUT)).newest is not None else series(trends.NODE_OUT)
    traffic = Curve(series(trends.BROKER_IN), "writes", "in"), Curve(bytes_out, "reads", "out")
    times = Curve(series(trends.NODE_PRODUCE), "writes", "produce"), Curve(series(trends.NODE_FLUSH), "reads", "flush")
    charts = [
        *([led] if writes.is_known or loading else []),
        *live("Bytes", BYTES_PER_SECOND, *traffic),
        *live("Event loop busy", _PERCENT, Curve(series(trends.NODE_BUSY), "lag")),
        *live("Latency", _LATENCY, *times),
        *live("Requests", PER_SECOND, Curve(series(trends.NODE_REQUESTS), "reads")),
        *live("Data on disk", _BYTES, Curve(series(trends.BROKER_SIZE), "reads")),
    ]
    return ChartSet(charts, time_marks(store), past_notes(store, source, name)) if charts else ChartSet()


def busiest_table(store: ReadingStore, broker: Item) -> PaneTable:
    """Return the partitions with the most writes among those that the broker leads."""
    leaders = () if store.is_stale(PRODUCE_RATE) else store.fact(PRODUCE_RATE.name, trends.BROKER_WRITES.fact) or ()
    for leader in leaders:
        if leader["name"] == broker["name"]:
            rows = [{"name": name, "writes": rate} for name, rate in leader["busiest"]]
            bars = relative_bars("WRITES", rows, "writes", PER_SECOND.text, _BAR_CELLS)
            return PaneTable([listed(plain("BUSIEST-PARTITION", "name")), *bars], rows, leader["written"])
    return PaneTable((), ())
