"""The windows of share groups, and their first unfinished records, as nodes report them (DescribeShareWindows)."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster

if TYPE_CHECKING:
    from logctl.wire.messages.describe_share_windows import PartitionFront, PartitionGivenUp, PartitionWindow

FrontState = Literal["available", "acquired", "archiving"]
_STATES: Final[dict[int, FrontState]] = {0: "available", 1: "acquired", 3: "archiving"}
_PATIENCE_S: Final = 3.0


class ReportedWindow(NamedTuple):
    """The records of a partition from a share group's start offset to the end of the last batch that was delivered.

    `limit`: the size from which no further batch enters. `deliveries` and `redeliveries` are counted since the leader
    loaded the partition. `front_*`: of the record at `start`; the state is None while the window is empty.
    """

    start: int
    end: int
    limit: int
    acquired: int = 0
    available: int = 0
    archiving: int = 0
    redelivered: int = 0
    finished: int = 0
    deliveries: int = 0
    redeliveries: int = 0
    front_state: FrontState | None = None
    front_delivery_count: int = 0
    front_member_id: str | None = None

    @property
    def unfinished(self) -> int:
        return self.end - self.start - self.finished

    @property
    def is_full(self) -> bool:
        return self.end - self.start >= self.limit


class StoredFront(NamedTuple):
    """The first unfinished record of a partition, according to a share group's stored state.

    `offset`: the first record from the stored start offset `start` on that is not stored as finished. Unless
    `is_exact`, that record may be finished all the same.
    """

    start: int
    offset: int
    is_exact: bool


class GivenUp(NamedTuple):
    """The number of a partition's records that reached the delivery limit, and the offset and age of the latest."""

    records: int = 0
    latest_offset: int = -1
    latest_age_ms: int = 0


class ShareReport(NamedTuple):
    """What the nodes report of one group. A window is missing if no member has the partition in a share session."""

    windows: Mapping[TopicPartition, ReportedWindow] = MappingProxyType({})
    fronts: Mapping[TopicPartition, StoredFront] = MappingProxyType({})
    given_up: Mapping[TopicPartition, GivenUp] = MappingProxyType({})
    has_all_counts: bool = False

    def given_up_in(self, partition: TopicPartition) -> GivenUp | None:
        """Return the partition's count of records that reached the delivery limit.

        Returns None if no broker reports such records, but some broker's count is unknown.
        """
        return self.given_up.get(partition, GivenUp() if self.has_all_counts else None)


NO_REPORT: Final = ShareReport()


def share_reports(cluster: Cluster, groups: Iterable[str], deadline: Deadline) -> dict[str, ShareReport]:
    """Return the reports on these share groups, with one request to each broker.

    A partition is missing if its broker lacks the API, refuses or is silent. None of this is a failure: the lag is
    known without the report.
    """
    names = list(groups)
    if not names:
        return {}
    from logctl.wire.messages.describe_share_windows import DescribeShareWindowsRequest

    requests = dict.fromkeys(cluster.brokers, DescribeShareWindowsRequest(names))
    windows: dict[str, dict[TopicPartition, ReportedWindow]] = {}
    fronts: dict[str, dict[TopicPartition, StoredFront]] = {}
    responses, missing = cluster.scatter(requests, deadline.at_most(min(_PATIENCE_S, deadline.left_s / 2)))
    for response in responses.values():
        for group in response.groups:
            windows.setdefault(group.group_id, {}).update(
                ((entry.topic, entry.partition_index), _window(entry)) for entry in group.partitions
            )
            fronts.setdefault(group.group_id, {}).update(
                ((entry.topic, entry.partition_index), _front(entry)) for entry in group.fronts
            )
    given_up = _summed(entry for response in responses.values() for entry in response.given_up or ())
    has_all_counts = not missing and all(response.given_up is not None for response in responses.values())
    return {
        name: ShareReport(windows.get(name, {}), fronts.get(name, {}), given_up.get(name, {}), has_all_counts)
        for name in {*windows, *given_up}
    }


def _summed(entries: Iterable[PartitionGivenUp]) -> dict[str, dict[TopicPartition, GivenUp]]:
    """Add up the counts of each partition's present and former leaders, by group."""
    groups: dict[str, dict[TopicPartition, GivenUp]] = {}
    for entry in sorted(entries, key=lambda entry: -entry.latest_age_ms):
        counts, partition = groups.setdefault(entry.group_id, {}), (entry.topic, entry.partition_index)
        records = counts.get(partition, GivenUp()).records + entry.record_count
        counts[partition] = GivenUp(records, entry.latest_offset, entry.latest_age_ms)
    return groups


def _front(entry: PartitionFront) -> StoredFront:
    return StoredFront(entry.start_offset, entry.front_offset, entry.is_exact)


def _window(entry: PartitionWindow) -> ReportedWindow:
    return ReportedWindow(
        start=entry.start_offset,
        end=entry.end_offset,
        limit=entry.record_limit,
        acquired=entry.acquired,
        available=entry.available,
        archiving=entry.archiving,
        redelivered=entry.redelivered,
        finished=entry.finished,
        deliveries=entry.deliveries,
        redeliveries=entry.redeliveries,
        front_state=_STATES.get(entry.front_state),
        front_delivery_count=entry.front_delivery_count,
        front_member_id=entry.front_member_id,
    )
