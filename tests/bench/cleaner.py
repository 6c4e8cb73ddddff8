"""Compaction by Apache Kafka and by our node, of the same batches.

    .venv/bin/python tests/bench/cleaner.py [--rounds 3] [--rows speed,latency,keys] [--mb 1000] [--json FILE]

Needs a JDK 17 and Maven (once, for Apache's artifacts).

- speed: batches of 100 records of 200 bytes, uncompressed and lz4, ten updates of each key. The time runs from allowing
  the compaction until the broker says that the log is clean.
- latency: produce latency of 1000 records/s on another topic, while nothing is compacted and while the node compacts:
  the mean of the p99 of loads of three seconds, from the beginning of the compaction to its end.
- keys: small records, each with a key of its own, in a dedupe buffer that takes 10 million keys.

Both brokers run all the time, and take turns. The first round, which brings a JVM to speed, is not in the table.

MB are those of the records before compression. CPU and memory are those of the broker's process, and of the process
that our node compacts in.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import struct
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from statistics import fmean
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

import numpy as np  # noqa: E402
from bench import process  # noqa: E402
from bench.brokers import BROKERS, Broker, OurNode, apache_node  # noqa: E402
from bench.compare import load  # noqa: E402
from bench.load import payloads  # noqa: E402
from bench.table import Goal, Samples, in_turn, render  # noqa: E402
from bench.wire import Conversation  # noqa: E402
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic  # noqa: E402
from support.clusters.standalone_apache import StandaloneApache  # noqa: E402
from support.ports import free_port  # noqa: E402

from logctl.engine.log.checkpoints import COMPACTED, read_offsets  # noqa: E402
from logctl.engine.log.disk import RealDisk  # noqa: E402
from logctl.wire import errors  # noqa: E402
from logctl.wire.checksum import crc32c  # noqa: E402
from logctl.wire.compression import compress  # noqa: E402
from logctl.wire.messages.describe_compaction import DescribeCompactionRequest  # noqa: E402
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData  # noqa: E402
from logctl.wire.records import CRC_START, HEADER_BYTES, LENGTH_PREFIX_BYTES, NewRecord, build_batch  # noqa: E402

SETTINGS = {
    "log.cleaner.backoff.ms": "100",
    "log.cleaner.dedupe.buffer.size": str(180 << 20),
    "log.initial.task.delay.ms": "100",
    "log.segment.delete.delay.ms": "1000",
    "offsets.topic.num.partitions": "1",
}
APACHE_BUFFER = {"log.cleaner.dedupe.buffer.size": str(280 << 20)}
"""Apache Kafka takes 24 bytes for a key."""
RECORD_BYTES, BATCH_RECORDS, KEY_BYTES = 200, 100, 16
MILLION = 1_000_000
IN_FLIGHT = 20

GOALS = (
    Goal("compaction: MB/s", "none: MB/s", 1.0, at_most=False),
    Goal("compaction: CPU s/GB", "none: CPU s/GB", 0, at_most=True),
    Goal("compaction, lz4: MB/s", "lz4: MB/s", 1.2, at_most=False),
    Goal("compaction, lz4: CPU s/GB", "lz4: CPU s/GB", 0, at_most=True),
    Goal("1000 records/s: p99 ms", "latency: p99 ms", 0, at_most=True),
    Goal("the same while the node compacts", "latency, compacting: p99 ms", 0, at_most=True),
    Goal("ratio of these two", "latency: ratio", 1.3, at_most=True, ratio=False),
    Goal("1 million keys: s", "keys 1: s", 0, at_most=True),
    Goal("10 million keys: s", "keys 10: s", 0, at_most=True),
    Goal("10 million keys / 1 million: time, linear", "keys: ratio", 10, at_most=True, ratio=False),
    Goal("10 million keys: memory of the cleaner, MiB", "keys 10: MiB", 256, at_most=True, ratio=False),
)
Note = Callable[[str, float], None]


def main() -> int:
    options = parse()
    samples: Samples = defaultdict(lambda: defaultdict(list))
    warming_up: Samples = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory(prefix="logctl-cleaner-", dir=options.directory) as scratch:
        for row in options.rows:
            with ExitStack() as stack:
                brokers = {name: stack.enter_context(running(name, Path(scratch) / name)) for name in options.brokers}
                for number in range(options.rounds + 1):
                    for name in in_turn(brokers, number):
                        ROWS[row](brokers[name], options, number, recorder(samples if number else warming_up, name))
    print(render(samples, GOALS))
    if options.json:
        Path(options.json).write_text(json.dumps({"samples": samples, "goals": GOALS}, indent=1) + "\n")
    return 0


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--rows", default=",".join(ROWS), type=lambda text: text.split(","))
    parser.add_argument("--mb", type=int, default=1000, help="records of one run")
    parser.add_argument("--codecs", default="none,lz4", type=lambda text: text.split(","), help="of the row speed")
    parser.add_argument("--brokers", default=",".join(BROKERS), type=lambda text: text.split(","))
    parser.add_argument("--json", help="write every sample to this file")
    parser.add_argument("--directory", help="where the brokers keep their data (default: the temporary directory)")
    return parser.parse_args()


def recorder(samples: Samples, name: str) -> Note:
    def note(quantity: str, value: float) -> None:
        samples[quantity][name].append(value)
        print(f"{name}: {quantity} {value:.4g}", file=sys.stderr, flush=True)

    return note


class Batches:
    """Batches of a hundred records that differ in their keys alone: fast to make, since the rest is a template.

    Each record has one of so many `keys`, or a key of its own.
    """

    def __init__(self, codec: str, keys: int | None, record_bytes: int = RECORD_BYTES) -> None:
        self.record_bytes = record_bytes
        self._codec, self._keys = codec, keys
        self._random = np.random.default_rng(7)
        self._made = 0
        texts = payloads(record_bytes - KEY_BYTES - 8)
        records = [NewRecord(b"#" * KEY_BYTES, text, (), 1_700_000_000_000) for text in texts[:BATCH_RECORDS]]
        self._header = bytes(build_batch(records, compression=codec)[:HEADER_BYTES])
        self._body = np.frombuffer(bytes(build_batch(records)[HEADER_BYTES:]), np.uint8).copy()
        marks = np.flatnonzero(self._body == ord("#")).reshape(BATCH_RECORDS, KEY_BYTES)
        assert (np.diff(marks) == 1).all()
        self._places = marks

    def next(self) -> bytes:
        if self._keys:
            numbers = self._random.integers(0, self._keys, BATCH_RECORDS)
        else:
            numbers = np.arange(self._made, self._made + BATCH_RECORDS)
            self._made += BATCH_RECORDS
        self._body[self._places] = numbers[:, None] // 10 ** np.arange(KEY_BYTES - 1, -1, -1) % 10 + ord("0")
        payload = compress(self._codec, self._body.tobytes())
        batch = bytearray(self._header + payload)
        struct.pack_into(">i", batch, 8, len(batch) - LENGTH_PREFIX_BYTES)
        struct.pack_into(">I", batch, 17, crc32c(memoryview(batch)[CRC_START:]))
        return bytes(batch)


# -- rows --------------------------------------------------------------------------------------------------------------


def speed(one: Broker, options: argparse.Namespace, number: int, note: Note) -> None:
    for codec in options.codecs:
        batches = Batches(codec, options.mb * MILLION // RECORD_BYTES // 10)
        with filled(one, f"{codec}-{number}", batches, options.mb) as topic:
            took = compacted(one, topic, batches.record_bytes)
        note(f"{codec}: MB/s", took.mb / took.seconds)
        note(f"{codec}: CPU s/GB", took.cpu_s / took.mb * 1000)


def latency(one: Broker, options: argparse.Namespace, number: int, note: Note) -> None:
    paced = f"paced-{number}"
    busy = Batches("none", 4 * options.mb * MILLION // RECORD_BYTES // 10)
    with closing_topic(one, paced, {}), filled(one, f"busy-{number}", busy, 4 * options.mb) as topic:
        alone = fmean(p99_ms(one, paced) for _ in range(3))
        end, windows = allow_compaction(one, topic), []
        while cleaned_to(one, topic) < end:
            windows.append(p99_ms(one, paced))
    meanwhile = fmean(windows)
    note("latency: p99 ms", alone)
    note("latency, compacting: p99 ms", meanwhile)
    note("latency: ratio", meanwhile / alone)


def p99_ms(one: Broker, topic: str) -> float:
    return load(one, "pace", topic, "--seconds", "3", "--partitions", "1")["p99_ms"]


def keys(one: Broker, options: argparse.Namespace, number: int, note: Note) -> None:
    seconds = {}
    for millions in (1, 10) if number else (1,):
        batches = Batches("none", None, record_bytes=50)
        with filled(one, f"keys-{number}-{millions}", batches, 50 * millions) as topic:
            took = compacted(one, topic, batches.record_bytes)
        seconds[millions] = took.seconds
        note(f"keys {millions}: s", took.seconds)
        note(f"keys {millions}: MiB", took.memory_mib)
    if 10 in seconds:
        note("keys: ratio", seconds[10] / seconds[1])


ROWS = {"speed": speed, "latency": latency, "keys": keys}


# -- brokers -----------------------------------------------------------------------------------------------------------


@contextmanager
def running(name: str, directory: Path) -> Iterator[Broker]:
    one: Broker
    if name == "logctl":
        one = OurNode(directory, free_port(), SETTINGS | {"log.flush.policy": "os"})
    else:
        one = apache_node(directory, SETTINGS | APACHE_BUFFER)
    try:
        one.start()
        yield one
    finally:
        one.stop()
        shutil.rmtree(directory, ignore_errors=True)


@contextmanager
def closing_topic(one: Broker, name: str, config: dict[str, str]) -> Iterator[AdminClient]:
    admin = AdminClient({"bootstrap.servers": one.address})
    admin.create_topics([NewTopic(name, 1, 1, config=config)])[name].result(30)
    yield admin
    admin.delete_topics([name])[name].result(30)


@contextmanager
def filled(one: Broker, name: str, batches: Batches, mb: int) -> Iterator[str]:
    """A topic that is not compacted yet."""
    config = {"retention.ms": "-1", "min.cleanable.dirty.ratio": "0.0", "segment.bytes": str(32 << 20)}
    with closing_topic(one, name, config), closing(Conversation(one.address)) as line:
        while code := line.ask(produce_request(name, batches.next()), 7).responses[0].partition_responses[0].error_code:
            assert code in (errors.UNKNOWN_TOPIC_OR_PARTITION, errors.NOT_LEADER_OR_FOLLOWER), code
            time.sleep(0.05)
        requests = mb * MILLION // (batches.record_bytes * BATCH_RECORDS)
        for number in range(requests + IN_FLIGHT):
            if number < requests:
                line.send(produce_request(name, batches.next()), 7)
            if number >= IN_FLIGHT:
                assert not line.receive().responses[0].partition_responses[0].error_code
        os.sync()
        yield name


def produce_request(topic: str, batch: bytes) -> ProduceRequest:
    data = [TopicProduceData(topic, partition_data=[PartitionProduceData(0, batch)])]
    return ProduceRequest(acks=1, timeout_ms=30_000, topic_data=data)


# -- measuring ---------------------------------------------------------------------------------------------------------


class Compaction(NamedTuple):
    """`memory_mib`: the most that the compacting process had."""

    seconds: float
    mb: float
    cpu_s: float
    memory_mib: float


def allow_compaction(one: Broker, topic: str) -> int:
    """Returns the offset up to which the log will be clean."""
    data = one.data if isinstance(one, StandaloneApache) else one.directory / "data"
    end = max(int(path.stem) for path in (data / f"{topic}-0").glob("*.log"))
    assert end, "all of the topic is in the segment being written"
    entry = ConfigEntry("cleanup.policy", "compact", incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource(ConfigResource.Type.TOPIC, topic, incremental_configs=[entry])
    admin = AdminClient({"bootstrap.servers": one.address})
    admin.incremental_alter_configs([resource])[resource].result(30)
    return end


def compacted(one: Broker, topic: str, record_bytes: int) -> Compaction:
    """Allow the compaction, and wait for its end."""
    cpu_s, memory_mib, began = total_cpu_s(one.pid), 0.0, time.monotonic()
    end = allow_compaction(one, topic)
    while cleaned_to(one, topic) < end:
        for pid in process.children(one.pid) or [one.pid]:
            with suppress(OSError, StopIteration):  # it has just ended
                memory_mib = max(memory_mib, process.rss_mib(pid))
        assert time.monotonic() < began + 900, f"{topic} was not compacted"
        time.sleep(0.05)
    seconds = time.monotonic() - began
    return Compaction(seconds, end * record_bytes / 1e6, total_cpu_s(one.pid) - cpu_s, memory_mib)


def cleaned_to(one: Broker, topic: str) -> int:
    """Apache Kafka notes it in a file at once; our node does so once a minute, and answers requests."""
    if isinstance(one, StandaloneApache):
        return read_offsets(RealDisk(), str(one.data / COMPACTED), []).get((topic, 0), 0)
    with closing(Conversation(one.address)) as line:
        answer = line.ask(DescribeCompactionRequest(topics=[topic]), 0)
        return int(answer.topics[0].partitions[0].first_dirty_offset)


def total_cpu_s(pid: int) -> float:
    """Of a process and its children, also of those that have ended."""
    used = process.cpu_s(pid)
    for child in process.children(pid):
        with suppress(OSError):
            used += process.cpu_s(child)
    return used


if __name__ == "__main__":
    sys.exit(main())
