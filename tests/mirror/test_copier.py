"""The copier between real nodes: exactly once under lost responses, and the stops that the target causes."""

from __future__ import annotations

import random
from contextlib import contextmanager

import pytest
from support.copiers import QUICK_LIMITS, answer_with, driven_copier, lose, new_name, writes_to
from support.engines import started
from support.mirrors import PATIENCE_S, ClusterPair, MirrorSide
from support.registry_process import NODE_SETTINGS
from support.waiting import wait_until

from logctl.client.deadline import Deadline, now_ms
from logctl.client.producer import ProduceOptions, Producer
from logctl.client.transaction_requests import VERSION_1
from logctl.client.transactions import TransactionalProducer
from logctl.mirror.progress import StopCause
from logctl.services.mirror import target_transaction
from logctl.services.mirror.copier_types import CopierLost
from logctl.wire import errors
from logctl.wire.records import NewRecord

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with started("logctl", tmp_path_factory.mktemp("source"), NODE_SETTINGS) as node:
        yield MirrorSide(node.address, node)


@pytest.fixture(scope="module", params=["logctl", pytest.param("apache", marks=pytest.mark.java)])
def pair(request, source, tmp_path_factory):
    with started(request.param, tmp_path_factory.mktemp("target"), NODE_SETTINGS) as node:
        yield ClusterPair(source, MirrorSide(node.address, node))


@pytest.fixture(params=[1, 2], ids=["protocol1", "protocol2"])
def protocol(request, monkeypatch):
    if request.param == 1:
        monkeypatch.setattr(target_transaction, "protocol_of", lambda cluster, deadline: VERSION_1)
    return request.param


def new_topic(pair, partitions=1, target_configs=None):
    name = new_name()
    pair.source.create(name, partitions)
    pair.target.create(name, partitions, target_configs)
    return name


def fill_in_batches(side, topic, partition, count):
    """Each record is a batch that is too large to be merged with another."""
    rng = random.Random(partition)
    with side.cluster() as cluster:
        producer = Producer(cluster, topic, ProduceOptions(timeout_s=PATIENCE_S, batch_bytes=1), now_ms)
        producer.open(Deadline(PATIENCE_S))
        for number in range(count):
            producer.add(NewRecord(b"%d" % number, rng.randbytes(3000)), number, partition)
        producer.flush()


@contextmanager
def open_transaction(side, topic):
    """Another producer's transaction with one record in partition 0."""
    with side.cluster() as cluster:
        producer = TransactionalProducer(cluster, f"other-{topic}", ProduceOptions(timeout_s=PATIENCE_S), now_ms)
        producer.init(Deadline(PATIENCE_S))
        writer = producer.topic(topic, Deadline(PATIENCE_S))
        producer.begin()
        writer.add(NewRecord(b"other", b"other"), 1, 0)
        producer.flush()
        yield producer


def keys(side, topic, partition=0):
    return [record.key for record in side.records(topic).get(partition, [])]


def test_a_second_copier_goes_on_behind_the_first_and_an_idle_copier_writes_nothing(pair):
    name = new_topic(pair, 3)
    pair.source.fill(name, 40)
    with open_transaction(pair.source, name) as aborted:
        aborted.abort()
    with driven_copier(pair, name) as first:
        first.catch_up()
        assert first.copier.progress().records == 40
    pair.source.fill(name, 20, first=40)
    with driven_copier(pair, name) as second:
        second.catch_up()
        assert second.copier.progress().records == 20
        second.client.calls.clear()
        second.run_checks(2)
        assert set(second.client.names) == {"Metadata", "ListOffsets"}
        second.assert_exact()


def test_each_record_is_copied_once_when_requests_and_responses_are_lost(pair, protocol):
    name = new_topic(pair, 2)
    for partition in (0, 1):
        fill_in_batches(pair.source, name, partition, 60)
    rng, late, faults = random.Random(protocol), [], []

    def disturb(address, call):
        if call.name not in ("Produce", "EndTxn", "AddPartitionsToTxn"):
            return False
        if late and rng.random() < 0.2:
            run.client.deliver(*late.pop(0))
        fault = rng.choices(["none", "response", "late", "moved", "not yet"], [16, 1, 1, 1, 1])[0]
        if fault == "none" or (call.name != "Produce" and fault in ("moved", "not yet")):
            return False
        faults.append(fault)
        if fault in ("response", "moved"):
            run.client.deliver(address, call)
        if fault == "late":
            late.append((address, call))
        codes = {"moved": errors.NOT_LEADER_OR_FOLLOWER, "not yet": errors.NOT_ENOUGH_REPLICAS}
        return answer_with(call, codes[fault]) if fault in codes else lose(call)

    with driven_copier(pair, name) as run:
        run.max_batch_bytes, run.client.intercept = 4000, disturb
        run.catch_up()
        assert faults
        run.assert_exact()


@pytest.mark.parametrize("is_applied", [True, False], ids=["committed", "aborted"])
def test_a_commit_with_an_unknown_outcome_is_resolved_by_the_stored_position(pair, protocol, is_applied):
    name = new_topic(pair)
    pair.source.fill(name, 5)

    def fence_before_the_response(address, call):
        if call.name != "EndTxn":
            return False
        run.client.intercept = lambda address, call: False
        if is_applied:
            run.client.deliver(address, call)
        with driven_copier(pair, name) as other:
            other.copier.fence()
        return lose(call)

    with driven_copier(pair, name) as run:
        run.client.intercept = fence_before_the_response
        run.run_until(lambda: run.losses)
        pair.source.fill(name, 5, first=5)
        run.catch_up()
        run.assert_exact()


def test_a_fenced_copier_writes_no_further_record(pair, protocol):
    name = new_topic(pair)
    pair.source.fill(name, 3)
    with driven_copier(pair, name) as old, driven_copier(pair, name) as new:
        old.catch_up()
        new.step()
        pair.source.fill(name, 3, first=3)
        with pytest.raises(CopierLost):
            wait_until(lambda: old.copier.run_once(0.01), "the fencing", PATIENCE_S)
        new.catch_up()
        new.assert_exact()


def test_finish_commits_and_close_aborts_the_open_transaction(pair):
    name = new_topic(pair)
    limits = QUICK_LIMITS._replace(commit_interval_s=3600.0)
    pair.source.fill(name, 3)
    with driven_copier(pair, name, limits) as run:
        run.run_until(lambda: "Produce" in run.client.names)
    with driven_copier(pair, name, limits) as run:
        assert keys(pair.target, name) == []
        run.run_until(lambda: "Produce" in run.client.names)
        wait_until(lambda: run.step() or run.copier.finish() or run.copier.progress().records, "a commit", PATIENCE_S)
        pair.wait_until_equal(name)


def test_foreign_records_at_the_start_stop_their_partition_until_they_are_accepted(pair):
    name = new_topic(pair, 2)
    pair.target.produce(name, [NewRecord(b"foreign", b"")], 0)
    for partition in (0, 1):
        pair.source.fill(name, 2, partition)
    with driven_copier(pair, name) as run:
        run.catch_up(1)
        stop = run.await_stop()
        assert stop.cause is StopCause.FOREIGN_RECORDS
        assert "the first at offset 0" in stop.problem
        assert keys(pair.target, name) == [b"foreign"]
        run.copier.accept((name, 0), stop)
        run.catch_up()
        wait_until(lambda: keys(pair.target, name) == [b"foreign", b"k0", b"k1"], "the copies", PATIENCE_S)

        pair.target.produce(name, [NewRecord(b"again", b"")], 0)
        again = run.await_stop()
        run.run_checks(2)
        assert run.stop() == again, "an acceptance is for one stop"


def test_a_foreign_record_between_two_batches_aborts_the_transaction(pair, protocol):
    name = new_topic(pair, 2)
    for partition in (0, 1):
        fill_in_batches(pair.source, name, partition, 2)

    def write_in_between(address, call):
        if not writes_to(call, name):
            return False
        call.sent, call.response = True, run.client.deliver(address, call)
        results = call.response.responses[0].partition_responses
        if any(result.index == 0 and not result.error_code for result in results):
            run.client.intercept = lambda address, call: False
            pair.target.produce(name, [NewRecord(b"foreign", b"")], 0)
        return True

    with driven_copier(pair, name, QUICK_LIMITS._replace(commit_interval_s=3600.0)) as run:
        run.max_batch_bytes, run.client.intercept = 4000, write_in_between
        run.run_until(lambda: len(run.offsets_acknowledged(0)) >= 2)
        run.copier.finish()
        assert run.await_stop().cause is StopCause.FOREIGN_RECORDS
        wait_until(lambda: run.step() or run.copier.finish() or run.source_offset((name, 1)) == 2, "1", PATIENCE_S)
        wait_until(lambda: keys(pair.target, name, 1) == [b"0", b"1"], "the other partition", PATIENCE_S)
        assert keys(pair.target, name) == [b"foreign"]


def test_another_producers_transaction_stops_the_partition_only_until_it_is_aborted(pair, monkeypatch):
    monkeypatch.setattr("logctl.services.mirror.target_check._PATIENCE_S", 0.0)
    name = new_topic(pair)
    pair.source.fill(name, 2)
    with driven_copier(pair, name) as run, open_transaction(pair.target, name) as other:
        stop = run.await_stop()
        assert (stop.cause, stop.resumed) == (StopCause.FOREIGN_RECORDS, None)
        other.abort()
        run.catch_up()
        assert run.stop() is None
        run.assert_exact()


def test_a_record_above_the_targets_limit_stops_its_partition_until_the_limit_is_raised(pair, protocol):
    name = new_topic(pair, 2, {"max.message.bytes": "2000"})
    pair.source.produce(name, [NewRecord(b"large", random.Random(1).randbytes(5000))], 0)
    pair.source.fill(name, 2, 1)
    with driven_copier(pair, name) as run:
        stop = run.await_stop()
        assert stop.cause is StopCause.RECORD_TOO_LARGE
        assert "the record at source offset 0" in stop.problem
        run.catch_up(1)
        pair.target.admin.change("topic", name, {"max.message.bytes": "100000"})
        run.catch_up()
        assert run.stop() is None
        run.assert_exact()


def test_a_refused_record_is_named_by_its_source_offset(pair):
    name = new_topic(pair, 1, {"cleanup.policy": "compact"})
    pair.source.produce(name, [NewRecord(b"a", b""), NewRecord(b"b", b""), NewRecord(None, b"no key")])
    with driven_copier(pair, name) as run:
        stop = run.await_stop()
        assert stop.cause is StopCause.RECORD_REFUSED
        assert "the record at source offset 2" in stop.problem


def test_records_with_the_targets_append_time_are_never_committed(pair, protocol):
    name = new_topic(pair, 1, {"message.timestamp.type": "LogAppendTime"})
    pair.source.produce(name, [NewRecord(b"old", b"", (), now_ms() - 60_000)])
    with driven_copier(pair, name) as run:
        assert run.await_stop().cause is StopCause.TARGET_UNSUITABLE
        run.run_until(lambda: "DescribeConfigs" in run.client.names)
        assert keys(pair.target, name) == []
        pair.target.admin.change("topic", name, {"message.timestamp.type": "CreateTime"})
        run.catch_up()
        assert run.stop() is None
        run.assert_exact()


def test_a_target_topic_that_was_created_again_is_copied_again_only_when_accepted(pair, protocol):
    name = new_topic(pair)
    pair.source.fill(name, 3)
    with driven_copier(pair, name, QUICK_LIMITS._replace(check_interval_s=3600.0)) as run:
        run.catch_up()
        pair.wait_until_equal(name)
        pair.target.logctl("topic", "delete", name, "--yes", "--force")
        pair.target.create(name)
        pair.source.fill(name, 2, first=3)
        stop = run.await_stop()
        assert stop.cause is StopCause.TARGET_RECREATED
        assert keys(pair.target, name) == []
        run.copier.accept((name, 0), stop)
        run.catch_up()
        run.assert_exact()


def test_an_error_that_recurs_stops_its_topic_with_the_brokers_reason(pair, protocol):
    name = new_topic(pair)
    pair.source.fill(name, 3)
    with driven_copier(pair, name) as run:
        run.client.intercept = lambda _, call: writes_to(call, name) and answer_with(call, errors.UNKNOWN_SERVER_ERROR)
        assert "UNKNOWN_SERVER_ERROR" in run.await_stop().problem
        run.client.intercept = lambda address, call: False
        run.catch_up()
        run.assert_exact()
