"""Run one seed of the simulation, and print its trace. The processor time goes to stderr."""

from __future__ import annotations

import argparse
import sys
import time
import traceback

from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.single_node import SingleNodeSimulation
from logctl.engine.simulation.workloads import EVENTS, WORKLOADS

MINUTES = 1.0


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m logctl.engine.simulation", description=__doc__)
    parser.add_argument("--seed", type=int, required=True, help="random seed; the same seed repeats a simulation")
    parser.add_argument(
        "--events",
        type=int,
        default=EVENTS,
        help=f"number of random events, such as crashes, to inject into a single simulated node (default: {EVENTS})",
    )
    parser.add_argument("--nodes", type=int, default=1, help="number of nodes to simulate (default: 1)")
    parser.add_argument(
        "--minutes",
        type=float,
        default=MINUTES,
        help=f"simulated minutes, unless the workload has a length of its own (default: {MINUTES})",
    )
    for name, workload in WORKLOADS.items():
        parser.add_argument(
            f"--{name}", dest="workloads", action="append_const", const=name, help=f"simulate {workload.summary}"
        )
    parser.add_argument("--last", type=int, default=0, help="print only this many final lines of the simulation trace")
    return parser


def main(arguments: list[str] | None = None) -> int:
    """Run the simulation, and return the exit code: 0 when every invariant held, else 1."""
    parser = _parser()
    given = parser.parse_args(arguments)
    names = given.workloads or ["single-node" if given.nodes == 1 else "replication"]
    if "power-cut" in names and (len(names) > 1 or given.nodes not in (1, 3) or given.minutes != MINUTES):
        parser.error("--power-cut has three nodes, and its own workload and length")
    for name in {"single-node", "only-copies"}.intersection(names):
        if len(names) > 1 or given.nodes != 1:
            parser.error(f"--{name} has one node, and its own workload")
    world = WORKLOADS[max(names, key=list(WORKLOADS).index)].create(given.seed, given.nodes)
    begun_s = time.process_time()
    if not given.last:
        print(*world.trace.lines, sep="\n")
        world.trace.listener = print
    try:
        world.run(given.events if isinstance(world, SingleNodeSimulation) else given.minutes)
    except InvariantViolation as violation:
        invariant, _, detail = str(violation).partition(": ")
        outcome = f"simulation seed {given.seed}: the invariant '{invariant}' is violated: {detail}"
    except Exception as problem:
        outcome = (
            f"seed {given.seed}: the simulation failed with the exception {problem!r}\n"
            f"{''.join(traceback.format_exception(problem))}"
        )
    else:
        outcome = f"simulation seed {given.seed}: the simulated nodes passed every correctness check"
    if given.last:
        print(world.trace.last(given.last))
    print(outcome)
    cpu_s, lines = time.process_time() - begun_s, len(world.trace.lines)
    covered = f"the simulation ran its nodes for {world.time():.0f} s of simulated time"
    print(f"{covered}, logged {lines} events and used {cpu_s:.1f} s of CPU time", file=sys.stderr)
    return 0 if world.problem is None else 1


if __name__ == "__main__":
    sys.exit(main())
