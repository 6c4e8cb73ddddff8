"""What a scrape costs a node with 5,000 partitions, and what its counters cost a request.

    .venv/bin/python tests/bench/scrape.py [--rounds 5] [--partitions 5000] [--topics 50]

CPU is what the kernel counts for the node's process, with gzip as Prometheus asks for. The delay is the longest round
trip of a client that sends ApiVersions without a pause during a scrape. The first scrape after a start reads the sizes
of all logs from the disk, and is shown apart. Produce requests of 100 bytes go one at a time to a node with an endpoint
and to a node without, in alternating order.
"""

from __future__ import annotations

import argparse
import socket
import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from support.clusters.node import Node, running_node  # noqa: E402
from support.fakes.in_memory_broker import batch  # noqa: E402
from support.fakes.live_server import Client  # noqa: E402
from support.ports import free_port  # noqa: E402
from support.waiting import wait_until  # noqa: E402

from logctl.wire.messages.api_versions import ApiVersionsRequest  # noqa: E402
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest  # noqa: E402
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData  # noqa: E402

INTERVAL_S = 15
CPU_GOAL_PERCENT, DELAY_GOAL_MS = 1.0, 20.0
REQUESTS, IN_A_TURN = 2000, 100


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--partitions", type=int, default=5000)
    parser.add_argument("--topics", type=int, default=50)
    options = parser.parse_args()
    port, quick = free_port(), {"log.flush.policy": "os"}
    with tempfile.TemporaryDirectory(prefix="logctl-scrape-") as scratch, ExitStack() as stack:
        node = stack.enter_context(running_node(Path(scratch, "on"), quick | {"metrics.listener": f"127.0.0.1:{port}"}))
        plain = stack.enter_context(running_node(Path(scratch, "off"), quick))
        for one in (node, plain):
            create(one, ["hot"], 1)
        costs = [request_us(plain, node) for _ in range(options.rounds)]
        create(node, [f"topic-{number}" for number in range(options.topics)], options.partitions // options.topics)
        first_ms = delay_ms(node, port)
        delays = [delay_ms(node, port) for _ in range(options.rounds)]
        percents = [scrape_cpu_s(node, port) / INTERVAL_S * 100 for _ in range(options.rounds)]
    row(f"a scrape every {INTERVAL_S} s: percent of a core", percents, CPU_GOAL_PERCENT)
    row("longest request during a scrape: ms", delays, DELAY_GOAL_MS)
    row("... during the first scrape: ms", [first_ms], DELAY_GOAL_MS)
    row("CPU of a produce request without metrics: us", [off for off, _ in costs])
    row("... more with metrics: us", [on - off for off, on in costs])
    return 0


def row(title: str, values: list[float], goal: float | None = None) -> None:
    median = statistics.median(values)
    verdict = "" if goal is None else f"  goal {goal:g}: {'met' if median <= goal else 'MISSED'}"
    print(f"{title:48} {median:7.2f} ({min(values):.2f} to {max(values):.2f}){verdict}")


def cpu_s(node: Node) -> float:
    """With threads that have ended, and finer than the ticks in /proc: the CPU clock of the process."""
    return time.clock_gettime(~node.pid << 3 | 2)


def create(node: Node, names: list[str], partitions: int) -> None:
    with closing(Client(node.port)) as client:
        client.sock.settimeout(120)
        topics = [CreatableTopic(name, partitions, 1) for name in names]
        created = client.ask(CreateTopicsRequest(topics=topics, timeout_ms=120_000), 7).topics
        assert not any(topic.error_code for topic in created), created

    def is_idle() -> bool:
        before_s = cpu_s(node)
        time.sleep(0.2)
        return cpu_s(node) - before_s < 0.002

    wait_until(is_idle, "the folders of the logs", 300)


def request_us(*nodes: Node) -> list[float]:
    """The nodes take turns, so that other work on the machine slows both alike."""
    data = [TopicProduceData("hot", partition_data=[PartitionProduceData(0, batch(bytes(100)))])]
    with ExitStack() as stack:
        clients = [stack.enter_context(closing(Client(node.port))) for node in nodes]
        frame = clients[0].frame(ProduceRequest(acks=1, timeout_ms=1000, topic_data=data), 9)
        before_s = [cpu_s(node) for node in nodes]
        for client in clients * (REQUESTS // IN_A_TURN):
            for _ in range(IN_A_TURN):
                client.sock.sendall(frame)
                assert client.sock.recv(4096)
        return [(cpu_s(node) - begun_s) / REQUESTS * 1e6 for node, begun_s in zip(nodes, before_s, strict=True)]


def scrape(port: int) -> None:
    with socket.create_connection(("127.0.0.1", port)) as connection, connection.makefile("rb") as reader:
        connection.sendall(b"GET /metrics HTTP/1.1\r\nAccept-Encoding: gzip\r\n\r\n")
        assert reader.read().startswith(b"HTTP/1.1 200")


def scrape_cpu_s(node: Node, port: int) -> float:
    before_s = cpu_s(node)
    scrape(port)
    return cpu_s(node) - before_s


def delay_ms(node: Node, port: int) -> float:
    with closing(Client(node.port)) as client, ThreadPoolExecutor(1) as pool:
        client.ask(ApiVersionsRequest(), 0)
        frame, longest_s = client.frame(ApiVersionsRequest(), 0), 0.0
        scraping = pool.submit(scrape, port)
        while not scraping.done():
            begun_s = time.perf_counter()
            client.sock.sendall(frame)
            assert client.sock.recv(4096)
            longest_s = max(longest_s, time.perf_counter() - begun_s)
        scraping.result()
    return longest_s * 1000


if __name__ == "__main__":
    sys.exit(main())
