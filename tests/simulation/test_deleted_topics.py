"""A deleted topic leaves nothing in the memory of nodes and connections, and breaks no waiting response."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

import pytest
from support.fakes.scripted_cluster import TOPIC, Script, ScriptedCluster, start_with_topic
from support.retained_objects import entries

from logctl.engine.simulation.session import SimulatedSession
from logctl.wire import errors
from logctl.wire.messages.create_topics import CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch
from logctl.wire.schema import Message

TOPICS = 40
SETTLE_S = 3.0
BOUNDED = {"LogSegments.dict", "LogSegments.tuple"}
"""Where reads and writes of the metadata log ended: 256 places at most."""


class Connected(ScriptedCluster):
    """Uses one connection to each node for all requests, so that what a connection keeps would add up."""

    def __init__(self) -> None:
        super().__init__({"log.segment.delete.delay.ms": "0", "log.retention.check.interval.ms": "1000"})
        self.sessions: dict[int, SimulatedSession] = {}

    def ask(self, node_id: int, body: Message, version: int) -> list[Any]:
        answers: list[Any] = []
        if node_id not in self.sessions:
            self.sessions[node_id] = SimulatedSession(self, "script", lambda: None, node_id)
            assert self.sessions[node_id].open()
        self.sessions[node_id].ask(body, version, answers.append)
        return answers

    def held(self) -> Counter[str]:
        nodes = [machine.node for machine in self.machines.values()]
        return sum((entries(node.parts, vars(node.server)) for node in nodes), Counter())


def come_and_go(cluster: Connected, names: Iterator[str]) -> Script:
    """Topics on all three nodes: created, written to, deleted."""
    for name in names:
        cluster.attempted[name] = 1
        topic = CreatableTopic(name, -1, -1, [CreatableReplicaAssignment(0, [1, 2, 3])])
        created = cluster.ask(cluster.controller_id(), CreateTopicsRequest(topics=[topic]), 7)
        yield lambda created=created: created
        topic_id = created[0].topics[0].topic_id
        yield lambda name=name: (replica := cluster.machines[1].node.broker.replicas.get(name, 0)) and replica.is_leader
        cluster.ledger.sending((topic_id, 0), [1])
        data = PartitionProduceData(0, bytes(build_batch([NewRecord(None, b"1", (), cluster.now_ms())])))
        wanted = ProduceRequest(acks=-1, timeout_ms=60_000, topic_data=[TopicProduceData("", topic_id, [data])])
        written = cluster.ask(1, wanted, 13)
        yield lambda written=written: written
        assert written[0].responses[0].partition_responses[0].error_code == errors.NONE
        cluster.ledger.topics[name].may_be_gone = True
        deleted = cluster.ask(cluster.controller_id(), DeleteTopicsRequest(topics=[DeleteTopicState(name)]), 6)
        yield lambda deleted=deleted: deleted


@pytest.mark.slow
def test_deleted_topics_leave_nothing_in_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    for span in ("KEPT_MS", "_EXPIRY_INTERVAL_MS", "_SAMPLE_MS"):  # the clients' rates must expire within SETTLE_S
        monkeypatch.setattr(f"logctl.engine.broker.client_table.{span}", 500)
    cluster = Connected()
    grown: list[Counter[str]] = []

    def script() -> Script:
        yield cluster.all_unfenced
        yield from come_and_go(cluster, (f"early-{number}" for number in range(20)))
        yield SETTLE_S
        before = cluster.held()
        yield from come_and_go(cluster, (f"late-{number}" for number in range(TOPICS)))
        yield SETTLE_S
        grown.append(cluster.held() - before)

    cluster.run_script(script())
    assert {where: count for where, count in grown[0].items() if count >= TOPICS / 2 and where not in BOUNDED} == {}


@pytest.mark.parametrize(("fate", "hinted"), [("kept", [2]), ("deleted", []), ("recreated", [])])
def test_a_delayed_produce_response_names_leaders_only_of_existing_topics(fate: str, hinted: list[int]) -> None:
    cluster = ScriptedCluster()
    cluster.attempted["other"] = 1
    create = CreateTopicsRequest(topics=[CreatableTopic("other", -1, -1, [CreatableReplicaAssignment(0, [2])])])

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3])
        broker = cluster.machines[1].node.broker
        cluster.ask(1, create, 7)
        yield lambda: "other" in broker.image.topics
        mend = cluster.stop_fetches(3, 1)
        data = PartitionProduceData(0, bytes(build_batch([NewRecord(None, b"1", (), cluster.now_ms())])))
        topics = [TopicProduceData("", broker.image.topics[name].topic_id, [data]) for name in (TOPIC, "other")]
        cluster.ledger.sending((topics[0].topic_id, 0), [1])
        written = cluster.ask(1, ProduceRequest(acks=-1, timeout_ms=60_000, topic_data=topics), 13)
        yield lambda: cluster.replica(1).awake and cluster.replica(1).log.end_offset
        if fate != "kept":
            cluster.ledger.topics["other"].may_be_gone = True
            cluster.ask(1, DeleteTopicsRequest(topics=[DeleteTopicState("other")]), 6)
            yield lambda: "other" not in broker.image.topics
        if fate == "recreated":
            cluster.attempted["other"] = 1
            cluster.ask(1, create, 7)
            yield lambda: "other" in broker.image.topics
        mend()
        yield lambda: written
        accepted, refused = (topic.partition_responses[0] for topic in written[0].responses)
        assert (accepted.error_code, refused.error_code) == (errors.NONE, errors.NOT_LEADER_OR_FOLLOWER)
        assert [refused.current_leader.leader_id] == (hinted or [-1])
        assert [endpoint.node_id for endpoint in written[0].node_endpoints] == hinted

    cluster.run_script(script())
