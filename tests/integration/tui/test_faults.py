"""A cluster that fails, refuses or is silent: rows stay, their age shows, and the error is named."""

from __future__ import annotations

import pytest
from support.clusters.node import running_node
from support.dashboard import dashboard


def test_rows_stay_when_the_broker_dies_and_go_on_when_it_is_back(tmp_path):
    with running_node(tmp_path) as node, dashboard(node.address, "topics") as dash:
        dash.press("n")
        dash.type("orders")
        dash.press("enter")
        dash.wait_for("to be confirmed")
        dash.press("y")
        dash.wait_for("created topic orders")
        dash.press("enter")
        dash.wait_for(" orders ")
        node.kill()
        dash.press("r")
        screen = dash.wait_for("topics: ")
        assert " orders " in screen
        assert node.address in screen.splitlines()[3], "the error names the broker"
        node.start()
        dash.press("r")
        assert " orders " in dash.wait_until_gone("topics: ")


@pytest.mark.parametrize("size", [(40, 10), (80, 24), (200, 60)])
def test_a_window_of_any_size_shows_names_and_help(tmp_path, size):
    with running_node(tmp_path) as node, dashboard(node.address, "topics", size=size) as dash:
        dash.press("n")
        dash.wait_for("esc cancel")
        dash.type("orders")
        dash.press("enter")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("enter back")
        dash.press("enter")
        screen = dash.wait_for(" orders ")
        assert "? help" in screen.splitlines()[-1]
        dash.press(":")
        dash.wait_for("Health, ")
        dash.type("o")
        assert dash.wait_for(":o").splitlines()[-2].strip() == ":o"
