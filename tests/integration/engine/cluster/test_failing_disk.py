"""A node whose disk fails to take writes: others lead its partitions within moments, nothing is lost, and the node
returns without a restart."""

from __future__ import annotations

import resource
from functools import partial
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from kafka.admin import KafkaAdminClient, NewTopic
from support.clusters.node import Node
from support.clusters.real_cluster import partitions_seen_by, running_nodes
from support.command_runner import run_command
from support.fakes.controller import CLUSTER_ID
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.common.identifiers import new_uuid
from logctl.engine.log.disk import RealDisk
from logctl.engine.storage.meta_properties import format_directories
from logctl.local import local_nodes
from logctl.wire import errors
from logctl.wire.messages.describe_log_dirs import DescribeLogDirsRequest

ROOM_BYTES = 4 << 20
RECORD_BYTES = 100_000
RECORDS = 80


def break_disk(node: Node, log_dir: Path) -> None:
    """Let writes beyond four megabytes of a file fail, and the node's probes of the directory too."""
    resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (ROOM_BYTES, resource.RLIM_INFINITY))
    (log_dir / "meta.properties").rename(log_dir / "away")


def repair_disk(node: Node, log_dir: Path) -> None:
    resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    (log_dir / "away").rename(log_dir / "meta.properties")


def describe(node: Node) -> dict[int, tuple[int, list[int]]]:
    """(leader, in sync) of each partition."""
    partitions = partitions_seen_by(node, "orders")
    return {number: (partition.leader_id, sorted(partition.isr_nodes)) for number, partition in partitions.items()}


def has_left(nodes: dict[int, Node], partition: int) -> bool:
    leader, isr = describe(nodes[2])[partition]
    return leader in (2, 3) and isr == [2, 3]


def all_in_sync(nodes: dict[int, Node]) -> bool:
    return all(isr == [1, 2, 3] for _, isr in describe(nodes[2]).values())


def create(nodes: dict[int, Node], partitions: int) -> None:
    admin = KafkaAdminClient(bootstrap_servers=nodes[1].address)
    placed = {number: [1, 2, 3] for number in range(partitions)}
    least = {"min.insync.replicas": "2"}
    admin.create_topics([NewTopic("orders", -1, -1, replica_assignments=placed, topic_configs=least)])
    admin.close()


def produce(nodes: dict[int, Node], partition: int, records: int = RECORDS) -> None:
    """Every record is acknowledged, by whoever leads."""
    addresses = ",".join(one.address for one in nodes.values())
    producer = Producer({"bootstrap.servers": addresses, "acks": "all", "linger.ms": 0, "batch.num.messages": 1})
    told: list[Any] = []
    for number in range(records):
        value = b"%d " % number + b"x" * RECORD_BYTES
        producer.produce("orders", value, partition=partition, on_delivery=lambda error, message: told.append(error))
    assert not producer.flush(60)
    assert told == [None] * records


def read(nodes: dict[int, Node], partition: int) -> list[int]:
    addresses = ",".join(one.address for one in nodes.values())
    consumer = Consumer({"bootstrap.servers": addresses, "group.id": "readers", "enable.auto.commit": False})
    consumer.assign([TopicPartition("orders", partition, 0)])
    values: list[int] = []

    def has_all() -> bool:
        message = consumer.poll(0.2)
        if message is not None and not message.error():
            values.append(int(message.value().split()[0]))
        return len(set(values)) == RECORDS

    wait_until(has_all, "every record")
    consumer.close()
    return sorted(set(values))


def critical_findings(node: Node) -> set[tuple[str, str]]:
    [report] = run_command("cluster", "health", "-o", "json", "-b", node.address).json["clusters"]
    return {(one["check"], one["subject"]) for one in report["findings"] if one["severity"] == "critical"}


def directory_errors(node: Node) -> dict[str, int]:
    with Client(parse_addresses(node.address)) as client:
        answer: Any = client.ask(parse_addresses(node.address)[0], DescribeLogDirsRequest(topics=None), Deadline(10))
    return {one.log_dir: one.error_code for one in answer.results}


def test_a_directory_that_takes_no_more_gives_its_leaders_away(tmp_path: Path) -> None:
    log_dir, extra = local_nodes.log_dir_of(tmp_path, 1), tmp_path / "extra"
    extra.mkdir()
    paths = [str(log_dir), str(extra)]
    format_directories(RealDisk(), paths, cluster_id=CLUSTER_ID, node_id=1, new_uuid=new_uuid, now_ms=0)
    with running_nodes(tmp_path, 3, settings_of={1: {"log.dirs": ",".join(paths)}}) as nodes:
        create(nodes, 2)
        wait_until(lambda: any(extra.glob("orders-?")), "a partition to lie in the other directory")
        [hit] = [int(one.name[-1]) for one in extra.glob("orders-?")]
        produce(nodes, hit, records=1)
        break_disk(nodes[1], extra)
        produce(nodes, hit)
        wait_until(partial(has_left, nodes, hit), "others to lead and be in sync")
        assert describe(nodes[1])[1 - hit] == (1, [1, 2, 3]), "the other directory is as before"
        assert directory_errors(nodes[1]) == {str(log_dir): errors.NONE, str(extra): errors.KAFKA_STORAGE_ERROR}
        assert f"The log directory {extra} and its" in nodes[1].diary
        assert read(nodes, hit) == list(range(RECORDS))
        repair_disk(nodes[1], extra)
        wait_until(partial(all_in_sync, nodes), "node 1 to be in sync again")
        nodes[1].stop()


def test_a_node_whose_only_directory_fails_withdraws_and_returns_by_itself(tmp_path: Path) -> None:
    log_dir = local_nodes.log_dir_of(tmp_path, 1)
    with running_nodes(tmp_path, 3, {"log.dir.failure.timeout.ms": "600000"}) as nodes:
        create(nodes, 1)
        produce(nodes, 0, records=1)
        break_disk(nodes[1], log_dir)
        produce(nodes, 0)
        wait_until(partial(has_left, nodes, 0), "others to lead and be in sync")
        assert read(nodes, 0) == list(range(RECORDS))
        wait_until(lambda: ("offline-log-dirs", "broker 1") in critical_findings(nodes[2]), "health to name the disk")
        assert run_command("topic", "list", "-b", f"{nodes[1].address},{nodes[2].address}").code == 0
        alone = run_command("topic", "list", "-b", nodes[1].address)
        assert (alone.code, str(log_dir) in alone.err) == (7, True)
        repair_disk(nodes[1], log_dir)
        wait_until(partial(all_in_sync, nodes), "node 1 to be in sync again")
        nodes[1].stop()
        assert "fault of the node" not in nodes[1].diary
