"""Run a range of seeds of every workload of the simulation: `python tests/bench/soak.py --seeds 300 --journal FILE`.

Each failure is printed with the command that repeats it. The same command continues an interrupted soak from its
journal, and runs the failed seeds again. The exit code is 1 when a seed failed.
"""

from __future__ import annotations

import argparse
import gc
import json
import sys
import time
from multiprocessing import get_context
from pathlib import Path
from typing import NamedTuple

from tabulate import tabulate

from logctl.engine.simulation.workloads import EVENTS, WORKLOADS


class Case(NamedTuple):
    workload: str
    seed: int
    nodes: int
    minutes: float

    @property
    def command(self) -> str:
        has_own_size = self.workload in ("single-node", "power-cut")
        size = "" if has_own_size else f" --nodes {self.nodes} --minutes {self.minutes}"
        return f"python -m logctl.engine.simulation --{self.workload} --seed {self.seed}{size}"


class Outcome(NamedTuple):
    cpu_s: float
    problem: str


def play(case: Case) -> tuple[Case, Outcome]:
    gc.collect()
    begun_s, problem = time.process_time(), ""
    try:
        world = WORKLOADS[case.workload].create(case.seed, case.nodes)
        world.run(EVENTS if case.workload == "single-node" else case.minutes)
    except Exception as broken:
        problem = f"{type(broken).__name__}: {broken}"
    return case, Outcome(round(time.process_time() - begun_s, 2), problem)


def read_journal(path: Path | None) -> dict[Case, Outcome]:
    """Return the last outcome of each case."""
    if path is None or not path.exists():
        return {}
    try:
        return {Case(*case): Outcome(*outcome) for case, outcome in map(json.loads, path.read_text().splitlines())}
    except ValueError, TypeError:
        sys.exit(f"{path} is not the journal of a soak; name another file")


def summary(outcomes: dict[Case, Outcome]) -> str:
    rows = []
    for name in WORKLOADS:
        if own := {case.seed: outcome for case, outcome in outcomes.items() if case.workload == name}:
            failed = " ".join(str(seed) for seed, outcome in own.items() if outcome.problem)
            rows.append((name, len(own), round(sum(outcome.cpu_s for outcome in own.values())), failed or "none"))
    return tabulate(rows, headers=("workload", "seeds", "CPU seconds", "failed seeds"))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--workload", action="append", choices=WORKLOADS, help="can be repeated (default: all)")
    parser.add_argument("--seeds", type=int, default=100, help="number of seeds of each workload (default: 100)")
    parser.add_argument("--first", type=int, default=0, help="the first seed (default: 0)")
    parser.add_argument("--nodes", type=int, default=3, help="nodes of a simulated cluster (default: 3)")
    parser.add_argument("--minutes", type=float, default=0.5, help="simulated minutes of a seed (default: 0.5)")
    parser.add_argument("--processes", type=int, default=1, help="number of seeds that run at once (default: 1)")
    parser.add_argument("--journal", type=Path, help="file that records the finished seeds")
    given = parser.parse_args()
    cases = [
        Case(name, seed, given.nodes, given.minutes)
        for seed in range(given.first, given.first + given.seeds)
        for name in given.workload or WORKLOADS
    ]
    outcomes = read_journal(given.journal)
    left = [case for case in cases if case not in outcomes or outcomes[case].problem]
    print(f"{len(left)} of {len(cases)} seeds are left", flush=True)
    with get_context("spawn").Pool(given.processes, maxtasksperchild=50) as pool:
        for case, outcome in pool.imap_unordered(play, left):
            outcomes[case] = outcome
            if given.journal:
                with given.journal.open("a") as journal:
                    journal.write(json.dumps((case, outcome)) + "\n")
            if outcome.problem:
                print(f"{case.command}\n    {outcome.problem[:400]}", flush=True)
    print(summary({case: outcomes[case] for case in cases}))
    return 1 if any(outcomes[case].problem for case in cases) else 0


if __name__ == "__main__":
    sys.exit(main())
