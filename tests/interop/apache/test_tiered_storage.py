"""Apache Kafka with Aiven's plugin takes over a logctl node with tiered topics, and hands it back."""

from __future__ import annotations

from pathlib import Path

from confluent_kafka import Producer
from support.clusters.aiven import plugin_class_path
from support.clusters.apache import QUICK_FLAGS
from support.clusters.data_folder import data_folder
from support.clusters.tier import (
    EARLIEST,
    EARLIEST_LOCAL,
    create_tiered,
    listed_offset,
    numbered,
    read_values,
    stored_files,
    tier_settings,
    wait_until_remote,
)
from support.waiting import wait_until

from logctl.local import local_nodes

CHUNK_BYTES = 4 << 20
LARGE = 6000
"""Records of 1000 bytes: more than a segment of 5 MiB."""
FIRST_MS = 4_000_000_000_000
FOR_EVER = {"retention_ms": "-1", "message_timestamp_after_max_ms": str(1 << 62)}
QUICK = {
    "log.initial.task.delay.ms": "0",
    "log.retention.check.interval.ms": "200",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "log.cleaner.dedupe.buffer.size": "8388608",
}


def write_large(address: str, first: int) -> list[bytes]:
    """The timestamp of a record follows from its offset."""
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "batch.size": 100_000})
    for offset, value in enumerate(values := numbered(LARGE, first), first):
        producer.produce("large", value, timestamp=FIRST_MS + 10 * offset)
    assert producer.flush(60) == 0
    wait_until_remote(address, "large", first + 1)
    return values


def write_transactions(address: str, first: int) -> list[bytes]:
    """Transactions that span segments; every second one is aborted. Returns the committed values."""
    producer = Producer({"bootstrap.servers": address, "transactional.id": "till", "batch.num.messages": 4})
    producer.init_transactions(60)
    committed = []
    for number in range(5):
        producer.begin_transaction()
        for value in (values := numbered(30, first + 30 * number)):
            producer.produce("payments", value)
        assert producer.flush(60) == 0
        if number % 2:
            producer.abort_transaction(60)
        else:
            producer.commit_transaction(60)
            committed += values
    wait_until_remote(address, "payments", first + 130)
    return committed


def check_reads(address: str, large: list[bytes], payments: list[bytes]) -> None:
    assert read_values(address, "large") == large
    assert read_values(address, "payments") == payments
    assert listed_offset(address, "large", EARLIEST) == 0
    local_start = listed_offset(address, "large", EARLIEST_LOCAL)
    assert local_start
    for offset in (0, 17, 4900, local_start - 1):
        assert listed_offset(address, "large", FIRST_MS + 10 * offset - 5) == offset


def test_each_engine_reads_the_remote_segments_of_the_other(tmp_path: Path) -> None:
    plugin_class_path()
    bucket = tmp_path / "jörg's bucket"
    settings = [word for pair in (tier_settings(bucket) | QUICK).items() for word in ("-c", "=".join(pair))]
    with data_folder(tmp_path / "data") as folder:

        def change_to(engine: str, *flags: str) -> None:
            folder.manage("down")
            start = "up", "--detach", "--engine", engine, "--timeout", "180s"
            folder.manage(*start, *flags, KAFKA_JVM_PERFORMANCE_OPTS=" ".join(QUICK_FLAGS))
            assert [node.engine for node in local_nodes.nodes_in(folder.path)] == [engine]

        folder.up(*settings)
        address = folder.address
        create_tiered(address, "large", internal_segment_bytes=str(5 << 20), **FOR_EVER)
        create_tiered(address, "payments")
        large, payments = write_large(address, 0), write_transactions(address, 0)

        change_to("apache", "--heap", "384m")
        # Apache Kafka answers clients before it has loaded the remote log metadata, and fails remote fetches meanwhile.
        wait_until(lambda: listed_offset(address, "large", FIRST_MS) is not None, "Apache Kafka's remote log metadata")
        check_reads(address, large, payments)
        large += write_large(address, LARGE)
        payments += write_transactions(address, 155)
        assert [file.stat().st_size > CHUNK_BYTES for file in stored_files(bucket, "large")] == [True, True]

        change_to("logctl")
        check_reads(address, large, payments)
