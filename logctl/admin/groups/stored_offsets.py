"""Reads the offsets that coordinators store for groups: commits, and the start offsets of share groups."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from logctl.client.admin.group_kinds import SHARE, Group
from logctl.client.admin.offsets import fetch_entries, fetch_share_starts
from logctl.client.capabilities import lacking
from logctl.client.coordinators import CoordinatorAnswers, Coordinators, newest
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, Metadata, refusal
from logctl.common.errors import LogctlError
from logctl.wire import errors
from logctl.wire.primitives import uuid_text

if TYPE_CHECKING:
    from logctl.wire.messages.describe_share_group_offsets import DescribeShareGroupOffsetsResponsePartition
    from logctl.wire.messages.offset_fetch import OffsetFetchResponsePartitions, OffsetFetchResponseTopics


class StoredOffset(NamedTuple):
    """A group's commit in a partition, or a share group's start offset, which is -1 until it is decided."""

    partition: int
    offset: int
    leader_epoch: int = -1
    metadata: str = ""
    lag: int | None = None
    """The unfinished records of a share group, if the cluster counts them."""


StoredOffsets = dict[str, list[StoredOffset]]
"""The offsets of one group, by topic."""


def positions_of(
    coordinators: Coordinators,
    groups: Mapping[str, Group],
    failures: dict[str, LogctlError],
    deadline: Deadline,
    metadata: TopicLookups | None = None,
    fetched: CoordinatorAnswers | None = None,
) -> dict[str, StoredOffsets]:
    """Fetch the committed offsets, or a share group's start offsets, by group and topic. Errors are
    added to `failures`. `fetched`: the commits, if they were fetched ahead."""
    cluster = coordinators.cluster
    shares = [name for name, group in groups.items() if group.kind == SHARE]
    others = [name for name, group in groups.items() if group.kind != SHARE]
    metadata = metadata or TopicLookups(cluster, failures, deadline)
    if fetched is None or set(others).difference(*fetched):
        fetched = fetch_entries(coordinators, others, deadline, needed=metadata.partitions or ())
    failures.update((name, fetched.failures[name]) for name in others if name in fetched.failures)
    positions = _named(cluster, {name: fetched.found[name] for name in others if name in fetched.found}, metadata)
    if shares and newest(cluster, "DescribeShareGroupOffsets", deadline) < 0:
        failures.update(dict.fromkeys(shares, lacking("DescribeShareGroupOffsets")))
    elif shares:
        starts = fetch_share_starts(coordinators, shares, deadline)
        failures.update(starts.failures)
        for name, topics in starts.found.items():
            positions[name] = {topic: list(map(_share_start, entries)) for topic, entries in topics.items()}
    return positions


class TopicLookups:
    """The topics whose leaders were asked for in this look, each once, by name or by identifier. `partitions`:
    the only ones that the look is about; None if it is about all."""

    def __init__(self, cluster: Cluster, failures: dict[str, LogctlError], deadline: Deadline) -> None:
        self._cluster, self._failures, self._deadline = cluster, failures, deadline
        self._names: set[str] = set()
        self.partitions: list[TopicPartition] | None = None

    def restrict(self, names: Iterable[str]) -> None:
        """Ask for these topics now, and later for no identifier of another topic."""
        topics = [topic for topic in self._cluster.lookup(self._deadline, sorted(names)).topics if topic.partitions]
        self._names.update(topic.name for topic in topics)
        self.partitions = [(topic.name, entry.partition_index) for topic in topics for entry in topic.partitions]

    def topics(self, names: Iterable[str]) -> None:
        """Ask for these topics. For most topics of a cluster, the metadata of all is cheaper: the client keeps it
        decoded, with the requests that were derived from it."""
        unknown, count = set(names) - self._names, self._cluster.topic_count
        if count and len(unknown) > count / 2:
            self._names.update(
                topic.name for topic in self._cluster.lookup(self._deadline, None).topics if not topic.error_code
            )
        if unknown := unknown - self._names:
            self._take(self._cluster.lookup(self._deadline, sorted(unknown)))

    def ids(self, ids: Iterable[bytes]) -> None:
        self._take(self._cluster.refresh(self._deadline, (), sorted(ids)))

    def _take(self, metadata: Metadata) -> None:
        """Remember the topics' names, and record a failure for each topic to which access is denied."""
        for topic in metadata.topics:
            if topic.name:
                self._names.add(topic.name)
            if topic.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
                name = topic.name or uuid_text(topic.topic_id)
                self._failures[f"topic {name}"] = refusal(f"topic {name}", topic.error_code)


def _named(
    cluster: Cluster, by_group: Mapping[str, Sequence[OffsetFetchResponseTopics]], metadata: TopicLookups
) -> dict[str, StoredOffsets]:
    """Return each group's committed offsets by topic name, resolving topic ids. Deleted topics are left out."""
    ids = {topic.topic_id for topics in by_group.values() for topic in topics if not topic.name}
    known = {topic_id: name for name, topic_id in cluster.topic_ids.items()}
    if metadata.partitions is None and not ids.issubset(known):
        metadata.ids(ids.difference(known))
        known = {topic_id: name for name, topic_id in cluster.topic_ids.items()}
    return {
        group: {
            topic.name or known[topic.topic_id]: held
            for topic in topics
            if (topic.name or topic.topic_id in known) and (held := _committed(topic.partitions))
        }
        for group, topics in by_group.items()
    }


def _committed(entries: Iterable[OffsetFetchResponsePartitions]) -> list[StoredOffset]:
    return [
        StoredOffset(entry.partition_index, entry.committed_offset, entry.committed_leader_epoch, entry.metadata or "")
        for entry in entries
        if entry.committed_offset >= 0 and not entry.error_code
    ]


def _share_start(entry: DescribeShareGroupOffsetsResponsePartition) -> StoredOffset:
    lag = entry.lag if entry.lag >= 0 else None
    return StoredOffset(entry.partition_index, entry.start_offset, entry.leader_epoch, lag=lag)
