"""A small load on a topic while something is done to its cluster: clients must not notice that."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from support.clients.watermarks import watermarks
from support.waiting import wait_until

_PAUSE_S = 0.04


@contextmanager
def steady_load(address: str, topic: str, login: Mapping[str, str] | None = None) -> Iterator[None]:
    """A producer and a consumer that never rest. At the end neither has got an error, and every record has arrived.
    `login`: properties of librdkafka."""
    load = _Load(address, topic, login or {})
    load.begin()
    try:
        yield
    finally:
        load.end()
    assert load.errors == []
    assert load.missing == set()


class _Load:
    def __init__(self, address: str, topic: str, login: Mapping[str, str]) -> None:
        self.errors: list[str] = []
        self.missing: set[bytes] = set()
        """Records that were acknowledged, and not read yet."""
        self._topic = topic
        settings = {"bootstrap.servers": address, "log_level": 0, **login}
        self._producer = Producer({**settings, "enable.idempotence": True, "message.timeout.ms": 60_000})
        self._consumer = Consumer({**settings, "group.id": "unused", "enable.auto.commit": False})
        self._over = threading.Event()
        self._all_sent = threading.Event()
        self._threads = [threading.Thread(target=one) for one in (self._write, self._read)]

    def begin(self) -> None:
        partitions = self._consumer.list_topics(self._topic, 30).topics[self._topic].partitions
        ends = {number: watermarks(self._consumer, self._topic, number)[1] for number in partitions}
        self._consumer.assign([TopicPartition(self._topic, number, end) for number, end in ends.items()])
        for thread in self._threads:
            thread.start()

    def end(self) -> None:
        self._over.set()
        self._threads[0].join()
        try:
            wait_until(lambda: not self.missing, "all records to be read", 60)
        finally:
            self._all_sent.set()
            self._threads[1].join()
            self._consumer.close()

    def _write(self) -> None:
        number = 0
        while not self._over.wait(_PAUSE_S):
            number += 1
            self.missing.add(b"%d" % number)
            self._producer.produce(self._topic, b"%d" % number, on_delivery=self._delivered)
            self._producer.poll(0)
        if left := self._producer.flush(60):
            self.errors.append(f"{left} records were not acknowledged")

    def _delivered(self, error: KafkaError | None, message: object) -> None:
        if error is not None:
            self.errors.append(f"producer: {error}")

    def _read(self) -> None:
        while not self._all_sent.is_set():
            message = self._consumer.poll(0.1)
            if message is None:
                continue
            if message.error() is not None:
                self.errors.append(f"consumer: {message.error()}")
            else:
                self.missing.discard(message.value())
