"""The groups that use each topic: by a committed offset, an assignment, or as a Kafka Streams application."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import NamedTuple

from logctl.admin.groups.groups import GroupSelection, describe_groups
from logctl.admin.groups.lag.measure import positions_of
from logctl.admin.groups.streams_status import topology_topics
from logctl.admin.streams.applications import application_topics
from logctl.client.admin.group_kinds import Group
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError


class TopicReader(NamedTuple):
    """A group that reads a topic. `members`: the number of its members that do."""

    group: str
    members: int


class FoundReaders(NamedTuple):
    """The groups that read each topic. `failures`: why groups may be missing, by group or `broker N`."""

    by_topic: dict[str, list[TopicReader]]
    failures: dict[str, LogctlError]


def members_by_topic(group: Group, committed: Iterable[str]) -> dict[str, int]:
    """Return the topics that a group uses, with the number of members that do. `committed`: the topics of the group's
    offsets. A streams group uses all topics of its topology, also changelogs, and also while it has no tasks."""
    assigned = Counter(
        topic for member in group.members for topic, numbers in (member.assignment or {}).items() if numbers
    )
    return dict.fromkeys(committed, 0) | dict.fromkeys(topology_topics(group), len(group.members)) | dict(assigned)


def topic_readers(cluster: Cluster, deadline: Deadline) -> FoundReaders:
    """Return the groups that read each topic, active groups first, as far as the user may describe them. Raises when no
    broker answers."""
    coordinators = Coordinators(cluster)
    described = describe_groups(coordinators, GroupSelection(), deadline)
    groups, failures = {group.name: group for group in described.groups}, dict(described.failures)
    committed = positions_of(coordinators, groups, failures, deadline)
    by_topic: dict[str, list[TopicReader]] = {}
    for name, group in groups.items():
        for topic, members in members_by_topic(group, committed.get(name, ())).items():
            by_topic.setdefault(topic, []).append(TopicReader(name, members))
    unread = [topic.name for topic in cluster.refresh(deadline, None).topics if topic.name not in by_topic]
    for topic, owner in application_topics(cluster, unread, deadline).items():
        if owner.members is not None:
            by_topic[topic] = [TopicReader(owner.application, owner.members)]
    for readers in by_topic.values():
        readers.sort(key=lambda reader: (not reader.members, reader.group))
    return FoundReaders(by_topic, failures)
