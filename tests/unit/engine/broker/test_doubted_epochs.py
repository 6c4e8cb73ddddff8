"""A replica whose leader epochs may be wrong is scrubbed first, and makes no in-sync follower truncate its log."""

from __future__ import annotations

from support.fakes.in_memory_replicas import InMemoryReplicas

from logctl.engine.broker.partitions import leadership


def replicated() -> InMemoryReplicas:
    room = InMemoryReplicas()
    room.heal()
    for _ in range(3):
        room.produce(1)
        room.heal()
    return room


def test_a_leader_in_doubt_lets_no_follower_truncate() -> None:
    room = replicated()
    epochs = room.nodes[1].replica.log.epochs
    epochs.entries, epochs.is_doubted = [epochs.entries[0], (epochs.latest + 1, 2)], True
    before = {node_id: node.replica.log.cut_count for node_id, node in room.nodes.items()}
    for _ in range(30):
        while room.wire:
            room.deliver()
        room.pass_time(50)
    assert {node_id: node.replica.log.cut_count for node_id, node in room.nodes.items()} == before


def test_an_epoch_above_the_partitions_is_doubted() -> None:
    room = replicated()
    replica = room.nodes[2].replica
    leadership.follow(replica, room.partition)
    assert not replica.log.epochs.is_doubted
    replica.log.epochs.assign(256, 2)
    leadership.follow(replica, room.partition)
    assert replica.log.epochs.is_doubted
