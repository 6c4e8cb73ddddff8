"""The administration suite against Apache Kafka 3.9 with ZooKeeper; librdkafka and kcat check the results.

ZOOKEEPER_KAFKA=2.8.2 pytest tests/interop/apache/test_zookeeper.py      the same against another release
"""

from __future__ import annotations

import json
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager

import pytest
from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)
from support.clients.observed_kafka import ObservedKafka
from support.clusters.apache import skip_without
from support.clusters.zookeeper_cluster import RELEASE, ZooKeeperCluster, release_classpath
from support.ports import free_port
from support.waiting import wait_until

pytestmark = pytest.mark.xdist_group("zookeeper")
TEMPORARY = {"min.cleanable.dirty.ratio": "0.0", "segment.ms": "10000"}


class Kafka(ObservedKafka):
    def __init__(self, cluster: ZooKeeperCluster) -> None:
        super().__init__(cluster.bootstrap)
        self.cluster = cluster


@pytest.fixture(scope="module")
def kafka(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kafka]:
    ports = [free_port() for _ in range(3)]
    with closing(ZooKeeperCluster(tmp_path_factory.mktemp("zk"), skip_without(release_classpath), ports)) as cluster:
        cluster.start()
        yield Kafka(cluster)


def test_health_names_zookeeper_and_leaves_out_the_quorum(kafka: Kafka) -> None:
    health = kafka("cluster health controller lagging-quorum quorum-voters -o json").out
    assert health.count("this cluster uses ZooKeeper") == 1
    assert "DescribeQuorum" not in health
    assert "this cluster uses ZooKeeper" in kafka("cluster quorum", 1).err


def test_the_answers_need_neither_a_quorum_nor_a_metadata_log(kafka: Kafka) -> None:
    kafka("cluster changes")
    kafka("topic create asked --replica-assignment 2")
    wait_until(lambda: json.loads(kafka("cluster changes --topic asked -o json").out)["changes"], "the new topic")
    assert json.loads(kafka("cluster changes -o json").out)["source"] == "stored-states"
    assert (
        json.loads(kafka("cluster health --without 2 -o json", code=1).out)["clusters"][0]["without"]["verdict"]
        == "never"
    )
    assert "asked" in kafka("cluster review single-replicas").out
    kafka("topic delete asked -y")


def test_a_topic_is_created_deleted_and_created_again(kafka: Kafka) -> None:
    kafka("topic create orders --replica-assignment 1:2,2:1 --config retention.ms=3600000")
    wait_until(lambda: kafka.replicas("orders") == [[1, 2], [2, 1]], "the topic")
    assert kafka.configs("orders") == {"retention.ms": "3600000"}
    assert "deleted topic orders" in kafka("topic delete orders -y").err
    assert "does not exist" in kafka("topic delete orders -y", 1).err
    kafka("topic create orders --replica-assignment 1")


def test_a_partition_is_reassigned_under_a_throttle_and_rolled_back(kafka: Kafka) -> None:
    kafka("topic create moved --replica-assignment 1")
    kafka.produce("moved", 100)
    kafka("reassign move moved:0 --to 2 --throttle 10MiB -y")
    wait_until(lambda: kafka.replicas("moved") == [[2]], "the move")
    assert kafka.configs("moved") == {}
    kafka("reassign rollback last -y")
    wait_until(lambda: kafka.replicas("moved") == [[1]], "the rollback")
    assert kafka("record consume moved --count").out == "100\n"


def test_a_quota_throttles_a_producer(kafka: Kafka) -> None:
    kafka("topic create limited --replica-assignment 1")
    kafka("quota set producer_byte_rate=10KiB --client-id greedy -y")
    throttles = []
    settings = {"client.id": "greedy", "throttle_cb": throttles.append}
    wait_until(lambda: kafka.produce("limited", 500, **settings) and throttles, "a throttle time")
    assert "greedy" in kafka("quota list").out
    kafka("quota unset producer_byte_rate --client-id greedy -y")
    assert "greedy" not in kafka("quota list").out


def test_an_acl_shuts_out_other_users_until_it_is_revoked(kafka: Kafka) -> None:
    kafka("topic create private --replica-assignment 1")
    kafka("acl grant --principal User:alice --operation write --topic private --allow others-locked-out -y")
    wait_until(lambda: kafka.produce("private", 1) == {KafkaError.TOPIC_AUTHORIZATION_FAILED}, "the refusal")
    kafka("acl revoke --principal User:alice --topic private --allow opened-to-everyone,access-open -y")
    wait_until(lambda: kafka.produce("private", 1) == {None}, "an acknowledgement")


RANGE = "--deny-principal User:ANONYMOUS --deny-host 127.0.0.0/8 --operation write --topic vault"


def test_an_acl_for_a_range_is_refused_with_all_other_acls_of_its_command(kafka: Kafka) -> None:
    allow = "{principal: 'User:*', resource_type: topic, resource_name: ranged, operation: all}"
    acls = f"acls: [{allow}, {allow[:-1]}, permission: deny, host: 127.0.0.0/8}}]"
    ranged = RANGE.replace("vault", "ranged")
    for line, document in (
        (f"acl grant {ranged} --principal User:ann -y", ""),
        ("acl import - -y", acls),
        ("state apply - -y", f"owner: ops\n{acls}"),
        (f"apache kafka-acls --add {ranged}", ""),
    ):
        done = kafka(line, 1, document.encode())
        assert "4.4-IV1" in done.out + done.err
    assert "ranged" not in kafka("acl list").out


def test_a_stored_range_has_no_effect_and_the_commands_say_so(kafka: Kafka) -> None:
    kafka("topic create vault --replica-assignment 1")
    kafka("acl grant --principal User:ANONYMOUS --operation all --topic vault --allow others-locked-out -y")
    admin, resource = AdminClient(kafka.settings), (ResourceType.TOPIC, "vault", ResourcePatternType.LITERAL)
    denial = AclBinding(*resource, "User:ANONYMOUS", "127.0.0.0/8", AclOperation.WRITE, AclPermissionType.DENY)
    admin.create_acls([denial])[denial].result()
    wait_until(lambda: "127.0.0.0/8" in kafka("acl list").out, "the ACL")
    assert kafka.produce("vault", 1) == {None}
    explained = kafka("acl explain --principal User:ANONYMOUS --operation write --topic vault --host 127.0.0.1").out
    assert (": allowed" in explained, "no effect" in explained) == (True, True)
    kafka(f"acl revoke {RANGE} -y")
    undone = kafka("audit undo last -y")
    assert "no effect" in undone.out + undone.err
    wait_until(lambda: "127.0.0.0/8" in kafka("acl list").out, "the restored ACL")


def test_a_group_reads_lags_and_is_reset(kafka: Kafka) -> None:
    kafka("topic create bills --replica-assignment 1")
    kafka.produce("bills", 10)
    [offsets] = kafka("record offsets bills -o json").json["partitions"]
    assert (offsets["earliest"], offsets["latest"]) == (0, 10)
    assert len(kafka("record consume bills --group billing -n 4").out.split()) == 4
    assert kafka.committed("billing", "bills") == 4
    assert kafka("group lag billing -o json").json["groups"][0]["total_lag"] == 6
    assert kafka("group list --type classic -o name").out == "billing\n"
    kafka("group reset billing --topic bills --to-earliest -y")
    assert kafka.committed("billing", "bills") == 0


def test_records_of_a_topic_with_an_old_format_are_read(kafka: Kafka) -> None:
    """From 3.0 on the broker ignores the setting."""
    if shutil.which("kcat") is None:
        pytest.skip("kcat is not installed")
    for topic, version in (("format0", "0.9.0"), ("format1", "0.10.2")):
        kafka(f"topic create {topic} --replica-assignment 1 --config message.format.version={version}")
        for codec in ("none", "gzip", "snappy", "lz4"):
            assert kafka.produce(topic, 5, **{"compression.type": codec}) == {None}
        kafka(f"record produce {topic} --no-idempotent", stdin=b"last\n")
        kcat = subprocess.check_output(["kcat", "-Ceq", "-b", kafka.cluster.bootstrap, "-t", topic, "-f", "%o,%k,%s;"])
        assert kcat.count(b";") == 21
        assert kafka(f"record consume {topic} --format %o,%k,%s;").data == kcat
        assert kafka(f"record verify {topic} -o json").json["partitions"][0]["records"] == 21
        if RELEASE.startswith("2."):
            assert "--no-idempotent" in kafka(f"record produce {topic}", 1, b"refused\n").err


# -- compaction triggers -----------------------------------------------------------------------------------------------


def compacted_topic(kafka: Kafka, name: str) -> dict[str, str]:
    kafka(f"topic create {name} --replica-assignment 1 --config cleanup.policy=compact --config segment.ms=3600000")
    kafka.produce(name, 500)
    return kafka.configs(name)


@contextmanager
def written_to(kafka: Kafka, topic: str) -> Iterator[None]:
    stop = threading.Event()

    def write() -> None:
        producer = Producer(kafka.settings)
        while not stop.wait(0.2):
            producer.produce(topic, b"value", b"key")
            producer.flush(30)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        stop.set()
        writer.join()


def interrupt_trigger(kafka: Kafka, topic: str, number: int) -> None:
    command = [sys.executable, "-m", "logctl", "compact", "trigger", topic, "-y", "-b", kafka.cluster.bootstrap]
    with written_to(kafka, topic), subprocess.Popen(["env", "--default-signal", *command]) as process:
        wait_until(lambda: TEMPORARY.items() <= kafka.configs(topic).items(), "the temporary settings")
        process.send_signal(number)
    assert process.returncode == -number


def test_a_trigger_says_that_an_idle_topic_did_not_shrink_and_ends_on_a_busy_one(kafka: Kafka) -> None:
    own = compacted_topic(kafka, "prices")
    idle = kafka("compact trigger prices --wait -y", code=1).err
    assert "topic prices did not shrink" in idle
    assert "active segment" in idle
    with written_to(kafka, "prices"):
        assert "did not shrink" not in kafka("compact trigger prices -y").err
    assert kafka("record consume prices --key [0-4] --count").out == "5\n"
    assert kafka.configs("prices") == own


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_a_trigger_restores_the_settings_on_a_signal(kafka: Kafka, number: signal.Signals) -> None:
    own = compacted_topic(kafka, number.name)
    interrupt_trigger(kafka, number.name, number)
    assert kafka.configs(number.name) == own


def test_temporary_values_of_a_killed_trigger_never_become_the_operators(kafka: Kafka) -> None:
    own = compacted_topic(kafka, "killed")
    interrupt_trigger(kafka, "killed", signal.SIGKILL)
    kafka("compact restore -y")
    assert kafka.configs("killed") == own
    kafka("config set --topic killed segment.ms=7200000 -y")
    assert "nothing to do" in kafka("compact restore -y").err
    for remedy in ("restore", "trigger"):
        interrupt_trigger(kafka, "killed", signal.SIGKILL)
        with written_to(kafka, "killed"):  # an idle topic shrinks only if the killed trigger has rolled its segment
            kafka(f"compact {remedy} killed -y")
        assert kafka.configs("killed") == {**own, "segment.ms": "7200000"}


# -- brokers that stop and leave ---------------------------------------------------------------------------------------


def test_a_stopped_broker_leaves_lists_incomplete_and_deletions_pending(kafka: Kafka) -> None:
    kafka("topic create doomed --replica-assignment 1:2")
    kafka.committed("creates-the-offsets-topic", "doomed")
    with kafka.cluster.without_broker_2():
        for line in ("group list", "group lag --summary --lag >1000000 --fail-on stopped"):
            assert "__consumer_offsets has partitions without a leader" in kafka(line, 4).err
        assert "(some groups have no coordinator)" in kafka("cluster health -o json", 1).out
        assert "marked for deletion until broker 2 is back" in kafka("topic delete doomed -y").err
        assert "marked for deletion" in kafka("topic delete doomed -y", 1).err
        assert "every broker with a replica of the topic is running" in kafka("topic create doomed", 1).err
        assert "node 2 holds" in kafka("node decommission 2 -y", 5).err
    wait_until(lambda: "does not exist" in kafka("topic delete doomed -y", 1).err, "the deletion")
    kafka("topic create doomed --replica-assignment 1")


def test_a_broker_is_decommissioned_by_draining_it(kafka: Kafka) -> None:
    kafka("topic create leaving --replica-assignment 2")
    kafka.produce("leaving", 10)
    assert "stop the broker now" in kafka("playbook run drain-and-decommission -p node=2 -y").err
    wait_until(lambda: kafka.replicas("leaving") == [[1]], "the move")
    assert kafka("record consume leaving --count").out == "10\n"
    assert "stop the broker now" in kafka("node decommission 2 -y").err
    assert "the cluster has no broker 3" in kafka("playbook run replace-dead-broker -p dead=3 -p new=2 -y", 1).err
    kafka("node decommission 3 --drain --if-exists -y")
