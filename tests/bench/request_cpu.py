"""Compares the broker's CPU time per request with that of a commit, precisely enough for differences of 2 %.

    .venv/bin/python tests/bench/request_cpu.py COMMIT [--pairs 16] [--seconds 1] [--load cycle]

Two nodes on one processor take turns of a few milliseconds under the same load, so that other work slows both alike.
A pair's result is the median ratio of its turns. Each pair consists of new processes, because the memory layout of a
process changes its speed by more than a percent. The table has the median of the pairs with its confidence interval.
The nodes flush, as they do by default. A *cycle* is a produce request and the fetch that it wakes (`flushed_cycle.py`).
The other loads repeat one request with records of 100 bytes, and produce with acks=1. The run takes five minutes.

The last lines time the periodic work of a full table of clients, which a median of turns does not see.
"""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "tests")]

from bench.against_commit import export, node_of  # noqa: E402
from bench.brokers import FLUSH  # noqa: E402
from bench.flushed_cycle import Cycles  # noqa: E402
from bench.scrape import cpu_s  # noqa: E402
from support.fakes.in_memory_broker import InMemoryBroker, batch  # noqa: E402

from logctl.engine.broker.client_table import CLIENTS_MAX  # noqa: E402
from logctl.engine.broker.request import Peer  # noqa: E402
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest  # noqa: E402
from logctl.wire.messages.describe_clients import DescribeClientsRequest  # noqa: E402
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic  # noqa: E402
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData  # noqa: E402

VERSION = 12
CYCLES_IN_A_TURN = 10


class Repeated(NamedTuple):
    request: ProduceRequest | FetchRequest
    in_flight: int
    sends_in_a_turn: int
    goal_percent: float = 2.0

    def take_turn(self, side: Cycles) -> int:
        """Send the requests of one turn, and return their number."""
        sock, frames = side.producer.sock, side.producer.frame(self.request, VERSION) * self.in_flight
        for _ in range(self.sends_in_a_turn):
            sock.sendall(frames)
            received = sock.recv(1 << 16)
            while len(received) < (4 + int.from_bytes(received[:4])) * self.in_flight:
                received += sock.recv(1 << 16) or sys.exit("a node closed the connection")
        return self.in_flight * self.sends_in_a_turn


class Cycle(NamedTuple):
    batches: int
    goal_percent: float = 2.0

    def take_turn(self, side: Cycles) -> int:
        for _ in range(CYCLES_IN_A_TURN):
            side.run(self.batches)
        return CYCLES_IN_A_TURN


def produce(topic: str, partitions: int) -> ProduceRequest:
    data = [PartitionProduceData(number, batch(bytes(100))) for number in range(partitions)]
    return ProduceRequest(acks=1, timeout_ms=1000, topic_data=[TopicProduceData(topic, partition_data=data)])


def fetch(partitions: int) -> FetchRequest:
    wanted = [FetchPartition(number, fetch_offset=0, partition_max_bytes=1024) for number in range(partitions)]
    return FetchRequest(topics=[FetchTopic("read", partitions=wanted)], max_wait_ms=0)


LOADS = {
    "fetch from 1 partition": Repeated(fetch(1), 1, 20),
    "fetch from 8 partitions": Repeated(fetch(8), 1, 10),
    "cycle of 1 batch": Cycle(1, goal_percent=-25),
    "cycle of 12 batches": Cycle(12),
    "produce, fast path, 100 in flight": Repeated(produce("written", 1), 100, 4),
    "produce, fast path, 1 in flight": Repeated(produce("written", 1), 1, 40),
    "produce to 8 partitions": Repeated(produce("written", 8), 1, 10),
}
"""The fetches come first: just after the writes, even two nodes of one commit differ by 5 % or more."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit")
    parser.add_argument("--pairs", type=int, default=16)
    parser.add_argument("--seconds", type=float, default=1.0, help="duration of each load in a pair")
    parser.add_argument("--load", default="", help="only the loads whose title has this text")
    options = parser.parse_args()
    loads = {title: load for title, load in LOADS.items() if options.load in title}
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    with tempfile.TemporaryDirectory(prefix="logctl-bench-") as scratch:
        sources = export(options.commit, Path(scratch)), ROOT
        pairs = [
            measure_pair(sources, [*loads.values()], options.seconds, (-1) ** pair) for pair in range(options.pairs)
        ]
        for title, results in zip(loads, zip(*pairs, strict=True), strict=True):
            costs_us, percents = zip(*results, strict=True)
            result = judged(sorted(percents), loads[title].goal_percent)
            print(f"{title:36} {statistics.median(costs_us):6.1f} µs {result}")
        if not options.load:
            time_full_table(Path(scratch, "table"))


def judged(percents: list[float], goal: float) -> str:
    """Format the median of the sorted results, its confidence interval of about 95 %, and the verdict."""
    skipped = max(0, int(len(percents) / 2 - len(percents) ** 0.5))
    low, high = percents[skipped], percents[-1 - skipped]
    verdict = "met" if high <= goal else "MISSED" if low > goal else "undecided"
    return f"{statistics.median(percents):+5.1f} % ({low:+.1f} to {high:+.1f})  goal {goal:g} %: {verdict}"


def measure_pair(sources: tuple[Path, Path], loads: list, seconds: float, order: int) -> list[tuple[float, float]]:
    """Return the result of each load. With `order` -1, this checkout's node starts first."""
    with tempfile.TemporaryDirectory(prefix="logctl-bench-") as scratch, ExitStack() as running:
        sides = []
        for number, source in enumerate(sources[::order]):
            node = node_of(source, Path(scratch, str(number)), FLUSH["logctl"]["every append"])
            running.callback(node.stop)
            node.start()
            cycles = running.enter_context(closing(Cycles(node.port)))
            client = cycles.producer
            topics = [CreatableTopic(name, 8, 1) for name in ("written", "read")]
            client.ask(CreateTopicsRequest(topics=topics, timeout_ms=10_000), 7)
            for topic in topics:
                [response] = client.ask(produce(topic.name, 8), VERSION).responses
                assert not any(partition.error_code for partition in response.partition_responses), response
            sides.append((node, cycles))
        return [measure_load(sides[::order], load, seconds) for load in loads]


def measure_load(sides: list, load: Repeated | Cycle, seconds: float) -> tuple[float, float]:
    """Return the commit's CPU time per request in µs, and the percent that this checkout needs more."""
    turns_s: tuple[list[float], ...] = [], []
    end_s = time.monotonic() + seconds
    while time.monotonic() < end_s:
        for (node, side), used_s in zip(sides, turns_s, strict=True):
            began_s = cpu_s(node)
            requests = load.take_turn(side)
            used_s.append((cpu_s(node) - began_s) / requests)
    ratio = statistics.median(new / old for old, new in zip(*turns_s, strict=True))
    return statistics.median(turns_s[0]) * 1e6, 100 * (ratio - 1)


def time_full_table(folder: Path) -> None:
    folder.mkdir()
    room = InMemoryBroker(folder)
    peers = [Peer(number, "127.0.0.1", 1) for number in range(CLIENTS_MAX)]
    for peer in peers:
        room.broker.clients.attach(peer, f"client-{peer.connection_id}", room.now_ms)
    sweeps_s = 0.0
    for _ in range(60):
        room.now_ms += 1000
        for peer in peers:
            peer.client.produced["written"].pending += 1000
            peer.client.fetched["read"].pending += 1000
        began_s = time.process_time()
        room.broker.clients.sweep(room.now_ms)
        sweeps_s += time.process_time() - began_s
    began_s = time.process_time()
    room.broker.handle(room.request(DescribeClientsRequest(), 0), room.now_ms)
    print(f"listing {CLIENTS_MAX:,} active clients: {(time.process_time() - began_s) * 1000:.0f} ms")
    print(f"sampling them: {sweeps_s / 60:.2%} of a core")


if __name__ == "__main__":
    main()
