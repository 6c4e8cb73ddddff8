"""Charts that open with the past of a real node."""

import time

import pytest
from confluent_kafka import Producer
from support.clients.committed import Committed
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard

RATE = 3


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """Topic orders got RATE records a second from 50 to 5 minutes ago."""
    with running_node(tmp_path_factory.mktemp("node"), {"offsets.topic.num.partitions": "1"}) as running:
        assert run_command("topic", "create", "orders", "-y", "-b", running.address).code == 0
        producer, now_s = Producer({"bootstrap.servers": running.address}), int(time.time())
        for at_s in range(now_s - 3000, now_s - 300):
            for _ in range(RATE):
                producer.produce("orders", b"x", timestamp=at_s * 1000)
        assert producer.flush(30) == 0
        yield running


def test_the_overview_reads_the_writes_of_half_an_hour_ago(node):
    with dashboard(node.address, "overview", size=(140, 40)) as dash:
        dash.wait_for("t 15 min")
        dash.press("t", *["left"] * 15)
        assert "t 1 h" in dash.wait_for(f"All writes  {RATE}/s  at ")
        dash.press("escape")
        dash.wait_for("All writes  0/s")


def test_a_group_has_its_events_and_the_change_at_the_cursor_is_undone(node):
    for offset in (500, 200):
        Committed(node.address, "billing").put("orders", {0: offset})
    assert run_command("topic", "alter", "orders", "--config", "retention.ms=99d", "-y", "-b", node.address).code == 0
    quota = "quota", "set", "consumer_byte_rate=4KiB", "--client", "billing", "-y", "-b", node.address
    assert run_command(*quota).code == 0
    assert "retention.ms" in run_command("topic", "describe", "orders", "-b", node.address).out
    with dashboard(node.address, "groups", size=(140, 40)) as dash:
        dash.wait_for("rewound: by 300 records in orders:0")
        dash.wait_for("more mark")  # the group has no member with the quota's client id
        dash.press("shift+left", "u")
        dash.wait_for("go ahead")
        dash.press("y")
        dash.wait_for(": done")
    assert "retention.ms" not in run_command("topic", "describe", "orders", "-b", node.address).out
    assert "billing" in run_command("quota", "list", "-b", node.address).out
