"""The CPU time of `logctl metrics run` for a large cluster whose offsets all move between scrapes.

    python tests/bench/exporter.py [--topics 100] [--partitions 50] [--groups 200] [--rounds 8] [--interval 15]

Each group reads one topic and lags in every partition. Scrapes ask for gzip, as Prometheus does. Health checks are
repeated by time, so a shorter --interval understates the cost.
"""

from __future__ import annotations

import argparse
import gzip
import os
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from itertools import pairwise
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from confluent_kafka import Producer
from support.clients.committed import Committed
from support.clusters.node import running_node
from support.ports import free_port

GOAL_PERCENT = 1.0
SCRAPE_INTERVAL_S = 15


def logctl(*words: object) -> None:
    subprocess.run([sys.executable, "-m", "logctl", *map(str, words)], check=True, capture_output=True)


def advance(address: str, topics: list[str], options: argparse.Namespace, offset: int) -> None:
    """One more record in each partition; the groups of a topic commit `offset` and the following offsets."""
    producer = Producer({"bootstrap.servers": address})
    for topic in topics * (1 if offset else 1 + options.groups // len(topics)):
        for partition in range(options.partitions):
            producer.produce(topic, b"x" * 1000, partition=partition)
    assert producer.flush(300) == 0
    for number in range(options.groups):
        offsets = dict.fromkeys(range(options.partitions), offset + number // len(topics))
        Committed(address, f"group-{number}").put(topics[number % len(topics)], offsets)


def scrape(port: int) -> tuple[str, float]:
    request = urllib.request.Request(f"http://127.0.0.1:{port}/metrics", headers={"Accept-Encoding": "gzip"})
    began_s = time.monotonic()
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        body = response.read()
    return gzip.decompress(body).decode(), time.monotonic() - began_s


def measure(address: str, port: int, topics: list[str], options: argparse.Namespace) -> None:
    cpu_s, times_s = [], []
    for number in range(options.rounds + 3):  # the first two readings import modules, and repeat nothing
        began_s = time.monotonic()
        if number == 0 or not options.idle:
            advance(address, topics, options, number)
        text, time_s = scrape(port)
        assert not re.findall(r"^logctl_exporter_complete.* 0$", text, re.MULTILINE), text[:2000]
        cpu_s.append(float(re.findall(r"^process_cpu_seconds_total (.*)", text, re.MULTILINE)[0]))
        times_s.append(time_s)
        time.sleep(max(0.0, began_s + options.interval - time.monotonic()) if number >= 2 else 0.0)
    costs_ms = [(after - before) * 1000 for before, after in pairwise(cpu_s[2:])]
    percent = statistics.mean(costs_ms) / 10 / SCRAPE_INTERVAL_S
    memory = float(re.findall(r"^process_resident_memory_bytes (.*)", text, re.MULTILINE)[0]) / 2**20
    print(f"{text.count(chr(10)):,} lines, {memory:.0f} MiB, a scrape takes {statistics.median(times_s[3:]):.2f} s")
    print(f"CPU per scrape: median {statistics.median(costs_ms):.0f} ms ({min(costs_ms):.0f} to {max(costs_ms):.0f})")
    print(f"mean {percent:.2f} % of a core, goal {GOAL_PERCENT:g} %: {'met' if percent <= GOAL_PERCENT else 'MISSED'}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name, default in {"topics": 100, "partitions": 50, "groups": 200, "rounds": 8, "interval": 15}.items():
        parser.add_argument(f"--{name}", type=int, default=default)
    parser.add_argument("--idle", action="store_true", help="offsets do not move")
    options = parser.parse_args()
    topics, port = [f"topic-{number}" for number in range(options.topics)], free_port()
    with tempfile.TemporaryDirectory() as folder, running_node(Path(folder)) as node:
        os.environ["XDG_STATE_HOME"] = folder
        logctl("topic", "create", *topics, "--partitions", options.partitions, "-b", node.address, "--timeout", "5m")
        logctl("metrics", "run", "--detach", "--port", port, "-b", node.address)
        signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the exporter and the node are stopped
        try:
            measure(node.address, port, topics, options)
        finally:
            logctl("service", "stop", "metrics")


if __name__ == "__main__":
    main()
