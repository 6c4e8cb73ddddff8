"""logctl config and new partitions on a logctl node: exact output. Other clusters: tests/interop/behaviour."""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest
from support.clusters.engines import started
from support.fixtures.cli import Logctl, make_topic, run_in_process


def test_a_setting_is_set_shown_and_put_back(logctl: Logctl, topic: str) -> None:
    done = logctl("config", "set", "--topic", topic, "retention.ms=60000", "segment.ms=7000", "-y")
    assert done == (
        0,
        "",
        f"warning: topic {topic} holds 0 B; the new retention deletes nothing now; from now on, new records are "
        "deleted too, after 1 min\n"
        f"changed topic {topic}: retention.ms=60000 (1 min), segment.ms=7000 (7.0 s)\n",
    )
    listed = logctl("config", "list", "--topic", topic)
    assert [line.split() for line in listed.out.splitlines()] == [
        ["NAME", "VALUE", "FROM"],
        ["retention.ms", "60000", "topic"],
        ["segment.ms", "7000", "topic"],
    ]
    assert logctl("config", "get", "--topic", topic, "retention.ms") == (0, "60000\n", "")
    unset = logctl("config", "unset", "--topic", topic, "retention.ms")
    assert unset == (0, "", f"changed topic {topic}: retention.ms back to its default\n")
    assert logctl("config", "get", "--topic", topic, "retention.ms").out == "604800000\n"


def test_what_is_so_already_is_left_alone(logctl: Logctl, name: str) -> None:
    topic = make_topic(logctl, name, "--config", "retention.ms=5")
    again = logctl("config", "set", "--topic", topic, "retention.ms=5")
    assert again == (0, "", f"retention.ms is already 5 on topic {topic}; nothing to do\n")
    absent = logctl("config", "unset", "--topic", topic, "segment.ms")
    assert absent == (0, "", f"segment.ms is not set on topic {topic}; nothing to do\n")


def test_json_has_every_field_of_a_setting(logctl: Logctl, name: str) -> None:
    topic = make_topic(logctl, name, "--config", "max.message.bytes=5000")
    document = json.loads(logctl("config", "list", "--topic", topic, "--all", "-o", "json").out)
    assert {(one["entity_kind"], one["entity_name"]) for one in document["settings"]} == {("topic", topic)}
    settings = {setting["name"]: setting for setting in document["settings"]}
    assert len(settings) >= 33
    size = settings["max.message.bytes"]
    assert (size["value"], size["source"], size["set_here"], size["type"]) == ("5000", "topic", True, "int")
    assert size["layers"][0] == {"name": "max.message.bytes", "value": "5000", "source": "topic"}
    assert size["documentation"]


def test_a_trial_changes_nothing(logctl: Logctl, topic: str) -> None:
    tried = logctl("config", "set", "--topic", topic, "retention.ms=5", "--dry-run", "--exit-code")
    assert tried.code == 3
    assert tried.out.splitlines()[0].endswith("destructive, undo does not restore data")
    assert f"topic {topic} holds 0 B; the new retention deletes nothing now; from now on, new records" in tried.out
    assert tried.out.splitlines()[-1].split() == ["retention.ms", "(default)", "5"]
    assert logctl("config", "list", "--topic", topic, "--no-headers").out == ""


@pytest.fixture
def own_node(tmp_path: Path) -> Iterator[Logctl]:
    """A node without the topics of other tests, which would inherit the settings of brokers."""
    with started("logctl", tmp_path, {}) as node:
        yield partial(run_in_process, bootstrap=node.address)


def test_a_broker_s_setting_comes_before_that_of_all_brokers(own_node: Logctl) -> None:
    logctl = own_node
    assert logctl("config", "set", "--broker-defaults", "log.retention.ms=7000", "-y").err == (
        "warning: a lower log.retention.ms permanently deletes records of all brokers beyond the new limit\n"
        "changed all brokers: log.retention.ms=7000 (7.0 s)\n"
    )
    assert logctl("config", "get", "--broker", "1", "log.retention.ms").out == "7000\n"
    assert logctl("config", "set", "--broker", "1", "log.retention.ms=8000", "-y").code == 0
    shown = json.loads(logctl("config", "get", "--broker", "1", "log.retention.ms", "-o", "json").out)
    assert [(layer["value"], layer["source"]) for layer in shown["settings"][0]["layers"]][:2] == [
        ("8000", "broker"),
        ("7000", "all brokers"),
    ]
    unset = logctl("config", "unset", "--broker", "1", "log.retention.ms", "-y")
    assert unset.err.endswith("changed broker 1: log.retention.ms back to its inherited value\n")
    assert logctl("config", "get", "--broker", "1", "log.retention.ms").out == "7000\n"


def test_an_unset_setting_names_the_setting_that_applies(logctl: Logctl) -> None:
    remark = "log.roll.ms is not set for broker 1; log.roll.hours=168 applies instead\n"
    assert logctl("config", "get", "--broker", "1", "log.roll.ms") == (0, "\n", remark)


def test_apaches_spelling_is_accepted(logctl: Logctl, topic: str) -> None:
    entity = ("--entity-type", "topics", "--entity-name", topic)
    assert logctl("config", "set", *entity, "retention.ms=5", "-y").code == 0
    assert logctl("config", "get", *entity, "retention.ms").out == "5\n"
    assert logctl("config", "list", "--entity-type", "brokers", "--entity-default").code == 0


def test_a_name_that_was_meant_is_suggested(logctl: Logctl, topic: str) -> None:
    assert "did you mean the setting retention.ms" in logctl("config", "set", "--topic", topic, "retentoin.ms=5").err
    unknown = logctl("config", "get", "--topic", topic, "retentoin.ms")
    assert (unknown.code, unknown.out) == (1, "")
    assert "did you mean the setting retention.ms" in unknown.err
    nowhere = logctl("config", "set", "--topic", f"{topic}x", "retention.ms=5")
    assert nowhere.code == 1
    assert f"did you mean the topic {topic}" in nowhere.err
    assert logctl("config", "list", "--topic", f"{topic}x").code == 1


@pytest.mark.parametrize(
    ("arguments", "says"),
    [
        (["list"], "no topic, broker or other entity was named"),
        (["list", "--topic", "a", "--broker", "1"], "entity types, such as topic and broker, cannot be combined"),
        (["list", "--broker", "one"], "is not a numeric broker id"),
        (["get", "--topic", "a"], "no setting was named"),
        (["set", "--topic", "a"], "no setting was named"),
        (["set", "--topic", "a", "retention.ms"], "a setting has the form name=value"),
        (["set", "--topic", "a", "x=1", "x=2"], "x is given twice"),
        (["unset", "--topic", "a"], "no setting was named"),
        (["list", "--entity-type", "users", "--entity-name", "a"], "--entity-type users: use `logctl user`"),
        (["list", "--entity-type", "moons", "--entity-name", "a"], "expected one of topics, brokers"),
        (["list", "--entity-type", "topics", "--entity-default"], "the entity type 'topics' has no default entity"),
        (["diff", "--topic", "a"], "only one was named"),
        (["diff", "--entity-type", "topics"], "but 0 were named"),
        (["append", "--topic", "a", "cleanup.policy="], "no value was given to append"),
        (["set", "--broker", "1", "ssl.key.password=hush"], "a secret on the command line can be read by others"),
        (["set", "--broker", "1", "ssl.key.password=env:NOT_THERE"], "NOT_THERE is not set"),
    ],
)
def test_wrong_arguments_are_found_before_a_request_is_sent(logctl: Logctl, arguments: list[str], says: str) -> None:
    refused = logctl("config", *arguments)
    assert (refused.code, refused.out) == (2, "")
    assert says in refused.err


# -- new partitions ----------------------------------------------------------------------------------------------------


def test_a_topic_grows(logctl: Logctl, topic: str) -> None:
    done = logctl("topic", "alter", topic, "--partitions", "3", "-y")
    assert (done.code, done.out) == (0, "")
    assert done.err.endswith(f"changed topic {topic}: partitions 3, replication factor 1\n")
    assert "new records may go to a different partition than earlier records with the same key" in done.err
    assert json.loads(logctl("topic", "list", topic, "-o", "json").out)["topics"][0]["partitions"] == 3


def test_it_grows_as_apache_writes_it_too(logctl: Logctl, topic: str) -> None:
    flags = ("--topic", topic, "--partitions", "2", "--replica-assignment", "1")
    assert logctl("topic", "alter", *flags, "-y").code == 0
    again = logctl("topic", "alter", topic, "--partitions", "2")
    assert again == (0, "", f"topic {topic} already has 2 partitions; nothing to do\n")


def test_partitions_only_become_more(logctl: Logctl, name: str) -> None:
    topic = make_topic(logctl, name, "--partitions", "3")
    fewer = logctl("topic", "alter", topic, "--partitions", "2")
    assert (fewer.code, fewer.out) == (1, "")
    assert fewer.err.startswith(f"error: topic {topic} has 3 partitions, and the partition count cannot be reduced\n")
    assert logctl("topic", "alter", topic, "--partitions", "5", "--replica-assignment", "1").code == 2
    placed = logctl("topic", "alter", topic, "--partitions", "4", "--replica-assignment", "99", "--dry-run")
    assert "INVALID_REPLICA_ASSIGNMENT" in placed.err
    assert logctl("topic", "alter", f"{topic}x", "--partitions", "4").code == 1
    assert logctl("topic", "alter", topic).code == 2


def test_a_pattern_of_topics_to_change_has_to_be_asked_for(logctl: Logctl, topic: str) -> None:
    refused = logctl("config", "set", "--topic", f"{topic}*", "segment.ms=70000")
    assert refused == (
        2,
        "",
        f"error: {topic}* is not a valid topic name\n"
        f"hint: to select every matching topic, use --topics-matching '{topic}*'\n",
    )
    assert logctl("config", "set", "--topics-matching", f"{topic}*", "segment.ms=70000").code == 0
    assert logctl("config", "get", "--topic", f"{topic}*", "segment.ms").out == "70000\n"
