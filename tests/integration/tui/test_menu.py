"""The menu of actions, on a real cluster: few keys from a topic's row to each duty, and present values."""

from __future__ import annotations

import re

import pytest
from support.clusters.real_cluster import running_nodes
from support.command_runner import run_command
from support.dashboard import dashboard

from logctl.engine.config.authorizer_settings import STANDARD

KEYS_MAX = 4
DUTIES = {
    "Readers": ("", r"billing .* 3 "),
    "Move": ("2", "--to-brokers 2"),
    "Grant access": ("bob", "User:bob --operation read"),
    "Retention": ("2d", r"--config retention\.ms=2d"),
    "Compact now": ("", "compact trigger prices"),
    "Add partitions": ("5", "--partitions 5"),
    "Empty": ("", "topic trim prices --to-latest"),
    "Delete": ("", "topic delete prices"),
}
"""Entry of the menu -> the value that is typed, and what the preview shows."""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    settings = {"authorizer.class.name": STANDARD, "super.users": "User:ANONYMOUS"}
    with running_nodes(tmp_path_factory.mktemp("nodes"), 2, settings) as nodes:
        running = nodes[1]
        for words, stdin in (
            ("topic create orders --config retention.ms=3d", b""),
            ("topic create prices --replica-assignment 1 --config cleanup.policy=compact,delete", b""),
            ("record produce prices -K :", b"a:1\na:2\nb:1\n"),
            ("group reset billing --topic prices --to-earliest -y", b""),
        ):
            assert run_command(*words.split(), "-b", running.address, stdin=stdin).code == 0
        yield running


def select(dash, topic):
    dash.wait_for(f" {topic} ")
    dash.press("/", *topic, "enter")


def key_of(screen, title):
    return re.search(rf"│ (\S+) +{title}\b", screen)[1]


def test_each_duty_of_a_topic_is_at_most_four_keys_from_its_row(node):
    with dashboard(node.address, size=(100, 30)) as dash:
        select(dash, "prices")
        for title, (value, shown) in DUTIES.items():
            dash.press("a")
            keys = ["a", key_of(dash.wait_for("3 records"), title)]
            dash.press(keys[-1])
            if type(dash.app.screen).__name__ == "FormScreen":
                dash.type(value)
                dash.press("enter")
                keys.append("enter")
            if title != "Readers":
                dash.wait_for("y go ahead")
            dash.wait_until(lambda shown=shown: re.search(shown, dash.text()), shown)
            assert len(keys) <= KEYS_MAX
            while len(dash.app.screen_stack) > 1 or dash.app.view.name != "topics":
                dash.press("escape")


def test_the_menu_shows_present_values_and_why_an_entry_does_not_apply(node):
    with dashboard(node.address, "configs", "orders", size=(80, 24)) as dash:
        dash.press("a")
        dash.wait_for("Topic orders")
        assert re.search(r"Retention +3 d", dash.wait_for("not a compacted topic"))
        dash.wait_for("no group reads the topic")
        dash.press("X")
        dash.wait_for("Compact now: not a compacted topic")
        dash.press("e")
        dash.wait_for("Edit topic orders")
        dash.wait_for("now 3 d")
        dash.wait_for("now delete")


def test_a_read_only_menu_opens_pages_and_refuses_changes(node):
    with dashboard(node.address, read_only=True) as dash:
        select(dash, "prices")
        dash.press("a", "ctrl+d")
        assert "started with --read-only" in dash.wait_for("Delete: ")
        dash.wait_for("billing: lag 3")
        dash.press("l")
        dash.wait_for("Groups that read prices")


def test_a_view_that_is_opened_by_name_keeps_the_topic_and_hides_internal_topics(node):
    with dashboard(node.address) as dash:
        select(dash, "prices")
        dash.press(":", *"co", "enter")
        dash.wait_for("above 50% dirty")
        assert [row["NAME"] for row in dash.rows()] == ["prices"]
        dash.press(":", *"cfg", "enter")
        dash.wait_for("Settings of topic prices")
