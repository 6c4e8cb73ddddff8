"""One node with 50,000 partitions, beside one with 5,000: starts, memory and idle CPU.

    .venv/bin/python tests/bench/large_node.py [--rounds 5] [--partitions 50000] [--only crash] [--json FILE]

Each node is built once, with topics of 5,000 partitions: first empty, then with a record of an idempotent producer in
each. A round starts both nodes after an orderly stop and after kill -9; their order alternates. A start lasts until a
Metadata response shows a leader for every partition. `linear` is the time per partition of the large node over that of
the small one. While the records are written, a second connection sends one ApiVersions request after the other; the
longest of these is noted for each topic.

`--only crash` builds just the large node, and measures only that delay and the starts with a record in each partition.

Idle CPU is measured once in each state, with retention checks, checkpoints and the cleaner 60 times as frequent as by
default: five seconds hold the work of five minutes, and the share of a core is divided by 60.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Final

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench import process  # noqa: E402
from bench.brokers import OurNode  # noqa: E402
from bench.scale import begin, create, kill, say  # noqa: E402
from bench.table import Goal, Samples, render  # noqa: E402
from bench.wire import Conversation  # noqa: E402
from support.ports import free_port  # noqa: E402

from logctl.wire.messages.api_versions import ApiVersionsRequest  # noqa: E402
from logctl.wire.messages.metadata import MetadataRequest  # noqa: E402
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData  # noqa: E402
from logctl.wire.records import NewRecord, build_batch  # noqa: E402

OF_A_TOPIC: Final = 5000
FASTER: Final = 60
INTERVALS_MS: Final = {
    "log.retention.check.interval.ms": 300_000,
    "log.flush.offset.checkpoint.interval.ms": 60_000,
    "log.cleaner.backoff.ms": 15_000,
}
IDLE_S: Final = max(INTERVALS_MS.values()) / FASTER / 1000
LIMITS: Final = {"small s": 0, "large s": 0, "linear": 1.0, "MiB": 300, "idle percent of a core": 1.0}
COMMANDS: Final = ("topic list", "cluster health")
HELD_UP: Final = "the first produce request to 5,000 partitions holds others up: ms"
AFTER_KILL: Final = "start after kill -9, over an orderly start"

GOALS = [
    Goal(name := f"{content}, {stop}: {quantity}", name, limit, at_most=True, ratio=False)
    for content in ("empty", "a record in each")
    for stop in ("orderly stop", "kill -9")
    for quantity, limit in LIMITS.items()
] + [Goal(name := f"{command}: s", name, 0, at_most=True, ratio=False) for command in COMMANDS]
GOALS += [
    Goal(name, name, limit, at_most=True, ratio=False)
    for name, limit in ((HELD_UP, 50), (f"empty: {AFTER_KILL}", 1.5), (f"a record in each: {AFTER_KILL}", 1.5))
]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--partitions", type=int, default=50_000, help="of the large node; a multiple of 5,000")
    parser.add_argument("--only", choices=["crash"], help="the first produce request, and the start after kill -9")
    parser.add_argument("--json", help="write every sample to this file")
    parser.add_argument("--directory", help="where the nodes keep their data (default: the temporary directory)")
    options = parser.parse_args()
    samples: Samples = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory(prefix="logctl-large-", dir=options.directory) as scratch:
        small = FilledNode(Path(scratch) / "small", 1)
        large = FilledNode(Path(scratch) / "large", options.partitions // OF_A_TOPIC)
        try:
            if options.only:
                measure_crash(large, options.rounds, partial(record, samples))
            else:
                measure(small, large, options.rounds, partial(record, samples))
        finally:
            for one in (small, large):
                if one.node.process is not None:
                    kill(one.node)
    print(render(samples, GOALS))
    if options.json:
        Path(options.json).write_text(json.dumps({"samples": samples, "goals": GOALS}, indent=1) + "\n")
    return 0


class FilledNode:
    def __init__(self, folder: Path, topic_count: int) -> None:
        settings = {name: str(interval_ms // FASTER) for name, interval_ms in INTERVALS_MS.items()}
        self.node = OurNode(folder, free_port(), settings)
        self.topics = [f"many-{number}" for number in range(topic_count)]

    def create(self) -> None:
        begin(self.node)
        for topic in self.topics:
            create(self.node, topic, OF_A_TOPIC)
        last = self.node.directory / "data" / f"{self.topics[-1]}-{OF_A_TOPIC - 1}"
        while not last.exists():
            time.sleep(0.1)

    def write_to_each(self, note: Callable[[str, float], None]) -> None:
        """Notes for each topic the longest request of another connection meanwhile."""
        record = NewRecord(None, b"x" * 200, timestamp=int(time.time() * 1000))
        batch = bytes(build_batch([record], producer_id=1, producer_epoch=0, base_sequence=0))
        data = [PartitionProduceData(number, batch) for number in range(OF_A_TOPIC)]
        with (
            Conversation(self.node.address, timeout_s=300.0) as line,
            Conversation(self.node.address, timeout_s=300.0) as other,
            ThreadPoolExecutor(1) as pool,
        ):
            for topic in self.topics:
                topics = [TopicProduceData(topic, partition_data=data)]
                response = pool.submit(line.ask, ProduceRequest(acks=-1, timeout_ms=120_000, topic_data=topics), 7)
                times_ms = [request_ms(other)]
                while not response.done():
                    time.sleep(0.001)
                    times_ms.append(request_ms(other))
                [answer] = response.result().responses
                assert {one.error_code for one in answer.partition_responses} == {0}
                note(HELD_UP, max(times_ms))

    def start_s(self) -> float:
        began = time.monotonic()
        begin(self.node)
        with Conversation(self.node.address) as line:
            topics = line.ask(MetadataRequest(topics=None), 12).topics
        passed_s = time.monotonic() - began
        assert sum(one.leader_id >= 0 for topic in topics for one in topic.partitions) == len(self.topics) * OF_A_TOPIC
        return passed_s

    def idle_percent(self) -> float:
        """After the first retention check, which reads the folder of each log that is not open."""
        time.sleep(IDLE_S + 0.5)
        before = -1.0
        while (used := process.cpu_s(self.node.pid)) - before > 0.04:
            before = used
            time.sleep(0.2)
        time.sleep(IDLE_S)
        return 100 * (process.cpu_s(self.node.pid) - used) / IDLE_S / FASTER

    def command_s(self, command: str) -> float:
        began = time.monotonic()
        words = [sys.executable, "-m", "logctl", *command.split(), "-b", self.node.address]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return time.monotonic() - began


def request_ms(line: Conversation) -> float:
    began = time.monotonic()
    line.ask(ApiVersionsRequest(), 0)
    return 1000 * (time.monotonic() - began)


def record(samples: Samples, quantity: str, value: float) -> None:
    samples[quantity]["logctl"].append(value)
    say(f"    {quantity} {value:.3g}")


def measure_crash(large: FilledNode, rounds: int, note: Callable[[str, float], None]) -> None:
    large.create()
    large.write_to_each(note)
    for _ in range(rounds):
        large.node.stop()
        orderly_s = large.start_s()
        kill(large.node)
        killed_s = large.start_s()
        note("a record in each, orderly stop: large s", orderly_s)
        note("a record in each, kill -9: large s", killed_s)
        note(f"a record in each: {AFTER_KILL}", killed_s / orderly_s)


def measure(small: FilledNode, large: FilledNode, rounds: int, note: Callable[[str, float], None]) -> None:
    def write(node: FilledNode) -> None:
        begin(node.node)
        node.write_to_each(note)

    for content, build in (("empty", FilledNode.create), ("a record in each", write)):
        for one in (small, large):
            build(one)
            if one is large and content != "empty":
                for command in COMMANDS:
                    note(f"{command}: s", one.command_s(command))
            one.node.stop()
        for number in range(rounds):
            times_s = {}
            for one in (small, large)[:: -1 if number % 2 else 1]:
                for stop, end in (("orderly stop", kill), ("kill -9", OurNode.stop)):
                    times_s[one, stop] = one.start_s()
                    if one is large and not number:
                        note(f"{content}, {stop}: idle percent of a core", one.idle_percent())
                    if one is large:
                        note(f"{content}, {stop}: MiB", process.rss_mib(one.node.pid))
                    end(one.node)
            for stop in ("orderly stop", "kill -9"):
                small_s, large_s = times_s[small, stop], times_s[large, stop]
                note(f"{content}, {stop}: small s", small_s)
                note(f"{content}, {stop}: large s", large_s)
                note(f"{content}, {stop}: linear", large_s / len(large.topics) / small_s)
            note(f"{content}: {AFTER_KILL}", times_s[large, "kill -9"] / times_s[large, "orderly stop"])


if __name__ == "__main__":
    sys.exit(main())
