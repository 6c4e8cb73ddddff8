"""Reads the lag of all groups, and keeps the partitions on which a group does not keep up."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.causes.evidence import Backlog
from logctl.admin.groups.dead_letters import DeadLetterTopic, dead_letter_topics
from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag.measure import TIME_LAG_PARTITIONS_MAX, GroupLag, PartitionLag, add_time_lag
from logctl.admin.groups.lag.monitor import LagMonitor
from logctl.admin.groups.lag.verdict import SEVERITY, LagVerdict
from logctl.admin.groups.streams_status import is_unready
from logctl.client.admin.group_kinds import SHARE
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

_MARKERS: Final = 2
"""A lag of this many offsets may consist of transaction markers alone."""

_Position = tuple[str, int, int | None]


class GroupReadings(NamedTuple):
    """The fields of `Evidence` that are about groups."""

    backlogs: Sequence[Backlog] = ()
    unassigned_groups: Sequence[GroupLag] = ()
    dead_letter_topics: Mapping[str, DeadLetterTopic] = MappingProxyType({})
    share_groups: Sequence[GroupLag] = ()


class BacklogReader:
    """Keeps the timestamp and offset of each record at which a group stands, so that the record is fetched once."""

    def __init__(self, monitor: LagMonitor | None = None) -> None:
        self._monitor = monitor or LagMonitor(GroupSelection())
        self._records: dict[_Position, tuple[int | None, int]] = {}

    def read(self, cluster: Cluster, deadline: Deadline) -> GroupReadings:
        groups: list[GroupLag] = self._monitor.look(cluster, deadline, False, commit_times=True).groups
        lagging = [group for group in groups if group.total or group.group.kind == SHARE]
        backlogs = [backlog for backlog in map(self._backlog, lagging) if backlog.partitions]
        shares = {group.group.name: group for group in groups if group.group.kind == SHARE}
        return GroupReadings(
            self._with_ages(cluster, backlogs, {group.group.name: group for group in lagging}, deadline),
            list(filter(_is_unassigned, groups)),
            {
                name: topic.for_reader_of({entry.topic for entry in shares[name].partitions})
                for name, topic in dead_letter_topics(cluster, shares, deadline).items()
            },
            list(shares.values()),
        )

    def _backlog(self, group: GroupLag) -> Backlog:
        judged = self._monitor.judge(group)
        pairs = zip(group.partitions, judged.partitions, strict=True)
        behind = tuple(pair for pair in pairs if _is_behind(*pair))
        members = group.group.members
        rebalancing = bool(members) and group.group.state.lower() != "stable"
        return Backlog(group.group.name, len(members), behind, bool(judged.verdict.commit_rate), rebalancing)

    def _with_ages(
        self, cluster: Cluster, backlogs: list[Backlog], groups: dict[str, GroupLag], deadline: Deadline
    ) -> list[Backlog]:
        """Fetches the next record of a limited number of partitions in each round, the worst first."""
        judged = [pair for backlog in backlogs for pair in backlog.partitions]
        known = self._records
        self._records = {key: known[key] for entry, _ in judged if (key := _position(entry)) in known}
        new = [pair for pair in judged if _position(pair[0]) not in known]
        new.sort(key=lambda pair: (-SEVERITY[pair[1].word], -(pair[0].lag or 0)))
        read_all = set()
        if new:
            sample = next(iter(groups.values()))._replace(
                partitions=tuple(entry for entry, _ in new[:TIME_LAG_PARTITIONS_MAX])
            )
            for entry in add_time_lag(cluster, [sample], True, {}, deadline)[0].partitions:
                if entry.read_all:
                    read_all.add(_position(entry))
                elif entry.oldest_offset is not None:
                    self._records[_position(entry)] = entry.oldest_ms, entry.oldest_offset
        aged = (backlog._replace(partitions=self._aged(backlog, read_all)) for backlog in backlogs)
        return [backlog for backlog in aged if backlog.partitions]

    def _aged(self, backlog: Backlog, read_all: set[_Position]) -> tuple[tuple[PartitionLag, LagVerdict], ...]:
        aged = []
        for entry, verdict in backlog.partitions:
            oldest_ms, offset = self._records.get(_position(entry), (None, None))
            is_certain = offset is not None or entry.committed is None or (entry.lag or 0) > _MARKERS
            has_records = _position(entry) not in read_all and is_certain
            if has_records or verdict.word == "redelivering":
                aged.append((entry._replace(oldest_ms=oldest_ms, oldest_offset=offset), verdict))
        return tuple(aged)


def _is_behind(entry: PartitionLag, verdict: LagVerdict) -> bool:
    return verdict.word == "redelivering" or (bool(entry.lag) and (verdict.word != "ok" or verdict.is_overdue))


def _is_unassigned(lag: GroupLag) -> bool:
    group = lag.group
    if group.kind == SHARE:
        return bool(group.members) and not any(member.assignment for member in group.members)
    return is_unready(group)


def _position(entry: PartitionLag) -> _Position:
    return entry.topic, entry.partition, None if entry.committed is None else entry.aged_offset
