"""The cost of daily commands on the usual and the large shared cluster, and its growth from one to the other.

    python tests/bench/daily_commands.py [--against PATH/TO/logctl] [--size usual] [--only 'group lag']
    python tests/bench/daily_commands.py --size large --bootstrap ADDRESSES    # of `shared_cluster.py --keep`

Changes are previews, and the output goes to a file. The programs take turns. A command with a goal runs three times on
the large cluster, and the run with the median CPU time counts. Both programs should have compiled modules.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path
from statistics import median_low
from typing import Final, NamedTuple

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import process
from bench.table import in_turn, verdict
from support.clusters.shared_cluster import TEAMS, running_shared_cluster
from support.ordinary_site.running import exit_on_signals
from tabulate import tabulate

TOPIC: Final = "team000.events.stream-00.v1"
COMMANDS: Final = {
    "topic list": "topic list",
    "topic describe": f"topic describe {TOPIC}",
    "topic create": "topic create orders --dry-run",
    "topic delete": f"topic delete {TOPIC} --dry-run",
    "group list": "group list",
    "acl list": "acl list",
    "acl grant": f"acl grant --principal User:new --operation read --topic {TOPIC} --dry-run",
    "acl revoke": f"acl revoke --principal User:team000-app00 --operation read --topic {TOPIC} --dry-run",
    "quota set": "quota set --user team000-app00 consumer_byte_rate=1MiB --dry-run",
    "completion": "__complete topic describe team000",
    "state export": "state export",
    "state plan": "state plan state-export.out",
    "move one partition": "topic alter team000.events.stream-29.v1 --replication-factor 2 --dry-run",
    "balance": "reassign plan --balance bytes",
    "drain": "reassign plan --drain 3",
    "group lag, one": "group lag team000-app00",
    "group lag": "group lag",
    "group lag, summary": "group lag --summary",
    "health": "cluster health",
    "without": "cluster health --without 2",
    "review": "cluster review",
    "changes": "cluster changes",
    "forecast": "logdir list",
    "topic use": f"topic describe {TOPIC} --usage",
    "partition sizes": "partition list --usage",
    "topic stats": f"topic stats {TOPIC}",
    "size by prefix": "topic size --by prefix",
    "state diff": "state diff --to-context same",
    "weekly report": "playbook run weekly-health-report",
}
GOALS: Final = {"state export": 0.4, "state plan": 0.5, "group lag": 0.6}
"""The CPU time on the large cluster, relative to commit 112869e2."""
ANSWERS: Final = list(COMMANDS)[list(COMMANDS).index("without") : -1]
ANSWER_CPU_S: Final = 3.0
"""The goal for each answer on the large cluster. Every run begins without a stored history of changes."""

COUNTING_LOGCTL: Final = """
import atexit, sys
from logctl.client.connection.call import Traffic
clients, initialise = [], Traffic.__init__
Traffic.__init__ = lambda self: clients.append(self) or initialise(self)

@atexit.register
def report():
    with open("/proc/self/status") as status:
        peak_kib = status.read().partition("VmHWM:")[2].split()[0]
    print(peak_kib, sum(c.bytes_received for c in clients), sum(c.requests for c in clients), file=sys.stderr)

from logctl.__main__ import main
sys.exit(main())
"""
"""This checkout's logctl, with its peak memory and its clients' counters as the last line of stderr."""


class Run(NamedTuple):
    cpu_s: float
    lines: int
    stderr: str


Runs = dict[str, list[Run]]
"""By command: the run of this checkout, then that of the other program."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--size", choices=TEAMS, help="by default both")
    parser.add_argument("--bootstrap", metavar="ADDRESSES", help="of a running shared cluster of that size")
    parser.add_argument("--against", metavar="PROGRAM", type=os.path.abspath, help="another logctl to compare with")
    parser.add_argument("--only", action="append", choices=COMMANDS, metavar="COMMAND", help="a row; may be repeated")
    options = parser.parse_args()
    if options.bootstrap and not options.size:
        parser.error("--bootstrap needs --size")
    exit_on_signals()
    by_size = {size: measure(size, options) for size in ([options.size] if options.size else TEAMS)}
    print(f"Cells give {' / '.join(by_size)}.")
    rows = [row_of(name, [runs[name] for runs in by_size.values()]) for name in options.only or COMMANDS]
    print(tabulate(rows, "keys", "github", disable_numparse=True))
    for name, (own, *others) in by_size.get("large", {}).items():
        if name in GOALS and others:
            print(verdict(f"{name}: CPU ratio", own.cpu_s / others[0].cpu_s, GOALS[name]))
        if name in ANSWERS:
            print(verdict(f"{name}: CPU s", own.cpu_s, ANSWER_CPU_S))


def measure(size: str, options: argparse.Namespace) -> Runs:
    programs = {"own": [sys.executable, "-c", COUNTING_LOGCTL]}
    programs |= {"other": [options.against]} if options.against else {}
    medians = {}
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="logctl-shared-")))
        os.environ.update(XDG_STATE_HOME=f"{folder}/state", XDG_CONFIG_HOME=f"{folder}/config")
        bootstrap = options.bootstrap or stack.enter_context(running_shared_cluster(folder, size)).bootstrap
        subprocess.run([*programs["own"], "context", "add", "same", "-b", bootstrap], capture_output=True, check=True)
        for name in options.only or COMMANDS:
            print(f"{size}: {name}", file=sys.stderr)
            if name == "state plan" and "state export" not in medians:
                run(programs["own"], "state export", bootstrap, folder)
            runs = {program: [] for program in programs}
            for number in range(3 if size == "large" and name in (*GOALS, *ANSWERS) else 1):
                for program in in_turn(programs, number):
                    runs[program].append(run(programs[program], name, bootstrap, folder))
            medians[name] = list(map(median_low, runs.values()))
    return medians


def run(program: list[str], name: str, bootstrap: str, folder: Path) -> Run:
    """Run a command with an empty cache, and keep its output in the folder."""
    path, before_s = folder / f"{name.replace(' ', '-')}.out", process.children_cpu_s()
    variables = os.environ | {"LOGCTL_BOOTSTRAP_SERVER": bootstrap, "XDG_CACHE_HOME": tempfile.mkdtemp(dir=folder)}
    shutil.rmtree(folder / "state" / "logctl" / "changes", ignore_errors=True)
    with path.open("w") as out:
        command = [*program, *COMMANDS[name].split()]
        ended = subprocess.run(
            command, stdout=out, stderr=subprocess.PIPE, text=True, cwd=folder, env=variables, check=False
        )
    lines = path.read_bytes().count(b"\n")
    if ended.returncode and not (name in ("health", "without") and lines):  # the cluster has faults
        print(f"FAILED with exit code {ended.returncode}: {name}, by {program[0]}\n{ended.stderr}")
    return Run(process.children_cpu_s() - before_s, lines, ended.stderr)


def row_of(name: str, by_size: list[list[Run]]) -> dict[str, str]:
    cells = [cells_of(*runs) for runs in by_size]
    row = {"Command": name} | {title: " / ".join(size[title] for size in cells) for title in cells[0]}
    if len(by_size) > 1:
        row["CPU growth"] = f"{by_size[1][0].cpu_s / by_size[0][0].cpu_s:.1f}"
    return row


def cells_of(own: Run, other: Run | None = None) -> dict[str, str]:
    peak_kib, read_bytes, requests = map(int, own.stderr.split()[-3:])
    return {
        "CPU s": f"{own.cpu_s:.2f}",
        "MiB": f"{peak_kib / 1024:.0f}",
        "MB read": f"{read_bytes / 1e6:.2f}",
        "Requests": f"{requests:,}",
        "Lines": f"{own.lines:,}",
    } | ({"CPU ratio": f"{own.cpu_s / other.cpu_s:.2f}"} if other else {})


if __name__ == "__main__":
    main()
