"""logctl partition: what is wrong with which, and elections. Leaders change in the cluster of three alone."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from support.clusters.engine_matrix import BESIDE_OTHER_TESTS, MatrixCluster, ReferenceClients, only
from support.command_runner import CommandResult
from support.waiting import wait_until

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]


@pytest.fixture
def topic(logctl: Logctl, fresh: Fresh, cluster: MatrixCluster) -> str:
    """Two partitions, with a replica on every broker."""
    name = fresh("places")
    logctl("topic", "create", name, "--partitions", "2", "--replication-factor", str(cluster.nodes))
    return name


def test_partitions_are_listed_with_what_is_wrong(logctl: Logctl, topic: str, reference: ReferenceClients) -> None:
    rows = logctl("partition", "list", topic, "-o", "json").json["partitions"]
    [seen] = reference.admin.describe_topics([topic])
    theirs = [(one["partition_index"], one["leader_id"], one["replica_nodes"]) for one in seen["partitions"]]
    assert [(row["partition"], row["leader"], row["replicas"]) for row in rows] == sorted(theirs)
    assert [(row["name"], row["faults"]) for row in rows] == [(f"{topic}:0", []), (f"{topic}:1", [])]
    assert rows[0]["min_isr"] is not None
    assert logctl("partition", "list", f"{topic}:1", "-o", "name").out == f"{topic}:1\n"
    assert logctl("partition", "list", "--topic", f"{topic[:-1]}*", "-o", "name").out.split()[:1] != []


def test_filters_show_what_any_of_them_finds(logctl: Logctl, topic: str) -> None:
    def found(*flags: str) -> list[str]:
        return logctl("partition", "list", topic, *flags, "-o", "name").out.split()

    assert found("--offline", "--under-replicated", "--under-min-isr", "--at-min-isr", "--no-preferred-leader") == []
    leader = logctl("partition", "list", f"{topic}:0", "-o", "json").json["partitions"][0]["leader"]
    assert f"{topic}:0" in found("--leader", str(leader))
    assert found("--leader", "77") == []
    assert f"did you mean the topic {topic}" in logctl("partition", "list", f"{topic}x", code=1).err


def test_where_the_preferred_replica_leads_there_is_nothing_to_elect(
    logctl: Logctl, topic: str, tmp_path: Path
) -> None:
    logctl("partition", "elect", "--preferred", topic)
    so = f"partition {topic}:0 is led by the preferred replica already; nothing to do\n"
    assert logctl("partition", "elect", "--preferred", f"{topic}:0").err == so
    apaches = ["--election-type", "PREFERRED", "--topic", topic, "--partition", "0"]
    assert logctl("partition", "elect", *apaches).err == so
    file = tmp_path / "elect.json"
    file.write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0}]}))
    assert logctl("partition", "elect", "--preferred", "--path-to-json-file", str(file)).err == so
    nobody = logctl("partition", "elect", "--unclean", f"{topic}:0")
    assert nobody.err == f"partition {topic}:0 has a leader already; nothing to do\n"


def test_what_cannot_be_meant_is_refused(logctl: Logctl, topic: str) -> None:
    assert (
        "topic nowhere-at-all does not exist"
        in logctl("partition", "elect", "--preferred", "nowhere-at-all", code=1).err
    )
    assert "has no partition 9" in logctl("partition", "elect", "--preferred", f"{topic}:9", code=1).err
    assert "choose one election type" in logctl("partition", "elect", topic, code=2).err
    assert "select the partitions" in logctl("partition", "elect", "--unclean", code=2).err
    assert "choose one election type" in logctl("partition", "elect", "--unclean", "--preferred", topic, code=2).err


# -- the cluster of three ----------------------------------------------------------------------------------------------


@pytest.fixture
def led_by_another(topic: str, reference: ReferenceClients) -> str:
    """A partition whose replicas were put in another order, so that its leader is not the preferred one any more."""
    [seen] = reference.admin.describe_topics([topic])
    replicas: list[int] = seen["partitions"][0]["replica_nodes"]
    number: int = seen["partitions"][0]["partition_index"]
    reordered = [*replicas[1:], replicas[0]]
    reference.admin.alter_partition_reassignments({_place(topic, number): reordered})
    return f"{topic}:{number}"


def _place(topic: str, number: int) -> Any:
    from kafka.structs import TopicPartition

    return TopicPartition(topic, number)


@only("ours3", "apache3")
def test_the_preferred_replica_is_made_leader(logctl: Logctl, led_by_another: str, reference: ReferenceClients) -> None:
    listed = logctl("partition", "list", "--no-preferred-leader", "-o", "json").json["partitions"]
    [mine] = [row for row in listed if row["name"] == led_by_another]
    assert mine["faults"] == ["no-preferred-leader"]
    preview = logctl("partition", "elect", "--preferred", led_by_another, "--dry-run")
    assert f"broker {mine['leader']} gives up 1 partition" in preview.out
    assert f"broker {mine['replicas'][0]} takes over 1 partition" in preview.out
    logctl("partition", "elect", "--preferred", led_by_another)
    topic, _, number = led_by_another.partition(":")
    [seen] = reference.admin.describe_topics([topic])
    leaders = {one["partition_index"]: one["leader_id"] for one in seen["partitions"]}
    assert leaders[int(number)] == mine["replicas"][0]


@only("ours3", "apache3")
def test_an_election_and_a_move_name_a_receiver_that_keeps_fewer_records(logctl: Logctl, led_by_another: str) -> None:
    def partition() -> Any:
        listed = logctl("partition", "list", led_by_another.partition(":")[0], "-o", "json").json["partitions"]
        return next(row for row in listed if row["name"] == led_by_another)

    def warned_brokers(*words: str) -> list[int]:
        kind = "receiver-deletes-records" if "move" in words else "leader-deletes-records"
        consequences = logctl(*words, "--allow", kind, "--dry-run", "-o", "json").json["consequences"]
        return [entry["fields"]["broker"] for entry in consequences if entry["kind"] == kind]

    wait_until(lambda: partition()["faults"] == ["no-preferred-leader"], "the new order of the replicas")
    leader, receiver = str(partition()["leader"]), partition()["replicas"][0]
    changes = (
        ("partition", "elect", "--preferred", led_by_another),
        ("reassign", "move", led_by_another, "--to", f"{receiver},{leader}", "--allow", "fewer-replicas"),
    )
    assert [warned_brokers(*words) for words in changes] == [[], []]
    logctl("config", "set", "--broker", leader, "log.retention.ms=90d", "-y")
    try:
        assert [warned_brokers(*words) for words in changes] == [[receiver], [receiver]]
        assert "--allow receiver-deletes-records" in logctl(*changes[1], "-y", code=5).err
    finally:
        logctl("config", "unset", "--broker", leader, "log.retention.ms", "-y")


@pytest.fixture
def moving(logctl: Logctl, fresh: Fresh, reference: ReferenceClients) -> Iterator[str]:
    """A topic that a throttle keeps on its way from brokers 1 and 2 to 1, 2 and 3: it takes three answers of a leader,
    and the first is over the limit for long."""
    name = fresh("moving")
    logctl("topic", "create", name, "--replica-assignment", "1:2")
    logctl("record", "produce", name, stdin=("x" * 99_000 + "\n") * 30)
    logctl("config", "set", "--topic", name, "follower.replication.throttled.replicas=*", "-y")
    logctl("config", "set", "--topic", name, "leader.replication.throttled.replicas=*", "-y")
    for flag in ("leader", "follower"):
        logctl("config", "set", "--broker-defaults", f"{flag}.replication.throttled.rate=1024", "-y")
    reference.admin.alter_partition_reassignments({_place(name, 0): [1, 2, 3]})
    yield name
    for flag in ("leader", "follower"):
        logctl("config", "unset", "--broker-defaults", f"{flag}.replication.throttled.rate", "-y")


@only("ours3", "apache3")
def test_a_move_is_shown_and_is_no_outage(logctl: Logctl, moving: str) -> None:
    [topic] = logctl("topic", "describe", moving, "-o", "json").json["topics"]
    [row] = topic["partitions"]
    assert (row["replicas"], row["adding"], row["removing"]) == ([1, 2, 3], [3], [])
    assert topic["replication_factor"] == 3, "the target of the move"
    assert "ADDING  REMOVING" in logctl("topic", "describe", moving).out
    assert logctl("topic", "describe", moving, "--under-replicated-partitions", "-o", "name").out == ""
    assert logctl("partition", "list", moving, "--under-replicated", "-o", "name").out == ""
    assert f"{moving}:0" in logctl("reassign", "list").err
    clearing = logctl("reassign", "throttle", "clear", "--all", "--dry-run", "-o", "json").json
    assert "unthrottled" in [consequence["kind"] for consequence in clearing["consequences"]]


@only("ours3", "apache3")
def test_a_partition_moves_and_nothing_is_left_of_it(logctl: Logctl, fresh: Fresh, reference: ReferenceClients) -> None:
    topic = fresh("moving")
    logctl("topic", "create", topic, "--replica-assignment", "1:2")
    logctl("reassign", "throttle", "clear", "--all", "-y")  # of earlier tests on this cluster
    logctl("reassign", "move", f"{topic}:0", "--to", "2,3", "--throttle", "50MiB", *BESIDE_OTHER_TESTS, "-y")
    assert "Replicas: 2,3" in reference.script("kafka-topics", "--describe", "--topic", topic)
    moves = logctl("reassign", "status", "-o", "json").json
    assert topic not in str([one["moves"] for one in moves["reassignments"]])
    assert "nothing to do" in logctl("reassign", "cancel", f"{topic}:0", "-y").err
    assert "throttled.replicas" not in reference.script("kafka-topics", "--describe", "--topic", topic)
    assert "nothing to do" in logctl("reassign", "throttle", "clear", "--all", "-y").err


@only("ours3", "apache3")
def test_a_topic_moves_to_other_brokers_with_its_replication_factor(logctl: Logctl, fresh: Fresh) -> None:
    topic = fresh("moved")
    logctl("topic", "create", topic, "--replica-assignment", "1:2,2:1", "--config", "min.insync.replicas=2")
    pace = "--throttle", "none", *BESIDE_OTHER_TESTS
    logctl("reassign", "execute", "--topic", topic, "--to-brokers", "2,3", *pace, "-y")
    rows = logctl("partition", "list", topic, "-o", "json").json["partitions"]
    assert sorted(row["replicas"] for row in rows) == [[2, 3], [3, 2]]
    lowering = "reassign", "move", f"{topic}-0", "--to", "3", *pace, "--allow", "min-isr"
    factor, *_ = logctl(*lowering, "--dry-run", "-o", "json", code=5).json["consequences"]
    assert (factor["kind"], factor["fields"]["before"], factor["fields"]["after"]) == ("fewer-replicas", 2, 1)


@only("ours3", "apache3")
def test_replicas_move_from_the_broker_that_holds_too_many(logctl: Logctl, fresh: Fresh) -> None:
    topic = fresh("Piled")
    logctl("topic", "create", topic, "--replica-assignment", ",".join(["1"] * 60))
    of_this_topic = "reassign", "execute", "--balance", "replicas", "--pin", "[!P]*"
    planned = logctl(*of_this_topic, "--dry-run", "-o", "json").json
    assert "replicas-copied" in [consequence["kind"] for consequence in planned["consequences"]]
    logctl(*of_this_topic, "-y")
    rows = logctl("partition", "list", topic, "-o", "json").json["partitions"]
    waves = [step["arguments"]["partitions"] for step in planned["steps"] if step["action"] == "replicas.move"]
    moved = sorted((name, number, replicas) for wave in waves for name, number, replicas in wave)
    assert moved == [(topic, row["partition"], row["replicas"]) for row in rows if row["replicas"] != [1]]
    assert moved
