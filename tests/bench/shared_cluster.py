"""Ages, verdicts and the exporter's cost on a cluster that many teams share, all with default options.

    python tests/bench/shared_cluster.py [--size usual|large] [--engine apache] [--against PATH/TO/logctl]
    python tests/bench/shared_cluster.py --keep    # prints the address, and runs until Ctrl-C

The programs take turns. Health runs last, once the stuck groups have stood still for five minutes. The traffic is what
a program receives from the brokers, as `ss` reports it; a connection's last tenth of a second can be missing.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import process
from bench.exporter import SCRAPE_INTERVAL_S, scrape
from support.clusters.shared_cluster import TEAMS, SharedCluster, running_shared_cluster
from support.ordinary_site.running import exit_on_signals
from support.ports import free_port
from support.waiting import wait_until

STUCK_S: Final = 300
WARM_UP_SCRAPES: Final = 2


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--size", choices=TEAMS, default="usual")
    parser.add_argument("--engine", choices=("logctl", "apache"), default="logctl")
    parser.add_argument("--against", metavar="PROGRAM", help="another logctl, which is measured too")
    parser.add_argument("--peer", metavar="PROGRAM", help="a kafka_exporter, which is scraped too")
    parser.add_argument("--scrapes", type=int, default=8, help="of each exporter, after two that warm it up")
    parser.add_argument("--keep", action="store_true", help="measure nothing, and keep the cluster running")
    options = parser.parse_args()
    exit_on_signals()
    sys.stdout.reconfigure(line_buffering=True)
    with tempfile.TemporaryDirectory(prefix="logctl-shared-") as folder:
        os.environ.update(XDG_STATE_HOME=f"{folder}/state", XDG_CONFIG_HOME=f"{folder}/config")
        with running_shared_cluster(Path(folder), options.size, options.engine) as shared:
            print(f"{shared.bootstrap}: {len(shared.partitions):,} topics, {len(shared.groups):,} groups")
            if options.keep:
                signal.pause()
            measure(shared, options)


def measure(shared: SharedCluster, options: argparse.Namespace) -> None:
    stuck_s, cpu_s = time.monotonic() + STUCK_S, []
    programs = {"this checkout": [sys.executable, "-m", "logctl"]}
    programs |= {options.against: [options.against]} if options.against else {}
    for name, program in programs.items():
        print(f"{name}: exporter")
        port = free_port()
        command = [*program, "metrics", "run", "--port", str(port), "-b", shared.bootstrap]
        cpu_s.append(measure_exporter(shared, command, port, options.scrapes))
        print(f"{name}: group lag --summary")
        measure_lag(shared, program)
    if options.against:
        print(f"CPU for a scrape: {cpu_s[0] / cpu_s[1]:.2f} times that of {options.against}")
        print_goal("half the CPU time", cpu_s[0] <= cpu_s[1] / 2)
    if options.peer:
        print(options.peer)
        port, servers = free_port(), [f"--kafka.server={address}" for address in shared.bootstrap.split(",")]
        measure_exporter(
            shared, [options.peer, f"--web.listen-address=127.0.0.1:{port}", *servers], port, options.scrapes
        )
    time.sleep(max(0.0, stuck_s - time.monotonic()))
    for name, program in programs.items():
        print(f"{name}: cluster health")
        measure_health(shared, program)


class Traffic:
    """Counts the bytes that a process has received from the brokers, on the connections that a call has seen."""

    def __init__(self, pid: int, bootstrap: str) -> None:
        self._pid, self._by_socket = pid, {}
        self._filter = " or ".join(f"dst {address}" for address in bootstrap.split(","))

    def megabytes(self) -> float:
        listing = subprocess.run(["ss", "-tieHO", self._filter], capture_output=True, text=True, check=True).stdout
        with suppress(OSError):  # the process closes a file, or ends
            own = {os.readlink(path) for path in Path(f"/proc/{self._pid}/fd").iterdir()}
            counts = re.findall(r"ino:(\d+).*bytes_received:(\d+)", listing)
            self._by_socket |= {inode: int(count) for inode, count in counts if f"socket:[{inode}]" in own}
        return sum(self._by_socket.values()) / 1e6


def run(shared: SharedCluster, *command: str) -> tuple[dict[str, Any], str]:
    """Return a command's JSON, and a line about its cost."""
    with tempfile.TemporaryFile() as out:
        began_s = time.monotonic()
        child = subprocess.Popen(
            [*command, "-b", shared.bootstrap, "-o", "json"], stdout=out, stderr=subprocess.DEVNULL
        )
        traffic, cpu_s = Traffic(child.pid, shared.bootstrap), 0.0
        while child.poll() is None:
            traffic.megabytes()
            time.sleep(0.1)
            cpu_s = process.cpu_s(child.pid)
        cost = f"{time.monotonic() - began_s:.1f} s, {cpu_s:.1f} CPU s, {traffic.megabytes():.1f} MB read"
        out.seek(0)
        return json.loads(out.read() or "{}"), f"  {cost}, exit code {child.returncode}"


def measure_lag(shared: SharedCluster, program: list[str]) -> None:
    summary, cost = run(shared, *program, "group", "lag", "--summary")
    ages = [group["time_lag_ms"] for group in summary.get("groups", ()) if group["total_lag"]]
    print(f"{cost}\n  lagging groups with an age: {len(ages) - ages.count(None)} of {len(ages)}")
    print_goal("all have an age", bool(ages) and None not in ages)
    warned = {group["name"] for group in summary.get("groups", ()) if group["verdict"] not in ("ok", None)}
    print_warnings(shared, warned)
    groups = run(shared, *program, "group", "lag")[0].get("groups", ())
    rows = [row for group in groups for row in group["partitions"] if row["lag"] and row["time_lag_ms"] is not None]
    if exact := next((row for row in rows if not row.get("time_lag_is_estimate")), None):
        now_ms = shared.timestamps[exact["topic"]][exact["committed"]] + exact["time_lag_ms"]
        print_errors(shared, now_ms, [(row["topic"], row["committed"], row["time_lag_ms"]) for row in rows])


def measure_health(shared: SharedCluster, program: list[str]) -> None:
    began_s = time.monotonic()
    report, cost = run(shared, *program, "cluster", "health")
    causes = [cause for cluster in report.get("clusters", ()) for cause in cluster["causes"]]
    warnings = json.dumps([cause for cause in causes if cause["severity"] in ("warning", "critical")])
    print(cost)
    warned = set(re.findall(r"team\d+-\w+", warnings))
    print_warnings(shared, warned)
    is_right = warned & shared.groups_of("stuck", "app") == shared.groups_of("stuck")
    print_goal("all stuck groups and no healthy group, in 20 s", is_right and time.monotonic() - began_s <= 20)


def print_goal(goal: str, is_met: bool) -> None:
    print(f"  goal, {goal}: {'met' if is_met else 'MISSED'}")


def print_warnings(shared: SharedCluster, warned: set[str]) -> None:
    roles = {role: shared.groups_of(role) for role in ("stuck", "late", "app")}
    print("  warnings:", ", ".join(f"{len(warned & names)} of {len(names)} {role}" for role, names in roles.items()))


def print_errors(shared: SharedCluster, now_ms: float, ages: list[tuple[str, int, float]]) -> None:
    """Compare the ages, each with its topic and offset, with the timestamps that were written."""
    pairs = [(age_ms, now_ms - shared.timestamps[topic][offset]) for topic, offset, age_ms in ages]
    for label, is_old in (("up to", False), ("above", True)):
        if errors_s := [abs(age_ms - true_ms) / 1000 for age_ms, true_ms in pairs if (true_ms > 60_000) == is_old]:
            figures = f"median {statistics.median(errors_s):.1f} s, at most {max(errors_s):.1f} s"
            print(f"  error of {len(errors_s):,} ages {label} a minute: {figures}")


def measure_exporter(shared: SharedCluster, command: list[str], port: int, scrapes: int) -> float:
    """Print an exporter's figures, and return its mean CPU seconds for a scrape."""
    totals, memory, times_s, complete = [], [], [], 0
    with listening(command, port) as pid, ThreadPoolExecutor(1) as thread:
        traffic, due_s = Traffic(pid, shared.bootstrap), time.monotonic()
        for _ in range(WARM_UP_SCRAPES + scrapes):
            time.sleep(max(0.0, due_s - time.monotonic()))
            due_s += SCRAPE_INTERVAL_S
            pending = thread.submit(scrape, port)
            while not wait([pending], 0.1).done:  # kafka_exporter closes its connections in each scrape
                traffic.megabytes()
            text, time_s = pending.result()
            complete += all(series(text, "logctl_exporter_complete").values())
            times_s.append(time_s)
            totals.append((process.cpu_s(pid), traffic.megabytes()))
            memory.append(f"{process.rss_mib(pid):.0f}")
        print(f"  MiB after each scrape: {' '.join(memory)}; peak {process.peak_rss_mib(pid):.0f}")
    cpu_s, megabytes = ((last - first) / scrapes for first, last in zip(totals[-scrapes - 1], totals[-1], strict=True))
    lines = text.count("\n")
    print(f"  a scrape: {cpu_s:.3f} CPU s, {megabytes:.2f} MB read, {lines:,} lines, at most {max(times_s):.1f} s")
    if series(text, "logctl_exporter_up"):
        print(f"  complete scrapes: {complete} of {len(totals)}")
        print_goal("complete, under 300 MiB", complete == len(totals) and max(map(int, memory)) < 300)
        print_exported_ages(shared, text)
    return cpu_s


def print_exported_ages(shared: SharedCluster, text: str) -> None:
    lagging = [labels for labels, lag in series(text, "kafka_consumergroup_lag").items() if lag]
    groups, aged = {labels[:1] for labels in lagging}, series(text, "logctl_consumergroup_max_lag_seconds")
    print(f"  lagging groups with an age: {len(groups & aged.keys())} of {len(groups)}")
    print_warnings(shared, {group for group, word in series(text, "logctl_consumergroup_verdict") if word != "ok"})
    offsets = series(text, "kafka_consumergroup_current_offset")
    ages_s = series(text, "logctl_consumergroup_lag_seconds")
    now_s = sum(series(text, f"logctl_exporter_reading_{name}_seconds")[()] for name in ("timestamp", "duration"))
    print_errors(shared, now_s * 1000, [(at[1], int(offsets[at]), ages_s[at] * 1000) for at in lagging if at in ages_s])


def series(text: str, name: str) -> dict[tuple[str, ...], float]:
    """Return a metric's values by the values of its labels. Parsing the whole scrape would take many seconds."""
    lines = re.findall(rf"\n{name}(\{{.*\}})? (.*)", text)
    return {tuple(re.findall(r'"(.*?)"', labels)): float(value) for labels, value in lines}


@contextmanager
def listening(command: list[str], port: int) -> Iterator[int]:
    """Run a server, and yield its process id once it accepts connections."""

    def accepts() -> bool:
        assert server.poll() is None, f"{command} has ended"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            wait_until(accepts, "the exporter's port")
            yield server.pid
        finally:
            server.terminate()


if __name__ == "__main__":
    main()
