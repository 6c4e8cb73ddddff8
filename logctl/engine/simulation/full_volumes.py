"""Volumes that fill for seconds, on some nodes or on all, under the workloads of storage and transactions.

Another program takes all free space of a volume, and keeps taking what is freed, while nodes stop, crash and start.
Beside the usual invariants, `reserve`: without another fault of the disk, no log directory is closed.
"""

from __future__ import annotations

from typing import Final

from logctl.engine.simulation.client_ledger import ensure
from logctl.engine.simulation.machine import Machine
from logctl.engine.simulation.transactions import TransactionSimulation

_FULL_S: Final = (0.5, 8.0)
_TAKE_EVERY_S: Final = 0.05
_RESERVE_BYTES: Final = 4 << 20
_EVENTS: Final = {"quiet": 6, "power": 2, "kill": 2, "stop": 2, "disconnect": 1}


class FullVolumeSimulation(TransactionSimulation):
    events = _EVENTS
    has_reserve = True
    _closed_by_fault = frozenset[str]()

    def _next_event(self) -> None:
        super()._next_event()
        if self.recovering or self.random.random() > 0.25:
            return
        for node_id in self.random.sample(self.node_ids, self.random.randint(1, len(self.node_ids))):
            self.trace.note(self.machines[node_id].name, "full volume")
            self._keep_full(self.machines[node_id], self.time() + self.random.uniform(*_FULL_S))

    def _keep_full(self, machine: Machine, until_s: float) -> None:
        if self.recovering or self.time() >= until_s:
            machine.make_room()
            return
        fill_volume(machine)
        self.loop.call_later(_TAKE_EVERY_S, self._keep_full, machine, until_s)

    def node_ticked(self, machine: Machine) -> None:
        self.check_reserve(machine)
        super().node_ticked(machine)

    def check_reserve(self, machine: Machine) -> None:
        """Check the invariant. A directory that another fault has closed reopens only some time after that fault."""
        if not machine.has_failed_dir:
            self._closed_by_fault -= {machine.name}
        elif machine.faulty:
            self._closed_by_fault |= {machine.name}
        else:
            ensure(machine.name in self._closed_by_fault, f"reserve: {machine.name} has closed a log directory")


def fill_volume(machine: Machine) -> None:
    """Take all free space, at a time when the node has had its reserve files for long."""
    disk, settings = machine.disk, machine.settings
    if disk.capacity_bytes is None:
        for log_dir in (settings.metadata_dir, *settings.log_dirs):
            disk.fill_reserve(log_dir, _RESERVE_BYTES)
    disk.capacity_bytes = disk.used_bytes()
