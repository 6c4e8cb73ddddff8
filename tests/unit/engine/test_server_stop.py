"""A node that stops waits for its responses, but not for a rebalance."""

from types import SimpleNamespace

import pytest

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
