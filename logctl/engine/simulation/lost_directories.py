"""Log directories that vanish or are replaced under running nodes, with the usual workload of a cluster.

Open files stay usable, as on a real system, so no write of a record fails. A directory that was deleted or unmounted
refuses every operation by name; a replaced directory refuses none. The original returns after some seconds, or with
the node's next start, so that the usual invariants still apply to its records. Beside those:

- `offline`: two seconds after the fault, the directory is closed, and so is a metadata log in it.
"""

from __future__ import annotations

import errno
from typing import Final

from logctl.engine.simulation.client_ledger import ensure
from logctl.engine.simulation.cluster import SimulatedCluster
from logctl.engine.simulation.disk import IDENTITY, Accident
from logctl.engine.simulation.machine import Machine

_OFFLINE_S: Final = 2.0
_LOST_S: Final = (0.1, 8.0)
_EVENTS: Final = {"quiet": 20, "power": 1, "kill": 1, "stop": 1, "disconnect": 2}
_FAILING_OPERATIONS: Final = {
    "directory deleted or unmounted": frozenset({IDENTITY, "open", "create", "rename", "descriptor"}),
    "directory replaced": frozenset({IDENTITY}),
}


class LostDirectorySimulation(SimulatedCluster):
    events = _EVENTS
    restarts_of_failed = 0.1

    def _next_event(self) -> None:
        super()._next_event()
        machine = self.machines[self.random.choice(self.node_ids)]
        if self.recovering or not machine.serves or machine.disk.accident or self.random.random() > 0.4:
            return
        kind, path = self.random.choice(list(_FAILING_OPERATIONS)), self.random.choice(machine.settings.log_dirs)
        self.trace.note(machine.name, kind, path)
        accident = Accident(errno.ENOENT, _FAILING_OPERATIONS[kind], path)
        machine.faulty, machine.disk.accident = True, accident
        machine.later(_OFFLINE_S, lambda: self._check_offline(machine, accident))
        self.loop.call_later(self.random.uniform(*_LOST_S), self._bring_back, machine, accident)

    def _check_offline(self, machine: Machine, accident: Accident) -> None:
        if machine.node is None or not machine.is_idle or machine.disk.accident is not accident:
            return
        parts, path = machine.node.parts, accident.path_part
        is_closed = all(directory.failed for directory in parts.directories if directory.path == path)
        ensure(is_closed, f"offline: {machine.name} still uses {path}")
        if path == machine.settings.metadata_dir:
            ensure(parts.metadata.log.failed is not None, f"offline: {machine.name} still uses its metadata log")

    def _bring_back(self, machine: Machine, accident: Accident) -> None:
        if machine.disk.accident is accident:
            self.trace.note(machine.name, "directory returns")
            machine.disk.accident = None
