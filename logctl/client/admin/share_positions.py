"""The start offsets of share groups, which take the place of committed offsets.

Both engines store a start offset with the acknowledgements that follow it, so the stored offset of a group that has
finished every record still lies before the last records. The lag, which leaves out finished records, reveals that case.
Otherwise the group continues at the first unfinished record, which only logctl reports, or else at the stored offset.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Final, NamedTuple

from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.groups import GroupOverview, serves_groups
from logctl.client.admin.offsets import (
    Failures,
    OffsetAndMetadata,
    OffsetsByGroup,
    StartOffset,
    fetch_offsets,
    fetch_start_offsets,
)
from logctl.client.admin.partition_offsets import edges
from logctl.client.admin.share_windows import NO_REPORT, StoredFront, share_reports
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster

_NO_SHARE_GROUPS: Final = (
    "the target cluster serves no share groups, which need the feature share.version, "
    "on logctl nodes or on Apache Kafka 4.1 or later"
)


class SharePosition(NamedTuple):
    """`start`: the stored start offset; -1 if the group has not fetched from the partition. `offset`: where the group
    continues. `finished`: the acknowledged or rejected records beyond `offset`; None if that is not reported."""

    start: int
    offset: int
    finished: int | None

    @property
    def finished_since_start(self) -> int:
        """The records beyond `start` that are known to be finished."""
        return self.offset - self.start + (self.finished or 0)


def share_position(stored: StartOffset, end: int | None, front: StoredFront | None = None) -> SharePosition:
    """`end`: of the partition, read before `stored`, so that a record that arrives in between is not skipped."""
    if stored.offset < 0 or stored.lag is None or end is None:
        return SharePosition(stored.offset, stored.offset, None)
    if stored.lag == 0:
        return SharePosition(stored.offset, max(stored.offset, end), 0)
    latest, offset = max(stored.offset, end - stored.lag), stored.offset
    if front is not None and front.start == stored.offset:
        offset = min(front.offset, latest)
    return SharePosition(stored.offset, offset, latest - offset)


def read_share_positions(
    coordinators: Coordinators, groups: Collection[str], failures: Failures, deadline: Deadline
) -> dict[str, dict[TopicPartition, SharePosition]]:
    """Groups that could not be read are missing, and named in `failures`."""
    starts = fetch_start_offsets(coordinators, sorted(groups), failures, deadline)
    ends: dict[TopicPartition, int | None] = {}
    if wanted := by_topic({partition for offsets in starts.values() for partition in offsets}):
        coordinators.cluster.refresh(deadline, sorted(wanted))
        offsets = edges(coordinators.cluster, wanted, deadline).end
        ends = {(topic, number): end for topic in wanted for number, end in enumerate(offsets.of(topic))}
        starts = fetch_start_offsets(coordinators, list(starts), failures, deadline)
    reports = share_reports(coordinators.cluster, starts, deadline)
    return {
        group: {
            partition: share_position(stored, ends.get(partition), reports.get(group, NO_REPORT).fronts.get(partition))
            for partition, stored in offsets.items()
        }
        for group, offsets in starts.items()
    }


def read_offsets(
    cluster: Cluster,
    groups: Collection[str],
    shares: Collection[str],
    failures: Failures,
    deadline: Deadline,
    known: Coordinators | None = None,
) -> OffsetsByGroup:
    """The committed offsets of the groups; of those among `shares`, the stored start offsets. Groups that could not be
    read are missing, and named in `failures`."""
    known, groups = known or Coordinators(cluster), sorted(groups)
    offsets = fetch_offsets(cluster, [group for group in groups if group not in shares], failures, deadline, known)
    starts = fetch_start_offsets(known, [group for group in groups if group in shares], failures, deadline)
    return offsets | {
        group: {partition: OffsetAndMetadata(start.offset) for partition, start in stored.items() if start.offset >= 0}
        for group, stored in starts.items()
    }


def share_names(groups: Iterable[GroupOverview]) -> set[str]:
    return {group.name for group in groups if group.kind == SHARE}


def group_obstacles(
    target: Cluster, kinds: Mapping[str, str], on_target: Mapping[str, GroupOverview], deadline: Deadline
) -> dict[str, str]:
    """By group, why the target cannot hold the group's offsets. `kinds`: the groups' types on the source."""
    lacks_shares = SHARE in kinds.values() and not serves_groups(target, SHARE, deadline)
    obstacles = {}
    for group, kind in kinds.items():
        if kind == SHARE and lacks_shares:
            obstacles[group] = _NO_SHARE_GROUPS
        elif group in on_target and (kind == SHARE) != (on_target[group].kind == SHARE):
            obstacles[group] = f"the target cluster has a {on_target[group].kind} group with the same id"
    return obstacles
