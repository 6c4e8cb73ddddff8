"""A replica whose bytes rotted: set aside whole, copied anew, and not led by meanwhile."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path

from confluent_kafka import Producer
from support.clusters.fault_injection import FaultInjector
from support.clusters.node import Node
from support.command_runner import run_command
from support.waiting import wait_until

RECORDS = 40


def fill(room: FaultInjector, topic: str, replicas: list[int]) -> None:
    """Four segments of a megabyte, with ten records each."""
    room.create(topic, replicas=replicas, min_insync_replicas="2", segment_bytes=str(1 << 20))
    producer = Producer({"bootstrap.servers": room.bootstrap, "acks": "all", "batch.num.messages": 1})
    for number in range(RECORDS):
        producer.produce(topic, b"%d " % number + b"x" * 100_000)
    assert not producer.flush(60)
    room.wait_in_sync(topic, members=replicas)


def segments(node: Node, topic: str) -> list[Path]:
    return sorted((node.log_dir / f"{topic}-0").glob("*.log"))


def flip_a_bit(segment: Path) -> None:
    data = bytearray(segment.read_bytes())
    data[len(data) // 3] ^= 4
    segment.write_bytes(data)


def cut_nine_records_off(segment: Path) -> None:
    data = segment.read_bytes()
    segment.write_bytes(data[: len(data) // 10])


DAMAGE: dict[str, tuple[int, Callable[[Path], None]]] = {
    "flipped": (1, flip_a_bit),
    "holed": (1, Path.unlink),
    "shortened": (-1, cut_nine_records_off),
}
"""By topic, what is done to which of its segments."""


def set_aside(node: Node, topic: str) -> list[Path]:
    return list(node.log_dir.glob(f"{topic}-0.*-stray"))


def test_damaged_replicas_are_set_aside_and_copied_anew(room: FaultInjector) -> None:
    """Node 1 led them, and would again, being the preferred one; where node 3 leads, it followed."""
    for topic in DAMAGE:
        fill(room, topic, [1, 2, 3])
    fill(room, "followed", [3, 2, 1])
    damage = {**DAMAGE, "followed": (1, flip_a_bit)}
    node = room.nodes[1]
    node.stop()
    for topic, (place, harm) in damage.items():
        harm(segments(node, topic)[place])
    before = {(topic, one.name): one.read_bytes() for topic in damage for one in segments(node, topic)}
    node.start()
    for topic in damage:
        wait_until(lambda topic=topic: set_aside(node, topic), f"the folder of {topic} to be set aside")
        room.wait_in_sync(topic)
        room.replicas_match(topic)
    kept = {(topic, one.name): one.read_bytes() for topic in damage for one in set_aside(node, topic)[0].glob("*.log")}
    assert kept == before
    assert all(room.leader(topic) != 1 for topic in damage)


def test_a_move_ends_although_the_running_leader_is_damaged(room: FaultInjector) -> None:
    """The scrub has passed, so only the fetches of the new follower show the damage."""
    fill(room, "moved", [2, 1])
    flip_a_bit(segments(room.nodes[2], "moved")[1])
    server = ("-b", room.bootstrap)
    consumed = run_command("record", "consume", "moved", *server)
    assert consumed.code == 1
    assert "transfer-leader moved:0 --to 1" in consumed.err
    assert run_command("reassign", "move", "moved:0", "--to", "2,1,3", "-y", *server).code == 0
    room.wait_in_sync("moved", members=[1, 2, 3])
    room.replicas_match("moved")
    assert set_aside(room.nodes[2], "moved")
    assert "moved-0 on broker 2" in run_command("cluster", "health", "damaged-logs", "-o", "json", *server).out


def test_replicas_that_are_all_damaged_stay_in_use_until_one_is_repaired(room: FaultInjector) -> None:
    fill(room, "both", [2, 3])
    first, second = room.nodes[2], room.nodes[3]
    damaged = segments(first, "both")[0]
    content = damaged.read_bytes()
    flip_a_bit(damaged)
    flip_a_bit(segments(second, "both")[2])
    server = ("-b", room.bootstrap)

    def remedies() -> set[str]:
        health = run_command("cluster", "health", "damaged-logs", "-o", "json", *server).out
        return set(re.findall(r"transfer-leader both:0 --to (\d)", health))

    scrub = ("--broker-defaults", "-y", *server)
    assert run_command("config", "set", "log.scrub.interval.ms=1000", *scrub).code == 0
    wait_until(lambda: remedies() == {"2", "3"}, "health to name the intact copy of each damaged batch")
    assert run_command("config", "set", "--delete-config", "log.scrub.interval.ms", *scrub).code == 0
    room.wait_in_sync("both", members=[2, 3])
    producer = Producer({"bootstrap.servers": room.bootstrap, "acks": "all"})
    outcomes: list[object] = []
    producer.produce("both", b"next", on_delivery=lambda error, _: outcomes.append(error))
    producer.flush(60)
    assert outcomes == [None]
    assert not set_aside(first, "both") + set_aside(second, "both")

    first.stop()
    damaged.write_bytes(content)
    first.start()
    wait_until(lambda: set_aside(second, "both"), "the replica that is still damaged to be set aside")
    room.wait_in_sync("both", members=[2, 3])
    room.replicas_match("both")
