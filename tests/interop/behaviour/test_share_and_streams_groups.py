"""What operators see of share groups and streams groups, and how they change them, on both engines."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from confluent_kafka import Producer
from support.clients.live_groups import streams_member
from support.clients.scrape import Scrape
from support.clients.share_worker import RELEASE, share_worker
from support.clusters.engine_matrix import APACHE, ONE_NODE, OURS, OURS3, MatrixCluster, only
from support.command_runner import CommandResult, run_command
from support.waiting import wait_until

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]


def queue(logctl: Logctl, fresh: Fresh, *settings: str) -> str:
    """Return the name of a topic with 300 records, and of its share group, whose window holds 100."""
    name = fresh("jobs")
    logctl("topic", "create", name, "--partitions", "1")
    for _ in range(3):  # the window takes in whole batches
        logctl("record", "produce", name, stdin=b"job\n" * 100)
    window = "share.partition.max.record.locks=100"
    logctl(
        "config",
        "set",
        "--group",
        name,
        "share.auto.offset.reset=earliest",
        window,
        *settings,
        "-y",
        "--allow=dead-letters-dropped",
    )
    return name


def lag(logctl: Logctl, name: str) -> Any:
    return logctl("group", "lag", name, "-o", "json").json["groups"][0]


def causes(cluster: MatrixCluster, name: str) -> dict[str, Any]:
    """The exit code depends on what other tests have left in the cluster."""
    found = run_command("cluster", "health", "-o", "json", "-b", cluster.bootstrap).json["clusters"][0]["causes"]
    return {cause["kind"]: cause for cause in found if cause["subject"] == f"group {name}"}


def dead_letter_faults(logctl: Logctl, name: str, *words: str) -> list[str]:
    """Return the faults of the group's dead-letter topic that the preview of a command names."""
    entries = logctl(*words, "--allow=dead-letters-dropped", "--dry-run", "-o", "json").json.get("consequences", [])
    dropped = [entry["fields"] for entry in entries if entry["kind"] == "dead-letters-dropped"]
    return [fields["fault"] for fields in dropped if name in fields["groups"]]


def metrics(logctl: Logctl, name: str) -> Scrape:
    return Scrape(logctl("metrics", "show", "--group-filter", f"^{name}$", "--skip", "health,sizes").out)


@only(OURS, OURS3, APACHE)
def test_one_record_holds_the_window(cluster: MatrixCluster, logctl: Logctl, fresh: Fresh) -> None:
    name = queue(logctl, fresh, "share.record.lock.duration.ms=60000")
    with share_worker(cluster.bootstrap, name, name) as worker:
        unread = lag(logctl, name)
        assert (unread["total_lag"], unread["diagnosis"]) == (None, None)
        worker.acquire(100)
        worker.acknowledge(1, 99)
        worker.acknowledge(0, 0, RELEASE)
        assert worker.acquire(1) == [0]
        group, exported = lag(logctl, name), metrics(logctl, name)
        [peeked] = logctl("group", "peek", name, "-o", "json").json["partitions"]
    logctl("group", "delete", name, "-y")
    assert (group["total_lag"], exported.value("kafka_consumergroup_lag")) == (201, 201)
    front = group["partitions"][0]["share"]["front"]
    assert (front["offset"], peeked["records"][0]["offset"], peeked["front"]) == (0, 0, front)
    if cluster.name == APACHE:
        assert (set(group["share"].values()), front["state"], group["diagnosis"]) == ({None}, None, None)
        assert "logctl_sharegroup_in_flight_records" not in exported.kinds
        return
    assert group["share"] == {"waiting": 200, "in_flight": 1, "available_again": 0, "redelivered": 1, "given_up": 0}
    assert exported.value("logctl_sharegroup_given_up_records") == 0
    assert (front["delivery_count"], front["member"], group["diagnosis"]) == (2, worker.member_id, "window-full")
    assert exported.value("logctl_consumergroup_verdict", verdict="window-full") == 1
    totals = (exported.value(f"logctl_sharegroup_{counter}_total") for counter in ("deliveries", "redeliveries"))
    assert list(totals) == [101, 1]


@ONE_NODE
def test_a_queue_without_members_loses_records_and_is_reset(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh
) -> None:
    name = queue(logctl, fresh, "errors.deadletterqueue.topic.name=dlq.missing")
    with share_worker(cluster.bootstrap, name, name) as worker, share_worker(cluster.bootstrap, name, name):
        worker.acquire(10)
        worker.acknowledge(0, 9)
        assert f"{name} (2 members, 290 unread)" in logctl("topic", "delete", name, "--dry-run").out
    assert [lag(logctl, name)[field] for field in ("diagnosis", "total_lag")] == ["stopped", 290]
    logctl("topic", "trim", f"{name}:0", "--before-offset", "50", "-y")
    found = causes(cluster, name)
    assert found["group-losing-records"]["detail"].startswith("40 records")
    assert found["group-dead-letters"]["remedies"][0]["arguments"]["topics"] == ["dlq.missing"]
    logctl("group", "reset", name, "--all-topics", "--to-latest", "-y")
    assert [lag(logctl, name)[field] for field in ("diagnosis", "total_lag")] == ["ok", 0]
    logctl("group", "delete", name, "-y")


@only(OURS, OURS3, APACHE)
def test_finished_jobs_are_neither_time_lag_nor_next(cluster: MatrixCluster, logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("jobs")
    logctl("topic", "create", name, "--partitions", "1")
    logctl("config", "set", "--group", name, "share.auto.offset.reset=earliest", "-y")
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for _ in range(5):
        producer.produce(name, b"done", timestamp=int(time.time() * 1000) - 7_200_000)
    assert producer.flush(30) == 0
    with share_worker(cluster.bootstrap, name, name) as worker:
        worker.acquire(5)
        worker.acknowledge(0, 4)
    logctl("record", "produce", name, stdin=b"fresh\n")
    group, exported = lag(logctl, name), metrics(logctl, name)
    logctl("group", "lag", name, "--time-lag", ">1h", "--fail-on", "stopped")
    [peeked] = logctl("group", "peek", name, "--before", "0", "-o", "json").json["partitions"]
    hints = str(causes(cluster, name))
    logctl("group", "delete", name, "-y")
    assert max(group["time_lag_ms"] / 1000, exported.value("logctl_consumergroup_lag_seconds")) < 3600
    assert "2 h" not in hints
    places = {record["offset"]: record["place"] for record in peeked["records"]}
    assert group["time_lag_is_minimum"] == (cluster.name == APACHE)
    assert places == (dict.fromkeys(range(6), "unknown") if cluster.name == APACHE else {5: "next"})


@ONE_NODE
def test_changes_that_break_dead_letters_warn(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh, tmp_path: Path
) -> None:
    name = fresh("workers")
    topic, enable, setting = f"dlq.{name}", "errors.deadletterqueue.group.enable", "errors.deadletterqueue.topic.name"
    faults = partial(dead_letter_faults, logctl, name)
    naming = "config", "set", "--group", name, f"{setting}={topic}"
    assert faults(*naming) == ["missing"]
    assert faults(*naming[:-1], f"{setting}=other") == ["wrong-prefix"]
    steps = [
        {"name": "create", "change": "topic create", "with": {"topics": [topic], "config": {enable: "true"}}},
        {"name": "name", "change": "config set", "with": {"group": [name], "settings": {setting: topic}}},
    ]
    for chosen, warns in ((steps, False), (steps[1:], True)):
        (playbook := tmp_path / "letters.yaml").write_text(
            json.dumps({"name": "letters", "description": "Set up.", "steps": chosen})
        )
        assert ("will archive" in logctl("playbook", "run", str(playbook), "--dry-run", code=5 * warns).err) == warns
    logctl("topic", "create", topic)
    assert faults(*naming) == ["not-enabled"]
    logctl("config", "set", "--topic", topic, f"{enable}=true", "-y")
    assert faults(*naming) == []
    logctl(*naming, "-y")
    assert faults("topic", "delete", topic) == ["missing"]
    assert faults("config", "unset", "--topic", topic, enable) == ["not-enabled"]
    assert faults("config", "set", "--topic", topic, "retention.ms=999999999") == []
    assert faults("cluster", "feature-downgrade", "share.version=1") == ["feature-off"]
    assert "settings of groups are not exported" in logctl("state", "export").err
    logctl("config", "unset", "--group", name, setting, "-y")
    assert faults("topic", "delete", topic) == []


@ONE_NODE
def test_dead_letter_topics_that_are_compacted_or_read_by_the_group_warn(
    cluster: MatrixCluster, logctl: Logctl, fresh: Fresh
) -> None:
    name = fresh("workers")
    topic, copy = f"dlq.{name}", "errors.deadletterqueue.copy.record.enable"
    of_group, of_topic = ("config", "set", "--group", name), ("config", "set", "--topic", topic)
    naming = *of_group, f"errors.deadletterqueue.topic.name={topic}"
    logctl("topic", "create", topic, "--partitions", "1", "--config", "errors.deadletterqueue.group.enable=true")
    logctl(*naming, "-y")
    assert dead_letter_faults(logctl, name, *of_topic, "cleanup.policy=compact,delete") == ["compacted"]
    logctl("config", "unset", "--group", name, "errors.deadletterqueue.topic.name", "-y")
    logctl(*of_topic, "cleanup.policy=compact", "-y")
    assert dead_letter_faults(logctl, name, *naming) == ["compacted"]
    assert dead_letter_faults(logctl, name, *naming, f"{copy}=true") == []
    with share_worker(cluster.bootstrap, name, topic):
        assert dead_letter_faults(logctl, name, *naming, f"{copy}=true") == ["read-by-group"]
        logctl(*naming, "-y", code=5)
        logctl(*naming, "-y", "--allow=dead-letters-dropped")
        assert "compacted" in causes(cluster, name)["group-dead-letters"]["detail"]
        logctl(*of_group, f"{copy}=true", "-y", "--allow=dead-letters-dropped")
        assert "group itself" in causes(cluster, name)["group-dead-letters"]["detail"]
    assert dead_letter_faults(logctl, name, "config", "unset", "--group", name, copy) == ["compacted"]
    logctl("group", "delete", name, "-y")


@ONE_NODE
def test_a_streams_group_waits_for_its_source_topic(cluster: MatrixCluster, logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("streaming")
    logctl("config", "set", "--group", name, "streams.initial.rebalance.delay.ms=0", "-y")
    with streams_member(cluster.bootstrap, name, name) as ready:
        group = logctl("group", "lag", name, "--fail-on", "stopped", "-o", "json", code=1).json["groups"][0]
        assert (group["diagnosis"], group["statuses"][0]["topics"]) == ("not-ready", [name])
        assert metrics(logctl, name).value("logctl_streamsgroup_status", status="missing-source-topics") == 1
        assert causes(cluster, name)["group-not-ready"]["remedies"][0]["arguments"] == {"topics": [name]}
        logctl("topic", "create", name, "--partitions", "2")
        wait_until(ready, "the member to get its tasks")
        [described] = logctl("group", "describe", name, "-o", "json").json["groups"]
        [member] = described["members"]
        assert (described["type"], described["statuses"]) == ("streams", [])
        assert (member["target"], member["tasks"]["active"]) == ({name: [0, 1]}, ["0_0", "0_1"])
