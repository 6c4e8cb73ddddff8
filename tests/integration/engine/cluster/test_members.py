"""Nodes come to a running cluster and leave it: brokers without a vote, new voters, voters that go."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from kafka import KafkaConsumer, KafkaProducer
from support.clusters.node import Node
from support.clusters.real_cluster import running_nodes
from support.fakes.controller import CLUSTER_ID
from support.shared.cluster_members import as_controller, directory_of, newcomer, quorum_seen_by, seeds_of
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError
from logctl.engine.log.disk import RealDisk
from logctl.engine.storage.meta_properties import read_identity
from logctl.wire import errors
from logctl.wire.messages.add_raft_voter import AddRaftVoterRequest
from logctl.wire.messages.remove_raft_voter import RemoveRaftVoterRequest
from logctl.wire.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest
from logctl.wire.schema import Message

OTHER_CLUSTER = "bbbbbbbbbbbbbbbbbbbbbb"


def voters_seen_by(*nodes: Node) -> list[int]:
    return [one.node_id for one in quorum_seen_by(*nodes).voters]


def ask(node: Node, request: Message) -> Any:
    with Client(parse_addresses(node.address)) as client:
        return client.ask(client.entrance(Deadline(10)), request, Deadline(20))


def leader_of(node: Node, topic: str) -> int:
    found = AdminClient({"bootstrap.servers": node.address}).list_topics(topic, timeout=10)
    return int(found.topics[topic].partitions[0].leader)


def create(node: Node, name: str, replicas: list[int]) -> None:
    admin = AdminClient({"bootstrap.servers": node.address})
    admin.create_topics([NewTopic(name, 1, replica_assignment=[replicas])])[name].result(30)


def produce(node: Node, topic: str, numbers: range) -> None:
    producer = KafkaProducer(bootstrap_servers=node.address, acks="all")
    for number in numbers:
        producer.send(topic, str(number).encode())
    producer.flush()
    producer.close()


def read(node: Node, topic: str, count: int) -> list[int]:
    consumer = KafkaConsumer(
        topic, bootstrap_servers=node.address, auto_offset_reset="earliest", consumer_timeout_ms=20_000
    )
    seen = [int(next(consumer).value) for _ in range(count)]
    consumer.close()
    return seen


def test_a_broker_without_a_vote_leads_then_votes_and_a_voter_goes(tmp_path: Path) -> None:
    with running_nodes(tmp_path, 3, named=True) as nodes, newcomer(tmp_path, 4, seeds_of(nodes)) as fourth:
        quorum = quorum_seen_by(fourth)
        assert [one.node_id for one in quorum.voters] == [1, 2, 3]
        assert [one.node_id for one in quorum.observers] == [4]
        create(fourth, "orders", [4, 1, 2])
        assert leader_of(fourth, "orders") == 4
        produce(fourth, "orders", range(20))

        fourth.stop()
        wait_until(lambda: leader_of(nodes[1], "orders") in (1, 2), "another to lead when it is gone")
        listener = as_controller(fourth)
        fourth.start()
        answer = ask(
            fourth,
            AddRaftVoterRequest(
                cluster_id=CLUSTER_ID,
                timeout_ms=10_000,
                voter_id=4,
                voter_directory_id=directory_of(fourth),
                listeners=[listener],
            ),
        )
        assert (answer.error_code, answer.error_message) == (errors.NONE, None)
        assert voters_seen_by(fourth) == [1, 2, 3, 4]

        leader = quorum_seen_by(fourth).leader_id
        assert leader is not None
        everybody = {**nodes, 4: fourth}
        answer = ask(nodes[1], RemoveRaftVoterRequest(None, leader, directory_of(everybody[leader])))
        assert (answer.error_code, answer.error_message) == (errors.NONE, None)
        rest = sorted(set(everybody) - {leader})
        wait_until(lambda: quorum_seen_by(*everybody.values()).leader_id in rest, "another to lead the quorum")
        assert voters_seen_by(*everybody.values()) == rest
        wait_until(
            lambda: leader in [one.node_id for one in quorum_seen_by(*everybody.values()).observers],
            "the old leader to follow without a vote",
        )

        second = quorum_seen_by(*everybody.values()).leader_id
        assert second is not None
        everybody.pop(second).kill()
        alive = list(everybody.values())
        wait_until(lambda: quorum_seen_by(*alive).leader_id not in (second, None), "the two others to elect")
        create(everybody[leader], "after", sorted(everybody))
        wait_until(lambda: leader_of(alive[0], "orders") in everybody, "the partition to be led")
        produce(everybody[leader], "orders", range(20, 40))
        assert read(everybody[leader], "orders", 40) == list(range(40))


def test_fixed_voters_are_named_by_the_log_from_one_day_on(tmp_path: Path) -> None:
    with running_nodes(tmp_path, 3) as nodes:
        request = UpdateFeaturesRequest(
            timeout_ms=10_000, feature_updates=[FeatureUpdateKey("kraft.version", 1, upgrade_type=1)]
        )
        wait_until(lambda: ask(nodes[1], request).error_code == errors.NONE, "every voter to have told its directory")
        described = quorum_seen_by(nodes[2])
        assert [one.directory_id for one in described.voters] != [None, None, None]
        for node in nodes.values():
            node.stop()
            node.start()
        create(nodes[3], "orders", [1, 2, 3])
        assert voters_seen_by(nodes[1]) == [1, 2, 3]


def test_a_controller_that_may_join_by_itself_gets_a_vote(tmp_path: Path) -> None:
    with running_nodes(tmp_path, 1, named=True) as nodes:
        second = newcomer(tmp_path, 2, seeds_of(nodes))
        as_controller(second)
        second.settings = {**second.settings, "controller.quorum.auto.join.enable": "true"}
        with second:
            wait_until(lambda: voters_seen_by(nodes[1]) == [1, 2], "it to vote")
            assert quorum_seen_by(nodes[1]).addresses[2] in second.settings["listeners"]


def test_a_broker_of_another_cluster_is_turned_away(tmp_path: Path) -> None:
    with running_nodes(tmp_path, 1, named=True) as nodes:
        stranger = newcomer(tmp_path, 4, seeds_of(nodes), OTHER_CLUSTER)
        before = sorted(path.name for path in stranger.log_dir.rglob("*"))
        with pytest.raises(LogctlError, match="belongs to another cluster than this node"):
            stranger.start()
        after = sorted(path.name for path in stranger.log_dir.rglob("*"))
        assert set(before) <= set(after)
        assert read_identity(RealDisk(), str(stranger.log_dir)) is not None
