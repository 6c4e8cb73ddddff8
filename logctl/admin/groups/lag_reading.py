"""Reads the lag of groups: their stored offsets, compared with the ends of the partitions.

Each coordinator gets one request for the offsets of all its groups, each leader one for the first and last offsets of
all partitions (see `client/admin/partition_offsets.py`).
"""

from __future__ import annotations

from collections.abc import Collection, Container, Mapping
from operator import attrgetter
from typing import Final

from logctl.admin.groups.groups import FoundGroups, GroupSelection, existing_groups, owners_of, select_groups
from logctl.admin.groups.lag_ages import TimeLagReader
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag, PartitionLag
from logctl.admin.groups.share_lag import share_lag
from logctl.admin.groups.stored_offsets import StoredOffsets, TopicLookups, positions_of
from logctl.admin.groups.streams_ownership import is_purged_by
from logctl.admin.groups.streams_status import TopologyStatus, read_statuses
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.group_kinds import CLASSIC, IDLE_STATES, NOWHERE, SHARE, UNDESCRIBED, Group, Member
from logctl.client.admin.groups import GroupDescriptions, GroupOverview, describe
from logctl.client.admin.offsets import fetch_entries
from logctl.client.admin.partition_offsets import Edges, edges
from logctl.client.admin.share_windows import NO_REPORT, share_reports
from logctl.client.connection.client import ClosesAtRequest
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.reading import connect_ahead, together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.common.patterns import is_pattern

_PLACE: Final = attrgetter("topic", "partition")


def lag_of_groups(
    cluster: Cluster,
    selection: GroupSelection,
    deadline: Deadline,
    *,
    times: AgePrecision = AgePrecision.ESTIMATED,
    without_markers: bool = False,
    topics: Collection[str] | None = None,
    keeps_all: bool = False,
    needs_members: bool = True,
) -> FoundGroups:
    """Return a GroupLag for each selected group.

    `times`: how precisely to read the ages of the oldest unread records. `without_markers`: even without
    ages, transaction markers are no lag. `topics` limits the result to these topics and the groups that read them;
    with `keeps_all` the other groups stay, without partitions. Without `needs_members`, a group that its coordinator
    cannot describe has a lag as well as a failure. Raises OperationFailed, with similar names, if none of the named
    groups exists.
    """
    coordinators = Coordinators(cluster)
    if cluster.reading is not None:
        cluster.lookup(deadline, sorted({OFFSETS_TOPIC, *(topics or ())}))
        connect_ahead(cluster)
    selected, failures = select_groups(coordinators, selection, deadline)
    metadata = TopicLookups(cluster, failures, deadline)
    if topics is not None:
        metadata.restrict(topics)
    groups, positions = _groups_and_positions(coordinators, selected, failures, metadata, needs_members, deadline)
    readers = {name: owners_of(groups[name]) for name in positions}
    if topics is not None:
        positions, readers = _of_topics(positions, readers, set(topics))
        positions = {name: held for name, held in positions.items() if held or readers[name] or keeps_all}
    wanted = _wanted(positions, readers)
    metadata.topics(wanted)
    statuses = read_statuses(cluster, groups, deadline)
    reports = share_reports(cluster, (name for name in positions if groups[name].kind == SHARE), deadline)
    ends = edges(cluster, wanted, deadline)
    failures.update(ends.failures)
    lags = [
        share_lag(groups[name], positions.pop(name), reports.get(name, NO_REPORT), ends)
        if groups[name].kind == SHARE
        else consumer_lag(
            groups[name], positions.pop(name), readers[name], ends, cluster.leaders, statuses.get(name, ())
        )
        for name in sorted(positions)
    ]
    lags = with_losses_checked(coordinators, lags, deadline)
    if times is not AgePrecision.NONE or without_markers:
        lags, unfetched = TimeLagReader().read(cluster, lags, deadline, times_for(selection, times))
        failures.update(unfetched if times is AgePrecision.EXACT else {})
    if times is not AgePrecision.NONE:
        lags = with_transactions(cluster, lags, deadline)
    return FoundGroups(lags, failures, cluster.cluster_id)


def times_for(selection: GroupSelection, times: AgePrecision) -> AgePrecision:
    """Return `times`, but EXACT in place of ESTIMATED for groups that are selected by their names."""
    is_named = bool(selection.names) and not any(map(is_pattern, selection.names))
    return AgePrecision.EXACT if times is AgePrecision.ESTIMATED and is_named else times


def _groups_and_positions(
    coordinators: Coordinators,
    wanted: Mapping[str, GroupOverview | None],
    failures: dict[str, LogctlError],
    metadata: TopicLookups,
    needs_members: bool,
    deadline: Deadline,
) -> tuple[dict[str, Group], dict[str, StoredOffsets]]:
    """Describe the groups and fetch their positions. A reading asks for the commits before it has the groups' types."""
    if coordinators.cluster.reading is None:
        described, fetched = describe_listed(coordinators, wanted, deadline), None
    else:
        coordinators.locate(wanted, deadline)
        names = [name for name, listed in wanted.items() if listed is None or listed.kind.lower() != SHARE]
        described, fetched = together(
            coordinators.cluster,
            lambda: describe_listed(coordinators, wanted, deadline),
            lambda: fetch_entries(coordinators.copy(), names, deadline, needed=metadata.partitions or ()),
        )
    groups = existing_groups(coordinators.cluster, described, failures, deadline)
    for name, error in described.failures.items():
        if isinstance(error, ClosesAtRequest) and not needs_members:
            kind = listed.kind.lower() if (listed := wanted[name]) else CLASSIC
            groups[name] = Group(name, kind, UNDESCRIBED, "", "", coordinators.of.get(name, NOWHERE), ())
            missing = f"the state and the members of group {name} are missing"
            failures[name] = ClosesAtRequest(f"{missing}: {error.message}", error.hint)
    return groups, positions_of(coordinators, groups, failures, deadline, metadata, fetched)


def describe_listed(
    coordinators: Coordinators, wanted: Mapping[str, GroupOverview | None], deadline: Deadline
) -> GroupDescriptions:
    """Describe the groups, without a request for those that a live broker has listed as empty."""
    empty = {
        name: listed for name, listed in wanted.items() if listed and _is_empty(listed) and name in coordinators.of
    }
    described = describe(coordinators, {name: wanted[name] for name in wanted if name not in empty}, deadline)
    for name, listed in empty.items():
        kind, state = listed.kind.lower(), listed.state
        described.groups[name] = Group(name, kind, state, listed.protocol_type, "", coordinators.of[name], ())
    return described


def _is_empty(listed: GroupOverview) -> bool:
    return bool(listed.kind) and listed.state.lower() in IDLE_STATES


def _of_topics(
    positions: Mapping[str, StoredOffsets], readers: Mapping[str, Mapping[TopicPartition, Member]], topics: set[str]
) -> tuple[dict[str, StoredOffsets], dict[str, dict[TopicPartition, Member]]]:
    owned = {name: {at: member for at, member in readers[name].items() if at[0] in topics} for name in readers}
    committed = {name: {topic: held[topic] for topic in held if topic in topics} for name, held in positions.items()}
    return committed, owned


def _wanted(
    positions: Mapping[str, StoredOffsets], readers: Mapping[str, Mapping[TopicPartition, Member]]
) -> dict[str, set[int]]:
    wanted: dict[str, set[int]] = {}
    for topics in positions.values():
        for topic, entries in topics.items():
            wanted.setdefault(topic, set()).update([entry.partition for entry in entries])
    for topic, number in set().union(*readers.values()):
        wanted.setdefault(topic, set()).add(number)
    return wanted


def consumer_lag(
    group: Group,
    topics: StoredOffsets,
    readers: Mapping[TopicPartition, Member],
    ends: Edges,
    existing: Container[TopicPartition],
    statuses: tuple[TopologyStatus, ...],
) -> GroupLag:
    """Return a group's lag in the partitions of `topics`, and in the `existing` partitions that it is assigned."""
    rows = [
        PartitionLag(topic, number, offset, epoch, metadata, *ends.at(topic, number), readers.get((topic, number)))
        for topic, entries in topics.items()
        for number, offset, epoch, metadata, _ in entries
    ]
    rows += [
        PartitionLag(*place, None, -1, "", *ends.at(*place), readers[place])
        for place in readers.keys() - map(_PLACE, rows)
        if place in existing
    ]
    return GroupLag(group, tuple(sorted(rows, key=_PLACE)), statuses)


def with_losses_checked(coordinators: Coordinators, lags: list[GroupLag], deadline: Deadline) -> list[GroupLag]:
    """Fetch the commits of running groups again if they lie before a partition's start, which is read later. An
    application may delete records as soon as it has committed them."""
    lags = [_without_repartition_purges(lag) if _is_losing(lag) else lag for lag in lags]
    groups = {lag.group.name: lag.group for lag in lags if lag.group.kind != SHARE and _is_losing(lag)}
    positions = positions_of(coordinators, groups, {}, deadline) if groups else {}
    return [_without_purged(lag, positions[lag.group.name]) if lag.group.name in positions else lag for lag in lags]


def _is_losing(lag: GroupLag) -> bool:
    return bool(lag.group.members) and any(
        row.lost for row in lag.partitions if (row.committed or 0) < (row.start or 0)
    )


def _without_repartition_purges(lag: GroupLag) -> GroupLag:
    """Move the positions in a running Kafka Streams application's repartition topics up to their partitions' starts.
    The application deletes records there after each commit, even before a transaction's offsets become visible."""
    rows = (
        row._replace(committed=row.start) if row.lost and is_purged_by(lag.group.name, row.topic) else row
        for row in lag.partitions
    )
    return lag._replace(partitions=tuple(rows))


def _without_purged(lag: GroupLag, topics: StoredOffsets) -> GroupLag:
    """Move the positions that have since reached their partition's start to that start. The newer commit itself may
    lie beyond the end that was read."""
    later = {(topic, entry.partition): entry.offset for topic in topics for entry in topics[topic]}
    rows = (
        row._replace(committed=row.start) if row.lost and later.get(row[:2], -1) >= (row.start or 0) else row
        for row in lag.partitions
    )
    return lag._replace(partitions=tuple(rows))


def with_transactions(cluster: Cluster, lags: list[GroupLag], deadline: Deadline) -> list[GroupLag]:
    """Return the lags with the open transactions that hold records back."""
    places = {
        (entry.topic, entry.partition)
        for group in lags
        for entry in group.partitions
        if entry.end != entry.log_end and entry.held_back
    }
    if not places:
        return lags
    from logctl.admin.transactions.open import oldest_open

    transactions = oldest_open(cluster, places, deadline)
    return [
        group._replace(
            partitions=tuple(
                entry._replace(waits_for=transactions.get((entry.topic, entry.partition))) if entry.held_back else entry
                for entry in group.partitions
            )
        )
        for group in lags
    ]
