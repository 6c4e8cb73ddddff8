"""SIGKILL for whoever matters, under three clients and a group: nothing is lost, doubled, reordered or forgotten.

LOGCTL_CLUSTER_ROUNDS=10 tells the story that often on the same nodes.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import pytest
from confluent_kafka import Producer
from support.clients import Client
from support.clients.committed import Committed
from support.clients.group_reader import GroupReader
from support.clients.librdkafka import SILENCE
from support.clusters.fault_injection import ROUNDS, FaultInjector, ask, stored
from support.clusters.node import Node
from support.waiting import wait_until

from logctl.engine.broker.groups.names import OFFSETS_TOPIC, partition_for
from logctl.wire.messages.compact_partitions import CompactPartitionsRequest, CompactPartitionsTopic
from logctl.wire.messages.describe_compaction import DescribeCompactionRequest
from logctl.wire.records import iter_batches, iter_records

PARTITIONS = 2

pytestmark = [pytest.mark.timeout(600 + 60 * ROUNDS), pytest.mark.xdist_group("Java under load")]

VICTIMS: dict[str, Callable[[FaultInjector], int]] = {
    "leader": lambda room: room.leader(room.topic),
    "follower": lambda room: room.follower(room.topic),
    "controller": lambda room: room.controller(),
    "coordinator": lambda room: room.coordinator("billing"),
}


def test_whoever_is_killed_three_clients_and_a_group_go_on(room: FaultInjector, cast: Callable[[str], Client]) -> None:
    room.create_topic(partitions=PARTITIONS, min_insync_replicas="2")
    clients = [cast(name) for name in ("librdkafka", "kafka-python", "java")]
    with room.load(clients, PARTITIONS) as load, GroupReader(room.bootstrap, "billing", room.topic) as reader:
        load.goes_on()
        reader.goes_on()
        for victim in list(VICTIMS) * ROUNDS:
            killed = VICTIMS[victim](room)
            room.nodes[killed].kill()
            load.goes_on()
            reader.goes_on()
            room.nodes[killed].start()
            room.wait_in_sync(room.topic, PARTITIONS)
            load.goes_on()
        load.stop()
    room.judge(load, *reader.polls)
    assert not load.refused
    assert not reader.went_back()


def test_what_a_group_committed_is_known_to_every_coordinator_in_turn(room: FaultInjector) -> None:
    """The state that a coordinator keeps in memory is what the next one reads from the log."""
    room.create_topic(partitions=3)
    wanted = {0: 11, 1: 22, 2: 33}
    node = next(iter(room.there.values()))
    Committed(node.address, "shipping").put(room.topic, wanted)
    for _ in range(2):
        first = room.coordinator("shipping")
        room.nodes[first].kill()
        room.wait_led_by_another(OFFSETS_TOPIC, first, partition_for("shipping", 50))
        witness = next(iter(room.there.values()))
        group = Committed(witness.address, "shipping")
        wanted = {partition: offset + 1 for partition, offset in wanted.items()} | {0: wanted[0]}
        group.put(room.topic, {1: wanted[1], 2: wanted[2]})
        assert group.look() == wanted
        room.nodes[first].start()
        wait_until(lambda: len(room.place(OFFSETS_TOPIC, partition_for("shipping", 50)).isr) == 3, "all to be in sync")


def test_a_leader_is_killed_while_it_compacts(room: FaultInjector) -> None:
    """Some segments are replaced by then, and others not: no replica loses the newest value of a key."""
    room.create_topic(cleanup_policy="compact", segment_bytes=str(1 << 20), min_insync_replicas="2")
    newest = update(room, rounds=20)
    killed = room.leader(room.topic)
    trigger(room, killed)
    folder = room.nodes[killed].log_dir / f"{room.topic}-0"
    wait_until(lambda: any(folder.glob("*.log.deleted")), "a segment to be replaced")
    room.nodes[killed].kill()
    room.wait_led_by_another(room.topic, killed)
    newest |= update(room, rounds=1, keys=5)
    room.nodes[killed].start()
    room.wait_in_sync(room.topic)
    assert not list(folder.glob("*.cleaned"))
    for one, node in room.nodes.items():
        assert table(node, room.topic) == newest
        trigger(room, one)
        wait_until(partial(is_clean, node, room.topic), "a compacted log")
        assert len(stored(node, room.topic)) < 3 << 20
        assert table(node, room.topic) == newest


def update(room: FaultInjector, rounds: int, keys: int = 10) -> dict[bytes, bytes]:
    """Give the keys new values of 50 kB, again and again; the last ones."""
    producer = Producer({"bootstrap.servers": room.bootstrap, "batch.num.messages": 1, "logger": SILENCE})
    newest = {}
    for number in range(rounds):
        for key in range(keys):
            newest[b"%d" % key] = b"%d of %d " % (number, rounds) * 5000
            producer.produce(room.topic, newest[b"%d" % key], b"%d" % key)
    assert not producer.flush(60)
    return newest


def trigger(room: FaultInjector, node: int) -> None:
    request = CompactPartitionsRequest(topics=[CompactPartitionsTopic(room.topic, [0])])
    assert not ask(room.nodes[node], request, 0).topics[0].partitions[0].error_code


def is_clean(node: Node, topic: str) -> bool:
    found = ask(node, DescribeCompactionRequest(topics=[topic]), 0).topics[0].partitions[0]
    return not (found.is_triggered or found.is_running or found.dirty_bytes)


def table(node: Node, topic: str) -> dict[bytes | None, bytes | None]:
    """The newest value of each key in a replica's files."""
    return {one.key: one.value for batch in iter_batches(stored(node, topic)) for one in iter_records(batch)}
