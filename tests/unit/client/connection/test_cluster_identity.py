"""A connection that leads to another cluster carries no change, and returns no response."""

from __future__ import annotations

import pytest
from support.fakes.scripted import SILENCE, ScriptedCluster
from support.waiting import wait_until

from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.client.connection.client import parse_addresses
from logctl.client.connection.cluster_identity import OtherCluster
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, metadata_request
from logctl.wire.api import BY_NAME

CHANGES = "DeleteRecords", "Produce", "CreateTopics", "InitProducerId", "FindCoordinator", "OffsetCommit"


def scripted(cluster_id):
    cluster = ScriptedCluster()
    cluster.cluster_id = cluster_id
    for name in (*CHANGES, "ListGroups"):
        cluster.answer(name, lambda request, version, name=name: BY_NAME[name].response())
    return cluster


def address(cluster):
    return parse_addresses(cluster.bootstrap)[0]


def asked(cluster):
    return [name for name, _, _ in cluster.brokers[1].asked if name != "ApiVersions"]


@pytest.fixture
def ours():
    with scripted("A") as cluster:
        yield cluster


@pytest.fixture
def other():
    with scripted("B") as cluster:
        yield cluster


@pytest.fixture
def client(ours):
    """A client without connections, whose settings another client has used."""
    settings = resolve_connection(ClusterTarget(ours.bootstrap))
    with settings.client() as first:
        Cluster(first).refresh(Deadline(30))
    assert asked(ours) == ["Metadata"]
    ours.brokers[1].asked.clear()
    with settings.client() as second:
        yield second


@pytest.mark.parametrize("change", [*(BY_NAME[name].request() for name in CHANGES), metadata_request("t", create=True)])
def test_no_change_reaches_another_cluster(client, other, change):
    with pytest.raises(OtherCluster, match="serves cluster B, not the bootstrap broker's cluster A"):
        client.ask(address(other), change, Deadline(30))
    assert asked(other) == ["Metadata"]
    assert other.brokers[1].asked[-1][2].topics == []


@pytest.mark.parametrize("read", [BY_NAME["ListGroups"].request(), metadata_request()])
def test_no_response_of_a_cluster_that_took_over_the_address_is_returned(client, ours, read):
    client.ask(address(ours), read, Deadline(30))
    client.disconnect(address(ours))
    ours.cluster_id = "B"
    with pytest.raises(OtherCluster):
        client.ask(address(ours), read, Deadline(30))


def test_a_controller_listener_gets_no_change(client, other):
    other.brokers[1].forget("Metadata")
    with pytest.raises(OtherCluster):
        client.ask(address(other), BY_NAME["CreateTopics"].request(), Deadline(30))
    assert asked(other) == []


def test_a_read_does_not_wait_for_the_cluster_id_unless_it_follows_a_change(client, ours):
    for name in ("Metadata", "ListGroups"):
        ours.answer(name, lambda request, version: SILENCE)
    names = "ListGroups", "DeleteRecords", "ListGroups"
    calls = [client.submit(address(ours), BY_NAME[name].request()) for name in names]
    wait_until(lambda: client.turn(calls, 0.01) or asked(ours) == ["Metadata", "ListGroups"], "the read", 30)
    assert [call.sent for call in calls] == [True, False, False]


def test_a_connection_is_checked_once(client, ours):
    for _ in range(2):
        client.ask(address(ours), BY_NAME["DeleteRecords"].request(), Deadline(30))
    assert asked(ours) == ["Metadata", "DeleteRecords", "DeleteRecords"]


def test_an_address_of_another_cluster_is_passed_over(client, ours, other):
    assert client.entrance(Deadline(30), [address(other), address(ours)]) == address(ours)
