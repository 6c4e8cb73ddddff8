"""The simulation of share groups: the simulation of transactions (`transactions.py`) with two share groups as its
consumers, and a streams group. Every fourth seed has tiered topics.

In the end every group must pass the records that were committed when the nodes had recovered, and every task must run.
Most invariants are in `share_invariants.py`, `streams_members.py` and `coordinator_invariants.py`. Two look into the
nodes, because a restart repairs what clients would notice:

- *expiry*: every locked record has a timer, or a write under way;
- *memory*: once the members have disconnected, no node keeps a session, a fetch, or a partition that it does not lead.
"""

from __future__ import annotations

import gc
from collections.abc import Callable, Mapping
from random import Random
from typing import Final
from unittest.mock import patch

from logctl.engine.broker.groups.names import OFFSETS_TOPIC
from logctl.engine.broker.shares.leader.fetching import ShareFetching
from logctl.engine.broker.shares.leader.partition import SharePartition
from logctl.engine.broker.shares.leader.spans import ACQUIRED
from logctl.engine.broker.shares.state import client as state_client
from logctl.engine.broker.shares.state.client import OnAnswer, ShareStateClient
from logctl.engine.broker.shares.state.model import SharePartitionKey, StateAnswer, StateWrite
from logctl.engine.simulation.client_ledger import Partition, ensure
from logctl.engine.simulation.clients import SimulatedClient
from logctl.engine.simulation.machine import Machine
from logctl.engine.simulation.remote_storage import STORE_URL, SimulatedBucket
from logctl.engine.simulation.share_clients import (
    HEARTBEAT_MS,
    SESSION_TIMEOUT_MS,
    BurstProducer,
    ShareOperator,
    ShareTopicKeeper,
    SimulatedShareMember,
    StartOffsetWatcher,
)
from logctl.engine.simulation.share_invariants import LOCK_MS, ShareLedger, SimulatedShareGroup
from logctl.engine.simulation.streams_members import SimulatedStreamsMember, idle_tasks
from logctl.engine.simulation.transaction_clients import TransactionWriter
from logctl.engine.simulation.transactions import TransactionSimulation
from logctl.tier.names import URL_SETTING
from logctl.wire import errors
from logctl.wire.offsets_topic import partition_for

_SETTINGS: Final = {
    "group.share.record.lock.duration.ms": str(LOCK_MS),
    "group.share.min.record.lock.duration.ms": str(LOCK_MS),
    "group.share.partition.max.record.locks": "100",
    "group.share.initialize.retry.interval.ms": "2000",
    "group.streams.initial.rebalance.delay.ms": "300",
    "group.streams.num.standby.replicas": "1",
    "share.coordinator.state.topic.num.partitions": "2",
    "share.coordinator.state.topic.prune.interval.ms": "1000",
    "share.coordinator.cold.partition.snapshot.interval.ms": "2000",
    **{
        f"group.{kind}.{bound}{name}": str(value)
        for kind in ("share", "streams")
        for bound in ("", "min.")
        for name, value in (("session.timeout.ms", SESSION_TIMEOUT_MS), ("heartbeat.interval.ms", HEARTBEAT_MS))
    },
}
_TIERED: Final = {
    URL_SETTING: STORE_URL,
    "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
    "remote.log.manager.task.interval.ms": "300",
}
_SEEDS_WITH_TIERING: Final = 4
_LOCK_CHECK_S: Final = 0.2
_REST_S: Final = 1.0


class ShareSimulation(TransactionSimulation):
    ledger: ShareLedger
    ledger_type = ShareLedger

    def __init__(self, seed: int, nodes: int = 1, settings: Mapping[str, str] = {}) -> None:
        choose = Random(f"shares {seed}").choice
        self.is_tiered = seed % _SEEDS_WITH_TIERING == _SEEDS_WITH_TIERING - 1
        self._state_timeout_ms = choose((300, 300, 1500, state_client.TIMEOUT_MS))
        self._write_failures = 0.0 if seed % 3 == 2 else choose((0.05, 0.3))
        self._lock_checks_s: dict[int, float] = {}
        self._end_offsets: dict[Partition, int] = {}
        settings = {
            **_SETTINGS,
            **(_TIERED if self.is_tiered else {}),
            "share.coordinator.snapshot.update.records.per.snapshot": choose(("0", "3", "20")),
            "group.share.assignment.interval.ms": choose(("0", "1000")),
            "group.streams.assignment.interval.ms": choose(("0", "1000")),
            **settings,
        }
        super().__init__(seed, nodes, settings)
        self.events = {**self.events, "power for all": 4, "slow disk": 8, "cut": 12 * (nodes > 1)}
        self._crash_after = {kind: chance / 5 for kind, chance in self._crash_after.items()}
        if self.is_tiered:
            bucket = SimulatedBucket(lambda node_id, change: self.trace.note(f"node-{node_id}", "store", change))
            for machine in self.machines.values():
                machine.bucket = bucket

    def _create_clients(self) -> list[SimulatedClient]:
        has_queue = self.random.random() < 0.5
        groups = [
            SimulatedShareGroup("committed", True, has_queue, self.random.choice((2, 3, 5))),
            SimulatedShareGroup("uncommitted", False, not has_queue, self.random.choice((2, 3, 5))),
        ]
        self.ledger.groups = {group.name: group for group in groups}
        self.reassigner = ShareOperator(self, "operator", self.node_ids)
        self.reassigner.change_probability = self.random.choice((0.05, 0.2, 0.6))
        self.streams_members = [SimulatedStreamsMember(self, f"streams-{number}") for number in (1, 2, 3)]
        return [
            ShareTopicKeeper(self, "admin"),
            BurstProducer(self, "plain", -1),
            TransactionWriter(self, "writer", "writer-", (2 if self.features["transaction.version"] == 2 else 1,)),
            *(SimulatedShareMember(self, f"{group.name[:6]}-{n}", group) for group in groups for n in (1, 2, 3)),
            StartOffsetWatcher(self, "watcher"),
            *self.streams_members,
            self.reassigner,
        ]

    def _begin_recovery(self) -> None:
        """An operator that seldom acts might not even attempt the changes that prove its progress."""
        assert self.reassigner is not None
        self.reassigner.change_probability = max(self.reassigner.change_probability, 0.2)
        super()._begin_recovery()

    def run(self, minutes: float) -> None:
        """Faults are too short for writes of the state to time out. So the timeout is shorter, and some writes fail for
        no other reason, whether or not they were stored."""
        genuine = ShareStateClient.write

        def write(client: ShareStateClient, key: SharePartitionKey, change: StateWrite, done: OnAnswer) -> None:
            failure = StateAnswer(errors.COORDINATOR_NOT_AVAILABLE)
            if self.recovering or self.random.random() >= self._write_failures:
                genuine(client, key, change, done)
            elif self.random.random() < 0.5:
                genuine(client, key, change, lambda answer: done(failure))
            else:
                client.summarize(key, lambda answer: done(failure))

        with (
            patch.object(state_client, "TIMEOUT_MS", self._state_timeout_ms),
            patch.object(ShareStateClient, "write", write),
        ):
            super().run(minutes)

    def coordinator_of(self, group: str) -> int:
        image = self.invariants.newest
        topic = image and image.topics.get(OFFSETS_TOPIC)
        return topic.partitions[partition_for(group, len(topic.partitions))].leader if topic else -1

    def node_ticked(self, machine: Machine) -> None:
        if machine.node is None:
            return
        self.ledger.note_tick(machine.node_id, self.time())
        for replica in machine.node.broker.replicas:
            if replica.is_leader:
                self.ledger.note_leader(machine.node_id, machine.starts, replica)
        leader = machine.node.broker.share_leader
        if leader is not None and self.time() >= self._lock_checks_s.get(machine.node_id, 0):
            self._lock_checks_s[machine.node_id] = self.time() + _LOCK_CHECK_S
            for partition in leader.partitions.values():
                _check_locks(partition)
        super().node_ticked(machine)

    def _late_clients(self) -> str:
        """Producers go on until the groups have caught up: a stored start offset moves with the next write."""
        self._end_offsets = self._end_offsets or self.ledger.end_offsets()
        if not self._end_offsets:
            return "no record was committed"
        return self.ledger.backlog(self._end_offsets) or idle_tasks(self) or super()._late_clients()

    def _last_comparison(self) -> None:
        self.ledger.check_histories()
        self._is_resting = True
        for client in self.clients:
            client.session.close()
        self.loop.call_later(_REST_S, self._check_memory, super()._last_comparison)

    def _check_memory(self, compare: Callable[[], None]) -> None:
        """Asks the garbage collector, which also finds the objects that a node has lost track of."""
        brokers = [node.broker for node in self.nodes]
        gc.collect()
        for kept in gc.get_objects():
            if type(kept) in (ShareFetching, SharePartition) and (broker := kept._broker) in brokers:
                node = f"node {broker.node_id}"
                ensure(isinstance(kept, SharePartition), f"memory: {node} keeps a share fetch that has ended")
                topic = broker.image.topic_by_id(kept.key.topic_id)
                ensure(
                    topic is not None and topic.partitions[kept.key.partition].leader == broker.node_id,
                    f"memory: {node} keeps the share partition {kept.key}, which the node does not lead",
                )
        for broker in (broker for broker in brokers if broker.share_leader is not None):
            ensure(not broker.share_leader.sessions, f"memory: node {broker.node_id} keeps a session without a client")
        compare()


def _check_locks(partition: SharePartition) -> None:
    for span in partition.window.spans if partition.window is not None else ():
        if span.state == ACQUIRED:
            has_timer = partition.timer_ms is not None and partition.timer_ms <= span.deadline_ms
            ensure(
                has_timer if span.is_locked else partition._changes_under_way > 0,
                f"expiry: the offsets {span.first}..{span.last} of {partition.key} stay locked for ever",
            )
