"""A partition leader: its verification with a coordinator on another node, its short path, and its fetch responses."""

from __future__ import annotations

import pytest
from support.clients.transaction_requests import Identity, produce_error
from support.fakes.transaction_node import TransactionNode

from logctl.engine.broker.handlers.add_partitions_to_txn import _results
from logctl.engine.broker.produce_fast_path import GENERAL, WAITS, ProducePath
from logctl.engine.broker.request_codec import read_request
from logctl.wire import errors
from logctl.wire.messages.add_partitions_to_txn import AddPartitionsToTxnResponse, AddPartitionsToTxnResult

IDENTITY = Identity(77, 3)


@pytest.fixture
def node(tmp_path):
    return TransactionNode(tmp_path)


class RemoteCoordinator:
    """Node 2 coordinates all ids, and responds when the test says so."""

    def __init__(self, node):
        self.node = node
        self.asked = []
        node.broker.transactions.leader_for = lambda transactional_id: 2
        node.broker.send_to_node = lambda *arguments: self.asked.append(arguments[2:])

    def produce(self, version=11):
        produced = self.node.send(self.node.producer.produce_request(IDENTITY, 0), version)
        self.node.settle()
        return produced

    def respond(self, code):
        """None: the connection breaks."""
        _, done, _ = self.asked.pop(0)
        results = [AddPartitionsToTxnResult("payments", _results({("orders", 0): code}))]
        done(None if code is None else AddPartitionsToTxnResponse(results_by_transaction=results))
        self.node.settle()


@pytest.fixture
def coordinator(node):
    return RemoteCoordinator(node)


def test_a_marker_that_overtakes_the_verification_keeps_the_batch_out_of_the_log(node, coordinator):
    produced = coordinator.produce()
    assert node.producer.write_marker(IDENTITY, 0, commit=False) == "NONE"
    coordinator.respond(errors.NONE)
    assert produced.answer is None
    coordinator.respond(errors.TRANSACTION_ABORTABLE)
    assert (produce_error(produced.answer), node.producer.fetch(0).high_watermark) == ("TRANSACTION_ABORTABLE", 1)


def test_the_marker_of_the_previous_transaction_of_version_2_costs_no_second_verification(node, coordinator):
    produced = coordinator.produce(12)
    assert node.producer.write_marker(IDENTITY, 0, commit=True, transaction_version=2) == "NONE"
    coordinator.respond(errors.NONE)
    assert produce_error(produced.answer) == "NONE"


def test_later_batches_of_a_transaction_are_not_verified(node, coordinator):
    coordinator.produce()
    coordinator.respond(errors.NONE)
    assert (node.producer.produce(IDENTITY, 0, sequence=1), coordinator.asked) == ("NONE", [])


@pytest.mark.parametrize("code", [None, errors.NOT_COORDINATOR, errors.COORDINATOR_LOAD_IN_PROGRESS])
def test_without_a_coordinator_the_producer_gets_an_error_that_it_retries(coordinator, code):
    produced = coordinator.produce()
    coordinator.respond(code)
    assert produce_error(produced.answer) == "NOT_ENOUGH_REPLICAS"


def test_a_slow_coordinator_gets_more_time_until_it_is_quick_again(node, coordinator):
    timeouts_ms = []
    for takes_ms in (2_000, 4_000, 10, 10):
        coordinator.produce()
        timeouts_ms.append(coordinator.asked[0][2])
        node.now_ms += takes_ms
        coordinator.respond(None)
    assert timeouts_ms == [2_000, 4_000, 8_000, 2_000]


@pytest.mark.parametrize("version", [7, 11])
def test_the_short_path_takes_batches_of_an_open_transaction_only(node, version):
    identity, path = node.producer.init().identity, ProducePath(node.broker.replicas.get_by_id)

    def frame(sequence):
        return memoryview(bytearray(node.frame(node.producer.produce_request(identity, 0, sequence=sequence), version)))

    def append(sequence):
        data = frame(sequence)
        return path.append(data, 4, len(data), node.now_ms, [], [])

    node.producer.add(identity, 0)
    first = frame(0)[4:]
    request = read_request(first, node.peer, node.now_ms)
    path.learn(first, request, node.broker.handle(request, node.now_ms).only)
    assert append(1) == WAITS
    node.producer.end(identity, commit=True)
    assert append(2) == GENERAL


def test_a_fetch_lists_the_aborted_transactions_of_its_own_bytes_only(tmp_path):
    node = TransactionNode(tmp_path, log_index_interval_bytes="500")
    producer = node.producer
    identity = producer.init().identity
    for _ in range(40):
        producer.produce(identity, 0, version_2=True)
        identity = producer.end(identity, commit=False, version_2=True).identity
        assert producer.committed(0) == []
    fetched = producer.fetch(0, offset=20, max_bytes=1000)
    last_offset = 20 + 2 * len(fetched.records) // (76 + 78)
    assert [aborted.first_offset for aborted in fetched.aborted_transactions] == list(range(20, last_offset, 2))
