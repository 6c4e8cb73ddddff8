"""What a restore does for groups whose consumers run, and with the metadata of commits."""

import re
from contextlib import closing

import pytest
from confluent_kafka import Consumer, TopicPartition
from support.allowances import FIRST_ACL, LAST_ACL
from support.change_laws.operator import Crash
from support.clients.backups import write_transactions
from support.clients.committed import Committed
from support.clients.librdkafka import SILENCE
from support.fakes.live_server import Client
from support.waiting import wait_until

from logctl.client.admin.offsets import commit_offsets
from logctl.services.backup.admin import create, restore_run
from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest

pytestmark = [pytest.mark.xdist_group("safety rules"), pytest.mark.usefixtures("brief_watches")]


def consumer_of(logctl):
    settings = {"auto.offset.reset": "earliest", "enable.auto.commit": False, "logger": SILENCE}
    return closing(Consumer({"bootstrap.servers": logctl.bootstrap, "group.id": logctl.topic, **settings}))


@pytest.fixture
def restore(logctl, tmp_path):
    """Save the records a to d and a group at offset 3, and return the command that restores them."""
    logctl.write("abcd")
    logctl("group reset @ --topic @:0 --to-offset 3 -y")
    logctl(f"backup create --store {tmp_path} --topic @")
    return f"backup restore --store {tmp_path} --topic @ -o json"


@pytest.fixture
def before_commit(monkeypatch):
    """Return a list of functions, which a restore calls before it sets offsets."""
    calls, move_groups = [], restore_run.move_groups

    def move_later(*arguments, **options):
        while calls:
            calls.pop(0)()
        return move_groups(*arguments, **options)

    monkeypatch.setattr(restore_run, "move_groups", move_later)
    return calls


def test_a_consumer_waits_for_an_interrupted_restore(logctl, restore, before_commit, monkeypatch):
    def crash():
        raise Crash

    logctl("topic delete @ -y")
    before_commit.append(crash)
    with pytest.raises(Crash):
        logctl(restore)
    monkeypatch.setattr("logctl.admin.groups.reader._FIRST_PARTITIONS_S", 0)
    assert "a restore" in logctl("record consume @ --group @ --from beginning", 1).err
    with consumer_of(logctl) as consumer:
        consumer.subscribe([logctl.topic])
        early = []
        wait_until(lambda: early.extend(consumer.consume(1, 0.05)) or consumer.assignment(), "the assignment")
        assert early == []
        logctl(restore)
        assert consumer.poll(60).key() == b"d"


def test_a_member_with_a_position_in_the_deleted_topic_is_refused(logctl, restore):
    with consumer_of(logctl) as consumer:
        consumer.subscribe([logctl.topic], on_revoke=lambda *_: None)  # so that only a poll gives up partitions
        assert consumer.poll(60).key() == b"d"
        logctl("topic delete @ -y")
        logctl(restore, 5)


def test_offsets_are_set_only_after_a_member_has_given_up_the_deleted_topic(logctl, restore, monkeypatch):
    names = {"group_id": logctl.topic, "member_id": "slow"}
    join = {"rebalance_timeout_ms": 60_000, "subscribed_topic_names": [logctl.topic], "topic_partitions": []}
    offsets = []

    def commit_and_leave(*arguments, **options):
        refused = commit_offsets(*arguments, **options)
        offsets.append(Committed(logctl.bootstrap, logctl.topic).look())
        client.ask(ConsumerGroupHeartbeatRequest(**names, member_epoch=-1), 1)
        return refused

    monkeypatch.setattr("logctl.services.backup.admin.restore_groups.commit_offsets", commit_and_leave)
    with closing(Client(int(logctl.bootstrap.rpartition(":")[2]))) as client:
        assert client.ask(ConsumerGroupHeartbeatRequest(**names, **join), 1).assignment.topic_partitions
        logctl("topic delete @ -y")
        logctl(restore)
    assert (offsets[0], offsets[-1]) == ({}, {0: 3})


def test_a_denied_group_does_not_keep_the_topic_closed(logctl, restore):
    logctl("topic delete @ -y")
    logctl(f"acl grant {FIRST_ACL} --principal User:ANONYMOUS --operation describe --group @ -y")
    [remaining] = logctl(restore, 4).json["remaining"]
    logctl(f"acl revoke {LAST_ACL} --principal User:ANONYMOUS --operation describe --group @ -y")
    assert (remaining["kind"], logctl.keys(), logctl.settings()) == ("groups-not-restored", "abcd", {})


class TestBrokersThatCannotMakeConsumersWait:
    @pytest.fixture(autouse=True)
    def brokers(self, monkeypatch, logctl, restore):
        monkeypatch.setattr("logctl.client.admin.builds._all_brokers", lambda *_: False)
        logctl("topic delete @ -y")

    def test_a_replay_is_named_with_the_command_that_ends_it(self, logctl, restore, before_commit):
        assert "cannot be seen" in logctl(f"{restore} --dry-run").out
        with consumer_of(logctl) as consumer:
            before_commit += [lambda: consumer.subscribe([logctl.topic]), lambda: consumer.poll(60)]
            [remaining] = logctl(restore, 4).json["remaining"]
        assert "replay" in remaining["message"]
        assert logctl.settings() == {}
        logctl(re.search("`logctl (.*)`", remaining["advice"])[1] + " -y")
        assert logctl.offsets() == {0: 3}

    def test_a_consumer_that_has_left_again_is_named(self, logctl, restore, before_commit):
        before_commit.append(lambda: Committed(logctl.bootstrap, logctl.topic).put(logctl.topic, {0: 1}))
        [remaining] = logctl(restore).json["remaining"]
        assert (remaining["kind"], logctl.offsets()) == ("groups-replayed", {0: 3})


def test_commit_metadata_is_copied_only_if_no_gap_follows_the_offset(logctl, tmp_path):
    write_transactions(logctl.bootstrap, logctl.topic)  # the committed records have the offsets 0-2 and 8-10
    expected = {1: (1, None), 7: (3, None), 8: (3, "note"), 12: (6, "note")}
    for offset in expected:
        Committed(logctl.bootstrap, f"{logctl.topic}-{offset}").put(logctl.topic, {0: offset}, "note")
    logctl(f"backup create --store {tmp_path} --topic @")
    logctl("topic delete @ -y")
    [remaining] = logctl(f"backup restore --store {tmp_path} --topic @ -o json").json["remaining"]
    assert remaining["fields"]["groups"] == [f"{logctl.topic}-1", f"{logctl.topic}-7"]
    for offset, restored in expected.items():
        [entry] = Committed(
            logctl.bootstrap, f"{logctl.topic}-{offset}"
        ).entries()  # librdkafka reads past the metadata
        assert (entry.committed_offset, entry.metadata or None) == restored


@pytest.mark.parametrize("commits", [[2], [2, 3]])
def test_a_deletion_saves_the_commits_that_arrive_while_it_saves(logctl, tmp_path, monkeypatch, commits):
    def commit_later(run):
        point = yield from events(run)
        for offset in commits[len(points) :][:1]:
            consumer.commit(offsets=[TopicPartition(logctl.topic, 0, offset)], asynchronous=False)
        points.append(point)
        return point

    points, events = [], create.PointRun.events
    logctl.write("abcd")
    logctl("group reset @ --topic @:0 --to-offset 1 -y")
    logctl(f"context add site -b {logctl.bootstrap} --backup-store {tmp_path}")
    monkeypatch.setattr(create.PointRun, "events", commit_later)
    with consumer_of(logctl) as consumer:
        assert ("the last commits of group" in logctl("topic delete @ -y -C site").err) == (len(commits) == 2)
        logctl("audit undo last -y -C site")
        assert consumer.committed([TopicPartition(logctl.topic, 0)], 30)[0].offset == 2
