"""Share groups on one node: logctl beside Apache Kafka, with the same clients, in one run.

    .venv/bin/python tests/bench/share.py [--records 500000] [--rounds 5] [--warm-up 20] [--members 8]

Java's share consumers, with default settings, read one partition of records of 1 KiB. Each run has a new group, and
ends when every offset was delivered. Its clock starts when every member has had its first records. Neither broker
flushes. After a warm-up the brokers take turns, and medians are shown. The peak memory is that of a restarted broker,
after a backlog of a tenth of the records and then after the whole backlog.
"""

from __future__ import annotations

import argparse
import itertools
import os
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench import process  # noqa: E402
from bench.brokers import BROKERS, PEER_VERSION, Broker, broker  # noqa: E402
from bench.table import Goal, Samples, in_turn, render  # noqa: E402
from support.clusters.apache import classpath  # noqa: E402
from support.clusters.share_settings import ONE_STATE_REPLICA, QUICK_SHARES  # noqa: E402
from support.fixtures.cli import run_in_process  # noqa: E402
from support.java import compile_java  # noqa: E402

from logctl.local import apache  # noqa: E402

SETTINGS = QUICK_SHARES | ONE_STATE_REPLICA
HEARTBEAT = "share.heartbeat.interval.ms=1000"
"""Members join quickly, and their heartbeats cost little."""
RATE, CPU, CLIENT_CPU = "records/s", "broker CPU µs/record", "client CPU µs/record"
AGAIN, OTHERS = "records delivered again", "other processes: % of the machine"
MEMORY = {"tenth": "peak memory, a tenth of the backlog: MiB", "whole": "peak memory, the whole backlog: MiB"}
GOALS = [
    Goal(RATE, RATE, 1.0, at_most=False),
    Goal(CPU, CPU, 1.0, at_most=True),
    *(Goal(quantity, quantity, 0, at_most=True) for quantity in (CLIENT_CPU, AGAIN, *MEMORY.values(), OTHERS)),
]
_groups = itertools.count(1)


class Load(NamedTuple):
    """The JVM of the clients, the number of members, and the records of each topic."""

    java: subprocess.Popen[str]
    members: int
    backlogs: dict[str, int]

    def ask(self, *words: object) -> list[float]:
        self.java.stdin.write(" ".join(map(str, words)) + "\n")
        answer = self.java.stdout.readline()
        if not answer or answer.startswith("failed"):
            raise SystemExit(f"{words[0]} {answer or 'failed: the clients have ended'}")
        return [float(word) for word in answer.split()]

    def fill(self, node: Broker) -> None:
        for topic, records in self.backlogs.items():
            logctl(node, "topic", "create", topic, "--partitions", "1")
            self.ask("fill", node.address, topic, records)

    def run(self, node: Broker, topic: str) -> dict[str, float]:
        """Returns the quantities of one group's reading."""
        group = f"workers-{next(_groups)}"
        logctl(node, "config", "set", "--group", group, "share.auto.offset.reset=earliest", HEARTBEAT, "-y")
        os.sync()
        self.ask("join", node.address, topic, self.backlogs[topic], group, self.members)
        before = self._used_s(node)
        seconds, records, again = self.ask("consume")
        broker_s, client_s, machine_s = (now - then for now, then in zip(self._used_s(node), before, strict=True))
        self.ask("leave")
        if not records:
            raise SystemExit(f"the members took all records of topic {topic} while they joined: raise --records")
        return {
            RATE: records / seconds,
            CPU: broker_s / records * 1e6,
            CLIENT_CPU: client_s / records * 1e6,
            AGAIN: again,
            OTHERS: 100 * max(0.0, machine_s - broker_s - client_s) / seconds / (os.cpu_count() or 1),
        }

    def _used_s(self, node: Broker) -> tuple[float, float, float]:
        return process.cpu_s(node.pid), process.cpu_s(self.java.pid), process.machine_busy_s()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--records", type=int, default=500_000, help="of the whole backlog")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--warm-up", type=float, default=20.0, help="seconds of reading on each broker")
    parser.add_argument("--members", type=int, default=8)
    parser.add_argument("--fetch-bytes", type=int, default=50 << 20, help="fetch.max.bytes; the default is Java's")
    parser.add_argument("--brokers", default=",".join(BROKERS), type=lambda text: text.split(","))
    options = parser.parse_args()
    jars = os.pathsep.join([classpath(), str(compile_java([HERE / "Shares.java"]))])
    command = [str(apache.java()), "-Xmx1g", "-XX:+UseParallelGC", f"-Dfetch.bytes={options.fetch_bytes}"]
    command += ["-cp", jars, "Shares"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
    with ExitStack() as running:
        scratch = Path(running.enter_context(tempfile.TemporaryDirectory(prefix="logctl-bench-")))
        os.environ["XDG_STATE_HOME"] = str(scratch / "state")  # the journal of the commands
        java = running.enter_context(subprocess.Popen(command, text=True, bufsize=1, **pipes))
        running.callback(java.kill)
        nodes = {name: broker(name, scratch / name, "os") for name in options.brokers}
        for node in nodes.values():
            node.settings.update(SETTINGS)
            running.callback(node.stop)
        load = Load(java, options.members, {"tenth": options.records // 10, "whole": options.records})
        samples = measure(load, nodes, options)
    print(render(samples, GOALS))
    print(
        f"Apache Kafka {PEER_VERSION} (heap 1 GiB, G1), {options.members} Java share consumers, {options.rounds} "
        f"rounds of {options.records:,} records, {os.cpu_count()} cores, {time.strftime('%Y-%m-%d')}"
    )


def measure(load: Load, nodes: dict[str, Broker], options: argparse.Namespace) -> Samples:
    samples: Samples = defaultdict(lambda: defaultdict(list))
    for name, node in nodes.items():
        say(f"filling {name}")
        node.start()
        load.fill(node)
        node.stop()
        node.start()
        say(f"memory and warm-up of {name}")
        began = time.monotonic()
        for topic, quantity in MEMORY.items():
            load.run(node, topic)
            samples[quantity][name].append(process.peak_rss_mib(node.pid))
        while time.monotonic() - began < options.warm_up:
            load.run(node, "whole")
    for number in range(options.rounds):
        for name in in_turn(nodes, number):
            quantities = load.run(nodes[name], "whole")
            say(f"{name} ({number + 1}/{options.rounds}): {quantities[RATE]:,.0f} {RATE}")
            for quantity, value in quantities.items():
                samples[quantity][name].append(value)
    return samples


def logctl(node: Broker, *words: str) -> None:
    done = run_in_process(*words, bootstrap=node.address)
    if done.code:
        raise SystemExit(done.err)


def say(what: str) -> None:
    print(what, file=sys.stderr, flush=True)


if __name__ == "__main__":
    main()
