"""A real node creates its flush journal under many small batches, and replays the journal after a kill."""

from __future__ import annotations

import os
from contextlib import closing

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from support.clusters.node import Node
from support.ports import free_port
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


def test_a_start_restores_the_batches_that_only_the_journal_has(tmp_path):
    with Node(tmp_path, free_port(), {"num.partitions": str(PARTITIONS)}) as node:
        last_offset = produce_until_journalled(node)
        node.kill()
        for segment in node.log_dir.glob("orders-*/*.log"):
            os.truncate(segment, segment.stat().st_size - 10)
        node.start()
        with closing(KafkaConsumer(bootstrap_servers=node.address)) as consumer:
            ends = consumer.end_offsets([TopicPartition("orders", number) for number in range(PARTITIONS)])
        assert set(ends.values()) == {last_offset + 1}

        produce_until_journalled(node)
        node.stop()
        assert not (node.log_dir / FOLDER).exists()
