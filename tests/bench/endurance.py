"""Run a mixed load with rolling restarts on three nodes, and check that their memory and descriptors stay level.

    python tests/bench/endurance.py [--minutes 120]

The nodes have default settings, and the clients are librdkafka's. An idempotent producer writes numbered orders, keys
of a compacted topic, and records that expire after a minute. A transactional application copies the orders, and aborts
every fifth transaction. Members join and leave groups of both protocols, and short-lived clients create, write and
delete topics. A restart resets a node's memory, so the nodes restart only in the first and last 15 % of the run.

Growth is the difference between the medians of the second and the last quarter of the span without restarts. The exit
code is 1 if an order or its copy is lost, repeated or out of order, a workload stops, a node ends or logs a traceback,
or, in a run of at least an hour, growth exceeds its limit. A failed run keeps its folder.
"""

from __future__ import annotations

import argparse
import itertools
import os
import shutil
import statistics
import sys
import tempfile
import time
import traceback
from collections import Counter
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from threading import Event, Thread
from typing import Final, NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.process import rss_mib  # noqa: E402
from bench.table import verdict  # noqa: E402
from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition  # noqa: E402
from confluent_kafka.admin import AdminClient, NewTopic  # noqa: E402
from support.clusters.node import Node  # noqa: E402
from support.clusters.real_cluster import running_nodes  # noqa: E402
from support.waiting import wait_until  # noqa: E402

PARTITIONS: Final = 3
TOPICS: Final = {
    "orders": {},
    "copies": {},
    "compacted": {"cleanup.policy": "compact", "segment.ms": "60000", "delete.retention.ms": "60000"},
    "expiring": {"retention.ms": "60000", "segment.bytes": "1048576"},
}
RESTARTS: Final = ((0.05, 1), (0.10, 2), (0.15, 3), (0.85, 1), (0.90, 2), (0.95, 3))
"""The share of the run after which a node restarts, and the node."""
LONG_SPAN: Final = (0.15, 0.85)
GROWTH_LIMITS: Final = {"rss_mib": 8, "descriptors": 20}
TIMEOUT_S: Final = 180.0


class Sample(NamedTuple):
    rss_mib: float
    descriptors: int


class Load:
    """The workloads, each in its own thread. The orders of a partition are numbered, so counters suffice as a check."""

    def __init__(self, bootstrap: str) -> None:
        self.counts: Counter[str] = Counter()
        self.failures: list[str] = []
        self._settings = {"bootstrap.servers": bootstrap, "log_level": 0}
        self._acknowledged: Counter[int] = Counter()
        self._read: dict[str, Counter[int]] = {"orders": Counter(), "copies": Counter()}
        self._draining, self._stopping = Event(), Event()
        admin = AdminClient(self._settings)
        topics = [NewTopic(name, PARTITIONS, 3, config=config) for name, config in TOPICS.items()]
        for created in admin.create_topics(topics).values():
            created.result()
        members = [partial(self._join, protocol, stay_s) for protocol in ("classic", "consumer") for stay_s in (17, 61)]
        repeated = [partial(self._repeat, work) for work in (self._copy, self._replace_topic, *members)]
        self._writer = self._start(self._write)
        self._threads = [self._start(work) for work in (self._verify, *repeated)]

    def drain(self) -> None:
        """Stop writing, and wait until each acknowledged order and its copy have been read."""
        self._draining.set()
        self._writer.join()
        wait_until(
            lambda: self.failures or all(read == self._acknowledged for read in self._read.values()),
            lambda: f"the acknowledged orders {self._acknowledged}, and read {self._read}",
            TIMEOUT_S,
        )

    def close(self) -> None:
        self._draining.set()
        self._stopping.set()
        deadline_s = time.monotonic() + TIMEOUT_S
        for thread in self._threads:
            thread.join(deadline_s - time.monotonic())

    def _start(self, work: Callable[[], None]) -> Thread:
        def run() -> None:
            try:
                work()
            except Exception:
                self.failures.append(traceback.format_exc())

        thread = Thread(target=run, daemon=True)
        thread.start()
        return thread

    def _repeat(self, work: Callable[[], None]) -> None:
        """Run a workload again and again with new clients. Errors are tolerated unless 20 runs in a row have one."""
        errors, last_error_s = 0, time.monotonic()
        while not self._stopping.wait(3):
            try:
                work()
                errors = 0
            except KafkaException as error:
                print(f"a client starts again after {error}", flush=True)
                errors = 1 if time.monotonic() - last_error_s > 2 * TIMEOUT_S else errors + 1
                last_error_s = time.monotonic()
                if errors == 20:
                    raise

    def _consumer(self, group: str, protocol: str = "classic", commits: bool = False) -> closing[Consumer]:
        own = {"group.id": group, "group.protocol": protocol, "enable.auto.commit": commits}
        return closing(Consumer(self._settings | own | {"auto.offset.reset": "earliest"}))

    def _write(self) -> None:
        own = {"enable.idempotence": True, "acks": "all", "message.timeout.ms": 0, "on_delivery": self._on_delivery}
        producer, numbers = Producer(self._settings | own), itertools.count()
        while not self._draining.wait(0.2):
            for number in itertools.islice(numbers, 30 if len(producer) < 10_000 else 0):
                producer.produce("orders", str(number // PARTITIONS), partition=number % PARTITIONS)
                producer.produce("compacted", bytes(100) if number % 7 else None, key=str(number % 1000))
                producer.produce("expiring", bytes(500))
            producer.poll(0)
        assert producer.flush(TIMEOUT_S) == 0, "some records were never acknowledged"

    def _on_delivery(self, error: KafkaError | None, record: Message) -> None:
        assert error is None, f"{record.topic()}: {error}"
        if record.topic() == "orders":
            self._acknowledged[record.partition()] += 1

    def _verify(self) -> None:
        with self._consumer("verifier") as consumer:
            consumer.assign([TopicPartition(topic, index, 0) for topic in self._read for index in range(PARTITIONS)])
            while not self._stopping.is_set():
                for record in poll(consumer):
                    topic, index, number = record.topic(), record.partition(), int(record.value())
                    wanted = self._read[topic][index]
                    assert number == wanted, f"{topic}-{index} has {number} at offset {record.offset()}, not {wanted}"
                    self._read[topic][index] += 1
                    self.counts[topic] += 1

    def _copy(self) -> None:
        producer = Producer(self._settings | {"transactional.id": "copier"})
        producer.init_transactions(TIMEOUT_S)
        from_committed = [TopicPartition("orders", index) for index in range(PARTITIONS)]
        aborts = itertools.cycle([False] * 4 + [True])
        with self._consumer("copier") as consumer:
            consumer.assign(from_committed)
            while not self._stopping.is_set():
                if not (records := consumer.consume(5000, 1.0)):
                    continue
                if error := next(filter(None, map(Message.error, records)), None):
                    raise KafkaException(error)  # librdkafka does not fetch the offsets again after NOT_COORDINATOR
                producer.begin_transaction()
                for record in records:
                    producer.produce("copies", record.value(), partition=record.partition())
                ends = {record.partition(): record.offset() + 1 for record in records}
                offsets = [TopicPartition("orders", *end) for end in ends.items()]
                producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT_S)
                if next(aborts):
                    producer.flush(TIMEOUT_S)
                    producer.abort_transaction(TIMEOUT_S)
                    for partition, offset in {each.partition(): each.offset() for each in reversed(records)}.items():
                        consumer.seek(TopicPartition("orders", partition, offset))
                    self.counts["aborts"] += 1
                else:
                    producer.commit_transaction(TIMEOUT_S)
                    self.counts["commits"] += 1

    def _join(self, protocol: str, stay_s: float) -> None:
        with self._consumer(protocol, protocol, commits=True) as consumer:
            consumer.subscribe(["compacted", "expiring"], on_assign=lambda *_: self.counts.update(["assignments"]))
            deadline_s = time.monotonic() + stay_s
            while time.monotonic() < deadline_s and not self._stopping.is_set():
                poll(consumer)

    def _replace_topic(self) -> None:
        """Delete the earlier temporary topics, then create another and write to it."""
        admin, name = AdminClient(self._settings), f"temporary-{time.time_ns()}"
        for earlier in admin.list_topics(timeout=TIMEOUT_S).topics:
            if earlier.startswith("temporary-"):
                admin.delete_topics([earlier])[earlier].result()
        admin.create_topics([NewTopic(name, 2, 3)])[name].result()
        producer = Producer(self._settings | {"enable.idempotence": True, "allow.auto.create.topics": False})
        producer.produce(name, "value")
        producer.flush(TIMEOUT_S)
        self.counts["topics"] += 1

    def is_in_sync(self) -> bool:
        with suppress(KafkaException):
            topics = AdminClient(self._settings).list_topics(timeout=10).topics.values()
            return all(len(each.isrs) == len(each.replicas) for topic in topics for each in topic.partitions.values())
        return False


def poll(consumer: Consumer) -> list[Message]:
    return [record for record in consumer.consume(5000, 1.0) if not record.error()]


def sample(node: Node) -> Sample:
    descriptors = len(os.listdir(f"/proc/{node.pid}/fd"))
    assert descriptors, f"the node at {node.address} has ended"
    return Sample(rss_mib(node.pid), descriptors)


def watch(nodes: dict[int, Node], load: Load, minutes: float) -> list[dict[int, Sample]]:
    """Restart the nodes on schedule, print a line a minute, and return the samples of the long span."""
    begun_s, restarts, printed, span = time.monotonic(), list(RESTARTS), 0, []
    while not load.failures and ((minute := (time.monotonic() - begun_s) / 60) < minutes or restarts):
        samples = {node_id: sample(node) for node_id, node in nodes.items()}
        if int(minute) > printed:
            printed = int(minute)
            used = (f"node {key}: {each.rss_mib:.1f} MiB, {each.descriptors} fds" for key, each in samples.items())
            counts = ", ".join(f"{count} {name}" for name, count in sorted(load.counts.items()))
            print(f"minute {printed:3}", *used, counts, sep=" | ", flush=True)
        if restarts and minute / minutes >= restarts[0][0]:
            _, node_id = restarts.pop(0)
            print(f"restarting node {node_id}", flush=True)
            nodes[node_id].stop(TIMEOUT_S)
            nodes[node_id].start(TIMEOUT_S)
            wait_until(load.is_in_sync, "all replicas to be in sync", TIMEOUT_S, max_pause_s=2)
        elif LONG_SPAN[0] < minute / minutes < LONG_SPAN[1]:
            span.append(samples)
        time.sleep(2)
    return span


def report_growth(span: list[dict[int, Sample]]) -> bool:
    """Print the growth of each node, and return whether all stayed within the limits."""
    if not (quarter := len(span) // 4):
        return True
    is_level = True
    for (name, limit), node_id in itertools.product(GROWTH_LIMITS.items(), span[0]):
        values = [getattr(samples[node_id], name) for samples in span]
        before, after = statistics.median(values[quarter : 2 * quarter]), statistics.median(values[-quarter:])
        print(verdict(f"node {node_id}: {name} from {before:.1f} to {after:.1f}, growth", after - before, limit))
        is_level &= after - before <= limit
    return is_level


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=120, help="length of the run (default: 120)")
    minutes = parser.parse_args().minutes
    if not minutes > 0:
        parser.error("--minutes must be above 0")
    folder = Path(tempfile.mkdtemp(prefix="logctl-endurance-"))
    print(f"data and logs are in {folder}", flush=True)
    with running_nodes(folder, 3) as nodes, closing(Load(",".join(node.address for node in nodes.values()))) as load:
        is_level = report_growth(watch(nodes, load, minutes))
        load.drain()
    failures = load.failures + [f"traceback in {n.diary_path}" for n in nodes.values() if "Traceback" in n.diary]
    if minutes >= 60 and not is_level:
        failures.append("memory or descriptors grew beyond the limit")
    if failures:
        print("failed:", *failures, sep="\n")
        return 1
    print(f"passed: all {load.counts['orders']} acknowledged orders and their copies were read once and in order")
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
