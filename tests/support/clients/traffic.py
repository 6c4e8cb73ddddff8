"""An idempotent producer with acks=all and a member of a consumer group, which run while a cluster is changed."""

from __future__ import annotations

import itertools
import threading
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from confluent_kafka import Consumer, Producer
from support.waiting import wait_until

PATIENCE_S = 300
PARTITIONS = 3
FOR_APACHE_LEADERS = {"max.in.flight.requests.per.connection": "1"}
"""With more requests in flight, librdkafka can write a batch twice when an Apache broker becomes leader
(docs/reference/nodes.md). `tests/unit/engine/broker/test_refused_batches.py` has the case for a logctl node."""


@contextmanager
def checked_traffic(settings: Mapping[str, str], topic: str, *read_topics: str) -> Iterator[Traffic]:
    """At the end no write was refused, and the group has read each acknowledged record at exactly one offset.
    `settings`: of librdkafka. The group also reads `read_topics`."""
    traffic = Traffic(settings, topic, read_topics)
    traffic.writer.start()
    traffic.reader.start()
    try:
        wait_until(lambda: traffic.read, "the group to read", PATIENCE_S)
        yield traffic
        traffic.writes_end.set()
        traffic.writer.join()
        written = Counter([*traffic.latencies_s, *traffic.written_by_others])
        wait_until(lambda: traffic.values() >= written, "the group to read every record", PATIENCE_S)
    finally:
        traffic.writes_end.set()
        traffic.reads_end.set()
        traffic.writer.join()
        traffic.reader.join()
    assert traffic.refused == []
    read = traffic.values()
    assert read == written, f"lost: {written - read}, doubled: {read - written}"


class Traffic:
    """`latencies_s`: by the value of each acknowledged record."""

    def __init__(self, settings: Mapping[str, str], topic: str, read_topics: tuple[str, ...]) -> None:
        self.settings = {"log_level": 0, "reconnect.backoff.max.ms": 500, **settings}
        self.latencies_s: dict[bytes, float] = {}
        self.written_by_others: list[bytes] = []
        self.refused: list[str] = []
        self.read: list[tuple[int, int, bytes]] = []
        self.writes_end, self.reads_end = threading.Event(), threading.Event()
        self.writer = threading.Thread(target=self._write, args=(topic,))
        self.reader = threading.Thread(target=self._read, args=([topic, *read_topics],))

    def values(self) -> Counter[bytes]:
        """Each offset counts once: a group may read a record again after a rebalance."""
        return Counter(value for _, _, value in set(self.read.copy()))

    def _write(self, topic: str) -> None:
        producer = Producer({**self.settings, "enable.idempotence": True, "message.timeout.ms": PATIENCE_S * 1000})
        for number in itertools.count():
            if self.writes_end.wait(0.02):
                break
            producer.produce(topic, b"%d" % number, partition=number % PARTITIONS, on_delivery=self._delivered)
            producer.poll(0)
        self.refused += ["not acknowledged"] * producer.flush(PATIENCE_S)

    def _delivered(self, error, message) -> None:
        if error is None:
            self.latencies_s[message.value()] = message.latency()
        else:
            self.refused.append(str(error))

    def _read(self, topics: list[str]) -> None:
        consumer = Consumer({**self.settings, "group.id": "billing", "auto.offset.reset": "earliest"})
        consumer.subscribe(topics)
        while not self.reads_end.is_set():
            message = consumer.poll(0.1)
            if message is not None and message.error() is None:
                self.read.append((message.partition(), message.offset(), message.value()))
        consumer.close()
