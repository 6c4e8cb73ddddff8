"""The views of ad-hoc queries and of continuous queries."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard
from textual import events

from logctl.tui.sql import adhoc_run

ORDERS = (
    b'{"customer": "alice", "amount": 30, "card": "4111"}\n'
    b'{"customer": "[red]bob\\u001b[2J", "amount": 5, "card": "5500"}\n'
)
ENDLESS = "SELECT count(*) FROM range(1000000000000000) WHERE hash(range) = 1"
STREAM = "CREATE STREAM {} (customer VARCHAR, amount INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON')"


@pytest.fixture(scope="module")
def address(tmp_path_factory) -> Iterator[str]:
    with running_node(tmp_path_factory.mktemp("node")) as node:
        assert run_command("topic", "create", "orders", "-b", node.address).code == 0
        assert run_command("record", "produce", "orders", "-b", node.address, stdin=ORDERS).code == 0
        yield node.address


def ask(dash, text: str) -> None:
    dash.press("n")
    dash.wait_for("SQL statement")
    dash.app.post_message(events.Paste(text))
    dash.wait_for(text.split("\n")[-1][:20])
    dash.press("enter")


def test_an_adhoc_query_is_written_answered_filtered_and_kept(address):
    with dashboard(address, "sql") as dash:
        dash.wait_for("press e to write a query")
        ask(dash, "SELECT colour FROM orders")
        dash.wait_for("press e to edit the statement")
        ask(dash, "SELECT customer, amount -- both\nFROM orders ORDER BY amount")
        assert "\x1b" not in dash.wait_for("2 rows in")
        assert dash.rows() == [{"CUSTOMER": "[red]bob\\x1b[2J", "AMOUNT": "5"}, {"CUSTOMER": "alice", "AMOUNT": "30"}]
        run = dash.app.view.run
        dash.press("?", "?")
        dash.wait_for("2 rows in")
        assert dash.app.view.run is run
        dash.burst(*"/amount>9", "enter")
        dash.wait_for("1 of 2")
        dash.press("c")
        assert dash.app.clipboard == '{"customer": "alice", "amount": 30}'


def test_a_topic_opens_as_an_adhoc_query_with_the_masks_of_the_dashboard(address):
    with dashboard(address, "topics", size=(200, 40), properties=["logctl.mask=value:$.card"]) as dash:
        dash.wait_for("orders")
        dash.press("S")
        screen = dash.wait_for("2 rows in")
        assert "***" in screen
        assert "4111" not in screen
        dash.press("C")
        assert "--mask 'value:$.card'" in dash.app.clipboard


def test_rows_are_bounded_and_an_adhoc_query_ends_with_x_or_with_its_view(address, monkeypatch):
    monkeypatch.setattr(adhoc_run, "ROWS_MAX", 5)
    with dashboard(address, "sql", "FROM range(100000)") as dash:
        dash.wait_for("only the first 5 rows are shown")
        assert len(dash.rows()) == 5
        ask(dash, ENDLESS)
        dash.wait_for("press x to stop")
        dash.press("x")
        dash.wait_for("stopped after 0 rows")
        dash.press("r")
        dash.wait_for("press x to stop")
        run = dash.app.view.run
        dash.press("2")
        dash.wait_until(lambda: not run.is_running, "the query to end")


def test_a_statement_that_writes_is_previewed_or_refused(address):
    with dashboard(address, "sql", STREAM.format("refused"), read_only=True) as dash:
        dash.wait_for("started with --read-only")
    with dashboard(address, "sql", STREAM.format("previewed")) as dash:
        dash.wait_for("go ahead")
        assert "PREVIEWED" not in run_command("sql", "SHOW STREAMS", "-b", address).out
        dash.press("y")
        dash.wait_until(lambda: dash.app.jobs[0].state.over, "the change")
    assert "PREVIEWED" in run_command("sql", "SHOW STREAMS", "-b", address).out


def test_a_query_is_listed_paused_and_its_result_is_opened(address):
    script = f"{STREAM.format('sales')}; CREATE STREAM large AS SELECT * FROM sales WHERE amount > 10"
    assert run_command("sql", script, "-b", address).code == 0
    with dashboard(address, "queries", size=(140, 40)) as dash:
        dash.wait_for("WHERE amount > 10")
        assert [(row["SINK"], row["STATE"], row["LAG"]) for row in dash.rows()] == [("LARGE", "unassigned", "2")]
        dash.press("Z")
        dash.wait_for("logctl sql query pause")
        dash.press("enter")
        dash.wait_for("go ahead")
        dash.press("y")
        dash.wait_until(lambda: dash.app.jobs[0].state.over, "the change")
        dash.press("escape")
        dash.wait_until(lambda: dash.rows()[0]["STATE"] == "paused", "the query to be paused")
        dash.press("S")
        assert 'FROM "LARGE"' in dash.wait_for("the query returned no rows")
