"""What short commands cost, and what large clusters do to them: the table of the operator's suite.

    .venv/bin/python tests/bench/admin.py [--rounds 5] [--rows list,short,scripts,large]

Against a local node of ours, each in a process of its own and in alternating order. `list`: `logctl topic list` beside
Apache's kafka-topics (JVM flags as its script gives them), kafka-python, kafkactl and kcat. `short`: help and
completion. `scripts`: ten calls of Apache's scripts, by `logctl apache` and by the class behind the script; each call
starts a JVM, so these have one round. `large`: the clusters of admin_topics.py and admin_lag.py, in one round too.

Each part prints its table when it ends: medians of CPU and wall time, the peak of memory, and the ratios in this one
run. Each goal is printed as met or missed; nothing is asserted. The machine should be quiet.
"""

from __future__ import annotations

import argparse
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.table import in_turn, verdict  # noqa: E402
from tabulate import tabulate  # noqa: E402

BIN = Path(sys.executable).parent
LOGCTL = str(BIN / "logctl")
TOPICS = 20
PARTS = ("list", "short", "scripts", "large")
SCRIPT_FLAGS = (
    "-Xmx256M", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent", "-Djava.awt.headless=true",
)  # fmt: skip


class Used(NamedTuple):
    wall_ms: float
    cpu_ms: float
    peak_mib: float


class Row(NamedTuple):
    """A command, and what it may need: limits of its own (ms, MiB), and ratios of wall time to other rows."""

    name: str
    command: Sequence[str]
    wall_ms: float | None = None
    cpu_ms: float | None = None
    peak_mib: float | None = None
    at_most: Mapping[str, float] = MappingProxyType({})
    cold: bool = False
    """The cache of names is thrown away before each run."""


SCRIPT_CALLS = (
    ("kafka-topics", "TopicCommand", "--list"),
    ("kafka-topics", "TopicCommand", "--describe --topic topic-00"),
    ("kafka-topics", "TopicCommand", "--create --if-not-exists --topic topic-00"),
    ("kafka-consumer-groups", "consumer.group.ConsumerGroupCommand", "--list"),
    ("kafka-consumer-groups", "consumer.group.ConsumerGroupCommand", "--describe --group readers"),
    ("kafka-configs", "ConfigCommand", "--describe --topic topic-00"),
    ("kafka-get-offsets", "GetOffsetShell", "--topic topic-00"),
    ("kafka-broker-api-versions", "BrokerApiVersionsCommand", ""),
    ("kafka-log-dirs", "LogDirsCommand", "--describe"),
    ("kafka-leader-election", "LeaderElectionCommand", "--election-type preferred --all-topic-partitions"),
)
"""Script, class, options."""


def script_rows(bootstrap: str) -> list[Row]:
    """Each call by logctl, and by Apache's class where there is one."""
    found = []
    for script, name, options in SCRIPT_CALLS:
        words = ("--bootstrap-server", bootstrap, *options.split())
        call = f"{script} {options}".strip()
        theirs = apache_class(name)
        goals = {f"{call}: Apache's": 0.25} if theirs else {}
        found.append(Row(f"logctl apache {call}", (LOGCTL, "apache", script, *words), cpu_ms=130, at_most=goals))
        if theirs:
            found.append(Row(f"{call}: Apache's", (*theirs, *words)))
    return found


def list_rows(bootstrap: str) -> list[Row]:
    """Ours, and beside it what of the others is here."""
    listing = (LOGCTL, "topic", "list", "-b", bootstrap)
    goals = {"kafka-topics --list": 0.07, "kafka-python admin topics list": 0.75}
    found = [
        Row("logctl topic list", listing, wall_ms=125, peak_mib=40, at_most=goals),
        Row("logctl topic list -o json", (*listing, "-o", "json"), wall_ms=125, peak_mib=40),
    ]
    if script := apache_class("TopicCommand"):
        found.append(Row("kafka-topics --list", (*script, "--list", "--bootstrap-server", bootstrap)))
    if (BIN / "kafka-python").exists():
        theirs = (str(BIN / "kafka-python"), "admin", "-b", bootstrap, "topics", "list")
        found.append(Row("kafka-python admin topics list", theirs))
    if shutil.which("kafkactl"):
        brokers = f"CONTEXTS_DEFAULT_BROKERS={bootstrap}"
        found.append(Row("kafkactl get topics", ("env", brokers, "kafkactl", "get", "topics")))
    if shutil.which("kcat"):
        found.append(Row("kcat -L", ("kcat", "-b", bootstrap, "-L")))
    return found


def short_rows(bootstrap: str) -> list[Row]:
    completion = (LOGCTL, "__complete", "topic", "describe", "-b", bootstrap, "")
    return [
        Row("logctl --version", (LOGCTL, "--version"), cpu_ms=40),
        Row("logctl --help", (LOGCTL, "--help"), cpu_ms=140),
        Row("completion from cache", completion, wall_ms=60),
        Row("completion cold", completion, wall_ms=250, cold=True),
    ]


@cache
def apache_class(name: str) -> tuple[str, ...]:
    """The command of one of Apache's scripts without its shell; nothing where there is no Apache Kafka."""
    from bench.brokers import PEER_VERSION

    from logctl.local.jvm.kafka_jars import available, classpath

    if reason := available(PEER_VERSION):
        print(f"without {name}: {reason}", file=sys.stderr)
        return ()
    return ("java", *SCRIPT_FLAGS, "-cp", classpath(PEER_VERSION), f"org.apache.kafka.tools.{name}")


def main() -> None:
    options = parse()
    parts = {"list": (list_rows, options.rounds), "short": (short_rows, options.rounds), "scripts": (script_rows, 1)}
    with tempfile.TemporaryDirectory() as home, node(home) as (bootstrap, _):
        create_topics(bootstrap, home)
        for name, (rows_for, rounds) in parts.items():
            if name in options.rows:
                print(f"\n{name}", flush=True)
                print(table_of(rows_for(bootstrap), rounds, home), flush=True)
    if "large" in options.rows:
        large()


def table_of(rows: list[Row], rounds: int, home: str) -> str:
    """Measure the rows. A first run, which is not counted, compiles Python's modules; a JVM keeps nothing of a run."""
    by_name = {row.name: row for row in rows}
    for row in rows:
        if row.command[0] != "java":
            run(row, home)
    measured: dict[str, list[Used]] = {name: [] for name in by_name}
    for number in range(rounds):
        for name in in_turn(by_name, number):
            measured[name].append(run(by_name[name], home))
    middles = {name: medians(runs) for name, runs in measured.items()}
    told = [told_of(row, middles) for row in rows]
    return tabulate(told, ["what", "wall ms", "CPU ms", "peak MiB", "goals"], disable_numparse=True)


def medians(runs: list[Used]) -> Used:
    return Used(*map(statistics.median, zip(*runs, strict=True)))


def told_of(row: Row, middles: dict[str, Used]) -> list[str]:
    used = middles[row.name]
    limits = row.wall_ms, row.cpu_ms, row.peak_mib
    goals = [
        verdict(what, value, limit)
        for what, value, limit in zip(("wall", "CPU", "peak"), used, limits, strict=True)
        if limit is not None
    ]
    for other, limit in row.at_most.items():
        if other in middles:
            ratio = used.wall_ms / middles[other].wall_ms
            goals.append(verdict(f"ratio to {other}", ratio, limit))
    return [row.name, *(f"{value:.0f}" for value in used), "; ".join(goals)]


def large() -> None:
    """10,000 topics x 5 partitions, and the lag of 1,000 groups x 100 partitions."""
    for script in ("admin_topics.py", "admin_lag.py"):
        print(f"\n{script}", flush=True)
        subprocess.run([sys.executable, str(HERE / script), "--rounds", "1"], check=True, env=quiet())


@contextmanager
def node(home: str) -> Iterator[tuple[str, int]]:
    """An empty node; its address and process id."""
    command = [LOGCTL, "up", "--ephemeral", "--port", "0", "--until-eof"]
    pipe, nowhere = subprocess.PIPE, subprocess.DEVNULL
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=nowhere, env=quiet(home), text=True) as up:
        assert up.stdout is not None
        yield up.stdout.readline().strip(), up.pid


def create_topics(bootstrap: str, home: str) -> None:
    """Create some topics, and a group with offsets."""
    names = [f"topic-{number:02}" for number in range(TOPICS)]
    creating = [LOGCTL, "topic", "create", *names, "-b", bootstrap]
    grouping = [LOGCTL, "group", "reset", "readers", "--topic", names[0], "--to-earliest", "-y", "-b", bootstrap]
    for command in (creating, grouping):
        subprocess.run(command, check=True, env=quiet(home), capture_output=True)


def run(row: Row, home: str) -> Used:
    if row.cold:
        shutil.rmtree(Path(home) / "cache", ignore_errors=True)
    began_s = time.perf_counter()
    with subprocess.Popen(
        row.command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=quiet(home)
    ) as process:
        _, status, used = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    wall_ms = (time.perf_counter() - began_s) * 1000
    assert process.returncode == 0, row.name
    return Used(wall_ms, (used.ru_utime + used.ru_stime) * 1000, used.ru_maxrss / 1024)


def quiet(home: str = "") -> dict[str, str]:
    """The environment of what is measured: compiled modules are kept, as anywhere where logctl is installed, and
    nothing of the user's is looked at."""
    env = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
    env.pop("PYTHONDONTWRITEBYTECODE", None)
    places = {f"XDG_{kind}_HOME": f"{home}/{kind.lower()}" for kind in ("CONFIG", "STATE", "CACHE", "DATA")}
    return {**env, **(places if home else {})}


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--rows", type=lambda text: text.split(","), default=PARTS, help=",".join(PARTS))
    options = parser.parse_args()
    if unknown := set(options.rows) - set(PARTS):
        parser.error(f"--rows has no part {min(unknown)}")
    return options


if __name__ == "__main__":
    main()
