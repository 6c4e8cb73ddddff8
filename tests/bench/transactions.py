"""Transactions on one node: logctl beside Apache Kafka, with the same clients, in one run.

    .venv/bin/python tests/bench/transactions.py [--seconds 3] [--rounds 3] [--warm-up 10] [--ids 100000]

One producer commits transactions of 100 records of 100 bytes, one after the other: Java's with transaction.version 2,
and librdkafka with the older protocol. Java's consumer then reads, with read_committed, 30,000 such transactions of
which every tenth was aborted. Last, `--ids` transactional ids are created. The brokers take turns; medians are shown.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from contextlib import ExitStack
from functools import partial
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench import process  # noqa: E402
from bench.brokers import BROKERS, broker  # noqa: E402
from bench.table import Goal, in_turn, render  # noqa: E402
from bench.wire import Conversation  # noqa: E402
from confluent_kafka import Producer  # noqa: E402
from support.clients.librdkafka import SILENCE  # noqa: E402
from support.clients.transaction_requests import RawProducer, produce_error  # noqa: E402
from support.clusters.apache import classpath  # noqa: E402
from support.java import compile_java  # noqa: E402
from support.waiting import wait_until  # noqa: E402

from logctl.local import apache  # noqa: E402
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest  # noqa: E402
from logctl.wire.messages.init_producer_id import InitProducerIdRequest  # noqa: E402
from logctl.wire.records import NewRecord, build_batch  # noqa: E402

MODES = {"os": ("", 1.2), "every append": ("flushed: ", 2.0)}
PARTITIONS = (1, 10)
STORED_TRANSACTIONS = 30_000
CONSUME, CONSUME_CPU = "read_committed: records/s", "read_committed: broker CPU s"
MEMORY = "memory for the transactional ids: MiB"


def commit_load(mode, client, partitions):
    return f"{MODES[mode][0]}{client}, {partitions} partition{'s' * (partitions > 1)}: commits/s"


GOALS = [
    *(
        Goal(load := commit_load(mode, client, partitions), load, ratio, at_most=False)
        for mode, (_, ratio) in MODES.items()
        for client in ("Java", "librdkafka")
        for partitions in PARTITIONS
    ),
    Goal(CONSUME, CONSUME, 1.0, at_most=False),
    Goal(CONSUME_CPU, CONSUME_CPU, 0, at_most=True),
    Goal(MEMORY, MEMORY, 100, at_most=True, ratio=False),
]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=3.0, help="of each run")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--warm-up", type=float, default=10.0, help="seconds of commits before the first run")
    parser.add_argument("--ids", type=int, default=100_000)
    options = parser.parse_args()
    samples = defaultdict(lambda: defaultdict(list))
    jars = os.pathsep.join([classpath(), str(compile_java([HERE / "Transactions.java"]))])
    command = [str(apache.java()), "-Xmx512m", "-cp", jars, "Transactions"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
    with subprocess.Popen(command, text=True, bufsize=1, **pipes) as java:
        for mode in MODES:
            with tempfile.TemporaryDirectory(prefix="logctl-bench-") as scratch, ExitStack() as running:
                brokers = {name: broker(name, Path(scratch) / name, mode) for name in BROKERS}
                for each in brokers.values():
                    running.callback(each.stop)
                    each.start()
                measure_commits(mode, brokers, partial(ask_java, java), options, samples)
                if mode == "os":
                    measure_consuming(brokers, partial(ask_java, java), options, samples)
                    samples[MEMORY]["logctl"].append(memory_of_ids_mib(brokers["logctl"], options.ids))
    print(render(samples, GOALS))


def ask_java(java, *words):
    java.stdin.write(" ".join(map(str, words)) + "\n")
    return float(java.stdout.readline())


def measure_commits(mode, brokers, java, options, samples):
    clients = {"Java": partial(java, "commit"), "librdkafka": commit_with_librdkafka}
    for each in brokers.values():
        with Conversation(each.address) as asking:
            topics = [CreatableTopic("commits", max(PARTITIONS), 1), CreatableTopic("stored", 1, 1)]
            asking.ask(CreateTopicsRequest(topics=topics, timeout_ms=30_000), 5)
        for commit in clients.values():
            commit(each.address, "commits", max(PARTITIONS), options.warm_up)
    for number in range(options.rounds):
        for client, commit in clients.items():
            for partitions in PARTITIONS:
                for name in in_turn(brokers, number):
                    rate = commit(brokers[name].address, "commits", partitions, options.seconds)
                    samples[commit_load(mode, client, partitions)][name].append(rate)


def commit_with_librdkafka(address, topic, partitions, seconds):
    producer = Producer({"bootstrap.servers": address, "transactional.id": "librdkafka", "logger": SILENCE})
    producer.init_transactions(60)
    producer.list_topics(topic)
    began, commits = time.monotonic(), 0
    while time.monotonic() - began < seconds:
        producer.begin_transaction()
        for number in range(100):
            producer.produce(topic, bytes(100), partition=number % partitions)
        producer.commit_transaction(60)
        commits += 1
    return commits / (time.monotonic() - began)


def measure_consuming(brokers, java, options, samples):
    for each in brokers.values():
        store_transactions(each.address)
        for _ in range(5):
            java("consume", each.address, "stored", 1)
    for number in range(3 * options.rounds):
        for name in in_turn(brokers, number):
            each = brokers[name]
            before_s = process.cpu_s(each.pid)
            samples[CONSUME][name].append(java("consume", each.address, "stored", 1))
            samples[CONSUME_CPU][name].append(process.cpu_s(each.pid) - before_s)


def store_transactions(address):
    """One transaction stays open at the coordinator, and the markers are written directly: that is quicker."""
    with Conversation(address) as asking:
        producer = RawProducer(asking.ask, "stored", "stored")
        identity = producer.init(timeout_ms=900_000).identity
        assert producer.add(identity, 0) == "NONE"
        request = producer.produce_request(identity, 0)
        records = [NewRecord(None, bytes(100), (), producer.timestamp_ms)] * 100
        for number in range(STORED_TRANSACTIONS):
            request.topic_data[0].partition_data[0].records = build_batch(
                records,
                producer_id=identity.producer_id,
                producer_epoch=identity.epoch,
                base_sequence=100 * number,
                transactional=True,
            )
            assert produce_error(asking.ask(request, 11)) == "NONE"
            assert producer.write_marker(identity, 0, commit=number % 10 != 5) == "NONE"
        assert producer.end(identity, commit=True).error == "NONE"
        wait_until(lambda: producer.describe().transaction_state == "CompleteCommit", "the last marker")


def memory_of_ids_mib(node, count):
    """The growth of the process."""
    before_mib = process.rss_mib(node.pid)
    with Conversation(node.address) as asking:
        for number in range(count):
            request = InitProducerIdRequest(f"word-count-3f2b8c1e-9d47-4a06-b5c3-{number:012}-1", 60_000)
            assert not asking.ask(request, 5).error_code
    return process.rss_mib(node.pid) - before_mib


if __name__ == "__main__":
    main()
