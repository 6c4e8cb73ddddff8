"""How topics are used: their size, records, retention, last write and readers."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.configs.inheritance import split_settings
from logctl.admin.groups.commit_times import group_activity
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.groups.streams_applications import ApplicationTopic, application_topics
from logctl.admin.groups.topic_readers import TopicReader, topic_readers
from logctl.admin.groups.unread_count import count_unread
from logctl.admin.listings.wording import with_noun
from logctl.admin.records.last_write import last_writes
from logctl.admin.topics.figures import FigureMeter, TopicFigures
from logctl.admin.topics.sizes import topic_sizes
from logctl.admin.topics.topics import TopicSelection
from logctl.admin.topics.usage_listing import ReadingGroup, TopicUsage
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.deadline import Deadline
from logctl.client.reading import connect_ahead, one_reading, together
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError

_COMMITS_TIMEOUT_S: Final = 2.0
_TIME_SHARE: Final = 2 / 3
_NAMED_AT_MOST: Final = 100
"""The sizes of more topics are requested without their names."""


class FoundUsage(NamedTuple):
    """The usage of each topic. `failures`: why last writes or readers are missing. An unknown size or retention is no
    failure."""

    by_topic: dict[str, TopicUsage]
    failures: dict[str, LogctlError]


def prepare_usage(cluster: Cluster, deadline: Deadline) -> None:
    """Get the metadata and the connections that `topic_usage` will need in this reading, whatever the topics are."""
    with suppress(LogctlError):
        cluster.lookup(deadline, [OFFSETS_TOPIC])
        connect_ahead(cluster)


def topic_usage(cluster: Cluster, topics: Sequence[Topic], deadline: Deadline) -> FoundUsage:
    """Return the usage of each topic. What cannot be read within a share of the time is unknown."""
    names = [topic.name for topic in topics]
    if not names:
        return FoundUsage({}, {})
    share = deadline.at_most(deadline.left_s * _TIME_SHARE)
    with one_reading(cluster):
        connect_ahead(cluster)
        of_records, of_groups, of_applications = together(
            cluster,
            lambda: _figures(cluster, names, share),
            lambda: _readers(cluster, topics, share),
            lambda: _owners(cluster, names, share),
        )
        sizes = _sizes(cluster, names, deadline.at_most(deadline.left_s / 2))  # last: a slow disk delays later answers
    (figures, failures), (readers, group_failures), (owners, owner_failures) = of_records, of_groups, of_applications
    group_failures |= owner_failures
    complete = {topic.name for topic in topics if not group_failures and not topic.internal}
    by_topic = {
        name: _usage(figures.get(name), sizes.get(name), readers.get(name, []), name in complete, owners.get(name))
        for name in names
    }
    return FoundUsage(by_topic, failures | group_failures)


def _figures(
    cluster: Cluster, names: list[str], deadline: Deadline
) -> tuple[dict[str, TopicFigures], dict[str, LogctlError]]:
    meter = FigureMeter(last_writes=last_writes)
    try:
        found, split = together(
            cluster, lambda: meter.look(cluster, names, deadline), lambda: _split(cluster, names, deadline)
        )
    except LogctlError as error:
        return {}, {"offsets": error}
    figures = {entry.name: entry for entry in found}
    return figures | _with_shortest_retention(cluster, figures, split), meter.failures


def _split(cluster: Cluster, names: list[str], deadline: Deadline) -> dict[tuple[str, str], dict[str, list[int]]]:
    with suppress(LogctlError):
        return split_settings(cluster, names, ["retention.ms", "retention.bytes"], deadline)
    return {}


def _with_shortest_retention(
    cluster: Cluster, figures: Mapping[str, TopicFigures], split: Mapping[tuple[str, str], Mapping[str, list[int]]]
) -> dict[str, TopicFigures]:
    """Return the topics that inherit different limits from the brokers, with the lowest: any replica can lead."""
    lowest: dict[str, TopicFigures] = {}
    for (topic, setting), brokers in split.items():
        if topic in figures:
            limit: Any = min(map(int, brokers), key=lambda value: (value < 0, value))
            lowest[topic] = lowest.get(topic, figures[topic])._replace(**{setting.replace(".", "_"): limit})
    if lowest:
        check = Command("cluster health differing-settings")
        cluster.warn_operator(
            f"the retention of {with_noun('topic', sorted(lowest))} depends on the broker, and the shortest is shown; "
            f"{check} names the brokers"
        )
    return lowest


def _owners(
    cluster: Cluster, names: list[str], deadline: Deadline
) -> tuple[dict[str, ApplicationTopic], dict[str, LogctlError]]:
    try:
        return application_topics(cluster, names, deadline), {}
    except LogctlError as error:
        return {}, {"applications": error}


def _sizes(cluster: Cluster, names: list[str], deadline: Deadline) -> dict[str, int | None]:
    selection = TopicSelection(tuple(names) if len(names) <= _NAMED_AT_MOST else (), missing_ok=True)
    with suppress(LogctlError):
        return {topic.name: topic.total_bytes for topic in topic_sizes(cluster, selection, deadline).topics}
    return {}


def _usage(
    figures: TopicFigures | None,
    size_bytes: int | None,
    readers: list[ReadingGroup],
    are_readers_complete: bool,
    owner: ApplicationTopic | None,
) -> TopicUsage:
    figures = figures or TopicFigures("", None, None, None, None, None, last_write_doubt="no offsets were reported")
    return {
        "size_bytes": size_bytes,
        "records": figures.records,
        "last_write_ms": figures.last_write_ms,
        "last_write_doubt": figures.last_write_doubt or None,
        "timestamp_type": figures.timestamp_type,
        "cleanup_policy": figures.cleanup_policy,
        "retention_ms": figures.retention_ms,
        "retention_bytes": figures.retention_bytes,
        "readers": readers,
        "readers_complete": are_readers_complete,
        "application": owner.application if owner and owner.members is not None else None,
    }


def _readers(
    cluster: Cluster, topics: Sequence[Topic], deadline: Deadline
) -> tuple[dict[str, list[ReadingGroup]], dict[str, LogctlError]]:
    counts = {topic.name: len(topic.partitions) for topic in topics}
    found = topic_readers(cluster, list(counts), deadline, without_markers=True)
    by_topic = {
        topic: [_reading_group(reader, topic, counts[topic]) for reader in readers if reader.partitions]
        for topic, readers in found.by_topic.items()
    }
    resting = [(topic, reader) for topic, readers in by_topic.items() for reader in readers if not reader["running"]]
    groups = {reader["group"] for _, reader in resting}
    commits_ms = group_activity(cluster, groups, deadline.at_most(_COMMITS_TIMEOUT_S)).commits_ms
    for topic, reader in resting:
        reader["last_commit_ms"] = commits_ms.get((reader["group"], topic))
    return by_topic, found.failures


def _reading_group(reader: TopicReader, topic: str, partition_count: int) -> ReadingGroup:
    hosts = {member.host.lstrip("/") for member in reader.group.members if (member.assignment or {}).get(topic)}
    unread = count_unread(reader.partitions)
    return {
        "group": reader.group.name,
        "running": reader.is_running,
        "members": reader.members,
        "hosts": sorted(hosts),
        "lag": GroupLag(reader.group, reader.partitions).total,
        "records_without_offset": unread.without_offset,
        "unreported_partitions": unread.unreported,
        "at_end": sum(map(_is_at_end, reader.partitions)) == partition_count,
        "last_commit_ms": None,
    }


def _is_at_end(entry: PartitionLag) -> bool:
    """Return whether the group has read the whole partition. The stored start offset of a share group may lie before
    records that are finished."""
    return entry.lag == 0 and (entry.is_shared or entry.committed == entry.end) and not entry.held_back
