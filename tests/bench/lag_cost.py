"""The cost of one `group lag` and one `cluster health` on a shared cluster, as ratios to another version of logctl.

    python tests/bench/lag_cost.py OTHER/.venv/bin/python [--size usual|large] [--engine apache] [--pairs 3]
    python tests/bench/lag_cost.py OTHER/.venv/bin/python --bootstrap ADDRESSES    # of `shared_cluster.py --keep`

A new cluster first runs for 20 minutes, which is the longest past that a command reads. The two versions take turns,
and the table shows medians. Each command counts its own requests, and the bytes that it receives.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from typing import Any, Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from support.clusters.shared_cluster import TEAMS, running_shared_cluster
from support.ordinary_site.running import exit_on_signals
from tabulate import tabulate

AGE_S: Final = 1200
COMMANDS: Final = ("group lag", "cluster health")
_COUNTING: Final = """
import json, sys, time
from logctl.__main__ import main
from logctl.client.connection.link import Link

cost, send, arrived = {"MB": 0, "requests": 0}, Link._send, Link._arrived

def counted_send(link, call):
    cost["requests"] += 1
    send(link, call)

def counted_arrival(link, count):
    cost["MB"] += count / 1e6
    arrived(link, count)

Link._send, Link._arrived = counted_send, counted_arrival
main()
print(json.dumps({"CPU s": time.process_time(), **cost}), file=sys.stderr)
"""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("other", metavar="PYTHON", help="an interpreter that has the other version installed")
    parser.add_argument("--size", choices=TEAMS, default="usual")
    parser.add_argument("--engine", choices=("logctl", "apache"), default="logctl")
    parser.add_argument("--bootstrap", metavar="ADDRESSES", help="measure a running cluster")
    parser.add_argument("--pairs", type=int, default=3)
    options = parser.parse_args()
    exit_on_signals()
    with tempfile.TemporaryDirectory(prefix="logctl-lag-") as folder, ExitStack() as stack:
        os.environ.update(XDG_STATE_HOME=f"{folder}/state", XDG_CONFIG_HOME=f"{folder}/config")
        if not (bootstrap := options.bootstrap):
            shared = stack.enter_context(running_shared_cluster(Path(folder), options.size, options.engine))
            bootstrap = shared.bootstrap
            time.sleep(AGE_S)
        for command in COMMANDS:
            compare(command, options.other, bootstrap, options.pairs)


def compare(command: str, other: str, bootstrap: str, pairs: int) -> None:
    runs = [[run(python, command, bootstrap) for python in (sys.executable, other)] for _ in range(pairs)]
    rows = []
    for figure in runs[0][0]:
        ours, theirs = (median(pair[side][figure] for pair in runs) for side in (0, 1))
        rows.append([figure, round(ours, 2), round(theirs, 2), round(ours / theirs, 2) if theirs else None])
    print(tabulate(rows, [command, "this checkout", "other", "ratio"]), end="\n\n", flush=True)


def run(python: str, command: str, bootstrap: str) -> dict[str, float]:
    """Return a command's cost, and the number of groups of each role that the command warns of."""
    arguments = [*command.split(), "-b", bootstrap, "-o", "json", "--timeout", "120s"]
    done = subprocess.run([python, "-I", "-c", _COUNTING, *arguments], capture_output=True, text=True, check=True)
    names = set(re.findall(r"(team\d+)-([a-z]+)(\d*)", warnings_in(json.loads(done.stdout))))
    roles = Counter(role for _, role, _ in names)
    named = {f"{role} groups named": roles[role] for role in ("stuck", "late", "app")}
    return json.loads(done.stderr.splitlines()[-1]) | named


def warnings_in(report: dict[str, Any]) -> str:
    groups = [group["name"] for group in report.get("groups", ()) if group["verdict"] not in ("ok", None)]
    causes = [cause for cluster in report.get("clusters", ()) for cause in cluster["causes"]]
    return json.dumps([*groups, *(cause for cause in causes if cause["severity"] in ("warning", "critical"))])


if __name__ == "__main__":
    main()
