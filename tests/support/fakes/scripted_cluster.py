"""A simulated cluster of three nodes in which nothing happens but the steps of a script.

A script is a generator. It yields seconds to wait, or a condition that must come true within a bounded time; in between
it ends machines, cuts cables and sends requests. The invariants of the simulation are checked all along. After the
script all faults end, the cluster must recover, and its replicas are compared.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping
from random import Random
from typing import Any

from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.cluster import SimulatedCluster
from logctl.engine.simulation.machine import Machine
from logctl.engine.simulation.session import SimulatedSession
from logctl.wire import errors
from logctl.wire.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignableTopic,
)
from logctl.wire.messages.create_topics import (
    CreatableReplicaAssignment,
    CreatableTopic,
    CreatableTopicConfig,
    CreateTopicsRequest,
)
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch
from logctl.wire.schema import Message

Step = float | Callable[[], Any]
Script = Generator[Step]

TOPIC = "orders"
COORDINATOR_OF_A_GROUP = FindCoordinatorRequest(key_type=0, coordinator_keys=["billing"])
TIMEOUT_S = 20.0
QUIET_SETTINGS = {
    "log.dirs": "/data/a",
    "replica.lag.time.max.ms": "30000",
    "replica.fetch.wait.max.ms": "50",
    "replica.fetch.max.bytes": "1048576",
    "replica.fetch.response.max.bytes": "10485760",
    "leader.imbalance.check.interval.seconds": "300",
}


class ScriptedCluster(SimulatedCluster):
    """`run_script` runs a scenario."""

    def __init__(self, settings: Mapping[str, str] = {}, features: Mapping[str, int] = {}) -> None:
        super().__init__(1, 3 + self.observers, {**QUIET_SETTINGS, **settings}, features)
        self.clients = []
        self.recovering = True  # no random faults
        self._held_back: set[int] = set()

    def run_script(self, script: Script) -> None:
        """Raises what the script or an invariant finds wrong, with the trace."""
        self.loop.call_later(0.01, self._go_on, script, 0.0, None)
        try:
            self.run(1.0)
        except BaseException as problem:
            problem.add_note(self.trace.last(60))
            raise

    def _next_event(self) -> None:
        """No random events; the final checks begin after the script."""

    def _go_on(self, script: Script, since_s: float, condition: Callable[[], Any] | None) -> None:
        try:
            if condition is not None and not condition():
                if self.time() - since_s > TIMEOUT_S:
                    raise InvariantViolation(f"the script waits since {since_s:.2f}: {condition.__code__.co_names}")
                self.loop.call_later(0.01, self._go_on, script, since_s, condition)
                return
            step = next(script)
        except StopIteration:
            self._begin_recovery()
        except Exception as problem:
            self.fail(problem)
        else:
            if callable(step):
                self.loop.call_soon(self._go_on, script, self.time(), step)
            else:
                self.loop.call_later(step, self._go_on, script, self.time(), None)

    def _begin_recovery(self) -> None:
        """Without the random restarts of the simulation."""
        self.faults.mend()
        self._goal = {}
        self._deadline_s = self.time() + TIMEOUT_S
        self._watch_recovery()

    # Machines that must not restart by themselves.

    def keep_down(self, node_id: int) -> None:
        self._held_back.add(node_id)

    def allow_start(self, node_id: int) -> None:
        self._held_back.discard(node_id)
        self.machines[node_id].start()

    def _start(self, machine: Machine) -> None:
        if machine.node_id not in self._held_back:
            machine.start()

    # Requests.

    def ask(self, node_id: int, body: Message, version: int) -> list[Any]:
        """The returned list gets the response."""
        answers: list[Any] = []
        session = SimulatedSession(self, "script", lambda: None, node_id)
        assert session.open(), f"node {node_id} does not listen"
        session.ask(body, version, answers.append)
        return answers

    def create(self, replicas: list[int], **configs: str) -> list[Any]:
        """Create a topic of one partition, led by the first replica."""
        given = [CreatableTopicConfig(name.replace("_", "."), value) for name, value in configs.items()]
        topic = CreatableTopic(TOPIC, -1, -1, [CreatableReplicaAssignment(0, replicas)], given)
        self.attempted[TOPIC] = 1
        return self.ask(self.controller_id(), CreateTopicsRequest(topics=[topic]), 7)

    def produce(
        self, node_id: int, value: int, acks: int = -1, producer: tuple[int, int, int] = (-1, -1, -1)
    ) -> list[Any]:
        """Produce one record; `producer`: id, epoch and sequence number. Acknowledged records are added to the
        ledger."""
        topic = self.ledger.topics[TOPIC]
        data = bytes(build_batch([NewRecord(None, b"%d" % value, (), self.now_ms())], **_producer(producer)))
        self.ledger.sending((topic.topic_id, 0), [value])
        wanted = [TopicProduceData(topic_id=topic.topic_id, partition_data=[PartitionProduceData(0, data)])]
        answers = self.ask(node_id, ProduceRequest(acks=acks, timeout_ms=60_000, topic_data=wanted), 13)
        results: list[Any] = []

        def poll() -> None:
            if not answers:
                self.loop.call_later(0.01, poll)
                return
            answer = answers[0].responses[0].partition_responses[0]
            if not answer.error_code:
                self.ledger.answered((topic.topic_id, 0), answer.base_offset, [value], acks)
            results.append(answer)

        poll()
        return results

    @property
    def partition(self) -> Any:
        """The newest committed state of the partition."""
        image = self.invariants.newest
        return image.topics[TOPIC].partitions[0] if image is not None and TOPIC in image.topics else None

    def replica(self, node_id: int) -> Any:
        node = self.machines[node_id].node
        return node.broker.replicas.get(TOPIC, 0) if node is not None else None

    def leads(self, node_id: int) -> bool:
        """Whether the node leads the partition in its newest leader epoch."""
        replica = self.replica(node_id)
        known = self.partition
        return (
            known is not None
            and known.leader == node_id
            and replica is not None
            and replica.is_leader
            and replica.leader_epoch == known.leader_epoch
        )

    def all_unfenced(self) -> bool:
        """Whether every broker is unfenced."""
        return all(machine.serves for machine in self.machines.values())

    def stop_fetches(self, follower: int, leader: int) -> Callable[[], None]:
        """Returns a function that mends it."""
        pairs = [(follower, leader), (leader, follower)]
        for pair in pairs:
            self.faults._copying[pair].cut()
        return lambda: self.faults.mend(pairs)

    def controller_id(self) -> int:
        """The leader of the quorum."""
        return next(
            one.node_id for one in self.machines.values() if one.node is not None and one.node.parts.metadata.is_leader
        )


def _producer(producer: tuple[int, int, int]) -> dict[str, int]:
    return dict(zip(("producer_id", "producer_epoch", "base_sequence"), producer, strict=True))


def start_with_topic(cluster: ScriptedCluster, replicas: list[int], **configs: str) -> Script:
    """Wait for all brokers, create the topic, and wait for its leader."""
    cluster.random = Random(1)
    yield cluster.all_unfenced
    answers = cluster.create(replicas, **configs)
    yield lambda: answers
    assert not answers[0].topics[0].error_code, answers[0].topics[0].error_message
    yield lambda: TOPIC in cluster.ledger.topics
    yield lambda: cluster.leads(replicas[0]) and all(cluster.replica(one) is not None for one in replicas)


def reassign(cluster: ScriptedCluster, replicas: list[int]) -> Script:
    """Begin a reassignment of the partition, through the first of these replicas."""
    wanted = ReassignableTopic(TOPIC, [ReassignablePartition(0, replicas)])
    moved = cluster.ask(replicas[0], AlterPartitionReassignmentsRequest(topics=[wanted]), 1)
    yield lambda: moved
    assert not moved[0].responses[0].partitions[0].error_code


def find_first_coordinator(cluster: ScriptedCluster, node_id: int) -> Script:
    """The first request creates the offsets topic. Its answer may be COORDINATOR_NOT_AVAILABLE, as in Apache Kafka: the
    controller's response can reach the node before the new topic."""
    first = cluster.ask(node_id, COORDINATOR_OF_A_GROUP, 6)
    yield lambda: first
    assert first[0].coordinators[0].error_code in (errors.NONE, errors.COORDINATOR_NOT_AVAILABLE)
    asked: Any = cluster.machines[node_id].node
    yield lambda: "__consumer_offsets" in asked.broker.image.topics
    found = cluster.ask(node_id, COORDINATOR_OF_A_GROUP, 6)
    yield lambda: found
    assert not found[0].coordinators[0].error_code
