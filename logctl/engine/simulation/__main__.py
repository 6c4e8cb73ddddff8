"""Run one seed and print its trace as it happens: `python -m logctl.engine.simulation --seed N`, one node with
`--events M`, several with `--nodes 3 --minutes 10`. `--storage` runs compaction, retention and moves instead, and
`--transactions` adds transactions to those. `--tiering` runs tiered storage, `--shares` share groups and a streams
group, and `--power-cut` an outage of all three nodes. Processor time goes to stderr."""

from __future__ import annotations

import argparse
import sys
import time
import traceback

from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.cluster import SimulatedCluster
from logctl.engine.simulation.full_volumes import FullVolumeSimulation
from logctl.engine.simulation.power_cuts import PowerCutSimulation
from logctl.engine.simulation.shares import ShareSimulation
from logctl.engine.simulation.single_node import SingleNodeSimulation
from logctl.engine.simulation.stalled_disks import StalledDiskSimulation
from logctl.engine.simulation.storage import StorageSimulation
from logctl.engine.simulation.tiering import TieringSimulation
from logctl.engine.simulation.transactions import TransactionSimulation

EVENTS = 150
MINUTES = 1.0
WORKLOADS = ("shares", "tiering", "full_volumes", "stalled_disks", "transactions", "storage")


def new_world(
    seed: int,
    nodes: int,
    *,
    storage: bool,
    transactions: bool,
    tiering: bool,
    shares: bool,
    full_volumes: bool,
    stalled_disks: bool,
) -> SimulatedCluster:
    if shares:
        return ShareSimulation(seed, nodes)
    if tiering:
        return TieringSimulation(seed, nodes)
    if full_volumes:
        return FullVolumeSimulation(seed, nodes)
    if stalled_disks:
        return StalledDiskSimulation(seed, nodes)
    if transactions:
        return TransactionSimulation(seed, nodes)
    if storage:
        return StorageSimulation(seed, nodes)
    return SingleNodeSimulation(seed) if nodes == 1 else SimulatedCluster(seed, nodes)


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
        help="length of the simulation in simulated minutes; applies only if --nodes is above 1, or if --storage, "
        f"--transactions, --tiering or --shares is given (default: {MINUTES})",
    )
    parser.add_argument(
        "--storage", action="store_true", help="test compaction, retention and replica moves on simulated nodes"
    )
    parser.add_argument(
        "--transactions", action="store_true", help="test transactions on simulated nodes (implies --storage)"
    )
    parser.add_argument(
        "--tiering", action="store_true", help="test tiered storage on simulated nodes with a failing object store"
    )
    parser.add_argument(
        "--shares",
        action="store_true",
        help="test share and streams groups on simulated nodes (implies --transactions)",
    )
    parser.add_argument(
        "--power-cut",
        action="store_true",
        help="stop three simulated nodes at once, and return them intact, empty or from an old copy",
    )
    parser.add_argument("--full-volumes", action="store_true", help="fill the volumes (implies --transactions)")
    parser.add_argument("--stalled-disks", action="store_true", help="stall and slow down the disks")
    parser.add_argument("--last", type=int, default=0, help="print only this many final lines of the simulation trace")
    return parser


def main(arguments: list[str] | None = None) -> int:
    """Run the simulation, and return the exit code: 0 when every invariant held, else 1."""
    parser = _parser()
    given = parser.parse_args(arguments)
    workloads = {name: getattr(given, name) for name in WORKLOADS}
    if given.power_cut and (any(workloads.values()) or given.nodes not in (1, 3) or given.minutes != MINUTES):
        parser.error("--power-cut has three nodes, and its own workload and length")
    world = PowerCutSimulation(given.seed) if given.power_cut else new_world(given.seed, given.nodes, **workloads)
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
