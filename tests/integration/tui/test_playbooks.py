"""Playbooks in the dashboard: the catalogue, the form of their parameters, and live steps."""

from __future__ import annotations

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard

from logctl.common.system.folders import config_home


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        yield running


TRIAL = """
name: a-trial
description: Make a topic.
parameters:
  topic: {type: topic, description: What it is called.}
steps:
  - name: make ${topic}
    change: topic create
    with: {topics: ["${topic}"]}
  - tell: ${topic} is there
"""


def test_a_playbook_is_chosen_filled_in_and_run(node):
    folder = config_home() / "playbooks"
    folder.mkdir(parents=True)
    (folder / "a-trial.yaml").write_text(TRIAL)
    with dashboard(node.address, "playbooks") as dash:
        dash.wait_for("raise-replication-factor")
        dash.press("I")
        dash.wait_for("what it is called".capitalize())
        dash.press("escape", "enter")
        dash.wait_for("logctl playbook run a-trial")
        dash.press("enter")
        dash.wait_for("Topic is required")
        dash.type("pears")
        dash.wait_for("-p topic=pears")
        dash.press("enter")
        dash.wait_for("go ahead")
        dash.press("y")
        assert "✓ make pears" in dash.wait_for("pears is there")


def test_a_report_runs_read_only_without_a_confirmation(node):
    with dashboard(node.address, "playbooks", size=(80, 24), read_only=True) as dash:
        dash.wait_for("add-broker-and-rebalance")
        dash.burst("/", *"weekly", "enter", "enter")
        dash.wait_for("Fail on")
        dash.press("enter")
        screen = dash.wait_for("weekly-health-report: done")
        assert "- No finding" in screen
        assert "each topic" not in screen


def start(dash, text: str) -> None:
    folder = config_home() / "playbooks"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "a-case.yaml").write_text(f"name: a-case\ndescription: A case.\n{text}")
    dash.burst("r")
    dash.wait_for("a-case")
    dash.burst("home", "enter")


CREATE = "  - {name: make plums, change: topic create, with: {topics: [plums]}}\n"


def test_a_playbook_with_a_change_is_refused_read_only(node):
    with dashboard(node.address, "playbooks", read_only=True) as dash:
        start(dash, f"steps:\n{CREATE}")
        assert "go ahead" not in dash.wait_for("refused: the dashboard was started with --read-only")


def test_a_playbook_runs_only_in_its_contexts(node):
    with dashboard(node.address, "playbooks") as dash:
        start(dash, f"contexts: [staging]\nsteps:\n{CREATE}")
        dash.wait_for("may run only in contexts staging")


def test_a_declined_approval_ends_the_checklist(node):
    with dashboard(node.address, "playbooks") as dash:
        start(dash, f"steps:\n  - {{name: ask first, approve: Ready for plums}}\n{CREATE}")
        dash.wait_for("y go ahead")
        dash.press("y")
        assert "Ready for plums" in dash.wait_for("n decline")
        dash.press("n")
        assert "○ make plums" in dash.wait_for("✗ ask first")
    assert "plums" not in run_command("topic", "list", "-b", node.address).out


def test_a_deletion_that_the_plan_did_not_show_is_asked_about(node):
    run_command("topic", "create", "figs-old", "-b", node.address)
    with dashboard(node.address, "playbooks") as dash:
        start(dash, "steps:\n  - {name: sweep, change: topic delete, with: {matching: 'figs-*'}}\n")
        dash.wait_for("y go ahead")
        run_command("topic", "create", "figs-new", "-b", node.address)
        dash.press("y")
        assert "figs-new" in dash.wait_for("n decline")
        dash.press("n")
        dash.wait_for("✗ sweep")
    assert "figs-new" in run_command("topic", "list", "-b", node.address).out
