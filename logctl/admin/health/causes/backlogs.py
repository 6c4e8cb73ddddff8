"""Reads the lag of all groups, and keeps the partitions on which a group does not keep up."""

from __future__ import annotations

import time
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.groups.dead_letters import DeadLetterTopic, dead_letter_topics
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.groups.offset_expiry import ExpiryReader, OffsetExpiry
from logctl.admin.groups.streams_status import is_unready
from logctl.admin.health.causes.evidence import Backlog, RetentionRules
from logctl.admin.health.causes.retention import read_retention
from logctl.admin.health.causes.shared_samples import SharedSampler
from logctl.admin.lag.model import JudgedGroup
from logctl.admin.lag.verdict import LagVerdict
from logctl.admin.listings.wording import with_noun
from logctl.client.admin.cluster import topic_operations
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.group_kinds import SHARE
from logctl.client.deadline import Deadline
from logctl.client.reading import together
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.security.acl import AclOperation

_START_S: Final = 30.0
"""A new share or streams group gets no work until the brokers have created its internal topics."""


class GroupReadings(NamedTuple):
    """The fields of `Evidence` that are about groups."""

    backlogs: Sequence[Backlog] = ()
    unassigned_groups: Sequence[GroupLag] = ()
    dead_letter_topics: Mapping[str, DeadLetterTopic] = MappingProxyType({})
    share_groups: Sequence[GroupLag] = ()
    offset_expiries: Mapping[str, OffsetExpiry] = MappingProxyType({})
    checked_groups: frozenset[str] = frozenset()
    listed_groups: frozenset[str] = frozenset()
    reset_groups: frozenset[str] = frozenset()
    described_groups: Sequence[GroupLag] = ()
    growing_groups: frozenset[str] = frozenset()


class UnassignedGroups:
    """Times how long groups have been without work. `is_starting`: a group of the last round was held back."""

    def __init__(self) -> None:
        self._since_s: dict[str, float] = {}
        self.is_starting = False

    def lasting(self, groups: Sequence[GroupLag], at_s: float) -> list[GroupLag]:
        """Take the unassigned groups of a round, and return those that have had the time to start."""
        self._since_s = {lag.group.name: self._since_s.get(lag.group.name, at_s) for lag in groups}
        lasting = [lag for lag in groups if at_s - self._since_s[lag.group.name] >= _START_S]
        self.is_starting = len(lasting) < len(groups)
        return lasting


class BacklogReader:
    """Samples all groups in each round. `failures`: what the last round could not measure. `positions`: the members
    and offsets of the last round, which stay equal while the groups are idle."""

    def __init__(self, sampler: SharedSampler) -> None:
        self._sampler = sampler
        self.failures: Mapping[str, LogctlError] = {}
        self.positions: object = None
        self._expiries = ExpiryReader()
        self._unassigned = UnassignedGroups()
        sampler.monitor.read_meanwhile, sampler.monitor.read_departures = self._read_ahead, self._read_departures
        self._retention_ahead: dict[str, RetentionRules] = {}

    def read(self, cluster: Cluster, deadline: Deadline, *, is_watcher: bool = False) -> GroupReadings:
        """Take a sample. `is_watcher`: further samples will follow, so a group that starts is not reported."""
        judged, self.failures = self._sampler.for_health(cluster, deadline, is_watcher=is_watcher)
        groups = [group.found for group in judged]
        unassigned = list(filter(_is_unassigned, groups))
        if is_watcher:
            unassigned = self._unassigned.lasting(unassigned, time.monotonic())
        if self._unassigned.is_starting or any(lag.group.members and lag.total for lag in groups):
            self.positions = None  # a start or a stall must be timed
        else:
            self.positions = [(lag.group, [(row.committed, row.log_end) for row in lag.partitions]) for lag in groups]
        shares = {group.group.name: group for group in groups if group.group.kind == SHARE}
        return GroupReadings(
            backlogs_of(judged),
            unassigned,
            {
                name: topic.for_reader_of({entry.topic for entry in shares[name].partitions})
                for name, topic in dead_letter_topics(cluster, shares, deadline).items()
            },
            list(shares.values()),
            self._read_expiries(cluster, groups, deadline),
            frozenset(lag.group.name for lag in groups if all(row.end is not None for row in lag.partitions)),
            frozenset(lag.group.name for lag in groups),
            frozenset(group.found.group.name for group in judged if group.was_reset),
            groups,
            frozenset(group.found.group.name for group in judged if group.is_growing),
        )

    def retention(self, cluster: Cluster, topics: Collection[str], deadline: Deadline) -> dict[str, RetentionRules]:
        """Return the retention of topics with a backlog in the last round."""
        ahead = {topic: rules for topic, rules in self._retention_ahead.items() if topic in topics}
        return ahead | read_retention(cluster, set(topics) - ahead.keys(), deadline)

    def _read_ahead(self, cluster: Cluster, lags: Sequence[GroupLag], deadline: Deadline) -> None:
        together(
            cluster,
            lambda: self._read_retention_ahead(cluster, lags, deadline),
            lambda: self._expiries.read_ahead(cluster, (lag for lag in lags if lag.total), deadline),
        )

    def _read_departures(self, cluster: Cluster, lags: Sequence[GroupLag], deadline: Deadline) -> dict[str, int]:
        expiries = self._read_expiries(cluster, lags, deadline).items()
        return {name: expiry.since_ms for name, expiry in expiries if expiry.since_ms}

    def _read_expiries(self, cluster: Cluster, lags: Sequence[GroupLag], deadline: Deadline) -> dict[str, OffsetExpiry]:
        return self._expiries.read(cluster, (lag for lag in lags if not lag.group.members and lag.total), deadline)

    def _read_retention_ahead(self, cluster: Cluster, lags: Sequence[GroupLag], deadline: Deadline) -> None:
        self._retention_ahead = {}
        if cluster.reading is not None:
            topics = {entry.topic for lag in lags for entry in lag.partitions if entry.lag}
            with suppress(LogctlError):
                self._retention_ahead = read_retention(cluster, topics, deadline.at_most(deadline.left_s / 3))


def backlogs_of(groups: Iterable[JudgedGroup]) -> list[Backlog]:
    """Return the groups that have partitions in which they are not known to keep up."""
    return [
        Backlog(
            lag.group.name,
            len(lag.group.members),
            behind,
            quota,
            tuple(entry for entry in lag.partitions if entry.is_unmeasured),
            _is_committing(lag, verdicts),
            low_quota,
            lag.total,
            lag.is_fully_scaled,
            grace_s,
        )
        for lag, _, verdicts, quota, low_quota, _, grace_s, _ in groups
        if (behind := tuple(pair for pair in zip(lag.partitions, verdicts, strict=True) if _is_behind(*pair)))
    ]


def require_past(cluster: Cluster, backlogs: Iterable[Backlog], deadline: Deadline) -> None:
    """Raise AccessDenied if a suspected fault stays unconfirmed because the user may not read the offsets topic."""
    verdicts = (verdict for backlog in backlogs for entry, verdict in backlog.partitions if not entry.is_shared)
    if any(map(_needs_past, verdicts)) and _is_past_denied(cluster, deadline):
        raise AccessDenied(
            f"without the right to read topic {OFFSETS_TOPIC}, one run cannot confirm that a group is stalled, has "
            "stopped or falls behind",
            "add --watch, or ask an administrator for "
            f"`acl grant --principal User:NAME --topic {OFFSETS_TOPIC} --operation read`",
        )


def require_verdicts(backlogs: Iterable[Backlog]) -> None:
    """Raise OperationFailed if a group has no verdict, although its timestamps exceed its allowed delay."""
    without_problem = (one for one in backlogs if not any(verdict.is_problem for _, verdict in one.partitions))
    undecided = [one.group for one in without_problem if any(verdict.may_be_late for _, verdict in one.partitions)]
    if undecided:
        raise OperationFailed(
            f"a first run cannot decide whether the unread records of {with_noun('group', undecided)} have waited, or "
            "only have old timestamps",
            "repeat the command in a minute, or add --watch",
        )


def _needs_past(verdict: LagVerdict) -> bool:
    is_suspected = verdict.word == "stopped" or (verdict.word is None and verdict.progress == "overdue")
    return is_suspected and verdict.commit_rate is None


def _is_past_denied(cluster: Cluster, deadline: Deadline) -> bool:
    with suppress(LogctlError):
        rights = topic_operations(cluster, [OFFSETS_TOPIC], deadline).values()
        return any(bits >= 0 and not bits & 1 << AclOperation.READ for bits in rights)
    return False


def _is_committing(lag: GroupLag, verdicts: Sequence[LagVerdict]) -> bool:
    """Return whether the group has advanced, and is stopped in no partition in which it has an offset."""
    started = [verdict for entry, verdict in zip(lag.partitions, verdicts, strict=True) if entry.committed is not None]
    return any(verdict.commit_rate for verdict in started) and all(verdict.word != "stopped" for verdict in started)


def _is_behind(entry: PartitionLag, verdict: LagVerdict) -> bool:
    if verdict.word == "ok":
        return verdict.progress is not None or verdict.aging > 0
    if entry.may_be_markers:
        return False
    return (
        bool(entry.lag)
        or verdict.progress in ("overdue", "rebalancing")
        or verdict.word in ("stalled", "stopped", "redelivering", "blocked", "expired")
    )


def _is_unassigned(lag: GroupLag) -> bool:
    group = lag.group
    if group.kind == SHARE:
        return bool(group.members) and not any(member.assignment for member in group.members)
    return is_unready(group)
