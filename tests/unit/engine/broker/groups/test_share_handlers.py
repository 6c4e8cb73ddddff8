"""Share groups through a whole node, with its share coordinator: heartbeats, offsets, deletion and other kinds."""

from __future__ import annotations

import pytest
from support.fakes.share_state_node import ShareStateNode

from logctl.engine.broker.shares.state.model import StateAnswer, StateWrite
from logctl.engine.monitoring.broker_metrics import of_groups
from logctl.wire import errors
from logctl.wire.messages.alter_share_group_offsets import (
    AlterShareGroupOffsetsRequest,
    AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
)
from logctl.wire.messages.consumer_group_describe import ConsumerGroupDescribeRequest
from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest
from logctl.wire.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsTopic
from logctl.wire.messages.delete_groups import DeleteGroupsRequest
from logctl.wire.messages.delete_share_group_offsets import (
    DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsRequestTopic,
)
from logctl.wire.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from logctl.wire.messages.describe_groups import DescribeGroupsRequest
from logctl.wire.messages.describe_share_group_offsets import (
    DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsRequestTopic,
)
from logctl.wire.messages.heartbeat import HeartbeatRequest
from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from logctl.wire.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from logctl.wire.messages.leave_group import LeaveGroupRequest, MemberIdentity
from logctl.wire.messages.list_groups import ListGroupsRequest
from logctl.wire.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from logctl.wire.messages.offset_delete import OffsetDeleteRequest
from logctl.wire.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.messages.share_group_describe import ShareGroupDescribeRequest
from logctl.wire.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from logctl.wire.messages.sync_group import SyncGroupRequest
from logctl.wire.records import NewRecord, build_batch

GROUP_RESOURCE = 32


class Node(ShareStateNode):
    def __init__(self, folder):
        super().__init__(folder, group_share_assignment_interval_ms="0")
        self.find("jobs")

    def answer(self, body, version):
        asked = self.send(body, version)
        for _ in range(4):
            self.settle()
            self.pass_time(50)
        self.settle()
        return asked.answer

    def beat(self, epoch, topics=None, member="a", group="jobs"):
        return self.answer(ShareGroupHeartbeatRequest(group, member, epoch, None, topics), 1)

    def join(self):
        """The response with which the member gets its partitions."""
        return self.beat(self.beat(0, ["orders"]).member_epoch)

    def alter(self, offsets, topic="orders", group="jobs"):
        partitions = [AlterShareGroupOffsetsRequestPartition(*entry) for entry in offsets.items()]
        return self.answer(
            AlterShareGroupOffsetsRequest(group, [AlterShareGroupOffsetsRequestTopic(topic, partitions)]), 0
        )

    def offsets(self, topics=None):
        """Start offset and lag by topic and partition."""
        asked = topics and [DescribeShareGroupOffsetsRequestTopic(*topic) for topic in topics.items()]
        request = DescribeShareGroupOffsetsRequest(groups=[DescribeShareGroupOffsetsRequestGroup("jobs", asked)])
        [group] = self.answer(request, 1).groups
        assert group.error_code == 0
        return {
            (topic.topic_name, partition.partition_index): partition.error_code
            or (partition.start_offset, partition.lag)
            for topic in group.topics
            for partition in topic.partitions
        }

    def delete_offsets(self, *topics):
        request = DeleteShareGroupOffsetsRequest("jobs", list(map(DeleteShareGroupOffsetsRequestTopic, topics)))
        response = self.answer(request, 0)
        return response.error_code or [topic.error_code for topic in response.responses]

    def delete_groups(self, *groups):
        return [result.error_code for result in self.answer(DeleteGroupsRequest(list(groups)), 2).results]

    def listed(self, **filters):
        return {group.group_id: group.group_state for group in self.answer(ListGroupsRequest(**filters), 5).groups}

    def commit(self, group):
        topics = [OffsetCommitRequestTopic("orders", partitions=[OffsetCommitRequestPartition(0, 1)])]
        return self.answer(OffsetCommitRequest(group_id=group, topics=topics), 9).topics[0].partitions[0].error_code

    def configure(self, name, value):
        resource = AlterConfigsResource(GROUP_RESOURCE, "jobs", [AlterableConfig(name, 0, value)])
        return self.ask(IncrementalAlterConfigsRequest([resource]), 1).responses[0].error_code

    def reload_shard(self):
        groups = self.broker.groups
        groups._close(groups.partition_of("jobs"), self.now_ms)
        groups._follow_leaders(self.now_ms)
        self.load()

    def hold(self, monkeypatch, method):
        """Keep the calls of a method of the state client; the returned list gets their arguments."""
        calls = []
        monkeypatch.setattr(self.broker.share_state, method, lambda *arguments, **_: calls.append(arguments))
        return calls


@pytest.fixture
def node(tmp_path):
    return Node(tmp_path)


def assigned(response):
    return [number for topic in response.assignment.topic_partitions for number in topic.partitions]


def fail(calls):
    while calls:
        calls.pop()[-1](StateAnswer(errors.COORDINATOR_NOT_AVAILABLE))


def test_partitions_are_assigned_once_they_have_state(node):
    first = node.beat(0, ["orders"])
    assert (first.member_epoch, assigned(first), first.heartbeat_interval_ms) == (2, [], 5000)
    second = node.beat(2)
    assert (second.member_epoch, assigned(second)) == (3, [0, 1, 2, 3])
    assert node.beat(3).assignment is None
    assert node.call("read", 0).state_epoch == 2
    [group] = node.answer(ShareGroupDescribeRequest(["jobs"]), 1).groups
    assert (group.group_state, group.group_epoch, group.assignor_name) == ("Stable", 3, "simple")
    assert assigned(group.members[0]) == [0, 1, 2, 3]


def test_a_failed_initialization_is_repeated_with_a_higher_epoch_and_the_same_start(node, monkeypatch):
    calls = node.hold(monkeypatch, "initialize")
    assert assigned(node.beat(0, ["orders"])) == []
    assert (node.beat(2).assignment, len(calls)) == (None, 4)
    calls.pop()[-1](StateAnswer())
    fail(calls)
    assert node.beat(2).assignment is None
    assert [call[1:3] for call in calls] == [(3, -1)] * 4
    assert "COORDINATOR_NOT_AVAILABLE" in node.said("groups")[-1]


def test_added_partitions_start_at_their_first_record(node):
    epoch = node.join().member_epoch
    node.ask(CreatePartitionsRequest([CreatePartitionsTopic("orders", 5, None)], 1000), 3)
    assert assigned(node.beat(node.beat(epoch).member_epoch)) == [0, 1, 2, 3, 4]
    assert node.offsets({"orders": [3, 4]}) == {("orders", 3): (-1, -1), ("orders", 4): (0, 0)}


def test_a_topic_that_is_created_again_starts_anew(node):
    node.alter({0: 7})
    epoch = node.join().member_epoch
    node.ask(DeleteTopicsRequest([DeleteTopicState("orders")], [], 1000), 6)
    node.create("orders", 1)
    without = node.beat(epoch)
    assert (assigned(without), assigned(node.beat(without.member_epoch))) == ([], [0])
    assert node.offsets() == {("orders", 0): (-1, -1)}


def test_the_lag_leaves_out_completed_records(node):
    records = build_batch([NewRecord(None, b"job")] * 10)
    topic = TopicProduceData("orders", partition_data=[PartitionProduceData(0, records)])
    node.say(ProduceRequest(acks=-1, timeout_ms=1000, topic_data=[topic]), 9)
    [altered] = node.alter({0: 2, 9: 0}).responses
    assert [partition.error_code for partition in altered.partitions] == [0, errors.UNKNOWN_TOPIC_OR_PARTITION]
    assert (node.offsets(), node.listed()) == ({("orders", 0): (2, 8)}, {"jobs": "Empty"})
    assert node.call("write", StateWrite(1, 0, 3, 2, [(5, 6, 2, 1)])).code == 0
    assert node.offsets({"orders": [0, 9], "none": [0]}) == {
        ("orders", 0): (3, 5),
        ("orders", 9): (-1, -1),
        ("none", 0): (-1, -1),
    }


def test_a_state_that_cannot_be_read_is_an_error(node, monkeypatch):
    monkeypatch.setattr("logctl.engine.broker.shares.state.client.TIMEOUT_MS", 0)
    monkeypatch.setattr(node.broker.share_state, "_create_topic", lambda: None)
    assert node.offsets({"orders": [0]}) == {("orders", 0): errors.COORDINATOR_NOT_AVAILABLE}


def test_a_reset_of_nothing_makes_no_group(node):
    assert node.alter({0: 1}, "none").responses[0].partitions[0].error_code == errors.UNKNOWN_TOPIC_OR_PARTITION
    assert (node.listed(), node.delete_offsets("orders")) == ({}, errors.GROUP_ID_NOT_FOUND)


def test_only_an_empty_group_is_reset_or_deleted(node):
    node.join()
    assert {node.alter({0: 1}).error_code, node.delete_offsets("orders"), *node.delete_groups("jobs")} == {
        errors.NON_EMPTY_GROUP
    }
    node.beat(-1)
    node.alter({0: 1})
    assert node.delete_offsets("orders", "none") == [0, errors.UNKNOWN_TOPIC_OR_PARTITION]
    assert node.delete_offsets("orders") == [errors.UNKNOWN_TOPIC_OR_PARTITION]
    assert (node.offsets(), node.call("summarize").start_offset) == ({}, -1)


def test_an_interrupted_deletion_is_completed_by_the_next(node, monkeypatch):
    node.alter({0: 1})
    node.commit("plain")
    calls = node.hold(monkeypatch, "delete")
    asked = node.send(DeleteGroupsRequest(["jobs", "plain"]), 2)
    node.settle()
    fail(calls)
    node.settle()
    assert [result.error_code for result in asked.answer.results] == [errors.COORDINATOR_NOT_AVAILABLE, 0]
    assert node.listed() == {"jobs": "Empty"}
    monkeypatch.undo()
    assert node.delete_groups("jobs", "plain") == [0, errors.GROUP_ID_NOT_FOUND]
    assert (node.listed(), node.call("summarize").start_offset) == ({}, -1)


def test_a_member_that_joins_during_the_deletion_keeps_the_group_and_gets_new_state(node, monkeypatch):
    node.alter({0: 1})
    calls = node.hold(monkeypatch, "delete")
    asked = node.send(DeleteGroupsRequest(["jobs"]), 2)
    node.settle()
    assert node.join().assignment is None
    for call in calls:
        call[-1](StateAnswer())
    node.settle()
    assert asked.answer.results[0].error_code == errors.NON_EMPTY_GROUP
    assert assigned(node.beat(node.beat(2).member_epoch)) == [0, 1, 2, 3]
    assert node.offsets()["orders", 0] == (-1, -1)


def test_a_change_ends_when_its_shard_is_loaded_again(node, monkeypatch):
    calls = node.hold(monkeypatch, "initialize")
    node.beat(0, ["orders"])
    node.reload_shard()
    for call in calls:
        call[-1](StateAnswer())
    assert node.offsets() == {}
    monkeypatch.undo()
    assert assigned(node.beat(node.beat(2).member_epoch)) == [0, 1, 2, 3]


def test_a_former_coordinator_does_not_repeat_a_deletion(node, monkeypatch):
    node.alter({0: 1})
    with monkeypatch.context() as patch:
        patch.setattr(node.broker.share_state, "_coordinator_of", lambda key: -1)
        asked = node.send(DeleteGroupsRequest(["jobs"]), 2)
        node.settle()
        node.reload_shard()
    assert node.call("summarize").start_offset == 1
    node.listed()
    assert asked.answer.results[0].error_code == errors.NOT_COORDINATOR


def test_topics_need_their_rights(node, monkeypatch):
    node.join()
    monkeypatch.setattr(node.broker.authorization, "may", lambda _request, _action, _type, name, **_: name != "orders")
    assert node.answer(ShareGroupDescribeRequest(["jobs"]), 1).groups[0].error_code == errors.TOPIC_AUTHORIZATION_FAILED
    node.beat(-1)
    assert (node.offsets(), node.delete_offsets("orders")) == ({}, [errors.TOPIC_AUTHORIZATION_FAILED])
    monkeypatch.undo()
    assert len(node.offsets()) == 4


def test_groups_are_counted_by_type_and_state(node):
    node.commit("plain")
    node.join()
    groups, members = (
        {labels: n for labels, n in family.rows if n} for family in of_groups(node.broker.groups) if family
    )
    assert (groups, members) == ({("classic", "Empty"): 1, ("share", "Stable"): 1}, {("share",): 1})


def test_other_protocols_refuse_a_share_group(node):
    node.join()
    node.beat(-1)
    join = JoinGroupRequest("jobs", 10_000, 10_000, "", None, "consumer", [JoinGroupRequestProtocol("range", b"")])
    assert node.answer(join, 9).error_code == errors.INCONSISTENT_GROUP_PROTOCOL
    assert {
        node.answer(HeartbeatRequest("jobs", 1, "a"), 4).error_code,
        node.answer(SyncGroupRequest("jobs", 1, "a"), 3).error_code,
        node.answer(LeaveGroupRequest("jobs", members=[MemberIdentity("a")]), 5).members[0].error_code,
    } == {errors.UNKNOWN_MEMBER_ID}
    beat = ConsumerGroupHeartbeatRequest(
        "jobs", "a", 0, rebalance_timeout_ms=1, subscribed_topic_names=["orders"], topic_partitions=[]
    )
    assert {
        node.answer(beat, 1).error_code,
        node.answer(ConsumerGroupDescribeRequest(["jobs"]), 1).groups[0].error_code,
        node.answer(DescribeGroupsRequest(["jobs"]), 6).groups[0].error_code,
        node.answer(OffsetDeleteRequest("jobs"), 0).error_code,
        node.commit("jobs"),
    } == {errors.GROUP_ID_NOT_FOUND}
    [fetched] = node.answer(OffsetFetchRequest(groups=[OffsetFetchRequestGroup("jobs", topics=None)]), 9).groups
    assert (fetched.error_code, fetched.topics) == (0, [])


def test_a_share_group_does_not_replace_an_empty_group(node):
    node.commit("plain")
    node.join()
    assert {
        node.beat(0, ["orders"], group="plain").error_code,
        node.alter({0: 1}, group="plain").error_code,
        node.answer(ShareGroupDescribeRequest(["plain"]), 1).groups[0].error_code,
    } == {errors.GROUP_ID_NOT_FOUND}
    assert node.listed(types_filter=["Share"]) == node.listed(states_filter=[" stable"]) == {"jobs": "Stable"}


@pytest.mark.parametrize(
    ("epoch", "topics", "member", "group"),
    [(0, [], "a", "g"), (-2, None, "a", "g"), (0, ["t"], "", "g"), (0, ["t"], "a" * 37, "g"), (0, ["t"], "a", " ")],
)
def test_invalid_heartbeats(node, epoch, topics, member, group):
    assert node.beat(epoch, topics, member, group).error_code == errors.INVALID_REQUEST


def test_without_the_feature_nothing_is_served(node, monkeypatch):
    monkeypatch.setitem(node.broker.image.features, "share.version", 0)
    describe = DescribeShareGroupOffsetsRequest(groups=[DescribeShareGroupOffsetsRequestGroup("jobs", None)])
    assert {
        node.beat(0, ["orders"]).error_code,
        node.alter({0: 1}).error_code,
        node.delete_offsets("orders"),
        node.answer(describe, 1).groups[0].error_code,
        node.answer(ShareGroupDescribeRequest(["jobs"]), 1).groups[0].error_code,
    } == {errors.UNSUPPORTED_VERSION}


def test_a_config_holds_at_once_and_only_for_its_group(node):
    settings = node.broker.groups.share_settings
    assert settings("jobs").offset_reset == "latest"
    assert node.configure("share.auto.offset.reset", "by_duration:pt1m0,5s") == 0
    assert node.configure("share.heartbeat.interval.ms", "6000") == 0
    assert (settings("jobs").offset_reset_duration_ms, settings("other").offset_reset) == (60_500, "latest")
    assert node.beat(0, ["orders"]).heartbeat_interval_ms == 6000


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("errors.deadletterqueue.topic.name", "__dlq"),
        ("share.auto.offset.reset", "by_duration:-PT1S"),
        ("share.auto.offset.reset", "by_duration:PT"),
        ("share.auto.offset.reset", "none"),
        ("share.delivery.count.limit", "11"),
    ],
)
def test_invalid_configs(node, name, value):
    assert node.configure(name, value) == errors.INVALID_CONFIG
