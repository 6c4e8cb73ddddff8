"""Bytes in from the sizes of logs, and bytes out from counters."""

import pytest

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.nodes.bytes_out import ReadMeter, metrics_address
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.admin.topics.byte_rates import LogSample, WriteMeter
from logctl.client.admin.log_dirs import BrokerLogDir, LogDirReplica


def sample(at_s, sizes=(0, 0), leader=1):
    topics = {"t": Topic("t", b"", False, (Partition(0, leader, 0, (1, 2), (1, 2), ()),))}
    log_dirs = {
        broker: (BrokerLogDir(broker, "/d", None, None, False, (LogDirReplica("t", 0, size, 0, False),)),)
        for broker, size in enumerate(sizes, 1)
    }
    return LogSample(topics, log_dirs, at_s)


def view(at_s):
    return ClusterView("id", 1, dict.fromkeys((1, 2)), sample(at_s).topics, taken_s=at_s)


def rates(*samples):
    """Each sample, 10 s after the last: the sizes of both replicas, the leader, and the start offset."""
    meter = WriteMeter()
    return [
        meter.add(sample(10.0 * number, sizes, leader), lambda _, start=start: {("t", 0): start}).by_topic.get("t")
        for number, (sizes, leader, start) in enumerate(samples)
    ]


@pytest.mark.parametrize(
    "third",
    [((300, 300), 1, 0), ((2100, 2100), 1, 7), ((3000, 90_000), 1, 0), ((3000, 90_000), 2, 0)],
    ids=["compaction", "retention of less than was written", "a follower copies", "another leader"],
)
def test_only_writes_count(third):
    assert rates(((1000, 0), 1, 0), ((2000, 0), 1, 0), third) == [None, 100, 100]


def test_a_log_that_keeps_shrinking_has_no_rate():
    assert rates(((0, 0), 1, 0), *(((size, 0), 1, 0) for size in range(900, 0, -100)))[-1] is None


def test_bytes_out_need_two_counters_of_a_node_that_kept_running():
    meter = ReadMeter()
    assert meter.take(view(1), {1: {"t": 500}, 2: {"t": 500}}) == ({}, {})
    assert meter.take(view(11), {1: {"t": 600}, 2: {"t": 700}}) == ({"t": 30}, {1: 10, 2: 20})
    assert meter.take(view(21), {1: {"t": 700}, 2: {"t": 5}}) == ({}, {1: 10})
    assert meter.take(view(31), {1: {"t": 800}, 2: {}}) == ({}, {1: 10})


def test_bytes_out_leave_out_the_samples_of_this_process():
    meter = ReadMeter()
    meter.take(view(1), {1: {"t": 500}, 2: {"t": 500}}, {1: {"t": 100}})
    sampled = {1: {"t": 400}, 2: {"t": 20}}
    assert meter.take(view(11), {1: {"t": 900}, 2: {"t": 510}}, sampled) == ({"t": 10}, {1: 10, 2: 0})


@pytest.mark.parametrize(
    ("listener", "host", "address"),
    [
        ("0.0.0.0:9404", "kafka-1", ("kafka-1", 9404)),
        ("127.0.0.1:9404", "localhost", ("127.0.0.1", 9404)),
        ("127.0.0.1:9404", "kafka-1", None),
        ("0.0.0.0:0", "kafka-1", None),
        ("", "kafka-1", None),
    ],
)
def test_metrics_are_read_only_from_the_host_of_the_broker(listener, host, address):
    assert metrics_address(listener, host) == address
