"""The forecast of volumes and the comparison of two clusters, for a user who may only describe."""

from __future__ import annotations

import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)
from support.change_laws.operator import Operator
from support.clusters.engines import started
from support.waiting import wait_until

from logctl.admin.catalogue.logdir_facts import VOLUMES_FACT
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.client.admin import log_dirs

SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
DAY_MS = 86_400_000
RECORD_BYTES, DAILY_RECORDS = 20_000, 48
PROD = {
    "orders": (2, {"retention.ms": "-1"}),
    "users": (1, {"cleanup.policy": "compact"}),
    "replay": (1, {"retention.ms": "-1"}),
    "spelled-out": (1, {"retention.ms": str(DAY_MS)}),
    "secret": (1, {}),
    "private": (2, {}),
    **{f"team-{number}": (2, {}) for number in range(25)},
}
STAGING = {name: (1, {"cleanup.policy": "compact"} if name == "users" else {}) for name in (*PROD, "scratch")}
del STAGING["replay"]


def create(admin, topics):
    new = [NewTopic(name, partitions, 1, config=config) for name, (partitions, config) in topics.items()]
    for future in admin.create_topics(new).values():
        future.result(60)


def restrict(admin):
    """Leave the user the right to describe, apart from two topics, and the right to write one topic."""
    allow, deny, topic = AclPermissionType.ALLOW, AclPermissionType.DENY, ResourceType.TOPIC
    rules = [
        (topic, "secret", AclOperation.ALL, deny),
        (topic, "private", AclOperation.DESCRIBE_CONFIGS, deny),
        (topic, "replay", AclOperation.WRITE, allow),
        (ResourceType.BROKER, "kafka-cluster", AclOperation.CLUSTER_ACTION, allow),  # the broker is anonymous too
    ]
    for resource in (topic, "*"), (ResourceType.BROKER, "kafka-cluster"):
        rules += [(*resource, operation, allow) for operation in (AclOperation.DESCRIBE, AclOperation.DESCRIBE_CONFIGS)]
    literal = ResourcePatternType.LITERAL
    bindings = [AclBinding(kind, name, literal, "User:ANONYMOUS", "*", *right) for kind, name, *right in rules]
    for future in admin.create_acls(bindings).values():
        future.result(60)


@pytest.fixture(scope="module", params=["logctl", pytest.param("apache", marks=pytest.mark.java)])
def logctl(request, tmp_path_factory):
    """An operator of the cluster `prod`, which has three days of records. `staging` keeps records for a day."""
    folder = tmp_path_factory.mktemp
    with (
        started(request.param, folder("prod"), SETTINGS) as prod,
        started("logctl", folder("staging"), SETTINGS | {"log.retention.ms": str(DAY_MS)}) as staging,
    ):
        operator, admin = Operator(folder("home"), prod.address), AdminClient({"bootstrap.servers": prod.address})
        create(admin, PROD)
        create(AdminClient({"bootstrap.servers": staging.address}), STAGING)
        producer, now_ms = Producer({"bootstrap.servers": prod.address}), int(time.time() * 1000)
        for age in range(3 * DAILY_RECORDS, 0, -1):
            for topic in "orders", "users", "secret", "private", "replay":
                at_ms = now_ms - age * DAY_MS // DAILY_RECORDS - (topic == "replay") * 30 * DAY_MS
                producer.produce(topic, os.urandom(RECORD_BYTES), "key", partition=0, timestamp=at_ms)
        assert not producer.flush(60)
        producer.close()
        for line in (
            f"context add staging -b {staging.address}",
            "quota set --client app producer_byte_rate=1MiB -y",
            f"quota set --client app producer_byte_rate=2MiB -y -b {staging.address}",
            f"user create ann --password env:PASSWORD -y -b {staging.address}",
        ):
            result = operator.run(line)
            assert result.code == 0, result.err
        restrict(admin)
        wait_until(lambda: "secret" not in admin.list_topics(timeout=30).topics, "the ACLs")
        yield operator


@pytest.fixture
def small_volume(monkeypatch):
    """Give the volume room for four days of the topic `orders`."""
    real, free_bytes = log_dirs._log_dir, 4 * DAILY_RECORDS * RECORD_BYTES
    monkeypatch.setattr(
        log_dirs, "_log_dir", lambda *args: real(*args)._replace(usable_bytes=free_bytes, total_bytes=6 * free_bytes)
    )


@pytest.mark.usefixtures("small_volume")
def test_the_listing_says_when_the_volume_is_full_and_what_it_leaves_out(logctl):
    producer = Producer({"bootstrap.servers": logctl.bootstrap, "linger.ms": 0})

    def replay():
        producer.produce("replay", b"old", timestamp=1)
        assert not producer.flush(60)

    replay()
    with ThreadPoolExecutor() as pool:
        listing = pool.submit(lambda: read_volumes(logctl.bootstrap))
        while not listing.done():
            replay()
    producer.close()
    [volume], [row] = listing.result(), logctl.run("logdir list -o json").json["logdirs"]
    assert row["full_in_ms"] == pytest.approx(4 * DAY_MS, rel=0.05)
    assert row["growth_bytes_per_day"] == pytest.approx(DAILY_RECORDS * RECORD_BYTES, rel=0.05)
    assert row["observed_ms"] == pytest.approx(3 * DAY_MS, rel=0.05)
    assert row["forecast"] in volume["sentence"]
    compacted, backdated, hidden, unreadable = volume["not_forecast"]
    assert ("users" in compacted, "replay" in backdated, "1 topic" in hidden, "private" in unreadable) == (True,) * 4


def read_volumes(bootstrap):
    with open_session(ClusterTarget(bootstrap=bootstrap), 60) as session:
        return VOLUMES_FACT.of_session(session)


@pytest.mark.usefixtures("small_volume")
def test_a_single_run_of_health_warns_days_ahead(logctl):
    [health] = logctl.run("cluster health -o json").json["clusters"]
    [cause] = [cause for cause in health["causes"] if cause["kind"] == "disk-filling"]
    assert (cause["severity"], "4 days" in cause["title"], "orders" in cause["detail"]) == ("warning", True, True)
    assert any(remedy["arguments"].get("topic") == ["orders"] for remedy in cause["remedies"])


def differences(result):
    [comparison] = result.json["comparisons"]
    return {(one["kind"], one["name"], one["field"]): (one["left"], one["right"]) for one in comparison["differences"]}


def test_namesakes_are_compared_and_hidden_topics_are_no_difference(logctl):
    result = logctl.run("state diff --to-context staging -o json")
    found = differences(result)
    assert {key: values for key, values in found.items() if key[0] != "ACL"} == {
        ("broker default", "log.retention.ms", "retention.ms"): (str(7 * DAY_MS), str(DAY_MS)),
        ("topic", "orders", "retention.ms"): ("-1", str(DAY_MS)),
        ("topic", "replay", ""): ("exists", "missing"),
        ("topic", "scratch", ""): ("missing", "exists"),
        **{("topic", name, "partitions"): ("2", "1") for name, (count, _) in PROD.items() if count == 2},
        ("quota", "client-id=app", "producer_byte_rate"): ("1048576", "2097152"),
        ("user", "ann", ""): ("missing", "exists"),
    }
    assert [values for key, values in found.items() if key[0] == "ACL"] == [("exists", "missing")] * 8
    unseen = " ".join(result.json["comparisons"][0]["not_compared"])
    assert (result.code, "secret" in unseen, "private" in unseen) == (4, True, True)
    assert logctl.writes == []
    assert len(logctl.run("state diff --to-context staging").out.splitlines()) < 20


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ("--topic spelled-out --exit-code", 0),
        ("--topic scratch", 0),
        ("--topic scratch --exit-code", 3),
        ("--kind quotas --exit-code", 3),
        ("--topic typo", 1),
        ("--kind topics --user ann", 2),
    ],
)
def test_a_comparison_can_be_limited(logctl, options, code):
    result = logctl.run(f"state diff --to-context staging {options}")
    assert result.code == code, result.err
