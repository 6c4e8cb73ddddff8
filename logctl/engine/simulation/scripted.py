"""A simulation whose faults follow a script, in place of random events."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final

from logctl.engine.simulation.administrator import ClusterAdministrator
from logctl.engine.simulation.client_ledger import ensure
from logctl.engine.simulation.clients import BASE_TOPIC, SimulatedClient, SimulatedProducer
from logctl.engine.simulation.cluster import SimulatedCluster
from logctl.engine.simulation.machine import Machine

LOG_DIR: Final = "/data/a"
PARTITIONS: Final = 3
_LOOK_S: Final = 0.2

Script = Iterator[float]
"""Yields seconds to wait."""


class _TopicCreator(ClusterAdministrator):
    def act(self) -> None:
        if BASE_TOPIC not in self.world.ledger.topics and not self.session.pending:
            self.create(BASE_TOPIC, PARTITIONS)

    def replica_count(self) -> int:
        return len(self.world.node_ids)


class ScriptedSimulation(SimulatedCluster):
    """Two producers write to one topic, which has a replica on each node. A machine in `_held_down` does not start."""

    def __init__(self, seed: int, nodes: int, settings: Mapping[str, str], features: Mapping[str, int] = {}) -> None:
        super().__init__(seed, nodes, {"log.dirs": LOG_DIR, **settings}, features)
        self.recovering = True  # no faults but those of the script
        self._held_down: set[Machine] = set()

    def _script(self) -> Script:
        raise NotImplementedError

    def _create_clients(self) -> list[SimulatedClient]:
        return [_TopicCreator(self, "admin"), *(SimulatedProducer(self, f"plain-{number}", -1) for number in (1, 2))]

    def _start(self, machine: Machine) -> None:
        if machine not in self._held_down:
            machine.start()

    def _next_event(self) -> None:
        self._advance(self._script())

    def _advance(self, script: Script) -> None:
        if (wait_s := next(script, None)) is None:
            self.loop.stop()
        else:
            self.loop.call_later(wait_s, self._advance, script)

    def _wait_for(self, condition: Callable[[], bool], violation: str) -> Script:
        deadline_s = self.time() + self.recovery_s
        while not condition():
            ensure(self.time() < deadline_s, violation)
            yield _LOOK_S
