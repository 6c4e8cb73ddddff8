"""The lag of share groups.

Share groups have no commits. They begin at a start offset, and newer clusters report their lag themselves, because
records behind the start may be finished already. The leaders of logctl also report each partition's window. The
stored start offset is one acknowledgement late, so logctl's share coordinators report the first unfinished record.
Without either report, that record lies between the start offset and the end minus the lag. The age is then taken at the
later bound, which gives the least that the time lag can be.
"""

from __future__ import annotations

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag, ShareState
from logctl.admin.groups.stored_offsets import StoredOffset, StoredOffsets
from logctl.client.admin.group_kinds import Group, Member
from logctl.client.admin.partition_offsets import Edges
from logctl.client.admin.share_windows import ShareReport
from logctl.client.positions import TopicPartition


def share_lag(group: Group, topics: StoredOffsets, report: ShareReport, ends: Edges) -> GroupLag:
    """Return the lag of a share group in the partitions of `topics`. A partition is assigned only after it has state,
    so the coordinator lists all that are read."""
    sharers: dict[TopicPartition, list[Member]] = {}
    for member in group.members:
        for topic, numbers in (member.assignment or {}).items():
            for number in numbers:
                sharers.setdefault((topic, number), []).append(member)
    rows = []
    for topic, entries in sorted(topics.items()):
        for entry in entries:
            at = topic, entry.partition
            rows.append(_share_row(topic, entry, ends, tuple(sharers.get(at, ())), report))
    return GroupLag(group, tuple(sorted(rows, key=lambda row: (row.topic, row.partition))))


def _share_row(
    topic: str, entry: StoredOffset, ends: Edges, sharers: tuple[Member, ...], report: ShareReport
) -> PartitionLag:
    """Return a share group's lag in one partition. The leader's window goes before the stored state, which changes only
    with an acknowledgement. But only the stored state shows that unfinished records were deleted."""
    number = entry.partition
    start, end, log_end = ends.at(topic, number)
    begins = entry.offset if entry.offset >= 0 else None
    lag = entry.lag
    member = sharers[-1] if sharers else None
    share = ShareState(sharers, given_up=report.given_up_in((topic, number)))
    row = PartitionLag(topic, number, begins, entry.leader_epoch, "", start, end, log_end, member, lag, share=share)
    window = report.windows.get((topic, number)) if sharers else None
    if log_end is None:
        return row
    if window is not None and not row.lost:
        lag = window.unfinished + max(0, log_end - window.end)
        return row._replace(committed=window.start, reported=lag, share=share._replace(window=window))
    if begins is None:
        return row
    latest = max(begins, log_end - (1 if lag is None else lag))
    if (front := report.fronts.get((topic, number))) is not None and front.start >= begins:
        begins = min(front.offset, latest)
        latest = begins if front.is_exact else latest
    front_until = latest if lag != 0 and latest > begins else None
    return row._replace(committed=begins, share=share._replace(front_until=front_until))
