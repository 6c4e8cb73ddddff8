"""What real producers and consumers see while a restore or a deletion keeps producers out of a topic."""

from __future__ import annotations

import shlex
from contextlib import closing

import pytest
from confluent_kafka import KafkaError, Producer
from support.clients import PATIENCE_S
from support.clients.backups import read_topic, run_killed
from support.clients.transactional import Librdkafka
from support.clusters.engine_matrix import APACHE, ONE_NODE, OURS, only
from support.command_runner import run_command
from support.fixtures.cli import run_in_process

from logctl.admin.restoring import closing as topic_closing
from logctl.admin.restoring.batches import built_batch
from logctl.admin.restoring.closing import await_last_records, shut_out_producers
from logctl.admin.restoring.guard import RestoreGuard
from logctl.admin.restoring.other_producers import OtherProducer
from logctl.admin.topics import changes
from logctl.client.admin.partition_offsets import edges
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.exact_writer import new_producer
from logctl.client.producing.producer import _NOT_APPENDED
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed
from logctl.wire.records import NewRecord

OLD = [b"old"] * 20
OWN = {"max.message.bytes": "5000"}


class Target:
    def __init__(self, client, address, name):
        self.cluster, self.address, self.name = Cluster(client), address, name

    def guard(self):
        guard = RestoreGuard(self.cluster, self.name, Deadline(PATIENCE_S))
        guard.close()
        return guard

    def appender(self, guard):
        return guard.appender(0, new_producer(self.cluster, Deadline(PATIENCE_S)), 0)

    def values(self):
        return [record[1] for record in read_topic(self.address, self.name)[0]]

    def write(self, value=None):
        """Return the error code of one attempt, or None."""
        producer, errors = Producer({"bootstrap.servers": self.address, "retries": 0}), []
        producer.produce(
            self.name, value, partition=0, on_delivery=lambda error, _: errors.append(error and error.code())
        )
        producer.flush(PATIENCE_S)
        return errors[0]


def old_batch():
    return built_batch([NewRecord(None, value, [], now_ms()) for value in OLD], 0)


@pytest.fixture
def target(logctl, cluster, fresh):
    name = fresh("closed")
    logctl("topic", "create", name, "--partitions", "2", "--config", "max.message.bytes=5000")
    with Client(parse_addresses(cluster.bootstrap)) as client:
        yield Target(client, cluster.bootstrap, name)
    logctl("topic", "delete", name, "-y", "-b", cluster.bootstrap, env={"LOGCTL_BACKUP": "off"})


@only(OURS)
def test_an_idempotent_producer_waits_for_the_restore_and_stays_in_order(target):
    guard, new = target.guard(), [b"%d" % number for number in range(30)]
    producer = Producer({"bootstrap.servers": target.address, "enable.idempotence": True, "batch.num.messages": 2})
    for value in new:
        producer.produce(target.name, value, partition=0)
    assert target.write() == KafkaError.NOT_ENOUGH_REPLICAS
    appender = target.appender(guard)
    appender.append(old_batch())
    appender.flush()
    guard.open()
    producer.flush(PATIENCE_S)
    appender.append(old_batch())
    with pytest.raises(OperationFailed, match="reopened"):
        appender.flush()
    assert target.values() == OLD + new


@only(APACHE)
def test_the_restore_stops_one_batch_behind_a_foreign_record_and_names_its_offsets(target):
    appender = target.appender(target.guard())
    appender.append(old_batch())
    appender.flush()
    target.write(b"new")
    with pytest.raises(OtherProducer, match="offsets 21 to 40"):
        list(map(appender.append, [old_batch()] * 9))
    assert target.values() == [*OLD, b"new", *OLD]


@ONE_NODE
def test_the_smallest_record_is_refused_but_an_open_transaction_ends(target, cluster, monkeypatch):
    def end_transaction(*arguments):
        monkeypatch.setattr(topic_closing, "await_last_records", await_last_records)
        if cluster.name == OURS:
            producer.send(target.name, 1, "another partition")
        producer.commit()
        await_last_records(*arguments)

    monkeypatch.setattr(topic_closing, "await_last_records", end_transaction)
    with closing(Librdkafka.producer(target.address, target.name, 60_000)) as producer:
        producer.init()
        producer.begin()
        producer.send(target.name, 0, "open")
        shut_out_producers(target.cluster, target.name, "deletion", Deadline(PATIENCE_S))
    assert target.write() in (KafkaError.NOT_ENOUGH_REPLICAS, KafkaError.MSG_SIZE_TOO_LARGE)
    assert target.values() == [b"open"]


@pytest.fixture
def deletion(logctl, target, home):
    """The words that delete the target in a context with a store."""
    (home / "store").mkdir()
    logctl("context", "add", "saving", "-b", target.address, "--backup-store", str(home / "store"))
    return "topic", "delete", target.name, "-y", "--context", "saving"


@only(OURS)
def test_no_record_is_acknowledged_after_the_last_save_and_a_failed_deletion_reopens(target, deletion, monkeypatch):
    late = []

    def refuse(*_):
        late.append(target.write())
        return OperationFailed("the test refuses the deletion")

    with monkeypatch.context() as patch:
        patch.setattr(changes, "delete_topic_by_id", refuse)
        assert run_in_process(*deletion).code == 1
    assert late[0] is not None
    assert target.write() is None


@only(OURS)
def test_a_killed_deletion_is_explained_and_can_be_given_up(logctl, cluster, target, deletion, monkeypatch):
    def run(*words):
        return run_command(*words, "--context", "saving", stdin=b"a\n")

    def exported():
        return run("state", "export", "--topic", target.name, "-o", "json").json["topics"][0]["configs"]

    run_killed(None, "logctl.services.backup.admin.deletions:shut_out_producers", 1, *deletion)
    cluster.barrier.wait()
    clone = run("topic", "clone", target.name, f"{target.name}-clone", "--dry-run", "-o", "json").json
    assert exported() == clone["steps"][0]["arguments"]["configs"] == OWN
    assert "is closed for its deletion" in run("topic", "describe", target.name).err
    retried = _NOT_APPENDED - {KafkaError.NOT_ENOUGH_REPLICAS}  # the first refusal stands for the delivery timeout
    monkeypatch.setattr("logctl.client.producing.producer._NOT_APPENDED", retried)
    monkeypatch.setattr("logctl.cli.record.producing._SETTINGS_TIMEOUT_S", PATIENCE_S)
    refused = run("record", "produce", target.name).err
    assert "is closed for its deletion" in refused
    assert "min.insync.replicas" not in refused
    health = run("cluster", "health", "closed-topics", "-o", "json")
    [report] = health.json["clusters"]
    assert (health.code, report["verdict"]) == (1, "critical")
    [cause] = [cause for cause in report["causes"] if target.name in cause["subject"]]
    assert run_command(*shlex.split(cause["remedies"][-1]["command"])[1:], "-y").code == 0
    cluster.barrier.wait()
    assert (target.write(), exported()) == (None, OWN)


@only(OURS)
@pytest.mark.parametrize("is_waiting", [True, False])
def test_a_deletion_stops_if_another_client_reopens_the_topic(
    logctl, cluster, target, deletion, is_waiting, monkeypatch
):
    setting = "flush.ms"

    def reopen():
        logctl("config", "set", "--topic", target.name, f"{setting}=5000", "-y")
        cluster.barrier.wait()
        assert target.write(b"late") is None

    def reopen_and_wait(*arguments):
        reopen()
        await_last_records(*arguments)
        pytest.fail("the wait has not noticed the change")

    def close_and_reopen(*arguments):
        closed = shut_out_producers(*arguments)
        reopen()
        return closed

    if is_waiting:
        monkeypatch.setattr(topic_closing, "await_last_records", reopen_and_wait)
    else:
        monkeypatch.setattr("logctl.services.backup.admin.deletions.shut_out_producers", close_and_reopen)
    stopped = run_in_process(*deletion)
    assert (stopped.code, f"by changing {setting} from" in stopped.err) == (1, True), stopped.err
    cluster.barrier.wait()
    [topic] = logctl("topic", "describe", target.name, "-o", "json").json["topics"]
    assert (topic["configs"], target.values()) == (OWN | {setting: "5000"}, [b"late"])


@only(APACHE)
def test_a_topic_that_cannot_be_closed_is_not_deleted_while_it_is_written(target, deletion, monkeypatch):
    def write_and_read(*arguments, **options):
        assert target.write() is None
        return edges(*arguments, **options)

    monkeypatch.setattr("logctl.admin.topics.topic_writers.edges", write_and_read)
    refused = run_in_process(*deletion)
    assert (refused.code, refused.err.split()[-1]) == (5, "last-writes-unsaved")
    assert target.values()
