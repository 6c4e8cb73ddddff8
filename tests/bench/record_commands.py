"""CPU time per record of `logctl record produce` and `record consume`, beside confluent-kafka in Python.

    record_commands.py --rounds 5 --records 200000

Both sides read the same file of KEY:VALUE lines into a new topic of one logctl node, and write the same topic to a
file; record_peer.py is the other side. Values have 200 bytes on average. A figure is the user and system time of the
client's process with all its threads, less that of the same command for a single record. The outputs are compared with
the input.
"""

from __future__ import annotations

import argparse
import random
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterable, Sequence
from importlib.metadata import version
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.brokers import broker  # noqa: E402
from bench.process import children_cpu_s  # noqa: E402
from bench.table import Goal, Samples, render  # noqa: E402
from confluent_kafka.admin import AdminClient, NewTopic  # noqa: E402

PEER = "confluent-kafka"
PARTITIONS = 6
LOADS = {
    "produce, 100 distinct keys": ("produce", "few"),
    "produce, all keys distinct": ("produce", "distinct"),
    "consume, values": ("values", "distinct"),
    "consume, keys and values": ("pairs", "distinct"),
}
START_UPS = {"produce": "produce", "consume": "values"}
GOALS = [Goal(f"{load}: CPU µs/record", load, 2.0, at_most=True) for load in LOADS]
GOALS += [Goal(f"{title}, start-up (subtracted above): CPU s", title, 0, at_most=True) for title in START_UPS]


def write_input(path: Path, keys: Iterable[int]) -> None:
    chance = random.Random(1)
    values = [chance.randbytes(chance.randint(90, 110)).hex().encode() for _ in range(1009)]
    with path.open("wb") as file:
        file.writelines(b"customer-%d:%b\n" % (key, chance.choice(values)) for key in keys)


def write_inputs(directory: Path, count: int) -> None:
    write_input(directory / "one", [0])
    write_input(directory / "few", (number % 100 for number in range(count)))
    write_input(directory / "distinct", range(count))


class Bench:
    """`directory` holds the inputs `one`, `few` and `distinct`. `program` starts logctl."""

    def __init__(self, address: str, directory: Path, count: int, program: Sequence[str]) -> None:
        self.address, self.directory, self.program = address, directory, program
        self.counts = {"one": 1, "few": count, "distinct": count}
        self.admin = AdminClient({"bootstrap.servers": address})
        self.checked: set[tuple[str, str, str]] = set()

    def command(self, side: str, job: str, topic: str, source: str) -> list[str]:
        path = str(self.directory / source)
        if side == PEER:
            last = path if job == "produce" else str(self.counts[source])
            return [sys.executable, str(HERE / "record_peer.py"), job, self.address, topic, last]
        words = {
            "produce": ["produce", topic, path, "--key-separator", ":"],
            "values": ["consume", topic],
            "pairs": ["consume", topic, "--format", r"%k:%s\n"],
        }
        return [*self.program, "record", *words[job], "--bootstrap-server", self.address]

    def cpu_s(self, side: str, job: str, source: str) -> float:
        """Each side writes a topic of its own, and both read the peer's."""
        topic = f"{side if job == 'produce' else PEER}-{source}"
        if job == "produce":
            if topic in self.admin.list_topics(timeout=30).topics:
                self.admin.delete_topics([topic])[topic].result()
            self.admin.create_topics([NewTopic(topic, PARTITIONS, 1)])[topic].result()
        with (self.directory / "output").open("wb") as output:
            before_s = children_cpu_s()
            done = subprocess.run(
                self.command(side, job, topic, source), stdout=output, stderr=subprocess.PIPE, check=False
            )
            used_s = children_cpu_s() - before_s
        assert done.returncode == 0, done.stderr.decode()
        if job != "produce" and (side, job, source) not in self.checked:
            self.checked.add((side, job, source))
            self.check_output(job, source)
        return used_s

    def check_output(self, job: str, source: str) -> None:
        lines = (self.directory / source).read_bytes().splitlines()
        expected = lines if job == "pairs" else [line.partition(b":")[2] for line in lines]
        assert sorted((self.directory / "output").read_bytes().splitlines()) == sorted(expected)

    def measure(self, rounds: int) -> Samples:
        samples: Samples = defaultdict(lambda: defaultdict(list))
        for number in range(rounds):
            sides = ("logctl", PEER) if number % 2 else (PEER, "logctl")
            for title, job in START_UPS.items():
                for side in sides:
                    samples[title][side].append(self.cpu_s(side, job, "one"))
            for load, (job, source) in LOADS.items():
                for side in sides:
                    start_up_s = samples[load.partition(",")[0]][side][-1]
                    samples[load][side].append((self.cpu_s(side, job, source) - start_up_s) / self.counts[source] * 1e6)
        return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--records", type=int, default=200_000)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="logctl-bench-") as name:
        directory = Path(name)
        write_inputs(directory, options.records)
        node = broker("logctl", directory / "node", "os")
        try:
            node.start()
            samples = Bench(node.address, directory, options.records, node.program).measure(options.rounds)
        finally:
            node.stop()
    print(f"{options.records:,} records, {PARTITIONS} partitions, {options.rounds} rounds, {PEER} {version(PEER)}\n")
    print(render(samples, GOALS, PEER, PEER))


if __name__ == "__main__":
    main()
