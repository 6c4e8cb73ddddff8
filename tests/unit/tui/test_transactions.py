"""Transactions in the dashboard, on a scripted cluster."""

from __future__ import annotations

import time

import pytest
from support.dashboard import dashboard
from support.fakes.scripted import ScriptedCluster

from logctl.wire.messages import describe_producers, describe_transactions, list_transactions
from logctl.wire.messages.find_coordinator import Coordinator, FindCoordinatorResponse

MINUTE_MS = 60_000


class Coordinated:
    """`pay-1` is open in orders-0, `pay-2` has ended, and producer 9 has left a transaction open in orders-1."""

    def __init__(self, cluster):
        self._cluster = cluster
        self._began_ms = int(time.time() * 1000) - 5 * MINUTE_MS
        cluster.answer("ListTransactions", self._list)
        cluster.answer("DescribeTransactions", self._describe)
        cluster.answer("DescribeProducers", self._producers)
        cluster.answer("FindCoordinator", self._coordinator)

    def _list(self, request, version):
        known = [("pay-1", 7, "Ongoing"), ("pay-2", 8, "CompleteCommit")]
        wanted = request.producer_id_filters
        states = [list_transactions.TransactionState(*one) for one in known if not wanted or one[1] in wanted]
        return list_transactions.ListTransactionsResponse(transaction_states=states)

    def _describe(self, request, version):
        states = [
            describe_transactions.TransactionState(
                transactional_id=name,
                transaction_state="Ongoing" if name == "pay-1" else "CompleteCommit",
                transaction_timeout_ms=MINUTE_MS,
                transaction_start_time_ms=self._began_ms,
                producer_id=7,
                topics=[describe_transactions.TopicData("orders", [0])] if name == "pay-1" else [],
            )
            for name in request.transactional_ids
        ]
        return describe_transactions.DescribeTransactionsResponse(transaction_states=states)

    def _producers(self, request, version):
        hangs = describe_producers.ProducerState(
            producer_id=9, last_timestamp=self._began_ms - 60 * MINUTE_MS, current_txn_start_offset=42
        )
        topics = []
        for topic in request.topics:
            partitions = [describe_producers.PartitionResponse(number) for number in topic.partition_indexes]
            for one in partitions:
                one.active_producers = [hangs] if (topic.name, one.partition_index) == ("orders", 1) else []
            topics.append(describe_producers.TopicResponse(topic.name, partitions))
        return describe_producers.DescribeProducersResponse(topics=topics)

    def _coordinator(self, request, version):
        port = self._cluster.brokers[1].port
        found = [Coordinator(key=key, node_id=1, host="127.0.0.1", port=port) for key in request.coordinator_keys]
        return FindCoordinatorResponse(coordinators=found)


@pytest.fixture
def cluster():
    with ScriptedCluster(topics={"orders": [1, 1], "__transaction_state": [1]}) as scripted:
        yield scripted


@pytest.mark.slow
def test_open_and_hanging_transactions_are_ended_in_their_own_way(cluster):
    Coordinated(cluster)
    with dashboard(cluster.bootstrap, "transactions", size=(80, 24)) as dash:
        dash.wait_for("pay-2")
        dash.wait_for(" 5 min")
        dash.wait_for("Hanging")
        dash.press("g", "x")
        dash.wait_for("logctl txn abort orders --partition 1 --start-offset 42")
        dash.press("escape", "j", "x")
        dash.wait_for("the transaction of transactional id pay-1 is not hanging")
        dash.press("ctrl+d")
        dash.wait_for("logctl txn terminate pay-1")


def test_a_cluster_without_transactions_says_so(cluster):
    with dashboard(cluster.bootstrap, "transactions") as dash:
        dash.wait_for("this cluster does not offer transactions")
    assert cluster.brokers[1].count("FindCoordinator") == 0
