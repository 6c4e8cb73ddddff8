"""A broker whose log directories are all cordoned gets no new replica, by any request (KIP-1066)."""

import pytest
from support.fakes.controller import Cluster, new_topic, numbered_id

from logctl.engine.controller.partitions import create_partitions
from logctl.engine.controller.reassignments import alter_reassignments
from logctl.wire import errors
from logctl.wire.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignableTopic,
)
from logctl.wire.messages.create_partitions import (
    CreatePartitionsAssignment,
    CreatePartitionsRequest,
    CreatePartitionsTopic,
)
from logctl.wire.stored.broker_registration_change_record import BrokerRegistrationChangeRecord


@pytest.fixture
def cluster():
    """Three brokers, of which broker 3 is cordoned. The topic `wide` has a replica there, and `narrow` has none."""
    cluster = Cluster(brokers=3)
    cluster.create(new_topic("wide", assignment={0: [1, 2, 3]}), new_topic("narrow", assignment={0: [1, 2]}))
    cordon = {"broker_id": 3, "broker_epoch": cluster.epoch(3), "cordoned_log_dirs": [numbered_id(203)]}
    cluster.take([BrokerRegistrationChangeRecord(**cordon)])
    return cluster


def grow(cluster, name, replicas=None):
    assignments = replicas and [CreatePartitionsAssignment(broker_ids=replicas)]
    request = CreatePartitionsRequest(topics=[CreatePartitionsTopic(name=name, count=2, assignments=assignments)])
    return cluster.decide(create_partitions, request).results[0]


def move(cluster, name, replicas):
    topics = [ReassignableTopic(name, [ReassignablePartition(0, replicas)])]
    answer = cluster.decide(alter_reassignments, AlterPartitionReassignmentsRequest(topics=topics))
    return answer.responses[0].partitions[0]


@pytest.mark.parametrize(
    ("request_replica", "code"),
    [
        (lambda cluster: cluster.create(new_topic("new", replicas=3))[0], errors.INVALID_REPLICATION_FACTOR),
        (lambda cluster: cluster.create(new_topic("new", assignment={0: [3]}))[0], errors.INVALID_REPLICA_ASSIGNMENT),
        (lambda cluster: grow(cluster, "wide"), errors.INVALID_REPLICATION_FACTOR),
        (lambda cluster: grow(cluster, "narrow", [1, 3]), errors.INVALID_REPLICA_ASSIGNMENT),
        (lambda cluster: move(cluster, "narrow", [1, 3]), errors.INVALID_REPLICA_ASSIGNMENT),
    ],
    ids=["topic", "assigned topic", "partition", "assigned partition", "move"],
)
def test_a_new_replica_on_a_cordoned_broker_is_refused(cluster, request_replica, code):
    before = len(cluster.log)
    refusal = request_replica(cluster)
    assert (refusal.error_code, "cordoned" in (refusal.error_message or ""), len(cluster.log)) == (code, True, before)


def test_a_move_may_keep_the_replica_that_a_cordoned_broker_has(cluster):
    assert move(cluster, "wide", [3, 2, 1]).error_code == errors.NONE
    assert cluster.partition("wide").replicas == (3, 2, 1)


@pytest.mark.parametrize(("replicas", "brokers"), [(2, {1, 2}), (3, {1, 2, 3})])
def test_a_coordinator_s_topic_uses_a_cordoned_broker_only_if_the_others_are_too_few(cluster, replicas, brokers):
    cluster.create(new_topic("__consumer_offsets", partitions=3, replicas=replicas))
    partitions = cluster.image.topics["__consumer_offsets"].partitions.values()
    assert {broker for partition in partitions for broker in partition.replicas} == brokers
