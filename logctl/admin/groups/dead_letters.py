"""Checks that the dead-letter topics of share groups can take records. Brokers drop the records otherwise."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Final, Literal, NamedTuple

from logctl.client.admin.configs import Entity, describe_each, group_values, topic_configs
from logctl.client.capabilities import versions_request
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

FEATURE: Final = "share.version"
FEATURE_LEVEL: Final = 2
TOPIC_SETTING: Final = "errors.deadletterqueue.topic.name"
ENABLE_SETTING: Final = "errors.deadletterqueue.group.enable"
PREFIX_SETTING: Final = "errors.deadletterqueue.topic.name.prefix"
_CREATE_SETTING: Final = "errors.deadletterqueue.auto.create.topics.enable"


class DeadLetterTopic(NamedTuple):
    """`fault`: None if the topic takes records. `prefix`: what brokers require of the topic's name."""

    name: str
    fault: Literal["missing", "not-enabled", "wrong-prefix", "feature-off"] | None
    prefix: str = ""


def dead_letter_topics(cluster: Cluster, groups: Collection[str], deadline: Deadline) -> dict[str, DeadLetterTopic]:
    """Return the dead-letter topic of each share group that has one, with at most four requests. Groups and topics
    whose settings cannot be read are left out."""
    with suppress(LogctlError):
        if topics := group_values(cluster, groups, TOPIC_SETTING, deadline):
            features = cluster.ask(versions_request(), deadline).finalized_features
            if not any(feature.name == FEATURE and feature.max_version_level >= FEATURE_LEVEL for feature in features):
                return {group: DeadLetterTopic(topic, "feature-off") for group, topic in topics.items()}
            entries, refused = topic_configs(cluster, set(topics.values()), deadline, [ENABLE_SETTING])
            enabled = {topic: any(entry.value == "true" for entry in entries[topic]) for topic in entries}
            broker = _broker_values(cluster, deadline)
            return {group: _checked(topic, enabled, broker) for group, topic in topics.items() if topic not in refused}
    return {}


def _broker_values(cluster: Cluster, deadline: Deadline) -> dict[str, str | None]:
    broker = Entity("broker", str(min(cluster.brokers)))
    configs = describe_each(cluster, [broker], deadline, (PREFIX_SETTING, _CREATE_SETTING)).answers.get(broker, ())
    return {config.name: config.value for config in configs}


def _checked(topic: str, enabled: Mapping[str, bool], broker: Mapping[str, str | None]) -> DeadLetterTopic:
    prefix = broker.get(PREFIX_SETTING) or ""
    if not topic.startswith(prefix):
        return DeadLetterTopic(topic, "wrong-prefix", prefix)
    if topic not in enabled:
        return DeadLetterTopic(topic, None if broker.get(_CREATE_SETTING) == "true" else "missing")
    return DeadLetterTopic(topic, None if enabled[topic] else "not-enabled")
