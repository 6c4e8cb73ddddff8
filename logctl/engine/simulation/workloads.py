"""The workloads of the simulation, by name."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from logctl.engine.simulation.cluster import SimulatedCluster
from logctl.engine.simulation.full_volumes import FullVolumeSimulation
from logctl.engine.simulation.lost_directories import LostDirectorySimulation
from logctl.engine.simulation.only_copies import OnlyCopySimulation
from logctl.engine.simulation.power_cuts import PowerCutSimulation
from logctl.engine.simulation.shares import ShareSimulation
from logctl.engine.simulation.single_node import SingleNodeSimulation
from logctl.engine.simulation.stalled_disks import StalledDiskSimulation
from logctl.engine.simulation.storage import StorageSimulation
from logctl.engine.simulation.tiering import TieringSimulation
from logctl.engine.simulation.transactions import TransactionSimulation

EVENTS: Final = 150
"""The usual length of a single node's simulation."""


class Workload(NamedTuple):
    """`create` takes the seed and the number of nodes."""

    summary: str
    create: Callable[[int, int], SimulatedCluster]


WORKLOADS: Final = {
    "single-node": Workload("crashes and damaged files of one node", lambda seed, _: SingleNodeSimulation(seed)),
    "replication": Workload("elections, lagging followers and cut links", SimulatedCluster),
    "power-cut": Workload(
        "an outage of three nodes, which return intact, empty or as an old copy",
        lambda seed, _: PowerCutSimulation(seed),
    ),
    "only-copies": Workload("lost and altered logs of one node", lambda seed, _: OnlyCopySimulation(seed)),
    "stalled-disks": Workload("disks that stall or are slow", StalledDiskSimulation),
    "lost-directories": Workload("log directories that vanish or are replaced", LostDirectorySimulation),
    "storage": Workload("compaction, retention and moves of replicas", StorageSimulation),
    "transactions": Workload("transactions, in addition to storage", TransactionSimulation),
    "full-volumes": Workload("transactions on volumes that fill", FullVolumeSimulation),
    "tiering": Workload("tiered storage with a failing object store", TieringSimulation),
    "shares": Workload("share groups and streams groups, in addition to transactions", ShareSimulation),
}
"""A workload follows the workloads that it includes."""
