"""What only a node's clock, disk and crashes can show. Responses: tests/interop/apache/test_transaction_protocol.py."""

from __future__ import annotations

import pytest
from support.clients.transaction_requests import Identity, RawProducer, outcome_of, produce_error
from support.fakes.transaction_node import TransactionNode

from logctl.engine.broker.transactions.transaction import MAX_EPOCH
from logctl.wire.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsTopic
from logctl.wire.messages.delete_topics import DeleteTopicsRequest
from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from logctl.wire.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest
from logctl.wire.records import iter_batches, iter_records
from logctl.wire.stored.framing import TRANSACTIONS

pytestmark = pytest.mark.slow

both_protocols = pytest.mark.parametrize("version_2", [False, True], ids=["older protocol", "version 2"])


@pytest.fixture
def node(tmp_path):
    return TransactionNode(tmp_path)


def begin(node, identity=None, *, version_2=True, value=b"paid"):
    """A transaction with a record in partitions 0 and 1, and offset 7."""
    producer = node.producer
    identity = identity or producer.init().identity
    for partition in (0, 1):
        assert version_2 or producer.add(identity, partition) == "NONE"
        assert producer.produce(identity, partition, value, version_2=version_2) == "NONE"
    assert version_2 or producer.add_offsets(identity) == "NONE"
    assert producer.commit_offset(identity, 7, version_2=version_2) == "NONE"
    return identity


def visible(node):
    return node.producer.committed(0), node.producer.committed(1), node.producer.offset()


PENDING, COMMITTED, ABORTED = ([], [], "UNSTABLE_OFFSET_COMMIT"), ([b"paid"], [b"paid"], 7), ([], [], -1)


def send_end(node, identity, *, commit=True, version=5):
    return node.send(node.producer.end_request(identity, commit), version)


class TestDurability:
    @both_protocols
    def test_an_open_transaction_survives_a_crash_and_can_be_committed(self, node, version_2):
        identity = begin(node, version_2=version_2)
        node.recover()
        assert (node.state(), visible(node)) == ("Ongoing", PENDING)
        assert node.producer.end(identity, commit=True, version_2=version_2).error == "NONE"
        assert visible(node) == COMMITTED

    def test_neither_response_nor_marker_precedes_the_durable_decision(self, node):
        ended = send_end(node, begin(node))
        assert not node.broker.appends.write(node.now_ms)
        node.broker.waiting.settle(node.now_ms)
        node.deliver()
        assert (ended.answer, node.broker.replicas.get("orders", 0).log.end_offset) == (None, 1)

    @pytest.mark.parametrize(("commit", "expected"), [(True, COMMITTED), (False, ABORTED)])
    def test_an_answered_decision_is_carried_out_after_a_crash_before_its_markers(self, node, commit, expected):
        identity = begin(node)
        ended = send_end(node, identity, commit=commit)
        node.write_and_flush()
        assert outcome_of(ended.answer).error == "NONE"
        node.recover()
        assert visible(node) == expected
        assert node.producer.end(identity, commit=commit, version_2=True) == outcome_of(ended.answer)

    def test_a_decision_that_the_disk_refuses_has_no_effect(self, node, monkeypatch):
        identity = begin(node)
        ended = send_end(node, identity)
        node.lose_staged(monkeypatch)
        assert outcome_of(ended.answer).error == "COORDINATOR_NOT_AVAILABLE"
        node.pass_time(200)
        node.pass_time(200)
        assert (node.state(), visible(node)) == ("Ongoing", PENDING)

    def test_markers_that_the_disk_refuses_are_written_later(self, node, monkeypatch):
        send_end(node, begin(node))
        node.write_and_flush()
        node.lose_staged(monkeypatch)
        assert node.state() == "PrepareCommit"
        node.pass_time(200)
        assert (node.state(), visible(node)) == ("CompleteCommit", COMMITTED)

    def test_a_verified_batch_that_the_disk_refuses_is_not_acknowledged(self, node, monkeypatch):
        produced = node.send(node.producer.produce_request(node.producer.init().identity, 0), 12)
        assert not node.broker.appends.write(node.now_ms)
        replica = node.broker.transactions.coordinator("payments").replica
        replica.log.flush()
        replica.flushed()
        node.broker.waiting.settle(node.now_ms)
        node.lose_staged(monkeypatch)
        assert produce_error(produced.answer) == "KAFKA_STORAGE_ERROR"


class TestWaiting:
    def test_the_next_transaction_waits_for_the_markers_instead_of_being_refused(self, node):
        identity = begin(node)
        send_end(node, identity)
        following = identity._replace(epoch=identity.epoch + 1)
        produced = node.send(node.producer.produce_request(following, 0, b"next"), 12)
        node.settle()
        assert produce_error(produced.answer) == "NONE"
        assert (node.producer.committed(0), node.producer.fetch(0).last_stable_offset) == ([b"paid"], 2)

    def test_a_request_waits_for_a_limited_time(self, node):
        identity = begin(node)
        node.broker.replicas.get("orders", 1).fence()
        following = node.producer.end(identity, commit=True, version_2=True).identity
        produced = node.send(node.producer.produce_request(following, 0), 12)
        node.pass_time(99)
        assert produced.answer is None
        node.pass_time(1)
        assert produce_error(produced.answer) == "CONCURRENT_TRANSACTIONS"

    def test_a_partition_that_takes_no_marker_is_described_and_logged(self, node):
        identity = begin(node)
        node.broker.replicas.get("orders", 1).fence()
        node.producer.end(identity, commit=True, version_2=True)
        node.pass_time(31_000)
        assert [(topic.topic, topic.partitions) for topic in node.producer.describe().topics] == [("orders", [1])]
        [message] = node.said("transactions")
        assert "'payments' cannot be completed until its marker is written to orders-1" in message

    def test_a_deleted_topic_needs_no_marker(self, node):
        identity = begin(node)
        node.say(DeleteTopicsRequest(topic_names=["orders"]), 5)
        assert node.producer.end(identity, commit=True, version_2=True).error == "NONE"
        assert (node.state(), node.producer.offset()) == ("CompleteCommit", -1)
        node.recover()
        assert node.producer.offset() == -1

    def test_a_topic_that_takes_no_more_batches_still_gets_its_marker(self, node):
        identity = begin(node)
        blocked = AlterConfigsResource(2, "orders", [AlterableConfig("max.message.bytes", 0, "0")])
        assert not node.say(IncrementalAlterConfigsRequest([blocked]), 1).responses[0].error_code
        node.producer.end(identity, commit=True, version_2=True)
        assert visible(node) == COMMITTED


class TestTime:
    @both_protocols
    def test_a_transaction_is_aborted_after_its_timeout_and_its_producer_cannot_commit(self, node, version_2):
        identity = begin(node, node.producer.init(timeout_ms=15_000).identity, version_2=version_2)
        node.pass_time(14_000)
        assert visible(node) == PENDING
        node.pass_time(10_000)
        assert (node.state(), visible(node)) == ("CompleteAbort", ABORTED)
        assert node.producer.produce(identity, 0, version_2=version_2) == "INVALID_PRODUCER_EPOCH"
        assert node.producer.end(identity, commit=True, version_2=version_2).error != "NONE"
        assert "'payments'" in node.said("transactions")[0]

    @pytest.mark.parametrize("step_ms", [-600_000, 600_000])
    def test_a_step_of_the_wall_clock_moves_stored_times_and_no_timeout(self, node, step_ms):
        begin(node, node.producer.init(timeout_ms=15_000).identity)
        node.broker.wall.ahead_ms += step_ms
        node.pass_time(14_000)
        assert visible(node) == PENDING
        node.pass_time(10_000)
        assert visible(node) == ABORTED
        for folder in ("orders-0", "__consumer_offsets-*", "__transaction_state-0"):
            [segment] = [path for path in node.log_dir.glob(f"{folder}/*.log") if path.stat().st_size]
            *_, last = iter_batches(segment.read_bytes())
            assert abs(next(iter_records(last)).timestamp - node.now_ms - step_ms) <= 10_000

    def test_a_transaction_ends_although_an_earlier_release_has_enlarged_the_topic(self, node, monkeypatch):
        begin(node, node.producer.init(timeout_ms=15_000).identity)
        monkeypatch.setattr("logctl.engine.controller.partitions.INTERNAL_TOPICS", ())
        node.say(CreatePartitionsRequest([CreatePartitionsTopic("__transaction_state", 8, None)]), 3)
        assert node.broker.transactions.partition_of("payments") != 0
        node.recover()
        node.pass_time(30_000)
        [transaction] = node.broker.transactions.coordinator_at(0).shard.transactions.values()
        assert (transaction.state.label, visible(node)) == ("CompleteAbort", ABORTED)

    def test_the_timeout_runs_on_after_a_crash(self, node):
        begin(node, node.producer.init(timeout_ms=15_000).identity)
        node.pass_time(14_000)
        node.recover()
        node.pass_time(10_000)
        assert visible(node) == ABORTED

    def test_an_unused_id_expires_for_good_and_an_open_transaction_does_not(self, tmp_path):
        intervals = {"transaction_remove_expired_transaction_cleanup_interval_ms": "1000"}
        node = TransactionNode(tmp_path, transactional_id_expiration_ms="5000", **intervals)
        begin(node)
        idle = RawProducer(node.say, "idle", "orders")
        identity = idle.init().identity
        node.pass_time(4_000)
        assert idle.describe().transaction_state == "Empty"
        node.pass_time(1_000)
        node.recover()
        assert (idle.add(identity, 0), node.state()) == ("INVALID_PRODUCER_ID_MAPPING", "Ongoing")


class TestFencing:
    def test_a_delayed_commit_of_version_2_does_not_end_the_next_transaction(self, node):
        first = begin(node)
        begin(node, node.producer.end(first, commit=True, version_2=True).identity, value=b"next")
        assert node.producer.end(first, commit=True, version_2=True).error == "PRODUCER_FENCED"
        assert (node.state(), node.producer.committed(0)) == ("Ongoing", [b"paid"])

    def test_a_zombie_cannot_abort_the_transaction_of_its_successor(self, node):
        zombie = node.producer.init().identity
        begin(node)
        assert (node.producer.init(zombie).error, node.state()) == ("PRODUCER_FENCED", "Ongoing")

    def test_a_batch_does_not_overtake_a_batch_whose_verification_failed(self, node):
        identity = node.producer.init().identity
        node.producer.add(identity, 0)
        node.crash()
        assert produce_error(node.send(node.producer.produce_request(identity, 0), 11).answer) == "NOT_ENOUGH_REPLICAS"
        node.load()
        assert node.producer.produce(identity, 0, sequence=1) == "NOT_ENOUGH_REPLICAS"
        assert node.producer.produce(identity, 0, sequence=1) == "OUT_OF_ORDER_SEQUENCE_NUMBER"
        assert [node.producer.produce(identity, 0, sequence=number) for number in (0, 1)] == ["NONE", "NONE"]

    def test_verification_can_be_switched_off_for_the_older_protocol_only(self, tmp_path):
        node = TransactionNode(tmp_path, transaction_partition_verification_enable="false")
        assert node.producer.produce(Identity(77, 0), 0) == "NONE"
        assert node.producer.produce(Identity(77, 0), 1, version_2=True) == "INVALID_PRODUCER_ID_MAPPING"


class TestEpochOverflow:
    def last_epoch(self, node):
        producer_id = node.producer.init().identity.producer_id
        node.transaction.epoch = MAX_EPOCH - 2
        identity = node.producer.init().identity
        assert identity == (producer_id, MAX_EPOCH - 1)
        return identity

    @pytest.mark.parametrize("crashes", [False, True])
    def test_the_last_transaction_of_a_producer_id_ends_with_a_new_id(self, node, crashes):
        old = begin(node, self.last_epoch(node))
        ended = send_end(node, old)
        node.write_and_flush()
        node.recover() if crashes else node.settle()
        new = outcome_of(ended.answer).identity
        assert (new, visible(node)) == ((old.producer_id + 1, 0), COMMITTED)
        assert node.producer.end(old, commit=True, version_2=True) == ("NONE", new)
        begin(node, new)
        assert node.producer.produce(old, 0, version_2=True) == "INVALID_PRODUCER_EPOCH"
        assert node.producer.end(old, commit=True, version_2=True).error == "INVALID_PRODUCER_ID_MAPPING"

    def test_a_recovering_producer_gets_the_new_id_also_when_it_asks_twice(self, node):
        old = self.last_epoch(node)
        assert node.producer.init(old) == node.producer.init(old) == ("NONE", (old.producer_id + 1, 0))

    def test_a_successor_aborts_the_last_transaction_and_gets_a_new_id(self, node):
        old = begin(node, self.last_epoch(node))
        assert (node.producer.init(), visible(node)) == (("NONE", (old.producer_id + 1, 0)), ABORTED)

    def test_a_timeout_never_gives_the_producer_the_reserved_epoch(self, node):
        old = begin(node, self.last_epoch(node))
        node.pass_time(70_000)
        assert node.producer.end(old, commit=False, version_2=True).error == "PRODUCER_FENCED"
        assert node.producer.init(old) == ("NONE", (old.producer_id + 1, 0))


def test_an_id_that_no_record_can_hold_is_refused(node):
    longest, too_long = (RawProducer(node.say, "ü" * 16_383 + end, "orders") for end in ("a", "ab"))
    assert (longest.init().error, too_long.init().error) == ("NONE", "INVALID_REQUEST")


def test_a_cluster_without_the_feature_serves_the_older_protocol_in_records_of_version_0(node):
    disable = UpdateFeaturesRequest(feature_updates=[FeatureUpdateKey("transaction.version", 0, upgrade_type=2)])
    assert not node.say(disable, 1).error_code
    node.producer.end(begin(node, version_2=False), commit=True)
    [segment] = node.log_dir.glob("__transaction_state-0/*.log")
    records = [record for batch in iter_batches(memoryview(segment.read_bytes())) for record in iter_records(batch)]
    assert {TRANSACTIONS.read(record.key, record.value).version for record in records} == {0}
    node.recover()
    assert (node.state(), visible(node)) == ("CompleteCommit", COMMITTED)


def test_the_abort_of_a_zombie_does_not_get_the_epoch_of_a_successor_with_the_older_protocol(node):
    zombie = node.producer.init().identity
    successor = begin(node, version_2=False)
    assert node.producer.end(successor, commit=False).error == "NONE"
    assert node.producer.end(zombie, commit=False, version_2=True).error == "PRODUCER_FENCED"
