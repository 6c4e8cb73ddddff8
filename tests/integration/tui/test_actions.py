"""The registry of actions on a real node: read-only mode, and the completion of names."""

from __future__ import annotations

from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard

from logctl.tui.control.actions import registered
from logctl.tui.control.performing import refusal_of


def test_every_change_is_refused_read_only(tmp_path):
    with running_node(tmp_path) as node, dashboard(node.address, "topics", read_only=True) as dash:
        for action in registered():
            assert refusal_of(dash.app, action, 1) == "the dashboard was started with --read-only"
        dash.press(":")
        dash.type("topic create")
        dash.press("enter")
        dash.wait_for("the dashboard was started with --read-only")


def test_names_are_completed_behind_a_view(tmp_path):
    with running_node(tmp_path) as node, dashboard(node.address, "brokers") as dash:
        created = run_command("topic", "create", "orders", "orders-late", "late-orders", "-y", "-b", node.address)
        assert created.code == 0, created.err
        dash.press(":")
        dash.type("messages la")
        dash.wait_for("messages late-orders")
        dash.type("t")
        dash.press("enter")
        dash.wait_for("Records late-orders")
        dash.press(":")
        dash.type("partitions broker=")
        dash.wait_for("partitions broker=1")
        dash.press("escape", ":")
        dash.type("p orders")
        dash.wait_for("p orders-late")
        dash.press("enter")
        dash.wait_for("Partitions orders  1")
