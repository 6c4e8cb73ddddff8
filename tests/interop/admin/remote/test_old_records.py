"""Machines are added, replaced and reinstalled in a cluster whose retention is missing from the inventory."""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource
from support.clusters.apache import classpath, quick_environment
from support.clusters.ssh_server import SshServer
from support.clusters.ssh_site import SshSite
from support.command_runner import CommandResult, run_command
from support.waiting import wait_until

pytestmark = pytest.mark.timeout(900)

DAY_MS, RECORDS, HOURS = 86_400_000, 200, "log.retention.hours"
QUICK = {"log.retention.check.interval.ms": 200, "log.initial.task.delay.ms": 0, "offsets.topic.num.partitions": 1}


@pytest.fixture(params=["logctl", "apache"])
def site(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[SshSite]:
    environment, flags = {}, []
    if request.param == "apache":
        environment, flags = quick_environment(), ["--kafka-home", str(tmp_path / "kafka")]
        (tmp_path / "kafka/libs").mkdir(parents=True)
        for jar in map(Path, classpath().split(os.pathsep)):
            (tmp_path / "kafka/libs" / jar.name).symlink_to(jar)
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / "sshd").mkdir()
    server = SshServer(tmp_path / "sshd")
    server.trust()
    made = SshSite([server], tmp_path, environment)
    made.defaults |= {"engine": request.param, "settings": dict(QUICK)}
    made.flags += flags
    yield made
    stop_nodes(made)
    made.kill()
    server.stop()


def stop_nodes(site: SshSite) -> None:
    """Stop the services, because the JVM of Apache Kafka outlives a killed service."""
    for name in reversed(site.nodes):
        stop = "systemctl", "stop", f"{name}.service"
        assert run_command("node", "exec", name, "-y", "--timeout", "120", "--", *stop).code == 0


def logctl(*words: str) -> CommandResult:
    result = run_command(*words, "--timeout", "120")
    assert result.code == 0, f"{words}: {result.out}{result.err}"
    return result


def install(site: SshSite, *words: str) -> str:
    result = logctl("node", "install", *site.flags, "-y", *words)
    return " ".join((result.out + result.err).split())


def write_old_records(site: SshSite) -> None:
    logctl("topic", "create", "old", "--partitions", "2", "--replication-factor", "1")
    producer, then_ms = Producer({"bootstrap.servers": site.addresses["k1"]}), int(time.time() * 1000) - 30 * DAY_MS
    for number in range(RECORDS):
        producer.produce("old", str(number), partition=number % 2, timestamp=then_ms)
    assert producer.flush(60) == 0


def check_records(site: SshSite, node_id: int) -> None:
    """The broker has the retention of its peers and leads a partition, and librdkafka reads every record."""
    settings = {"bootstrap.servers": site.addresses["k1"]}
    admin = AdminClient(settings)

    def leaders() -> set[int]:
        return {partition.leader for partition in admin.list_topics("old", 30).topics["old"].partitions.values()}

    wait_until(lambda: node_id in leaders(), f"broker {node_id} to lead", 60)
    [answer] = admin.describe_configs([ConfigResource("broker", str(node_id))]).values()
    assert answer.result(60)[HOURS].value == "2160"
    consumer, values = Consumer({**settings, "group.id": "check", "enable.auto.commit": False}), set()
    consumer.assign([TopicPartition("old", partition, 0) for partition in (0, 1)])

    def has_all() -> bool:
        values.update(record.value() for record in consumer.consume(RECORDS, 0.2) if not record.error())
        return len(values) == RECORDS

    try:
        wait_until(has_all, "all old records", 60)
    finally:
        consumer.close()


def differences(kind: str) -> list[tuple[str, str]]:
    rows = logctl("node", "diff", "k1", "-o", "json").json["differences"]
    return [(row["name"], row["machine"]) for row in rows if row["file"] == kind]


def check_changes_of_the_inventory(site: SshSite) -> None:
    site.defaults["settings"][HOURS] = 2160
    site.save()
    logctl("node", "diff", "k1", "k2", "--exit-code")

    site.defaults["settings"][HOURS] = 1
    site.save()
    preview = install(site, "k1", "k2", "--dry-run")
    assert ("destructive" in preview, f"about {RECORDS} records" in preview) == (True, True), preview

    logctl("config", "set", "--broker-defaults", f"log.retention.ms={90 * DAY_MS}", "-y")
    site.defaults["settings"][HOURS] = 8760
    site.save()
    assert f"the cluster-wide log.retention.ms={90 * DAY_MS} overrides" in install(site, "k1")
    assert differences("running") == [(HOURS, "2160")]
    assert differences("override") == [(HOURS, f"log.retention.ms={90 * DAY_MS}")]
    assert run_command("node", "diff", "k1", "--exit-code").code == 3


def test_new_machines_keep_the_records_that_their_peers_keep(site: SshSite) -> None:
    (more := site.folder / "more.properties").write_text(f"{HOURS}=2160\n")
    site.add(1)
    assert f'settings: {{{HOURS}: "2160"}}' in install(site, "k1", "--config", str(more))
    write_old_records(site)

    site.add(2, roles=["broker"])
    assert "k2 inherits settings" in install(site, "k2")
    logctl("node", "fill", "2", "-y")
    check_records(site, 2)

    site.add(3, roles=["broker"])
    install(site, "k3")
    logctl("node", "decommission", "2", "--drain", "-y")
    check_records(site, 3)

    shutil.rmtree(site.folder / "k2")
    wait_until(lambda: site.install("k2", "--dry-run").code == 0, "the quorum to miss node 2", 60)
    install(site, "k2")
    logctl("node", "decommission", "3", "--drain", "-y")
    check_records(site, 2)

    check_changes_of_the_inventory(site)


def test_a_lower_retention_obeys_the_rules_also_while_the_cluster_is_down(site: SshSite) -> None:
    site.defaults["settings"][HOURS] = 2160
    site.add(1)
    install(site, "k1", "--secure")
    logctl("topic", "create", "old")
    logctl("node", "diff", "--exit-code")
    site.defaults["settings"][HOURS] = 1
    site.save()
    install(site, "k1")
    logctl("audit", "undo", "last", "-y")
    assert site.settings("k1")[HOURS] == "2160"

    (rules := site.folder / "rules.yaml").write_text("protected: [{topics: [old], message: Ask first.}]")
    assert run_command("context", "set", "prod", "--rules", str(rules)).code == 0
    running = site.install("k1", "-y")
    stop_nodes(site)
    stopped = site.install("k1", "-y")
    for refused in (running, stopped):
        assert (refused.code, "Ask first." in refused.err) == (5, True), refused.err
    assert site.settings("k1")[HOURS] == "2160"
