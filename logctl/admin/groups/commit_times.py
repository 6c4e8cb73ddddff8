"""When groups last committed or changed, from their records in `__consumer_offsets`.

That needs the right to read the topic. On a busy cluster, the newest records may include no commit of a group.
"""

from __future__ import annotations

import sys
from collections.abc import Collection, Iterable
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from logctl.admin.timeline.offsets_scan import GroupRecord
from logctl.admin.timeline.offsets_topic import fetch_ranges, groups_by_partition, open_scans, searched_groups
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_RECORDS_READ: Final = 1000
_RECORDS_AT_ONCE: Final = 20_000


class GroupActivity(NamedTuple):
    """What the offsets topic shows of the recent activity of groups. `commits_ms`: the newest commit that was found, by
    group and topic. `changed`: by group, the time of the newest record of its members. `searched`: the groups of which
    every record in the wanted time was read."""

    commits_ms: dict[tuple[str, str], int]
    changed: dict[str, int]
    searched: set[str]


def group_activity(
    cluster: Cluster, groups: Collection[str], deadline: Deadline, since_ms: int | None = None
) -> GroupActivity:
    """Return what these groups did since `since_ms`, or else in the topic's newest records. Failures leave gaps."""
    activity = GroupActivity({}, {}, set())
    if not groups:
        return activity
    homes: dict[TopicPartition, set[str]] = {}
    read: list[TopicPartition] = []
    with suppress(LogctlError):
        homes = groups_by_partition(cluster, groups, deadline)
        scans, starts = open_scans(cluster, homes, since_ms, deadline)

        def search(at: TopicPartition, offsets: range) -> None:
            scan = scans[at]
            while offsets:
                is_read = fetch_ranges(cluster, {at: scan}, {at: offsets[:_RECORDS_AT_ONCE]}, deadline, sys.maxsize)
                _add_activity(activity, scan.take_written(offsets.start))
                if not is_read:
                    return
                offsets = range(scan.read_around(offsets.start).stop, scan.end)
            read.extend([at] if at in starts else [])

        ranges = {at: range(starts.get(at, max(s.first, s.end - _RECORDS_READ)), s.end) for at, s in scans.items()}
        shortest_first = sorted(ranges.items(), key=lambda item: len(item[1]))
        all_together(cluster, (partial(search, at, offsets) for at, offsets in shortest_first))
    return activity._replace(searched=searched_groups(homes, read))


def _add_activity(activity: GroupActivity, records: Iterable[GroupRecord]) -> None:
    """Add the groups' commits and membership changes in these records to `activity`."""
    for at_ms, key, value, _ in records:
        if value is not None and key.place:
            activity.commits_ms[key.group, key.place[0]] = at_ms
        elif value is not None:
            activity.changed[key.group] = max(at_ms, activity.changed.get(key.group, 0))
