"""A restore allows for the clients of its target, for the records' times and for a smaller cluster."""

import json
from contextlib import closing
from unittest.mock import patch

import pytest
from confluent_kafka import Consumer, Producer
from support.clients.librdkafka import SILENCE
from support.waiting import wait_until

from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.restoring.closing import await_last_records
from logctl.admin.restoring.target import awaited_topic

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


def save_and_delete(logctl, store):
    """Return the command that restores the topic."""
    logctl(f"backup create --store {store} --topic @")
    logctl("topic delete @ -y")
    return f"backup restore --store {store} --topic @ -y"


def test_records_keep_the_times_that_the_broker_gave_them(logctl, tmp_path):
    def times():
        lines = logctl("record consume @ --from beginning -o json").out.splitlines()
        return [json.loads(line)["timestamp"] for line in lines]

    logctl("config set --topic @ message.timestamp.type=LogAppendTime -y")
    line = f"record produce {logctl.topic} --partition 0 --timestamp 2020-01-01T00:00Z"
    assert logctl.run(line, stdin=b"x" * 20_000).code == 0  # a small batch is encoded again in any case
    [appended] = times()
    logctl(save_and_delete(logctl, tmp_path))
    assert times() == [appended]


def test_a_running_reader_that_the_backup_lacks_stops_the_restore(logctl, tmp_path):
    logctl.write("ab")
    restore = save_and_delete(logctl, tmp_path)
    logctl("topic create @ --partitions 2")
    settings = {"bootstrap.servers": logctl.bootstrap, "group.id": logctl.topic, "logger": SILENCE}
    with closing(Consumer(settings)) as consumer:
        consumer.subscribe([logctl.topic])
        wait_until(lambda: consumer.poll(0) or consumer.assignment(), "the consumer has partitions")
        for line in f"{restore} --dry-run", restore:
            logctl(line, code=5)
            assert logctl.writes == []


def test_fewer_replicas_are_taken_only_on_request_and_lower_the_minimum_of_in_sync_replicas(logctl, tmp_path):
    logctl("config set --topic @ min.insync.replicas=2 -y")
    with patch.object(Topic, "replication_factor", 3):  # the backup of a larger cluster
        restore = save_and_delete(logctl, tmp_path)
    logctl(restore, code=5)
    assert logctl.writes == []
    logctl(f"{restore} --replication-factor 1")
    assert logctl.settings() == {"min.insync.replicas": "1"}


def test_a_repeated_restore_does_not_accept_other_settings_or_lost_records(logctl, tmp_path):
    logctl.write("ab")
    restore = save_and_delete(logctl, tmp_path)
    logctl(restore)
    logctl(f"{restore} --config segment.ms=86400000", code=5)
    logctl("topic trim @:0 --before-offset 1 -y")
    logctl(restore, code=5)


def test_records_are_not_final_while_a_transaction_is_open(logctl, monkeypatch):
    monkeypatch.setattr("logctl.admin.restoring.closing._QUIET_S", 0.001)
    settings = {"bootstrap.servers": logctl.bootstrap, "transactional.id": logctl.topic, "logger": SILENCE}
    with closing(Producer(settings)) as producer, open_session(ClusterTarget(logctl.bootstrap), 60) as session:
        producer.list_topics(logctl.topic, 60)
        producer.init_transactions(60)
        producer.begin_transaction()
        producer.produce(logctl.topic, b"x", "a", partition=0)
        assert not producer.flush(60)
        commits = []
        monkeypatch.setattr(session.cluster, "warn_operator", lambda _: commits.append(producer.commit_transaction(60)))
        topic = awaited_topic(session.cluster, logctl.topic, session.deadline)
        await_last_records(session.cluster, topic, session.deadline)
        assert (len(commits), logctl.keys()) == (1, "a")
