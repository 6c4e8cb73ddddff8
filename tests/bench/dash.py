"""The dashboard in a pseudo-terminal of 120x40, beside kaskade, which is built on Textual too.

    python3 -m venv kaskade && kaskade/bin/pip install -q kaskade
    .venv/bin/python tests/bench/dash.py --kaskade kaskade/bin/kaskade [--topics 300 3000] [--rounds 5]
                                         [--partitions 10000] [--round-trip-ms 200]

Both show the topics (of three partitions each) of a node of ours, in turns. Shown are medians: the time to the first
text and to the first row; from a key (cursor down) to the line that it moves to, median, 95th percentile and maximum;
the CPU time per second, the bytes to the terminal per second and the resident memory while nothing is pressed.

The second table has our view of many partitions, all of which are read every second while every tenth changes, and the
CPU time where nothing changes and where nothing is read. The third has our topics with the broker behind a slow line.
`--partitions 0` and `--round-trip-ms 0` leave them out, `--topics` without a number the first.

The machine should be quiet: CPU times are less sensitive than wall times.
"""

from __future__ import annotations

import argparse
import fcntl
import os
import pty
import random
import re
import select
import signal
import statistics
import struct
import sys
import tempfile
import termios
import time
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.load import quantile  # noqa: E402
from bench.many_partitions import ManyPartitions  # noqa: E402
from bench.slow_line import SlowLine  # noqa: E402
from bench.table import verdict  # noqa: E402
from support.clusters.node import running_node  # noqa: E402
from tabulate import tabulate  # noqa: E402

from logctl.admin.contexts.session import open_session  # noqa: E402
from logctl.admin.contexts.target import ClusterTarget  # noqa: E402
from logctl.client.deadline import Deadline  # noqa: E402
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest  # noqa: E402

TOPIC_GOALS = {300: {"first text ms": 300, "first row ms": 450}, 3000: {"first text ms": 300, "first row ms": 600}}
KASKADE_RATIO_GOALS = {
    300: {"first text ms": 0.48, "first row ms": 0.44},
    3000: {"first text ms": 0.48, "first row ms": 0.21, "key p95 ms": 0.17, "MiB": 0.48},
}
"""Upper limits by the number of topics."""
KASKADE_RATIO_TARGETS = {3000: {"first row ms": 0.2, "key p95 ms": 0.2, "MiB": 0.6}}
CHANGING_CPU_TARGET = 0.15
"""What the dashboard must meet with all its panes; the goals above are those of a bare table."""
KEYS = 30
"""More rows than the window shows above the detail pane, so that the last keys scroll."""
REST_S = 10.0
PATIENCE_S = 30.0
KEYS_TITLE = "key ms (median, 95 %, max)"
TITLES = ["program", "topics", "first text ms", "first row ms", KEYS_TITLE, "CPU", "B/s", "MiB"]
LOGCTL = str(Path(sys.executable).parent / "logctl")
TICKS = os.sysconf("SC_CLK_TCK")
ESCAPES = re.compile(rb"\x1b(\[[0-9;?$>]*[a-zA-Z~]|\][^\x07\x1b]*(\x07|\x1b\\)|[=>()][A-Z0-9]?)")
CURSOR_BAR = re.compile(rb"\x1b\[([3-9]|\d\d);\d+H(?:\x1b\[[\d;]*m[^\x1b]{0,4})*?\x1b\[1;7[;m]")
"""Bold and reversed text at the beginning of a line below the tabs."""
SYNCHRONISED_OUTPUT = b"\x1b[?2026$p"
EVERY_SECOND = """
import sys
from logctl.tui.data.collect import Collector
usual = Collector.pause_s
Collector.pause_s = lambda self, source, took_s, failures: (
    usual(self, source, took_s, failures) and max(0.0, 1 - took_s) if source.name == "partitions"
    else usual(self, source, took_s, failures)
)
from logctl.__main__ import main
sys.argv[0] = "logctl"
main()
"""
"""logctl with partitions that are read every second."""


class Measured(NamedTuple):
    first_text_ms: float
    first_row_ms: float
    keys_ms: list[float]
    cpu_share: float
    bytes_per_s: float
    resident_mib: float


class Terminal:
    """A program on a pseudo-terminal of its own."""

    def __init__(self, command: Sequence[str], columns: int = 120) -> None:
        self.began_s = time.monotonic()
        self.pid, self._file = pty.fork()
        if self.pid == 0:
            os.environ["TERM"] = "xterm-256color"
            time.sleep(0.05)  # until the size is set
            os.execvp(command[0], list(command))
        fcntl.ioctl(self._file, termios.TIOCSWINSZ, struct.pack("HHHH", 40, columns, 0, 0))
        self.seen = 0
        self.bar_line = 0
        """The line of the screen on which a table's cursor was last painted."""

    def read(self, timeout_s: float) -> bytes:
        """What is written next, without escape sequences; empty when time is up."""
        if not select.select([self._file], [], [], timeout_s)[0]:
            return b""
        data = os.read(self._file, 1 << 16)
        self.seen += len(data)
        self.bar_line = int([self.bar_line, *CURSOR_BAR.findall(data)][-1])
        if SYNCHRONISED_OUTPUT in data:
            os.write(self._file, b"\x1b[?2026;2$y")
        return ESCAPES.sub(b"", data) or b" "

    def until(self, wanted: bytes) -> float:
        """When the text is there, in milliseconds from now."""
        began_s, text = time.monotonic(), b""
        while wanted not in text:
            text = text[-200:] + self.read(PATIENCE_S)
            assert time.monotonic() - began_s < PATIENCE_S, f"{wanted!r} does not appear"
        return (time.monotonic() - began_s) * 1000

    def rest(self, seconds: float) -> None:
        end_s = time.monotonic() + seconds
        while (left_s := end_s - time.monotonic()) > 0:
            self.read(left_s)

    def press(self, key: bytes) -> None:
        os.write(self._file, key)

    def cpu_s(self) -> float:
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / TICKS

    def cpu_share(self) -> float:
        """Over some seconds at rest."""
        before_s = self.cpu_s()
        self.rest(REST_S)
        return (self.cpu_s() - before_s) / REST_S

    def resident_mib(self) -> float:
        return int(Path(f"/proc/{self.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20

    def end(self) -> None:
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)
        os.close(self._file)


def measure(command: Sequence[str], names: Sequence[str]) -> Measured:
    terminal = Terminal(command)
    try:
        while not terminal.read(PATIENCE_S).strip():
            pass
        first_text_ms = (time.monotonic() - terminal.began_s) * 1000 - 50
        terminal.until(names[0].encode())
        first_row_ms = (time.monotonic() - terminal.began_s) * 1000 - 50
        terminal.rest(3.0)
        keys_ms = []
        rng = random.Random(7)
        for name in names[1 : KEYS + 1]:
            terminal.press(b"\x1b[B")
            keys_ms.append(terminal.until(name.encode()))
            terminal.rest(rng.uniform(0.1, 0.4))
        seen, cpu_share = terminal.seen, terminal.cpu_share()
        return Measured(
            first_text_ms,
            first_row_ms,
            keys_ms,
            cpu_share,
            (terminal.seen - seen) / REST_S,
            terminal.resident_mib(),
        )
    finally:
        terminal.end()


class MeasuredPartitions(NamedTuple):
    """`cpu_shares`: while a tenth changes every second, while nothing changes, and while nothing is read."""

    keys_ms: list[float]
    form_ms: float
    cpu_shares: list[float]
    bytes_per_s: float
    resident_mib: float


def measure_partitions(cluster: ManyPartitions) -> MeasuredPartitions:
    cluster.changing, cluster.still = 10, KEYS + 10  # a line that changes would be taken for the cursor's
    terminal = Terminal([sys.executable, "-c", EVERY_SECOND, "dash", "-b", cluster.bootstrap, "partitions"])
    try:
        terminal.until(cluster.name(1).encode())
        terminal.rest(5.0)
        keys_ms, rng = [], random.Random(7)
        for place in range(1, KEYS + 1):
            terminal.press(b"\x1b[B")
            keys_ms.append(terminal.until(f"{cluster.name(place)} ".encode()))
            terminal.rest(rng.uniform(0.1, 0.4))
        terminal.press(b":topic create")
        terminal.rest(1.0)
        terminal.press(b"\r")
        form_ms = terminal.until(b"enter review")
        terminal.press(b"\x1b")
        cluster.still = 0
        terminal.rest(2.0)
        seen = terminal.seen
        shares = [terminal.cpu_share()]
        bytes_per_s = (terminal.seen - seen) / REST_S
        cluster.changing = 0
        terminal.rest(2.0)
        shares.append(terminal.cpu_share())
        terminal.press(b"p")
        terminal.rest(2.0)
        shares.append(terminal.cpu_share())
        return MeasuredPartitions(keys_ms, form_ms, shares, bytes_per_s, terminal.resident_mib())
    finally:
        terminal.end()


def print_partitions(partitions: int, rounds: int) -> None:
    with ManyPartitions(partitions) as cluster:
        runs = [measure_partitions(cluster) for _ in range(rounds)]
    shares = [statistics.median(run.cpu_shares[phase] for run in runs) for phase in range(3)]
    row = [
        partitions,
        keys_text(key for run in runs for key in run.keys_ms),
        f"{statistics.median(run.form_ms for run in runs):.0f}",
        *(f"{share:.3f}" for share in shares),
        f"{statistics.median(run.bytes_per_s for run in runs):.0f}",
        f"{statistics.median(run.resident_mib for run in runs):.0f}",
    ]
    titles = ["partitions", KEYS_TITLE, "form ms", "CPU, a tenth changes", "CPU, unchanged", "CPU, idle", "B/s", "MiB"]
    print(tabulate([row], titles, tablefmt="github"), end="\n\n")
    if partitions == 10_000:
        print_partition_goals(runs, shares)


def print_partition_goals(runs: Sequence[MeasuredPartitions], cpu_shares: Sequence[float]) -> None:
    keys_ms = sorted(key for run in runs for key in run.keys_ms)
    changing, unchanged, idle = cpu_shares
    print(verdict("key to paint: p95 ms", quantile(keys_ms, 0.95), 25))
    print(verdict("key to paint: maximum ms", keys_ms[-1], 60))
    print(verdict("CPU, a tenth changes: cores", changing, 0.10))
    print(verdict("CPU, a tenth changes: cores, target", changing, CHANGING_CPU_TARGET))
    print(verdict("CPU, unchanged: cores", unchanged, 0.10))
    print(verdict("CPU, idle: cores", idle, 0.01))
    print(verdict("memory: MiB", statistics.median(run.resident_mib for run in runs), 90))
    print(verdict("to the terminal: KiB/s", statistics.median(run.bytes_per_s for run in runs) / 1024, 4), end="\n\n")


def print_slow_line(round_trip_ms: int, rounds: int) -> None:
    names = [f"a-topic-{number:05}" for number in range(300)]
    with SlowLine(round_trip_ms / 1000) as line, tempfile.TemporaryDirectory() as folder:
        advertised = {"advertised.listeners": f"PLAINTEXT://127.0.0.1:{line.entrance}"}
        with running_node(Path(folder) / "node", advertised) as node:
            line.port = node.port
            create_topics(node.address, names)
            command = [LOGCTL, "dash", "-b", f"127.0.0.1:{line.entrance}", "topics"]
            runs = [measure(command, names) for _ in range(rounds)]
    cells = row(f"logctl dash, {round_trip_ms} ms away", len(names), runs)
    print(tabulate([cells], TITLES, tablefmt="github"), end="\n\n")


def create_topics(bootstrap: str, names: Sequence[str]) -> None:
    with open_session(ClusterTarget(bootstrap), 120) as session:
        for first in range(0, len(names), 500):
            topics = [CreatableTopic(name, 3, 1, [], []) for name in names[first : first + 500]]
            session.cluster.ask(CreateTopicsRequest(topics=topics, timeout_ms=60_000), Deadline(60))


def keys_text(keys_ms: Iterable[float]) -> str:
    keys = sorted(keys_ms)
    return f"{statistics.median(keys):.0f} / {quantile(keys, 0.95):.0f} / {keys[-1]:.0f}"


def row(program: str, topics: int, runs: Sequence[Measured]) -> list[object]:
    def median(field: str) -> float:
        return statistics.median(getattr(run, field) for run in runs)

    return [
        program,
        topics,
        f"{median('first_text_ms'):.0f}",
        f"{median('first_row_ms'):.0f}",
        keys_text(key for run in runs for key in run.keys_ms),
        f"{median('cpu_share'):.3f}",
        f"{median('bytes_per_s'):.0f}",
        f"{median('resident_mib'):.0f}",
    ]


def figures(runs: Sequence[Measured]) -> dict[str, float]:
    return {
        "first text ms": statistics.median(run.first_text_ms for run in runs),
        "first row ms": statistics.median(run.first_row_ms for run in runs),
        "key p95 ms": quantile(sorted(key for run in runs for key in run.keys_ms), 0.95),
        "MiB": statistics.median(run.resident_mib for run in runs),
    }


def topic_verdicts(count: int, runs: dict[str, list[Measured]]) -> Iterable[str]:
    ours = figures(runs["logctl dash"])
    for name, limit in TOPIC_GOALS.get(count, {}).items():
        yield verdict(f"{count} topics: {name}", ours[name], limit)
    if "kaskade" in runs:
        kaskade = figures(runs["kaskade"])
        for name, limit in KASKADE_RATIO_GOALS.get(count, {}).items():
            yield verdict(f"{count} topics: {name}, ratio to kaskade", ours[name] / kaskade[name], limit)
        for name, limit in KASKADE_RATIO_TARGETS.get(count, {}).items():
            yield verdict(f"{count} topics: {name}, ratio to kaskade, target", ours[name] / kaskade[name], limit)


def print_topics(counts: Sequence[int], rounds: int, kaskade: str | None, against: str | None) -> None:
    table, verdicts = [], []
    for count in counts:
        names = [f"a-topic-{number:05}" for number in range(count)]
        with tempfile.TemporaryDirectory() as folder, running_node(Path(folder) / "node") as node:
            create_topics(node.address, names)
            programs = {"logctl dash": [LOGCTL, "dash", "-b", node.address, "topics"]}
            if against:
                programs["other logctl"] = [against, "dash", "-b", node.address, "topics"]
            if kaskade:
                programs["kaskade"] = [kaskade, "admin", "-b", node.address]
            runs: dict[str, list[Measured]] = {name: [] for name in programs}
            for _ in range(rounds):
                for name, command in programs.items():
                    runs[name].append(measure(command, names))
            table += [row(name, count, measured) for name, measured in runs.items()]
            verdicts += topic_verdicts(count, runs)
    print(tabulate(table, TITLES, tablefmt="github"), "", *verdicts, sep="\n", end="\n\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kaskade", help="its executable")
    parser.add_argument("--against", help="the executable of another logctl, for the first table")
    parser.add_argument("--topics", type=int, nargs="*", default=[300, 3000])
    parser.add_argument("--partitions", type=int, default=10_000)
    parser.add_argument("--round-trip-ms", type=int, default=200)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if options.topics:
        print_topics(options.topics, options.rounds, options.kaskade, options.against)
    if options.partitions:
        print_partitions(options.partitions, options.rounds)
    if options.round_trip_ms:
        print_slow_line(options.round_trip_ms, options.rounds)


if __name__ == "__main__":
    main()
