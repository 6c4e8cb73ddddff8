"""The history of groups and topics, from what real clients wrote and committed."""

import re
import time
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from support.clusters.engine_matrix import APACHE, OURS, only
from support.waiting import wait_until

MINUTE = 60_000


@pytest.fixture(autouse=True)
def short_watch(monkeypatch):
    """No test here writes while a history is read."""
    monkeypatch.setattr("logctl.admin.timeline.end_evidence._WATCH_S", 0.05)


def produce(cluster, topic, timestamps):
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for timestamp in timestamps:
        producer.produce(topic, b"x", partition=0, timestamp=timestamp)
    assert producer.flush(20) == 0


def test_writes_are_counted_by_record_time_and_a_trim_or_a_backfill_is_a_gap(cluster, logctl, fresh):
    topic, began_ms = fresh("orders"), int(time.time() * 1000) - 30 * MINUTE
    logctl("topic", "create", topic, "--partitions", "2")
    produce(cluster, topic, range(began_ms, began_ms + 3 * MINUTE, 1000))

    def rates():
        period = "--since", f"@{began_ms}", "--until", f"@{began_ms + 4 * MINUTE}", "--step", "1m"
        points = logctl("topic", "history", topic, *period, "-o", "json").json["points"]
        return [",".join(point["gaps"]) or point["produce_rate"] for point in points]

    assert rates() == [0, 1, 1, 1, 0]
    produce(cluster, topic, [began_ms - 600 * MINUTE] * 50)
    logctl("topic", "trim", f"{topic}:0", "--before-offset", "10", "-y")
    assert rates() == ["records-deleted", "records-deleted", 1, "timestamps", "timestamps"]
    assert "does not exist" in logctl("topic", "history", fresh("missing"), code=1).err


@only(OURS, APACHE)
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_the_earlier_lag_follows_the_commits_that_took_effect(cluster, logctl, fresh, protocol, monkeypatch):
    name, settings = fresh("billing"), {"bootstrap.servers": cluster.bootstrap}
    logctl("topic", "create", name, "--partitions", "1")
    produce(cluster, name, [0] * 10)
    producer, lags = Producer({**settings, "transactional.id": name}), {}
    producer.init_transactions(60)

    def history(*flags):
        return logctl("group", "history", name, *flags, "-o", "json").json

    def note(lag):
        consumer.committed([TopicPartition(name, 0)], 30)  # waits for a transaction's marker
        lags[at_ms := int(time.time() * 1000)] = lag
        wait_until(lambda: time.time() * 1000 > at_ms + 1, "the next millisecond")

    own = {"group.id": name, "group.protocol": protocol, "enable.auto.commit": False}
    with closing(Consumer(settings | own)) as consumer:
        consumer.subscribe([name])
        wait_until(lambda: consumer.poll(0.05) is None and consumer.assignment(), "the partition")
        for offset, end in ((6, producer.commit_transaction), (9, producer.abort_transaction)):
            producer.begin_transaction()
            producer.send_offsets_to_transaction([TopicPartition(name, 0, offset)], consumer.consumer_group_metadata())
            end(30)
            note(4)
        for offset in (2, 7):
            consumer.commit(offsets=[TopicPartition(name, 0, offset)], asynchronous=False)
            note(10 - offset)
    assert {at_ms: history("--until", f"@{at_ms}")["points"][-1]["lag"] for at_ms in lags} == lags
    details = {event["detail"] for event in history()["events"]}
    assert {"1 member", f"by 4 records in {name}:0"} <= details

    monkeypatch.setattr("logctl.admin.timeline.offsets_topic.OFFSETS_TOPIC", "hidden-offsets")
    hidden = history()
    assert [gap["reason"] for gap in hidden["gaps"]] == ["offsets-unreadable"]
    assert [point["lag"] for point in hidden["points"][-2:]] == [None, 3]
    assert any(point["produce_rate"] for point in hidden["points"])


@only(OURS, APACHE)
def test_commits_outrank_event_times(cluster, logctl, fresh):
    name, old_ms = fresh("replay"), int(time.time() * 1000) - 600 * MINUTE
    logctl("topic", "create", name, "--partitions", "1")
    with closing(Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": name})) as consumer:
        for end in (10, 20, 30):
            produce(cluster, name, [old_ms + end] * 10)
            consumer.commit(offsets=[TopicPartition(name, 0, end - 1)], asynchronous=False)
    for noun in ("group", "topic"):
        points = logctl(noun, "history", name, "-o", "json").json["points"]
        assert all(point["produce_rate"] is None and "timestamps" in point["gaps"] for point in points)


@only(OURS)
def test_commits_keep_the_past_of_a_busy_topic_that_got_late_records(cluster, logctl, fresh, monkeypatch):
    """The tolerance is lengthened, so that the commits count as prompt for timestamps of the last minutes."""
    monkeypatch.setattr("logctl.admin.timeline.past_ends.TOLERANCE_MS", 20 * MINUTE)
    name, began_ms = fresh("shared"), int(time.time() * 1000) - 10 * MINUTE
    logctl("topic", "create", name, "--partitions", "1")
    produce(cluster, name, range(began_ms + 500, began_ms + 3 * MINUTE, 1000))
    produce(cluster, name, [began_ms + 9 * MINUTE, began_ms - 600 * MINUTE] * 16)
    with closing(Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": name})) as consumer:
        for end in (60, 120, 212):
            consumer.commit(offsets=[TopicPartition(name, 0, end)], asynchronous=False)
    period = "--since", f"@{began_ms + MINUTE}", "--until", f"@{began_ms + 2 * MINUTE}", "--step", "30s"
    points = logctl("topic", "history", name, *period, "-o", "json").json["points"]
    assert [point["produce_rate"] for point in points] == [1, 1, 1]


@only(OURS)
def test_a_batch_that_its_producer_held_back_is_no_lag_of_the_group(cluster, logctl, fresh, monkeypatch):
    """The tolerance is shortened, so that a pause of a second stands for one of minutes."""
    monkeypatch.setattr("logctl.admin.timeline.past_ends.TOLERANCE_MS", 100)
    name, settings = fresh("slowed"), {"bootstrap.servers": cluster.bootstrap}
    logctl("topic", "create", name, "--partitions", "1")
    producer, end = Producer({**settings, "linger.ms": 60_000}), 0
    with closing(Consumer({**settings, "group.id": name})) as consumer:
        for length_s in (0, 1.5):
            began_s = time.time()
            for at_s in (began_s, began_s + length_s):
                wait_until(lambda at_s=at_s: time.time() >= at_s, "the record's time")
                producer.produce(name, b"x", partition=0)
            assert producer.flush(20) == 0
            end += 2
            consumer.commit(offsets=[TopicPartition(name, 0, end)], asynchronous=False)
    period = "--since", f"@{int(began_s * 1000) + 500}", "--until", f"@{int(began_s * 1000) + 1400}", "--step", "300ms"
    history = logctl("group", "history", name, *period, "-o", "json").json
    assert {(point["lag"], *point["gaps"]) for point in history["points"]} == {(None, "producer-delay")}


@only(OURS)
def test_a_history_names_the_changes_of_its_group_with_their_author(cluster, logctl, fresh):
    name, other = fresh("billing"), fresh("other")
    logctl("topic", "create", name, "--partitions", "1")
    produce(cluster, name, [0] * 10)
    logctl("record", "consume", name, "--group", name, "--max-messages", "4")
    logctl("group", "reset", name, "--topic", name, "--to-earliest", "-y")
    logctl("topic", "create", other)
    shown = logctl("group", "history", name, "--since", "5m")
    assert "changed" in shown.out
    assert re.search(rf"(?i)changed at .*reset.*{name}.*, by \w+", shown.err)
    assert other not in shown.err
