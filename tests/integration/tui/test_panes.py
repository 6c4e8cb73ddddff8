"""The panes of a topic and of a broker, on a node with default settings."""

import re

import pytest
from confluent_kafka import Producer
from support.clients.filled_topics import fill
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard

from logctl.tui.data.past import cluster_past, led_by, past_series


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        for topic in ("orders", "returns"):
            fill(running.address, topic, [(None, b"old")] * 40, partitions=4, retention_ms="-1")
        reset = "group reset billing --topic orders --topic returns --to-offset 3 -y -b"
        assert run_command(*reset.split(), running.address).code == 0
        yield running


def write_until_shown(node, dash, *patterns):
    producer = Producer({"bootstrap.servers": node.address, "client.id": "shop"})
    dash.app.collector.pace = 0.1

    def is_shown():
        producer.produce("returns", b"new", partition=2)
        producer.flush()
        screen = dash.text()
        return all(re.search(pattern, screen) for pattern in patterns)

    dash.press("r")
    dash.wait_until(is_shown, f"all of {patterns}")


def test_a_lag_without_some_partitions_is_marked_as_a_lower_bound(tmp_path):
    with running_node(tmp_path) as node:
        fill(node.address, "orders", [(None, b"old")] * 40, partitions=4, retention_ms="-1")
        reset = "group reset billing --topic orders:0 --to-offset 3 -y -b"
        assert run_command(*reset.split(), node.address).code == 0
        with dashboard(node.address, "topics", size=(80, 24)) as dash:
            dash.wait_for("billing (no members) lag 7+")


def test_a_small_pane_has_a_chart_and_the_lag_in_this_topic_alone(node):
    with dashboard(node.address, "topics", size=(80, 24)) as dash:
        dash.wait_for("billing (no members) lag 28")
        dash.wait_for("Writes  ")
        dash.press("P")
        dash.wait_for("Writes to all partitions")


def test_a_topic_shows_its_hot_partition_first_and_its_writer(node):
    with dashboard(node.address, "topics", size=(140, 40)) as dash:
        dash.wait_for("returns")
        dash.press("down")
        write_until_shown(node, dash, "busiest partition 2, 4.0x the mean", r"PARTITION .*\n\W+2 ", r"shop .*B/s")
        write_until_shown(node, dash, r"Writes  [1-9]")
        assert dash.app.store.reading("produce rate").value is None, "only the selected topic is read"


def test_a_broker_shows_its_load_without_a_metrics_endpoint(node):
    with dashboard(node.address, "brokers", size=(140, 40)) as dash:
        load = r"loop busy \d+%  requests \S+/s  produce \S+ m?s"
        write_until_shown(node, dash, load, "Event loop busy", "Data on disk", r" out \d", r"returns:2 .*/s")
        store = dash.app.store
        dash.wait_until(lambda: store.items(cluster_past(store, 900).name), "the past")
        led, whole = (past_series(store, cluster_past(store, 900).name, name, "writes") for name in (led_by(1), ""))
        assert led == whole


def test_a_small_terminal_shows_twelve_rows_until_a_key_asks_for_the_chart(node):
    names = [f"spare-{number}" for number in range(20)]
    assert run_command("topic", "create", *names, "-y", "-b", node.address).code == 0
    with dashboard(node.address, "topics", size=(80, 24)) as dash:
        dash.wait_for("billing (no members) lag 28")
        assert dash.app.table.lines == 12
        dash.press("left")
        dash.wait_until(lambda: dash.app.table.lines == 6, "the pane to grow")
        dash.press("escape")
        dash.wait_until(lambda: dash.app.table.lines == 12, "the pane to shrink")
    assert run_command("topic", "delete", *names, "-y", "-b", node.address).code == 0
