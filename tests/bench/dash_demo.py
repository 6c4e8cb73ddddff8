"""The start and the idle load of `logctl dash --demo`, beside `logctl up --nodes 3`.

    .venv/bin/python tests/bench/dash_demo.py [--rounds 5] [--against OTHER/.venv/bin/logctl]

Each round starts three nodes in a new folder, and then the demo on a pseudo-terminal of 120x40. The first round only
warms the caches. The demo has its first data when the overview names a topic. Its CPU time is that of the dashboard and
of every process below it or in its folder, over 30 seconds that begin 20 seconds after the first data.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.dash import LOGCTL, TICKS, Terminal  # noqa: E402
from bench.table import spread, verdict  # noqa: E402

from logctl.common.ports import distinct_ports  # noqa: E402

START_RATIO_GOAL = 3.0
CORES_GOAL = 0.15
SETTLING_S, IDLE_S = 20.0, 30.0


def nodes_start_s(logctl: str, home: Path) -> float:
    folder = ["--data", str(home / "nodes")]
    began_s = time.monotonic()
    command = [logctl, "up", "--nodes", "3", "--detach", "--port", str(distinct_ports()(0)), *folder]
    subprocess.run(command, check=True, capture_output=True)
    took_s = time.monotonic() - began_s
    subprocess.run([logctl, "down", *folder], check=True, capture_output=True)
    return took_s


def cpu_s_by_process(home: Path) -> dict[str, float]:
    """Return the CPU time of each process that was started with this home, other than the benchmark."""
    times = {}
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if f"HOME={home}\0".encode() in (process / "environ").read_bytes():
                fields = (process / "stat").read_text().rpartition(")")[2].split()
                times[process.name] = (int(fields[11]) + int(fields[12])) / TICKS
    return times


def demo_figures(logctl: str, home: Path) -> tuple[float, float]:
    """Return the seconds to the first data, and the cores at rest."""
    terminal = Terminal([logctl, "dash", "--demo"])
    try:
        first_data_s = terminal.until(b"payments") / 1000
        terminal.rest(SETTLING_S)
        before = cpu_s_by_process(home)
        terminal.rest(IDLE_S)
        used_s = sum(seconds - before.get(pid, 0) for pid, seconds in cpu_s_by_process(home).items())
    finally:
        terminal.end()
    while cpu_s_by_process(home):  # the demo stops its nodes
        time.sleep(0.2)
    return first_data_s, used_s / IDLE_S


def measured_round(logctl: str) -> tuple[float, float, float]:
    with tempfile.TemporaryDirectory() as folder:
        os.environ["HOME"] = folder
        return nodes_start_s(logctl, Path(folder)), *demo_figures(logctl, Path(folder))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--against", help="the executable of another logctl")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    for logctl in filter(None, (LOGCTL, options.against)):
        rounds = [measured_round(logctl) for _ in range(options.rounds + 1)][1:]
        nodes_s, demo_s, cores = map(list, zip(*rounds, strict=True))
        print(f"{logctl}: three nodes {spread(nodes_s)} s, first data {spread(demo_s)} s, idle {spread(cores)} cores")
        ratio = statistics.median(demo_s) / statistics.median(nodes_s)
        print(verdict("first data / three nodes", ratio, START_RATIO_GOAL))
        print(verdict("idle cores", statistics.median(cores), CORES_GOAL))


if __name__ == "__main__":
    main()
