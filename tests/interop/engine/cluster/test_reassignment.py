"""Partitions move between three real nodes at the word of Apache's own tools, and leadership with them."""

from __future__ import annotations

import json
from functools import partial
from pathlib import Path
from typing import Any, Final

from kafka import KafkaConsumer, KafkaProducer
from support.clients.tools import Shell, shared_tools
from support.clusters.metadata_barrier import MetadataBarrier
from support.clusters.node import Node
from support.shared.cluster_reassignment import create, is_so, nodes, seen
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignableTopic,
)
from logctl.wire.messages.list_partition_reassignments import (
    ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsTopics,
)

__all__ = ["nodes"]

REASSIGN: Final = "reassign.ReassignPartitionsCommand"


def plan(folder: Path, topic: str, replicas: list[int]) -> str:
    file = folder / "reassignment.json"
    wanted = {"version": 1, "partitions": [{"topic": topic, "partition": 0, "replicas": replicas}]}
    file.write_text(json.dumps(wanted))
    return str(file)


def reassign(node: Node, topic: str, replicas: list[int] | None) -> None:
    """Apache's tool names no broker that is fenced, and to take something back it wants to ask every broker."""
    wanted = [ReassignableTopic(topic, [ReassignablePartition(0, replicas)])]
    with Client(parse_addresses(node.address)) as client:
        answer: Any = Cluster(client).ask(AlterPartitionReassignmentsRequest(topics=wanted), Deadline(10))
    assert [one.error_code for one in answer.responses[0].partitions] == [0]


def under_way(node: Node, topic: str) -> list[int]:
    """Of the first two partitions."""
    asked = ListPartitionReassignmentsRequest(topics=[ListPartitionReassignmentsTopics(topic, [0, 1])])
    with Client(parse_addresses(node.address)) as client:
        answer: Any = Cluster(client).ask(asked, Deadline(10))
    return [one.partition_index for topic in answer.topics for one in topic.partitions]


def test_a_partition_moves_with_all_that_is_in_it(nodes: dict[int, Node], tmp_path: Path) -> None:
    create(nodes, "orders", [1, 2])
    producer = KafkaProducer(bootstrap_servers=nodes[1].address, acks="all")
    for number in range(500):
        producer.send("orders", b"%d" % number)
    producer.close()
    file = plan(tmp_path, "orders", [3, 2])
    shell = Shell(shared_tools(), nodes[2], MetadataBarrier([node.port for node in nodes.values()]).wait)
    assert "Successfully started" in shell.ask(REASSIGN, "--reassignment-json-file", file, "--execute")
    wait_until(lambda: seen(nodes[1], "orders")[1:] == ([3, 2], [2, 3]), "the partition to lie on 3 and 2")
    assert "is completed" in shell.ask(REASSIGN, "--reassignment-json-file", file, "--verify")
    assert "No partition reassignments found" in shell.ask(REASSIGN, "--list")
    wait_until(partial(is_so, nodes[1], "orders", (3, [3, 2], [2, 3])), "the preferred replica to lead")
    consumer = KafkaConsumer(
        "orders", bootstrap_servers=nodes[1].address, auto_offset_reset="earliest", consumer_timeout_ms=5_000
    )
    values = []
    for record in consumer:
        values.append(int(record.value))
        if len(values) == 500:
            break
    consumer.close()
    assert values == list(range(500))


def test_what_cannot_be_completed_is_listed_and_taken_back(nodes: dict[int, Node]) -> None:
    create(nodes, "orders", [1, 2])
    nodes[3].kill()
    reassign(nodes[1], "orders", [1, 3])
    shell = Shell(shared_tools(), nodes[2])
    listed = shell.ask(REASSIGN, "--list")
    assert "orders-0: replicas: 1,3,2. adding: 3. removing: 2." in listed
    assert under_way(nodes[1], "orders") == under_way(nodes[2], "orders") == [0]
    reassign(nodes[1], "orders", None)
    assert "No partition reassignments found" in shell.ask(REASSIGN, "--list")
    wait_until(partial(is_so, nodes[1], "orders", (1, [1, 2], [1, 2])), "everything to be as before")
