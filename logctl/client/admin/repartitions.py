"""Recognises the repartition topics of Kafka Streams, and the records that their application has purged.

An application deletes the records of a repartition topic soon after it has committed their offsets. Such records are
no loss. A deletion counts as a purge only if the topic has the name and the settings that Kafka Streams gives it, the
application's group has an offset in the partition, and no group has an offset among the deleted records.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from logctl.client.admin.configs import TopicSettings, topic_settings
from logctl.client.admin.group_states import group_states
from logctl.client.admin.offsets import Failures, fetch_offsets
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied

_NAME: Final = re.compile(r".+-.+-(repartition|subscription-(registration|response)(-\d+)?-topic)", re.IGNORECASE)
"""The requests and responses of a foreign-key join are repartition topics too."""
_SET_BY_STREAMS: Final = {"retention.ms": "-1", "segment.bytes": "52428800"}
"""An application may override either."""
_CONSOLE_GROUPS: Final = "console-consumer-"


class RepartitionReaders(NamedTuple):
    """The committed offsets in one partition of a repartition topic, by group."""

    topic: str
    offsets: Mapping[str, int]

    def behind(self, first_offset: int) -> list[str]:
        """Return the groups that have not read all records before the offset."""
        return sorted(group for group, offset in self.offsets.items() if offset < first_offset)

    def have_purged(self, first_offset: int) -> bool:
        """An application's id is the name of its group, and begins the names of its internal topics."""
        has_application = any(self.topic.startswith(f"{group}-") for group in self.offsets)
        return has_application and not self.behind(first_offset)


def may_be_repartition(topic: str, settings: Mapping[str, str]) -> bool:
    """Whether the name and the settings are those of a repartition topic. The groups decide the rest."""
    has_defaults = any(settings.get(name) == value for name, value in _SET_BY_STREAMS.items())
    return has_defaults and settings.get("cleanup.policy") == "delete" and bool(_NAME.fullmatch(topic))


def read_readers(
    source: Cluster, partitions: Collection[TopicPartition], deadline: Deadline
) -> dict[TopicPartition, RepartitionReaders]:
    """Read the offsets of all groups that the user may describe, except console consumers. Raises if a coordinator
    does not answer."""
    if not partitions:
        return {}
    failures: Failures = {}
    coordinators = Coordinators(source)
    groups = group_states(source, lambda group: not group.startswith(_CONSOLE_GROUPS), failures, deadline, coordinators)
    committed = fetch_offsets(source, sorted(groups), failures, deadline, coordinators)
    for failure in failures.values():
        if not isinstance(failure, AccessDenied):
            raise failure
    offsets: dict[TopicPartition, dict[str, int]] = defaultdict(dict)
    for group, by_partition in committed.items():
        for partition, entry in by_partition.items():
            if partition in partitions:
                offsets[partition][group] = entry.offset
    return {partition: RepartitionReaders(partition[0], offsets[partition]) for partition in partitions}


def purged_partitions(source: Cluster, firsts: Mapping[TopicPartition, int], deadline: Deadline) -> set[TopicPartition]:
    """Return the partitions whose records before these first offsets were purged by their application."""
    named = {partition: first for partition, first in firsts.items() if first and _NAME.fullmatch(partition[0])}
    settings = topic_settings(source, {topic for topic, _ in named}, deadline)
    topics = {
        topic
        for topic, present in settings.items()
        if isinstance(present, TopicSettings) and may_be_repartition(topic, present.values)
    }
    wanted = {partition: first for partition, first in named.items() if partition[0] in topics}
    readers = read_readers(source, wanted, deadline)
    return {partition for partition, first in wanted.items() if readers[partition].have_purged(first)}
