"""Loaded and copied keys lie where the target's producers put them. librdkafka places the keys that are compared."""

from __future__ import annotations

import json
import random
from collections import defaultdict

import pytest
from support.fixtures.cli import Logctl, make_topic
from support.shared.record_copies import Stored, read, write

JAVA, LIBRDKAFKA = "murmur2_random", "consistent_random"
BY_KEY = -1
KEYS = [b"user%d" % number for number in range(30)]


def histories(records: list[Stored]) -> dict[bytes | None, list[Stored]]:
    by_key = defaultdict(list)
    for record in records:
        by_key[record.key].append(record)
    return by_key


def filled(logctl: Logctl, bootstrap: str, topic: str, count: int, records: list[Stored], writer: str = JAVA) -> str:
    make_topic(logctl, topic, "--partitions", str(count), "--config", "retention.ms=-1")
    write(bootstrap, topic, records, partitioner=writer)
    return topic


def load(logctl: Logctl, source: str, target: str, *options: str) -> str:
    exported = logctl("record", "consume", source, "-o", "json").out
    done = logctl("record", "produce", target, "--json", *options, stdin=exported)
    assert done.code == 0, done.err
    return done.err


def copy(logctl: Logctl, source: str, target: str, *options: str) -> str:
    done = logctl("record", "copy", source, target, "-y", *options)
    assert done.code == 0, done.err
    return done.out + done.err


@pytest.mark.parametrize("shape", ["wider", "narrower", "equal"])
@pytest.mark.parametrize(
    ("writer", "target_writer"), [(JAVA, None), (LIBRDKAFKA, None), (JAVA, LIBRDKAFKA), (LIBRDKAFKA, JAVA)]
)
def test_each_key_has_the_history_that_a_producer_would_have_written(
    logctl: Logctl, name: str, bootstrap: str, shape: str, writer: str, target_writer: str | None
) -> None:
    chance = random.Random(f"{shape} {writer} {target_writer}")
    low, high = sorted(chance.sample(range(1 if target_writer else 2, 9), 2))
    before, after = {"wider": (low, high), "narrower": (high, low), "equal": (high, high)}[shape]
    keys = [chance.randbytes(chance.randint(1, 12)) for _ in range(30)]
    records = [
        Stored(BY_KEY, key, chance.choice([chance.randbytes(5)] * 5 + [None]), [("h", chance.randbytes(2))], 2000 + at)
        for at, key in enumerate(keys + chance.choices(keys, k=40))
    ]
    old = [Stored(BY_KEY, key, b"old", None, 1000) for key in keys if target_writer]
    source = filled(logctl, bootstrap, name, before, records, writer)
    model = filled(logctl, bootstrap, f"{name}-model", after, old + records, target_writer or writer)
    expected = histories(read(bootstrap, model))
    for transfer in (load, copy):
        target = filled(logctl, bootstrap, f"{name}-{transfer.__name__}", after, old, target_writer or writer)
        transfer(logctl, source, target)
        assert histories(read(bootstrap, target)) == expected, (transfer.__name__, before, after)


@pytest.mark.parametrize("transfer", [load, copy])
def test_a_named_partitioner_applies_and_an_unknown_one_is_warned_of(
    logctl: Logctl, name: str, bootstrap: str, transfer
) -> None:
    records = [Stored(BY_KEY, key, b"v", None, 1000) for key in KEYS]
    model = filled(logctl, bootstrap, f"{name}-model", 3, records, LIBRDKAFKA)
    source = filled(logctl, bootstrap, name, 3, [record._replace(partition=record.key[-1] % 3) for record in records])
    same, named, narrow = (filled(logctl, bootstrap, f"{name}-{n}", count, []) for n, count in enumerate((3, 3, 2)))
    assert "warning" not in transfer(logctl, source, same)
    assert read(bootstrap, same) == read(bootstrap, source)
    assert "warning" not in transfer(logctl, source, named, "--partitioner", "crc32")
    assert histories(read(bootstrap, named)) == histories(read(bootstrap, model))
    assert "show a partitioner" in transfer(logctl, source, narrow)


def test_a_written_partition_is_kept_and_a_moved_export_is_reported(logctl: Logctl, name: str, bootstrap: str) -> None:
    filled(logctl, bootstrap, name, 3, [Stored(BY_KEY, key, b"v") for key in KEYS], LIBRDKAFKA)
    home = histories(read(bootstrap, name))[b"user1"][0].partition
    line = {"key": "user1", "value": "w", "partition": (home + 1) % 3}
    for fields, words, partition in (({}, "keep theirs", line["partition"]), ({"timestamp": 5}, "did not keep", home)):
        value = words.encode()
        done = logctl("record", "produce", name, "--json", stdin=json.dumps(line | fields | {"value": words}))
        assert (done.code, words in done.err) == (0, True), done.err
        assert [record.partition for record in read(bootstrap, name) if record.value == value] == [partition]


def test_a_stream_that_shows_more_partitions_after_the_sample_is_loaded_whole(
    logctl: Logctl, name: str, bootstrap: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("logctl.admin.records.loading.key_routing._SAMPLE_BYTES", 1)
    filled(logctl, bootstrap, name, 2, [])
    rows = [
        {"key": key, "value": "v", "partition": n, "timestamp": 5} for n, key in enumerate(["a", None, "b", "b", None])
    ]
    done = logctl("record", "produce", name, "--json", stdin="\n".join(map(json.dumps, rows)))
    assert (done.code, "did not keep" in done.err, "1 key in several partitions" in done.err) == (0, True, True), (
        done.err
    )
    assert len(read(bootstrap, name)) == len(rows)


@pytest.mark.parametrize("partition", range(3))
def test_the_export_of_one_key_warns_unless_the_target_has_the_key_there(
    logctl: Logctl, name: str, bootstrap: str, partition: int
) -> None:
    source = filled(logctl, bootstrap, name, 8, [Stored(partition, b"pol-42", b"v", None, 1000)])
    target = filled(logctl, bootstrap, f"{name}-test", 3, [])
    assert "does not show whether its source had 3 partitions" in load(logctl, source, target)
    assert "does not show" not in load(logctl, source, target, "--allow", "records-repeated")
