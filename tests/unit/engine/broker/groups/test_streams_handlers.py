"""Requests about streams groups through a whole node: versions, internal topics, listing and the feature."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from support.fakes.group_node import GroupNode
from support.fakes.streams_groups import assigned, heartbeat_request, statuses, subtopology, tasks

from logctl.engine.controller.image import ResourceType
from logctl.wire import errors
from logctl.wire.messages.list_groups import ListGroupsRequest
from logctl.wire.messages.streams_group_describe import StreamsGroupDescribeRequest
from logctl.wire.messages.streams_group_heartbeat import KeyValue, TopicInfo, Topology
from logctl.wire.messages.streams_group_topology_description_update import StreamsGroupTopologyDescriptionUpdateRequest
from logctl.wire.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest

AT_ONCE = {"group_streams_initial_rebalance_delay_ms": "0", "group_streams_assignment_interval_ms": "0"}


@pytest.fixture
def node(tmp_path: Path) -> GroupNode:
    return GroupNode(tmp_path, **AT_ONCE)


def join(node: GroupNode, *stores: Any, member: str = "a", version: int = 1) -> Any:
    topology = Topology(0, [subtopology("0", ["orders"], stores=stores)])
    return node.say(heartbeat_request(member, topology=topology), version)


def listed(node: GroupNode, *states: str) -> list[tuple[str, ...]]:
    groups = node.say(ListGroupsRequest(states_filter=list(states), types_filter=["Streams"]), 5).groups
    return [(group.group_id, group.protocol_type, group.group_state) for group in groups]


@pytest.mark.parametrize("version", [0, 1])
def test_internal_topics_are_created_as_asked_and_then_tasks_are_assigned(node, version):
    joined = join(node, TopicInfo("log", topic_configs=[KeyValue("cleanup.policy", "compact")]), version=version)
    assert statuses(joined) == ["MISSING_INTERNAL_TOPICS"]
    assert len(node.broker.image.topics["log"].partitions) == 4
    assert node.broker.image.configs[ResourceType.TOPIC, "log"] == {"cleanup.policy": "compact"}
    assert (listed(node, "not_ready"), listed(node, "stable")) == ([("g", "streams", "NotReady")], [])
    ready = node.say(heartbeat_request("a", joined.member_epoch), version)
    assert (statuses(ready), assigned(ready)) == ([], tasks(range(4)))
    assert ready.acceptable_recovery_lag == (10_000 if version else -1)
    request = StreamsGroupDescribeRequest(["g", "none", ""], include_topology_description=bool(version))
    group, unknown, unnamed = node.say(request, version).groups
    assert (group.group_state, group.topology_description_status) == ("Stable", version)
    assert (unknown.error_code, unnamed.error_code) == (errors.GROUP_ID_NOT_FOUND, errors.INVALID_GROUP_ID)


def test_a_refused_creation_reaches_the_status_and_is_tried_again_after_two_intervals(node):
    def detail() -> str:
        return join(node, TopicInfo("wide", replication_factor=3), "fine").status[0].status_detail

    detail()
    assert "Creation failed: wide (" in detail()
    assert "fine" in node.broker.image.topics
    node.now_ms += 10_000
    assert "Creation failed" not in detail()
    assert "Creation failed" in detail()


@pytest.mark.parametrize("topic", ["__consumer_offsets", "no name"])
def test_internal_and_illegal_topic_names_are_refused(node, topic):
    refusal = join(node, topic)
    assert (refusal.error_code, topic in refusal.error_message) == (errors.STREAMS_INVALID_TOPOLOGY, True)
    assert listed(node) == []


def test_a_full_group_refuses_only_new_members(tmp_path):
    node = GroupNode(tmp_path, group_streams_max_size="1")
    codes = [join(node, member=member).error_code for member in "aba"]
    assert codes == [errors.NONE, errors.GROUP_MAX_SIZE_REACHED, errors.NONE]


def test_a_description_of_the_topology_is_not_requested_and_not_taken(node):
    assert not join(node).topology_description_required
    assert node.say(StreamsGroupTopologyDescriptionUpdateRequest("g", "a"), 0).error_code == errors.UNSUPPORTED_VERSION


@pytest.mark.parametrize("switch", ["streams.version", "group.coordinator.rebalance.protocols"])
def test_a_disabled_protocol_names_its_switch(tmp_path, switch):
    node = GroupNode(tmp_path, **({switch: "classic,consumer"} if "protocols" in switch else {}))
    if switch == "streams.version":
        lowering = UpdateFeaturesRequest(feature_updates=[FeatureUpdateKey(switch, 0, upgrade_type=2)])
        assert node.say(lowering, 2).error_code == errors.NONE
    for refusal in (join(node), node.say(StreamsGroupDescribeRequest(["g"]), 1).groups[0]):
        assert (refusal.error_code, switch in refusal.error_message) == (errors.UNSUPPORTED_VERSION, True)
