"""A group's past as `__consumer_offsets` records it: commits, changes of members, and the times that were read."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from operator import itemgetter
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.client.positions import TopicPartition

_TIME: Final = itemgetter(0)


class LoggedCommit(NamedTuple):
    at_ms: int
    offset: int


class MemberChange(NamedTuple):
    """The member ids after a rebalance or a change of members."""

    at_ms: int
    members: frozenset[str]


class GroupLog(NamedTuple):
    """The records of one group. Every sequence is in the order of time."""

    commits: Mapping[TopicPartition, Sequence[LoggedCommit]]
    changes: Sequence[MemberChange]
    spans: Sequence[tuple[int, int]]
    """The times (from_ms, until_ms) for which every record that the group wrote was read."""
    reaches_present: bool = True
    """The last span ends at the end of the log."""
    read_spans: Sequence[tuple[int, int]] = ()
    """The times for which every record that compaction has left was read; by default `spans`."""
    deletions_ms: Mapping[TopicPartition, Sequence[int]] = MappingProxyType({})
    """When an offset was deleted or expired."""

    def committed_at(self, place: TopicPartition, at_ms: int, present: int | None) -> int | None:
        """Return the group's position at a time, or None if it is not known. `present` is the position now.

        Compaction removes the oldest commits of a partition first. So no commit is missing after a commit that is left.
        """
        before, after = self.commits_around(place, at_ms)
        if self.deletions_ms and self.is_deleted(place, at_ms):
            return None
        spans = self.read_spans or self.spans
        if before and covers(spans, before.at_ms, at_ms):
            return before.offset
        if after is None and self.reaches_present and spans and at_ms >= spans[-1][0]:
            return before.offset if before and before.at_ms >= spans[-1][0] else present
        return before.offset if before and before.offset == (after.offset if after else present) else None

    def commits_around(self, place: TopicPartition, at_ms: int) -> tuple[LoggedCommit | None, LoggedCommit | None]:
        """Return the last commit that was read up to a time, and the first commit after that time."""
        commits = self.commits.get(place, ())
        index = bisect_right(commits, at_ms, key=_TIME)
        return commits[index - 1] if index else None, commits[index] if index < len(commits) else None

    def is_deleted(self, place: TopicPartition, at_ms: int) -> bool:
        """Return whether the last record of this partition up to a time deleted its offset."""
        if not (deletions_ms := self.deletions_ms.get(place)):
            return False
        before, _ = self.commits_around(place, at_ms)
        return any((before.at_ms if before else 0) <= deleted_ms <= at_ms for deleted_ms in deletions_ms)


def covers(spans: Sequence[tuple[int, int]], from_ms: int, until_ms: int) -> bool:
    """Return whether one of the sorted spans includes both times."""
    index = bisect_right(spans, from_ms, key=_TIME)
    return index > 0 and until_ms <= spans[index - 1][1]
