"""Makes a real node write its flush journal, and takes the last batches out of its segments."""

from __future__ import annotations

import os
from contextlib import closing

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from support.clusters.node import Node
from support.waiting import wait_until

from logctl.engine.log.journal_files import FOLDER

PARTITIONS = 64


def produce_until_journalled(node: Node) -> int:
    """Write a record to each partition until the journal has a round, and then once more. Returns the last offset."""
    journal = node.log_dir / FOLDER / "a.journal"

    def write() -> int:
        sent = [producer.send("orders", b"value", partition=number) for number in range(PARTITIONS)]
        producer.flush()
        return max(future.get().offset for future in sent)

    def has_frame() -> bool:
        with journal.open("rb") as file:
            return any(file.read(32))

    with closing(KafkaProducer(bootstrap_servers=node.address, acks="all", linger_ms=1000)) as producer:
        wait_until(lambda: write() and journal.exists() and has_frame(), "the journal to be used", 60)
        return write()


def kill_and_cut_segments(node: Node) -> None:
    node.kill()
    for segment in node.log_dir.glob("orders-*/*.log"):
        os.truncate(segment, segment.stat().st_size - 10)


def end_offsets(node: Node) -> set[int]:
    with closing(KafkaConsumer(bootstrap_servers=node.address)) as consumer:
        return set(consumer.end_offsets([TopicPartition("orders", number) for number in range(PARTITIONS)]).values())
