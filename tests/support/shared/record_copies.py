"""For the tests of `record copy`: confluent-kafka as the independent client, and copies that are killed."""

import subprocess
import sys
from contextlib import closing
from typing import NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

_RUN = "logctl.admin.copying.run"
MOMENTS = {
    "batches acknowledged": (f"{_RUN}:_CopyRun", "_store"),
    "offsets sent": (f"{_RUN}:TransactionalProducer", "commit"),
    "committed": (_RUN, "save_progress"),
    "group deleted": (f"{_RUN}:_CopyRun", "_remains"),
}
"""The function that a copy calls next at each moment."""
_SIGNALLED = """
import itertools, pkgutil, signal, sys
from logctl.cli.main import main

path, name, call, number, *words = sys.argv[1:]
owner, calls = pkgutil.resolve_name(path), itertools.count(1)
original = getattr(owner, name)

def signalled(*arguments):
    if next(calls) == int(call):
        signal.raise_signal(int(number))
    return original(*arguments)

setattr(owner, name, signalled)
signal.signal(signal.SIGINT, signal.default_int_handler)
sys.modules["logctl.admin.copying.run"]._COMMIT_S = sys.modules["logctl.admin.copying.intent"].LEASE_S = 0
sys.exit(main(words))
"""


class Stored(NamedTuple):
    partition: int
    key: bytes | None
    value: bytes | None
    headers: list | None = None
    timestamp: int = 0


def write(bootstrap, topic, records, **settings):
    producer, errors = Producer({"bootstrap.servers": bootstrap, "max.in.flight": 1, **settings}), []
    producer.list_topics(topic, 60)
    for record in records:
        producer.produce(topic, **record._asdict(), on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0
    assert not any(errors), errors


def read(bootstrap, topic, isolation="read_committed"):
    """Return the topic's records, by partition and offset."""
    settings = {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 5}
    with closing(Consumer({"bootstrap.servers": bootstrap, "isolation.level": isolation, **settings})) as consumer:
        unread, records = set(consumer.list_topics(topic, 60).topics[topic].partitions), []
        consumer.assign([TopicPartition(topic, number, OFFSET_BEGINNING) for number in unread])
        while unread:
            got = consumer.poll(60)
            if got.error():
                assert got.error().code() == KafkaError._PARTITION_EOF, got.error()
                unread.discard(got.partition())
            else:
                records.append(Stored(got.partition(), got.key(), got.value(), got.headers(), got.timestamp()[1]))
    return sorted(records, key=lambda record: record.partition)


def numbered(count, partitions=1, first=0):
    return [Stored(n % 10 % partitions, b"key-%d" % (n % 10), b"%d" % n) for n in range(first, first + count)]


def signalled(words, moment, call, signal):
    """Run a command that commits after each chunk, and gets the signal when it reaches the moment for the call-th time.
    Return its exit code."""
    command = [sys.executable, "-c", _SIGNALLED, *MOMENTS[moment], str(call), str(int(signal)), *words]
    return subprocess.run(command, stdin=subprocess.DEVNULL, timeout=120, check=False).returncode
