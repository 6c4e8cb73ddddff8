"""What librdkafka sees of topics and groups, for comparing a restore with its source, and commands that get killed."""

from __future__ import annotations

import signal
import subprocess
import sys
from contextlib import closing

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from support.clients import PATIENCE_S
from support.clients.committed import Committed
from support.fixtures.cli import environment


def _consumer(bootstrap, group):
    settings = {"enable.partition.eof": True, "enable.auto.commit": False, "fetch.wait.max.ms": 10}
    return closing(Consumer({"bootstrap.servers": bootstrap, "group.id": group, **settings}))


def read_topic(bootstrap, topic, group=None):
    """Return the committed records of each partition, from a group's offsets or else from the beginning."""
    with _consumer(bootstrap, group or "comparison") as consumer:
        numbers = sorted(consumer.list_topics(topic, PATIENCE_S).topics[topic].partitions)
        places = [TopicPartition(topic, number, OFFSET_BEGINNING) for number in numbers]
        if group:
            places = [place for place in consumer.committed(places, PATIENCE_S) if place.offset >= 0]
        consumer.assign(places)
        records = {place.partition: [] for place in places}
        unfinished = set(records)
        while unfinished:
            message = consumer.poll(PATIENCE_S)
            if message.error():
                assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
                unfinished.discard(message.partition())
            else:
                record = message.key(), message.value(), message.headers(), message.timestamp()[1]
                records[message.partition()].append(record)
        return records


def commit(bootstrap, group, topic, offset):
    Committed(bootstrap.split(",")[0], group).put(topic, {0: offset})


def write_transactions(bootstrap, topic):
    """Write a committed, an aborted and a committed transaction of three old records each to partition 0."""
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": topic, "compression.type": "lz4"})
    producer.init_transactions(PATIENCE_S)
    producer.list_topics(topic, PATIENCE_S)
    for number, end in enumerate(
        (producer.commit_transaction, producer.abort_transaction, producer.commit_transaction)
    ):
        producer.begin_transaction()
        producer.produce(topic, b"value %d" % number, None, 0, timestamp=1000)
        producer.produce(topic, None, b"", 0, timestamp=1 << 40, headers=[("a", None), ("a", b"")])
        producer.produce(topic, b"", b"key", 0, timestamp=500 + number)
        producer.flush(PATIENCE_S)
        end(PATIENCE_S)


def run_killed(bootstrap, method, calls, *arguments):
    """Run a command that gets SIGKILL after so many calls of a method, named as 'module:Class.method'."""
    module, _, name = method.partition(":")
    script = f"""
import itertools, os, sys, {module} as module
from logctl.cli.main import main
original, calls = module.{name}, itertools.count(1)
def killing(*arguments):
    result = original(*arguments)
    if next(calls) == {calls}:
        os.kill(os.getpid(), 9)
    return result
module.{name} = killing
sys.exit(main(sys.argv[1:]))
"""
    command = [sys.executable, "-c", script, *arguments]
    done = subprocess.run(command, env=environment(bootstrap), capture_output=True, text=True, check=False)
    assert done.returncode == -signal.SIGKILL, done.stderr
