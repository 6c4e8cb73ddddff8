"""The simulation of tiered storage: the simulation of transactions (`transactions.py`) with topics that keep most of
their records in a failing object store (`remote_storage.py`).

Many seeds keep every guarantee, and have transactions. The others may lose committed records, by unclean
elections or with log.flush.policy=os. In any seed, objects may be lost or damaged, and the only replica of a partition
may lose its folder. The invariants are in `tiering_invariants.py`; two more are checked here:

- *producers*: in the end all replicas have the same sequence numbers, also those that began behind remote segments;
- *idle*: a node never ticks without pause, and seldom once the clients have stopped.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Final
from unittest.mock import patch

from logctl.engine.broker.tiering import blocks
from logctl.engine.controller.tiered_topics import is_tiered
from logctl.engine.log import segment_export
from logctl.engine.simulation.client_ledger import InvariantViolation, ensure
from logctl.engine.simulation.clients import SimulatedClient
from logctl.engine.simulation.faults import EVENTS
from logctl.engine.simulation.machine import Machine
from logctl.engine.simulation.remote_storage import STORE_FAULTS, STORE_URL, SimulatedBucket, stem_of
from logctl.engine.simulation.storage_clients import IdempotentKeyedProducer
from logctl.engine.simulation.tiering_clients import BulkProducer, HistoryReader, TieredTopicKeeper, TieringOperator
from logctl.engine.simulation.tiering_invariants import TieringLedger, has_whole
from logctl.engine.simulation.transaction_clients import CommittedReader, TransactionWriter
from logctl.engine.simulation.transactions import TransactionSimulation
from logctl.tier.names import METADATA_TOPIC, URL_SETTING
from logctl.tier.objects import INDEXES, LOG, MANIFEST, key_of
from logctl.tier.segment import RemotePartition

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.controller.image import Image

_EVENTS: Final = {**EVENTS, "quiet": 80, "lose logs": 15}
_SOON_ALONE: Final = {"min.insync.replicas": "1", "replica.lag.time.max.ms": "700"}
"""A leader goes on without its followers."""
_STORE_EVENT_S: Final = (0.5, 8.0)
_STORE_FAULT_S: Final = (0.2, 5.0)
_IDLE_S: Final = 2.0
_IDLE_TICKS: Final = 400
"""Of one node in that time: heartbeats, fetches without records, and timers."""
_TICKS_PER_SECOND: Final = 5000


class TieringSimulation(TransactionSimulation):
    ledger: TieringLedger
    ledger_type = TieringLedger

    def __init__(self, seed: int, nodes: int = 1) -> None:
        choose = Random(f"tiering {seed}").choice
        self.mode = choose(("transactions", "transactions", "flush=os", *["unclean"] * 2 * (nodes > 1)))
        self.has_unclean_elections = self.mode == "unclean"
        settings = {
            URL_SETTING: STORE_URL,
            "rlmm.config.remote.log.metadata.topic.num.partitions": "2",
            "remote.log.manager.task.interval.ms": choose(("300", "300", "2000")),
            "remote.log.fetch.cache.bytes": choose(("3000", "134217728")),
            "remote.log.manager.copier.thread.pool.size": choose(("1", "10")),
            "follower.fetch.last.tiered.offset.enable": choose(("false", "true")),
            "log.flush.policy": "os" if self.mode == "flush=os" else "acks",
            **(_SOON_ALONE if self.has_unclean_elections else {}),
        }
        super().__init__(seed, nodes, settings)
        self.trace.note("world", "mode", self.mode)
        self.events = {**_EVENTS, "lone leader fails": 150 * self.has_unclean_elections}
        self._crash_after = choose(({}, {"retention": 0.03, "tier": 0.05, "move": 0.05, "store": 0.01}))
        self._crash_at_commit = 0.0
        self._suspend_at_request = choose((0.0, 0.02))
        self._harm_at_upload = choose((0.0, 0.05, 0.2))
        self._folder_loss = choose((0.0, 0.3, 1.0))
        self._block_bytes = choose((400, blocks.BLOCK_BYTES))
        self._ticks: Counter[tuple[int, int]] = Counter()
        """By node and second."""
        self.ledger.loses_records = self.mode != "transactions"
        self.ledger.bucket = self.bucket = SimulatedBucket(self._store_changed)
        for machine in self.machines.values():
            machine.bucket = self.bucket
        self.loop.call_later(self.random.uniform(*_STORE_EVENT_S), self._fail_store)
        self.loop.call_later(self.random.uniform(*_STORE_EVENT_S), self._lose_folder)

    def _create_clients(self) -> list[SimulatedClient]:
        self.reassigner = TieringOperator(self, "operator", self.node_ids)
        self._reader = HistoryReader(self, "history")
        clients = [TieredTopicKeeper(self, "admin"), BulkProducer(self, "plain", -1), self._reader, self.reassigner]
        if self.mode != "transactions":
            return [*clients, BulkProducer(self, "acks1", 1)]
        return [
            *clients,
            IdempotentKeyedProducer(self, "idempotent"),
            TransactionWriter(self, "writer", "writer-", (2 if self.features["transaction.version"] == 2 else 1,)),
            *(CommittedReader(self, f"reader-{number}") for number in (1, 2)),
        ]

    def run(self, minutes: float) -> None:
        """Segments are so small that only smaller constants give a segment several blocks."""
        with (
            patch.object(blocks, "BLOCK_BYTES", self._block_bytes),
            patch.object(segment_export, "_INDEX_INTERVAL_BYTES", self._block_bytes // 2),
        ):
            super().run(minutes)

    # Faults.

    def _fail_store(self) -> None:
        """For all nodes or for one."""
        if self.recovering:
            return
        fault = self.random.choice(STORE_FAULTS)
        node_ids = self.random.choice((self.node_ids, [self.random.choice(self.node_ids)]))
        if fault == "replaced" and not self._has_lasting_segment():
            fault = "away"
        self.bucket.faults = dict.fromkeys(node_ids, fault)
        self.trace.note("store", fault, f"for {node_ids}")
        self.loop.call_later(self.random.uniform(*_STORE_FAULT_S), self._mend_store)

    def _has_lasting_segment(self) -> bool:
        """Return whether the cluster has remote segments. Without any, a node takes an empty folder for its store."""
        return sum(len(known.finished) for known in self.ledger.catalogue.values()) > 5

    def _mend_store(self) -> None:
        self.bucket.faults = {}
        self.trace.note("store", "works")
        self.loop.call_later(self.random.uniform(*_STORE_EVENT_S), self._fail_store)

    def _store_changed(self, node_id: int, change: str) -> None:
        self.trace.note(self.machines[node_id].name, "store", change)
        self.node_logged(self.machines[node_id], "store")
        if change.endswith(MANIFEST) and self.random.random() < self._harm_at_upload:
            delay_s = self.random.choice((0.0, 0.0, 0.3))
            self.loop.call_later(delay_s, self._harm_object, stem_of(change.rpartition(" ")[2]))
        if self.random.random() < self._suspend_at_request:
            self.machines[node_id].later(0, partial(self._suspend, self.machines[node_id]))

    def _harm_object(self, stem: str) -> None:
        """Only before a node has read the segment: no node can notice harm between its check and the removal."""
        key = stem + self.random.choice((LOG, LOG, INDEXES, MANIFEST))
        if self.recovering or stem in self.bucket.read_stems or key in self.bucket.harmed:
            return
        for known in self.ledger.catalogue.values():
            for segment in (*known.copying.values(), *known.finished[-2:]):
                if key_of(segment, "") == stem and self.bucket.objects.get(key):
                    self.ledger.note_harm(segment)
                    self.trace.note("store", self.bucket.harm(key, self.random), key)

    def _lose_folder(self) -> None:
        """Of a partition with one replica, and with remote segments."""
        if self.recovering:
            return
        self.loop.call_later(self.random.uniform(*_STORE_EVENT_S), self._lose_folder)
        image, catalogue = self.invariants.newest, self.ledger.catalogue
        topics = [] if image is None or self.faults.is_paused else image.topics.values()
        alone = [one for one in topics if len(one.partitions[0].replicas) == 1 and not one.name.startswith("__")]
        stored = [one for one in alone if catalogue[RemotePartition(one.name, one.topic_id, 0)].finished]
        if stored and self.random.random() < self._folder_loss:
            topic = self.random.choice(stored)
            machine, folders = self.machines[topic.partitions[0].replicas[0]], [f"{topic.name}-0"]
            if machine.is_idle and not self.reassigner.session.pending:
                machine.lose(folders)
                self.invariants.lost(machine.node_id, folders)
                self.ledger.lost_log((topic.topic_id, 0))

    def _restore_objects(self, brokers: list[Broker]) -> None:
        """The nodes must repair the segments that all replicas still have. The others come back from a backup."""
        replicas = [replica for broker in brokers for replica in broker.replicas if replica.awake]
        for replica in replicas:
            for segment in self.ledger.harmed_segments(self.ledger.segments_of(replica)):
                if not has_whole(segment, replica.log):
                    for key in [key for key in self.bucket.harmed if stem_of(key) == key_of(segment, "")]:
                        self.bucket.restore(key)
                        self.trace.note("store", "restores", key)

    def _suspend(self, machine: Machine) -> None:
        """Between two requests to the store, often for so long that another node leads when the job goes on."""
        if not self.recovering and not self.faults.is_paused and all(map(_is_working, self.machines.values())):
            machine.suspend()
            machine.later(self.random.uniform(*_STORE_FAULT_S), machine.go_on)

    # Checks.

    def node_ticked(self, machine: Machine) -> None:
        if machine.node is None:
            return
        second = machine.node_id, int(self.time())
        self._ticks[second] += 1
        ensure(
            self._ticks[second] < _TICKS_PER_SECOND, f"idle: the periodic tasks of {machine.name} run in a busy loop"
        )
        broker = machine.node.broker
        for replica in broker.replicas:
            if replica.topic == METADATA_TOPIC and replica.awake and not replica.fenced:
                self.ledger.note_events(replica)
        for name, topic in broker.image.topics.items():
            if not name.startswith("__") and not is_tiered(broker.image.topic_configs(name)):
                self.ledger.note_disabled(name, topic.topic_id)
        super().node_ticked(machine)

    def _uneven(self, image: Image) -> str:
        brokers = [node.broker for node in self.nodes]
        self._restore_objects(brokers)
        if uneven := super()._uneven(image) or self.ledger.leftover(image):
            return uneven
        for broker in brokers:
            for replica in broker.replicas:
                if replica.log.config.remote_storage_enable:
                    partition = broker.tier.partition_of(replica)
                    if partition.refresh() is None or replica.is_held:
                        return f"node {broker.node_id} has not loaded the remote segments of {replica.log.name}"
                    if backlog := self.ledger.backlog(replica, partition.remote.end_offset):
                        return f"on node {broker.node_id} {backlog}"
        return "" if self._reader.has_read_all else "the simulated consumer has not read every record"

    def _last_comparison(self) -> None:
        self.trace.note("world", "rests")
        self._is_resting = True
        self.loop.call_later(_IDLE_S, partial(self._check_idle, self._ticks.copy(), super()._last_comparison))

    def _check_idle(self, before: Counter[tuple[int, int]], compare: Callable[[], None]) -> None:
        for node_id in self.node_ids:
            ticks = sum(count for (ticked, _), count in (self._ticks - before).items() if ticked == node_id)
            if ticks > _IDLE_TICKS:
                self.fail(
                    InvariantViolation(
                        f"idle: node {node_id} ran its periodic tasks {ticks} times in {_IDLE_S:.0f} s without client "
                        f"traffic; the limit is {_IDLE_TICKS}",
                    ),
                )
        self._compare_producers()
        compare()

    def _compare_producers(self) -> None:
        """Only of logs from 0 on that have lost nothing: a replica that began later lacks the earlier producers."""
        first: dict[bytes, object] = {}
        for replica in (replica for node in self.nodes for replica in node.broker.replicas):
            log, partition = replica.log, (replica.topic_id, 0)
            is_complete = not self.ledger.start_offset(partition) and not self.ledger.is_lossy(partition)
            if log.config.remote_storage_enable and is_complete:
                states = {key: (one.epoch, one.batches[-1][:3]) for key, one in log.producers.items() if one.batches}
                ensure(
                    first.setdefault(replica.topic_id, states) == states,
                    f"producers: the replicas of {log.name} differ in producer state: one has {states}, another has "
                    f"{first[replica.topic_id]}; the format is {{producer id: (epoch, (last sequence, last offset, "
                    "offset delta) of the latest batch)}",
                )


def _is_working(machine: Machine) -> bool:
    return machine.serves and not machine.suspended
