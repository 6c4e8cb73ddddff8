"""Each API without a right, with it, and with nearly it: the error, no side effect, and no name that is not the
client's to know."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

import pytest
from support.clients.transaction_requests import RawProducer
from support.fakes.group_node import GroupNode
from support.fakes.streams_groups import heartbeat_request, subtopology
from support.generators.permission_cases import (
    ANN,
    CASES,
    HOST,
    REFUSALS,
    PermissionCase,
    codes_in,
    request_of,
    right,
    situations,
)

from logctl.engine.broker.dispatch import SERVED
from logctl.engine.broker.request import Peer
from logctl.engine.config.authorizer_settings import STANDARD
from logctl.security.acl import need_of
from logctl.wire import errors
from logctl.wire.access_control import AccessControlEntry
from logctl.wire.api import API
from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest
from logctl.wire.messages.create_acls import AclCreation, CreateAclsRequest
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.delete_acls import DeleteAclsFilter, DeleteAclsRequest
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest
from logctl.wire.messages.list_groups import ListGroupsRequest
from logctl.wire.messages.list_transactions import ListTransactionsRequest
from logctl.wire.messages.metadata import MetadataRequest, MetadataRequestTopic
from logctl.wire.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.messages.streams_group_describe import StreamsGroupDescribeRequest
from logctl.wire.messages.streams_group_heartbeat import Topology

pytestmark = pytest.mark.slow

NEVER_REFUSED: Final = {16, 18, 60, 66, 20000, 20003}
"""ListGroups, ListTransactions, DescribeCompaction and DescribeTieredStorage leave out what may not be seen;
ApiVersions and DescribeCluster need nothing."""


class Guarded:
    """A node with an authorizer, topic orders, and a client whose permissions change."""

    def __init__(self, folder: Path) -> None:
        settings = {
            "authorizer.class.name": STANDARD,
            "super.users": "User:admin;User:ANONYMOUS",
            "offsets.topic.num.partitions": "1",
            "transaction.state.log.num.partitions": "1",
        }
        self.node = GroupNode(folder, **settings)
        self.as_admin(FindCoordinatorRequest(key_type=1, coordinator_keys=["x"]), 4)
        for group in ("billing", "audit"):
            topics = [OffsetCommitRequestTopic("orders", partitions=[OffsetCommitRequestPartition(0, 1)])]
            self.as_admin(OffsetCommitRequest(group_id=group, topics=topics), 9)
        self.orders_id = self.node.broker.image.topics["orders"].topic_id

    def as_admin(self, body: Any, version: int) -> Any:
        self.node.peer = Peer(1, "127.0.0.1", 1, principal="User:admin")
        return self.node.say(body, version)

    def as_ann(self, body: Any, version: int) -> Any:
        self.node.peer = Peer(2, HOST, 2, principal=ANN)
        return self.node.say(body, version)

    def permit(self, *entries: AccessControlEntry) -> None:
        """These ACLs, and no others."""
        everything = DeleteAclsFilter(1, None, 1, None, None, 1, 1)
        self.as_admin(DeleteAclsRequest(filters=[everything]), 3)
        results = self.as_admin(CreateAclsRequest(creations=[AclCreation(*one) for one in entries]), 3).results
        assert not any(one.error_code for one in results)

    def state(self) -> Any:
        """What a request that is refused must not change."""
        replicas = sorted(self.node.broker.replicas, key=lambda one: (one.topic, one.partition))
        logs = [(one.topic, one.log.start_offset, one.log.end_offset) for one in replicas]
        return self.node.broker.image, logs


@pytest.fixture
def guarded(tmp_path: Path) -> Guarded:
    return Guarded(tmp_path)


@pytest.mark.parametrize("case", CASES, ids=str)
def test_a_request_needs_its_right(guarded: Guarded, case: PermissionCase) -> None:
    others = list(map(right, case.others))
    outcomes = {}
    for situation, (allowed, acls) in situations(case).items():
        guarded.permit(*acls, *others)
        before = guarded.state()
        response = guarded.as_ann(request_of(case, guarded.orders_id), case.version)
        refused = codes_in(response) & REFUSALS
        outcomes[situation] = refused
        if not allowed:
            assert guarded.state() == before, f"{situation}: something has changed"
            sees_name = "orders" in str(case.body) or right(case.right) in acls
            assert sees_name or "orders" not in repr(response), f"{situation}: a name is shown"
    expected = {name: set() if allowed else {case.error} for name, (allowed, _) in situations(case).items()}
    assert outcomes == expected


def test_every_api_that_names_resources_has_a_case() -> None:
    tested = {API_KEYS[case.api] for case in CASES}
    named = {key for key in SERVED if need_of(key).any_of and not need_of(key).whole_request}
    assert named - tested - NEVER_REFUSED == {38, 41}, "those of delegation tokens: tests/interop/logins/test_tokens.py"


API_KEYS: Final = {one.name: key for key, one in API.items()}


def test_lists_leave_out_what_may_not_be_described(guarded: Guarded) -> None:
    guarded.permit()
    everything = guarded.as_ann(MetadataRequest(topics=None), 12)
    assert (everything.topics, everything.error_code) == ([], errors.NONE)
    guarded.permit(right("WRITE TOPIC orders"))
    assert [topic.name for topic in guarded.as_ann(MetadataRequest(topics=None), 12).topics] == ["orders"]


def test_transactions_are_shown_without_the_ids_and_topics_that_may_not_be_described(guarded: Guarded) -> None:
    for name in ("ledger", "payroll"):
        producer = RawProducer(guarded.as_admin, name, "orders")
        assert producer.add(producer.init().identity, 0) == "NONE"
    guarded.permit(right("DESCRIBE TRANSACTIONAL_ID ledger"))
    listed = guarded.as_ann(ListTransactionsRequest(), 2).transaction_states
    assert [state.transactional_id for state in listed] == ["ledger"]
    described = RawProducer(guarded.as_ann, "ledger", "orders").describe()
    assert (described.transaction_state, described.topics) == ("Ongoing", [])


def test_a_name_without_permission_looks_the_same_whether_or_not_it_exists(guarded: Guarded) -> None:
    guarded.permit()
    asked = [MetadataRequestTopic(name=name) for name in ("orders", "nothing")]
    first, second = guarded.as_ann(MetadataRequest(topics=asked, allow_auto_topic_creation=True), 12).topics
    first.name = second.name = "either"
    assert first == second
    assert "nothing" not in guarded.node.broker.image.topics


def test_whoever_creates_a_topic_may_not_read_its_configs_for_that(guarded: Guarded) -> None:
    guarded.permit(right("CREATE TOPIC returns"))
    [created] = guarded.as_ann(CreateTopicsRequest(topics=[CreatableTopic("returns", 1, 1)]), 7).topics
    assert (created.error_code, created.topic_config_error_code) == (errors.NONE, errors.TOPIC_AUTHORIZATION_FAILED)
    assert (created.configs, created.num_partitions) == ([], -1)


def test_a_refusal_is_logged_with_its_reason_once_a_minute(guarded: Guarded) -> None:
    guarded.permit(right("READ TOPIC orders"))
    data = TopicProduceData("orders", partition_data=[PartitionProduceData(0, None)])
    refusal = (
        "User:ann from 10.0.0.9 may not WRITE TOPIC 'orders' (Produce): no ACL for this resource allows the operation"
    )
    for _ in range(4):
        guarded.as_ann(ProduceRequest(acks=1, topic_data=[data]), 9)
    assert guarded.node.said("authorization") == [refusal]
    guarded.node.now_ms += 60_000
    guarded.as_ann(ProduceRequest(acks=1, topic_data=[data]), 9)
    assert guarded.node.said("authorization")[1:] == [f"{refusal} (denied 3 more times since the last report)"]


def test_groups_are_listed_that_may_be_described(guarded: Guarded) -> None:
    for acls, names in (
        ([], set()),
        ([right("READ GROUP audit")], {"audit"}),
        ([right("DESCRIBE CLUSTER kafka-cluster")], {"audit", "billing"}),
    ):
        guarded.permit(*acls)
        answer = guarded.as_ann(ListGroupsRequest(), 5)
        assert (answer.error_code, {group.group_id for group in answer.groups}) == (errors.NONE, names)


def test_a_pattern_subscribes_to_what_may_be_described(guarded: Guarded) -> None:
    guarded.node.create("orders-secret")
    guarded.permit(right("READ GROUP billing"), right("READ TOPIC orders"))
    heartbeat = ConsumerGroupHeartbeatRequest(
        group_id="billing",
        member_id="m",
        rebalance_timeout_ms=1000,
        subscribed_topic_regex="orders.*",
        topic_partitions=[],
    )
    answer = guarded.as_ann(heartbeat, 1)
    assert [topic.topic_id for topic in answer.assignment.topic_partitions] == [guarded.orders_id]


def test_internal_topics_of_a_streams_group_are_created_with_the_members_rights(guarded: Guarded) -> None:
    join = heartbeat_request("a", topology=Topology(0, [subtopology("0", ["orders"], stores=["log"])]))
    member = [right(text) for text in ("READ GROUP g", "DESCRIBE TOPIC orders", "DESCRIBE TOPIC log")]
    guarded.permit(*member)
    assert "CREATE on topics log" in guarded.as_ann(join, 1).status[-1].status_detail
    assert "log" not in guarded.node.broker.image.topics
    guarded.permit(*member, right("CREATE TOPIC log"))
    guarded.as_ann(join, 1)
    assert "log" in guarded.node.broker.image.topics
    guarded.permit(*member[:2])
    [group] = guarded.as_ann(StreamsGroupDescribeRequest(["g"]), 1).groups
    assert (group.error_code, group.topology, group.members) == (errors.TOPIC_AUTHORIZATION_FAILED, None, [])
