"""Searches by time among markers and aborted records, and what a mirror reports of their effect on other clients."""

from __future__ import annotations

import json
import os
import random
import subprocess
import sys
from contextlib import nullcontext

import confluent_kafka
import pytest
from released.archives import released_program
from support.allowances import FIRST_ACL
from support.clusters.mirrors import PATIENCE_S, cluster_pair
from support.waiting import wait_until

from logctl.client.consuming.time_search import newest_records, offsets_at_time, records_at_time, resolve
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import Position, PositionKind, ranges
from logctl.common.errors import Cancelled
from logctl.wire.records import NewRecord

DAY_MS = 86_400_000
OLD_MS = now_ms() - 200 * DAY_MS
KEPT = {"retention.ms": "-1"}


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    settings = {"authorizer.class.name": authorizer, "allow.everyone.if.no.acl.found": "true"}
    with cluster_pair(tmp_path_factory.mktemp("pair"), settings) as pair:
        yield pair


@pytest.fixture(scope="module")
def writer(pair):
    """A transactional producer on the target."""
    settings = {"transactional.id": "writer", "linger.ms": 1, "retry.backoff.ms": 5, "batch.num.messages": 4}
    producer = confluent_kafka.Producer({"bootstrap.servers": pair.target.address, **settings})
    producer.init_transactions(PATIENCE_S)
    yield producer
    producer.close()


def write(producer, topic, partition, times_ms, size=1):
    """Return the offsets and timestamps of the records."""
    written = []
    for time_ms in times_ms:
        producer.produce(
            topic,
            bytes(size),
            partition=partition,
            timestamp=time_ms,
            on_delivery=lambda error, message: written.append((message.offset(), message.timestamp()[1])),
        )
    assert producer.flush(PATIENCE_S) == 0
    return written


def settled(cluster, partitions):
    """Return the ranges once the last markers are written."""
    cluster.refresh(Deadline(PATIENCE_S), {topic for topic, _ in partitions})

    def read(committed):
        return ranges(cluster, partitions, committed, Deadline(PATIENCE_S))

    wait_until(lambda: read(True) == read(False), "the markers")
    return read(False)


def items(side, *words):
    return json.loads(side.logctl(*words, "-o", "json").out)


@pytest.mark.parametrize("seed", range(3))
def test_a_search_finds_what_a_plain_model_finds(pair, writer, seed):
    chance, topic = random.Random(seed), f"model-{seed}"
    pair.target.create(topic, 4, KEPT)
    model = {(topic, number): [] for number in range(4)}
    for step in range(10):
        writer.begin_transaction()
        written = {
            key: write(
                writer, *key, [OLD_MS + step * 5 + chance.randrange(25) for _ in range(chance.randrange(9))], size
            )
            for key, size in zip(model, (1, 1, 30_000), strict=False)
        }
        if chance.random() < 0.4:
            writer.abort_transaction(PATIENCE_S)
        else:
            writer.commit_transaction(PATIENCE_S)
            for key, records in written.items():
                model[key] += records
    pair.target.logctl("topic", "trim", f"{topic}:1", "--before-offset", "6", "-y")
    model[topic, 1] = [record for record in model[topic, 1] if record[0] >= 6]
    with pair.target.cluster() as cluster:
        held, deadline = settled(cluster, list(model)), Deadline(PATIENCE_S)
        for time_ms in (0, *range(OLD_MS, OLD_MS + 75, 2), now_ms() + DAY_MS):
            expected = {
                key: next((record for record in records if record[1] >= time_ms), (-1, -1))
                for key, records in model.items()
            }
            found, failures = records_at_time(cluster, model, time_ms, deadline)
            assert ({key: record[:2] for key, record in found.items()}, failures) == (expected, {})
            assert resolve(cluster, Position(PositionKind.TIME, time_ms), held, True, deadline) == {
                key: held[key].end if offset < 0 else offset for key, (offset, _) in expected.items()
            }
        newest = newest_records(cluster, held, deadline, is_exhaustive=True).found
        assert {key: record[:2] for key, record in newest.items()} == {
            key: max(records, key=lambda record: record[1], default=(-1, -1)) for key, records in model.items()
        }


def test_a_record_of_an_open_transaction_is_not_passed_over(pair, writer):
    key = "open", 0
    pair.target.create("open", 1, KEPT)
    writer.begin_transaction()
    write(writer, *key, [OLD_MS])
    writer.commit_transaction(PATIENCE_S)
    writer.begin_transaction()
    [_, (offset, _)] = write(writer, *key, [OLD_MS + 1, OLD_MS + 2])
    with pair.target.cluster() as cluster:
        deadline = Deadline(PATIENCE_S)
        cluster.refresh(deadline, ["open"])
        assert offsets_at_time(cluster, [key], OLD_MS + 2, deadline) == {key: offset}
        stable = ranges(cluster, [key], True, deadline)
        assert resolve(cluster, Position(PositionKind.TIME, OLD_MS + 2), stable, True, deadline) == {key: 2}
    writer.abort_transaction(PATIENCE_S)


def test_a_long_search_shows_progress_and_can_be_cancelled(pair, writer):
    pair.target.create("long", 1, KEPT)
    for times_ms in ([OLD_MS], [OLD_MS] * 40):
        writer.begin_transaction()
        write(writer, "long", 0, times_ms, 30_000)
        writer.commit_transaction(PATIENCE_S)
    with pair.target.cluster() as cluster:
        settled(cluster, [("long", 0)])
        deadline = Deadline(PATIENCE_S)
        cluster.progress = lambda: nullcontext(lambda line: deadline.cancel())
        with pytest.raises(Cancelled):
            offsets_at_time(cluster, [("long", 0)], OLD_MS + 1, deadline)


def copy_wave(pair, name, first, release=None):
    """Write and copy 100 numbered records, each a day later than the one before. `release`: its variables."""
    if first == 0:
        pair.source.create(name, 1, KEPT)
    days = range(first, first + 100)
    pair.source.produce(name, (NewRecord(None, b"%d" % day, (), OLD_MS + (day - 200) * DAY_MS) for day in days))
    command = [sys.executable, "-P", "-m", "logctl", *pair.run_words("--once", "--mirror", name, "--topic", name)]
    done = subprocess.run(command, env=os.environ | (release or {}), capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


def effects(pair, name, *options):
    """Return the fields of what a failover says about other clients, by kind."""
    plan = items(pair.target, "mirror", "failover", name, "--dry-run", *options)
    kinds = "time-search-early", "unknown"
    return {entry["kind"]: entry["fields"] for entry in plan.get("consequences", ()) if entry["kind"] in kinds}


def test_other_clients_search_a_copy_like_its_source(pair):
    for first in 0, 100:
        copy_wave(pair, "new", first)
    assert effects(pair, "new") == effects(pair, "new", "--source-lost") == {}


def test_a_copy_with_markers_is_searched_like_its_source_and_other_clients_are_warned(pair, writer, tmp_path):
    release = released_program("v0.8.0", tmp_path)
    for first in 0, 100:
        copy_wave(pair, "days", first, release)
    assert effects(pair, "days") == {"time-search-early": {"topics": {"days": 100}}}
    writer.begin_transaction()
    write(writer, "days", 0, [OLD_MS + 51 * DAY_MS] * 7)
    writer.abort_transaction(PATIENCE_S)
    copy_wave(pair, "days", 200)
    assert effects(pair, "days") == {"time-search-early": {"topics": {"days": 200}}}
    assert effects(pair, "days", "--source-lost") == {"time-search-early": {"topics": {"days": None}}}
    verified = pair.target.logctl("mirror", "verify", "days", "-o", "json")
    assert {entry["kind"]: entry["fields"] for entry in json.loads(verified.out)["client_effects"]} == effects(
        pair, "days"
    )

    time = f"@{OLD_MS + 50 * DAY_MS}"
    for side, gaps in ((pair.source, 0), (pair.target, 10)):
        committed = "--isolation", "read_committed"
        assert side.logctl("record", "consume", "days", "--to", time, "--count", *committed).out.split() == ["250"]
        between = "--from", time, "--to", f"@{OLD_MS + 52 * DAY_MS}"
        assert side.logctl("record", "consume", "days", *between).out.split() == ["250", "251"]
        for when, offset in ((("--time", time), 250), (("--time", "max-timestamp"), 299), ((), 299)):
            assert items(side, "record", "offsets", "days", *when)["partitions"][0]["offset"] == offset + gaps
        side.logctl("group", "reset", "late", "--topic", "days", "--to-datetime", time, "-y")
        assert side.logctl("record", "consume", "days", "--group", "late", "--max-messages", "1").out == "250\n"
        side.logctl("topic", "trim", "days", "--before", time, "-y")
        assert side.records("days")[0][0].value == b"250"


def test_without_the_right_to_read_a_trim_deletes_less_and_says_so(pair, writer):
    pair.target.create("closed", 1, KEPT)
    for time_ms in (OLD_MS, OLD_MS + 1, OLD_MS + 2):
        writer.begin_transaction()
        write(writer, "closed", 0, [time_ms])
        writer.commit_transaction(PATIENCE_S)
    rights = "--operation", "delete", "--operation", "describe-configs"
    pair.target.logctl("acl", "grant", FIRST_ACL, "--principal", "User:ANONYMOUS", *rights, "--topic", "closed", "-y")
    assert "without Read" in pair.target.logctl("topic", "trim", "closed", "--before", f"@{OLD_MS + 2}", "-y").err
    done = pair.target.logctl("record", "offsets", "closed", "-o", "json")
    assert (json.loads(done.out)["partitions"][0]["earliest"], done.err) == (1, "")
