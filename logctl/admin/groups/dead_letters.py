"""Checks that the dead-letter topics of share groups can take records. Brokers drop the records otherwise."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Final, Literal, NamedTuple

from logctl.admin.changes.config_values import is_true
from logctl.client.admin.configs import Entity, describe_each, group_values, topic_configs
from logctl.client.capabilities import versions_request
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError

FEATURE: Final = "share.version"
FEATURE_LEVEL: Final = 2
TOPIC_SETTING: Final = "errors.deadletterqueue.topic.name"
ENABLE_SETTING: Final = "errors.deadletterqueue.group.enable"
COPY_SETTING: Final = "errors.deadletterqueue.copy.record.enable"
POLICY_SETTING: Final = "cleanup.policy"
PREFIX_SETTING: Final = "errors.deadletterqueue.topic.name.prefix"
CREATE_SETTING: Final = "errors.deadletterqueue.auto.create.topics.enable"


class DeadLetterTopic(NamedTuple):
    """The dead-letter topic of a share group. `fault`: None if the topic is fit; only with 'read-by-group' does an
    unfit topic take records. `prefix`: what brokers require of the topic's name."""

    name: str
    fault: Literal["missing", "not-enabled", "wrong-prefix", "feature-off", "compacted", "read-by-group"] | None
    prefix: str = ""

    def explained(self) -> tuple[str, str]:
        """Return the fault as a sentence, and its remedy."""
        if self.fault == "missing":
            detail, hint = "does not exist", f"create the topic with {ENABLE_SETTING}=true"
        elif self.fault == "not-enabled":
            detail, hint = "is not enabled for dead letters", f"set {ENABLE_SETTING}=true on the topic"
        elif self.fault == "compacted":
            detail = "is compacted, and takes no record without a key"
            hint = (
                f"set {POLICY_SETTING}=delete on the topic; or, if all records have keys, {COPY_SETTING}=true on the "
                "group, which keeps the last dead letter of each key"
            )
        elif self.fault == "read-by-group":
            detail, hint = "is read by the group itself", f"set the group's {TOPIC_SETTING} to another topic"
        elif self.fault == "feature-off":
            detail = f"is not used, because the feature {FEATURE} is below {FEATURE_LEVEL}"
            hint = f"run {Command(t'cluster feature-upgrade {FEATURE}={FEATURE_LEVEL}')}"
        else:
            detail = f"lacks the prefix '{self.prefix}'"
            hint = f"set the group's {TOPIC_SETTING} to a name that begins with the brokers' {PREFIX_SETTING}"
        return f"dead-letter topic {self.name} {detail}", hint

    def for_reader_of(self, topics: Collection[str]) -> DeadLetterTopic:
        """Return the topic with its fault for a group that reads these topics."""
        return self._replace(fault="read-by-group") if self.fault is None and self.name in topics else self


class DeadLetterSetup(NamedTuple):
    """What decides whether topics take dead letters. `enabled`: by topic that exists; None if its settings cannot be
    read. `broker`: the brokers' settings. `compacted`: topics. `copying`: the groups whose dead letters have the key
    of their record."""

    has_feature: bool
    enabled: Mapping[str, bool | None]
    broker: Mapping[str, str | None]
    compacted: frozenset[str]
    copying: frozenset[str]

    def checked(self, group: str, topic: str) -> DeadLetterTopic | None:
        """Return the topic with its fault; None if that is unknown."""
        prefix = self.broker.get(PREFIX_SETTING) or ""
        if not self.has_feature:
            return DeadLetterTopic(topic, "feature-off")
        if not topic.startswith(prefix):
            return DeadLetterTopic(topic, "wrong-prefix", prefix)
        if topic not in self.enabled:
            return DeadLetterTopic(topic, None if is_true(self.broker.get(CREATE_SETTING)) else "missing")
        if self.enabled[topic] is None:
            return None
        if not self.enabled[topic]:
            return DeadLetterTopic(topic, "not-enabled")
        return DeadLetterTopic(topic, "compacted" if topic in self.compacted and group not in self.copying else None)


def dead_letter_topics(cluster: Cluster, groups: Collection[str], deadline: Deadline) -> dict[str, DeadLetterTopic]:
    """Return the dead-letter topic of each share group that has one, with at most five requests. Groups and topics
    whose settings cannot be read are left out."""
    with suppress(LogctlError):
        if topics := group_values(cluster, groups, TOPIC_SETTING, deadline):
            setup = read_setup(cluster, topics, deadline)
            return {group: checked for group, topic in topics.items() if (checked := setup.checked(group, topic))}
    return {}


def read_setup(cluster: Cluster, topics: Mapping[str, str], deadline: Deadline) -> DeadLetterSetup:
    """Return the setup of the groups' dead-letter topics, with four requests. `topics`: by group."""
    features = cluster.ask(versions_request(), deadline).finalized_features
    has_feature = any(feature.name == FEATURE and feature.max_version_level >= FEATURE_LEVEL for feature in features)
    enabled, compacted = topic_states(cluster, set(topics.values()), deadline)
    copying = frozenset(
        group for group, value in group_values(cluster, topics, COPY_SETTING, deadline).items() if is_true(value)
    )
    if not cluster.brokers:
        cluster.refresh(deadline)
    broker = Entity("broker", str(min(cluster.brokers)))
    configs = describe_each(cluster, [broker], deadline, (PREFIX_SETTING, CREATE_SETTING)).answers.get(broker, ())
    return DeadLetterSetup(has_feature, enabled, {config.name: config.value for config in configs}, compacted, copying)


def topic_states(
    cluster: Cluster, topics: Collection[str], deadline: Deadline
) -> tuple[dict[str, bool | None], frozenset[str]]:
    """Return `enabled` and `compacted` of `DeadLetterSetup`."""
    entries, refused = topic_configs(cluster, topics, deadline, [ENABLE_SETTING, POLICY_SETTING])
    enabled = {
        topic: any(entry.name == ENABLE_SETTING and is_true(entry.value) for entry in configs)
        for topic, configs in entries.items()
    }
    compacted = frozenset(
        topic
        for topic, configs in entries.items()
        if any(entry.name == POLICY_SETTING and compacts(entry.value) for entry in configs)
    )
    return {**dict.fromkeys(refused), **enabled}, compacted


def compacts(policy: object) -> bool:
    """Return whether a value of cleanup.policy includes compaction."""
    return "compact" in str(policy)
