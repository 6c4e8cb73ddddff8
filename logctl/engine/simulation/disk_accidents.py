"""Faults of a disk that last for a while, and the invariant that a node recovers from them without a restart.

An accident makes some or all operations of one kind fail. In half of the cases no other fault is injected until the
node has recovered, since a restart would hide a node that stays stuck.
"""

from __future__ import annotations

import errno
from random import Random
from typing import TYPE_CHECKING, Final

from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.disk import Accident

if TYPE_CHECKING:
    from logctl.engine.simulation.cluster import SimulatedCluster
    from logctl.engine.simulation.machine import Machine

_CHANGES: Final = frozenset({"create", "write", "rename", "remove", "truncate"})
_KINDS: Final = {
    "no space": (errno.ENOSPC, frozenset({"create", "write"})),
    "no space for anything": (errno.ENOSPC, _CHANGES | {"sync"}),
    "no descriptors": (errno.EMFILE, frozenset({"descriptor"})),
    "read-only": (errno.EROFS, _CHANGES),
    "I/O errors": (errno.EIO, _CHANGES | {"sync", "read"}),
}
_PLACES: Final = ("", "", "", "/data/a", "/data/b", ".log", "index", ".txnindex", "checkpoint", "__cluster_metadata")
_DURATION_S: Final = (0.05, 4.0)
_RECOVERY_S: Final = 25.0
_LOOK_S: Final = 0.2


class DiskAccidents:
    def __init__(self, world: SimulatedCluster, random: Random) -> None:
        self.is_awaited = False
        """A node is recovering, and no other fault may be injected."""
        self._world = world
        self._random = random

    def begin(self, machine: Machine) -> None:
        """Let an accident happen to this machine, unless it has one."""
        if machine.disk.accident is not None:
            return
        choose = self._random.choice
        kind = choose(list(_KINDS))
        accident = Accident(*_KINDS[kind], choose(_PLACES), choose((1.0, 1.0, 0.3, 0.05)))
        self._world.trace.note(machine.name, kind, f"in '{accident.path_part}' with probability {accident.probability}")
        machine.faulty, machine.disk.accident = True, accident
        self.is_awaited = choose((True, False))
        self._world.loop.call_later(self._random.uniform(*_DURATION_S), self._end, machine, accident, self.is_awaited)

    def _end(self, machine: Machine, accident: Accident, is_awaited: bool) -> None:
        if machine.disk.accident is accident:
            self._world.trace.note(machine.name, "disk works")
            machine.disk.accident = None
        if is_awaited:
            machine.disk.heal()
            self._await(machine, self._world.time() + _RECOVERY_S)

    def _await(self, machine: Machine, deadline_s: float) -> None:
        obstacle = machine.node.obstacle_to_writes if machine.node is not None else "it does not run"
        if not obstacle:
            self.is_awaited = False
        elif self._world.time() < deadline_s:
            self._world.loop.call_later(_LOOK_S, self._await, machine, deadline_s)
        else:
            since = f"{_RECOVERY_S:.0f} s after its disk began to work again"
            self._world.fail(InvariantViolation(f"writable: {machine.name} accepts no writes {since}: {obstacle}"))
