"""The edges of the same partitions, asked for again and again."""

from __future__ import annotations

import pytest
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs

from logctl.client.admin.partition_offsets import edges
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire.messages.list_offsets import ListOffsetsRequest


class Watched(ScriptedLogs):
    def __init__(self, scripted, client):
        super().__init__(scripted)
        self._cluster = Cluster(client)

    def edges(self, partitions=(0, 1), refresh=True, **options):
        if refresh:
            self._cluster.refresh(Deadline(60), None)
        return edges(self._cluster, {"t": partitions}, Deadline(60), **options)

    def disconnect(self):
        self._cluster.client.close()

    def requests(self):
        return [broker.count("ListOffsets") for broker in self.cluster.brokers.values()]


@pytest.fixture
def logs():
    with ScriptedCluster(1, 2, topics={"t": [1, 1]}) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        yield Watched(scripted, client)


def test_repeated_requests_are_encoded_once_and_get_new_offsets(logs, monkeypatch):
    encoded, writer = [], ListOffsetsRequest.writer
    monkeypatch.setattr(ListOffsetsRequest, "writer", lambda _, version: encoded.append(version) or writer(version))
    assert logs.edges().end.of("t") == [0, 0]
    logs.partitions[1].add(b"a", b"b", b"c")
    logs.partitions[1].first, logs.partitions[1].stable = 1, 2
    assert [edge.of("t") for edge in logs.edges()[:3]] == [[0, 1], [0, 2], [0, 3]]
    assert (len(encoded), logs.requests()) == (3, [6, 0])


def test_requests_follow_the_partitions_and_edges_that_are_wanted(logs):
    assert logs.edges([1], first=False).first.of("t") == []
    assert logs.edges([1]).first.of("t") == [None, 0]
    assert logs.edges([0, 7]).first.of("t") == [0]


def test_requests_follow_a_new_leader(logs):
    logs.edges()
    logs.cluster.topics["t"] = [2, 2]
    assert (logs.edges().end.of("t"), logs.requests()) == ([0, 0], [3, 3])


def test_a_partition_without_a_leader_is_a_failure_each_time(logs):
    logs.cluster.topics["t"] = [-1, 1]
    for _ in range(3):
        found = logs.edges()
        assert (found.end.of("t"), list(found.failures)) == ([None, 0], ["t-0"])


def test_repeated_requests_follow_the_version_of_a_new_connection(logs):
    logs.edges()
    broker = logs.cluster.brokers[1]
    broker.versions["ListOffsets"] = (1, 5)
    logs.disconnect()
    assert (logs.edges(refresh=False).end.of("t"), broker.asked[-1][1]) == ([0, 0], 5)
