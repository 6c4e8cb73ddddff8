"""Partitions, log directories and compacted topics in the dashboard, on a real node."""

from __future__ import annotations

import re

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard

from logctl.admin.listings.filters import RowFilter
from logctl.tui.data.store import ReadingStore
from logctl.tui.screens.compaction import Compaction
from logctl.tui.screens.partitions import Partitions
from logctl.tui.widgets.columns import ALERT


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        for words, stdin in (
            (("topic", "create", "orders", "--partitions", "3"), b""),
            (("topic", "create", "users", "--config", "cleanup.policy=compact"), b""),
            (("record", "produce", "orders", "--json"), b'{"partition": 1, "value": "x"}\n' * 7),
        ):
            done = run_command(*words, "-b", running.address, stdin=stdin)
            assert done.code == 0, done.stderr
        yield running


def test_partitions_of_a_topic_have_offsets_and_lose_records(node):
    with dashboard(node.address, "partitions", "orders") as dash:
        dash.wait_for("orders:2")
        dash.press("j")
        dash.wait_until(
            lambda: any("orders:1" in line and " 7 " in line for line in dash.text().splitlines()), "the end offset 7"
        )
        dash.press("ctrl+d")
        dash.wait_for("topic trim")
        dash.type("5")
        dash.wait_for("logctl topic trim orders:1 --before-offset 5")
        dash.press("enter")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("topic trim: done")


def test_the_offsets_of_rows_that_come_into_the_window_are_read(node):
    with dashboard(node.address, "partitions", size=(80, 6)) as dash:
        dash.wait_for(" 0 B ")
        dash.press("G")
        assert "users:0" in dash.wait_until_gone("…")


def test_log_directories_lead_to_the_partitions_in_them(node):
    with dashboard(node.address, "logdirs", "1", size=(80, 24)) as dash:
        dash.wait_for(" ok")
        dash.press("enter")
        dash.wait_for("Partitions broker=1")
        dash.wait_for("users:0")
        dash.press("colon")
        dash.type("partitions broker=x")
        dash.press("enter")
        dash.wait_for("'x' is not the id of a broker")


def test_compacted_topics_are_listed_with_their_cleaning_settings(node):
    with dashboard(node.address, "compaction", size=(80, 24)) as dash:
        dash.wait_for("users")
        assert "orders" not in dash.wait_for("above 50% dirty")
        dash.press("e")
        dash.wait_for("now 0.5")


def test_plain_text_finds_compacted_topics_by_name_and_not_by_policy():
    columns = [column.for_filter() for column in Compaction(ReadingStore()).columns()]
    rows = [{"name": name, "cleanup.policy": "compact"} for name in ("companies", "users")]
    assert RowFilter("comp", columns).select(rows)[0] == rows[:1]
    assert RowFilter("policy=comp", columns).select(rows)[0] == rows


def test_a_log_in_the_active_segment_is_uncompacted_until_it_is_triggered(node):
    updates = "".join(f"{n % 100}:{n}\n" for n in range(20_000)).encode()
    assert run_command("record", "produce", "users", "-K", ":", "-b", node.address, stdin=updates).code == 0
    with dashboard(node.address, "compaction", size=(80, 24)) as dash:
        assert re.search(r"users .* held +100%", dash.wait_for("by active segment"))
        dash.press("X")
        dash.wait_for("compact 1 partition now")
        dash.press("y")
        dash.wait_for("KiB before")


def test_the_worst_fault_of_a_partition_comes_first_and_decides_on_the_colour():
    [column] = [column for column in Partitions(ReadingStore()).columns() if column.title == "FAULTS"]
    row = {"faults": ["under-replicated", "under-min-isr", "no-preferred-leader"]}
    assert (column.text(row), column.style(row)) == ("under-min-isr + under-replicated + no-preferred-leader", ALERT)
