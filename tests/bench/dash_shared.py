"""The cost of an open dashboard on a cluster that many teams share, in a pseudo-terminal of 140x40.

    python tests/bench/dash_shared.py [--size usual|large] [--against PATH/TO/logctl]
    python tests/bench/dash_shared.py --bootstrap ADDRESSES    # of `shared_cluster.py --keep`

Each program shows its overview with default options for two minutes, the other logctl first. This checkout then gets
keys in three views, which are timed until the cursor is painted on another line. The machine should be quiet, because
a dashboard reads less often when its reads are slow. Both programs should have compiled modules.
"""

from __future__ import annotations

import argparse
import os
import random
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Final, NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import process
from bench.dash import KEYS_TITLE, LOGCTL, PATIENCE_S, Terminal, keys_text
from bench.load import quantile
from bench.table import verdict
from support.clusters.shared_cluster import TEAMS, running_shared_cluster
from support.ordinary_site.running import exit_on_signals

MINUTE_S: Final = 60
KEYS_S: Final = 15
VIEWS: Final = ("overview", "groups", "topics")
DOWN, HOME = b"\x1b[B", b"\x1b[H"


class OverviewCost(NamedTuple):
    """`first_screen_s`: until the panels are there. `first_groups_s`: until the groups are listed."""

    first_screen_s: float
    first_groups_s: float
    first_minute_cpu_s: float
    second_minute_cpu_s: float
    peak_mib: float


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    cluster = parser.add_mutually_exclusive_group()
    cluster.add_argument("--size", choices=TEAMS, default="usual")
    cluster.add_argument("--bootstrap", metavar="ADDRESSES", help="of a shared cluster that is running")
    parser.add_argument("--against", metavar="PROGRAM", help="another logctl, which is measured too")
    options = parser.parse_args()
    exit_on_signals()
    sys.stdout.reconfigure(line_buffering=True)
    with tempfile.TemporaryDirectory(prefix="logctl-shared-") as folder, ExitStack() as running:
        os.environ.update(XDG_STATE_HOME=f"{folder}/state", XDG_CONFIG_HOME=f"{folder}/config")
        if not (bootstrap := options.bootstrap):
            bootstrap = running.enter_context(running_shared_cluster(Path(folder), options.size)).bootstrap
        other = measure(options.against, bootstrap, with_keys=False) if options.against else None
        own = measure(LOGCTL, bootstrap, with_keys=True)
    if other:
        print(verdict("CPU in the first minute: ratio", own.first_minute_cpu_s / other.first_minute_cpu_s, 0.5))
        print(verdict("CPU in the second minute: ratio", own.second_minute_cpu_s / other.second_minute_cpu_s, 0.5))


def measure(program: str, bootstrap: str, *, with_keys: bool) -> OverviewCost:
    terminal = Terminal([program, "dash", "-b", bootstrap], columns=140)
    try:
        cost = measure_overview(terminal)
        print(program, *(f"  {name}: {value:.2f}" for name, value in cost._asdict().items()), sep="\n")
        if with_keys:
            print_keys(terminal)
        return cost
    finally:
        terminal.end()


def measure_overview(terminal: Terminal) -> OverviewCost:
    times_s = []
    for text in (b"Busiest topics", b"GROUP"):
        terminal.until(text)
        times_s.append(time.monotonic() - terminal.began_s)
    terminal.rest(MINUTE_S - times_s[-1])
    first_s = terminal.cpu_s()
    terminal.rest(MINUTE_S)
    return OverviewCost(*times_s, first_s, terminal.cpu_s() - first_s, process.peak_rss_mib(terminal.pid))


def print_keys(terminal: Terminal) -> None:
    for view in VIEWS:
        keys_ms = measure_keys(terminal, view)
        print(f"  {view}, {len(keys_ms)} keys; {KEYS_TITLE}: {keys_text(keys_ms)}")
        print(verdict(f"{view}: p95 ms", quantile(sorted(keys_ms), 0.95), 100))
    print(verdict("peak memory after all views: MiB", process.peak_rss_mib(terminal.pid), 250))


def measure_keys(terminal: Terminal, view: str) -> list[float]:
    """Move the cursor between the first two rows of a view, and return the milliseconds of each key."""
    if view != "overview":
        terminal.press(f":{view}\r".encode())
        terminal.until(b"MEMBERS" if view == "groups" else b"PARTITIONS")
    terminal.press(HOME)
    terminal.rest(1.0)
    first_line, end_s, chance, keys_ms = terminal.bar_line, time.monotonic() + KEYS_S, random.Random(7), []
    while (pressed_s := time.monotonic()) < end_s:
        line = terminal.bar_line
        terminal.press(DOWN if line <= first_line else HOME)
        while terminal.bar_line == line:
            terminal.read(1.0)
            assert time.monotonic() - pressed_s < PATIENCE_S, f"the cursor does not move in the view {view}"
        keys_ms.append((time.monotonic() - pressed_s) * 1000)
        terminal.rest(chance.uniform(0.05, 0.25))
    return keys_ms


if __name__ == "__main__":
    main()
