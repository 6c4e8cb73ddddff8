"""Segments that every replica of a compacted log has set aside return with the one that leads, and the others copy."""

from __future__ import annotations

from support.fakes.in_memory_replicas import InMemoryReplicas, Records
from support.generators.logs import compact

from logctl.engine.log.gaps import segment_bases
from logctl.engine.log.restored_segments import set_aside_bases
from logctl.engine.log.segment import SUFFIXES
from logctl.engine.simulation.disk import SimulatedDisk

PATH = "/data/orders-0"
KEPT = (0, 1, 3)
"""Of the six batches in each segment."""


def after_the_accident(holders: tuple[int, ...]) -> tuple[InMemoryReplicas, Records]:
    """Three brokers are down. Those in `holders` have set aside what lies behind the first gap, the others lost it.
    Answers also what the log should hold."""
    room = InMemoryReplicas()
    room.heal()
    for _ in range(3):
        for _ in range(6):
            room.produce(1)
        room.heal()
        for node in room.nodes.values():
            node.replica.log.appender.roll(room.now_ms)
            node.flush()
    room.produce(1)
    room.heal()
    kept = {offset: value for offset, value in room.acknowledged.items() if offset % 6 in KEPT}
    room.acknowledged, room.seen = {}, {}
    for node_id in room.ids:
        room.crash(node_id, power=False)
        shorten(room.disks[node_id], keeps=node_id in holders)
    return room, kept


def shorten(disk: SimulatedDisk, *, keeps: bool) -> None:
    compact(disk, PATH, lambda header: header.base_offset % 6 in KEPT)
    for base in segment_bases(disk.listdir(PATH)):
        for name in [f"{PATH}/{base:020d}{suffix}" for suffix in SUFFIXES if base]:
            if disk.exists(name):
                disk.rename(name, f"{name}.damaged") if keeps else disk.remove(name)


def start(room: InMemoryReplicas) -> None:
    for node_id in room.ids:
        room.register(node_id)
    room.heal()


def held(room: InMemoryReplicas) -> list[Records]:
    return [node.records() for _, node in sorted(room.nodes.items())]


def lead(room: InMemoryReplicas, node_id: int) -> None:
    room._decide(leader=node_id)
    for node in room.nodes.values():
        node.hear()


def test_the_first_leader_takes_them_back() -> None:
    room, kept = after_the_accident((1, 2, 3))
    start(room)
    assert held(room) == [kept] * 3
    room.produce(room.partition.leader)
    room.heal()
    assert max(room.acknowledged) == max(kept) + 1
    assert sum("were restored" in sentence for sentence in room.diary) == 1


def test_they_wait_until_their_replica_leads() -> None:
    room, kept = after_the_accident((2,))
    start(room)
    first = {offset: value for offset, value in kept.items() if offset < 6}
    assert held(room) == [first] * 3
    lead(room, 2)
    room.heal()
    assert held(room) == [kept] * 3


def test_a_leader_that_dies_with_them_has_them_still() -> None:
    """Nobody else had copied them, and the next leader goes on without."""
    room, kept = after_the_accident((2,))
    start(room)
    room.cut = {(1, 2), (3, 2)}
    lead(room, 2)
    assert room.nodes[2].records() == kept
    room.crash(2, power=True)
    room.fence(2)
    room.heal()
    assert len({len(records) for records in held(room)}) == 1
    aside = set_aside_bases(room.disks[2].listdir(PATH))
    assert aside, "cut off, and kept"
    if room.partition.leader != 2:
        lead(room, 2)
        room.heal()
    assert held(room) == [kept] * 3
