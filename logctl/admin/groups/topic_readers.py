"""The groups that use each topic: by a committed offset, an assignment, or as a Kafka Streams application."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable
from typing import NamedTuple

from logctl.admin.groups.groups import GroupSelection, describe_groups
from logctl.admin.groups.hidden import hidden_groups
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag, PartitionLag
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.admin.groups.stored_offsets import positions_of
from logctl.admin.groups.streams_applications import application_topics
from logctl.admin.groups.streams_status import topology_topics
from logctl.admin.groups.whole_topics import with_whole_topics
from logctl.client.admin.group_kinds import Group, topics_read
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.reading import together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError


class TopicReader(NamedTuple):
    """A group that uses a topic. `members`: the number of its members that do. `partitions`: those of the topic in
    which the group has an offset or a member, or that hold records."""

    group: Group
    members: int
    partitions: tuple[PartitionLag, ...]
    is_running: bool
    """A member reads the topic, or may be about to."""


class FoundReaders(NamedTuple):
    """The readers of each topic, running groups first. `failures`: why readers or their figures may be missing."""

    by_topic: dict[str, list[TopicReader]]
    failures: dict[str, LogctlError]


def topic_readers(
    cluster: Cluster, topics: Collection[str], deadline: Deadline, *, without_markers: bool = False
) -> FoundReaders:
    """Return the readers of the topics with their positions. Every error is returned among the failures, as are ACLs
    that hide groups. `without_markers`: fetch records, so that transaction markers do not count as unread."""
    try:
        hidden, lags = together(
            cluster,
            lambda: hidden_groups(cluster, deadline.at_most(deadline.left_s / 4)),
            lambda: lag_of_groups(
                cluster, GroupSelection(), deadline, times=AgePrecision.NONE, without_markers=without_markers,
                topics=topics, keeps_all=True,
            ),
        )  # fmt: skip
    except LogctlError as error:
        return FoundReaders({}, {"groups": error})
    try:
        lags = with_whole_topics(cluster, lags, deadline, topics)
    except LogctlError as error:
        lags.failures["offsets"] = error
    by_topic = _readers_by_topic(lags.groups)
    return FoundReaders({topic: by_topic[topic] for topic in topics if topic in by_topic}, lags.failures | hidden)


def members_of_all_topics(
    cluster: Cluster, deadline: Deadline
) -> tuple[dict[str, dict[str, int]], dict[str, LogctlError]]:
    """Return the member count of each reader by topic and group, running groups first, and the failures. No leader is
    asked for offsets. Raises when no broker answers."""
    coordinators = Coordinators(cluster)
    described = describe_groups(coordinators, GroupSelection(), deadline)
    groups, failures = {group.name: group for group in described.groups}, dict(described.failures)
    committed = positions_of(coordinators, groups, failures, deadline)
    uses = [
        (topic, name, members)
        for name, group in groups.items()
        for topic, members in _members_by_topic(group, committed.get(name, ())).items()
    ]
    by_topic: dict[str, dict[str, int]] = {}
    for topic, name, members in sorted(uses, key=lambda use: not use[2]):
        by_topic.setdefault(topic, {})[name] = members
    unread = [topic.name for topic in cluster.refresh(deadline, None).topics if topic.name not in by_topic]
    for topic, owner in application_topics(cluster, unread, deadline).items():
        if owner.members is not None:
            by_topic[topic] = {owner.application: owner.members}
    return by_topic, failures


def _members_by_topic(group: Group, committed: Iterable[str]) -> dict[str, int]:
    """Return the topics that a group uses, with the number of members that do. `committed`: the topics of the group's
    offsets. A streams group uses all topics of its topology, also changelogs, and also while it has no tasks."""
    assigned = Counter(
        topic for member in group.members for topic, numbers in (member.assignment or {}).items() if numbers
    )
    return dict.fromkeys(committed, 0) | dict.fromkeys(topology_topics(group), len(group.members)) | dict(assigned)


def _readers_by_topic(lags: Iterable[GroupLag]) -> dict[str, list[TopicReader]]:
    by_topic: dict[str, list[TopicReader]] = {}
    for group, entries, _ in lags:
        partitions: dict[str, list[PartitionLag]] = {}
        for entry in entries:
            partitions.setdefault(entry.topic, []).append(entry)
        subscribed = topics_read(group)
        for topic, members in _members_by_topic(group, partitions).items():
            is_running = bool(members or (group.members and (subscribed is None or topic in subscribed)))
            reader = TopicReader(group, members, tuple(partitions.get(topic, ())), is_running)
            by_topic.setdefault(topic, []).append(reader)
    for readers in by_topic.values():
        readers.sort(key=lambda reader: (not reader.is_running, reader.group.name))
    return by_topic
