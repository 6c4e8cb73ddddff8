"""Time, CPU time and peak memory of `logctl record copy`, beside a transactional loop on confluent-kafka.

    record_copy.py --megabytes 1000 --rounds 3

Both sides copy a topic of six partitions within one node: to six partitions, and by key to four. Each record has a
key, a header and a random value. The figures include the start of the process, and logctl's preview.
"""

from __future__ import annotations

import argparse
import os
import random
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from contextlib import suppress
from importlib.metadata import version
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.brokers import broker  # noqa: E402
from bench.process import children_cpu_s, peak_rss_mib  # noqa: E402
from bench.table import Goal, Samples, in_turn, render  # noqa: E402
from confluent_kafka import Producer  # noqa: E402
from confluent_kafka.admin import AdminClient, NewTopic  # noqa: E402

PEER = "confluent-kafka"
LOGCTL = [sys.executable, "-m", "logctl"]
LOADS = {"same partitions": 6, "by key": 4}
LIMITS = {"s": 1.0, "CPU s": 0, "MiB": 150}
GOALS = [
    Goal(f"{load}: {unit}", f"{load}: {unit}", limit, at_most=True, ratio=unit != "MiB")
    for load in LOADS
    for unit, limit in LIMITS.items()
]


def fill(address: str, count: int, size_bytes: int) -> None:
    producer, chance = Producer({"bootstrap.servers": address}), random.Random(1)
    for number in range(count):
        key, headers = b"customer-%d" % (number % 10_000), [("trace", b"%016x" % number)]
        producer.produce("source", chance.randbytes(size_bytes), key, headers=headers)
        if number % 20_000 == 0:
            producer.flush()
    producer.flush()


def measured(command: list[str]) -> tuple[float, float, float]:
    """Run the command, and return its figures in the order of LIMITS."""
    began_s, before_s, peak_mib = time.monotonic(), children_cpu_s(), 0.0
    with subprocess.Popen(command) as process:
        while process.poll() is None:
            with suppress(OSError, StopIteration):  # the process has just ended
                peak_mib = peak_rss_mib(process.pid)
            time.sleep(0.01)
    assert process.returncode == 0
    return time.monotonic() - began_s, children_cpu_s() - before_s, peak_mib


def measure(address: str, count: int, size_bytes: int, rounds: int) -> Samples:
    admin = AdminClient({"bootstrap.servers": address})
    admin.create_topics([NewTopic("source", 6, 1)])["source"].result()
    fill(address, count, size_bytes)
    warm_up = ["record", "copy", "source", "warm-up", "--create", "-n", "1", "-b", address]
    subprocess.run([*LOGCTL, *warm_up], check=True)  # creates the coordinators' topics
    samples: Samples = defaultdict(lambda: defaultdict(list))
    for number in range(rounds):
        for load, partitions in LOADS.items():
            for side in in_turn(("logctl", PEER), number):
                target = f"{side}-{partitions}-{number}"
                admin.create_topics([NewTopic(target, partitions, 1)])[target].result()
                command = [*LOGCTL, "record", "copy", "source", target, "-y", "-b", address]
                if side == PEER:
                    command = [sys.executable, str(HERE / "record_copy_peer.py"), address, "source", target, str(count)]
                for unit, figure in zip(LIMITS, measured(command), strict=True):
                    samples[f"{load}: {unit}"][side].append(figure)
                if not number:
                    words = ["record", "consume", target, "--count", "--isolation", "read_committed", "-b", address]
                    assert int(subprocess.check_output([*LOGCTL, *words])) == count
                admin.delete_topics([target])[target].result()
    return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--megabytes", type=int, default=1000)
    parser.add_argument("--size", type=int, default=1000, help="bytes of a value")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    count = options.megabytes * 1_000_000 // options.size
    with tempfile.TemporaryDirectory(prefix="logctl-bench-") as name:
        os.environ["XDG_STATE_HOME"] = name
        node = broker("logctl", Path(name) / "node", "os")
        try:
            node.start()
            samples = measure(node.address, count, options.size, options.rounds)
        finally:
            node.stop()
    print(f"{count:,} records of {options.size:,} bytes, {options.rounds} rounds, {PEER} {version(PEER)}\n")
    print(render(samples, GOALS, PEER, PEER))


if __name__ == "__main__":
    main()
