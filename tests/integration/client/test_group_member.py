"""Group membership with both protocols, against a real node."""

from __future__ import annotations

import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions
from confluent_kafka.admin import AdminClient, NewTopic
from support.clusters.node import running_node
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.group_member import (
    ClassicMembership,
    ConsumerMembership,
    GroupMember,
    GroupOccupied,
    first_member,
)
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed
from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest

TIMEOUT_S = 60
PARTITIONS = {("orders", 0), ("orders", 1)}


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    settings = {"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1"}
    with running_node(tmp_path_factory.mktemp("node"), settings) as node:
        admin = AdminClient({"bootstrap.servers": node.address})
        admin.create_topics([NewTopic("orders", 2)])["orders"].result(TIMEOUT_S)
        del admin  # closes its connections
        yield node.address


@pytest.fixture
def admin(address):
    return AdminClient({"bootstrap.servers": address})


class Group:
    """A new group. Each member has its own connections; `events` are the rebalance callbacks of all members."""

    def __init__(self, address, stack):
        self.name = uuid.uuid4().hex
        self.events = []
        self.connect = lambda: Coordinators(Cluster(stack.enter_context(Client(parse_addresses(address)))))
        self.observer = self.connect()

    def consumer(self, name):
        def callback(kind):
            return lambda partitions, *_: self.events.append((name, kind, partitions))

        membership = ConsumerMembership(lambda: ["orders"], *map(callback, ("assigned", "revoked", "lost")))
        return GroupMember(self.connect(), self.name, membership)

    def classic(self, name):
        return GroupMember(self.connect(), self.name, ClassicMembership("lock", name, name, heartbeat_interval_s=0.05))

    def owner(self):
        return first_member(self.observer, self.name, Deadline(TIMEOUT_S))


@pytest.fixture
def group(address, admin):
    with ExitStack() as stack:
        yield Group(address, stack)


def joined(member):
    assert member.join(Deadline(TIMEOUT_S))
    return member


def rebalance(*members):
    def is_balanced():
        for member in members:
            member.heartbeat(Deadline(TIMEOUT_S))
        return all(len(member.assignment) == len(PARTITIONS) // len(members) for member in members)

    wait_until(is_balanced, "equal assignments")


def test_a_partition_is_revoked_before_it_is_reassigned_and_returns_when_its_owner_leaves(group):
    first = joined(group.consumer("first"))
    rebalance(first)
    second = joined(group.consumer("second"))
    rebalance(first, second)
    moved = second.assignment
    second.leave(Deadline(TIMEOUT_S))
    rebalance(first)
    assert group.events == [
        ("first", "assigned", PARTITIONS),
        ("first", "revoked", moved),
        ("second", "assigned", moved),
        ("first", "assigned", moved),
    ]


def test_a_removed_consumer_loses_its_partitions_and_joins_again(group, admin):
    member = joined(group.consumer("only"))
    rebalance(member)
    [listed] = admin.describe_consumer_groups([group.name])[group.name].result(TIMEOUT_S).members
    group.observer.cluster.ask(ConsumerGroupHeartbeatRequest(group.name, listed.member_id, -1), Deadline(TIMEOUT_S))
    rebalance(member)
    assert group.events == [("only", kind, PARTITIONS) for kind in ("assigned", "lost", "assigned")]


@pytest.mark.parametrize("protocol", [Group.consumer, Group.classic])
def test_only_a_member_commits_until_the_group_is_empty(group, admin, protocol):
    member, outsider = joined(protocol(group, "member")), protocol(group, "outsider")
    member.commit({("orders", 0): 7}, Deadline(TIMEOUT_S))
    with pytest.raises(OperationFailed, match="UNKNOWN_MEMBER_ID"):
        outsider.commit({("orders", 0): 8}, Deadline(TIMEOUT_S))
    member.leave(Deadline(TIMEOUT_S))
    outsider.commit({("orders", 1): 9}, Deadline(TIMEOUT_S))
    listed = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group.name)])[group.name].result(TIMEOUT_S)
    assert {entry.partition: entry.offset for entry in listed.topic_partitions} == {0: 7, 1: 9}


def test_a_classic_member_excludes_other_protocol_names_until_it_leaves(group):
    ann, bob = joined(group.classic("ann")), group.classic("bob")
    with pytest.raises(GroupOccupied, match="its member ann"):
        bob.join(Deadline(TIMEOUT_S))
    ann.leave(Deadline(TIMEOUT_S))
    joined(bob)
    assert group.owner() == "bob"


def test_background_heartbeats_rejoin_a_removed_member_until_they_are_cancelled(group):
    ann, lifetime = joined(group.classic("ann")), Deadline(0)
    group.classic("ann").leave(Deadline(TIMEOUT_S))
    assert group.owner() == ""
    with ThreadPoolExecutor() as threads:
        heartbeats = threads.submit(ann.keep_alive, lifetime, TIMEOUT_S)
        try:
            wait_until(lambda: group.owner() == "ann", "the member to join again")
        finally:
            lifetime.cancel()
        heartbeats.result(TIMEOUT_S)


def test_background_heartbeats_end_when_another_member_has_taken_the_group(group):
    ann = joined(group.classic("ann"))
    group.classic("ann").leave(Deadline(TIMEOUT_S))
    joined(group.classic("bob"))
    with pytest.raises(GroupOccupied, match="its member bob"):
        ann.keep_alive(Deadline(0), TIMEOUT_S)
