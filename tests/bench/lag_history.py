"""Compares `group history` with what real clients recorded of their own writes and commits, and measures its cost.

    python tests/bench/lag_history.py [--engine apache]

Commits cannot be backdated, so an hour passes in 72 seconds: the groups commit 12 partitions every 0.1 s instead of
every 5 s, and the history has the default 120 steps. The hour has a stall, a burst, a backfill amid live traffic, and a
backfill during a pause. One group shares its offsets partition with a neighbour that commits every record. The offsets
are kept for the first comparison, and compacted for the second. Exits with 1 if a goal is missed.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import tempfile
import time
from bisect import bisect_right
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path
from threading import Event

sys.path.insert(0, str(Path(__file__).parents[1]))

from confluent_kafka import Consumer, Producer, TopicPartition
from support.clusters.local_cluster import several_up
from support.waiting import wait_until

from logctl.wire.offsets_topic import partition_for

TOPIC, PARTITIONS = "orders", 12
GROUPS = ("classic", "consumer", "transactional", "crowded")
HOUR_S, COMMIT_S, STEP = 72, 0.1, "600ms"
STALL_S, BURST_S, PAUSE_S, BACKFILLS_S = range(15, 30), range(38, 43), range(54, 62), (48, 58)
GOAL_S, GOAL_MB = 2.0, 20.0
SETTINGS = {"group.initial.rebalance.delay.ms": "0", "log.cleaner.backoff.ms": "1000"}
COUNTING_LOGCTL = """
import os, runpy, socket
def counting(receive):
    def counted(*arguments):
        result = receive(*arguments)
        os.write(2, b"received %d\\n" % (result if isinstance(result, int) else len(result)))
        return result
    return counted
socket.socket.recv, socket.socket.recv_into = counting(socket.socket.recv), counting(socket.socket.recv_into)
runpy.run_module("logctl", run_name="__main__")
"""


class Applications:
    """The clients, and their journals of (time, sum of offsets), written after each acknowledgement."""

    def __init__(self, bootstrap: str) -> None:
        self.settings = {"bootstrap.servers": bootstrap, "log_level": 2}
        self.began_s, self.stopping = time.time(), Event()
        self.written = [(0.0, 0)]
        self.committed = {group: [(0.0, 0)] for group in GROUPS}
        self.neighbour_commits = 0

    @property
    def second(self) -> int:
        return int(time.time() - self.began_s)

    def write(self) -> None:
        producer, backfills_s = Producer(self.settings), list(BACKFILLS_S)
        while not self.stopping.wait(COMMIT_S / 2):
            each, timestamp = 0 if self.second in PAUSE_S else 5 if self.second in BURST_S else 1, 0
            if backfills_s and self.second >= backfills_s[0]:
                each, timestamp = 100, int((time.time() - 86_400) * 1000)
                del backfills_s[0]
            for number in range(each * PARTITIONS):
                producer.produce(TOPIC, b"x" * 100, partition=number % PARTITIONS, timestamp=timestamp)
            assert producer.flush(30) == 0
            self.written.append((time.time(), self.written[-1][1] + each * PARTITIONS))

    def read(self, group: str) -> None:
        """Read the topic, and commit only the offsets that moved."""
        protocol = "consumer" if group == "consumer" else "classic"
        own = {"group.protocol": protocol, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        consumer, producer = Consumer({**self.settings, "group.id": group, **own}), None
        consumer.subscribe([TOPIC])
        if group == "transactional":
            producer = Producer({**self.settings, "transactional.id": group})
            producer.init_transactions(60)
        positions: dict[int, int] = {}
        while not self.stopping.wait(COMMIT_S):
            records = [] if self.second in STALL_S else consumer.consume(120, 0)
            moved = {r.partition() or 0: (r.offset() or 0) + 1 for r in records if not r.error()}
            if moved and not positions:
                moved = dict.fromkeys(range(PARTITIONS), 0) | moved
            offsets = [TopicPartition(TOPIC, number, offset) for number, offset in moved.items()]
            if producer is not None and (positions or moved):
                producer.begin_transaction()
                aborted = [TopicPartition(TOPIC, 0, 0)]
                producer.send_offsets_to_transaction(offsets or aborted, consumer.consumer_group_metadata())
                (producer.commit_transaction if moved else producer.abort_transaction)(30)
            elif moved:
                consumer.commit(offsets=offsets, asynchronous=False)
            positions |= moved
            self.committed[group].append((time.time(), sum(positions.values())))
        consumer.close()

    def crowd(self) -> None:
        names = (f"neighbour-that-commits-every-record-{number}" for number in count())
        name = next(name for name in names if partition_for(name, 50) == partition_for("crowded", 50))
        consumer = Consumer({**self.settings, "group.id": name})
        wait_until(lambda: self.committed["crowded"][-1][1], "the coordinator")
        while self.second < HOUR_S and not self.stopping.wait(0.002):
            self.neighbour_commits += 1
            offsets = [TopicPartition(TOPIC, number, self.neighbour_commits, "m" * 100) for number in range(PARTITIONS)]
            consumer.commit(offsets=offsets, asynchronous=False)
        consumer.close()

    def is_right(self, group: str, at_s: float, lag: int) -> bool:
        """Return whether the lag is within one write and one commit of the journals."""
        written, committed = around(self.written, at_s), around(self.committed[group], at_s)
        return written[0] - committed[-1] <= lag <= written[-1] - committed[0]


def around(journal: Sequence[tuple[float, int]], at_s: float) -> list[int]:
    """Return the sums that may have held at a time, while a request was under way, and one sum on each side."""
    index = bisect_right(journal, (at_s, 0))
    return [total for _, total in journal[max(0, index - 2) : index + 2]]


def logctl(bootstrap: str, *words: str) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(
        [sys.executable, "-c", COUNTING_LOGCTL, *words, "-b", bootstrap], capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr[-2000:]
    return done


def measure(bootstrap: str, applications: Applications, group: str, is_compacted: bool) -> bool:
    """Print a line on the group's history, and return whether it meets the goals."""
    began_s, since = time.monotonic(), f"@{int(applications.began_s * 1000)}"
    done = logctl(bootstrap, "group", "history", group, "--since", since, "--step", STEP, "-o", "json")
    elapsed_s, history = time.monotonic() - began_s, json.loads(done.stdout)
    read_mb = sum(int(line.split()[1]) for line in done.stderr.splitlines() if line.startswith("received ")) / 1e6
    known = [point for point in history["points"] if point["lag"] is not None]
    wrong = [point for point in known if not applications.is_right(group, point["time_ms"] / 1000, point["lag"])]
    gaps = Counter(reason for point in history["points"] if point["lag"] is None for reason in point["gaps"])
    events = [event["kind"] for event in history["events"] if event["kind"] not in ("rebalanced", "changed")]
    print(
        f"{group:14} {elapsed_s:4.2f} s {read_mb:5.1f} MB {len(known):4} lags {len(wrong):3} wrong", dict(gaps), events
    )
    for point in wrong:
        print(f"  lag {point['lag']} at {point['time_ms'] / 1000 - applications.began_s:.1f} s")
    if is_compacted:
        is_expected = "offsets-compacted" in gaps and not events
    else:
        is_expected = group == "crowded" or events == ["stalled", "resumed"]
    return is_expected and len(known) > 1 and not wrong and elapsed_s <= GOAL_S and read_mb <= GOAL_MB


def run(bootstrap: str) -> bool:
    logctl(bootstrap, "topic", "create", TOPIC, "--partitions", str(PARTITIONS))
    applications = Applications(bootstrap)
    with ThreadPoolExecutor(len(GROUPS) + 2) as pool:
        clients = [pool.submit(applications.write), pool.submit(applications.crowd)]
        clients += [pool.submit(applications.read, group) for group in GROUPS]
        try:
            wait_until(lambda: applications.neighbour_commits, "the offsets topic")
            logctl(bootstrap, "config", "set", "--topic", "__consumer_offsets", "min.compaction.lag.ms=1h", "-y")
            time.sleep(HOUR_S - applications.second)
            print(f"after the hour, with {applications.neighbour_commits * PARTITIONS:,} records of the neighbour")
            results = [measure(bootstrap, applications, group, False) for group in GROUPS]
            logctl(bootstrap, "config", "unset", "--topic", "__consumer_offsets", "min.compaction.lag.ms", "-y")
            partitions = (f"--partition={partition_for(group, 50)}" for group in GROUPS)
            logctl(bootstrap, "compact", "trigger", "__consumer_offsets", *partitions, "--wait", "--timeout=60s", "-y")
            time.sleep(10)
            print("after a compaction of the offsets")
            results += [measure(bootstrap, applications, group, True) for group in GROUPS]
        finally:
            applications.stopping.set()
            for client in clients:
                client.result()
    return all(results)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--engine", choices=("logctl", "apache"), default="logctl")
    engine = parser.parse_args().engine
    with (
        tempfile.TemporaryDirectory() as folder,
        several_up(Path(folder), SETTINGS, 1, "--engine", engine) as bootstrap,
    ):
        is_met = run(bootstrap)
    print("all goals are met" if is_met else "a goal is missed")
    return int(not is_met)


if __name__ == "__main__":
    sys.exit(main())
