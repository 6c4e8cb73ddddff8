"""The journal, jobs and contexts in the dashboard."""

from __future__ import annotations

import socket
from contextlib import closing

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard

from logctl.admin.changes.registry import find
from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.admin.journal.history import INTERRUPTED
from logctl.admin.journal.journal import Invocation, Journal
from logctl.admin.runner import plan_change
from logctl.tui.data.cluster import ShownCluster


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        yield running


def run(*words: str) -> None:
    done = run_command(*words)
    assert done.code == 0, done.err


def test_a_journalled_change_is_shown_and_undone(node):
    run("topic", "create", "orders", "-y", "-b", node.address)
    with dashboard(node.address, "audit") as dash:
        dash.wait_for("create topic orders")
        dash.press("enter")
        dash.wait_for("step 1, done: create topic orders")
        dash.press("escape", "u")
        dash.wait_for("go ahead")
        dash.press("y")
        dash.wait_for(": done")
        dash.press("enter")
        dash.wait_for("undone")
        dash.press("end", "u")
        dash.wait_for("cannot be undone: it was undone by")


def test_an_interrupted_change_is_resumed(node):
    with ShownCluster(
        ClusterTarget(node.address), resolve_connection(ClusterTarget(node.address))
    ).connect() as session:
        plan = plan_change(session, find("topic", "create").operation({"topics": ["late"]})).plan
    recording = Journal().begin(plan, Invocation("logctl topic create", bootstrap=node.address))
    recording.planned()
    recording.ended(INTERRUPTED, None)
    with dashboard(node.address, "audit") as dash:
        dash.wait_for("interrupted")
        dash.press("U")
        dash.wait_for("go ahead")
        dash.press("y")
        assert "created topic late" in dash.wait_for("u undo")
        dash.press("enter")
        dash.wait_until_gone("interrupted")


def test_a_job_is_opened_again_and_stopped(node):
    with dashboard(node.address, "topics") as dash:
        dash.press("n")
        dash.wait_for("New topic")
        dash.type("returns")
        dash.press("enter")
        dash.wait_for("go ahead")
        dash.app.jobs[0].edit = None
        dash.app.call_later(dash.app.pop_screen)
        dash.wait_until_gone("go ahead")
        dash.press("ctrl+c")
        dash.wait_for("quit again to exit and interrupt 1 running job")
        dash.press(":")
        dash.type("jobs")
        dash.press("enter")
        dash.wait_for("to be confirmed")
        dash.press("enter")
        dash.wait_for("go ahead")
        dash.press("escape")
        dash.wait_for("cancelled")


def test_a_guarded_context_asks_for_the_name(node):
    run("topic", "create", "precious", "-y", "-b", node.address)
    run("context", "add", "prod", "-b", node.address, "--guard", "type-name")
    with dashboard(node.address, "topics", context="prod", size=(80, 24)) as dash:
        dash.wait_for("precious")
        dash.press("/")
        dash.type("precious")
        dash.press("enter", "ctrl+d")
        dash.wait_for("enter review")
        dash.press("enter")
        dash.wait_for("type the name 'precious' to go ahead with the change")
        dash.type("other")
        dash.press("enter")
        dash.wait_for("the typed name does not match")
        dash.press(*["backspace"] * len("other"))
        dash.type("precious")
        dash.press("enter")
        assert "u undo" not in dash.wait_for("topic delete: done")
        dash.press("u", "enter", ":")
        dash.type("audit")
        dash.press("enter")
        dash.wait_for("delete topic precious")
        dash.press("u")
        dash.wait_for("cannot be undone: none of its steps is reversible")


def test_a_long_form_shows_its_problem_on_a_small_terminal(node):
    with dashboard(node.address, "topics", size=(80, 24)) as dash:
        dash.press(":")
        dash.type("group reset")
        dash.press("enter")
        dash.wait_for("enter review")
        dash.press("ctrl+o")
        dash.wait_for("Group reset")
        dash.press("enter")
        dash.wait_for("no group was named")


def test_enter_shows_the_cluster_of_a_context(node, tmp_path):
    with running_node(tmp_path / "other") as other:
        run("topic", "create", "elsewhere", "-y", "-b", other.address)
        run("context", "add", "staging", "-b", other.address, "--colour", "green")
        with dashboard(node.address, "topics") as dash:
            dash.press(":")
            dash.type("ctx")
            dash.press("enter")
            dash.wait_for("staging")
            dash.press("enter")
            screen = dash.wait_for("elsewhere")
            assert screen.split()[0] == "staging"


def test_a_context_that_does_not_answer_is_named_and_the_cluster_stays(node):
    with closing(socket.create_server(("127.0.0.1", 0))) as silent:
        run("context", "add", "silent", "-b", f"127.0.0.1:{silent.getsockname()[1]}")
        run("context", "add", "refusing", "-b", "127.0.0.1:1")
        with dashboard(node.address, "contexts") as dash:
            dash.wait_for("refusing")
            dash.press("enter")
            dash.wait_for("silent does not answer yet")
            dash.press("j", "enter")
            dash.wait_for("refusing: no broker could be reached")
            assert dash.text().split()[0] == node.address


def test_a_rule_refuses_a_change_until_a_reason_is_typed(node, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    (tmp_path / "rules.yaml").write_text("protected: [{topics: ledger, message: Ask finance.}]")
    run("context", "add", "ruled", "-b", node.address, "--rules", str(tmp_path / "rules.yaml"))
    run("topic", "create", "ledger", "-C", "ruled")
    with dashboard(node.address, "topics", context="ruled", size=(80, 24)) as dash:
        dash.wait_for("ledger")
        dash.press("/")
        dash.type("ledger")
        dash.press("enter", "ctrl+d")
        dash.wait_for("enter review")
        dash.press("enter")
        assert "Ask finance." in dash.wait_for("o override")
        dash.press("y", "o")
        dash.wait_for("type the reason")
        dash.type("retired")
        dash.press("enter")
        assert "overriding the rules" in dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("topic delete: done")
    assert ": retired" in run_command("audit", "show", "last").out
