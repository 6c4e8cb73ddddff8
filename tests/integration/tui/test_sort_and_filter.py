"""Sorts and filters cover the rows that are not on the screen."""

from __future__ import annotations

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as node:
        names, to = [f"t{number:03}" for number in range(101)], ("-b", node.address)
        shape = "--partitions", "5", "--config", "cleanup.policy=compact"
        assert run_command("topic", "create", *names, *shape, "-y", *to).code == 0
        for topic, records in (("t001", 3), ("t089", 5000)):
            assert run_command("record", "produce", topic, "--key", "k", *to, stdin=b"value\n" * records).code == 0
        yield node.address


def wait_for_first(dash, topic, rows):
    def is_shown():
        names = [row["name"] for row in dash.app.table.shown]
        return len(names) == rows and names[0].startswith(topic) and not dash.app.table.coverage.remark

    dash.wait_until(is_shown, f"{rows} rows, beginning with {topic}")


def test_a_click_on_a_title_sorts_all_topics(address):
    with dashboard(address, "topics") as dash:
        lines = dash.wait_for("≤3").splitlines()
        dash.click(*next((line.index("RECORDS") + 3, y) for y, line in enumerate(lines) if "RECORDS" in line))
        wait_for_first(dash, "t089", 101)
        dash.burst(*"/records=0")
        wait_for_first(dash, "t000", 99)
        dash.press("x", "enter")
        dash.wait_for("not '0x'")
        assert dash.app.query_one("Prompt").has_class("open")


@pytest.mark.parametrize(("view", "term"), [("partitions", "end>1k"), ("compaction", "offsets=5000")])
def test_a_filter_finds_a_row_below_the_screen(address, view, term):
    with dashboard(address, view) as dash:
        dash.wait_for("t000")
        dash.burst("/", *term, "enter")
        wait_for_first(dash, "t089", 1)


def test_the_shell_takes_the_same_terms(address):
    options = "--usage", "--filter", "records!=0", "--filter", "t0*", "--sort", "-records", "-o", "name"
    assert run_command("topic", "list", *options, "-b", address).out.split() == ["t089", "t001"]


def test_a_narrow_window_shows_the_column_that_sorts_or_filters(address):
    with dashboard(address, "topics", size=(60, 24)) as dash:
        assert "RECORDS" not in dash.wait_for("t000")
        dash.press(*">" * 6)
        dash.wait_for("RECORDS↓")
        dash.burst("/", *"readers=none", "enter")
        dash.wait_for("READERS")
        wait_for_first(dash, "t089", 101)


@pytest.mark.parametrize(("term", "error"), [("!recrods=0", "no column 'recrods'"), ("records = 0", "is incomplete")])
def test_enter_refuses_what_the_shell_refuses(address, term, error):
    with dashboard(address, "topics") as dash:
        dash.wait_for("t000")
        dash.burst("/", *term, "enter")
        dash.wait_for(error)
        assert dash.app.query_one("Prompt").has_class("open")


@pytest.mark.parametrize(
    ("words", "other"),
    [
        ("group list --filter lag=0 -o name", "group lag --summary"),
        ("group list --filter lag=0 -o json", "group lag --summary"),
        ("topic list --filter records=0", "topic list --usage"),
        ("topic size --sort -records", "topic list --usage"),
    ],
)
def test_a_missing_column_names_the_command_that_has_the_column(address, words, other):
    result = run_command(*words.split(), "-b", address)
    assert result.code == 2
    assert other in result.out + result.err
