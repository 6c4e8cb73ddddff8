"""Requests that describe, create and change many topics, with a result for each topic."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.client.admin.configs import Entity, topic_configs, topic_overrides
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import LogctlError
from logctl.services.mirror.model.topic_settings import TopicSettings
from logctl.wire import errors
from logctl.wire.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsTopic
from logctl.wire.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest
from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)

_TOPICS_PER_REQUEST: Final = 200
_PARTITIONS_PER_REQUEST: Final = 5000
"""A KRaft controller refuses a request that needs more than 10,000 metadata records."""
_SET: Final = 0


class TopicCreation(NamedTuple):
    """A replication factor of -1 means the cluster's default."""

    name: str
    partitions: int
    replication_factor: int
    settings: Mapping[str, str]


class CreatedTopic(NamedTuple):
    """`settings` has no values, and the replication factor is -1, if the cluster does not report them."""

    replication_factor: int
    settings: TopicSettings


def read_settings(
    cluster: Cluster, topics: Iterable[str], deadline: Deadline
) -> dict[str, TopicSettings | LogctlError]:
    """A topic that does not exist has no entry."""
    found: dict[str, TopicSettings | LogctlError] = {}
    for names in _chunks(dict.fromkeys(topics, 1)):
        entries, failures = topic_configs(cluster, names, deadline)
        found.update(failures)
        found.update((topic, _settings(configs)) for topic, configs in entries.items())
    return found


def _settings(entries: Sequence[Any]) -> TopicSettings:
    values = {entry.name: entry.value for entry in entries if entry.value is not None}
    return TopicSettings(values, set(topic_overrides(entries)), {entry.name for entry in entries if entry.read_only})


def create_topics(
    cluster: Cluster, creations: Iterable[TopicCreation], deadline: Deadline, *, validate_only: bool = False
) -> dict[str, CreatedTopic | LogctlError]:
    by_name = {creation.name: creation for creation in creations}
    results: dict[str, CreatedTopic | LogctlError] = {}
    for names in _chunks({name: creation.partitions for name, creation in by_name.items()}):
        topics = [_creatable(by_name[name]) for name in names]
        request = CreateTopicsRequest(topics=topics, timeout_ms=deadline.left_ms, validate_only=validate_only)
        for result in cluster.ask(request, deadline, lambda response: _codes(response.topics)).topics:
            if result.error_code:
                subject = f"cannot create topic {result.name} on the target cluster"
                results[result.name] = refusal(subject, result.error_code, result.error_message)
            else:
                results[result.name] = CreatedTopic(result.replication_factor, _settings(result.configs or ()))
    return results


def _creatable(creation: TopicCreation) -> CreatableTopic:
    configs = [CreatableTopicConfig(*pair) for pair in creation.settings.items()]
    return CreatableTopic(creation.name, creation.partitions, creation.replication_factor, [], configs)


def add_partitions(cluster: Cluster, totals: Mapping[str, int], deadline: Deadline) -> dict[str, LogctlError]:
    failures = {}
    for names in _chunks(totals):
        topics = [CreatePartitionsTopic(name, totals[name], None) for name in names]
        request = CreatePartitionsRequest(topics=topics, timeout_ms=deadline.left_ms, validate_only=False)
        for result in cluster.ask(request, deadline, lambda response: _codes(response.results)).results:
            if result.error_code:
                subject = f"cannot add partitions to topic {result.name} on the target cluster"
                failures[result.name] = refusal(subject, result.error_code, result.error_message)
    return failures


def change_settings(
    cluster: Cluster, changes: Mapping[str, Mapping[str, str]], deadline: Deadline, *, validate_only: bool = False
) -> dict[str, LogctlError]:
    failures = {}
    for names in _chunks(dict.fromkeys(changes, 1)):
        resources = [
            AlterConfigsResource(
                *Entity("topic", topic).resource,
                [AlterableConfig(name, _SET, value) for name, value in changes[topic].items()],
            )
            for topic in names
        ]
        request = IncrementalAlterConfigsRequest(resources=resources, validate_only=validate_only)
        for result in cluster.ask(request, deadline, lambda response: _codes(response.responses)).responses:
            if result.error_code != errors.NONE:
                subject = f"cannot change the settings of topic {result.resource_name} on the target cluster"
                failures[result.resource_name] = refusal(subject, result.error_code, result.error_message)
    return failures


def _codes(results: Iterable[Any]) -> list[int]:
    return [result.error_code for result in results]


def _chunks(partitions_by_topic: Mapping[str, int]) -> Iterator[list[str]]:
    names: list[str] = []
    total = 0
    for name, partitions in partitions_by_topic.items():
        if names and (len(names) == _TOPICS_PER_REQUEST or total + partitions > _PARTITIONS_PER_REQUEST):
            yield names
            names, total = [], 0
        names.append(name)
        total += partitions
    if names:
        yield names
