"""A node that stops waits for its responses, but not for a rebalance."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results

from logctl.engine import node
from logctl.engine.network.connection import Connection
from logctl.engine.network.server import Server

JOIN_GROUP, SYNC_GROUP, CREATE_TOPICS = 11, 14, 19


@pytest.mark.parametrize(("api_key", "waits"), [(JOIN_GROUP, False), (SYNC_GROUP, False), (CREATE_TOPICS, True)])
def test_a_stop_waits_for_a_parked_request_unless_it_needs_other_members(api_key, waits):
    connection = Connection.__new__(Connection)
    connection.parked = SimpleNamespace(api_key=api_key)
    broker = SimpleNamespace(appends=SimpleNamespace(dirty=False))
    rounds = SimpleNamespace(is_busy=False)
    server = SimpleNamespace(ticking=False, _rounds=rounds, broker=broker, connections={1: connection})
    assert Server._quiet(server) is not waits


@pytest.mark.parametrize(
    ("is_unflushed", "unsent", "is_quiet"), [(False, None, True), (True, None, False), (False, b"response", False)]
)
def test_a_stop_waits_for_unflushed_appends_and_for_every_unsent_response(is_unflushed, unsent, is_quiet):
    connections = {number: Connection.__new__(Connection) for number in (1, 2)}
    for connection, out in zip(connections.values(), (None, unsent), strict=True):
        connection.parked, connection.out, connection.held, connection.new = None, out, [], []
    broker, rounds = SimpleNamespace(appends=SimpleNamespace(dirty=is_unflushed)), SimpleNamespace(is_busy=False)
    server = SimpleNamespace(ticking=False, _rounds=rounds, broker=broker, connections=connections)
    assert Server._quiet(server) is is_quiet


@pytest.mark.parametrize(("is_described", "holds_folder"), [(True, True), (True, False), (False, True)])
def test_a_node_that_lost_its_folder_leaves_the_description_of_its_successor(monkeypatch, is_described, holds_folder):
    written = fix_results(monkeypatch, node, publish=None, withdraw=None, replace=None)
    process = Mock(_description=Mock() if is_described else None, _folders=Mock(holds_first=holds_folder))
    node.NodeProcess.close(process)
    node.NodeProcess._stop_because(process, "SIGTERM")
    assert written.publish.called == written.withdraw.called == (is_described and holds_folder)
