"""Settings in the dashboard: what differs from the default, edited and put back."""

from __future__ import annotations

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard

from logctl.common.errors import UsageError
from logctl.tui.screens.configs import entity_of


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        where = "-b", running.address
        assert run_command("topic", "create", "orders", "-y", *where).code == 0
        assert run_command("topic", "create", "returns", "--config", "retention.ms=1h", "-y", *where).code == 0
        yield running


def test_a_setting_is_edited_and_put_back(node):
    with dashboard(node.address, "configs", "orders") as dash:
        dash.wait_for("retention.ms")
        dash.press("/")
        dash.type("max.message.bytes")
        dash.press("enter", "e")
        dash.wait_for("max.message.bytes=1048588")
        dash.wait_for("now 1.0 MiB, default 1.0 MiB")
        dash.type("2MiB")
        effect = "max.message.bytes  (default)  2.0 MiB"
        assert "the default of max.message.bytes is 1.0 MiB" in dash.wait_for(effect)
        dash.press("enter")
        assert effect in dash.wait_for("y go ahead")
        dash.press("v")
        dash.wait_for("+ configs.max.message.bytes: 2097152")
        dash.press("y")
        dash.wait_for("config set: done")
        dash.press("enter")
        dash.wait_for("2.0 MiB (2097152)  topic")
        dash.press("ctrl+d")
        dash.wait_for("config unset max.message.bytes --topic orders")
        dash.press("enter")
        dash.wait_for("go ahead")
        dash.press("y")
        dash.wait_for("config unset: done")
        dash.press("enter")
        dash.wait_until_gone("2097152")


def test_a_value_stands_beside_its_default_in_the_same_unit(node):
    with dashboard(node.address, "configs", "returns") as dash:
        dash.wait_for("retention.ms")
        assert list(dash.rows()[0].values()) == ["retention.ms", "1 h (3600000)", "topic", "7 d (604800000)"]


def test_what_a_broker_was_started_with_comes_first(node):
    with dashboard(node.address, "configs", "broker 1", size=(80, 24)) as dash:
        screen = dash.wait_for("settings file")
        assert "Settings of broker 1" in screen
        assert screen.index("settings file") < screen.index(" default")


def test_whose_settings_an_argument_means():
    kinds = {one: entity_of(one) for one in ("orders", "broker", "broker 2", "group a b", "all brokers")}
    assert {argument: (entity.kind, entity.name) for argument, entity in kinds.items()} == {
        "orders": ("topic", "orders"),
        "broker": ("topic", "broker"),
        "broker 2": ("broker", "2"),
        "group a b": ("group", "a b"),
        "all brokers": ("all", "brokers"),
    }
    with pytest.raises(UsageError, match="is not a numeric broker id"):
        entity_of("broker one")
