"""The endpoint of a single node: its counters against known traffic, and its names against their page."""

import re
from contextlib import closing

import pytest
from confluent_kafka import Producer
from support.clients.scrape import get, scrape
from support.clients.service_metrics import documented
from support.clients.tier_commands import TierCommands
from support.clusters.node import running_node
from support.fakes.in_memory_broker import batch
from support.fakes.live_server import Client
from support.waiting import wait_until

from logctl.local import local_nodes
from logctl.wire import errors
from logctl.wire.messages import share_fetch as shares
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest
from logctl.wire.messages.initialize_share_group_state import (
    InitializeShareGroupStateRequest,
    InitializeStateData,
    PartitionData,
)
from logctl.wire.messages.metadata import MetadataRequest, MetadataRequestTopic
from logctl.wire.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.messages.share_acknowledge import AcknowledgementBatch

TIMES = "logctl_request_duration_seconds"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("node")
    (folder / "store").mkdir()
    settings = {
        "metrics.listener": "127.0.0.1:0",
        "remote.log.storage.url": f"file://{folder}/store",
        "remote.log.manager.task.interval.ms": "100",
        "offsets.topic.num.partitions": "1",
        "share.coordinator.state.topic.num.partitions": "1",
        "transaction.state.log.num.partitions": "1",
    }
    with running_node(folder, settings) as node:
        node.metrics = local_nodes.describe(node.log_dir).metrics_address
        node.logctl = TierCommands(node.address, folder)
        yield node


@pytest.fixture
def client(node):
    with closing(Client(node.port)) as client:
        client.sock.settimeout(60)
        yield client


def produce(topic, *records, acks=-1):
    data = [PartitionProduceData(0, batch(*records))]
    return ProduceRequest(acks=acks, timeout_ms=1000, topic_data=[TopicProduceData(topic, partition_data=data)])


def fetch(topic, offset=0, wait_ms=0):
    asked = [FetchTopic(topic, partitions=[FetchPartition(0, fetch_offset=offset, partition_max_bytes=1 << 20)])]
    return FetchRequest(max_wait_ms=wait_ms, min_bytes=1, session_epoch=-1, topics=asked)


def traffic(node, topic):
    prefix = "kafka_server_brokertopicmetrics_"
    found = (one for one in scrape(node.metrics).samples if one.name.startswith(prefix))
    return {one.name[len(prefix) : -len("_total")]: one.value for one in found if one.labels["topic"] == topic}


def test_each_fetch_of_a_session_counts_its_unchanged_partitions(node, client):
    node.logctl("topic create unchanged")
    request = fetch("unchanged")
    request.session_epoch = 0
    request.topics[0].partitions.append(FetchPartition(99))
    session_id = client.ask(request, 12).session_id
    for epoch in range(1, 5):
        client.ask(FetchRequest(session_id=session_id, session_epoch=epoch), 12)
    assert traffic(node, "unchanged")["totalfetchrequests"] == 5


def test_the_counters_of_a_topic_equal_its_traffic_on_both_paths(node, client):
    node.logctl("topic create orders")
    before = scrape(node.metrics)
    client.sock.sendall(b"".join(client.frame(produce("orders", b"a", b"b"), 9) for _ in range(20)))
    for _ in range(20):
        client.receive()
    client.send(produce("orders", b"a", b"b", acks=0), 9)
    client.ask(produce("orders", b"a", b"b"), 3)
    client.ask(fetch("orders"), 12)
    size = 22 * len(batch(b"a", b"b"))
    assert traffic(node, "orders") == {
        "messagesin": 44, "bytesin": size, "bytesout": size, "replicationbytesout": 0, "totalproducerequests": 22,
        "failedproducerequests": 0, "totalfetchrequests": 1, "failedfetchrequests": 0,
    }  # fmt: skip
    after = scrape(node.metrics)
    for name in ("logctl_requests_total", f"{TIMES}_count"):
        assert after.total(name, api="Produce") - before.total(name, api="Produce") == 22
    assert after.value("logctl_fast_path_requests_total") - before.value("logctl_fast_path_requests_total") == 19
    assert after.value("logctl_flush_duration_seconds_count") > before.value("logctl_flush_duration_seconds_count")
    assert after.value("kafka_log_log_size", topic="orders") == size
    assert f",{size}" in node.logctl("topic size orders -o csv").out


def test_a_refused_batch_counts_once_and_adds_no_records(node, client):
    node.logctl("topic create keyed --config cleanup.policy=compact")
    refused = client.ask(produce("keyed", b"without a key"), 9).responses[0].partition_responses[0]
    assert refused.error_code == errors.INVALID_RECORD
    counted = {name: value for name, value in traffic(node, "keyed").items() if value}
    assert counted == {"totalproducerequests": 1, "failedproducerequests": 1}


def test_unknown_and_deleted_topics_have_no_series_and_a_new_topic_begins_at_zero(node, client):
    node.logctl("topic create brief")
    for topic in ("brief", "made-up"):
        client.ask(produce(topic, b"a"), 9)
        client.ask(fetch(topic), 12)
    node.logctl("topic delete brief -y")
    assert not re.findall('topic="(?:brief|made-up)"', scrape(node.metrics).text)
    node.logctl("topic create brief")
    assert set(traffic(node, "brief").values()) == {0}


def test_a_parked_request_counts_at_once_and_gets_its_time_with_the_response(node, client):
    def unanswered():
        read = scrape(node.metrics)
        return read.total("logctl_requests_total", api="Fetch") - read.total(f"{TIMES}_count", api="Fetch")

    node.logctl("topic create quiet")
    before = unanswered()
    client.send(fetch("quiet", wait_ms=600_000), 12)
    wait_until(lambda: unanswered() == before + 1, "the fetch to be parked")
    with closing(Client(node.port)) as producer:
        producer.ask(produce("quiet", b"a"), 9)
    client.receive()
    assert unanswered() == before


def test_offset_commits_count_on_both_paths(node, client):
    node.logctl("topic create read")
    client.ask(FindCoordinatorRequest(key="readers"), 3)
    topics = [OffsetCommitRequestTopic("read", partitions=[OffsetCommitRequestPartition(0, 5)])]

    def commit():
        return client.ask(OffsetCommitRequest(group_id="readers", topics=topics), 8).topics[0].partitions[0].error_code

    wait_until(lambda: not commit(), "the coordinator")
    before = scrape(node.metrics)
    assert [commit() for _ in range(3)] == [0, 0, 0]
    after = scrape(node.metrics)
    assert after.value("logctl_fast_path_requests_total") > before.value("logctl_fast_path_requests_total")
    assert after.value(f"{TIMES}_count", api="OffsetCommit") - before.value(f"{TIMES}_count", api="OffsetCommit") == 3


def test_transactions_count_by_outcome(node):
    node.logctl("topic create paid")
    producer = Producer({"bootstrap.servers": node.address, "transactional.id": "payer", "retry.backoff.ms": 10})
    producer.init_transactions(60)
    producer.list_topics("paid", 60)
    for end in (producer.commit_transaction, producer.abort_transaction, producer.commit_transaction):
        producer.begin_transaction()
        producer.produce("paid", b"a")
        assert producer.flush(60) == 0
        assert scrape(node.metrics).value("logctl_transactions_open") == 1
        end(60)
    wait_until(lambda: scrape(node.metrics).value("logctl_transactions_open") == 0, "the markers")
    ended = scrape(node.metrics).select("logctl_transactions_total")
    assert {one.labels["outcome"]: one.value for one in ended} == {"commit": 2, "abort": 1}


def test_compaction_counts_its_rounds_and_bytes(node):
    node.logctl("topic create prices --config cleanup.policy=compact")
    producer = Producer({"bootstrap.servers": node.address})
    for _ in range(3):
        producer.produce("prices", b"1", b"apple")
        assert producer.flush(60) == 0
    size = scrape(node.metrics).value("kafka_log_log_size", topic="prices")
    node.logctl("compact trigger prices -y")
    wait_until(lambda: scrape(node.metrics).value("logctl_cleaner_rounds_total") == 1, "the round")
    read = scrape(node.metrics)
    assert read.value("logctl_cleaner_input_bytes_total") == size
    assert read.value("logctl_cleaner_output_bytes_total") == read.value("kafka_log_log_size", topic="prices") < size


def test_uploads_count_as_tier_status_reports_them(node):
    node.logctl.fill("archive", 30)
    read = scrape(node.metrics)
    assert read.value("logctl_tier_uploaded_bytes_total") == node.logctl.tier("archive")["remote_bytes"] > 0
    assert read.value("logctl_tier_backlog_bytes") == 0


def test_share_groups_count_deliveries_and_a_closed_connection_releases_its_records(node, client):
    node.logctl("topic create jobs")
    node.logctl("config set --group crew share.auto.offset.reset=earliest -y")
    client.ask(produce("jobs", b"a", b"b", b"c"), 9)
    topic_id = client.ask(MetadataRequest([MetadataRequestTopic(name="jobs")]), 12).topics[0].topic_id
    creation = InitializeShareGroupStateRequest("crew", [InitializeStateData(topic_id, [PartitionData(0, 1, -1)])])
    wait_until(
        lambda: (
            client.ask(FindCoordinatorRequest(key_type=2, coordinator_keys=[f"crew:{'A' * 22}:0"]), 6)
            and not client.ask(creation, 0).results[0].partitions[0].error_code
        ),
        "the share coordinator",
    )

    def share_fetch(connection, member_id, epoch, max_records, *acknowledgements):
        topics = [shares.FetchTopic(topic_id, [shares.FetchPartition(0, 0, list(acknowledgements))])]
        request = shares.ShareFetchRequest("crew", member_id, epoch, 20_000, 1, 1000, max_records, topics=topics)
        return connection.ask(request, 2).responses[0].partitions[0].acquired_records

    with closing(Client(node.port)) as leaving:
        leaving.sock.settimeout(60)
        assert share_fetch(leaving, "ann", 0, 3) == [shares.AcquiredRecords(0, 2, 1)]
    assert share_fetch(client, "bob", 0, 3) == [shares.AcquiredRecords(0, 2, 2)]
    share_fetch(client, "bob", 1, 0, AcknowledgementBatch(0, 1, [1, 3]))
    read = scrape(node.metrics)
    names = (
        "sessions",
        "partitions",
        "locked_records",
        "deliveries_total",
        "redeliveries_total",
        "expired_locks_total",
    )
    assert [read.value(f"logctl_share_{name}") for name in names] == [1, 1, 1, 6, 3, 0]
    assert [read.value("logctl_share_acknowledgements_total", type=name) for name in ("accept", "release")] == [1, 0]
    assert traffic(node, "jobs")["bytesout"] == 2 * traffic(node, "jobs")["bytesin"]


def test_a_client_above_its_quota_shows_and_then_every_name_of_the_page_is_served(node, client):
    node.logctl("topic create loud")
    node.logctl("quota set --client-id test producer_byte_rate=1000 -y")
    pause_ms = client.ask(produce("loud", bytes(20_000)), 9).throttle_time_ms
    read = scrape(node.metrics)
    node.logctl("quota unset --client-id test producer_byte_rate -y")
    assert read.value("logctl_throttle_seconds_total") == pause_ms / 1000 > 0
    assert read.value("logctl_quota_usage_ratio", quota="producer_byte_rate", client_id="test") > 1
    served = {
        name: (kind, set((read.select(name) or read.select(f"{name}_sum"))[0].labels))
        for name, kind in read.kinds.items()
    }
    with_tls = {"logctl_listener_certificate_expiry_timestamp_seconds": ("gauge", {"listener"})}
    with_dead_letters = {"logctl_share_dead_letters_total": ("counter", {"group", "outcome"})}
    assert served | with_tls | with_dead_letters == documented("Nodes", "Process")


def test_a_log_that_is_not_open_has_its_size_until_it_grows(node):
    def append():
        with closing(Client(node.port)) as client:
            client.ask(produce("resting", b"a"), 9)

    node.logctl("topic create resting")
    append()
    node.stop()
    node.start()
    assert get(node.metrics, "/ready") == get(node.metrics, "/health") == (200, "ok\n")
    assert scrape(node.metrics).value("kafka_log_log_size", topic="resting") == len(batch(b"a"))
    append()
    assert scrape(node.metrics).value("kafka_log_log_size", topic="resting") == 2 * len(batch(b"a"))
