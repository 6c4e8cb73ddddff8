"""logctl compact: triggers on every cluster; on Apache Kafka by settings that are put back."""

from __future__ import annotations

import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from support.clients.librdkafka import SILENCE
from support.clusters.engine_matrix import MatrixCluster, only
from support.command_runner import CommandResult
from support.waiting import wait_until

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]
OWN = {"min.cleanable.dirty.ratio": "1.0", "segment.bytes": "1048576", "cleanup.policy": "compact"}


def fill(cluster: MatrixCluster, name: str, rounds: int = 8) -> None:
    """Ten keys get new values of 50 kB again and again."""
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "batch.num.messages": 1, "logger": SILENCE})
    for number in range(rounds):
        for key in range(10):
            producer.produce(name, b"%d" % number * 50_000, b"%d" % key)
    assert not producer.flush(30)


def table(logctl: Logctl, name: str) -> None:
    configs = [word for key, value in OWN.items() for word in ("--config", f"{key}={value}")]
    logctl("topic", "create", name, "--partitions", "1", *configs)


def own_settings(logctl: Logctl, name: str) -> dict[str, str]:
    found = logctl("topic", "describe", name, "-o", "json").json["topics"][0]["configs"]
    return {key: value for key, value in found.items() if key in (*OWN, "segment.ms")}


@pytest.mark.smoke
def test_a_topic_is_compacted_on_demand(logctl: Logctl, fresh: Fresh, cluster: MatrixCluster) -> None:
    name = fresh("table")
    table(logctl, name)
    fill(cluster, name)  # Apache Kafka keeps repeated keys in the active segment
    before = logctl("compact", "status", name, "-o", "json").json["partitions"][0]
    done = logctl("compact", "trigger", name, "--wait", "-y", code=4 if "apache" in cluster.name else 0)
    assert f"triggered the compaction of topic {name}" in done.err
    assert "MiB before, " in done.err
    after = logctl("compact", "status", name, "-o", "json").json["partitions"][0]
    assert after["size_bytes"] < before["size_bytes"]
    # At most the segment being written, and one value of each of the ten keys.
    assert after["size_bytes"] <= int(OWN["segment.bytes"]) + 10 * 51_000
    assert own_settings(logctl, name) == OWN


def test_other_topics_are_refused(logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("orders")
    logctl("topic", "create", name)
    for verb in ("trigger", "status"):
        refused = logctl("compact", verb, name, code=1)
        assert f"topic {name} is not compacted" in refused.err
        assert "cleanup.policy=compact" in refused.err
    assert "nothing-there" in logctl("compact", "trigger", "nothing-there", code=1).err


@only("apache")
def test_settings_are_put_back_after_a_trigger_was_killed(logctl: Logctl, fresh: Fresh, cluster: MatrixCluster) -> None:
    name = fresh("table")
    table(logctl, name)
    fill(cluster, name, 2)
    command = [sys.executable, "-m", "logctl", "compact", "trigger", name, "-y", "-b", cluster.bootstrap]
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_until(lambda: own_settings(logctl, name) != OWN, "other settings")
    process.send_signal(signal.SIGKILL)
    process.wait()
    assert own_settings(logctl, name) == {**OWN, "min.cleanable.dirty.ratio": "0.0", "segment.ms": "10000"}
    logctl("config", "set", "--topic", name, "segment.ms=20000")
    restored = logctl("compact", "restore", name, "-y")
    kept = f"segment.ms of topic {name} changed after `compact trigger` ran; the new value is kept"
    assert kept in restored.err
    assert own_settings(logctl, name) == {**OWN, "segment.ms": "20000"}
    again = logctl("compact", "restore", name, "-y")
    assert "no topic settings of a trigger that need to be restored" in again.err


@only("ours")
def test_a_compaction_is_watched_to_its_end(logctl: Logctl, fresh: Fresh, cluster: MatrixCluster) -> None:
    name = fresh("table")
    table(logctl, name)
    fill(cluster, name, 3)
    logctl("compact", "trigger", name, "-y")
    watch = ("compact", "watch", name, "--watch", "50ms", "-o", "csv", "--columns", "STATE", "--no-headers")
    states = logctl(*watch).out.splitlines()
    assert states[-1] == "clean"
    assert set(states[:-1]) <= {"triggered", "cleaning"}


@only("ours")
def test_the_last_records_are_counted_across_the_gaps_of_compaction(logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("table")
    table(logctl, name)
    keys = [*range(20), *["often"] * 100, "twice", "twice"]
    logctl("record", "produce", name, "-K", ":", stdin="".join(f"{key}:{offset}\n" for offset, key in enumerate(keys)))
    logctl("compact", "trigger", name, "--wait", "-y")
    left = [str(offset) for offset in (*range(20), 119, 121)]
    for count in (1, 2, 5, 22, 23, 500):
        assert logctl("record", "consume", name, "--from", f"-{count}").out.split() == left[-count:]
        assert logctl("record", "consume", name, "--to", f"-{count}").out.split() == left[:-count]


def updates(logctl: Logctl, name: str, count: int, *configs: str) -> None:
    """A compacted topic whose records, of 100 keys, are all in the active segment."""
    settings = [word for config in ("cleanup.policy=compact", *configs) for word in ("--config", config)]
    logctl("topic", "create", name, "--partitions", "1", *settings)
    logctl("record", "produce", name, "-K", ":", stdin="".join(f"{n % 100}:{n}\n" for n in range(count)))


@only("apache")
def test_a_trigger_fails_when_superseded_records_stay_in_the_active_segment(logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("table")
    updates(logctl, name, 20_000)
    failed = logctl("compact", "trigger", name, "-y", code=1).err
    assert "old records remain in partition 0" in failed
    assert "active segment" in failed
    assert own_settings(logctl, name) == {"cleanup.policy": "compact"}


@only("ours")
def test_a_log_in_the_active_segment_is_held_and_a_trigger_gives_its_sizes(logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("table")
    updates(logctl, name, 20_000)
    assert logctl("compact", "status", name, "--columns", "STATE,DIRTY", "--no-headers").out.split() == ["held", "-"]
    assert re.search(r"; \d{3}\.\d KiB before, \d\.\d KiB now", logctl("compact", "trigger", name, "--wait", "-y").err)
    assert "each record is already the newest of its key" in logctl("compact", "trigger", name, "--wait", "-y").err
    assert "KiB; compaction is not done yet" in logctl("compact", "trigger", name, "-y").err


@only("ours")
def test_a_trigger_fails_when_all_records_are_too_young(logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("table")
    updates(logctl, name, 200, "min.compaction.lag.ms=3600000")
    preview = logctl("compact", "trigger", name, "--dry-run", code=5).out
    assert (preview.count("can be removed"), "nothing can be removed now" in preview) == (1, True)
    failed = logctl("compact", "trigger", name, "--wait", "-y", "--allow", "compaction-waits", code=1)
    assert "yet because of min.compaction.lag.ms" in failed.err


@only("apache")
def test_the_status_has_no_empty_columns_in_a_table_and_all_columns_in_csv(logctl: Logctl, fresh: Fresh) -> None:
    name = fresh("table")
    table(logctl, name)
    assert logctl("compact", "status", name).out.splitlines()[0].split() == ["PARTITION", "BROKER", "SIZE", "DUE-FROM"]
    assert "held" in logctl("compact", "status", name, "-o", "csv").out.splitlines()[0].lower()


def write_hours_ago(cluster: MatrixCluster, name: str, partition: int, hours: int, *records: tuple) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "logger": SILENCE})
    for key, value in records:
        producer.produce(name, value, key, partition, timestamp=int((time.time() - hours * 3600) * 1000))
    assert not producer.flush(30)


def read_partition(cluster: MatrixCluster, name: str, partition: int) -> list[tuple]:
    settings = {"group.id": name, "enable.partition.eof": True, "enable.auto.commit": False}
    with closing(Consumer({"bootstrap.servers": cluster.bootstrap, **settings})) as consumer:
        consumer.assign([TopicPartition(name, partition, 0)])
        records = []
        while not (message := consumer.poll(30)).error():
            records.append((message.key(), message.value()))
        return records


@only("apache")
def test_a_quiet_partition_is_named_and_compacted_by_the_offered_command(logctl, fresh, cluster) -> None:
    name, others = fresh("table"), [(b"%d" % number, b"v") for number in range(1500)]
    settings = "cleanup.policy=compact", "segment.ms=1h", "min.cleanable.dirty.ratio=1.0"
    logctl("topic", "create", name, "--partitions", "3", *(f"--config={setting}" for setting in settings))
    write_hours_ago(cluster, name, 0, 4, *[("a", "v")] * 100)
    write_hours_ago(cluster, name, 0, 2, ("closes the segment", "v"))
    write_hours_ago(cluster, name, 1, 2, ("deleted", "secret"), *others, ("deleted", None))
    preview = logctl("compact", "trigger", name, "--dry-run", "-o", "json").json["consequences"]
    assert {"quiet": {name: [0, 1]}} in [entry["fields"] for entry in preview]
    result = logctl("compact", "trigger", name, "--wait", "-y", "-o", "json", code=4).json
    [left] = result["remaining"]
    assert (result["complete"], left["fields"]["partitions"]) == (False, [1])
    logctl(*left["advice"].partition("logctl ")[2].split(), "-y")
    assert read_partition(cluster, name, 1) == [*others, (b"deleted", None)]


@only("ours")
def test_a_partition_with_young_records_is_named_although_the_topic_shrinks(logctl, fresh, cluster) -> None:
    name, settings = fresh("table"), ("--config=cleanup.policy=compact", "--config=min.compaction.lag.ms=1h")
    logctl("topic", "create", name, "--partitions=2", *settings)
    for partition, hours in enumerate((2, 0)):
        write_hours_ago(cluster, name, partition, hours, *[("a", "v")] * 100)
    [left] = logctl("compact", "trigger", name, "--wait", "-y", "-o", "json", code=4).json["remaining"]
    assert left["fields"]["partitions"] == [1]
    assert [len(read_partition(cluster, name, partition)) for partition in (0, 1)] == [1, 100]
