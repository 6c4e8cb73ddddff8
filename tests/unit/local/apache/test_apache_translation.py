"""The settings of a logctl node, as Apache Kafka gets them."""

from __future__ import annotations

import pytest

from logctl.common.errors import UsageError
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.local.apache.translation import for_apache

VOTER = {
    "node.id": "1",
    "listeners": "PLAINTEXT://10.0.0.1:9092,CONTROLLER://0.0.0.0:9093",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": "1@10.0.0.1:9093",
    "log.dirs": "/data",
}


def translated(**settings):
    given = VOTER | {name.replace("_", "."): text for name, text in settings.items()}
    return for_apache([ConfigFileEntry(name, text, "test") for name, text in given.items()])


def test_roles_protocols_and_the_controllers_address_are_written_out():
    settings = translated()
    assert settings["process.roles"] == "broker,controller"
    assert settings["listener.security.protocol.map"] == "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
    assert settings["advertised.listeners"] == "PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093"


def test_apache_kafka_keeps_its_own_timeouts_and_gets_no_setting_that_it_lacks():
    assert not translated(flush="os").keys() & {"flush", "log.flush.policy", "broker.session.timeout.ms"}


def test_internal_topics_fit_a_small_cluster_unless_they_are_configured():
    settings = translated(offsets_topic_replication_factor="2", share_coordinator_state_topic_replication_factor="3")
    names = "replication.factor", "min.isr"
    assert [settings[f"transaction.state.log.{name}"] for name in names] == ["2", "1"]
    assert [settings[f"share.coordinator.state.topic.{name}"] for name in names] == ["3", "2"]


def test_pem_stores_get_their_type_and_a_secret_stays_a_reference(tmp_path, monkeypatch):
    (tmp_path / "ca").write_text("subject=ca\n-----BEGIN CERTIFICATE-----\n")
    (tmp_path / "key").write_bytes(b"\x30\x82")
    monkeypatch.setenv("STORE_PASSWORD", "secret")
    settings = translated(
        ssl_truststore_location=str(tmp_path / "ca"),
        ssl_keystore_location=str(tmp_path / "key"),
        ssl_keystore_password="${env:STORE_PASSWORD}",
        config_providers="env",
        config_providers_env_class="org.apache.kafka.common.config.provider.EnvVarConfigProvider",
    )
    assert (settings["ssl.truststore.type"], settings.get("ssl.keystore.type")) == ("PEM", None)
    assert "secret" not in settings.values()


def test_a_cluster_in_the_middle_of_adding_tls_is_refused():
    with pytest.raises(UsageError, match=r"ssl\.mode=allow"):
        translated(ssl_mode="allow")
