"""What a shared journal with 10,000 earlier changes adds to a command from a new home.

    python tests/bench/shared_journal.py [--engine apache] [--changes 10000]

Two equal brokers run, of which one is shared. The earlier changes are copies of a real change's entries, written
in bulk, moments before the commands. The commands take turns, and the median counts.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).parents[1]))

from support.clusters.engines import started
from support.team import Operator, share, team_table

from logctl.admin.journal.privacy import published
from logctl.admin.journal.team_topics import HISTORY, OPEN_WORK

GOAL_S = 0.3
ROUNDS = 7
COMMANDS = {
    "topic create t{0}": GOAL_S,
    "config set --topic orders retention.ms={0}0d -y": GOAL_S,
    "state apply state-{0}.yaml -y": GOAL_S,
    "topic list": None,
    "audit list --topic prices": None,
}


def add_history(operator: Operator, count: int) -> None:
    """Repeat the operator's last change under other ids, opened and closed as a command does it."""
    entries = [json.loads(line) for line in (operator.home / "state/logctl/journal.jsonl").read_text().splitlines()]
    change = [published(entry) for entry in entries if entry["id"] == entries[-1]["id"]]
    copies = {f"{n:010}/{entry['serial']}": entry | {"id": f"{n:010}"} for n in range(count) for entry in change}
    with team_table(operator.bootstrap, HISTORY) as (cluster, table):
        table.write(cluster, copies)
    with team_table(operator.bootstrap, OPEN_WORK) as (cluster, table):
        table.write(cluster, {name: entry for name, entry in copies.items() if entry["event"] in ("planned", "begun")})
        table.withdraw(cluster, copies)


def duration_s(line: str, address: str, scratch: Path) -> float:
    environment = os.environ | Operator(address, Path(tempfile.mkdtemp(dir=scratch))).env
    began_s = time.monotonic()
    command = [sys.executable, "-m", "logctl", *line.split(), "-b", address]
    subprocess.run(command, env=environment, cwd=scratch, check=True, capture_output=True)
    return time.monotonic() - began_s


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--engine", choices=("logctl", "apache"), default="logctl")
    parser.add_argument("--changes", type=int, default=10_000)
    options = parser.parse_args()
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="logctl-journal-")))
        nodes = [stack.enter_context(started(options.engine, Path(tempfile.mkdtemp(dir=scratch)), {})) for _ in "ab"]
        plain, shared = (Operator(node.address, scratch / f"home-{n}") for n, node in enumerate(nodes))
        share(shared)
        for operator in (plain, shared):
            operator("topic", "create", "prices")
            operator("topic", "create", "orders")
        for number in range(1, ROUNDS + 1):
            topic = {"name": f"s{number}", "partitions": 1, "replication_factor": 1}
            (scratch / f"state-{number}.yaml").write_text(json.dumps({"owner": "shop", "topics": [topic]}))
        add_history(shared, options.changes)
        for line, goal_s in COMMANDS.items():
            pairs = [[duration_s(line.format(n + 1), node.address, scratch) for node in nodes] for n in range(ROUNDS)]
            plain_s, shared_s = map(median, zip(*pairs, strict=True))
            verdict = "" if goal_s is None else "met" if shared_s - plain_s <= goal_s else "MISSED"
            print(
                f"{line.format('N'):50} {plain_s:5.2f} s, shared {shared_s:5.2f} s {shared_s - plain_s:+5.2f} {verdict}"
            )


if __name__ == "__main__":
    main()
