"""Applications with their lag and sizes, as the items of their listings."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.admin.groups.streams_applications import StreamsApplication, find_applications, hidden_topics, role_in
from logctl.admin.groups.whole_topics import with_unread_counted, with_whole_topics
from logctl.admin.streams.instances import instances_of
from logctl.admin.streams.listing import ApplicationTopic, DescribedApplication
from logctl.admin.topics.sizes import topic_sizes
from logctl.admin.topics.topics import TopicSelection
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError


class DescribedApplications(NamedTuple):
    items: list[DescribedApplication]
    failures: dict[str, LogctlError]


def describe_applications(cluster: Cluster, names: Sequence[str], deadline: Deadline) -> DescribedApplications:
    """Raises the failure of the first application that is named, if no application is found."""
    applications, failures, partitions = find_applications(cluster, names, deadline)
    if not applications:
        for name in names:
            if name in failures:
                raise failures[name]
        return DescribedApplications([], failures)
    hidden = hidden_topics(cluster, [application.name for application in applications], deadline)
    failures.update(hidden.internal)
    if hidden.inputs is not None:
        failures["input topics"] = hidden.inputs
    lags = _lags(cluster, applications, failures, deadline)
    sizes = _sizes(cluster, applications, failures, deadline)
    items = [_item(application, partitions, lags.get(application.name, {}), sizes) for application in applications]
    for item in items:
        if item["name"] in hidden.internal:
            item["internal_bytes"] = None
    return DescribedApplications(items, failures)


def _lags(
    cluster: Cluster, applications: Sequence[StreamsApplication], failures: dict[str, LogctlError], deadline: Deadline
) -> dict[str, dict[str, int]]:
    """By application and topic."""
    names = tuple(application.name for application in applications if application.group is not None)
    if not names:
        return {}
    found = with_whole_topics(cluster, lag_of_groups(cluster, GroupSelection(names), deadline), deadline)
    failures.update(found.failures)
    lags: dict[str, dict[str, int]] = {}
    for group in found.groups:
        of_topic = lags[group.group.name] = {}
        for partition in with_unread_counted(group).partitions:
            if partition.lag is not None:
                of_topic[partition.topic] = of_topic.get(partition.topic, 0) + partition.lag
    return lags


def _sizes(
    cluster: Cluster, applications: Sequence[StreamsApplication], failures: dict[str, LogctlError], deadline: Deadline
) -> dict[str, int | None]:
    topics = tuple(topic for application in applications for topic in application.internal)
    if not topics:
        return {}
    try:
        found = topic_sizes(cluster, TopicSelection(topics, missing_ok=True), deadline)
    except LogctlError as error:
        failures["sizes"] = error
        return {}
    failures.update(found.failures)
    return {topic.name: topic.leader_bytes for topic in found.topics}


def _item(
    application: StreamsApplication,
    partitions: Mapping[str, int],
    lags: Mapping[str, int],
    sizes: Mapping[str, int | None],
) -> DescribedApplication:
    group, internal = application.group, application.internal
    topics: list[ApplicationTopic] = [
        {
            "topic": topic,
            "role": role_in(application, topic),
            "partitions": partitions.get(topic),
            "lag": lags.get(topic),
            "size_bytes": sizes.get(topic) if topic in internal else None,
            "doubt": (internal[topic].doubt or None) if topic in internal else None,
        }
        for topic in (*application.inputs, *internal)
    ]
    instances = [] if group is None else instances_of(group)
    input_lags = [lags[topic] for topic in application.inputs if topic in lags]
    return {
        "name": application.name,
        "state": "NoGroup" if group is None else "Stopped" if group.idle else group.state,
        "protocol": None if group is None else group.kind,
        "instance_count": len(instances),
        "thread_count": sum(len(instance["threads"]) for instance in instances),
        "lag": sum(input_lags) if input_lags else None,
        "input_topics": list(application.inputs),
        "internal_topic_count": len(internal),
        "internal_bytes": _total(sizes.get(topic) for topic in internal),
        "instances": instances,
        "topics": topics,
    }


def _total(sizes: Iterable[int | None]) -> int | None:
    """None if a size is unknown."""
    listed = list(sizes)
    return None if None in listed else sum(filter(None, listed))
