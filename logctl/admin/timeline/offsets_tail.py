"""Reads `__consumer_offsets` backwards from its end, so that a limit of time or bytes costs the oldest commits."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

from logctl.admin.timeline.end_search import search_times
from logctl.admin.timeline.group_log import GroupLog
from logctl.admin.timeline.offsets_topic import Scans, fetch_ranges, groups_by_partition, logs_in, open_scans
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together, together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

MAX_BYTES: Final = 96 << 20
"""For each partition. Twenty minutes of 320 commits a second have up to 65 MB."""
_STEP_BYTES: Final = 3 << 20
_FIRST_RECORDS: Final = 2500


class OffsetsTail:
    """What has been read for some groups. `members`: their present member ids. Failures leave logs short or absent."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.members: Mapping[str, frozenset[str]] = {}
        self._homes: dict[TopicPartition, set[str]] = {}
        self._scans: Scans = {}
        self._offsets: dict[int, dict[TopicPartition, int]] = {}

    def open(self, members: Mapping[str, frozenset[str]], times_ms: Sequence[int], deadline: Deadline) -> None:
        """Find the offsets of the ascending times, which later calls may name, and read the newest records: those
        since the first time if they are few, or else some of those since the last time."""
        cluster, self.members, (first_ms, *later_ms) = self._cluster, members, times_ms
        with suppress(LogctlError):
            homes = self._homes = groups_by_partition(cluster, self.members, deadline)
            patience = deadline.at_most(deadline.left_s / 2)
            searches = [partial(search_times, cluster, homes, [at_ms], patience) for at_ms in later_ms]
            opened, answers = together(
                cluster, lambda: open_scans(cluster, homes, first_ms, deadline), lambda: all_together(cluster, searches)
            )
            scans, starts = opened
            self._scans, self._offsets[first_ms] = {at: scans[at] for at in starts}, starts
            for at_ms, spots in zip(later_ms, answers, strict=True):
                found = {at: spot.offset if (spot := spots[at][0]) else starts[at] for at in starts}
                self._offsets[at_ms] = {at: scans[at].end if offset < 0 else offset for at, offset in found.items()}
            whole, newest = self._unread(first_ms), self._unread(times_ms[-1])
            few = {at: offsets for at, offsets in whole.items() if len(offsets) <= _FIRST_RECORDS}
            self._fetch({at: offsets[-_FIRST_RECORDS:] for at, offsets in newest.items()} | few, deadline)

    def keep(self, groups: Collection[str]) -> None:
        """Drop all other groups, whose records are then neither fetched nor decoded."""
        self._homes = {at: kept for at, names in self._homes.items() if (kept := {n for n in names if n in groups})}
        self._scans = {at: scan for at, scan in self._scans.items() if at in self._homes}
        for at, scan in self._scans.items():
            scan.keep_groups(self._homes[at])

    def read_since(self, since_ms: int, deadline: Deadline) -> None:
        """Extend what was read of each partition back to this time."""
        going: Collection[TopicPartition] = self._scans
        while unread := {at: offsets for at, offsets in self._unread(since_ms).items() if at in going}:
            counts = {at: 1 + int(_STEP_BYTES / self._scans[at].record_bytes) for at in unread}
            going = self._fetch({at: offsets[-counts[at] :] for at, offsets in unread.items()}, deadline)

    def read_between(self, groups: Collection[str], from_ms: int, until_ms: int, deadline: Deadline) -> None:
        """Read the records between two times in the partitions of these groups."""
        unread = {at: offsets for at, offsets in self._unread(from_ms).items() if self._homes[at].intersection(groups)}
        stops = {at: min(offsets.stop, self._offsets[until_ms][at]) for at, offsets in unread.items()}
        self._fetch({at: range(offsets.start, stops[at]) for at, offsets in unread.items()}, deadline)

    def logs(self, since_ms: int) -> dict[str, GroupLog]:
        """Return the logs that reach the present, from this time on."""
        logs = logs_in(self._homes, self._scans, self.members, since_ms)
        return {name: log for name, log in logs.items() if log.reaches_present}

    def _unread(self, since_ms: int) -> dict[TopicPartition, range]:
        """Return the offsets that are missing since a time, with the record before, which proves that time as read."""
        unread = {}
        for at, scan in self._scans.items():
            start = max(scan.first, min(scan.end, self._offsets[since_ms][at]) - 1)
            is_silent = self._offsets[min(self._offsets)][at] == scan.end
            if not is_silent and (offsets := range(start, scan.read_around(scan.end).start)):
                unread[at] = offsets
        return unread

    def _fetch(self, ranges: Mapping[TopicPartition, range], deadline: Deadline) -> list[TopicPartition]:
        with suppress(LogctlError):
            return fetch_ranges(self._cluster, self._scans, ranges, deadline, MAX_BYTES)
        return []
