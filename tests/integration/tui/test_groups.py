"""Groups, their partitions and members in the dashboard."""

from __future__ import annotations

import pytest
from support.clients.committed import Committed
from support.clients.share_worker import share_worker
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard
from support.fakes.scripted import ScriptedCluster
from support.sessions import session_of

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.tui.screens.groups import GROUPS
from logctl.wire import errors
from logctl.wire.messages.list_groups import ListedGroup, ListGroupsResponse

RECORDS = 50


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    settings = {
        "group.initial.rebalance.delay.ms": "0",
        "offsets.topic.num.partitions": "2",
        "share.coordinator.state.topic.num.partitions": "1",
    }
    with running_node(tmp_path_factory.mktemp("node"), settings) as running:
        assert run_command("topic", "create", "orders", "-y", "-b", running.address).code == 0
        lines = b"".join(b"%d\n" % number for number in range(RECORDS))
        assert run_command("record", "produce", "orders", "-b", running.address, stdin=lines).code == 0
        yield running


def test_the_group_that_is_behind_is_first_and_is_reset(node):
    Committed(node.address, "reports").put("orders", {0: RECORDS})
    Committed(node.address, "shipping").put("orders", {0: 8})
    with dashboard(node.address, "groups") as dash:
        screen = dash.wait_for("stopped")
        assert screen.index("shipping") < screen.index("reports")
        dash.press("R")
        dash.wait_for("group reset shipping --all-topics")
        dash.press("right")
        dash.wait_for("--to-latest")
        dash.press("enter")
        preview = dash.wait_for("go ahead")
        assert "+42" in preview
        dash.press("y")
        dash.wait_for("group reset: done")
        dash.press("enter")
        dash.wait_until_gone("stopped")
    assert Committed(node.address, "shipping").look() == {0: RECORDS}


def test_the_partitions_of_a_share_group_get_the_columns_of_a_queue_once_a_member_fetches(node):
    reset = "config", "set", "--group", "jobs", "share.auto.offset.reset=earliest", "-y", "-b", node.address
    assert run_command(*reset).code == 0
    with share_worker(node.address, "jobs", "orders") as worker, dashboard(node.address, "lag", "jobs") as dash:
        dash.wait_for("no start offset yet")
        worker.acquire(3)
        dash.wait_for("waiting 47  in flight 3")
        assert [(row["WAITING"], row["IN-FLIGHT"]) for row in dash.rows()] == [("47", "3")]
    assert run_command("group", "delete", "jobs", "-y", "-b", node.address).code == 0


def test_partitions_and_members_of_a_group_are_opened(node):
    Committed(node.address, "returns").put("orders", {0: 10})
    with dashboard(node.address, "groups", size=(80, 24)) as dash:
        dash.wait_for("returns")
        dash.press("/")
        dash.type("returns")
        dash.press("enter", "enter")
        dash.wait_for("Lag of returns")
        dash.wait_for("no member")
        dash.press("W")
        dash.wait_for("the group has no members")
        dash.press("escape", "escape")
        dash.wait_for("Groups")


def test_a_view_about_a_group_needs_its_name(node):
    with dashboard(node.address, "topics") as dash:
        dash.press(":")
        dash.type("lag")
        dash.press("enter")
        dash.wait_for("no group was named for the lag view; type :lag GROUP")


def test_a_group_whose_coordinator_refuses_keeps_its_row():
    answers = [
        ListGroupsResponse(groups=[ListedGroup("billing", "consumer", "Stable", "classic")]),
        ListGroupsResponse(error_code=errors.COORDINATOR_NOT_AVAILABLE),
        ListGroupsResponse(),
    ]
    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        scripted.answer("ListGroups", lambda request, version: answers.pop(0))
        session = session_of(Cluster(client), Deadline(20.0))
        assert [item["trouble"] for item in GROUPS.read(session, ()).items] == [""]
        [kept] = GROUPS.read(session, ()).items
        assert kept["name"] == "billing"
        assert "COORDINATOR_NOT_AVAILABLE" in kept["trouble"]
        assert not GROUPS.read(session, ()).items
