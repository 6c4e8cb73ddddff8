"""The storage simulation: a cluster of one node or several, whose logs are compacted, expired, trimmed and moved.

Machines, network and the invariants of quorum and replication are those of `cluster.py`. The clients
(`storage_clients.py`) use three topic names over and over, most faults end a process, derived files are damaged
before some starts (`derived_files.py`), and `storage_invariants.py` says which records a log may lose.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from random import Random
from typing import Final

from logctl.engine.broker.partitions.log_dirs import LogPosition
from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.clients import SimulatedClient
from logctl.engine.simulation.cluster import SimulatedCluster
from logctl.engine.simulation.derived_files import damage_derived_files
from logctl.engine.simulation.machine import Machine
from logctl.engine.simulation.storage_clients import (
    LOG_DIRS,
    IdempotentKeyedProducer,
    KeyedProducer,
    StorageOperator,
    TopicRecreator,
)
from logctl.engine.simulation.storage_invariants import CleanerInvariant, StorageLedger

_EVENTS: Final = {
    "quiet": 20,
    "power": 4,
    "power soon": 8,
    "kill": 4,
    "kill soon": 6,
    "stop": 4,
    "power for all": 1,
    "full disk": 1,
    "bad write": 1,
    "bad sync": 1,
    "disk accident": 12,
    "slow disk": 1,
    "stop copying": 2,
    "uneven replicas": 3,
    "lose logs": 1,
    "lose a folder": 2,
}
_CRASH_AFTER: Final = {"retention": 0.3, "topic": 0.05, "move": 0.05, "compaction": 0.02}
"""The probability of a crash soon after an entry of this kind in a node's log, before a checkpoint hides an error."""
_CLEANER_CHECK_S: Final = 0.2
_DAMAGE_AT_START: Final = (0.0, 0.1, 0.5)
"""The probability that derived files are damaged before a start; each seed has one of these."""


class StorageSimulation(SimulatedCluster):
    ledger: StorageLedger
    ledger_type = StorageLedger
    events = _EVENTS

    def __init__(
        self, seed: int, nodes: int = 1, settings: Mapping[str, str] = {}, features: Mapping[str, int] = {}
    ) -> None:
        choose = Random(f"storage {seed}").choice
        settings = {
            "log.dirs": ",".join(LOG_DIRS),
            "log.cleanup.policy": choose(("delete", "compact")),
            "log.retention.check.interval.ms": "250",
            "replica.alter.log.dirs.io.max.bytes.per.second": choose(("300", "5000", "1000000")),
            "replica.fetch.wait.max.ms": "500",
            "log.scrub.interval.ms": choose(("2000", "86400000")),
            **settings,
        }
        super().__init__(seed, nodes, settings, features)
        self._crash_after = _CRASH_AFTER
        if choose((True, False, False, False)):  # a restart also ends moves and triggers, so some seeds have few
            self._crash_after, self.events = {}, {**self.events, "quiet": 200}
        self.down_s = (0.01, 0.2 if nodes == 1 else 2.0)
        self._damage_at_start = choose(_DAMAGE_AT_START)
        self._cleaner_invariant = CleanerInvariant()
        self.loop.call_soon(self._check_cleaners)

    def _create_clients(self) -> list[SimulatedClient]:
        self.reassigner = StorageOperator(self, "operator", self.node_ids)
        return [
            TopicRecreator(self, "admin"),
            KeyedProducer(self, "plain", -1),
            IdempotentKeyedProducer(self, "idempotent"),
            self.reassigner,
        ]

    def node_ticked(self, machine: Machine) -> None:
        if machine.node is None:
            return
        machine.may_forget_producers |= machine.faulty
        machine.disk.now_ms = machine.clock.wall_ms()
        self.ledger.now_ms = max(self.ledger.now_ms, *(each.clock.wall_ms() for each in self.machines.values()))
        replicas = machine.node.broker.replicas
        for replica in (one for one in replicas if one.awake and not one.fenced):
            if replica.log.failed is not None:
                raise InvariantViolation(f"writable: {replica.log.name} is fenced, but its directory is not closed")
            if not replica.topic.startswith("__"):
                place = LogPosition(replica.topic, replica.partition)
                self.ledger.observe(replica, replicas.log_dir_of(replica).compacted_to(place))
        super().node_ticked(machine)

    def node_logged(self, machine: Machine, kind: str) -> None:
        if self.random.random() < self._crash_after.get(kind, 0):
            machine.later(self.random.choice((0.0, 0.02, 0.4)), partial(self._crash, machine))

    def _start(self, machine: Machine) -> None:
        if machine.node is None and not self.faults.is_paused and self.random.random() < self._damage_at_start:
            with machine.disk.inspected():
                if damage := damage_derived_files(machine.disk, LOG_DIRS, self.random, self._may_compact):
                    self.trace.note(machine.name, "derived files", damage)
        super()._start(machine)

    def _may_compact(self, topic: str) -> bool:
        image = self.invariants.newest
        return image is None or image.topic_configs(topic).get("cleanup.policy") != "delete"

    def _crash(self, machine: Machine) -> None:
        if machine.is_idle and not self.recovering and not self.faults.is_paused:
            machine.end(self.random.choice(("kill", "power")))

    def _check_cleaners(self) -> None:
        self.loop.call_later(_CLEANER_CHECK_S, self._check_cleaners)
        for machine in self.machines.values():
            self._cleaner_invariant.check(machine, self.time())
