"""An idle cluster sends heartbeats and waiting fetches only, whatever was changed before.

Time is simulated, so ten idle seconds take a moment, and requests can be counted exactly.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any

import pytest
from support.fakes.scripted_cluster import TOPIC, Script, ScriptedCluster, find_first_coordinator, start_with_topic

from logctl.engine.broker.broker import Broker
from logctl.engine.broker.replication.fetcher import FetchLimits
from logctl.wire.api import API
from logctl.wire.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignableTopic,
)
from logctl.wire.messages.create_topics import (
    CreatableReplicaAssignment,
    CreatableTopic,
    CreateTopicsRequest,
)
from logctl.wire.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)

SETTLES_S = 15.0
"""Longer than any pause after a refusal, and than the time after which a follower checks all partitions."""
COUNTED_S = 10.0
PACE = {"replica.fetch.wait.max.ms": "500", "broker.heartbeat.interval.ms": "200"}
MOST = {"Fetch": 6 * 2 + 2 * 2 + 1, "BrokerHeartbeat": 3 * 5 + 1}
"""Requests a second: every node fetches from the two others and copies the metadata log, each wait being 500 ms."""


def topics_are_created_and_deleted(cluster: ScriptedCluster) -> Script:
    """While records are written to a leader that is busy, and handles in one tick what has arrived meanwhile."""
    busy = cluster.machines[1]
    if cluster.controller_id() == 1:  # the busy node must learn of a deletion later than the others
        busy.node.parts.metadata.resign()
        yield lambda: any(cluster.machines[other].node.parts.metadata.is_leader for other in (2, 3))
    for number in range(10):
        name = f"passing-{number}"
        cluster.attempted[name] = 1
        placed = [CreatableReplicaAssignment(0, [1, 2, 3])]
        created = cluster.ask(
            cluster.controller_id(), CreateTopicsRequest(topics=[CreatableTopic(name, -1, -1, placed)]), 7
        )
        yield lambda created=created: created
        assert not created[0].topics[0].error_code
        yield lambda name=name: name in cluster.ledger.topics
        cluster.ledger.topics[name].may_be_gone = True
        yield 0.1
        gone = DeleteTopicsRequest(topics=[DeleteTopicState(name=name)])
        produced = [cluster.produce(1, 100 * number)]
        deleted = cluster.ask(cluster.controller_id(), gone, 6)
        for value in range(1, 5):
            produced.append(cluster.produce(1, 100 * number + value))
            yield 0.001 * (number % 5)
            busy.suspend()
            yield 0.01
            busy.go_on()
        yield lambda deleted=deleted, produced=produced: deleted and all(produced)


def a_group_is_used(cluster: ScriptedCluster) -> Script:
    yield from find_first_coordinator(cluster, 2)


def replicas_move(cluster: ScriptedCluster) -> Script:
    for replicas in ([2, 3], [3, 1], [1, 2, 3]):
        wanted = [ReassignableTopic(TOPIC, [ReassignablePartition(0, replicas)])]
        moved = cluster.ask(cluster.controller_id(), AlterPartitionReassignmentsRequest(topics=wanted), 1)
        yield lambda moved=moved: moved
        assert not moved[0].responses[0].partitions[0].error_code
        yield lambda replicas=replicas: cluster.partition.replicas == tuple(replicas) and not cluster.partition.adding


def every_node_restarts(cluster: ScriptedCluster) -> Script:
    for node_id, how in ((1, "stop"), (2, "kill"), (3, "power")):
        cluster.machines[node_id].end(how)
        yield lambda node_id=node_id: cluster.machines[node_id].node is None
        yield cluster.all_unfenced
        yield lambda: len(cluster.partition.isr) == 3


def settings_change(cluster: ScriptedCluster) -> Script:
    for kind, name, setting, value in (
        (2, TOPIC, "retention.ms", "3600000"),
        (4, "", "log.cleaner.threads", "2"),
        (4, "1", "leader.replication.throttled.rate", "1000000"),
        (2, TOPIC, "leader.replication.throttled.replicas", "*"),
        (2, TOPIC, "follower.replication.throttled.replicas", "*"),
    ):
        resource = AlterConfigsResource(kind, name, [AlterableConfig(setting, 0, value)])
        changed = cluster.ask(1, IncrementalAlterConfigsRequest(resources=[resource]), 1)
        yield lambda changed=changed: changed
        assert not changed[0].responses[0].error_code, changed[0].responses[0].error_message


CHANGES: list[Callable[[ScriptedCluster], Script]] = [
    topics_are_created_and_deleted,
    a_group_is_used,
    replicas_move,
    every_node_restarts,
    settings_change,
]


@pytest.mark.slow
@pytest.mark.parametrize("change", CHANGES, ids=lambda change: change.__name__)
def test_an_idle_cluster_sends_only_heartbeats_and_waiting_fetches(
    change: Callable[[ScriptedCluster], Script], monkeypatch: pytest.MonkeyPatch
) -> None:
    asked: Counter[str] = Counter()
    handle = Broker.handle

    def counted(broker: Broker, request: Any, now_ms: int) -> Any:
        asked[API[request.api_key].name] += 1
        return handle(broker, request, now_ms)

    monkeypatch.setattr(Broker, "handle", counted)
    cluster = ScriptedCluster(PACE)

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from change(cluster)
        yield SETTLES_S
        asked.clear()
        yield COUNTED_S
        assert asked.keys() == MOST.keys()
        assert {name: count for name, count in asked.items() if count > MOST[name] * COUNTED_S} == {}

    cluster.run_script(script())


class SevenNodes(ScriptedCluster):
    observers = 4


@pytest.mark.slow
def test_idle_fetches_do_not_multiply_with_the_leaders_and_delay_no_write(monkeypatch: pytest.MonkeyPatch) -> None:
    fetches: Counter[int] = Counter()
    handle = Broker.handle

    def counted(broker: Broker, request: Any, now_ms: int) -> Any:
        if API[request.api_key].name == "Fetch" and not request.peer.at_controller:
            fetches[request.body.replica_state.replica_id] += 1
        return handle(broker, request, now_ms)

    monkeypatch.setattr(Broker, "handle", counted)
    monkeypatch.setattr("logctl.engine.components.copying_pace", lambda settings: FetchLimits())
    cluster = SevenNodes({"replica.lag.time.max.ms": "30000"})

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3])
        cluster.attempted["everywhere"] = 7
        everywhere = CreateTopicsRequest(topics=[CreatableTopic("everywhere", 7, 7)])
        created = cluster.ask(cluster.controller_id(), everywhere, 7)
        yield lambda: created
        yield SETTLES_S
        fetches.clear()
        yield COUNTED_S
        assert len(fetches) == 7
        assert max(fetches.values()) <= 3 * COUNTED_S, "six leaders at 500 ms each would be 12 a second"
        produced = cluster.produce(1, 1)
        yield 0.5
        assert [one.error_code for one in produced] == [0]

    cluster.run_script(script())


def test_a_node_without_a_controller_does_not_spin() -> None:
    cluster = ScriptedCluster()

    def script() -> Script:
        yield cluster.all_unfenced
        for node_id in (2, 3):
            cluster.keep_down(node_id)
            cluster.machines[node_id].end("kill")
        yield 10.0
        ticks, ticked = [], cluster.node_ticked
        cluster.node_ticked = lambda machine: (ticks.append(machine), ticked(machine))
        yield 1.0
        assert 0 < len(ticks) < 100
        for node_id in (2, 3):
            cluster.allow_start(node_id)

    cluster.run_script(script())
