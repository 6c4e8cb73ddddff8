"""Lag that consists of transaction markers and aborted records, and what it costs to find it."""

from __future__ import annotations

import pytest
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs

from logctl.admin.groups.markers import MarkerFilter, Position
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire.messages.fetch import AbortedTransaction

PARTITIONS = 500


class Sampled(ScriptedLogs):
    """A group stands at offset 0 of every partition."""

    def __init__(self, scripted, cluster):
        super().__init__(scripted)
        self._cluster, self._markers = cluster, MarkerFilter(lambda: 0.0)
        cluster.refresh(Deadline(10), ["t"])

    def sample(self):
        """The number of partitions without unread records, and of those that were fetched."""
        asked = self.cluster.brokers[1].asked
        asked.clear()
        ends = {Position("t", number, 0): partition.end for number, partition in enumerate(self.partitions)}
        found = self._markers.without_records(self._cluster, ends, Deadline(60))
        return len(found), sum(len(request.topics[0].partitions) for api, _, request in asked if api == "Fetch")


@pytest.fixture
def logs():
    topics = {"t": [1] * PARTITIONS}
    with ScriptedCluster(topics=topics) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        yield Sampled(scripted, Cluster(client))


def test_a_topic_without_transactions_costs_one_partition(logs):
    for partition in logs.partitions:
        partition.add(b"unread")
    assert [logs.sample(), logs.sample()] == [(0, 1), (0, 0)]


def test_markers_are_fetched_once_and_a_new_record_is_lag(logs):
    for partition in logs.partitions:
        partition.end_transaction(7, commit=True)
        partition.end_transaction(8, commit=True)
    assert [logs.sample(), logs.sample()] == [(PARTITIONS, PARTITIONS), (PARTITIONS, 0)]
    logs.partitions[3].add(b"unread")
    assert [logs.sample(), logs.sample()] == [(PARTITIONS - 1, 1), (PARTITIONS - 1, 0)]


def test_large_aborted_transactions_are_no_lag(logs):
    for partition in logs.partitions:
        partition.add(*[b"aborted"] * 20, producer_id=7, transactional=True)
        partition.end_transaction(7, commit=False)
        partition.aborted.append(AbortedTransaction(7, 0))
    assert logs.sample() == (PARTITIONS, PARTITIONS)


def test_a_real_backlog_costs_one_round_in_each_sample(logs):
    for partition in logs.partitions:
        partition.add(*[b"committed"] * 20, producer_id=7, transactional=True)
        partition.end_transaction(7, commit=True)
    assert [logs.sample() for _ in range(4)] == [(0, 201), (0, 200), (0, 99), (0, 0)]
