"""Runs of `cluster health` on one machine continue from each other."""

from __future__ import annotations

import json
import shlex
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from unittest.mock import Mock

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from integration.cli.test_group_consequences import member
from integration.cli.test_topic_consequences import DAY_MS, commit, write_old_records
from support.fixtures.cli import run
from support.waiting import wait_until

from logctl.admin.health.causes import round_store
from logctl.admin.health.causes.evidence import WAITS
from logctl.client.deadline import now_ms
from logctl.common.errors import DeadlineExceeded
from logctl.common.system.folders import state_home


def aged(data, age_ms):
    rounds = round_store.decoded(data)
    rounds.at_ms -= age_ms
    return round_store.encoded(rounds)


def rewrite_store(change):
    [path] = (state_home() / "health").iterdir()
    path.write_bytes(change(path.read_bytes()))


@pytest.fixture
def later(monkeypatch):
    """Return a function that lets some seconds pass since the last run."""
    monkeypatch.setattr("logctl.admin.lag.monitor._WRITES_S", 0)  # no run waits for a second sample
    return lambda span_s: rewrite_store(lambda data: aged(data, span_s * 1000))


def health(result):
    return json.loads(result.out)["clusters"][0]


def warnings(logctl, group):
    causes = health(logctl("cluster", "health", "-o", "json"))["causes"]
    return [cause for cause in causes if cause["subject"] == f"group {group}" and cause["severity"] != "info"]


@pytest.fixture
def dead(logctl, bootstrap, topic, later):
    """Return a group of records with old timestamps, whose topic has grown since a first run 25 minutes ago."""
    write_old_records(bootstrap, topic, "abc", 2 * DAY_MS)
    commit(logctl, topic, topic, 1)
    assert warnings(logctl, topic) == []
    write_old_records(bootstrap, topic, "d", 2 * DAY_MS)
    later(1500)
    return topic


@pytest.mark.smoke
def test_a_dead_consumer_is_a_warning_until_its_records_are_read(logctl, bootstrap, dead, later):
    for pause_s in (60, 3600, 1):
        assert [cause["kind"] for cause in warnings(logctl, dead)] == ["group-stopped"]
        later(pause_s)
    with member(bootstrap, dead, dead) as consumer:
        for offset, count in ((2, 1), (4, 0)):
            consumer.commit(offsets=[TopicPartition(dead, 0, offset)], asynchronous=False)
            assert len(warnings(logctl, dead)) == count


def test_a_run_that_cannot_read_the_groups_forgets_nothing(logctl, dead, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("logctl.admin.lag.monitor.lag_of_groups", Mock(side_effect=DeadlineExceeded("too slow")))
        assert logctl("cluster", "health").code == 4
    assert warnings(logctl, dead)


def test_a_topic_that_was_created_again_inherits_no_wait(logctl, bootstrap, dead):
    assert warnings(logctl, dead)
    assert logctl("topic", "delete", dead, "--confirm", dead, "-y").code == 0
    assert logctl("topic", "create", dead).code == 0
    write_old_records(bootstrap, dead, "abcde", 2 * DAY_MS)
    commit(logctl, dead, dead, 1)
    assert warnings(logctl, dead) == []


@pytest.mark.parametrize(
    "spoil",
    [
        lambda data: b"",
        lambda data: data[: len(data) // 2],
        lambda data: data[:-9] + bytes([data[-9] ^ 1]) + data[-8:],
        lambda data: aged(data, 8 * DAY_MS),
        lambda data: aged(data, -DAY_MS),
    ],
    ids=["empty", "cut", "flipped", "old", "future"],
)
def test_an_unusable_store_gives_a_first_run_and_is_replaced(logctl, dead, spoil):
    rewrite_store(spoil)
    first, second = (logctl("cluster", "health", "-o", "json") for _ in range(2))
    assert [health(result)["observed_since_ms"] is None for result in (first, second)] == [True, False]
    assert ["timestamps" in result.err for result in (first, second)] == [True, False]


def test_a_run_that_cannot_store_anything_says_so(logctl, dead):
    (state_home() / "health").rename(state_home() / "moved")
    (state_home() / "health").write_text("")
    result = logctl("cluster", "health", "-o", "json")
    assert (health(result)["observed_since_ms"], str(state_home() / "health") in result.err) == (None, True)


def test_a_first_run_does_not_call_an_undecided_late_group_healthy(logctl, bootstrap, topic, later, monkeypatch):
    monkeypatch.setattr("logctl.admin.lag.probes.ClusterProbes.pasts", lambda *_: ({}, {}))
    write_old_records(bootstrap, topic, "abcde", 2 * DAY_MS)
    commit(logctl, topic, topic, 1)
    with member(bootstrap, topic, topic):
        result = logctl("cluster", "health", "-o", "json")
    unchecked = [cause["name"] for cause in health(result)["causes"] if cause["unchecked_since_ms"]]
    assert (unchecked, result.code == 4) == ([f"other cluster unread {WAITS}"], False)


def test_runs_at_the_same_time_leave_one_private_store(logctl, bootstrap):
    began_ms = health(logctl("cluster", "health", "-o", "json"))["observed_since_ms"]
    with ThreadPoolExecutor() as pool:
        results = list(pool.map(lambda _: run("cluster", "health", "-o", "json", bootstrap=bootstrap), range(3)))
    results.append(logctl("cluster", "health", "-o", "json"))
    [since_ms] = {health(result)["observed_since_ms"] for result in results}
    assert (began_ms, bool(since_ms)) == (None, True)
    assert [path.stat().st_mode & 0o777 for path in (state_home() / "health").iterdir()] == [0o600]


def test_a_hot_key_is_pointed_to_and_never_shown(logctl, bootstrap, topic, later):
    hot = f"{topic}-hot"
    assert logctl("topic", "create", hot, "--partitions", "2").code == 0
    producer = Producer({"bootstrap.servers": bootstrap})
    for partition, key in [(0, "a"), (1, "b"), *[(1, "ann@example.com")] * 9]:
        producer.produce(hot, "v", key, partition, timestamp=now_ms() - 3_600_000)
    assert producer.flush(30) == 0
    commit(logctl, hot, hot, 0)
    assert logctl("group", "delay", "set", hot, "1m").code == 0
    settings = {"bootstrap.servers": bootstrap, "group.id": hot, "enable.auto.commit": False}
    with closing(Consumer(settings)) as one, closing(Consumer(settings)) as other:
        one.subscribe([hot])
        other.subscribe([hot])
        wait_until(lambda: [len((each.poll(0.05), each.assignment())[1]) for each in (one, other)] == [1, 1], "shares")
        [cause] = warnings(logctl, hot)
    assert ("will not help" in cause["hint"], f"{hot}:1" in cause["hint"]) == (True, True)
    assert "ann@" not in json.dumps(cause)
    assert "ann@example.com" in logctl(*shlex.split(cause["remedies"][0]["command"])[1:], "-o", "json").out
