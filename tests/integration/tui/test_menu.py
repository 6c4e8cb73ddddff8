"""The menu of actions, on a real cluster: few keys from a topic's row to each duty, and present values."""

from __future__ import annotations

import json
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


def test_marked_topics_get_one_retention_in_one_plan_and_one_undo_restores_each(node):
    def logctl(words):
        result = run_command(*words.split(), "-b", node.address)
        assert result.code == 0, result
        return result.out

    def settings():
        items = json.loads(logctl("config list --topic web-* -o json"))["settings"]
        return {(item["entity_name"], item["name"]): item["value"] for item in items}

    def plans():
        return len(logctl("audit list -o name").splitlines())

    for words in ("a --config retention.ms=1d --config retention.bytes=1GiB", "b --config retention.ms=3d", "c", "d"):
        logctl(f"topic create web-{words}")
    before, plans_before = settings(), plans()
    with dashboard(node.address, size=(80, 24)) as dash:
        dash.wait_for("web-d")
        dash.press("/", *"web-", "enter", "space", "space", "space", "K")
        dash.wait_for("Clone: takes one row, and 3 are marked; esc removes the marks")
        dash.press("a")
        dash.press(key_of(dash.wait_for("3 marked topics"), "Retention"))
        dash.wait_for("differs: 1 d, 3 d, 7 d")
        dash.press(*"9d", "enter")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_until(lambda: all(job.state.over for job in dash.app.jobs), "the end of the job")
    assert settings() == before | {(f"web-{name}", "retention.ms"): "777600000" for name in "abc"}
    assert plans() == plans_before + 1
    logctl("audit undo last -y")
    assert settings() == before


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
