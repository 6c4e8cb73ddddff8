"""Compaction by either engine on one directory: the same records stay, and each goes on where the other one stopped."""

from __future__ import annotations

from pathlib import Path
from random import Random
from typing import Any

from confluent_kafka import Producer
from support.clients.inventory import take
from support.clients.librdkafka import SILENCE
from support.clusters.two_engines import Shared
from support.generators.sample_workload import create, set_topic_config
from support.waiting import wait_until

from logctl.engine.log.checkpoints import COMPACTED, read_offsets
from logctl.engine.log.disk import RealDisk

AT_ONCE = {"log.cleaner.backoff.ms": "200", "log.initial.task.delay.ms": "500"}
KEYS = 30
TIME_MS = 1_700_000_000_000


def test_a_topic_that_was_compacted_and_is_not_any_more(tmp_path: Path) -> None:
    shared = Shared(tmp_path, apache_settings=AT_ONCE)
    with shared.apache() as peer:
        create(
            peer.address,
            "table",
            1,
            cleanup_policy="compact",
            segment_bytes=str(1 << 20),
            min_cleanable_dirty_ratio="0.01",
        )
        fill(peer.address, rounds=range(5))
        noted = str(shared.data / COMPACTED)
        wait_until(lambda: read_offsets(RealDisk(), noted, []).get(("table", 0), 0) > 3 * KEYS, "a compacted log")
        set_topic_config(peer.address, "table", "cleanup.policy", "delete")
        before = take(peer.address, []).records["read_uncommitted", ("table", 0)]
        peer.kill()
    assert KEYS < len(before) < 5 * KEYS
    with shared.ours() as ours:
        assert take(ours.address, []).records["read_uncommitted", ("table", 0)] == before
    assert not list(shared.data.rglob("*.damaged*"))


def test_both_engines_leave_the_same_records(tmp_path: Path) -> None:
    """Of the same transactions, tombstones, headers and codecs, written by Apache Kafka to two topics. One of them is
    cleaned by us, the other one by Apache Kafka, which then cleans ours on."""
    shared = Shared(tmp_path, {"log.cleaner.backoff.ms": "200"}, {"log.initial.task.delay.ms": "500"})
    noted = str(shared.data / COMPACTED)

    def cleaned_to(topic: str) -> int:
        return read_offsets(RealDisk(), noted, []).get((topic, 0), 0)

    def is_clean(topic: str) -> bool:
        return cleaned_to(topic) == max(int(segment.stem) for segment in (shared.data / f"{topic}-0").glob("*.log"))

    with shared.apache() as peer:
        for topic in ("ours", "theirs"):
            create(peer.address, topic, 1, segment_bytes=str(1 << 20), min_cleanable_dirty_ratio="0.01")
        for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
            write_transactions(peer.address, codec)
    with shared.ours() as node:
        whole = survivors(node.address, "ours")
        assert whole == survivors(node.address, "theirs")
        set_topic_config(node.address, "ours", "cleanup.policy", "compact")
        wait_until(lambda: "ours-0 is compacted up to" in node.diary, "the end of the compaction")
        ours = survivors(node.address, "ours")
    assert len(ours) < len(whole) // 2
    end = cleaned_to("ours")
    assert end > 0
    with shared.apache() as peer:
        assert survivors(peer.address, "ours") == ours
        set_topic_config(peer.address, "theirs", "cleanup.policy", "compact")
        wait_until(lambda: cleaned_to("theirs") >= end, "a log that Apache Kafka has compacted")
        assert survivors(peer.address, "theirs") == ours
        write_transactions(peer.address, "lz4")
        write_transactions(peer.address, "none")
        wait_until(lambda: is_clean("ours") and is_clean("theirs"), "logs that are clean up to their active segments")
        assert cleaned_to("ours") > end
        assert survivors(peer.address, "ours") == survivors(peer.address, "theirs")
    assert not shared.apache_complaints()


def survivors(address: str, topic: str) -> list[tuple[Any, ...]]:
    """Offset, key, value, headers and time of every record that a reader of committed records gets."""
    return take(address, []).records["read_committed", (topic, 0)]


def write_transactions(address: str, codec: str) -> None:
    """Every third transaction is aborted; each writes the same to both topics, a record to a batch."""
    settings = {"bootstrap.servers": address, "compression.type": codec, "batch.num.messages": 1, "logger": SILENCE}
    producer = Producer({**settings, "transactional.id": "test"})
    producer.init_transactions(30)
    noise = Random(codec)
    for number in range(9):
        producer.begin_transaction()
        for key in range(10):
            value = None if (number + key) % 7 == 0 else codec.encode() + noise.randbytes(30_000)
            for topic in ("ours", "theirs"):
                producer.produce(topic, value, b"%d" % key, headers=[("n", b"%d" % number)], timestamp=TIME_MS)
        producer.flush(30)  # the cluster refuses to abort a transaction that nothing was sent in
        producer.commit_transaction(30) if number % 3 else producer.abort_transaction(30)


def fill(address: str, rounds: range) -> None:
    """Each round gives most keys a new value, and a segment takes less than a round."""
    producer = Producer({"bootstrap.servers": address, "batch.num.messages": 1, "logger": SILENCE})
    for number in rounds:
        for key in range(KEYS):
            if not number or key % 7:
                producer.produce("table", b"%d " % number + b"x" * 50_000, b"%d" % key)
    assert not producer.flush(60)
