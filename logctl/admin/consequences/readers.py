"""The groups that have not read the records that a plan deletes."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import cached_property
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag.measure import GroupLag, PartitionLag, lag_of_groups
from logctl.admin.usage.topic_readers import members_by_topic
from logctl.admin.wording import counted, listed
from logctl.client.positions import TopicPartition
from logctl.common.errors import AccessDenied, LogctlError

_GROUPS_SHOWN: Final = 5


class Unread(NamedTuple):
    """`by_group`: the offsets that each group has yet to read. `doubt`: why groups may be missing."""

    by_group: dict[str, int]
    doubt: str

    @property
    def text(self) -> str:
        """Return the second half of a sentence about deleted records."""
        names = [f"{group} ({counted(count, 'record')})" for group, count in self.by_group.items()]
        if names:
            return f"not yet read by {'group' if len(names) == 1 else 'groups'} {listed(names, _GROUPS_SHOWN)}"
        if self.doubt:
            return f"the groups that still have to read them are unknown ({self.doubt})"
        return "no consumer group visible to you still has to read them"


class GroupPositions:
    """The committed offsets in these topics, of all groups that the user may describe, read once and on first use."""

    def __init__(self, session: Session, topics: Collection[str]) -> None:
        self._session, self._topics = session, topics

    def of_topic(self, topic: str) -> Mapping[str, list[PartitionLag]]:
        """Return the partitions of the topic that each group has committed or is assigned."""
        return self._partitions.get(topic, {})

    def members_by_group(self, topic: str) -> dict[str, int]:
        """Return the groups that use the topic, with the number of their members that do."""
        return self._members.get(topic, {})

    @property
    def doubt(self) -> str:
        """Why groups may be missing; empty if none is."""
        return self._read[1]

    def unread(self, spans: Mapping[TopicPartition, tuple[int, int]]) -> Unread:
        """Count what each group has not read of these ranges of offsets. A group without a commit has read nothing."""
        counts: dict[str, int] = {}
        for topic in {topic for topic, _ in spans}:
            for group, partitions in self.of_topic(topic).items():
                for entry in partitions:
                    first, end = spans.get((topic, entry.partition), (0, 0))
                    unread = max(0, end - max(first, entry.committed or 0))
                    counts[group] = counts.get(group, 0) + min(
                        unread, unread if entry.reported is None else entry.reported
                    )
        return Unread({group: count for group, count in sorted(counts.items()) if count}, self.doubt)

    @cached_property
    def _read(self) -> tuple[list[GroupLag], str]:
        cluster, deadline = self._session.cluster, self._session.deadline
        try:
            lags = lag_of_groups(cluster, GroupSelection(), deadline, times=False, topics=self._topics, keeps_all=True)
        except LogctlError as error:
            return [], reason_of([error])
        return lags.groups, reason_of(list(lags.failures.values())) if lags.failures else ""

    @cached_property
    def _partitions(self) -> dict[str, dict[str, list[PartitionLag]]]:
        by_topic: dict[str, dict[str, list[PartitionLag]]] = {}
        for lag in self._read[0]:
            for entry in lag.partitions:
                by_topic.setdefault(entry.topic, {}).setdefault(lag.group.name, []).append(entry)
        return by_topic

    @cached_property
    def _members(self) -> dict[str, dict[str, int]]:
        by_topic: dict[str, dict[str, int]] = {}
        for lag in self._read[0]:
            for topic, members in members_by_topic(lag.group, (entry.topic for entry in lag.partitions)).items():
                by_topic.setdefault(topic, {})[lag.group.name] = members
        return by_topic


def reason_of(failures: list[LogctlError]) -> str:
    """Return in a few words why a figure is unknown."""
    return "you lack permission" if any(isinstance(error, AccessDenied) for error in failures) else "not reported"
