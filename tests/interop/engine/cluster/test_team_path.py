"""From one node to three, through a changed setting and a staging copy, to Apache Kafka, while clients go on."""

import shutil
from collections import Counter

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource
from support.clients.traffic import FOR_APACHE_LEADERS, PATIENCE_S, checked_traffic
from support.clusters.apache import classpath, quick_environment
from support.clusters.data_folder import data_folder
from support.shared.cluster_engine_switch import folder, switch
from support.waiting import wait_until

from logctl.local import local_nodes, start_options

__all__ = ["folder"]

STATIC = "auto.create.topics.enable"


def setting(admin, kind, name, key):
    [described] = admin.describe_configs([ConfigResource(kind, str(name))]).values()
    return described.result(PATIENCE_S)[key].value


def run_staging_copy(folder, path, live_id):
    """Copy the folder one stopped node at a time, run the copy, and shorten the retention there."""
    shutil.copytree(folder.path, path, ignore=lambda at, names: [name for name in names if name.startswith("node-")])
    for node in (1, 2, 3):
        folder.manage("node", "stop", node, "--blocking")
        shutil.copytree(folder.path / f"node-{node}", path / f"node-{node}")
        folder.manage("node", "start", node, "--detach")
        folder.wait_in_sync()
    with data_folder(path) as copy:
        copy.manage("cluster", "quorum-recover", "--port", copy.port, "-y")
        copy.up()
        admin = AdminClient({"bootstrap.servers": copy.address, "log_level": 0})
        assert admin.list_topics(timeout=PATIENCE_S).cluster_id != live_id
        copy.admin("config", "set", "--topic", "orders", "retention.ms=1h", "-y")


@pytest.mark.timeout(1200)
def test_every_acknowledged_record_reaches_apache_kafka(folder, tmp_path):
    classpath()
    folder.up("-c", "offsets.topic.num.partitions=2")
    folder.admin("topic", "create", "orders", "--partitions", 3, "--config", "retention.ms=30d")
    settings = {"bootstrap.servers": folder.address, "log_level": 0, **FOR_APACHE_LEADERS}
    Producer({**settings, "transactional.id": "early"}).init_transactions(PATIENCE_S)
    with checked_traffic(settings, "orders") as traffic:
        folder.up("--nodes", 3, "-y", "--timeout", f"{PATIENCE_S}s")
        grown = AdminClient(settings).list_topics(timeout=PATIENCE_S)
        assert grown.topics.keys() >= {"orders", "__consumer_offsets"}
        assert {len(one.replicas) for topic in grown.topics.values() for one in topic.partitions.values()} == {3}
        assert {one.replicas[0] for one in grown.topics["orders"].partitions.values()} == {1, 2, 3}
        admin = AdminClient(settings)
        assert setting(admin, "topic", "__transaction_state", "min.insync.replicas") == "2"

        folder.manage("node", "restart", "--rolling", "-c", f"{STATIC}=false", "-y", *folder.target)
        run_staging_copy(folder, tmp_path / "staging", grown.cluster_id)
        switch(folder, "--to", "apache", "--heap", "256m", **quick_environment())
        assert [node.engine for node in local_nodes.running_in(folder.path)] == ["apache"] * 3
        assert start_options.load(folder.path).heap == "256m"
        admin = AdminClient(settings)
        assert [setting(admin, "broker", node, STATIC) for node in (1, 2, 3)] == ["false"] * 3
        assert setting(admin, "topic", "orders", "retention.ms") == str(30 * 86_400_000)
        acknowledged = len(traffic.latencies_s)
        wait_until(lambda: len(traffic.latencies_s) > acknowledged, "a write to Apache Kafka", PATIENCE_S)
    stored = stored_values(settings)
    assert [value for value in traffic.latencies_s if stored[value] != 1] == []


def stored_values(settings):
    """Count the values that a new consumer reads from the beginning."""
    consumer = Consumer({**settings, "group.id": "check", "enable.partition.eof": True})
    consumer.assign([TopicPartition("orders", number, OFFSET_BEGINNING) for number in range(3)])
    values, ended = Counter(), set()

    def has_read_all():
        for message in consumer.consume(10_000, 0.2):
            if message.error() is None:
                values[message.value()] += 1
            elif message.error().code() == KafkaError._PARTITION_EOF:
                ended.add(message.partition())
        return len(ended) == 3

    try:
        wait_until(has_read_all, "the end of all partitions", PATIENCE_S)
    finally:
        consumer.close()
    return values
