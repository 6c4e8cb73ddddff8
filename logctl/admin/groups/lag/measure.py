"""The lag of groups: committed offsets compared with the ends of the partitions.

Theory of operation
-------------------
Each coordinator gets one request for the offsets of all its groups, each leader one for the first and last offsets of
all partitions (see `client/admin/partition_offsets.py`). The end is the last stable offset, because a read_committed
consumer reads no further: records behind an open transaction are no lag yet. They are counted apart (`held_back`),
because a read_uncommitted consumer still has to read them, and the transaction is named. A partition without a commit
has no lag, and neither has one whose end is unknown; both are None, never 0.

The age of the oldest unread record, and whether there is such a record at all, take a Fetch (`unread.py`).

Share groups have no commits. They begin at a start offset, and newer clusters report their lag themselves, because
records behind the start may be finished already. The leaders of logctl also report each partition's window. The
stored start offset is one acknowledgement late, so logctl's share coordinators report the first unfinished record.
Without either report, that record lies between the start offset and the end minus the lag. The age is then taken at the
later bound, which gives the least that the time lag can be.
"""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable, Mapping
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.groups.groups import PLAYBOOK_LOCK_GROUP, FoundGroups, GroupSelection, meant, unknown_group
from logctl.admin.groups.groups import list_groups as list_all
from logctl.admin.groups.lag.unread import TimeLagReader, unread_ends, with_unread
from logctl.admin.groups.streams_status import TopologyStatus, read_statuses, repartition_topics
from logctl.admin.topics.streams_ownership import is_purged_by
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.group_kinds import IDLE_STATES, SHARE, Group, Member
from logctl.client.admin.groups import GroupDescriptions, GroupOverview, describe
from logctl.client.admin.offsets import fetch_entries, fetch_share_starts
from logctl.client.admin.partition_offsets import Edges, edges
from logctl.client.admin.share_windows import NO_REPORT, GivenUp, ReportedWindow, ShareReport, share_reports
from logctl.client.capabilities import lacking
from logctl.client.coordinators import CoordinatorAnswers, Coordinators, newest
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.reading import connect_ahead, together
from logctl.client.routing import Cluster, Metadata, refusal
from logctl.common.errors import LogctlError, NotFound
from logctl.wire import errors
from logctl.wire.primitives import uuid_text

if TYPE_CHECKING:
    from logctl.admin.transactions.open import OpenTransaction

TIME_LAG_PARTITIONS_MAX: Final = 200
"""The number of positions at which a sample reads the time lag by default."""

Entries = dict[str, list[Any]]
"""Topic -> its partitions in the response."""


class PartitionLag(NamedTuple):
    """One partition of a group. `committed`: the next offset to read, None without a commit (of a share group: where it
    begins); `start`, `end`, `log_end`: the first offset there is, the last stable one, and the log's end; None when it
    is unknown. `member` reads it now, if any does. `oldest_ms`, `oldest_offset`: of the oldest unread record, where
    it was looked for; `read_all`: that look found nothing left to read. `reported`: the cluster's own count.
    `waits_for`: the open transaction that the last stable offset waits for. Of a share group, `sharers`: all members
    that are assigned the partition (None in other groups); `window`: where the leader reports it;
    `front_until`: the last offset at which the first unfinished record can be, unless that is known to be `committed`.
    """

    topic: str
    partition: int
    committed: int | None
    leader_epoch: int
    metadata: str
    start: int | None
    end: int | None
    log_end: int | None
    member: Member | None
    reported: int | None = None
    oldest_ms: int | None = None
    read_all: bool = False
    waits_for: OpenTransaction | None = None
    oldest_offset: int | None = None
    sharers: tuple[Member, ...] | None = None
    window: ReportedWindow | None = None
    front_until: int | None = None
    given_up: GivenUp | None = None
    record_bytes: int = 0
    """The mean size of a record in the oldest unread batch; 0 if unknown."""
    skipped: int = 0
    """The deleted records that the member has lately jumped over; only the model of groups sets this."""

    @property
    def aged_offset(self) -> int:
        """Return the offset from which the first record gives the time lag."""
        return max(self.committed or 0, self.start or 0, self.front_until or 0)

    @property
    def is_unmeasured(self) -> bool:
        """Return whether the lag is unknown in a partition that may hold records."""
        return self.lag is None and (self.log_end is None or self.log_end != self.start)

    @property
    def may_be_markers(self) -> bool:
        """Return whether the lag is small enough to consist of transaction markers, and no record was fetched."""
        return self.oldest_offset is None and self.reported is None and 0 < (self.lag or 0) <= 2 and not self.lost

    @property
    def is_shared(self) -> bool:
        return self.sharers is not None

    @property
    def members(self) -> tuple[Member, ...]:
        """Return the members that are assigned the partition."""
        return self.sharers or ((self.member,) if self.member else ())

    @property
    def holder(self) -> Member | None:
        """Return the member that holds the record at the front of the window."""
        member_id = self.window and self.window.front_member_id
        return next((member for member in self.members if member.member_id == member_id), None)

    @property
    def waiting(self) -> int | None:
        """Count the unfinished records that no member holds; None without a window."""
        if self.window is None or self.lag is None:
            return None
        return max(0, self.lag - self.window.acquired - self.window.archiving)

    @property
    def lost(self) -> int:
        """Count the records that were deleted before the group had read them. A share group may have finished records
        behind its start offset, so only the lag that the log cannot hold counts."""
        if self.committed is None or self.start is None:
            return 0
        deleted = self.start - self.committed
        if self.reported is not None and self.log_end is not None:
            deleted = min(deleted, self.reported - (self.log_end - self.start))
        return max(self.skipped, deleted)

    @property
    def held_back(self) -> int:
        """Count the unread records behind an open transaction: only consumers that read uncommitted ones get them
        now."""
        if self.end == self.log_end or self.reported is not None:
            return 0
        if self.committed is None or self.end is None or self.log_end is None:
            return 0
        return max(0, self.log_end - max(self.end, self.committed))

    @property
    def lag(self) -> int | None:
        if self.reported is not None:
            return self.reported
        if self.committed is None or self.end is None:
            return None
        return 0 if self.read_all else max(0, self.end - self.committed)


class GroupLag(NamedTuple):
    """A group and every partition that it reads or has committed. `statuses`: of a streams group."""

    group: Group
    partitions: tuple[PartitionLag, ...]
    statuses: tuple[TopologyStatus, ...] = ()

    @property
    def total(self) -> int | None:
        """Return the sum of the known lags, 0 if there is nothing to read, or None if no lag is known."""
        known = [lag for lag in (entry.lag for entry in self.partitions) if lag is not None]
        if known or self.group.name == PLAYBOOK_LOCK_GROUP:
            return sum(known)
        return 0 if self.partitions and not any(entry.is_unmeasured for entry in self.partitions) else None

    @property
    def repartition_lag(self) -> int | None:
        """Return the lag in the repartition topics of a described streams group."""
        if not (topics := repartition_topics(self.group)):
            return None
        return self._replace(partitions=tuple(entry for entry in self.partitions if entry.topic in topics)).total

    @property
    def held_back(self) -> int:
        return sum(entry.held_back for entry in self.partitions)

    @property
    def oldest_ms(self) -> int | None:
        return min((entry.oldest_ms for entry in self.partitions if entry.oldest_ms is not None), default=None)


def lag_of_groups(
    cluster: Cluster,
    selection: GroupSelection,
    deadline: Deadline,
    *,
    times: bool | None = None,
    without_markers: bool = False,
    topics: Collection[str] | None = None,
    keeps_all: bool = False,
) -> FoundGroups:
    """Return a GroupLag for each selected group.

    `times`: whether to fetch records for the time lag; None fetches a limited number. `without_markers`: even without
    `times`, transaction markers are no lag. `topics` limits the result to these topics and the groups that read them;
    with `keeps_all` the other groups stay, without partitions. Raises OperationFailed, with similar names, if none of
    the named groups exists.
    """
    coordinators = Coordinators(cluster)
    if cluster.reading is not None:
        cluster.lookup(deadline, sorted({OFFSETS_TOPIC, *(topics or ())}))
        connect_ahead(cluster)
    selected, failures = meant(coordinators, selection, deadline)
    metadata = _TopicMetadata(cluster, failures, deadline)
    if topics is not None:
        metadata.restrict(topics)
    groups, positions = _groups_and_positions(coordinators, selected, failures, metadata, deadline)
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
    if times is not False or without_markers:
        reader = TimeLagReader(0 if times is False else TIME_LAG_PARTITIONS_MAX)
        unread = reader.read(cluster, unread_ends(lags), deadline, is_unlimited=bool(times))
        failures.update(unread.failures if times else {})
        lags = with_unread(lags, unread)
    if times is not False:
        lags = with_transactions(cluster, lags, deadline)
    return FoundGroups(lags, failures, cluster.cluster_id)


def _groups_and_positions(
    coordinators: Coordinators,
    wanted: Mapping[str, GroupOverview | None],
    failures: dict[str, LogctlError],
    metadata: _TopicMetadata,
    deadline: Deadline,
) -> tuple[dict[str, Group], dict[str, Entries]]:
    """Describe the groups and fetch their positions. A reading asks for the commits before it has the groups' types."""
    if coordinators.cluster.reading is None:
        groups, fetched = _groups(coordinators, wanted, failures, deadline), None
    else:
        coordinators.locate(wanted, deadline)
        names = [name for name, listed in wanted.items() if listed is None or listed.kind.lower() != SHARE]
        groups, fetched = together(
            coordinators.cluster,
            lambda: _groups(coordinators, wanted, failures, deadline),
            lambda: fetch_entries(coordinators.copy(), names, deadline, needed=metadata.partitions or ()),
        )
    return groups, positions_of(coordinators, groups, failures, deadline, metadata, fetched)


def _groups(
    coordinators: Coordinators,
    wanted: Mapping[str, GroupOverview | None],
    failures: dict[str, LogctlError],
    deadline: Deadline,
) -> dict[str, Group]:
    described = describe_listed(coordinators, wanted, deadline)
    failures.update(described.failures)
    if described.unknown:
        existing = {group.name: group for group in list_all(coordinators.cluster, GroupSelection(), deadline).groups}
        failures.update((name, unknown_group(name, existing)) for name in described.unknown)
        if set(failures) == set(described.unknown) == set(wanted):
            first = failures[described.unknown[0]]
            raise (
                first
                if len(wanted) == 1
                else NotFound(f"the following groups do not exist: {', '.join(described.unknown)}", first.hint)
            )
    return described.groups


def describe_listed(
    coordinators: Coordinators, wanted: Mapping[str, GroupOverview | None], deadline: Deadline
) -> GroupDescriptions:
    """Describe the groups, without a request for those that are listed as empty."""
    empty = {name: listed for name, listed in wanted.items() if listed is not None and _is_empty(listed)}
    described = describe(coordinators, {name: wanted[name] for name in wanted if name not in empty}, deadline)
    for name, listed in empty.items():
        kind, state = listed.kind.lower(), listed.state
        described.groups[name] = Group(name, kind, state, listed.protocol_type, "", coordinators.of[name], ())
    return described


def _is_empty(listed: GroupOverview) -> bool:
    return bool(listed.kind) and listed.state.lower() in IDLE_STATES


def owners_of(group: Group) -> dict[TopicPartition, Member]:
    return {
        (topic, number): member
        for member in group.members
        for topic, numbers in (member.assignment or {}).items()
        for number in numbers
    }


def _of_topics(
    positions: Mapping[str, Entries], readers: Mapping[str, Mapping[TopicPartition, Member]], topics: set[str]
) -> tuple[dict[str, Entries], dict[str, dict[TopicPartition, Member]]]:
    owned = {name: {at: member for at, member in readers[name].items() if at[0] in topics} for name in readers}
    committed = {name: {topic: held[topic] for topic in held if topic in topics} for name, held in positions.items()}
    return committed, owned


def _wanted(
    positions: Mapping[str, Entries], readers: Mapping[str, Mapping[TopicPartition, Member]]
) -> dict[str, set[int]]:
    wanted: dict[str, set[int]] = {}
    for topics in positions.values():
        for topic, entries in topics.items():
            wanted.setdefault(topic, set()).update([entry.partition_index for entry in entries])
    for places in readers.values():
        for topic, number in places:
            wanted.setdefault(topic, set()).add(number)
    return wanted


# -- how far groups are ------------------------------------------------------------------------------------------------


def positions_of(
    coordinators: Coordinators,
    groups: Mapping[str, Group],
    failures: dict[str, LogctlError],
    deadline: Deadline,
    metadata: _TopicMetadata | None = None,
    fetched: CoordinatorAnswers | None = None,
) -> dict[str, Entries]:
    """Fetch the committed offsets, or a share group's start offsets, as response entries by group and topic. Errors are
    added to `failures`. `fetched`: the commits, if they were fetched ahead."""
    cluster = coordinators.cluster
    shares = [name for name, group in groups.items() if group.kind == SHARE]
    others = [name for name, group in groups.items() if group.kind != SHARE]
    metadata = metadata or _TopicMetadata(cluster, failures, deadline)
    if fetched is None or set(others).difference(*fetched):
        fetched = fetch_entries(coordinators, others, deadline, needed=metadata.partitions or ())
    failures.update((name, fetched.failures[name]) for name in others if name in fetched.failures)
    positions = _named(cluster, {name: fetched.found[name] for name in others if name in fetched.found}, metadata)
    if shares and newest(cluster, "DescribeShareGroupOffsets", deadline) < 0:
        failures.update(dict.fromkeys(shares, lacking("DescribeShareGroupOffsets")))
    elif shares:
        starts = fetch_share_starts(coordinators, shares, deadline)
        failures.update(starts.failures)
        positions.update(starts.found)
    return positions


class _TopicMetadata:
    """The topics whose leaders were asked for in this look, each once, by name or by identifier. `partitions`:
    the only ones that the look is about; None if it is about all."""

    def __init__(self, cluster: Cluster, failures: dict[str, LogctlError], deadline: Deadline) -> None:
        self._cluster, self._failures, self._deadline = cluster, failures, deadline
        self._names: set[str] = set()
        self.partitions: list[TopicPartition] | None = None

    def restrict(self, names: Iterable[str]) -> None:
        """Ask for these topics now, and later for no identifier of another topic."""
        topics = [topic for topic in self._cluster.lookup(self._deadline, sorted(names)).topics if topic.partitions]
        self._names.update(topic.name for topic in topics)
        self.partitions = [(topic.name, entry.partition_index) for topic in topics for entry in topic.partitions]

    def topics(self, names: Iterable[str]) -> None:
        unknown = sorted(set(names) - self._names)
        if unknown:
            self._take(self._cluster.lookup(self._deadline, unknown))

    def ids(self, ids: Iterable[bytes]) -> None:
        self._take(self._cluster.refresh(self._deadline, (), sorted(ids)))

    def _take(self, metadata: Metadata) -> None:
        """Remember the topics' names, and record a failure for each topic to which access is denied."""
        for topic in metadata.topics:
            if topic.name:
                self._names.add(topic.name)
            if topic.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
                name = topic.name or uuid_text(topic.topic_id)
                self._failures[f"topic {name}"] = refusal(f"topic {name}", topic.error_code)


def _named(cluster: Cluster, by_group: Mapping[str, Any], metadata: _TopicMetadata) -> dict[str, Entries]:
    """Return each group's committed offsets by topic name, resolving topic ids. Deleted topics are left out."""
    ids = {topic.topic_id for topics in by_group.values() for topic in topics if not topic.name}
    known = {topic_id: name for name, topic_id in cluster.topic_ids.items()}
    if metadata.partitions is None and not ids.issubset(known):
        metadata.ids(ids.difference(known))
        known = {topic_id: name for name, topic_id in cluster.topic_ids.items()}
    return {
        group: {
            topic.name or known[topic.topic_id]: held
            for topic in topics
            if (topic.name or topic.topic_id in known) and (held := _committed(topic.partitions))
        }
        for group, topics in by_group.items()
    }


def _committed(entries: list[Any]) -> list[Any]:
    return [entry for entry in entries if entry.committed_offset >= 0 and not entry.error_code]


# -- both together -----------------------------------------------------------------------------------------------------


def consumer_lag(
    group: Group,
    topics: Entries,
    readers: Mapping[TopicPartition, Member],
    ends: Edges,
    existing: Container[TopicPartition],
    statuses: tuple[TopologyStatus, ...],
) -> GroupLag:
    """Return a group's lag in the partitions of `topics`, and in the `existing` partitions that it is assigned."""
    rows: list[PartitionLag] = []
    without = by_topic(place for place in readers if place in existing)
    for topic in sorted({*topics, *without}):
        offsets = _TopicOffsets(ends, topic)
        entries = topics.get(topic, ())
        member = {number: held for (name, number), held in readers.items() if name == topic} if readers else {}
        of_topic = [_row(topic, entry, offsets, member) for entry in entries]
        if topic in without:
            committed = {entry.partition_index for entry in entries}
            of_topic += [
                PartitionLag(topic, number, None, -1, "", *offsets.of(number), member.get(number))
                for number in without[topic]
                if number not in committed
            ]
        of_topic.sort(key=attrgetter("partition"))
        rows += of_topic
    return GroupLag(group, tuple(rows), statuses)


class _TopicOffsets:
    """Where the partitions of one topic begin and end."""

    __slots__ = ("_end", "_first", "_stable")

    def __init__(self, ends: Edges, topic: str) -> None:
        self._first, self._stable, self._end = ends.first.of(topic), ends.stable.of(topic), ends.end.of(topic)

    def of(self, number: int) -> tuple[int | None, int | None, int | None]:
        try:
            return self._first[number], self._stable[number], self._end[number]
        except IndexError:
            return _at(self._first, number), _at(self._stable, number), _at(self._end, number)


def _at(offsets: list[int | None], number: int) -> int | None:
    return offsets[number] if number < len(offsets) else None


def _row(topic: str, entry: Any, offsets: _TopicOffsets, member: Mapping[int, Member]) -> PartitionLag:
    number, epoch = entry.partition_index, entry.committed_leader_epoch
    start, end, log_end = offsets.of(number)
    return PartitionLag(
        topic, number, entry.committed_offset, epoch, entry.metadata or "", start, end, log_end, member.get(number)
    )


def share_lag(group: Group, topics: Entries, report: ShareReport, ends: Edges) -> GroupLag:
    """Return the lag of a share group in the partitions of `topics`. A partition is assigned only after it has state,
    so the coordinator lists all that are read."""
    sharers: dict[TopicPartition, list[Member]] = {}
    for member in group.members:
        for topic, numbers in (member.assignment or {}).items():
            for number in numbers:
                sharers.setdefault((topic, number), []).append(member)
    rows = []
    for topic, entries in sorted(topics.items()):
        offsets = _TopicOffsets(ends, topic)
        for entry in entries:
            at = topic, entry.partition_index
            rows.append(_share_row(topic, entry, offsets, tuple(sharers.get(at, ())), report))
    return GroupLag(group, tuple(sorted(rows, key=lambda row: (row.topic, row.partition))))


def _share_row(
    topic: str, entry: Any, offsets: _TopicOffsets, sharers: tuple[Member, ...], report: ShareReport
) -> PartitionLag:
    """Return a share group's lag in one partition. The leader's window goes before the stored state, which changes only
    with an acknowledgement. But only the stored state shows that unfinished records were deleted."""
    number = entry.partition_index
    start, end, log_end = offsets.of(number)
    begins = entry.start_offset if entry.start_offset >= 0 else None
    lag = entry.lag if entry.lag >= 0 else None
    member = sharers[-1] if sharers else None
    row = PartitionLag(topic, number, begins, entry.leader_epoch, "", start, end, log_end, member, lag, sharers=sharers)
    row = row._replace(given_up=report.given_up_in((topic, number)))
    window = report.windows.get((topic, number)) if sharers else None
    if log_end is None:
        return row
    if window is not None and not row.lost:
        lag = window.unfinished + max(0, log_end - window.end)
        return row._replace(committed=window.start, reported=lag, window=window)
    if begins is None:
        return row
    latest = max(begins, log_end - (1 if lag is None else lag))
    if (front := report.fronts.get((topic, number))) is not None and front.start >= begins:
        begins = min(front.offset, latest)
        latest = begins if front.is_exact else latest
    return row._replace(committed=begins, front_until=latest if lag != 0 and latest > begins else None)


def with_losses_checked(coordinators: Coordinators, lags: list[GroupLag], deadline: Deadline) -> list[GroupLag]:
    """Fetch the commits of running groups again if they lie before a partition's start, which is read later. An
    application may delete records as soon as it has committed them."""
    lags = [_without_repartition_purges(lag) if lag.group.members else lag for lag in lags]
    running = (lag for lag in lags if lag.group.members and lag.group.kind != SHARE)
    groups = {lag.group.name: lag.group for lag in running if any(entry.lost for entry in lag.partitions)}
    positions = positions_of(coordinators, groups, {}, deadline) if groups else {}
    return [_without_purged(lag, positions[lag.group.name]) if lag.group.name in positions else lag for lag in lags]


def _without_repartition_purges(lag: GroupLag) -> GroupLag:
    """Move the positions in a running Kafka Streams application's repartition topics up to their partitions' starts.
    The application deletes records there after each commit, even before a transaction's offsets become visible."""
    rows = (
        row._replace(committed=row.start) if row.lost and is_purged_by(lag.group.name, row.topic) else row
        for row in lag.partitions
    )
    return lag._replace(partitions=tuple(rows))


def _without_purged(lag: GroupLag, topics: Entries) -> GroupLag:
    """Move the positions that have since reached their partition's start to that start. The newer commit itself may
    lie beyond the end that was read."""
    later = {(topic, entry.partition_index): entry.committed_offset for topic in topics for entry in topics[topic]}
    rows = (
        row._replace(committed=row.start) if row.lost and later.get(row[:2], -1) >= (row.start or 0) else row
        for row in lag.partitions
    )
    return lag._replace(partitions=tuple(rows))


def with_transactions(cluster: Cluster, lags: list[GroupLag], deadline: Deadline) -> list[GroupLag]:
    """Return the lags with the open transactions that hold records back, unless very many partitions are affected."""
    places = {(entry.topic, entry.partition) for group in lags for entry in group.partitions if entry.held_back}
    if not places or len(places) > TIME_LAG_PARTITIONS_MAX:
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
