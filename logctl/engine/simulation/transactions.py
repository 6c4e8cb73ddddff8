"""The simulation of transactions: the storage simulation (`storage.py`) with transactional clients and all faults.

In the end no transaction may *hang*: the last stable offset of every partition reaches its high watermark, also where
the producer never returns. The other invariants are in `transaction_invariants.py` and `coordinator_invariants.py`.
"""

from __future__ import annotations

from collections.abc import Mapping
from random import Random
from typing import TYPE_CHECKING, Final

from logctl.engine.simulation.clients import SimulatedClient
from logctl.engine.simulation.faults import EVENTS
from logctl.engine.simulation.machine import Machine
from logctl.engine.simulation.storage import StorageSimulation
from logctl.engine.simulation.storage_clients import KeyedProducer, StorageOperator
from logctl.engine.simulation.transaction_clients import CommittedReader, Processor, TopicKeeper, TransactionWriter
from logctl.engine.simulation.transaction_invariants import TransactionLedger

if TYPE_CHECKING:
    from logctl.engine.controller.image import Image

_EVENTS: Final = {**EVENTS, "quiet": 60, "coordinator fails": 15}
_STANDBYS: Final = ("rival-2", "processor-2")
_CRASH_AT_COMMIT: Final = (0.0, 0.01, 0.04)


class TransactionSimulation(StorageSimulation):
    ledger: TransactionLedger
    ledger_type = TransactionLedger

    def __init__(self, seed: int, nodes: int = 1, settings: Mapping[str, str] = {}) -> None:
        choose = Random(f"transactions {seed}").choice
        settings = {
            "transaction.state.log.num.partitions": "2",
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": "300",
            "transaction.remove.expired.transaction.cleanup.interval.ms": "1000",
            "transactional.id.expiration.ms": choose(("2000", "604800000")),
            **settings,
        }
        self.events = choose((self.events, _EVENTS))
        self._crash_at_commit = choose(_CRASH_AT_COMMIT)
        super().__init__(seed, nodes, settings, {"transaction.version": choose((2, 2, 2, 0))})

    def _create_clients(self) -> list[SimulatedClient]:
        self.reassigner = StorageOperator(self, "operator", self.node_ids)
        newest = 2 if self.features["transaction.version"] == 2 else 1
        return [
            TopicKeeper(self, "admin"),
            KeyedProducer(self, "plain", -1),
            TransactionWriter(self, "older", "older-", (1,)),
            TransactionWriter(self, "newer", "newer-", (newest,)),
            *(TransactionWriter(self, f"rival-{number}", "rivals", (1, newest)) for number in (1, 2)),
            *(Processor(self, f"processor-{number}", "processors", (1, newest)) for number in (1, 2)),
            *(CommittedReader(self, f"reader-{number}") for number in (1, 2)),
            self.reassigner,
        ]

    def node_ticked(self, machine: Machine) -> None:
        self.ledger.note_time(self.now_ms(), [each.clock.wall_ms() for each in self.machines.values()], self.ends)
        super().node_ticked(machine)

    def commit_in_progress(self) -> None:
        """Sometimes one machine or all crash, at once or within the few milliseconds that the markers take."""
        if self.random.random() < self._crash_at_commit:
            machines = list(self.machines.values())
            delay_s = self.random.choice((0.0, self.random.uniform(0, 0.02)))
            for machine in self.random.choice((machines, [self.random.choice(machines)])):
                self.loop.call_later(delay_s, self._crash, machine)

    def _begin_recovery(self) -> None:
        """Two producers with one id could fence each other for ever, so the second one stops."""
        for client in [client for client in self.clients if client.name in _STANDBYS]:
            client.finishing = True
            self.clients.remove(client)
        super()._begin_recovery()

    def _uneven(self, image: Image) -> str:
        for replica in (replica for node in self.nodes for replica in node.broker.replicas if replica.is_leader):
            if replica.last_stable_offset < replica.log.end_offset:
                return f"a transaction hangs at offset {replica.last_stable_offset} of {replica.log.name}"
        return super()._uneven(image)
