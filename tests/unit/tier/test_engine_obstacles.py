"""Which engine can use which store, and the settings that Apache Kafka gets for it."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.fakes.controller import Cluster, new_topic

from logctl.admin.nodes.tiered_switch import ClusterTiering
from logctl.common.errors import Declined, UsageError
from logctl.local.apache.tiering import refuse_expiring_metadata, tier_choice
from logctl.tier.engines import (
    PLUGIN_CLASS,
    PLUGIN_PATH,
    apache_obstacle,
    kafka_version_for,
    logctl_obstacle,
    required_metadata_level,
)
from logctl.tier.names import METADATA_TOPIC, SWITCH_SETTING, URL_SETTING

AIVEN = "io.aiven.kafka.tieredstorage"
FOLDER = {URL_SETTING: "file:///srv/tier"}
BUCKET = {URL_SETTING: "s3://archive/kafka?region=eu-west-1"}
JARS = {PLUGIN_PATH: "/opt/plugin/*"}
PLUGIN = {
    SWITCH_SETTING: "true",
    PLUGIN_CLASS: f"{AIVEN}.RemoteStorageManager",
    "rsm.config.storage.backend.class": f"{AIVEN}.storage.s3.S3Storage",
    "rsm.config.storage.s3.bucket.name": "archive",
    "rsm.config.key.prefix": "kafka/",
}
CLIENT = "rlmm.config.remote.log.metadata.common.client."


@pytest.mark.parametrize(
    ("settings", "version", "level", "reason"),
    [
        (FOLDER, "4.3.1", 30, None),
        (FOLDER, "4.4.0", 30, "needs Apache Kafka 4.3, not 4.4.0"),
        (FOLDER, "4.3.1", 33, "newer metadata.version"),
        (FOLDER | JARS, "4.4.0", 33, None),
        (FOLDER | JARS, "4.3.1", 33, "newer metadata.version"),
        (FOLDER | {SWITCH_SETTING: "false"}, "4.3.1", 30, "have tiered storage switched off"),
        ({}, "4.3.1", 30, "name no remote store"),
        (BUCKET, "4.3.1", 30, "only for a file:// store"),
        ({URL_SETTING: "gs://archive"}, "4.3.1", 30, "for a gs:// store"),
        (BUCKET | PLUGIN, "4.3.1", 30, None),
        (BUCKET | PLUGIN | {"rsm.config.key.prefix": "kafka"}, "4.3.1", 30, "names the store s3://archive/kafka, but"),
        (BUCKET | PLUGIN | {"rsm.config.compression.enabled": "true"}, "4.3.1", 30, "compression"),
        (BUCKET | PLUGIN | {PLUGIN_CLASS: "com.example.Tier"}, "4.3.1", 30, "com.example.Tier"),
        (PLUGIN | {PLUGIN_CLASS: "com.example.Tier"}, "4.4.0", 33, None),
    ],
)
def test_obstacles_for_apache_kafka(settings, version, level, reason) -> None:
    obstacle = apache_obstacle(settings, version, level)
    assert obstacle is None if reason is None else reason in obstacle.reason


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        (BUCKET, None),
        (PLUGIN, None),
        (PLUGIN | {"rsm.config.encryption.enabled": "true"}, "encryption"),
        (PLUGIN | {PLUGIN_CLASS: "com.example.Tier"}, "com.example.Tier"),
        (PLUGIN | BUCKET | {PLUGIN_CLASS: "com.example.Tier"}, "com.example.Tier"),
        (PLUGIN | FOLDER, "names file:///srv/tier/"),
        (PLUGIN | {"remote.log.metadata.manager.class.name": "com.example.Lists"}, "list of remote segments"),
    ],
)
def test_obstacles_for_logctl(settings, reason) -> None:
    obstacle = logctl_obstacle(settings)
    assert obstacle is None if reason is None else reason in obstacle.reason


def test_the_older_apache_kafka_is_chosen_only_where_it_can_use_the_store() -> None:
    cases = (FOLDER, 0), (FOLDER, 30), (FOLDER, 33), (BUCKET, 30), (PLUGIN, 30), ({}, 0)
    assert [kafka_version_for(*case) for case in cases] == ["4.3.1", "4.3.1", None, None, None, None]


def test_another_machine_needs_its_own_copy_of_the_plugin() -> None:
    tiering = ClusterTiering(30, tuple("abcdefg"))
    with pytest.raises(Declined, match=r"a, b, c, d, e and 2 more .* does not install on the inventory's machines"):
        tiering.consequences(FOLDER, "4.3.1", is_local=False)
    assert tiering.consequences(FOLDER | JARS, "4.3.1", is_local=False) == ()


def test_apache_kafka_is_refused_while_it_would_delete_the_metadata_of_remote_segments(monkeypatch) -> None:
    with pytest.raises(Declined, match=r"retention\.ms=5000"):
        ClusterTiering(30, ("a",), {"retention.ms": "5000"}).consequences(FOLDER, "4.3.1", is_local=True)
    assert ClusterTiering(30, ("a",), {"retention.ms": "5000"}).consequences(FOLDER, None, is_local=True) == ()

    cluster = Cluster(has_remote_storage=True)
    cluster.create(new_topic("a", configs={"remote.storage.enable": "true"}))
    cluster.create(new_topic(METADATA_TOPIC, configs={"cleanup.policy": "delete", "retention.ms": "-1"}))
    monkeypatch.setattr("logctl.engine.broker.metadata.loader.peek_image", lambda disk, folder: cluster.image)
    refuse_expiring_metadata({"log.retention.hours": "1", "log.cleanup.policy": "compact"}, Path("node-1"))
    with pytest.raises(Declined, match=r"retention\.bytes=1000"):
        refuse_expiring_metadata({"log.retention.bytes": "1000"}, Path("node-1"))


def applied(folder: Path, settings: dict[str, str]) -> dict[str, str]:
    properties = {URL_SETTING: f"{folder.as_uri()}?key_prefix=eu-", **JARS, **settings}
    return tier_choice(properties, "4.3.1", folder / "node-1", print).applied(properties)


def test_the_url_becomes_the_plugins_settings_and_those_of_the_operator_stay(tmp_path: Path) -> None:
    given = {"rsm.config.chunk.size": "1024", "transaction.state.log.replication.factor": "2"}
    settings = applied(tmp_path, given | {"remote.log.fetch.cache.bytes": "1"})
    assert not settings.keys() & {URL_SETTING, "remote.log.fetch.cache.bytes"}
    plugin = [settings[f"rsm.config.{name}"] for name in ("storage.root", "key.prefix", "chunk.size")]
    assert plugin == [str(tmp_path), "eu-", "1024"]
    topic = [settings[f"rlmm.config.remote.log.metadata.topic.{name}"] for name in ("replication.factor", "min.isr")]
    assert topic == ["2", "1"]
    assert logctl_obstacle(settings | {URL_SETTING: f"{tmp_path.as_uri()}?key_prefix=eu-"}) is None


def test_the_metadata_manager_logs_in_as_a_follower(tmp_path: Path) -> None:
    given = {
        "inter.broker.listener.name": "INTERNAL",
        "listener.security.protocol.map": "INTERNAL:SASL_SSL,OUTER:SSL",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.internal.plain.sasl.jaas.config": "${env:LOGIN}",
        "listener.name.internal.ssl.keystore.location": "/inner.pem",
        "listener.name.outer.ssl.keystore.location": "/outer.pem",
        "ssl.keystore.location": "/any.pem",
        "ssl.truststore.location": "/ca.pem",
        "ssl.client.auth": "required",
    }
    settings = applied(tmp_path, given)
    assert settings["remote.log.metadata.manager.listener.name"] == "INTERNAL"
    assert {name.removeprefix(CLIENT): text for name, text in settings.items() if name.startswith(CLIENT)} == {
        "security.protocol": "SASL_SSL",
        "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": "${env:LOGIN}",
        "ssl.keystore.location": "/inner.pem",
        "ssl.truststore.location": "/ca.pem",
    }


def test_a_store_that_cannot_be_used_is_switched_off_unless_it_was_named_for_this_start(tmp_path: Path) -> None:
    settings = {URL_SETTING: (tmp_path / "unmounted").as_uri()}
    assert tier_choice(settings, "4.3.1", tmp_path, print).applied(settings) == {SWITCH_SETTING: "false"}
    with pytest.raises(UsageError, match="unmounted does not exist"):
        tier_choice(settings, "4.3.1", tmp_path, print, [URL_SETTING])


@pytest.mark.parametrize(("metadata", "share", "level"), [(0, 0, 0), (30, 1, 30), (30, 2, 31), (33, 0, 33)])
def test_dead_letter_queues_need_the_newer_apache_kafka_too(metadata: int, share: int, level: int) -> None:
    assert required_metadata_level({"metadata.version": metadata, "share.version": share}) == level
