"""The groups that read each topic: those with a committed offset in it, or with a member assigned to it."""

from __future__ import annotations

from typing import NamedTuple

from logctl.admin.groups.groups import GroupSelection, describe_groups
from logctl.admin.groups.lag.measure import positions_of
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError


class TopicReader(NamedTuple):
    """A group that reads a topic. `members`: those of the group that are assigned partitions of the topic."""

    group: str
    members: int


class FoundReaders(NamedTuple):
    """The groups that read each topic. `failures`: why groups may be missing, by group or `broker N`."""

    by_topic: dict[str, list[TopicReader]]
    failures: dict[str, LogctlError]


def topic_readers(cluster: Cluster, deadline: Deadline) -> FoundReaders:
    """Return the groups that read each topic, active groups first, as far as the user may describe them. Raises when no
    broker answers."""
    coordinators = Coordinators(cluster)
    described = describe_groups(coordinators, GroupSelection(), deadline)
    groups, failures = {group.name: group for group in described.groups}, dict(described.failures)
    committed = positions_of(coordinators, groups, failures, deadline)
    by_topic: dict[str, list[TopicReader]] = {}
    for name, group in groups.items():
        assignments = [member.assignment or {} for member in group.members]
        assigned = [topic for assignment in assignments for topic, numbers in assignment.items() if numbers]
        for topic in {*assigned, *committed.get(name, ())}:
            by_topic.setdefault(topic, []).append(TopicReader(name, assigned.count(topic)))
    for readers in by_topic.values():
        readers.sort(key=lambda reader: (not reader.members, reader.group))
    return FoundReaders(by_topic, failures)
