"""The mirror with prefixes, beside Apache's MirrorMaker 2 and its client library."""

from __future__ import annotations

from pathlib import Path

import pytest
from confluent_kafka import Consumer, TopicPartition
from support.clients.shop import Jvm
from support.clusters.mirror_maker import running_mirror_maker
from support.clusters.mirrors import PATIENCE_S, MirrorProcess, cluster_pair
from support.clusters.stream_libraries import mirror_maker_jars
from support.java import compile_java
from support.waiting import wait_until

from logctl.client.service_records import format_of

SOURCE = Path(__file__).parent / "java" / "RemoteClusters.java"
PREFIXED = "--prefix", "--source-alias", "east", "--target-alias", "west"


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    """Offsets of `orders` are 40 lower on the target, and group `billing` is at offset 75."""
    with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
        pair.source.create("orders")
        pair.source.fill("orders", 100)
        pair.source.logctl("topic", "trim", "orders", "--before-offset", "40", "-y")
        consumer = Consumer({"bootstrap.servers": pair.source.address, "group.id": "billing"})
        consumer.commit(offsets=[TopicPartition("orders", 0, 75, "invoice 7")], asynchronous=False)
        consumer.close()
        yield pair


@pytest.fixture(scope="module")
def mirror(pair, tmp_path_factory):
    folder = tmp_path_factory.mktemp("mirror")
    with MirrorProcess(folder, pair.source.address, pair.target.address, *PREFIXED) as mirror:
        pair.wait_until_equal("orders", "east.orders")
        yield mirror


def test_the_client_library_reads_heartbeats_and_checkpoints(pair, mirror, tmp_path):
    for topic in ("east.checkpoints.internal", "east.heartbeats"):
        wait_until(lambda topic=topic: pair.target.records(topic), f"records in {topic}", PATIENCE_S)
    jars = mirror_maker_jars()
    classpath = [*jars, compile_java([SOURCE], jars)]
    with Jvm(tmp_path, "RemoteClusters", classpath, pair.target.address, "east", "billing") as jvm:
        assert jvm.process.stdout.read().splitlines() == [
            "upstream [east]",
            "hops 1",
            "checkpoints [east.checkpoints.internal]",
            "offset east.orders-0 35 invoice 7\0",  # confluent-kafka commits the terminator of its C string
        ]


def test_mirror_maker_runs_the_failback_without_a_loop(pair, mirror, tmp_path):
    east, west = pair
    with running_mirror_maker(tmp_path, ("west", west.address), ("east", east.address)):
        # Each tool copies a new topic after it has seen the other tool's copies: it would have copied those too.
        west.create("returns")
        west.fill("returns", 10)
        pair.back.wait_until_equal("returns", "west.returns")
        wait_until(lambda: "west.heartbeats" in east.topics(), "MirrorMaker's copy of the heartbeats", PATIENCE_S)
        east.create("payments")
        east.fill("payments", 10)
        pair.wait_until_equal("payments", "east.payments")
        west.create("refunds")
        west.fill("refunds", 10)
        pair.back.wait_until_equal("refunds", "west.refunds")

    def of_applications(topics: set[str]) -> set[str]:
        return {topic for topic in topics if not topic.startswith("__") and not topic.endswith(".internal")}

    assert of_applications(east.topics()) == {
        "orders", "payments", "heartbeats", "west.returns", "west.refunds", "west.heartbeats",
    }  # fmt: skip
    assert of_applications(west.topics()) == {
        "returns", "refunds", "heartbeats", "east.orders", "east.payments", "east.heartbeats",
    }  # fmt: skip
    assert not {topic for topic in west.topics() if topic.startswith(("east.west.", "east.mm2"))}
    pair.assert_equal("orders", "east.orders")
    for side, topic, role in (
        (east, "mm2-configs.west.internal", "config"),
        (east, "mm2-status.west.internal", "status"),
        (east, "heartbeats", "heartbeats"),
        (west, "mm2-offset-syncs.east.internal", "offset syncs"),
    ):
        assert format_of(side.records(topic)[0], "renamed", 1).role == role
    mirror.stop()
