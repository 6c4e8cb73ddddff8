"""A sort of many topics by their records, in the dashboard in a pseudo-terminal of 140x40.

    python tests/bench/dash_sort.py [--topics 3000] [--rounds 5] [--idle 60] [--against PATH/TO/logctl]

One node has topics of three partitions. Every topic has records. The last topic has the most records but the fewest
bytes, so only a complete sort by RECORDS brings it onto the screen. Each round starts a dashboard and sorts. During the
sort and for five more seconds, which include the second read, keys are timed until the cursor is on another line.

The idle cost is the node's CPU time and the dashboard's, in the usual order and then sorted. `--against` measures
another logctl in the usual order too, and `--idle 0` leaves the idle cost out. The machine should be quiet.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
import time
from pathlib import Path
from typing import Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import process
from bench.dash import KEYS_TITLE, LOGCTL, PATIENCE_S, Terminal, create_topics, keys_text
from bench.load import quantile
from bench.table import verdict
from confluent_kafka import Producer
from support.clusters.node import Node, running_node
from support.ordinary_site.running import exit_on_signals

LARGEST: Final = "z-largest"
SORT: Final = b">" * 6
"""RECORDS is the sixth column."""
DOWN, UP = b"\x1b[B", b"\x1b[A"
AFTER_S: Final = 5.0


class SortedTerminal(Terminal):
    """Notes when the topic with the most records first appears."""

    def __init__(self, program: str, bootstrap: str) -> None:
        super().__init__([program, "dash", "-b", bootstrap, "topics"], columns=140)
        self.complete_s = 0.0
        self._text = b""

    def read(self, timeout_s: float) -> bytes:
        text = super().read(timeout_s)
        self._text = self._text[-20:] + text
        if not self.complete_s and LARGEST.encode() in self._text:
            self.complete_s = time.monotonic()
        return text


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--topics", type=int, default=3000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--idle", type=float, default=60, metavar="SECONDS")
    parser.add_argument("--against", metavar="PROGRAM")
    options = parser.parse_args()
    exit_on_signals()
    sys.stdout.reconfigure(line_buffering=True)
    with tempfile.TemporaryDirectory(prefix="logctl-sort-") as folder, running_node(Path(folder)) as node:
        os.environ.update(XDG_STATE_HOME=f"{folder}/state", XDG_CONFIG_HOME=f"{folder}/config")
        fill(node.address, options.topics)
        rounds = [measure_sort(node.address) for _ in range(options.rounds)]
        keys_ms = sorted(key for _, keys in rounds for key in keys)
        print("sorts, s:", *(f"{sort_s:.2f}" for sort_s, _ in rounds))
        print(f"{len(keys_ms)} keys; {KEYS_TITLE}: {keys_text(keys_ms)}")
        print(verdict("slowest sort: s", max(sort_s for sort_s, _ in rounds), 3))
        print(verdict("keys: p95 ms", quantile(keys_ms, 0.95), 100))
        for program, keys in ((options.against, b""), (LOGCTL, b""), (LOGCTL, SORT)):
            if program and options.idle:
                print_idle_cost(program, node, keys, options.idle)


def fill(bootstrap: str, count: int) -> None:
    names = [*(f"topic-{number:05}" for number in range(count - 1)), LARGEST]
    create_topics(bootstrap, names)
    producer = Producer({"bootstrap.servers": bootstrap})
    producer.list_topics(timeout=60)
    for name in [*names, *[LARGEST] * 2]:
        producer.produce(name, b"v" * (1 if name == LARGEST else 500), partition=0)
    assert producer.flush(300) == 0


def measure_sort(bootstrap: str) -> tuple[float, list[float]]:
    """Return the seconds of the sort, and the milliseconds of each key."""
    terminal = SortedTerminal(LOGCTL, bootstrap)
    try:
        terminal.until(b"topic-00000")
        terminal.rest(5.0)
        terminal.press(SORT[:-1])
        terminal.until("ON-DISK↓".encode())
        terminal.rest(1.0)
        assert not terminal.complete_s
        began_s, keys_ms = time.monotonic(), []
        terminal.press(b">")
        keys_ms.append(terminal.until("RECORDS↓".encode()))
        terminal.rest(0.02)
        first_line = terminal.bar_line
        while not terminal.complete_s or time.monotonic() < terminal.complete_s + AFTER_S:
            line, pressed_s = terminal.bar_line, time.monotonic()
            terminal.press(DOWN if line <= first_line else UP)
            while terminal.bar_line == line and terminal.complete_s < pressed_s:  # the new order moves the cursor too
                terminal.read(1.0)
                assert time.monotonic() - began_s < PATIENCE_S, "the sort does not end, or the cursor does not move"
            keys_ms.append((time.monotonic() - pressed_s) * 1000)
            terminal.rest(0.1)
        return terminal.complete_s - began_s, keys_ms
    finally:
        terminal.end()


def print_idle_cost(program: str, node: Node, keys: bytes, seconds: float) -> None:
    terminal = SortedTerminal(program, node.address)
    try:
        terminal.until(b"topic-00000")
        terminal.rest(5.0)
        terminal.press(keys)
        terminal.rest(15.0)
        node_s, own_s = process.cpu_s(node.pid), terminal.cpu_s()
        terminal.rest(seconds)
        node_s, own_s = process.cpu_s(node.pid) - node_s, terminal.cpu_s() - own_s
        order = "sorted" if keys else "usual order"
        print(f"idle, {order}, {program}: node {node_s / seconds:.3f} cores, dashboard {own_s / seconds:.3f} cores")
    finally:
        terminal.end()


if __name__ == "__main__":
    main()
