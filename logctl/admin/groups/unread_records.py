"""The groups that have not read the records that a plan deletes."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import cached_property
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.groups.lag_figures import PartitionLag
from logctl.admin.groups.topic_readers import FoundReaders, TopicReader, topic_readers
from logctl.admin.groups.unread_count import Spans, count_unread
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.partitions.unread import UnreadCount
from logctl.common.errors import AccessDenied, LogctlError

_GROUPS_SHOWN: Final = 5
_FETCHED_TOPICS_MAX: Final = 10
"""In a preview of more topics, transaction markers count as unread records, which saves the fetches."""


class Unread(NamedTuple):
    """`counts`: what each group has yet to read, if anything. `doubt`: why groups may be missing."""

    counts: dict[str, UnreadCount]
    doubt: str

    @property
    def by_group(self) -> dict[str, int]:
        """Return each group's unread records, with all records of its partitions without an offset."""
        return {group: count.total for group, count in self.counts.items() if count.total}

    @property
    def fields(self) -> dict[str, object]:
        """Return the fields of a consequence. Those that qualify `unread` are present only where they apply."""
        fields: dict[str, object] = {"unread": self.by_group}
        if records := {group: count.without_offset for group, count in self.counts.items() if count.without_offset}:
            fields["without_offset"] = records
        if self.doubt:
            fields["readers_complete"] = False
        return fields

    @property
    def text(self) -> str:
        """Return the second half of a sentence about deleted records."""
        names = [f"{group} ({count.qualified(counted(count.known, 'record'))})" for group, count in self.counts.items()]
        if names:
            return f"not yet read by {groups_text(names)}{self.caveat}"
        if self.doubt:
            return f"the groups that still have to read them are unknown ({self.doubt})"
        return "no consumer group visible to you still has to read them"

    @property
    def caveat(self) -> str:
        """Return the clause that follows a list of readers which may be incomplete."""
        return f"; other readers may be missing ({self.doubt})" if self.doubt else ""


class GroupPositions:
    """The readers of these topics for a preview, read once and on first use."""

    def __init__(self, session: Session, topics: Collection[str]) -> None:
        self._session, self._topics = session, topics

    def readers(self, topic: str) -> list[TopicReader]:
        return self._found.by_topic.get(topic, [])

    def of_topic(self, topic: str) -> Mapping[str, tuple[PartitionLag, ...]]:
        """Return the partitions of each group that consumes the topic."""
        return {reader.group.name: reader.partitions for reader in self.readers(topic) if reader.partitions}

    def members_by_group(self, topic: str) -> dict[str, int]:
        """Return the groups that use the topic, with the number of their members that do."""
        return {reader.group.name: reader.members for reader in self.readers(topic)}

    @property
    def doubt(self) -> str:
        """Why groups may be missing; empty if none is."""
        failures = self._found.failures
        silent = [name for name, error in failures.items() if not isinstance(error, AccessDenied)]
        reasons = [f"no answer for {join_names(silent)}"] if silent else []
        return "; ".join(reasons + ["you lack permission"] * (len(silent) < len(failures)))

    def unread(self, spans: Spans) -> Unread:
        """Count what each group has not read of these ranges of offsets."""
        return self.unread_in({topic for topic, _ in spans}, spans)

    def unread_in(self, topics: Collection[str], spans: Spans | None) -> Unread:
        """Count what each group has not read of the topics; with `spans`, only within those ranges."""
        partitions: dict[str, list[PartitionLag]] = {}
        for topic in topics:
            for group, entries in self.of_topic(topic).items():
                partitions.setdefault(group, []).extend(entries)
        counts = {group: count_unread(partitions[group], spans) for group in sorted(partitions)}
        return Unread({group: count for group, count in counts.items() if any(count)}, self.doubt)

    @cached_property
    def _found(self) -> FoundReaders:
        are_few = len(self._topics) <= _FETCHED_TOPICS_MAX
        return topic_readers(self._session.cluster, self._topics, self._session.deadline, without_markers=are_few)


def groups_text(names: Collection[str]) -> str:
    """Return 'group a' or 'groups a, b', and count the groups after the first few."""
    return with_noun("group", names, _GROUPS_SHOWN)


def reason_of(failures: list[LogctlError]) -> str:
    """Return in a few words why a figure is unknown."""
    return "you lack permission" if any(isinstance(error, AccessDenied) for error in failures) else "not reported"
