"""The main benchmark: many Java clients send small keyed batches to many partitions, with default settings.

    .venv/bin/python tests/bench/ordinary.py [--shapes light,wide] [--rounds 3] [--seconds 10] [--rate wide=5000]

Records have 200 to 1,000 bytes. A delay runs from when a record was due until a consumer has it, and includes the
producer's linger of 5 ms. Each broker first runs the shape until its CPU and its delay are level. The brokers then take
turns, and the table shows medians with the range in brackets. If clients and brokers together fill the machine, lower
the rate. `heavy` is `wide` again, to keep the full rate in such a run. `peak` is the load of peak_rate.py, and
`reconnecting` the same with new connections every 2 s. All shapes together take about 30 minutes.
"""

from __future__ import annotations

import argparse
import itertools
import os
import secrets
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench import peak_rate, process  # noqa: E402
from bench.brokers import JVM, UP_OPTIONS, OurNode, apache_node  # noqa: E402
from bench.replicated import ask, say  # noqa: E402
from bench.table import Goal, Samples, in_turn, render  # noqa: E402
from support.generators.certificates import Authority  # noqa: E402
from support.java import compile_java, java_command  # noqa: E402
from support.ports import free_port, free_ports_in_a_row  # noqa: E402

from logctl.local import local_nodes  # noqa: E402


class Shape(NamedTuple):
    """`rate`: records a second to all topics. Producers and groups are counted for each topic."""

    rate: int
    topics: int = 1
    partitions: int = 100
    producers: int = 4
    groups: int = 1
    members: int = 4
    nodes: int = 1
    is_secured: bool = False


SHAPES = {
    "wide": Shape(10_000),
    "light": Shape(500),
    "heavy": Shape(10_000),
    "services": Shape(1500, topics=30, partitions=6, producers=1, groups=2, members=1),
    "peak": Shape(10_000),
    "reconnecting": Shape(10_000),
    "secured": Shape(500, is_secured=True),
    "replicated": Shape(1000, topics=4, partitions=24, producers=1, members=2, nodes=3),
}
SEARCHES = ("peak", "reconnecting")
_ALSO_WITHOUT_FLUSH = ("light", "wide")
ENGINES = UP_OPTIONS | {"os": ("-c", "log.flush.policy=os")}
LIMITS = {
    "light, flush=os: broker cores": 0.7,
    "light: broker cores": 0.8,
    "secured: broker cores": 1,
    "wide: p50 ms": 1,
    "wide: p99 ms": 1,
    "services: p50 ms": 1,
    "replicated: p50 ms": 1,
    "peak: batches/s": 1,
    "reconnecting: batches/s": 1,
}
JVM_WARM_S = 90
"""The least time under load for each node of a new Apache Kafka cluster."""
LEVEL_SHARE = 0.95
SCRAM_LOGIN = "org.apache.kafka.common.security.scram.ScramLoginModule required"

Figures = dict[str, float]


class Cluster(NamedTuple):
    """`properties`: the file with the settings of clients."""

    address: str
    properties: Path
    pids: list[int]

    def measure(self, load: Callable[[], Figures]) -> Figures:
        def used_s() -> tuple[float, float]:
            return sum(map(process.cpu_s, self.pids)), os.cpu_count() * time.monotonic() - process.machine_idle_s()

        before_s, began_s = used_s(), time.monotonic()
        figures = load()
        cores = [(now - then) / (time.monotonic() - began_s) for now, then in zip(used_s(), before_s, strict=True)]
        return figures | {"broker cores": cores[0], "machine cores": cores[1]}


class Applications:
    """The JVM of the clients."""

    def __init__(self, stack: ExitStack) -> None:
        command = java_command("Applications", compile_java([HERE / "Applications.java"]), heap="1g")
        command = [word for word in command if not word.startswith(("-XX:TieredStopAtLevel", "-Xmn"))]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self._jvm = stack.enter_context(subprocess.Popen(command, text=True, **pipes))

    def ask(self, *words: object) -> str:
        print(*words, file=self._jvm.stdin, flush=True)
        return self._jvm.stdout.readline() or sys.exit("the clients have failed")

    def run(self, engine: str, rate: int, seconds: float) -> Figures:
        p50_us, p99_us = map(int, self.ask("run", engine, rate, seconds).split())
        return {"p50 ms": p50_us / 1000, "p99 ms": p99_us / 1000}


def main() -> None:
    options = parse()
    samples: Samples = defaultdict(lambda: defaultdict(list))
    with tempfile.TemporaryDirectory(prefix="logctl-bench-", dir=options.directory) as scratch, ExitStack() as stack:
        os.environ.update(XDG_CONFIG_HOME=scratch, XDG_STATE_HOME=scratch, KAFKA_JVM_PERFORMANCE_OPTS=" ".join(JVM))
        applications = Applications(stack)
        for _, names in itertools.groupby(options.shapes, lambda name: (SHAPES[name].nodes, SHAPES[name].is_secured)):
            run_shapes(list(names), Path(scratch), applications, options, samples)
    print(render(samples, [Goal(name, name, LIMITS.get(name, 0), "batches/s" not in name) for name in samples]))
    rates = ", ".join(f"{name} {SHAPES[name].rate}/s" for name in options.shapes if name not in SEARCHES)
    print(f"\n{os.cpu_count()} cores, {options.rounds} rounds of {options.seconds:g} s; {rates}")


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--shapes", default=list(SHAPES), type=lambda text: text.split(","))
    parser.add_argument("--engines", default=list(ENGINES), type=lambda text: text.split(","))
    parser.add_argument("--rate", action="append", default=[], metavar="SHAPE=RATE")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--directory", help="a folder on the disk to measure")
    options = parser.parse_args()
    for name, rate in (text.split("=") for text in options.rate):
        SHAPES[name] = SHAPES[name]._replace(rate=int(rate))
    return options


def run_shapes(names, scratch: Path, applications: Applications, options, samples: Samples) -> None:
    """Measure shapes that need the same kind of cluster."""
    with ExitStack() as stack:
        clusters: dict[str, Cluster] = {}
        for name in names:
            shape, loads = SHAPES[name], {}
            for engine in (engine for engine in options.engines if engine != "os" or name in _ALSO_WITHOUT_FLUSH):
                least_s = JVM_WARM_S * shape.nodes if engine == "apache" and engine not in clusters else 0
                if engine not in clusters:
                    start = started_secured if shape.is_secured else started
                    clusters[engine] = stack.enter_context(start(engine, shape, scratch / f"{name}-{engine}"))
                warming, loads[engine] = prepare(name, engine, clusters[engine], applications, options.seconds)
                warm(f"{name} on {engine}", partial(clusters[engine].measure, warming), least_s)
            for number in range(options.rounds):
                for engine in in_turn(loads, number):
                    os.sync()  # what one broker has left unflushed must not slow the next
                    note(samples, name, engine, clusters[engine].measure(loads[engine]))
            for engine in loads if name not in SEARCHES else ():
                applications.ask("close", engine)


def prepare(name: str, engine: str, cluster: Cluster, applications: Applications, seconds: float):
    """Create the shape's topics and clients. Returns the load for warming, and the load to measure."""
    shape = SHAPES[name]
    topics = [f"{name}-{number}" for number in range(shape.topics)]
    logctl(
        "topic", "create", *topics, "-p", shape.partitions, "--replication-factor", shape.nodes, "-b", cluster.address
    )
    applications.ask("open", engine, cluster.properties, ",".join(topics), shape.producers, shape.groups, shape.members)
    applications.run(engine, 1000, 1)  # until the partitions are ready and the groups have formed
    if name not in SEARCHES:
        return (partial(applications.run, engine, shape.rate, seconds),) * 2
    applications.ask("close", engine)
    frames, rates = peak_rate.frames_for(topics[0], shape.partitions), [shape.rate]
    is_new = name == "reconnecting"

    def search() -> Figures:
        rates.append(peak_rate.highest_rate(cluster.address, frames, rates[-1], is_new=is_new))
        return {"batches/s": rates[-1]}

    def warming() -> Figures:
        return {"p99 ms": 1000 * peak_rate.p99_s(cluster.address, frames, shape.rate, seconds, is_new=is_new)}

    return warming, search


def warm(title: str, measure: Callable[[], Figures], least_s: float) -> None:
    """Repeat a load for at least this time, and until the broker is level."""
    until_s, runs = time.monotonic() + least_s, []
    while time.monotonic() < until_s or not is_level(runs):
        runs.append(measure())
        say(f"warming {title}: {as_text(runs[-1])}")


def is_level(runs: list[Figures]) -> bool:
    """Return whether the last two runs had neither less CPU nor a shorter median delay than the best earlier run.
    On a full machine the CPU is level at once, while the delay still falls."""
    return len(runs) > 2 and all(
        min(run[quantity] for run in runs[-2:]) >= LEVEL_SHARE * min(run[quantity] for run in runs[:-2])
        for quantity in runs[0].keys() & {"broker cores", "p50 ms"}
    )


def note(samples: Samples, name: str, engine: str, figures: Figures) -> None:
    say(f"{name} on {engine}: {as_text(figures)}")
    for quantity, value in figures.items():
        if engine != "os":
            samples[f"{name}: {quantity}"][engine].append(value)
        if engine != "logctl" and name in _ALSO_WITHOUT_FLUSH:
            samples[f"{name}, flush=os: {quantity}"]["logctl" if engine == "os" else engine].append(value)


def as_text(figures: Figures) -> str:
    return ", ".join(f"{quantity} {value:.2f}" for quantity, value in figures.items())


def logctl(*words: object) -> None:
    ask([sys.executable, "-m", "logctl", *map(str, words)])


@contextmanager
def started(engine: str, shape: Shape, folder: Path) -> Iterator[Cluster]:
    """Run a cluster as `logctl up` starts it."""
    port = free_ports_in_a_row(shape.nodes)
    address, properties = f"127.0.0.1:{port}", folder / "clients.properties"
    try:
        logctl("up", "--detach", "--data", folder, "--port", port, "--nodes", shape.nodes, *ENGINES[engine])
        properties.write_text(f"bootstrap.servers={address}\n")
        yield Cluster(address, properties, [node.pid for node in local_nodes.nodes_in(folder)])
    finally:
        logctl("down", "--data", folder)


@contextmanager
def started_secured(engine: str, shape: Shape, folder: Path) -> Iterator[Cluster]:
    """Run a node whose clients use TLS, log in with SCRAM, and need ACLs. Only the set-up uses the plain listener."""
    folder.mkdir()
    node = apache_node(folder / "node", {}) if engine == "apache" else OurNode(folder / "node", free_port(), {})
    authority, secured_address = Authority(folder), f"localhost:{free_port()}"
    listeners = f"PLAINTEXT://{node.address},SASL_SSL://{secured_address}"
    node.settings |= {
        "listeners": listeners + (f",CONTROLLER://127.0.0.1:{node.controller_port}" if engine == "apache" else ""),
        "advertised.listeners": listeners,
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": str(authority.issue("localhost").pem),
        "sasl.enabled.mechanisms": "SCRAM-SHA-512",
        "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": f"{SCRAM_LOGIN};",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
    }
    password = os.environ["BENCH_PASSWORD"] = secrets.token_hex()
    (properties := folder / "clients.properties").write_text(
        f"bootstrap.servers={secured_address}\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"
        f"ssl.truststore.type=PEM\nssl.truststore.location={authority.trust}\n"
        f'sasl.jaas.config={SCRAM_LOGIN} username="app" password="{password}";\n'
    )
    try:
        node.start()
        logctl("user", "create", "app", "--password", "env:BENCH_PASSWORD", "-b", node.address)
        access = ["--principal", "User:app", "--topic", "secured", "--pattern", "prefixed", "-b", node.address, "-y"]
        logctl("acl", "preset", "producer", *access)
        logctl("acl", "preset", "consumer", "--group", "secured", *access)
        yield Cluster(node.address, properties, [node.pid])
    finally:
        node.stop()


if __name__ == "__main__":
    main()
