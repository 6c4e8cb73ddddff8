"""The configs that a tiered topic may have, and the protection of the metadata topic."""

from __future__ import annotations

import pytest
from support.fakes.controller import Cluster, new_topic

from logctl.engine.controller.configs import alter_configs
from logctl.engine.controller.partitions import create_partitions
from logctl.engine.controller.topics import delete_topics
from logctl.tier.names import METADATA_TOPIC
from logctl.wire import errors
from logctl.wire.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsTopic
from logctl.wire.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)

TIERED = {"remote.storage.enable": "true"}
OF_APACHE = {"cleanup.policy": "delete", "retention.ms": "-1", "remote.storage.enable": "false"}
OF_LOGCTL = OF_APACHE | {"retention.bytes": "-1", "unclean.leader.election.enable": "false"}


@pytest.fixture
def cluster():
    cluster = Cluster(has_remote_storage=True)
    cluster.create(new_topic("events", configs=TIERED), new_topic("__consumer_offsets"))
    cluster.create(new_topic(METADATA_TOPIC, configs=OF_LOGCTL))
    return cluster


def alter(cluster, topic, configs):
    """None removes a config."""
    changes = [AlterableConfig(name, int(value is None), value) for name, value in configs.items()]
    request = IncrementalAlterConfigsRequest([AlterConfigsResource(2, topic, changes)])
    return cluster.decide(alter_configs, request).responses[0]


def test_a_broker_default_cannot_make_a_tiered_topic_compacted(cluster):
    default = AlterConfigsResource(4, "", [AlterableConfig("log.cleanup.policy", 0, "compact,delete")])
    refused = cluster.decide(alter_configs, IncrementalAlterConfigsRequest([default])).responses[0]
    assert (refused.error_code, "topic events" in refused.error_message) == (errors.INVALID_CONFIG, True)
    assert not alter(cluster, "events", {"cleanup.policy": "delete"}).error_code
    assert not cluster.decide(alter_configs, IncrementalAlterConfigsRequest([default])).responses[0].error_code


@pytest.mark.parametrize(
    ("configs", "reason"),
    [
        ({"cleanup.policy": "compact,delete"}, "compacted"),
        ({"retention.ms": "10", "local.retention.ms": "11"}, "local.retention.ms (11) must not be above"),
        ({"retention.bytes": "10", "local.retention.bytes": "-1"}, "local.retention.bytes (unlimited)"),
        ({"local.retention.ms": "10", "remote.copy.lag.ms": "11"}, "remote.copy.lag.ms (11)"),
        ({"local.retention.bytes": "10", "remote.log.copy.disable": "true"}, "must be -2 or equal"),
    ],
)
def test_contradictions_are_refused_in_new_and_in_existing_topics(cluster, configs, reason):
    for result in cluster.create(new_topic("other", configs=TIERED | configs))[0], alter(cluster, "events", configs):
        assert result.error_code == errors.INVALID_CONFIG
        assert reason in result.error_message
    assert cluster.create(new_topic("plain", configs=configs))[0].error_code == errors.NONE


def test_a_cluster_without_a_store_names_the_setting():
    assert "remote.log.storage.url" in Cluster().create(new_topic("events", configs=TIERED))[0].error_message


@pytest.mark.parametrize("value", ["false", None])
def test_disabling_needs_the_consent_to_delete(cluster, value):
    disabled = {"remote.storage.enable": value}
    assert "remote.log.delete.on.disable=true" in alter(cluster, "events", disabled).error_message
    assert alter(cluster, "events", disabled | {"remote.log.delete.on.disable": "true"}).error_code == errors.NONE


@pytest.mark.parametrize(
    ("topic", "configs"),
    [
        ("__consumer_offsets", TIERED),
        (METADATA_TOPIC, TIERED),
        (METADATA_TOPIC, {"retention.ms": "1000"}),
        (METADATA_TOPIC, {"cleanup.policy": "compact"}),
        (METADATA_TOPIC, {"retention.ms": None}),
        (METADATA_TOPIC, {"retention.bytes": None}),
        (METADATA_TOPIC, {"cleanup.policy": None}),
        (METADATA_TOPIC, {"unclean.leader.election.enable": None}),
        (METADATA_TOPIC, {"unclean.leader.election.enable": "true"}),
        (METADATA_TOPIC, {"max.message.bytes": "20"}),
        (METADATA_TOPIC, {"internal.segment.bytes": "1024"}),
        (METADATA_TOPIC, {"message.timestamp.before.max.ms": "0"}),
        (METADATA_TOPIC, {"message.timestamp.after.max.ms": "0"}),
    ],
)
def test_internal_topics_keep_their_records_locally(cluster, topic, configs):
    assert alter(cluster, topic, configs).error_code == errors.INVALID_CONFIG


def test_the_metadata_topic_keeps_its_partitions_while_a_topic_is_tiered(cluster):
    def delete(name):
        return cluster.decide(delete_topics, DeleteTopicsRequest([DeleteTopicState(name)])).responses[0].error_code

    def grow():
        request = CreatePartitionsRequest([CreatePartitionsTopic(METADATA_TOPIC, 2, None)])
        return cluster.decide(create_partitions, request).results[0].error_code

    assert grow() == delete(METADATA_TOPIC) == errors.POLICY_VIOLATION
    assert delete("events") == grow() == delete(METADATA_TOPIC) == errors.NONE


def test_harmless_configs_of_the_metadata_topic_can_be_set_and_unset(cluster):
    configs = {"max.message.bytes": "2000000", "segment.ms": "1000", "min.insync.replicas": "1"}
    assert alter(cluster, METADATA_TOPIC, configs).error_code == errors.NONE
    assert alter(cluster, METADATA_TOPIC, dict.fromkeys(configs)).error_code == errors.NONE


def test_the_metadata_topic_is_created_only_with_unlimited_retention():
    cluster = Cluster(has_remote_storage=True)
    [refused] = cluster.create(new_topic(METADATA_TOPIC, configs={"cleanup.policy": "delete"}))
    assert "retention.ms=-1" in refused.error_message
    assert cluster.create(new_topic(METADATA_TOPIC, configs=OF_APACHE))[0].error_code == errors.NONE
