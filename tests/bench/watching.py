"""The traffic and the connections of a dashboard that is left on its overview of an idle cluster.

    .venv/bin/python tests/bench/watching.py [--partitions 3] [--against OTHER/bin/logctl]

Four nodes have 105 topics with three replicas, and 43 stopped groups that lag behind records of 1 KB at 133 positions.
After the dashboard's first minute, the kernel's counters of its sockets (`ss`) are followed for four minutes.
"""

from __future__ import annotations

import argparse
import os
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack, closing
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.dash import LOGCTL, Terminal  # noqa: E402
from confluent_kafka import Consumer, Producer, TopicPartition  # noqa: E402
from confluent_kafka.admin import AdminClient, NewTopic  # noqa: E402
from support.clusters.local_cluster import several_up  # noqa: E402
from tabulate import tabulate  # noqa: E402

TOPICS, GROUPS, POSITIONS = 105, 43, 133
MINUTES = 4


def fill(bootstrap: str, partitions: int) -> None:
    settings = {"bootstrap.servers": bootstrap}
    admin, producer = AdminClient(settings), Producer(settings)
    for created in admin.create_topics([NewTopic(f"topic-{index}", partitions, 3) for index in range(TOPICS)]).values():
        created.result()
    positions = [TopicPartition(f"topic-{index // partitions}", index % partitions, 5) for index in range(POSITIONS)]
    for position in positions * 100:
        producer.produce(position.topic, os.urandom(1000), partition=position.partition)
    assert producer.flush(120) == 0
    for index in range(GROUPS):
        with closing(Consumer(settings | {"group.id": f"group-{index}"})) as consumer:
            consumer.commit(offsets=positions[index::GROUPS], asynchronous=False)


def socket_bytes(pid: int) -> dict[tuple[str, ...], int]:
    """Return the bytes sent and received by each connection of a process, by its local and remote address."""
    lines = subprocess.check_output(["ss", "-tinpHO"], text=True).splitlines()
    return {
        tuple(line.split()[3:5]): sum(map(int, re.findall(r"bytes_(?:sent|received):(\d+)", line)))
        for line in lines
        if f"pid={pid}," in line
    }


def measure(program: str, bootstrap: str) -> tuple[float, int]:
    """Return the megabytes a minute, and the most connections that one broker had at a time."""
    with ExitStack() as stack:
        terminal = Terminal([program, "dash", "-b", bootstrap])
        stack.callback(terminal.end)
        terminal.rest(60)
        before, end_s = socket_bytes(terminal.pid), time.monotonic() + 60 * MINUTES
        after, connections = dict(before), 0
        while time.monotonic() < end_s:
            terminal.rest(2)
            after |= (current := socket_bytes(terminal.pid))
            connections = max(connections, *Counter(broker for _, broker in current).values())
    return (sum(after.values()) - sum(before.values())) / 1e6 / MINUTES, connections


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--partitions", type=int, default=3, help="of each topic; at least 2")
    parser.add_argument("--against", help="another build of logctl to measure")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, several_up(Path(folder), {}, 4) as bootstrap:
        fill(bootstrap, options.partitions)
        rows = [(program, *measure(program, bootstrap)) for program in (LOGCTL, options.against) if program]
    print(tabulate([*rows, ("goal", 1.0, 2)], ["program", "MB a minute", "connections a broker"], floatfmt=".2f"))


if __name__ == "__main__":
    main()
