"""Deletions and growth are confirmed, take only what was planned, and let no group skip or repeat records."""

import json
from contextlib import closing

import pytest
from confluent_kafka import Consumer
from support.clients.librdkafka import SILENCE
from support.waiting import wait_until

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.topics.group_starts import GroupStarter, TopicGrowth

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


@pytest.mark.parametrize(
    ("line", "risk"),
    [
        ("topic delete @", "destructive"),
        ("topic trim @ --to-latest", "destructive"),
        ("topic alter @ --config retention.ms=1min", "destructive"),
        ("topic alter @ --config cleanup.policy=compact", "destructive"),
        ("audit undo last --allow later-records-deleted", "destructive"),
        ("topic alter @ --partitions 3", "disruptive"),
    ],
)
def test_a_risky_change_needs_a_confirmation(logctl, line, risk):
    logctl.write("aa")
    assert [step["risk"] for step in logctl.plan(line)["steps"]] == [risk]
    logctl(line, code=5)
    assert logctl.writes == []


def test_the_undo_of_a_creation_counts_and_keeps_later_records(logctl):
    logctl.write("abc")
    refusal = logctl("audit undo last -y", code=5).err
    assert ("up to 3 records written since" in refusal, logctl.keys()) == (True, "abc")
    logctl("audit undo last -y --allow later-records-deleted")
    logctl("topic describe @", code=1)


def test_a_compacted_topic_gets_partitions_only_while_it_is_empty(logctl):
    logctl("topic alter @ --config cleanup.policy=compact -y")
    logctl("topic alter @ --partitions 3 -y")
    logctl.write("a")
    assert "--allow keys-split" in logctl("topic alter @ --partitions 4 -y", code=5).err
    logctl("topic alter @ --partitions 4 -y --allow keys-split")


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("topic delete @ @-absent", 1),
        ("topic delete @*", 2),
        ("topic delete __consumer_offsets", 5),
        ("topic alter __consumer_offsets --partitions 9", 1),
        ("topic alter @ --partitions 1 --config segment.ms=1d", 1),
        ("topic create @-new @", 1),
    ],
)
def test_a_refused_part_stops_the_whole_change(logctl, line, code):
    logctl("group reset @ --topic @ --to-earliest -y")
    logctl(f"{line} -y", code=code)
    assert logctl.writes == []


@pytest.mark.parametrize(("verb", "options"), [("delete", ""), ("trim", "--to-latest")])
def test_a_saved_plan_spares_a_later_topic_of_the_same_name(logctl, verb, options):
    logctl.write("a")
    plan = json.dumps(logctl.plan(f"topic {verb} @ {options}")).encode()
    logctl("topic delete @ -y")
    logctl("topic create @ --partitions 2")
    logctl.run(f"record produce {logctl.topic} --partition 0 --key-separator :", stdin=b"x:new\n")
    assert logctl.run(f"topic {verb} --plan - -y", stdin=plan).code == 9
    assert logctl.keys() == "x"


def test_a_saved_trim_spares_later_records(logctl):
    logctl.write("ab")
    plan = json.dumps(logctl.plan("topic trim @ --to-latest")).encode()
    logctl.write("c")
    assert logctl.run("topic trim --plan - -y", stdin=plan).code == 0
    assert logctl.keys() == "c"


@pytest.mark.parametrize(("option", "offsets"), [("", {0: 1, 2: 0}), ("--start-groups none", {0: 1})])
def test_growth_starts_a_group_in_the_new_partitions_only(logctl, option, offsets):
    logctl.write("ab")
    logctl("group reset @ --topic @:0 --to-offset 1 -y")
    logctl(f"topic alter @ --partitions 3 {option} -y")
    assert logctl.offsets() == offsets


def test_growth_leaves_a_group_that_already_reads_a_new_partition(logctl):
    logctl.write("ab")
    logctl("group reset @ --topic @:0 --to-offset 1 -y")
    with open_session(ClusterTarget(logctl.bootstrap), 60) as session:
        remains = list(GroupStarter(session, TopicGrowth(logctl.topic, range(2), "empty")).start())
    assert [entry.consequence.kind for entry in remains] == ["groups-not-started"]
    assert logctl.offsets() == {0: 1}


def test_growth_starts_a_running_group_only_in_time(logctl, monkeypatch):
    def failures(numbers):
        with open_session(ClusterTarget(logctl.bootstrap), 60) as session:
            return [entry.fails for entry in GroupStarter(session, TopicGrowth(logctl.topic, numbers, "all")).start()]

    monkeypatch.setattr("logctl.admin.topics.group_starts._PATIENCE_S", 60.0)
    settings = {"group.id": logctl.topic, "enable.auto.commit": False, "logger": SILENCE}
    with closing(Consumer({"bootstrap.servers": logctl.bootstrap, **settings})) as consumer:
        consumer.subscribe([logctl.topic], on_revoke=lambda *_: None)  # the member then rejoins only in a poll
        wait_until(lambda: consumer.poll(0) or consumer.assignment(), "the consumer has partitions")
        assert failures(range(1, 2)) == [True]
        logctl("topic alter @ --partitions 3 --start-groups empty -y")
        assert logctl.offsets() == {}
        assert failures(range(2, 3)) == []
        wait_until(logctl.offsets, "the committed offset")
        assert logctl.offsets() == {2: 0}


def test_a_pattern_skips_the_topics_to_which_the_change_does_not_apply(logctl):
    logctl("topic create @-compact --config cleanup.policy=compact")
    plan = logctl.plan("compact trigger --matching @ --matching @-*")
    assert [change["name"] for change in plan["changes"]] == [f"{logctl.topic}-compact"]


def test_a_saved_trim_is_refused_after_a_change_of_the_retention(logctl):
    logctl("config set --topic @ cleanup.policy=compact -y")
    logctl.write("a")
    plan = json.dumps(logctl.plan("topic trim @ --to-latest")).encode()
    logctl("config set --topic @ retention.ms=30d -y")
    assert (logctl.run("topic trim --plan - -y", stdin=plan).code, logctl.keys()) == (9, "a")
