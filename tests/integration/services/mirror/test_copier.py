"""The copier between real nodes: exactly once through lost responses and takeovers, and the target's stops."""

from __future__ import annotations

import os
import random
from contextlib import ExitStack, contextmanager
from functools import cache

import pytest
from support.allowances import FIRST_ACL
from support.clusters.engines import started
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorSide
from support.clusters.node import Node
from support.clusters.registry_process import NODE_SETTINGS
from support.fakes.copiers import QUICK_LIMITS, answer_with, driven_copier, lose, new_name, writes_to
from support.waiting import wait_until

from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing import exact_writer
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.producing.transaction_requests import VERSION_1
from logctl.client.producing.transactions import TransactionalProducer
from logctl.common.system.clocks import boot_time_s
from logctl.services.mirror.model import settlement
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.offset_map import Accuracy, OffsetTranslator
from logctl.services.mirror.model.progress import StopCause
from logctl.services.mirror.server import copier, target_state
from logctl.services.mirror.server.copier_types import CopierLost
from logctl.wire import errors
from logctl.wire.records import NewRecord

OPEN_AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
FOREIGN = StopCause.FOREIGN_RECORDS
SWEEPS = {
    "producer.id.expiration.check.interval.ms": "100",
    "log.retention.check.interval.ms": "500",
    "log.initial.task.delay.ms": "0",
}
on_both = pytest.mark.parametrize("pair", ["logctl", pytest.param("apache", marks=pytest.mark.java)], indirect=True)


@pytest.fixture(scope="module")
def side(tmp_path_factory):
    """Starts each node when a test first needs it."""
    with ExitStack() as stack:

        @cache
        def get(role, engine):
            settings = {**NODE_SETTINGS, **OPEN_AUTHORIZER, **SWEEPS}
            node = stack.enter_context(started(engine, tmp_path_factory.mktemp(role), settings))
            return MirrorSide(node.address, node)

        yield get


@pytest.fixture
def pair(request, side):
    """With `--engine apache` the target of every test is Apache Kafka."""
    engine = getattr(request, "param", "apache" if request.config.getoption("--engine") == "apache" else "logctl")
    return ClusterPair(side("source", "logctl"), side("target", engine))


@pytest.fixture(params=[1, 2], ids=["protocol1", "protocol2"])
def protocol(request, monkeypatch):
    if request.param == 1:
        monkeypatch.setattr(target_state, "protocol_of", lambda cluster, deadline: VERSION_1)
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
def open_transaction(side, topic, partition=0, records=1):
    """Another producer's transaction."""
    with side.cluster() as cluster:
        producer = TransactionalProducer(cluster, f"other-{topic}", ProduceOptions(timeout_s=PATIENCE_S), now_ms)
        producer.init(Deadline(PATIENCE_S))
        writer = producer.topic(topic, Deadline(PATIENCE_S))
        producer.begin()
        for number in range(records):
            writer.add(NewRecord(b"other", b"other"), number, partition)
        producer.flush()
        yield producer


def is_logctl(pair):
    return isinstance(pair.target.node, Node)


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


@on_both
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


class Killed(BaseException):
    """Ends a copier at a request."""


def kill_at_write(run, count, *, is_delivered):
    """Run a copier up to its `count`th write to the copy. Return a function that delivers that request late."""
    writes = []

    def kill(address, call):
        writes.extend([(address, call)] * writes_to(call, run.name))
        if len(writes) < count:
            return False
        if is_delivered:
            run.client.deliver(address, call)
        raise Killed

    run.max_batch_bytes, run.client.intercept = 4000, kill
    with pytest.raises(Killed):
        run.run_until(lambda: False)
    return lambda: run.client.deliver(*writes[-1])


def assert_only_copies(pair, name):
    """The copy has no marker and no aborted record."""
    for records in pair.target.records(name).values():
        assert [record.offset for record in records] == list(range(len(records)))


@on_both
@pytest.mark.smoke
def test_each_record_is_copied_once_by_copiers_that_are_killed_or_wake_late(pair):
    name, rng, late = new_topic(pair, 2), random.Random(7), []
    for partition in (0, 1):
        fill_in_batches(pair.source, name, partition, 60)
    with ExitStack() as stack:
        for _ in range(12):
            run = stack.enter_context(driven_copier(pair, name))
            late.append(kill_at_write(run, rng.randint(1, 3), is_delivered=rng.random() < 0.5))
            rng.choice(late)()
        with driven_copier(pair, name) as run:
            run.client.intercept = lambda *_: bool(late and rng.random() < 0.3 and late.pop()() is None)
            run.catch_up()
            for deliver in late:
                deliver()
            run.assert_exact()
    assert_only_copies(pair, name)


@on_both
@pytest.mark.smoke
@pytest.mark.parametrize("wakes", ["before the first write", "at the end"])
def test_announced_records_that_the_source_has_compacted_are_given_up_with_a_new_epoch(pair, wakes):
    name = new_name()
    pair.source.create(name, 1, {"cleanup.policy": "compact"})
    pair.target.create(name)
    for key in b"a", b"b", b"c", b"b":
        pair.source.produce(name, [NewRecord(key, random.Random(key).randbytes(3000))])
    with driven_copier(pair, name) as frozen, driven_copier(pair, name) as run:
        deliver = kill_at_write(frozen, 2, is_delivered=False)
        pair.source.logctl("compact", "trigger", name, "--yes")
        wait_until(lambda: keys(pair.source, name) == [b"a", b"c", b"b"], "the compaction", PATIENCE_S)

        def wake(_, call):
            if writes_to(call, name):
                run.client.intercept = lambda *_: False
                deliver()

        if wakes != "at the end":
            run.client.intercept = wake
        run.run_until(lambda: run.source_offset((name, 0)) == 4)
        deliver()
        assert keys(pair.target, name) == [b"a", *[b"b"] * (wakes != "at the end"), b"c", b"b"]
        if is_logctl(pair) or wakes == "at the end":
            run.run_checks(2)
            assert run.stop() is None
        else:
            assert "offsets 1 to 1" in run.await_stop().problem


def test_a_copier_that_wakes_after_its_lease_sends_nothing(pair, monkeypatch):
    name = new_topic(pair)
    fill_in_batches(pair.source, name, 0, 3)
    with driven_copier(pair, name) as old, driven_copier(pair, name) as new:
        old.max_batch_bytes = 4000
        old.run_until(lambda: any(writes_to(call, name) for call in old.client.calls))
        new.copier.fence()
        for module in exact_writer, target_state:
            monkeypatch.setattr(module, "boot_time_s", lambda: boot_time_s() + exact_writer.LEASE_S)
        old.run_until(lambda: old.losses)
        assert keys(pair.target, name) == [b"0"]


@on_both
def test_a_late_batch_after_the_producer_is_forgotten_is_refused_or_reported(pair):
    name = new_topic(pair, 1, {"retention.ms": "-1"})
    pair.source.admin.change("topic", name, {"retention.ms": "-1"})
    pair.source.produce(name, [NewRecord(key, b"", (), 1000) for key in (b"a", b"b")])
    expiration = "config", "set", "--broker-defaults", "--yes"
    with driven_copier(pair, name) as frozen, driven_copier(pair, name) as run:
        deliver = kill_at_write(frozen, 1, is_delivered=False)
        run.catch_up()
        pair.target.logctl(*expiration, "producer.id.expiration.ms=1")
        try:
            wait_until(
                lambda: not pair.target.logctl("txn", "producers", name, "-o", "json").json["producers"],
                "the expiry",
                PATIENCE_S,
            )
        finally:
            pair.target.logctl(*expiration, "producer.id.expiration.ms=86400000")
        deliver()
        if is_logctl(pair):
            run.assert_exact()
        else:
            assert "offsets 2 to 3" in run.await_stop().problem


@on_both
@pytest.mark.smoke
def test_a_failover_without_the_source_maps_the_records_that_a_killed_copier_has_written(pair, monkeypatch):
    monkeypatch.setattr(settlement, "LEASE_S", 0.0)
    name = new_topic(pair)
    fill_in_batches(pair.source, name, 0, 6)
    pair.source.admin.delete_before(name, 0, 2)
    with driven_copier(pair, name) as run, pair.target.cluster() as target:
        kill_at_write(run, 2, is_delivered=True)
        settlement.settle_positions(target, MirrorDefinition(name, "", "", "a", "b"), Deadline(PATIENCE_S))
        (translator := OffsetTranslator(target, name)).refresh(settled=True)
        found = [tuple(translator.translate((name, 0), offset)) for offset in (3, 4, 5)]
    assert found == [(1, Accuracy.EXACT), (2, Accuracy.EXACT), (2, Accuracy.AHEAD)]


def test_finish_writes_and_commits_what_was_read(pair):
    name = new_topic(pair)
    fill_in_batches(pair.source, name, 0, 3)
    with driven_copier(pair, name, QUICK_LIMITS._replace(commit_interval_s=3600.0)) as run:
        run.max_batch_bytes = 4000
        run.run_until(lambda: "Produce" in run.client.names)
        run.copier.finish()
        assert run.source_offset((name, 0)) == len(keys(pair.target, name)) > 0


def test_a_copied_backlog_is_committed_without_the_wait_for_many_partitions(pair, monkeypatch):
    monkeypatch.setattr(copier, "_PARTITIONS_PER_INTERVAL", 1e-9)
    monkeypatch.setattr(copier, "_MAX_INTERVALS", 1e9)
    name = new_topic(pair, 2)
    pair.source.fill(name, 400)
    with driven_copier(pair, name) as run:
        run.catch_up()
        assert run.copier.progress().records == 400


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


@on_both
@pytest.mark.smoke
def test_a_foreign_record_between_two_batches_stops_the_partition_also_for_the_next_copier(pair):
    name = new_topic(pair)
    fill_in_batches(pair.source, name, 0, 2)

    def write_in_between(address, call):
        if writes_to(call, name):
            run.client.intercept = lambda address, call: False
            call.sent, call.response = True, run.client.deliver(address, call)
            pair.target.produce(name, [NewRecord(b"foreign", b"")], 0)
        return call.sent

    with driven_copier(pair, name) as run:
        run.max_batch_bytes, run.client.intercept = 4000, write_in_between
        run.await_stop()
    assert keys(pair.target, name) == [b"0", b"foreign", *[b"1"] * (not is_logctl(pair))]
    with driven_copier(pair, name) as run:
        stop = run.await_stop()
        assert (stop.cause, stop.resumed.target_only.first, stop.resumed.target_only.records) == (FOREIGN, 1, 1)
        run.copier.accept((name, 0), stop)
        run.run_until(lambda: not run.stop())
        run.catch_up()
        run.run_checks(2)
        assert (keys(pair.target, name), run.stop()) == ([b"0", b"foreign", b"1"], None)


def test_another_producers_transaction_stops_the_partition_only_until_it_is_aborted(pair, monkeypatch):
    monkeypatch.setattr("logctl.services.mirror.server.target_check._PATIENCE_S", 0.0)
    name = new_topic(pair)
    pair.source.fill(name, 2)
    with driven_copier(pair, name) as run, open_transaction(pair.target, name) as other:
        stop = run.await_stop()
        assert (stop.cause, stop.resumed) == (StopCause.FOREIGN_RECORDS, None)
        other.abort()
        run.catch_up()
        assert run.stop() is None
        run.assert_exact()


def test_a_record_above_the_targets_limit_stops_its_partition_until_the_limit_is_raised(pair):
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


def test_a_refused_record_is_found_within_its_batch_and_skipped_only_when_accepted(pair):
    name = new_topic(pair, 1, {"cleanup.policy": "compact"})
    pair.source.produce(name, [NewRecord(key, b"value") for key in (b"a", b"b", b"c", None, b"e")])
    with driven_copier(pair, name) as run:
        stop = run.await_stop()
        assert stop.cause is StopCause.RECORD_REFUSED
        assert "the record at source offset 3" in stop.problem
        run.run_checks(2)
        assert run.stop() == stop
        wait_until(lambda: keys(pair.target, name) == [b"a", b"b", b"c"], "the records before", PATIENCE_S)
        run.copier.accept((name, 0), stop)
        run.catch_up()
        assert run.copier.progress().partitions[name, 0].position.skipped == 1
        wait_until(lambda: keys(pair.target, name) == [b"a", b"b", b"c", b"e"], "the record behind", PATIENCE_S)


def test_a_batch_is_split_when_the_targets_limit_is_lower_than_the_mirror_assumes(pair):
    name = new_topic(pair, 1, {"max.message.bytes": "2000"})
    pair.source.fill(name, 300)
    with driven_copier(pair, name) as run:
        run.catch_up()
        run.assert_exact()


def test_records_with_the_targets_append_time_are_never_written(pair):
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


def test_a_target_topic_that_was_created_again_is_copied_again_only_when_accepted(pair):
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

        pair.target.logctl("topic", "delete", name, "--yes", "--force")
        pair.target.create(name)
        pair.source.fill(name, 1, first=5)
        assert run.await_stop().resumed != stop.resumed, "an acceptance is for one deletion"


def test_an_error_that_recurs_stops_its_topic_with_the_brokers_reason(pair):
    name = new_topic(pair)
    pair.source.fill(name, 3)
    with driven_copier(pair, name) as run:
        run.client.intercept = lambda _, call: writes_to(call, name) and answer_with(call, errors.UNKNOWN_SERVER_ERROR)
        assert "UNKNOWN_SERVER_ERROR" in run.await_stop().problem
        run.client.intercept = lambda address, call: False
        run.catch_up()
        run.assert_exact()


def test_a_topic_that_must_not_be_written_stops_until_the_right_is_granted(pair):
    name = new_topic(pair)
    pair.source.fill(name, 3)
    grant = "acl", "grant", FIRST_ACL, "--principal", "User:ANONYMOUS", "--topic", name, "--yes", "--operation"
    pair.target.logctl(*grant, "read")
    with driven_copier(pair, name) as run:
        stop = run.await_stop()
        assert (stop.cause, stop.problem) == (
            StopCause.NOT_AUTHORIZED,
            f"the target cluster denies the mirror the WRITE permission on topic {name}",
        )
        pair.target.logctl(*grant, "write")
        run.catch_up()
        assert run.stop() is None
        run.assert_exact()


def test_the_rate_limit_holds_back_batches_and_the_progress_shows_them(pair, monkeypatch):
    monkeypatch.setattr(exact_writer.ExactWriter, "renewal_wait_s", 0.0)
    name = new_topic(pair)
    fill_in_batches(pair.source, name, 0, 3)
    with driven_copier(pair, name, QUICK_LIMITS._replace(rate_bytes_per_s=1)) as run:
        run.max_batch_bytes = 4000
        run.run_until(lambda: run.copier.progress().records)
        run.run_until(lambda: run.client.names.count("EndTxn") > 20)  # renewals of the lease
        progress = run.copier.progress().partitions[name, 0]
        assert (progress.position.source_offset, progress.source_end) == (1, 3)
        assert progress.oldest_timestamp_ms == pair.source.records(name)[0][1].timestamp


@pytest.mark.parametrize("pair", ["logctl"], indirect=True)
def test_a_target_that_comes_back_without_its_last_records_stops_those_partitions(pair):
    """Partition 0 is idle. Partition 1 has grown again behind the lost record, by an aborted transaction."""
    name = new_topic(pair, 3)
    node, segments = pair.target.node, {}
    with driven_copier(pair, name) as run:
        for first in (0, 1):
            for number in range(3):
                pair.source.fill(name, 1, number, first)
            run.catch_up()
            pair.wait_until_equal(name)
            for number in () if first else (0, 1):
                [segment] = node.folder.rglob(f"{name}-{number}/*.log")
                segments[segment] = segment.stat().st_size
        node.kill()
        run.run_until(lambda: run.copier.progress().target_away)
        for segment, size_bytes in segments.items():
            os.truncate(segment, size_bytes)
        node.start()
        with open_transaction(pair.target, name, 1, records=2) as other:
            other.abort()
        pair.source.fill(name, 1, 2, 2)
        stops = [run.await_stop(number) for number in (0, 1)]
        assert [stop.cause for stop in stops] == [StopCause.TARGET_TRUNCATED] * 2
        run.catch_up(2)
        assert run.copier.progress().target_away is None
        run.copier.accept((name, 0), stops[0])
        pair.source.fill(name, 1, 0, 2)
        run.catch_up(0)
        wait_until(lambda: keys(pair.target, name) == [b"k0", b"k2"], "the next record", PATIENCE_S)
