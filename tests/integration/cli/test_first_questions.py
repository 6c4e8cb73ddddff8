"""Why a group lags, who reads a topic, and which topics are idle."""

from __future__ import annotations

import json
import time
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from confluent_kafka import Producer, TopicPartition
from integration.cli.test_group_consequences import member
from integration.cli.test_topic_consequences import DAY_MS, commit, write_old_records
from support.fixtures.cli import lines, make_topic

from logctl.admin.contexts.session import open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.groups.commit_pattern import pattern_of, recent_logs
from logctl.admin.health.causes.backlogs import BacklogReader
from logctl.client.admin.partition_offsets import edges
from logctl.common.errors import AccessDenied, Unreachable


def lag(logctl, *words, code=0):
    done = logctl("group", "lag", *words, "-o", "json")
    assert done.code == code, done.err
    return json.loads(done.out)["groups"]


def idle(logctl, topics, span):
    return json.loads(logctl("topic", "list", topics, "--idle", span, "--for", "1ms", "-o", "json").out)


def test_fail_on_stalled_samples_until_it_can_tell(logctl, bootstrap, topic):
    logctl("record", "produce", topic, stdin=lines(range(5)))
    commit(logctl, topic, topic, 1)
    with member(bootstrap, topic, topic):
        assert "--for" in logctl("group", "lag", topic).err
        [group] = lag(logctl, topic, "--fail-on", "stalled", "--patience", "200ms", code=1)
    assert (group["diagnosis"], "group peek" in group["remedy"]) == ("stalled", True)


def test_the_health_report_names_groups_that_cannot_be_read_and_goes_on(logctl, monkeypatch):
    monkeypatch.setattr(BacklogReader, "read", Mock(side_effect=Unreachable("no coordinator")))
    report = logctl("playbook", "run", "weekly-health-report")
    assert (report.code, "no coordinator" in report.out, "Broker 1: " in report.out) == (0, True, True), report


def test_the_commit_interval_is_read_from_the_offsets_topic(logctl, bootstrap, topic):
    with member(bootstrap, topic, topic) as consumer, open_session(ClusterTarget(bootstrap), 30) as session:
        for _ in range(4):
            consumer.commit(offsets=[TopicPartition(topic, 0, 0)], asynchronous=False)
        logs = recent_logs(session.cluster, {topic: frozenset()}, session.deadline)
    assert pattern_of(logs[topic]).interval_s is not None


def test_a_topic_that_no_member_subscribes_to_does_not_stop_the_group(logctl, bootstrap, topic):
    make_topic(logctl, f"{topic}-new")
    logctl("record", "produce", topic, stdin=lines(range(5)))
    commit(logctl, topic, topic, 1)
    with member(bootstrap, topic, f"{topic}-new"):
        [group] = lag(logctl, topic, "--fail-on", "stopped")
        assert (group["verdict"], group["diagnosis"]) == ("warning", "unsubscribed")
        assert f"group delete-offsets {topic} --topic {topic}" in group["remedy"]
        lag(logctl, topic, "--fail-on", "warning", code=1)
        show = ("metrics", "show", "--group-filter", f"^{topic}$", "--skip", "health,sizes")
        assert 'verdict="unsubscribed"} 1' in logctl(*show).out
        assert f'lag_sum{{consumergroup="{topic}"' not in logctl(*show, "--exclude-unsubscribed").out


def test_an_open_transaction_blocks_a_group(logctl, bootstrap, topic):
    commit(logctl, topic, topic, 0)
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": topic})
    producer.init_transactions(30)
    producer.begin_transaction()
    for _ in range(3):
        producer.produce(topic, b"v")
    assert producer.flush(30) == 0
    try:
        assert lag(logctl, topic)[0]["diagnosis"] == "ok"
        [group] = lag(logctl, topic, "--lag", ">2", "--fail-on", "blocked", "--patience", "1500ms", code=1)
    finally:
        producer.abort_transaction(30)
    assert (group["diagnosis"], group["blocked_records"], group["total_lag"]) == ("blocked", 3, 0)


def test_a_record_from_the_future_has_no_age(logctl, bootstrap, topic):
    write_old_records(bootstrap, topic, "a", -1_800_000)
    commit(logctl, topic, topic, 0)
    assert lag(logctl, topic)[0]["time_lag_ms"] is None


def test_a_topic_names_its_readers_with_their_lag_in_that_topic(logctl, topic):
    make_topic(logctl, f"{topic}-other")
    for name in (topic, f"{topic}-other"):
        logctl("record", "produce", name, stdin=lines(range(5)))
        commit(logctl, topic, name, 1)
    commit(logctl, f"{topic}-other", f"{topic}-other", 0)
    assert [(group["name"], group["total_lag"]) for group in lag(logctl, "--topic", topic)] == [(topic, 4)]
    assert logctl("group", "lag", "--topic", f"{topic}-missing").code == 1
    usage = json.loads(logctl("topic", "describe", topic, "--usage", "-o", "json").out)["topics"][0]["usage"]
    assert (usage["records"], usage["size_bytes"] > 0, usage["last_write_ms"] > 0) == (5, True, True)
    [reader] = usage["readers"]
    assert reader.pop("last_commit_ms") >= usage["last_write_ms"]
    assert reader.pop("records_without_offset") == reader.pop("unreported_partitions") == 0
    assert reader == {"group": topic, "running": False, "members": 0, "hosts": [], "lag": 4, "at_end": False}
    assert "no members, last commit" in logctl("topic", "describe", topic, "--usage").out
    assert "no members, last commit" in logctl("topic", "delete", topic, "--dry-run").out


@pytest.fixture
def writers_forgotten(monkeypatch):
    """Take the writers that a node reports for as old as the records that these tests write."""
    monkeypatch.setattr("logctl.admin.topics.topic_writers._REPORTED_MS", 40 * DAY_MS)


@pytest.mark.usefixtures("writers_forgotten")
def test_a_topic_is_idle_only_if_its_writes_and_readers_show_that(logctl, bootstrap, name):
    ages_ms = dict.fromkeys(["old", "read", "committed", "overdue", "connect-status"], 40 * DAY_MS)
    ages_ms |= {"emptied": 0, "new": 0, "future": -1_800_000, "seconds": int(time.time() * 999)}
    make_topic(logctl, f"{name}-blank")
    for kind, age_ms in ages_ms.items():
        make_topic(logctl, f"{name}-{kind}", "--config", f"retention.ms={DAY_MS if kind == 'overdue' else -1}")
        write_old_records(bootstrap, f"{name}-{kind}", "a", age_ms)
    logctl("topic", "trim", f"{name}-emptied", "--to-latest", "-y")
    commit(logctl, f"{name}-assigning", f"{name}-committed", 1)
    with member(bootstrap, name, f"{name}-read"):
        document = idle(logctl, f"{name}-*", "30d")
    assert [topic["name"] for topic in document["topics"]] == [f"{name}-old"]
    unchecked = ["blank", "connect-status", "emptied", "future", "overdue", "seconds"]
    assert sorted(document["unchecked"]) == [f"{name}-{kind}" for kind in unchecked]
    assert (document["complete"], len(document["errors"])) == (False, len(unchecked))


def test_an_old_commit_at_the_end_proves_that_a_topic_is_idle(logctl, topic):
    commit(logctl, topic, topic, 0)
    assert [entry["name"] for entry in idle(logctl, topic, "1ms")["topics"]] == [topic]


@pytest.mark.usefixtures("writers_forgotten")
def test_a_write_with_an_old_timestamp_is_seen_while_the_topic_is_watched(logctl, bootstrap, name, monkeypatch):
    make_topic(logctl, name, "--config", "retention.ms=-1")
    write_old_records(bootstrap, name, "a", 40 * DAY_MS)

    def edges_then_write(*arguments, **options):
        offsets = edges(*arguments, **options)
        write_old_records(bootstrap, name, "a", 40 * DAY_MS)
        return offsets

    monkeypatch.setattr("logctl.admin.topics.topic_writers.edges", edges_then_write)
    assert idle(logctl, name, "30d")["topics"] == []


def test_lag_by_topic_names_the_groups_that_the_user_cannot_see(logctl, topic, monkeypatch):
    assert "may not describe" not in logctl("group", "lag", "--topic", topic).err
    refusal = SimpleNamespace(failures={"probe": AccessDenied("denied")})
    monkeypatch.setattr("logctl.admin.groups.hidden.cluster_operations", lambda *_: 0)
    monkeypatch.setattr("logctl.admin.groups.hidden.describe", lambda *_: refusal)
    assert "may not describe" in logctl("group", "lag", "--topic", topic).err
