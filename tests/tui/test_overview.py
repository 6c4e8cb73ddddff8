"""The overview: what needs attention in a cluster, and the way to where it is changed."""

from __future__ import annotations

import pytest
from support.command_runner import run_command
from support.dashboard import dashboard
from support.node import running_node

from logctl.admin.records.produce_rate import ProduceMeter
from logctl.errors import OperationFailed
from logctl.tui.data.collect import Reading, ReadItems
from logctl.tui.data.sources import CHANGES, HEALTH, LAG
from logctl.tui.data.store import ReadingStore
from logctl.tui.screens.overview import Overview
from logctl.tui.widgets.overview_body import sparkline

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        yield running


def group(name, verdict, lag):
    return {
        "name": name, "verdict": verdict, "total_lag": lag, "time_lag_ms": None, "catch_up_ms": None, "reason": "why",
    }  # fmt: skip


@pytest.fixture
def store():
    store = ReadingStore(lambda: 100.0)
    finding = {
        "name": "offline-partitions topic orders", "check": "offline-partitions", "severity": "critical",
        "subject": "topic orders", "sentence": "partition 1 has no leader", "hint": "",
    }  # fmt: skip
    moves = [{"name": "orders:3", "topic": "orders", "adding": [4], "removing": [1], "behind_records": 1200}]
    store.put(Reading(HEALTH.name, ReadItems([finding], facts={"moves": moves}), 99.0))
    groups = [group("fine", "ok", 0), group("late", "warning", 500), group("gone", "stopped", 20)]
    store.put(Reading(LAG.name, ReadItems(groups), 99.0))
    change = {"name": "abc", "state": "done", "at": "2026-01-31T12:00:00.000Z", "title": "create topic orders"}
    store.put(Reading(CHANGES.name, ReadItems([change]), 99.0))
    return store


def test_the_worst_comes_first_in_each_part(store):
    rows = [(one["part"], one["state"], one["subject"], one["what"]) for one in Overview(store).items()]
    assert rows == [
        ("health", "critical", "topic orders", "partition 1 has no leader"),
        ("group", "stopped", "gone", "lag 20, no active consumer"),
        ("group", "warning", "late", "lag 500"),
        ("moving", "running", "orders:3", "to broker 4, 1,200 records left"),
        ("change", "done", "01-31 12:00", "create topic orders"),
    ]


def test_a_part_that_cannot_be_read_keeps_its_rows(store):
    store.put(store.reading(LAG.name)._replace(error=OperationFailed("no coordinator")))
    assert [one["subject"] for one in Overview(store).items() if one["part"] == "group"] == ["gone", "late"]


def test_groups_without_lag_are_one_row(store):
    store.put(Reading(LAG.name, ReadItems([group("a", "ok", 0), group("b", "ok", 3)]), 99.0))
    assert [one["what"] for one in Overview(store).items() if one["part"] == "group"] == ["2 groups without lag"]


def test_a_sparkline_begins_at_zero():
    assert sparkline([0, 4, 8], 10) == "▁▅█"
    assert sparkline([0, 0], 10) == "▁▁"
    assert sparkline([1, 2, 3], 0) == ""


def test_the_produce_rate_is_the_growth_of_the_ends():
    seconds = iter([10.0, 12.0, 14.0])
    meter = ProduceMeter(clock=lambda: next(seconds))
    meter.take({("orders", 0): 100, ("clicks", 0): 5}, whole=True)
    assert meter.rate().total is None
    meter.take({("orders", 0): 140, ("clicks", 0): 7}, whole=True)
    assert meter.rate().by_topic == {"orders": 20.0, "clicks": 1.0}
    meter.take({("orders", 0): 140}, whole=False)
    assert meter.rate().total == 1.0
    assert meter.rate().trend == (21.0, 1.0)


def test_a_narrow_terminal_shows_counters_rate_and_rows(node):
    env = {"LOGCTL_BOOTSTRAP_SERVER": node.address}
    assert run_command("topic", "create", "orders", "--partitions", "3", env=env).code == 0
    with dashboard(node.address, "overview", size=(80, 24)) as dash:
        dash.wait_for("1 broker  1 topic  3 partitions")
        dash.wait_for("0 under min ISR")
        dash.wait_for("produced 0 records/s")
        assert "all checks passed" in dash.text()
        dash.press("enter")
        dash.wait_for("overview › Brokers")
