"""The simulation of a node that runs alone, without a listener for other nodes: a cluster of one (`cluster.py`).

Clients and faults follow each other ten times as fast as in a cluster, and all faults concern the process, its disk or
a client's connection. The node has all metadata as soon as it starts, so each start is compared with everything that
clients have received (`ClientLedger.check`). That takes the place of the checks of quorum and replication.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Final

from logctl.engine.simulation.administrator import Administrator
from logctl.engine.simulation.clients import SimulatedClient
from logctl.engine.simulation.cluster import SimulatedCluster
from logctl.engine.simulation.machine import Machine
from logctl.engine.simulation.session import SimulatedSession

_EVENTS: Final = {
    "quiet": 12,
    "power": 8,
    "power soon": 8,
    "kill": 6,
    "kill soon": 6,
    "stop": 6,
    "full disk": 5,
    "bad write": 4,
    "bad sync": 4,
    "disconnect": 8,
}


class SingleNodeSimulation(SimulatedCluster):
    """`run` takes a number of events in place of minutes."""

    events = _EVENTS
    has_default_timeouts = True
    down_s = (0.001, 0.1)
    turn_s = (0.004, 0.06)
    event_s = (0.02, 0.25)
    start_s = 0.0
    recovery_s = 30.0
    restarts_of_failed = 1.0

    def __init__(self, seed: int) -> None:
        choose = Random(f"single node {seed}").choice
        settings = {
            "controller.quorum.voters": "",
            "log.flush.offset.checkpoint.interval.ms": choose(("200", "1000", "60000")),
            "metadata.log.max.record.bytes.between.snapshots": choose(("1000", "5000", "20971520")),
            "metadata.max.retention.bytes": "10000",
        }
        super().__init__(seed, 1, settings)
        [self.machine] = self.machines.values()
        self._events_drawn = 0

    def new_session(self, name: str, on_close: Callable[[], None]) -> SimulatedSession:
        return SimulatedSession(self, name, on_close)

    def _create_clients(self) -> list[SimulatedClient]:
        return [Administrator(self, "admin"), *self._record_clients()]

    def node_ticked(self, machine: Machine) -> None:
        """There is no quorum and no replication to check."""

    def _are_faults_over(self) -> bool:
        self._events_drawn += 1
        return self._events_drawn > self._length

    def _begin_recovery(self) -> None:
        if self.machine.is_idle:
            self.machine.end("power")
        super()._begin_recovery()

    def _late(self) -> str:
        return self._late_clients() if self.machine.serves else "the node does not accept clients"

    def _last_comparison(self) -> None:
        """Compare once more after a power failure."""
        self.machine.end("power")
        self.machine.start()
        self.loop.stop()
