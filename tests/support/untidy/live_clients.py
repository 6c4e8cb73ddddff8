"""A producer with acks=all and a member of a group, which keep a ledger while a playbook runs."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from itertools import count
from secrets import token_hex
from threading import Event

from confluent_kafka import Consumer, Producer
from support.clients.traffic import FOR_APACHE_LEADERS, PATIENCE_S
from support.waiting import wait_until


class Ledger:
    """`acknowledged` and `read` have values, and `failed` has the topic and the error of each failed write."""

    def __init__(self):
        self.acknowledged, self.failed, self.read = [], [], set()

    def await_progress(self):
        """Wait until a further write is acknowledged and read."""
        before = len(self.acknowledged)
        wait_until(
            lambda: not self.read.isdisjoint(self.acknowledged[before:]),
            lambda: f"a record to be written and read; the last failed writes: {self.failed[-3:]}",
        )

    def lost(self):
        return [value for value in self.acknowledged if value not in self.read]

    def record_delivery(self, error, message):
        if error is None:
            self.acknowledged.append(message.value())
        else:
            self.failed.append((message.topic(), error.name()))


@contextmanager
def live_clients(settings, topics, *, group=None, producer=None, may_fail=False):
    """Yield the ledger. At the end each acknowledged record was read, and no write failed unless `may_fail`.

    `producer` has further properties: with `enable.idempotence` false and `retries` 0, every refused write fails.
    """
    ledger, writes_end, reads_end = Ledger(), Event(), Event()
    own = {"enable.idempotence": True, "message.timeout.ms": PATIENCE_S * 1000, **FOR_APACHE_LEADERS}
    member = {"group.id": group or f"live-{token_hex(4)}", "auto.offset.reset": "earliest"}
    with ThreadPoolExecutor() as threads:
        writer = threads.submit(_write, settings | own | (producer or {}), topics, ledger, writes_end)
        reader = threads.submit(_read, settings | member, topics, ledger, reads_end)
        try:
            ledger.await_progress()
            yield ledger
            if not may_fail:
                ledger.await_progress()
            writes_end.set()
            writer.result()
            wait_until(lambda: not ledger.lost(), lambda: f"{len(ledger.lost())} acknowledged records", 120)
        finally:
            writes_end.set()
            reads_end.set()
        reader.result()
    assert may_fail or not ledger.failed, f"{len(ledger.failed)} writes failed: {set(ledger.failed)}"


def _write(settings, topics, ledger, end):
    producer, prefix = Producer(settings), token_hex(4)
    for number in count():
        for topic in topics:
            value = f"{prefix}-{topic}-{number}"
            producer.produce(topic, value, value, on_delivery=ledger.record_delivery)
        producer.poll(0)
        if end.wait(0.05):
            break
    producer.flush(60)
    producer.purge()  # the remaining writes fail
    producer.close()


def _read(settings, topics, ledger, end):
    with closing(Consumer(settings)) as consumer:
        consumer.subscribe(list(topics))
        while not end.is_set():
            ledger.read.update([message.value() for message in consumer.consume(1000, 0.1) if not message.error()])
