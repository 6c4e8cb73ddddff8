"""Previews that look at a topic's records, compared with what another client then sees."""

from __future__ import annotations

import time

from confluent_kafka import KafkaError, Producer
from support.clients.librdkafka import SILENCE
from support.clusters.engine_matrix import only
from support.waiting import wait_until

from logctl.admin.topics import recreation

pytestmark = only("ours", "apache")


def consequences(logctl, *words):
    plan = logctl(
        *words, "--dry-run", "-o", "json", "--allow", "batches-refused,keyless-records,quota-below-batch"
    ).json
    return {entry["kind"]: entry for entry in plan.get("consequences", ())}


def write(cluster, topic, keys, value="v", age_ms=0):
    """Return the error codes of the records that were refused."""
    producer, errors = Producer({"bootstrap.servers": cluster.bootstrap, "logger": SILENCE}), []
    timestamp_ms = int(time.time() * 1000) - age_ms
    for key in keys:
        producer.produce(topic, value, key, timestamp=timestamp_ms, on_delivery=lambda error, _: errors.append(error))
    assert not producer.flush(30)
    return [error.code() for error in errors if error]


def test_a_size_limit_is_compared_with_the_largest_recent_batch(logctl, fresh, cluster):
    name = fresh("large")
    change = "config", "set", "--topic", name
    logctl("topic", "create", name, "--partitions", "3")
    assert consequences(logctl, *change, "max.message.bytes=1KiB").keys() == {"setting-default"}
    write(cluster, name, "a", "v" * 5000)
    write(cluster, name, "abc")
    batch_bytes = consequences(logctl, *change, "max.message.bytes=1KiB")["batches-refused"]["fields"]["batch_bytes"]
    assert "refused" not in logctl(*change, f"max.message.bytes={batch_bytes}", "-y").err
    assert write(cluster, name, "a", "v" * 5000) == []
    assert "batches-refused" in logctl(*change, f"max.message.bytes={batch_bytes - 1}", "-y", code=5).err
    logctl(*change, f"max.message.bytes={batch_bytes - 1}", "-y", "--allow", "batches-refused")
    wait_until(lambda: write(cluster, name, "a", "v" * 5000) == [KafkaError.MSG_SIZE_TOO_LARGE], "the refusal")


def test_the_offsets_that_compaction_has_emptied_are_no_old_records(logctl, fresh, cluster):
    name = fresh("table")
    logctl("topic", "create", name, "--partitions", "1", "--config=cleanup.policy=compact", "--config=segment.ms=1m")
    write(cluster, name, "ab" * 500, age_ms=3_600_000)
    write(cluster, name, "c")
    wait_until(lambda: logctl("record", "consume", name, "--count").out == "3\n", "the compaction")
    change = "config", "set", "--topic", name, "cleanup.policy=compact,delete"
    assert consequences(logctl, *change)["records-deleted"]["fields"]["records"] == 0
    assert consequences(logctl, *change, "retention.ms=30m")["records-deleted"]["fields"]["records"] == 2


def test_records_without_a_key_are_counted_before_compaction_deletes_them(logctl, fresh, cluster):
    name = fresh("mixed")
    logctl("topic", "create", name, "--partitions", "1", "--config=segment.ms=1m")
    write(cluster, name, [None] * 500, age_ms=3_600_000)
    write(cluster, name, map(str, range(1000)))
    change = "config", "set", "--topic", name, "cleanup.policy=compact"
    logctl(*change, "-y", code=5)
    change += ("--allow=keyless-records",)
    keyless = consequences(logctl, *change)["keyless-records"]
    assert (keyless["severity"], keyless["fields"]) == ("warning", {"topic": name, "sampled": 1500, "keyless": 500})
    logctl(*change, "-y")
    wait_until(lambda: logctl("record", "consume", name, "--count").out == "1000\n", "the compaction")
    assert write(cluster, name, [None]) == [KafkaError.INVALID_RECORD]


def test_a_deletion_names_the_writer_and_the_topic_that_it_brings_back(logctl, fresh, cluster, monkeypatch):
    name, observe = fresh("written"), recreation.observe_topics
    logctl("topic", "create", name, "--partitions", "3")
    write(cluster, name, "a", age_ms=3_600_000)
    assert "topic-written" not in consequences(logctl, "topic", "delete", name)
    write(cluster, name, "a", age_ms=5000)
    write(cluster, name, "a")

    def observe_then_write(*arguments):
        snapshot = observe(*arguments)
        write(cluster, name, "a")
        return snapshot

    monkeypatch.setattr(recreation, "observe_topics", observe_then_write)
    monkeypatch.setattr(recreation, "_WATCH_S", 60)
    monkeypatch.setattr("logctl.admin.changes.aims._TIMEOUT_S", 60)
    result = logctl("topic", "delete", name, "-y", "-o", "json", code=4).json
    assert [entry["kind"] for entry in result["consequences"]] == ["topic-written"]
    assert [entry["kind"] for entry in result["remaining"]] == ["deleted-topic-exists"]


def test_records_without_a_key_are_found_in_the_middle_of_a_partition(logctl, fresh, cluster):
    name = fresh("mixed")
    logctl("topic", "create", name, "--partitions", "1")
    write(cluster, name, ["a"] * 1500 + [None] * 1000 + ["a"] * 1500)
    assert (
        "--allow keyless-records"
        in logctl("config", "set", "--topic", name, "cleanup.policy=compact", "-y", code=5).err
    )


def test_a_streams_application_is_named_when_its_input_grows_or_its_changelog_expires(logctl, fresh, cluster):
    source, application = fresh("input"), fresh("app")
    changelog = f"{application}-KSTREAM-AGGREGATE-STATE-STORE-0000000002-changelog"
    logctl("topic", "create", source, "--partitions", "1")
    logctl("group", "reset", application, "--topic", source, "--to-earliest", "-y")
    growth = "topic", "alter", source, "--partitions", "2"
    assert "application-state" not in consequences(logctl, *growth)
    logctl(
        "topic", "create", changelog, "--config=cleanup.policy=compact", "--config=message.timestamp.type=CreateTime"
    )
    for change in (growth, ("config", "set", "--topic", changelog, "cleanup.policy=delete")):
        logctl(*change, "-y", code=5)
        found = consequences(logctl, *change, "--allow=application-state")
        assert found["application-state"]["fields"]["application"] == application
    logctl("topic", "delete", changelog, "-y")
