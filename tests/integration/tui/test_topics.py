"""Topics in the dashboard, on a real node."""

from __future__ import annotations

import pytest
from support.clusters.node import running_node
from support.dashboard import dashboard

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.listings.order import in_order
from logctl.admin.listings.units import NOT_READ
from logctl.admin.nodes.cluster_view import ClusterView, faulty_topics
from logctl.tui.data.collect import Reading, ReadItems
from logctl.tui.data.store import ReadingStore
from logctl.tui.screens.topics import Topics
from logctl.tui.widgets.columns import ALERT, WARNING


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        yield running


def test_a_topic_is_created_and_undone(node):
    with dashboard(node.address, "topics") as dash:
        dash.press("n")
        dash.wait_for("New topic")
        dash.type("orders")
        dash.press("enter")
        dash.wait_for("create topic orders")
        dash.press("y")
        dash.wait_for("created topic orders: partitions 1")
        dash.press("enter")
        dash.wait_until_gone("topic create: done")
        dash.wait_for(" orders ")


def test_faults_stand_beside_the_topic_and_bring_the_clusters_own_into_view():
    replicas = Partition(0, 1, 0, (1, 2), (1,), (2,)), Partition(1, None, 0, (2, 1), (), (1, 2))
    topics = {
        "fine": Topic("fine", b"", False, (Partition(0, 1, 0, (1,), (1,), ()),)),
        "orders": Topic("orders", b"", False, replicas),
        "__own": Topic("__own", b"", True, replicas[:1]),
    }
    found = faulty_topics(ClusterView("c", 1, {}, topics, {"orders": 1}))
    store = ReadingStore()
    view = Topics(store)
    [column] = [one for one in view.columns() if one.title == "FAULTS"]
    rows = {name: {"name": name, "internal": topic.internal} for name, topic in topics.items()}
    assert column.text(rows["fine"]) == NOT_READ
    facts = {"faulty_topics": {name: counts._asdict() for name, counts in found.items()}}
    store.put(Reading("health", ReadItems((), facts=facts)))
    assert {name: (column.text(row), column.style(row), view.internal(row)) for name, row in rows.items()} == {
        "fine": ("-", "", False),
        "orders": ("1 offline, 1 under min ISR, 2 under-replicated", ALERT, False),
        "__own": ("1 under-replicated", WARNING, False),
    }
    assert [row["name"] for row in in_order([*rows.values()], column.value, descending=True)][:2] == ["orders", "__own"]


def test_read_only_refuses_a_change(node):
    with dashboard(node.address, "topics", read_only=True) as dash:
        dash.press("n")
        dash.wait_for("New topic: the dashboard was started with --read-only")


def test_keys_that_arrive_together_are_handled_one_after_the_other(node):
    with dashboard(node.address, "topics") as dash:
        dash.burst(*":groups", "enter", *":g", "enter", "?", "q", ":", *"topics", "enter", "n", *"typed-ahead", "enter")
        dash.wait_for("create topic typed-ahead")
        assert [place.view for place in dash.app.navigation.history] == ["topics", "groups"]
