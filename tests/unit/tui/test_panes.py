"""The panes of topics and brokers leave out what is unknown, and rank their rows."""

from logctl.common.errors import AccessDenied
from logctl.tui.data.collect import Reading, ReadItems
from logctl.tui.data.store import ReadingStore
from logctl.tui.panes.broker import broker_charts, broker_sources, busiest_table, load_fields
from logctl.tui.panes.topic import TopicPane
from logctl.tui.screens.partitions import Partitions

BROKER = {"name": "node-1", "id": 1, "roles": ["broker"]}


def test_a_broker_has_only_the_charts_of_reported_figures():
    store = ReadingStore(lambda: 1.0)
    for source in broker_sources(store):
        store.put(Reading(source.name, error=AccessDenied("refused")))
    assert not any([*broker_charts(store, BROKER), load_fields(store, BROKER), busiest_table(store, BROKER).items])
    store.put(Reading("health", ReadItems((), facts={"broker_figures": [BROKER | {"bytes_in_per_s": 7}]}), 1.0))
    [chart] = broker_charts(store, BROKER).charts
    assert [(curve.name, curve.series.newest) for curve in chart.curves] == [("in", 7)]


def test_faulty_partitions_come_before_busy_ones_and_unknown_figures_give_no_skew():
    store = ReadingStore(lambda: 1.0)
    pane = TopicPane(store, "orders", tuple)
    rows = [
        {"name": f"orders:{number}", "partition": number, "writes": writes, "size_bytes": None, "faults": faults}
        for number, (writes, faults) in enumerate([(1, ["no-preferred-leader"]), (9, []), (None, ["offline"])])
    ]
    store.put(Reading(pane.shares.name, ReadItems(rows), 1.0))
    table = pane.partition_table(rows, {column.title: column for column in Partitions(store).columns()})
    assert [row["partition"] for row in table.items] == [2, 1, 0]
    assert [column.title for column in table.columns][-2:] == ["FAULTS", "WRITES"]
    assert pane.skew_fields() == []
