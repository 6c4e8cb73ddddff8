"""Broker CPU for each record produced to a compacted topic, beside Apache Kafka: `python
tests/bench/compacted_produce.py`.

Records have a key of 10 and a value of 100 bytes, or of 80 to 120 bytes in the row with mixed sizes: logctl checks
records of one size together, and others one by one. The brokers take turns, after rounds that warm up the JVM; figures
are medians. The cleaner does not run. The last rows are batches without a max timestamp, as Sarama writes them, whose
records are read on every topic.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from itertools import product
from pathlib import Path
from random import Random
from statistics import median
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).parent.parent))

from bench.brokers import BROKERS, Broker, broker
from bench.process import cpu_s
from bench.table import in_turn, verdict
from support.fakes.live_server import Client
from support.generators.logs import unstamped
from support.waiting import wait_until

from logctl.wire.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch

GOALS = {"none": 2.0, "lz4": 1.0}
WARM_UP_ROUNDS = 5
IN_FLIGHT = 5


class Case(NamedTuple):
    """The topic is named after its cleanup policy."""

    title: str
    policy: str
    codec: str
    spread_bytes: int = 0


CASES = (
    Case("compacted, uncompressed", "compact", "none"),
    Case("compacted, lz4", "compact", "lz4"),
    Case("compacted, lz4, mixed sizes", "compact", "lz4", 20),
    Case("not compacted, no max timestamp, uncompressed", "delete", "none"),
    Case("not compacted, no max timestamp, lz4", "delete", "lz4"),
)


def request_for(case: Case, count: int) -> ProduceRequest:
    random, now_ms = Random(0), int(time.time() * 1000)
    fillers = [b"x" * random.randint(60 - case.spread_bytes, 60 + case.spread_bytes) for _ in range(count)]
    records = [
        NewRecord(b"user-%05d" % number, random.randbytes(40) + filler, (), now_ms + number // 100)
        for number, filler in enumerate(fillers)
    ]
    batch = memoryview(build_batch(records, compression=case.codec))
    data = [PartitionProduceData(0, batch if case.policy == "compact" else unstamped(batch))]
    return ProduceRequest(acks=1, timeout_ms=30_000, topic_data=[TopicProduceData(case.policy, partition_data=data)])


def is_accepted(response) -> bool:
    return not response.responses[0].partition_responses[0].error_code


def create_topic(client: Client, case: Case) -> None:
    settings = {"cleanup.policy": case.policy, "min.compaction.lag.ms": "3600000"}
    configs = [CreatableTopicConfig(*setting) for setting in settings.items()]
    client.ask(CreateTopicsRequest([CreatableTopic(case.policy, 1, 1, configs=configs)], 30_000), 7)
    wait_until(lambda: is_accepted(client.ask(request_for(case, 1), 9)), f"a leader of {case.policy}")


def microseconds_per_record(node: Broker, client: Client, case: Case, records: int, batch_records: int) -> float:
    request, turns = request_for(case, batch_records), records // batch_records // IN_FLIGHT
    before_s = cpu_s(node.pid)
    for _ in range(turns):
        for _ in range(IN_FLIGHT):
            client.send(request, 9)
        assert all(is_accepted(client.receive()[1]) for _ in range(IN_FLIGHT))
    return (cpu_s(node.pid) - before_s) * 1e6 / (turns * IN_FLIGHT * batch_records)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5, help="measured rounds (5)")
    parser.add_argument("--records", type=int, default=500_000, help="records of each case in a round (500000)")
    parser.add_argument("--batch", type=int, default=1000, help="records in a batch (1000)")
    given = parser.parse_args()
    used: dict[tuple[Case, str], list[float]] = {(case, name): [] for case in CASES for name in BROKERS}
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        running = {}
        for name in BROKERS:
            node = broker(name, Path(folder, name), "os")
            stack.callback(node.stop)
            node.start()
            client = stack.enter_context(closing(Client(node.port)))
            running[name] = node, client
            for case in CASES:
                create_topic(client, case)
        for number, case in product(range(WARM_UP_ROUNDS + given.rounds), CASES):
            for name in in_turn(BROKERS, number):
                used[case, name].append(microseconds_per_record(*running[name], case, given.records, given.batch))
    print("| Broker CPU per record: µs | Apache Kafka | logctl | Ratio | Goal |\n| --- | --- | --- | --- | --- |")
    for case in CASES:
        apache, ours = (median(used[case, name][WARM_UP_ROUNDS:]) for name in BROKERS)
        goal = verdict("ratio", ours / apache, GOALS[case.codec])
        print(f"| {case.title} | {apache:.2f} | {ours:.2f} | {ours / apache:.2f}x | {goal} |")


if __name__ == "__main__":
    main()
