"""Large reads are answered in portions. Here a portion is one item, and takes a millisecond of the test's clock."""

from itertools import count

import pytest
from support.fakes.in_memory_broker import InMemoryBroker
from support.fakes.live_server import LiveServer
from support.waiting import wait_until

from logctl.engine.broker import portions
from logctl.engine.broker.handlers import describe_configs
from logctl.engine.broker.request import PARKED
from logctl.engine.controller.image import ResourceType
from logctl.wire import errors
from logctl.wire.messages.api_versions import ApiVersionsRequest
from logctl.wire.messages.describe_compaction import DescribeCompactionRequest
from logctl.wire.messages.describe_configs import DescribeConfigsRequest, DescribeConfigsResource
from logctl.wire.messages.describe_log_dirs import DescribeLogDirsRequest
from logctl.wire.messages.describe_producers import DescribeProducersRequest, TopicRequest
from logctl.wire.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from logctl.wire.messages.metadata import MetadataRequest

TOPICS = ("a", "b", "c")
ASKED = (*TOPICS, "absent")
CONFIGS = DescribeConfigsRequest(
    [DescribeConfigsResource(ResourceType.TOPIC, name, None) for name in ASKED], include_synonyms=True
)
SEARCH = ListOffsetsRequest(topics=[ListOffsetsTopic(name, [ListOffsetsPartition(0, timestamp=1)]) for name in ASKED])
PRODUCERS = DescribeProducersRequest([TopicRequest(name, [0]) for name in ASKED])
LOG_DIRS = DescribeLogDirsRequest(topics=None)
COMPACTION = DescribeCompactionRequest(topics=None)
METADATA = MetadataRequest(topics=None)


@pytest.fixture(autouse=True)
def small_portions(monkeypatch):
    monkeypatch.setattr(portions, "PORTION_US", 0)
    monkeypatch.setattr(describe_configs, "PORTION_US", 0)


@pytest.fixture
def node(tmp_path):
    node = InMemoryBroker(tmp_path)
    node.metadata.leader_id = node.broker.node_id
    for name in TOPICS:
        node.create(name, cleanup_policy="compact")
    return node


def finish(node):
    while len(node.waiting):
        node.pass_time(1)
    assert not node.waiting.faults
    [response] = node.answers()
    return response


@pytest.mark.parametrize(
    ("body", "version"),
    [(CONFIGS, version) for version in range(CONFIGS.versions.lowest, CONFIGS.versions.highest + 1)]
    + [(SEARCH, 7), (PRODUCERS, 0), (LOG_DIRS, 3), (COMPACTION, 0), (METADATA, 12)],
)
def test_portions_give_the_same_bytes_as_one_call(node, monkeypatch, body, version):
    assert node.ask(body, version) is PARKED
    response = finish(node)
    monkeypatch.undo()
    assert response.encode(version) == node.ask(body, version).encode(version)


def test_a_search_reports_a_deletion_and_a_new_leader_between_portions(node):
    node.ask(SEARCH, 7)
    node.pass_time(1)
    node.delete("b")
    node.change("c", leader=2, leader_epoch=1)
    codes = [topic.partitions[0].error_code for topic in finish(node).topics]
    assert codes[:3] == [errors.NONE, errors.UNKNOWN_TOPIC_OR_PARTITION, errors.NOT_LEADER_OR_FOLLOWER]


@pytest.mark.parametrize(("body", "version"), [(LOG_DIRS, 3), (COMPACTION, 0)])
def test_a_listing_leaves_out_a_topic_that_is_deleted_between_portions(node, body, version):
    node.ask(body, version)
    node.delete("a")
    listing = finish(node).results[0] if body is LOG_DIRS else finish(node)
    assert [topic.name for topic in listing.topics] == ["b", "c"]


def test_metadata_describes_one_image(node):
    node.ask(METADATA, 12)
    node.delete("c")
    assert tuple(topic.name for topic in finish(node).topics) == TOPICS


def test_a_closed_connection_ends_the_work(node):
    request = node.request(SEARCH, 7)
    node.broker.handle(request, node.now_ms)
    node.pass_time(1)
    node.broker.forget(request)
    node.pass_time(1)
    assert [replica.awake for replica in node.replicas] == [True, False, False]


def ask_for_configs(live, *followers):
    client = live.connect()
    client.sock.sendall(b"".join(client.frame(body, 3) for body in (CONFIGS, *followers)))
    wait_until(lambda: len(live.room.waiting), "the request to be parked")
    return client


def test_others_are_served_between_portions_and_the_connection_keeps_its_order(tmp_path):
    probe = ApiVersionsRequest("test", "1")
    with LiveServer(tmp_path) as live:
        client = ask_for_configs(live, probe)
        for _ in ASKED:
            assert live.connect().ask(probe, 3).api_keys
            live.pass_time(1)
        assert len(client.receive()[1].results) == len(ASKED)
        assert client.receive()[1].api_keys


def test_later_portions_count_towards_a_quota_of_time(tmp_path):
    with LiveServer(tmp_path) as live:
        client = ask_for_configs(live)
        live.run(lambda: live.server.quotas.configure({(("client-id", "test"),): {"request_percentage": 0.45}}))
        live.server.work_ns = count(1, 50_000_000).__next__
        for _ in ASKED:
            live.pass_time(1)
        assert client.receive()[1].throttle_time_ms == 1000
