"""Topics with records, written by another client."""

from __future__ import annotations

from collections.abc import Iterable

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

_MAX_BYTES = 20 << 20


def fill(
    address: str,
    topic: str,
    records: Iterable[tuple[bytes | None, bytes | None]],
    *,
    partitions: int = 1,
    headers: list[tuple[str, bytes]] | None = None,
    **configs: str,
) -> None:
    """Create the topic, unless it exists, and write the records in order, with timestamps a second apart. These are
    of 2023, so the topic keeps its records for ever unless `configs` say otherwise."""
    settings = {"retention.ms": "-1"} | {name.replace("_", "."): value for name, value in configs.items()}
    admin = AdminClient({"bootstrap.servers": address})
    failure = admin.create_topics([NewTopic(topic, partitions, 1, config=settings)])[topic].exception(30)
    assert failure is None or "exist" in str(failure), failure
    limits = {"message.max.bytes": _MAX_BYTES, "queue.buffering.max.messages": 0}
    producer = Producer({"bootstrap.servers": address, "linger.ms": 1, **limits})
    for number, (key, value) in enumerate(records):
        place = number % partitions
        producer.produce(topic, value, key, place, timestamp=1_700_000_000_000 + number * 1000, headers=headers or [])
    assert producer.flush(60) == 0
