"""Tiered storage of our node and of Apache Kafka with Aiven's plugin, each on a folder.

    .venv/bin/python tests/bench/tier.py [--rounds 3] [--rows large,small,metadata] [--mb 320] [--segments 100000]

Needs a JDK 17 and Maven (once, for Apache's artifacts and the plugin).

- large: a new topic with four partitions is filled with batches of 256 KiB, and then tiered. From its first object to
  its last manifest, librdkafka produces 1000 records/s to another topic. When the local segments are gone, the remote
  ones are read once from offset 0, by a client that only follows the batch headers.
- small: the same with batches of 1 KiB, and a fifth of the bytes.
- metadata: starts with and without the metadata of many remote segments (`tier_metadata.py`).

For the first two rows both brokers run all the time, and take turns. The first round, which brings a JVM to speed, is
not in the table. Neither broker flushes its logs; only our node flushes the objects. Uploads have no quota.
"""

from __future__ import annotations

import argparse
import itertools
import json
import os
import struct
import sys
import tempfile
import time
from collections import defaultdict
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench import process, tier_metadata  # noqa: E402
from bench import tier_nodes as nodes  # noqa: E402
from bench.brokers import BROKERS  # noqa: E402
from bench.cleaner import recorder  # noqa: E402
from bench.compare import load  # noqa: E402
from bench.load import payloads, quantile  # noqa: E402
from bench.table import Goal, Samples, in_turn, render  # noqa: E402
from bench.tier_nodes import Note, TieredBroker  # noqa: E402
from bench.wire import Conversation  # noqa: E402
from confluent_kafka import Producer  # noqa: E402

from logctl.wire.records import HEADER_BYTES, LENGTH_PREFIX_BYTES, NewRecord, build_batch  # noqa: E402

PARTITIONS, SEGMENTS_EACH = 4, 2
RECORD_BYTES = 954
"""A batch of one record has 1 KiB."""
PACED, PACED_PER_S = "paced", 1000
PRODUCER = {"acks": "all", "linger.ms": 0, "max.in.flight": 5}
"""As many requests in flight as Java's producer has: records that are due during a stall share a request."""
WARM_UP_S = 5
IN_FLIGHT = 20
LENGTH_AND_DELTA = struct.Struct(">qi11xi")


class Shape(NamedTuple):
    """`share`: of --mb."""

    title: str
    batch_records: int
    share: float


SHAPES = {"large": Shape("batches of 256 KiB", 272, 1.0), "small": Shape("batches of 1 KiB", 1, 0.2)}
ROWS = (*SHAPES, "metadata")


def goals_of(row: str) -> tuple[Goal, ...]:
    return (
        Goal(f"read from offset 0, {SHAPES[row].title}: MB/s", f"{row}, read: MB/s", 1.0, at_most=False),
        Goal("the same: broker CPU s/GB", f"{row}, read: CPU s/GB", 1.0, at_most=True),
        Goal("their upload: MB/s", f"{row}, upload: MB/s", 1.0, at_most=False),
        Goal("1000 records/s meanwhile: p50 ms", f"{row}, produce: p50 ms", 0, at_most=True),
        Goal("the same: p99 ms", f"{row}, produce: p99 ms", 1.0, at_most=True),
    )


GOALS = (*goals_of("large"), *goals_of("small"), *tier_metadata.GOALS)


def main() -> int:
    options = parse()
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # an installed logctl has compiled modules
    samples: Samples = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory(prefix="logctl-tier-", dir=options.directory) as scratch:
        if rows := [row for row in options.rows if row in SHAPES]:
            run_transfers(Path(scratch, "transfers"), rows, options, samples)
        for name in options.brokers if "metadata" in options.rows else ():
            broker = nodes.tiered_broker(name, Path(scratch, "metadata", name))
            rounds = options.rounds if name == "logctl" else options.peer_starts
            tier_metadata.measure(broker, options.segments, rounds, recorder(samples, name))
    print(render(samples, GOALS))
    if options.json:
        Path(options.json).write_text(json.dumps({"samples": samples, "goals": GOALS}, indent=1) + "\n")
    return 0


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--rows", default=",".join(ROWS), type=lambda text: text.split(","))
    parser.add_argument("--mb", type=int, default=320, help="uploaded and read in one run with large batches")
    parser.add_argument("--segments", type=int, default=100_000, help="remote segments of the row `metadata`")
    parser.add_argument("--peer-starts", type=int, default=1, help="rounds of Apache Kafka in the row `metadata`")
    parser.add_argument("--brokers", default=",".join(BROKERS), type=lambda text: text.split(","))
    parser.add_argument("--json", help="write every sample to this file")
    parser.add_argument("--directory", help="where the brokers keep their data (default: the temporary directory)")
    options = parser.parse_args()
    if not set(options.rows) <= set(ROWS) or not set(options.brokers) <= set(BROKERS):
        parser.error(f"the rows are {', '.join(ROWS)}; the brokers are {', '.join(BROKERS)}")
    if options.mb < 50:
        parser.error("--mb must be at least 50, because a segment has at least 1 MiB")
    return options


def run_transfers(scratch: Path, rows: list[str], options: argparse.Namespace, samples: Samples) -> None:
    warming_up: Samples = defaultdict(lambda: defaultdict(list))
    with ExitStack() as stack:
        brokers = {name: stack.enter_context(nodes.tiered_broker(name, scratch / name)) for name in options.brokers}
        for broker in brokers.values():
            broker.create(PACED, 1, {})
            load(broker.node, "singles", PACED, "--seconds", str(WARM_UP_S), "--partitions", "1", "--bytes", "100")
        for number, row in itertools.product(range(options.rounds + 1), rows):
            for name in in_turn(brokers, number):
                note = recorder(samples if number else warming_up, name)
                transfer(brokers[name], row, f"{row}{number}", int(options.mb * 1e6 * SHAPES[row].share), note)


def transfer(broker: TieredBroker, row: str, topic: str, size_bytes: int, note: Note) -> None:
    """Fill a topic, upload it and read it back. Both brokers' caches begin without any of its records."""
    closed_bytes = fill(broker, topic, SHAPES[row].batch_records, size_bytes)
    ends = {number: broker.local_bases(topic, number)[-1] for number in range(PARTITIONS)}
    os.sync()
    upload_s, latencies_ms = upload_beside_producer(broker, topic)
    note(f"{row}, upload: MB/s", closed_bytes / upload_s / 1e6)
    note(f"{row}, produce: p50 ms", quantile(latencies_ms, 0.5))
    note(f"{row}, produce: p99 ms", quantile(latencies_ms, 0.99))
    broker.wait_until_remote(topic, PARTITIONS)
    nodes.wait_for(lambda: not any(broker.data.glob(f"{topic}-*/*.deleted")), "the deletion of local files")
    os.sync()
    cpu_s, began_s = process.cpu_s(broker.node.pid), time.monotonic()
    read_bytes = read_from_start(broker, topic, ends)
    note(f"{row}, read: MB/s", read_bytes / (time.monotonic() - began_s) / 1e6)
    note(f"{row}, read: CPU s/GB", (process.cpu_s(broker.node.pid) - cpu_s) / read_bytes * 1e9)
    assert read_bytes == closed_bytes, f"{read_bytes} bytes were read instead of {closed_bytes}"


def fill(broker: TieredBroker, topic: str, batch_records: int, size_bytes: int) -> int:
    """Returns the bytes of the closed segments. The active ones get one batch."""
    now_ms = int(time.time() * 1000)
    batch = bytes(build_batch([NewRecord(None, text, (), now_ms) for text in payloads(RECORD_BYTES)[:batch_records]]))
    batches_each = size_bytes // (PARTITIONS * SEGMENTS_EACH * len(batch))
    broker.create(topic, PARTITIONS, {"segment.bytes": str(batches_each * len(batch))})
    request, count = nodes.produce_request(topic, PARTITIONS, batch), SEGMENTS_EACH * batches_each + 1
    with Conversation(broker.node.address) as line:
        for number in range(count + IN_FLIGHT):
            if number < count:
                line.send(request, nodes.PRODUCE_VERSION)
            if number >= IN_FLIGHT:
                nodes.check_produced(line.receive())
    return (count - 1) * PARTITIONS * len(batch)


def upload_beside_producer(broker: TieredBroker, topic: str) -> tuple[float, list[float]]:
    """The seconds from the first object to the last manifest, and the sorted latencies of the records that were sent
    meanwhile, in an open loop."""
    producer = Producer({"bootstrap.servers": broker.node.address, **PRODUCER})
    latencies_ms: dict[int, float] = {}

    def report(number: int, error: Any, message: Any) -> None:
        assert error is None, error
        latencies_ms[number] = message.latency() * 1e3

    value = payloads(RECORD_BYTES)[0]
    producer.produce(PACED, value)
    producer.flush(nodes.TIMEOUT_S)
    broker.enable_tiering(topic)
    began_s, first, sent = time.monotonic(), 0, 0
    for sent in range(nodes.TIMEOUT_S * PACED_PER_S):
        producer.produce(PACED, value, on_delivery=partial(report, sent))
        if not sent % 20:
            first = first if broker.objects(topic) else sent
            if broker.uploaded_segments(topic) >= PARTITIONS * SEGMENTS_EACH:
                break
        while (left_s := began_s + (sent + 1) / PACED_PER_S - time.monotonic()) > 0:
            time.sleep(left_s)
        producer.poll(0)
    else:
        raise SystemExit(f"{topic} was not uploaded")
    assert not producer.flush(nodes.TIMEOUT_S), "records had no answer"
    return max(sent - first, 1) / PACED_PER_S, sorted(latencies_ms[number] for number in range(first, sent + 1))


def read_from_start(broker: TieredBroker, topic: str, ends: dict[int, int]) -> int:
    """Returns the bytes of the batches below the end offsets. One fetch at a time, of 1 MiB a partition."""
    offsets, read_bytes = dict.fromkeys(ends, 0), 0
    deadline_s = time.monotonic() + nodes.TIMEOUT_S
    with Conversation(broker.node.address) as line:
        while offsets:
            assert time.monotonic() < deadline_s, f"{topic} was read only up to {offsets}"
            for answer in nodes.fetched(line, nodes.fetch_request(topic, offsets, 1 << 20)):
                assert not answer.error_code, answer.error_code
                number = answer.partition_index
                size_bytes, offset = whole_batches(answer.records or b"", offsets.pop(number))
                read_bytes += size_bytes
                if offset < ends[number]:
                    offsets[number] = offset
    return read_bytes


def whole_batches(data: bytes | memoryview, offset: int) -> tuple[int, int]:
    """Their bytes, and the offset behind them. They must begin at this offset, and have no gap."""
    at, size, unpack = 0, len(data), LENGTH_AND_DELTA.unpack_from
    while at + HEADER_BYTES <= size:
        base, length, delta = unpack(data, at)
        if at + length + LENGTH_PREFIX_BYTES > size:
            break
        assert base == offset, f"a batch begins at offset {base} instead of {offset}"
        at, offset = at + length + LENGTH_PREFIX_BYTES, base + delta + 1
    return at, offset


if __name__ == "__main__":
    sys.exit(main())
