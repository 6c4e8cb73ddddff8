"""logctl txn on every cluster: coordinators, producers, hanging transactions, and how they are ended."""

from __future__ import annotations

import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from support.clients.hanging import leave_hanging
from support.clusters.engine_matrix import ONE_NODE, OURS, MatrixCluster, ReferenceClients
from support.command_runner import CommandResult, run_command
from support.waiting import wait_until

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]


@pytest.fixture
def topic(logctl: Logctl, fresh: Fresh) -> str:
    name = fresh("payments")
    logctl("topic", "create", name, "--partitions", "2")
    return name


@contextmanager
def open_transaction(cluster: MatrixCluster, name: str, topic: str) -> Iterator[Producer]:
    """A transaction of another client with one record in partition 1; whoever is still there at the end aborts it."""
    settings = {"transactional.id": name, "transaction.timeout.ms": 50_000}
    producer = Producer({"bootstrap.servers": cluster.bootstrap, **settings})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce(topic, b"open", partition=1)
    producer.flush(30)
    try:
        yield producer
    finally:
        try:
            producer.abort_transaction(30)
        except KafkaException:
            pass  # another client ended it, as the test wants


def producers(logctl: Logctl, topic: str, *flags: str) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = logctl("txn", "producers", topic, *flags, "-o", "json").json["producers"]
    return found


def cause_about(cluster: MatrixCluster, subject: str) -> dict[str, Any] | None:
    words = ["cluster", "health", "open-transactions", "--transaction-age", "1ms", "-o", "json"]
    [health] = run_command(*words, "-b", cluster.bootstrap).json["clusters"]
    return next((cause for cause in health["causes"] if cause["subject"] == subject), None)


def test_leaders_tell_who_writes_to_them(
    cluster: MatrixCluster, logctl: Logctl, topic: str, reference: ReferenceClients
) -> None:
    assert producers(logctl, topic) == []
    writer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    for _ in range(3):
        writer.produce(topic, b"x", partition=1)
    writer.flush(30)
    logctl("record", "produce", topic, "-p", "0", stdin="a\nb\n")
    first, second = producers(logctl, topic)
    assert (first["partition"], first["last_sequence"], first["start_offset"]) == (0, 1, None)
    assert (second["partition"], second["last_sequence"], second["producer_epoch"]) == (1, 2, 0)
    assert [one["partition"] for one in producers(logctl, topic, "-p", "1")] == [1]
    assert producers(logctl, topic, "--open") == []
    theirs = reference.script("kafka-transactions", "describe-producers", "--topic", topic, "--partition", "1")
    assert str(second["producer_id"]) in theirs.splitlines()[1].split()
    missing = logctl("txn", "producers", f"{topic}x", code=1)
    assert f"did you mean the topic {topic}" in missing.err


def test_what_cannot_be_meant_is_refused_before_anyone_is_asked(logctl: Logctl) -> None:
    assert "no transactional id was named" in logctl("txn", "describe", code=2).err
    assert "no transactional id was named" in logctl("txn", "terminate", code=2).err
    assert "no topic was named" in logctl("txn", "abort", code=2).err
    assert "no partition was named" in logctl("txn", "abort", "t", "--start-offset", "0", code=2).err
    assert "add --start-offset" in logctl("txn", "abort", "t", "-p", "0", code=2).err
    assert "--start-offset -1" in logctl("txn", "abort", "t", "-p", "0", "--start-offset", "-1", code=2).err
    assert "--state Open: unknown transaction state" in logctl("txn", "list", "--state", "Open", code=2).err


def test_an_open_transaction_is_listed_described_and_terminated(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, topic: str, reference: ReferenceClients
) -> None:
    name = fresh("pay")
    with open_transaction(cluster, name, topic):
        listed = {one["name"]: one for one in logctl("txn", "list", "-o", "json").json["transactions"]}
        assert listed[name]["state"] == "Ongoing"
        held = logctl("txn", "describe", name, "-o", "json").json["transactions"][0]
        assert (held["state"], held["partitions"], held["timeout_ms"]) == ("Ongoing", [f"{topic}-1"], 50_000)
        assert (held["producer_id"], held["coordinator"]) == (listed[name]["producer_id"], listed[name]["coordinator"])
        assert held["open_ms"] is not None
        assert name in reference.script("kafka-transactions", "list")
        [open_one] = producers(logctl, topic, "--open")
        assert (open_one["producer_id"], open_one["start_offset"]) == (held["producer_id"], 0)
        _filters(logctl, name, held["producer_id"])
        kept = logctl("txn", "abort", topic, "-p", "1", "--start-offset", "0", "-y", code=5)
        assert "--allow transaction-running" in kept.err
        assert f"is not hanging: the coordinator reports that transactional id {name} is in state Ongoing" in kept.err
        assert logctl("txn", "find-hanging", topic, "--older-than", "1ms", "-o", "name").out == ""
        assert "no terminal for the prompt" in logctl("txn", "terminate", name, code=5).err
        logctl("txn", "terminate", name, "-y")
    assert f"{name} has no open transaction: its state is Empty" in logctl("txn", "terminate", name, "-y").err
    after = logctl("txn", "describe", name, "-o", "json").json["transactions"][0]
    assert (after["state"], after["partitions"], after["open_ms"]) == ("Empty", [], None)
    assert after["producer_epoch"] > held["producer_epoch"]
    assert name not in logctl("txn", "list", "--duration-longer-than", "1ms", "-o", "name").out.split()
    assert logctl("record", "consume", topic, "--isolation", "read_committed").out == ""


def test_health_names_an_open_transaction_and_its_remedy_frees_the_readers(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, topic: str
) -> None:
    name = fresh("-pay it's")
    with open_transaction(cluster, name, topic):
        logctl("record", "produce", topic, "-p", "1", stdin="a\nb\n")
        cause = cause_about(cluster, f"transaction {name}")
        assert (cause["kind"], cause["severity"]) == ("transaction-open", "warning")
        assert cause["detail"].endswith(f"(timeout 50 s); read_committed consumers cannot read 3 records in {topic}:1")
        noun, verb, *arguments = shlex.split(cause["remedies"][0]["command"])[1:]
        logctl(noun, verb, "-y", *arguments)
        assert cause_about(cluster, f"transaction {name}") is None
        assert logctl("record", "consume", topic, "--isolation", "read_committed").out == "a\nb\n"


@ONE_NODE
def test_markers_and_aborted_records_are_no_lag_in_many_partitions(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, topic: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("logctl.admin.groups.lag_ages.FEW_POSITIONS", 0)
    name = fresh("pay")
    logctl("record", "produce", topic, "-K", ":", "-p", "0", "--transactional-id", name, stdin="read:0\n")
    with open_transaction(cluster, name, topic) as producer:
        for _ in range(20):
            producer.produce(topic, b"aborted", partition=1)
        producer.flush(30)
    logctl("group", "reset", name, "--topic", f"{topic}:0", "--to-offset", "1", "-y")
    logctl("group", "reset", name, "--topic", f"{topic}:1", "--to-offset", "0", "-y")

    def lags() -> list[tuple[int, int]]:
        rows = logctl("group", "lag", f"{name}*", "-o", "json").json["groups"][0]["partitions"]
        return [(row["end"], row["lag"]) for row in rows]

    wait_until(lambda: lags() == [(2, 0), (22, 0)], "the markers")
    logctl("record", "produce", topic, "-p", "1", stdin="unread\n")
    assert lags() == [(2, 0), (23, 23)]


@ONE_NODE
def test_a_saved_plan_does_not_terminate_a_later_transaction(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, topic: str, tmp_path: Path
) -> None:
    name, plan = fresh("pay"), tmp_path / "plan.json"
    with open_transaction(cluster, name, topic):
        plan.write_text(logctl("txn", "terminate", name, "--dry-run", "-o", "json").out)
    with open_transaction(cluster, name, topic):
        logctl("txn", "terminate", "--plan", str(plan), "-y", code=9)
        assert logctl("txn", "describe", name, "-o", "json").json["transactions"][0]["state"] == "Ongoing"


@ONE_NODE
def test_an_offset_behind_an_open_transaction_is_held_back_and_not_beyond_the_end(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, topic: str
) -> None:
    read = "record", "consume", topic, "-p", "1", "--from", "2", "--isolation", "read_committed"
    with open_transaction(cluster, fresh("pay"), topic):
        logctl("record", "produce", topic, "-p", "1", stdin=b"one\ntwo\n")
        assert f"an open transaction blocks reading partition 1 of {topic} at offset 0" in logctl(*read, code=1).err
    assert logctl(*read, "--follow", "-n", "1").out == "two\n"


@ONE_NODE
def test_a_transaction_is_aborted_when_its_topic_was_created_again(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, topic: str
) -> None:
    words = "record", "produce", topic, "-p", "0", "--transactional-id", fresh("pay"), "-b", cluster.bootstrap
    pipes = {"stdin": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-m", "logctl", *words], text=True, bufsize=1, **pipes) as command:
        command.stdin.write("lost\n")
        wait_until(
            lambda: logctl("record", "consume", topic, "--isolation", "read_uncommitted").out == "lost\n", "the record"
        )
        logctl("topic", "delete", topic, "-y")
        logctl("topic", "create", topic)
        _, message = command.communicate()
    assert (command.returncode, f"topic {topic} was deleted during the transaction" in message) == (1, True), message


@ONE_NODE
def test_more_partitions_for_the_coordinators_topic_are_refused_or_previewed_as_destructive(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, topic: str
) -> None:
    with open_transaction(cluster, fresh("pay"), topic):
        preview = logctl(
            "topic",
            "alter",
            "__transaction_state",
            "--partitions",
            "61",
            "--dry-run",
            code=1 if cluster.name == OURS else 5,
        )
    if cluster.name == OURS:
        assert "__transaction_state" in preview.err
        return
    assert "open transactions cannot be committed any more" in preview.out + preview.err
    assert "destructive" in preview.out


def _filters(logctl: Logctl, name: str, producer_id: int) -> None:
    for flags, found in (
        (("--state", "ongoing"), True),
        (("--state", "Empty"), False),
        (("--producer-id", str(producer_id)), True),
        (("--producer-id", "999999"), False),
        (("--duration-longer-than", "1ms"), True),
        (("--duration-longer-than", "1h"), False),
        (("--pattern", f"{name[:3]}.*"), True),
        (("--pattern", "nobody.*"), False),
    ):
        assert (flags, name in logctl("txn", "list", *flags, "-o", "name").out.split()) == (flags, found)


def test_what_has_ended_is_no_longer_open_and_verifies(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, topic: str
) -> None:
    with open_transaction(cluster, fresh("pay"), topic) as producer:
        producer.commit_transaction(30)
        for number in range(2):
            producer.begin_transaction()
            producer.produce(topic, b"%d" % number, partition=1)
            producer.flush(30)
            (producer.commit_transaction if number else producer.abort_transaction)(30)
        assert producers(logctl, topic, "--open") == []
        found = logctl("record", "verify", topic, "-p", "1", "-o", "json").json["partitions"][0]
        counted = (found["records"], found["committed"], found["aborted"], found["open"], found["wrong"])
        assert counted == (3, 2, 1, 0, 0)
        assert logctl("record", "consume", topic, "--isolation", "read_committed").out == "open\n1\n"


@ONE_NODE
def test_the_performance_script_commits_transactions(cluster: MatrixCluster, logctl: Logctl, topic: str) -> None:
    load = ["--topic", topic, "--num-records", "50", "--record-size", "10", "--throughput", "500"]
    flags = ["--transactional-id", topic, "--transaction-duration-ms", "10", "--bootstrap-server", cluster.bootstrap]
    assert logctl("apache", "kafka-producer-perf-test", *load, *flags).out.startswith("50 records sent")
    wait_until(lambda: not producers(logctl, topic, "--open"), "the last marker")
    commits = logctl("txn", "describe", topic, "-o", "json").json["transactions"][0]["producer_epoch"]
    assert commits > 1
    assert len(logctl("record", "consume", topic, "--isolation", "read_committed").out.split()) == 50
    refused = logctl("apache", "kafka-producer-perf-test", *load, *flags, "--command-property", "acks=1", code=1)
    assert "without acks=all and idempotence" in refused.err


@ONE_NODE
def test_the_script_aborts_the_transaction_of_a_producer(cluster: MatrixCluster, logctl: Logctl, topic: str) -> None:
    leave_hanging(cluster.bootstrap, topic, 0, 434_343, int(time.time() * 1000))
    words = ["apache", "kafka-transactions", "--bootstrap-server", cluster.bootstrap, "abort", "--topic", topic]
    words += ["--partition", "0", "--producer-id", "434343", "--coordinator-epoch", "0", "--producer-epoch"]
    assert "Could not find any open transactions" in logctl(*words, "1", code=1).err
    logctl(*words, "0")
    assert producers(logctl, topic, "--open") == []


@ONE_NODE
def test_the_console_producer_refuses_a_transactional_id(
    cluster: MatrixCluster, logctl: Logctl, topic: str, tmp_path: Path
) -> None:
    (tmp_path / "producer.properties").write_text("transactional.id=pay\n")
    flags = ["--bootstrap-server", cluster.bootstrap, "--command-config", str(tmp_path / "producer.properties")]
    refused = logctl("apache", "kafka-console-producer", "--topic", topic, *flags, stdin="a", code=1)
    assert "does not support transactions" in refused.err


@ONE_NODE
def test_a_reset_is_refused_for_offsets_in_an_open_transaction(
    cluster: MatrixCluster, logctl: Logctl, topic: str, fresh: Fresh
) -> None:
    group = fresh("billing")
    reset = ("group", "reset", group, "--topic", topic, "--to-earliest", "--dry-run")
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    with closing(consumer), open_transaction(cluster, fresh("pay"), topic) as producer:
        before = logctl(*reset)
        producer.send_offsets_to_transaction([TopicPartition(topic, 1, 1)], consumer.consumer_group_metadata(), 30)
        after = logctl(*reset, code=5)
    assert "open transaction" not in before.out + before.err
    assert f"an open transaction has pending offsets of group {group} in {topic}:1," in after.out + after.err


@ONE_NODE
def test_a_malformed_pattern_is_a_usage_error(logctl: Logctl) -> None:
    assert "not a valid regular expression" in logctl("txn", "list", "--pattern", "(", code=2).err


def test_nobody_knows_the_transactional_id(logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("nobody")
    assert "TRANSACTIONAL_ID_NOT_FOUND" in logctl("txn", "describe", name, code=1).err
    refused = logctl("txn", "terminate", name, "-y", code=1)
    assert f"the transactional id {name} was not found on any coordinator" in refused.err


def test_a_transaction_that_hangs_is_found_and_aborted(
    cluster: MatrixCluster, logctl: Logctl, topic: str, reference: ReferenceClients
) -> None:
    logctl("record", "produce", topic, "-p", "0", stdin="before\n")
    began = leave_hanging(cluster.bootstrap, topic, 0, 424_242, int(time.time() * 1000) - 3_600_000)
    logctl("record", "produce", topic, "-p", "0", stdin="after\n")
    assert logctl("record", "consume", topic, "--isolation", "read_committed", code=4).out == "before\n"
    [found] = logctl("txn", "find-hanging", topic, "--older-than", "1ms", "-o", "json").json["transactions"]
    assert (found["partition"], found["start_offset"], found["producer_id"]) == (0, began, 424_242)
    assert found["transactional_id"] is None
    theirs = reference.script("kafka-transactions", "find-hanging", "--topic", topic, "--max-transaction-timeout", "0")
    assert "424242" in theirs
    cause = cause_about(cluster, f"partition {topic}-0")
    assert (cause["kind"], cause["severity"]) == ("transaction-hanging", "critical")
    assert f"producer 424242 began at offset {began} hangs" in cause["detail"]
    assert cause["remedies"][0]["arguments"] == {"topic": topic, "partition": 0, "start_offset": began}
    dry = logctl("txn", "abort", topic, "-p", "0", "--start-offset", str(began), "--dry-run")
    assert "424242, epoch 0" in dry.out
    assert f"read_committed consumers of {topic}:0 can move past" in dry.out
    assert (
        "no terminal for the prompt"
        in logctl("txn", "abort", topic, "-p", "0", "--start-offset", str(began), code=5).err
    )
    logctl("txn", "abort", topic, "-p", "0", "--start-offset", str(began), "-y")
    assert logctl("record", "consume", topic, "--follow", "-n", "2").out == "before\nafter\n"
    assert logctl("txn", "find-hanging", topic, "--older-than", "1ms", "-o", "name").out == ""
    again = logctl("txn", "abort", topic, "-p", "0", "--start-offset", str(began), "-y")
    assert "nothing to do" in again.err
    assert cause_about(cluster, f"partition {topic}-0") is None
    verified = logctl("record", "verify", topic, "-p", "0", "-o", "json").json["partitions"][0]
    assert (verified["aborted"], verified["open"], verified["wrong"]) == (1, 0, 0)
