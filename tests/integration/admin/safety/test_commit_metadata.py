"""An undo and a copy keep the metadata and the leader epoch of a commit."""

from contextlib import closing

import pytest
from confluent_kafka import Consumer, TopicPartition
from support.clients.librdkafka import SILENCE

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]
METADATA = "checkpoint-é"


def consumer_of(logctl, suffix=""):
    return closing(
        Consumer({"bootstrap.servers": logctl.bootstrap, "group.id": logctl.topic + suffix, "logger": SILENCE})
    )


def committed(logctl, suffix=""):
    with consumer_of(logctl, suffix) as consumer:
        [commit] = consumer.committed([TopicPartition(logctl.topic, 0)], 30)
    return commit.offset, commit.metadata, commit.leader_epoch


@pytest.fixture(autouse=True)
def commit_with_metadata(logctl):
    logctl.write("abcd")
    logctl("group reset @ --topic @:1 --to-earliest -y")
    with consumer_of(logctl) as consumer:
        consumer.commit(offsets=[TopicPartition(logctl.topic, 0, 2, METADATA, 0)], asynchronous=False)


@pytest.mark.parametrize(
    "line",
    [
        "group reset @ --topic @ --to-latest",
        "group delete-offsets @ --topic @:0",
        "group delete @",
        "stream reset @ --input-topic @",
    ],
)
def test_an_undo_restores_the_whole_commit(logctl, line):
    logctl(f"{line} -y")
    assert committed(logctl)[1:] == (None, None)
    logctl("audit undo last -y")
    assert committed(logctl) == (2, METADATA, 0)


def test_a_copy_has_the_whole_commit_even_if_the_offsets_were_equal(logctl):
    logctl("group reset @-copy --topic @:0 --to-offset 2 -y")
    logctl("group clone-offsets @ @-copy -y")
    assert committed(logctl, "-copy") == (2, METADATA, 0)
    logctl("audit undo last -y")
    assert committed(logctl, "-copy") == (2, None, None)


def test_no_leader_epoch_is_restored_in_a_topic_that_was_created_again(logctl):
    logctl("group delete @ -y")
    plan_id = logctl.plan_id
    logctl("topic delete @ -y")
    logctl("topic create @ --partitions 2")
    logctl(f"audit undo {plan_id} -y")
    assert committed(logctl) == (2, METADATA, None)
