"""What 10,000 journalled changes add to a `state plan` without drift on a shared cluster, from a new home.

    python tests/bench/state_history.py [--engine apache] [--changes 10000] [--rounds 7]

Two equal shared brokers run, of which one gets the changes. Their cleaners wait, so the state topic is as long as it
can be. The plans take turns, and the median counts. CPU and bytes received are those of the command.
"""

from __future__ import annotations

import argparse
import os
import resource
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).parents[1]))

from daily_commands import COUNTING_LOGCTL
from shared_journal import add_history
from support.clusters.engines import started
from support.team import Operator, share

SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "log.cleaner.backoff.ms": "86400000",
}
FILE = """\
owner: shop
scope: {topics: ['shop.*'], acls: ['User:shop-*']}
quotas: [{user: shop-web, limits: {producer_byte_rate: 1MiB}}]
acls: [{preset: producer, principal: 'User:shop-web', topic: shop.orders}]
topics:
  - {name: shop.orders, partitions: 3, replication_factor: 1, configs: {retention.ms: 14d, min.insync.replicas: 1}}
"""
CASES = {
    "unchanged": FILE,
    "longer retention": FILE.replace("14d", "20d"),
    "shorter retention": FILE.replace("14d", "7d"),
    "new topic and ACLs": FILE.replace("topic: shop.orders", "topic: shop.new") + "  - {name: shop.new}\n",
}


def plan_costs(address: str, file: Path) -> tuple[float, float, float]:
    """Return the CPU seconds, the seconds and the received kB of one plan."""
    environment = os.environ | Operator(address, Path(tempfile.mkdtemp(dir=file.parent))).env
    command = [sys.executable, "-c", COUNTING_LOGCTL, "state", "plan", str(file), "--on-drift", "keep", "-b", address]
    began_s, cpu_s = time.monotonic(), _children_cpu_s()
    done = subprocess.run(command, env=environment, check=False, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return _children_cpu_s() - cpu_s, time.monotonic() - began_s, int(done.stderr.split()[-2]) / 1000


def _children_cpu_s() -> float:
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--engine", choices=("logctl", "apache"), default="logctl")
    parser.add_argument("--changes", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="logctl-state-")))
        file, operators = scratch / "shop.yaml", []
        file.write_text(FILE)
        for name in ("new", "old"):
            node = stack.enter_context(started(options.engine, Path(tempfile.mkdtemp(dir=scratch)), SETTINGS))
            operators.append(operator := Operator(node.address, scratch / name))
            share(operator)
            operator("state", "apply", file, "-y")
            operator("topic", "create", "prices")
        add_history(operators[1], options.changes)
        print(f"with {options.changes:,} changes / with none")
        for case, text in CASES.items():
            file.write_text(text)
            rounds = [[plan_costs(operator.bootstrap, file) for operator in operators] for _ in range(options.rounds)]
            new, old = (map(median, zip(*costs, strict=True)) for costs in zip(*rounds, strict=True))
            figures = zip(("CPU s", "s", "kB"), old, new, strict=True)
            print(
                f"{case:19}", *(f"{many:8.2f} / {none:.2f} {unit} = {many / none:.2f}" for unit, many, none in figures)
            )


if __name__ == "__main__":
    main()
