"""The offsets that a topic's groups get in added partitions."""

import json
import shlex
from contextlib import closing

import pytest
from confluent_kafka import Consumer, TopicPartition
from support.waiting import wait_until

from logctl.admin.topics.group_starts import GroupStarter
from logctl.common.errors import AccessDenied

NO_OFFSET = -1001


@pytest.fixture
def consumer(logctl, bootstrap, topic):
    """A consumer that has not joined yet. Its group has the topic's name, and an offset in partition 0."""
    assert logctl("group", "reset", topic, "--topic", topic, "--to-earliest", "-y").code == 0
    with closing(Consumer({"bootstrap.servers": bootstrap, "group.id": topic})) as client:
        yield client


def grow(logctl, topic, *options, code=0):
    done = logctl("topic", "alter", topic, "--partitions", "2", *options, "-y", "-o", "json")
    assert done.code == code, done.err
    return json.loads(done.out)


def new_offset(consumer, topic):
    return consumer.committed([TopicPartition(topic, 1)], 30)[0].offset


def join(consumer, topic):
    consumer.subscribe([topic])
    wait_until(lambda: consumer.poll(0.05) or consumer.assignment(), "an assignment")


def before_the_commits(monkeypatch, act):
    start = GroupStarter.start

    def start_late(starter):
        act()
        return start(starter)

    monkeypatch.setattr(GroupStarter, "start", start_late)


@pytest.mark.parametrize(("options", "offset"), [((), 0), (("--start-groups", "none"), NO_OFFSET)])
def test_a_group_without_members_starts_at_zero_by_default(logctl, topic, consumer, options, offset):
    consequences = grow(logctl, topic, *options, "--dry-run")["consequences"]
    [named] = (entry for entry in consequences if entry["kind"] != "keys-remapped")
    assert len(consequences) == 2
    assert named["fields"]["groups"] == [topic]
    grow(logctl, topic, *options)
    assert new_offset(consumer, topic) == offset


def test_the_result_gives_the_reset_of_a_running_group(logctl, topic, consumer):
    join(consumer, topic)
    [left] = grow(logctl, topic, "--start-groups", "empty")["remaining"]
    assert new_offset(consumer, topic) == NO_OFFSET
    assert logctl(*shlex.split(left["fields"]["command"])[1:]).code == 0
    assert new_offset(consumer, topic) == 0


def test_a_running_group_starts_at_zero_by_default(logctl, topic, consumer):
    join(consumer, topic)
    assert "remaining" not in grow(logctl, topic)
    assert new_offset(consumer, topic) == 0


@pytest.mark.parametrize("is_running", [False, True])
def test_an_offset_that_was_committed_meanwhile_stays(logctl, topic, consumer, monkeypatch, is_running):
    if is_running:
        join(consumer, topic)
    before_the_commits(monkeypatch, lambda: consumer.commit(offsets=[TopicPartition(topic, 1, 7)], asynchronous=False))
    [left] = grow(logctl, topic, "--start-groups", "all", code=4)["remaining"]
    assert (left["kind"], new_offset(consumer, topic)) == ("groups-not-started", 7)


def test_a_denied_transaction_names_the_grant(logctl, topic, consumer, monkeypatch):
    def deny(*_):
        raise AccessDenied("TRANSACTIONAL_ID_AUTHORIZATION_FAILED")

    join(consumer, topic)
    monkeypatch.setattr("logctl.admin.topics.group_starts.TransactionRequests.init_producer_id", deny)
    done = logctl("topic", "alter", topic, "--partitions", "2", "--start-groups", "all", "-y")
    assert "--transactional-id logctl-offsets- --pattern prefixed --operation write" in done.err
