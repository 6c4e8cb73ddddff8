"""The six duties with their previews against Apache Kafka 3.7 in KRaft mode; librdkafka checks the results."""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import partial

import pytest
from confluent_kafka import OFFSET_INVALID, KafkaError
from support.clients.observed_kafka import ObservedKafka
from support.clusters.apache import skip_without
from support.clusters.kraft_3_cluster import RELEASE, kraft_3_cluster
from support.clusters.zookeeper_cluster import release_classpath
from support.waiting import wait_until

pytestmark = pytest.mark.xdist_group("kraft-3")


@pytest.fixture(scope="module")
def kafka(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ObservedKafka]:
    classpath = skip_without(partial(release_classpath, RELEASE))
    with kraft_3_cluster(tmp_path_factory.mktemp("kraft"), classpath) as bootstrap:
        yield ObservedKafka(bootstrap)


def consequences(kafka: ObservedKafka, line: str) -> str:
    """Return the sentences with which the command's preview leads."""
    plan = json.loads(kafka(f"{line} --dry-run -o json").out)
    return "\n".join(consequence["message"] for consequence in plan["consequences"])


def create_filled(kafka: ObservedKafka, topic: str, options: str) -> None:
    kafka(f"topic create {topic} {options}")
    assert kafka.produce(topic, 20) == {None}


def test_deleting_a_topic_names_its_records_and_readers(kafka: ObservedKafka) -> None:
    create_filled(kafka, "orders", "--replica-assignment 1")
    kafka("group reset billing --topic orders --to-offset 5 -y")
    preview = consequences(kafka, "topic delete orders")
    assert "20 records" in preview
    assert "billing" in preview
    kafka("topic delete orders -y")
    wait_until(lambda: kafka.replicas("orders") == [], "the deletion")


def test_a_topic_moves_to_other_brokers_and_keeps_its_replication_factor(kafka: ObservedKafka) -> None:
    create_filled(kafka, "moved", "--replica-assignment 1:2 --config min.insync.replicas=2")
    assert "2 -> 1" in consequences(
        kafka, "reassign execute --topic moved --to-brokers 3 --replication-factor 1 --allow min-isr"
    )
    kafka("reassign execute --topic moved --to-brokers 2,3 --throttle 10MiB -y")
    wait_until(lambda: [sorted(replicas) for replicas in kafka.replicas("moved")] == [[2, 3]], "the move")
    wait_until(lambda: kafka.configs("moved") == {"min.insync.replicas": "2"}, "the removal of the throttle")
    assert kafka("record consume moved --count").out == "20\n"


def test_a_quota_names_its_total_and_throttles_a_producer(kafka: ObservedKafka) -> None:
    kafka("topic create limited --replica-assignment 1")
    quota = "quota set producer_byte_rate=4KiB --client greedy"
    assert "12 KiB/s" in consequences(kafka, quota)
    kafka(f"{quota} -y")
    throttles = []
    settings = {"client.id": "greedy", "throttle_cb": throttles.append}
    wait_until(lambda: kafka.produce("limited", 400, **settings) and throttles, "a throttle time")


def test_an_acl_names_who_loses_access_and_shuts_that_user_out(kafka: ObservedKafka) -> None:
    kafka("topic create private --replica-assignment 1")
    kafka("acl grant --principal User:* --operation all --topic private -y")
    denial = "--deny-principal User:ANONYMOUS --operation write --topic private"
    assert "User:ANONYMOUS" in consequences(kafka, f"acl grant {denial}")
    kafka(f"acl grant {denial} -y")
    wait_until(lambda: kafka.produce("private", 1) == {KafkaError.TOPIC_AUTHORIZATION_FAILED}, "the refusal")
    kafka(f"acl revoke {denial} -y")
    wait_until(lambda: kafka.produce("private", 1) == {None}, "an acknowledgement")


def test_compaction_removes_what_its_preview_counts(kafka: ObservedKafka) -> None:
    create_filled(kafka, "compacted", "--replica-assignment 1 --config cleanup.policy=compact --config segment.ms=1")
    kafka("record produce compacted --key last", stdin=b"rolls the segment\n")
    assert "can be removed" in consequences(kafka, "compact trigger compacted")
    kafka("compact trigger compacted -y")
    wait_until(lambda: kafka("record consume compacted --count").out == "6\n", "one record for each key")


def test_lag_is_shown_and_offsets_are_reset_and_deleted(kafka: ObservedKafka) -> None:
    create_filled(kafka, "read", "--replica-assignment 2")
    kafka("group reset audit --topic read --to-offset 5 -y")
    assert "total lag 15" in kafka("group lag --topic read").out
    assert "skips 15 records" in consequences(kafka, "group reset audit --topic read --to-latest")
    kafka("group reset audit --topic read --to-latest -y")
    assert kafka.committed("audit", "read") == 20
    kafka("group delete-offsets audit --topic read -y")  # the group ends with its last offset
    assert kafka.committed("audit", "read") == OFFSET_INVALID


@pytest.mark.parametrize(
    ("line", "release"),
    [
        ("config set --group g consumer.session.timeout.ms=50000 -y", "4.0"),
        ("config list --group g", "4.0"),
        ("topic create zipped --config compression.gzip.level=3", "3.8"),
        ("config get cordoned.log.dirs --broker 1", "4.3"),
        ("cluster feature-upgrade group.version=1 -y", "4.0"),
        ("cluster quorum-remove 1 --dry-run", "4.1"),
        ("acl grant --principal User:a --operation two-phase-commit --transactional-id t -y", "4.1"),
        ("txn list --duration-longer-than 1s", "3.8"),
    ],
)
def test_what_the_release_lacks_is_named_with_the_release_that_has_it(
    kafka: ObservedKafka, line: str, release: str
) -> None:
    assert f" {release} " in kafka(line, 1).err


def test_the_answers_need_no_newer_api(kafka: ObservedKafka) -> None:
    """DescribeQuorum of this release has no addresses, so the controller is found in the brokers' settings."""
    kafka("topic create asked --replica-assignment 2")
    changes = json.loads(kafka("cluster changes --topic asked -o json").out)
    assert (changes["source"], [change["action"] for change in changes["changes"]]) == ("metadata-log", ["created"])
    assert "asked" in str(json.loads(kafka("cluster review single-replicas -o json").out)["findings"])
