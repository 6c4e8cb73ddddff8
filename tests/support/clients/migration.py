"""The applications of a cluster that is being migrated. They use librdkafka and Kafka Streams."""

from __future__ import annotations

import itertools
import random
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from threading import Event
from typing import Any, Final, NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition
from support.clients.shop import Shop, ShopJvm
from support.clients.watermarks import watermarks
from support.waiting import wait_until

PARTITIONS: Final = {"orders": 3, "customers": 2, "clicks": 2}
"""`orders` is written in transactions, `customers` is compacted, and `clicks` has large compressed batches."""
ALL_PARTITIONS: Final = [(topic, partition) for topic, count in PARTITIONS.items() for partition in range(count)]
PATIENCE_S: Final = 120
ABORTED: Final = b"aborted"
_QUICK_CLIENT: Final = {
    "log_level": 0,
    "reconnect.backoff.max.ms": 200,
    "retry.backoff.max.ms": 200,
    "topic.metadata.refresh.interval.ms": 1000,
}
_serials = itertools.count()

ClientSettings = Mapping[str, Any]


class RecordContent(NamedTuple):
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]] | None
    timestamp: tuple[int, int]


Contents = dict[tuple[str, int], list[RecordContent]]


class Writers:
    """Every record has a header with a serial number, so no two records are equal."""

    def __init__(self, cluster: ClientSettings, seed: int) -> None:
        self._random = random.Random(seed)
        settings = {**cluster, **_QUICK_CLIENT, "enable.idempotence": True}
        self._plain = Producer({**settings, "compression.type": "lz4"})
        self._transactional = Producer({**settings, "transactional.id": "shop", "transaction.timeout.ms": 300_000})
        self._transactional.init_transactions(PATIENCE_S)

    def write_round(self) -> None:
        for _ in range(self._random.randint(1, 8)):
            value = None if self._random.random() < 0.1 else self._random.randbytes(20)
            self._send(self._plain, "customers", b"customer-%d" % self._random.randrange(200), value)
        for _ in range(self._random.choice((0, 1, 5, 150))):
            self._send(self._plain, "clicks", None, self._random.randbytes(16).hex().encode() * 8)
        self._write_transaction(aborts=self._random.random() < 0.3)
        assert self._plain.flush(PATIENCE_S) == 0

    def _write_transaction(self, aborts: bool) -> None:
        producer = self._transactional
        producer.begin_transaction()
        try:
            for _ in range(self._random.randint(1, 12)):
                self._send(producer, "orders", self._random.randbytes(4), ABORTED if aborts else b"paid")
            producer.flush(PATIENCE_S)  # an abort would discard the records that are still queued
            _repeat(producer.abort_transaction if aborts else producer.commit_transaction)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            _repeat(producer.abort_transaction)

    def _send(self, producer: Producer, topic: str, key: bytes | None, value: bytes | None) -> None:
        count = PARTITIONS[topic]
        partition = sum(key) % count if key else self._random.randrange(count)
        headers = [("serial", b"%d" % next(_serials)), *self._random.choice(([], [("empty", b""), ("null", None)]))]
        timestamp = int(time.time() * 1000) - self._random.randrange(60_000)
        producer.produce(topic, value, key, partition, timestamp=timestamp, headers=headers)


@contextmanager
def writing(*rounds: Callable[[], None]) -> Iterator[None]:
    """Repeats these writes while the block runs. No transaction is open afterwards."""
    stop = Event()

    def write() -> None:
        while not stop.wait(0.03):
            for write_round in rounds:
                write_round()

    with ThreadPoolExecutor(1) as thread:
        written = thread.submit(write)
        try:
            yield
        finally:
            stop.set()
    written.result()


class MigratedGroup:
    """A group that reads all topics, on one cluster after the other. `seen` has each record as often as it was read."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.seen: Contents = defaultdict(list)

    def read(self, cluster: ClientSettings, count: int | None = None) -> None:
        """Join, read at most `count` records of each partition (by default all), commit and leave."""
        with closing(_consumer(cluster, self.name)) as consumer:
            consumer.subscribe(list(PARTITIONS))
            offsets = []
            for (topic, partition), messages in _read_to_the_ends(consumer, count).items():
                self.seen[topic, partition] += map(_content, messages)
                offsets.append(TopicPartition(topic, partition, messages[-1].offset() + 1))
            if offsets:
                committed = consumer.commit(offsets=offsets, asynchronous=False)
                assert [partition.error for partition in committed if partition.error] == []


class MigratedApplication:
    """A Kafka Streams application that repartitions orders and adds them up in a store, on one cluster after the
    other. The timestamps of the orders are 12 hours old."""

    NAME: Final = "sales"
    ORDERS: Final = "sales.orders"

    def __init__(self, jvm: ShopJvm, bootstrap: str) -> None:
        self.shop = Shop(bootstrap, f"{self.NAME}.", "totals")
        self._jvm = jvm
        self._starts = 0

    def start(self, cluster: ClientSettings) -> None:
        """Start an instance with an empty state directory, as the failover advises."""
        self._starts += 1
        self.shop.connect(cluster)
        config = {"repartition.purge.interval.ms": "200", "commit.interval.ms": "200", **_java_login(cluster)}
        # Apache Kafka 4.4 answers EndTxn with a fatal error while it aborts that transaction after a timeout.
        config["transaction.timeout.ms"] = "300000"
        self._jvm.start(str(self._starts), self.shop, self.NAME, config)

    def check(self) -> bool:
        """Return whether the instance has its tasks. Fails if the instance has failed."""
        return bool(self._jvm.threads(str(self._starts)))

    def wait_for_purge(self, cluster: ClientSettings) -> None:
        """Wait until records that are written from now on have been purged from each partition of the repartition
        topic."""
        topic = f"{self.NAME}-totals-repartition"
        wait_until(self.check, "the application's tasks", PATIENCE_S)
        with closing(_consumer(cluster, "unused")) as consumer:
            partitions = consumer.list_topics(topic, PATIENCE_S).topics[topic].partitions
            ends = {number: watermarks(consumer, topic, number)[1] for number in partitions}
            assert ends, f"{topic} has no partitions"

            def is_purged() -> bool:
                self.check()
                return all(watermarks(consumer, topic, number)[0] > end for number, end in ends.items())

            wait_until(is_purged, f"a purge of {topic}", PATIENCE_S)

    def stop_with_work_left(self) -> None:
        self.check()
        self.shop.order(50)
        self.shop.flush()
        self._jvm.leave(str(self._starts))
        self.shop.order(50)
        self.shop.flush()


def _java_login(cluster: ClientSettings) -> dict[str, str]:
    if "sasl.username" not in cluster:
        return {}
    login = f'username="{cluster["sasl.username"]}" password="{cluster["sasl.password"]}"'
    return {
        "security.protocol": cluster["security.protocol"],
        "sasl.mechanism": cluster["sasl.mechanism"],
        "sasl.jaas.config": f"org.apache.kafka.common.security.scram.ScramLoginModule required {login};",
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": cluster["ssl.ca.location"],
    }


def offsets_for_time(cluster: ClientSettings, topic: str, partitions: int, time_ms: int) -> dict[int, int]:
    """Return the broker's own answers, by partition."""
    with closing(_consumer(cluster, "unused")) as consumer:
        wanted = [TopicPartition(topic, number, time_ms) for number in range(partitions)]
        return {answer.partition: answer.offset for answer in consumer.offsets_for_times(wanted, PATIENCE_S)}


def read_topics(cluster: ClientSettings, isolation: str = "read_committed") -> dict[tuple[str, int], list[Message]]:
    with closing(_consumer({**cluster, "isolation.level": isolation}, "unused")) as consumer:
        consumer.assign([TopicPartition(*partition, OFFSET_BEGINNING) for partition in ALL_PARTITIONS])
        return _read_to_the_ends(consumer, None)


def contents(cluster: ClientSettings) -> Contents:
    return {partition: list(map(_content, messages)) for partition, messages in read_topics(cluster).items()}


def end_offsets(cluster: ClientSettings, topic: str) -> int:
    """The sum over the topic's partitions, with the records of open transactions."""
    with closing(_consumer({**cluster, "isolation.level": "read_uncommitted"}, "unused")) as consumer:
        return sum(watermarks(consumer, topic, partition)[1] for partition in range(PARTITIONS[topic]))


def _read_to_the_ends(consumer: Consumer, count: int | None) -> dict[tuple[str, int], list[Message]]:
    found: dict[tuple[str, int], list[Message]] = defaultdict(list)
    unfinished, deadline = set(ALL_PARTITIONS), time.monotonic() + PATIENCE_S
    while unfinished:
        assert time.monotonic() < deadline, f"{sorted(unfinished)} were not read to the end"
        for message in consumer.consume(1000, 0.05):
            partition, error = (message.topic(), message.partition()), message.error()
            assert error is None or error.code() == KafkaError._PARTITION_EOF, error
            if partition in unfinished and error is None:
                found[partition].append(message)
            if error is not None or len(found[partition]) == count:
                unfinished.discard(partition)
    return found


def _consumer(cluster: ClientSettings, group: str) -> Consumer:
    reading = {"enable.partition.eof": True, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 20}
    return Consumer({**cluster, **_QUICK_CLIENT, **reading, "group.id": group, "enable.auto.commit": False})


def _content(message: Message) -> RecordContent:
    return RecordContent(message.key(), message.value(), message.headers(), message.timestamp())


def _repeat(end_transaction: Callable[[float], None]) -> None:
    def has_ended() -> bool:
        try:
            end_transaction(PATIENCE_S)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise
            return False
        return True

    wait_until(has_ended, "the end of the transaction", PATIENCE_S)
