"""The consequences of changes to offsets and members, as the JSON of a dry run gives them."""

from __future__ import annotations

import json
from contextlib import contextmanager

from confluent_kafka import Consumer
from integration.cli.test_topic_consequences import commit, consequences
from support.fixtures.cli import lines
from support.waiting import wait_until


@contextmanager
def member(bootstrap, group, *topics):
    """A consumer that has joined the group, and commits nothing."""
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "enable.auto.commit": False})
    try:
        consumer.subscribe(list(topics))
        wait_until(lambda: (consumer.poll(0.05), consumer.assignment())[1], "an assignment")
        yield consumer
    finally:
        consumer.close()


def test_a_reset_counts_what_is_skipped_or_read_again_but_no_deleted_record(logctl, topic):
    logctl("record", "produce", topic, stdin=lines(range(40)))
    commit(logctl, topic, topic, 10)

    def moved(offset):
        words = ("group", "reset", topic, "--topic", topic, "--to-offset", str(offset))
        fields = consequences(logctl, *words)["offsets-moved"]["fields"]
        return [fields[name] for name in ("skipped", "repeated", "lag_before", "lag_after")]

    assert (moved(25), moved(4)) == ([15, 0, 30, 15], [0, 6, 30, 36])
    logctl("topic", "trim", topic, "--before-offset", "20", "-y")
    assert moved(25) == [5, 0, 20, 15]


def test_a_deletion_counts_what_a_returning_consumer_skips_or_repeats(logctl, topic):
    logctl("record", "produce", topic, stdin=lines(range(40)))
    commit(logctl, topic, topic, 10)
    for words in (("delete", topic), ("delete-offsets", topic, "--all-topics")):
        fields = consequences(logctl, "group", *words)["offsets-lost"]["fields"]
        assert (fields["topics"], fields["unread"], fields["read"]) == ([topic], 30, 10)


def test_removing_members_warns_of_the_records_that_they_may_read_again(logctl, bootstrap, topic):
    logctl("record", "produce", topic, stdin=lines(range(40)))
    commit(logctl, topic, topic, 10)
    with member(bootstrap, topic, topic):
        skip = consequences(logctl, "group", "reset", topic, "--all-topics", "--shift-by", "1", "--remove-members")
        removal = consequences(logctl, "group", "remove-members", topic, "--all")
    for found, at_most in ((skip, 29), (removal, 30)):
        removed = found["members-removed"]
        assert (removed["severity"], removed["fields"]["repeated_at_most"]) == ("warning", at_most)


def test_the_deletion_of_a_group_that_had_a_member_is_undone(logctl, topic):
    logctl("record", "produce", topic, stdin=lines(range(5)))
    logctl("record", "consume", topic, "--group", topic, "--max-messages", "3")
    plan_id = json.loads(logctl("group", "delete", topic, "-y", "-o", "json").out)["id"]
    assert logctl("audit", "undo", plan_id, "-y", "--timeout", "5s").code == 0
    assert json.loads(logctl("group", "lag", topic, "-o", "json").out)["groups"][0]["total_lag"] == 2
