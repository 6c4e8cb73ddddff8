"""When the coordinator deletes the offsets of a group without members (KIP-211).

`offsets.retention.minutes` counts from the time at which a classic group became empty. In a group that no consumer has
joined, and with the consumer and streams protocols, it counts from each partition's last commit.

Both times are only in `__consumer_offsets`. Its newest records are read first, then those that are about to expire, and
last those near the time of a group's oldest unread record. An unread part may hold a later time, so a result from the
older records is a minimum unless everything after them was read.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.admin.timeline.end_search import search_times
from logctl.admin.timeline.group_log import GroupLog
from logctl.admin.timeline.offsets_scan import OffsetsScan
from logctl.admin.timeline.offsets_topic import fetch_ranges, groups_by_partition, open_scans
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.admin.group_kinds import CLASSIC, SHARE, Group
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together, one_reading, together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.errors import WireError
from logctl.wire.primitives import MalformedMessage

RETENTION_SETTING: Final = "offsets.retention.minutes"
CHECK_DELAY_MS: Final = 600_000
"""How long expired offsets may remain, by the default of offsets.retention.check.interval.ms."""
_TOTAL_BYTES: Final = 8 << 20
"""A search reads about this much of `__consumer_offsets` at most, over all partitions."""
_NEWEST_RECORDS: Final = 200
_PROBES_PER_PARTITION: Final = 4
_SEARCHES_AT_ONCE: Final = 64
_BEFORE_UNREAD_MS: Final = 10_000
_TIMEOUT_S: Final = 4.0
_SETTLE_MS: Final = 60_000
_REUSE_MS: Final = 600_000


class OffsetExpiry(NamedTuple):
    """`since_ms`: the time from which the retention of the group's first offsets counts; None if it is unknown.
    `is_minimum`: the real time may be later. `has_new_records`: unread records have arrived since then; this is only
    searched in the second half of the retention."""

    retention_ms: int
    since_ms: int | None = None
    is_minimum: bool = False
    has_new_records: bool = False

    @property
    def at_ms(self) -> int | None:
        return None if self.since_ms is None else self.since_ms + self.retention_ms


class _CachedExpiry(NamedTuple):
    offsets: Mapping[TopicPartition, int]
    until_ms: int
    expiry: OffsetExpiry | None = None


class ExpiryReader:
    """Reads the expiry of offsets, and reuses each result for some minutes while the group's offsets stay the same."""

    def __init__(self) -> None:
        self._cached: dict[str, _CachedExpiry] = {}

    def read_ahead(self, cluster: Cluster, lags: Iterable[GroupLag], deadline: Deadline) -> None:
        """In a reading, keep for `read` what the newest records show. This needs no ages of records."""
        if cluster.reading is None or not (idle := {lag.group.name: lag for lag in lags if _can_expire(lag)}):
            return
        with suppress(LogctlError, WireError, MalformedMessage):
            for name, expiry in _read_expiries(cluster, idle, _share_of(deadline), searches=False).items():
                if expiry.since_ms:
                    self._cached[name] = _CachedExpiry(_offsets(idle[name]), now_ms() + _SETTLE_MS, expiry)

    def read(self, cluster: Cluster, lags: Iterable[GroupLag], deadline: Deadline) -> dict[str, OffsetExpiry]:
        """Return the expiry of the groups without members whose retention can be read. A group that has committed
        since the previous call is left out for a minute."""
        earlier, self._cached, at_ms = self._cached, {}, now_ms()
        due = {}
        for lag in filter(_can_expire, lags):
            name, offsets = lag.group.name, _offsets(lag)
            cached = earlier.get(name, _CachedExpiry(offsets, 0))
            self._cached[name] = cached if cached.offsets == offsets else _CachedExpiry(offsets, at_ms + _SETTLE_MS)
            if self._cached[name].until_ms <= at_ms:
                due[name] = lag
        limit = _share_of(deadline)
        with suppress(LogctlError, WireError, MalformedMessage):
            expiries = _read_expiries(cluster, due, limit) if due else {}
            for name in due:
                expiry = expiries.get(name)
                if not limit.expired or (expiry and expiry.since_ms):
                    reuse_ms = min(_REUSE_MS, expiry.retention_ms // 20) if expiry else _REUSE_MS
                    self._cached[name] = self._cached[name]._replace(until_ms=at_ms + reuse_ms, expiry=expiry)
        return {name: cached.expiry for name, cached in self._cached.items() if cached.expiry}


def expiries_of(cluster: Cluster, groups: Iterable[Group], deadline: Deadline) -> dict[str, OffsetExpiry]:
    """Return the expiry of those described groups that have no members, as far as it can be read."""
    if names := tuple(group.name for group in groups if not group.members and group.kind != SHARE):
        with suppress(LogctlError):
            lags = lag_of_groups(
                cluster, GroupSelection(names), deadline.at_most(_TIMEOUT_S), times=AgePrecision.NONE
            ).groups
            return ExpiryReader().read(cluster, lags, deadline)
    return {}


def expiry_in(log: GroupLog, lag: GroupLag, retention_ms: int, present_ms: int) -> OffsetExpiry:
    """Return the expiry that the group's records show. Records that the group has superseded show nothing."""
    unknown, offsets = OffsetExpiry(retention_ms), _offsets(lag)
    latest = {place: log.commits[place][-1] for place in offsets if log.commits.get(place)}
    if lag.group.kind == CLASSIC and lag.group.protocol_type:
        if not log.changes or log.changes[-1].members:
            return unknown
        since_ms = log.changes[-1].at_ms
    elif len(latest) == len(offsets):
        since_ms = min(commit.at_ms for commit in latest.values())
    else:
        return unknown
    if log.reaches_present and log.read_spans and log.read_spans[-1][0] <= since_ms:
        return OffsetExpiry(retention_ms, since_ms)
    has_moved = any(commit.offset != offsets[place] for place, commit in latest.items())
    if has_moved or since_ms + retention_ms + CHECK_DELAY_MS < present_ms:
        return unknown
    return OffsetExpiry(retention_ms, since_ms, is_minimum=True)


def _share_of(deadline: Deadline) -> Deadline:
    return deadline.at_most(min(_TIMEOUT_S, deadline.left_s / 3))


def _can_expire(lag: GroupLag) -> bool:
    return not lag.group.members and lag.group.kind != SHARE and bool(_offsets(lag))


def _offsets(lag: GroupLag) -> dict[TopicPartition, int]:
    return {(entry.topic, entry.partition): entry.committed for entry in lag.partitions if entry.committed is not None}


def _oldest_unread_ms(lag: GroupLag) -> int:
    return min((entry.oldest_ms for entry in lag.partitions if entry.oldest_ms), default=0)


def _retentions_ms(cluster: Cluster, lags: Collection[GroupLag], deadline: Deadline) -> dict[str, int]:
    """Return the setting of each group's coordinator, where it can be read."""
    brokers = {lag.group.name: Entity("broker", str(lag.group.coordinator.node_id)) for lag in lags}
    settings = describe_each(cluster, brokers.values(), deadline, [RETENTION_SETTING]).answers
    return {
        name: int(config.value) * 60_000
        for name, broker in brokers.items()
        for config in settings.get(broker, ())
        if config.name == RETENTION_SETTING and config.value and config.value.isdigit()
    }


def _read_expiries(
    cluster: Cluster, lags: Mapping[str, GroupLag], deadline: Deadline, *, searches: bool = True
) -> dict[str, OffsetExpiry]:
    """Read the newest records, and with `searches` the older records that are still needed."""
    with one_reading(cluster):
        retentions_ms, scans = together(
            cluster,
            lambda: _retentions_ms(cluster, lags.values(), deadline),
            lambda: open_scans(cluster, groups_by_partition(cluster, lags, deadline), None, deadline)[0],
        )
        expiries = {name: OffsetExpiry(retention_ms) for name, retention_ms in retentions_ms.items()}
        if not (expiries and scans):
            return expiries
        max_bytes = _TOTAL_BYTES // len(scans)

        def unresolved(at: TopicPartition) -> list[GroupLag]:
            """Take the expiries that the partition's scan shows, and return its groups that still have none."""
            logs = {name: log for name, log in scans[at].logs({}, 0, now_ms()).items() if name in expiries}
            for name, log in logs.items():
                if (expiry := expiry_in(log, lags[name], retentions_ms[name], now_ms())).since_ms:
                    expiries[name] = expiry
            return [lags[name] for name in logs if expiries[name].since_ms is None]

        def search(at: TopicPartition) -> None:
            expiring_ms = now_ms() - max(retentions_ms.values()) - CHECK_DELAY_MS
            _read_from(cluster, at, scans[at], [expiring_ms], deadline, max_bytes * 2 // 3)
            stops_ms = sorted({_oldest_unread_ms(lag) - _BEFORE_UNREAD_MS for lag in unresolved(at)})
            if stops_ms := [at_ms for at_ms in stops_ms if at_ms > expiring_ms][:_PROBES_PER_PARTITION]:
                _read_from(cluster, at, scans[at], stops_ms, deadline, max_bytes // 3)
                unresolved(at)

        newest = {at: range(scan.first, scan.end)[-_NEWEST_RECORDS:] for at, scan in scans.items()}
        fetch_ranges(cluster, scans, newest, deadline, max_bytes)
        all_together(cluster, [partial(search, at) for at in scans if unresolved(at) and searches])
        _mark_new_records(cluster, lags, expiries, deadline)
    return expiries


def _mark_new_records(
    cluster: Cluster, lags: Mapping[str, GroupLag], expiries: dict[str, OffsetExpiry], deadline: Deadline
) -> None:
    """Set `has_new_records` in the expiries, with one search by time for each group."""

    def search(name: str, since_ms: int) -> None:
        unread = [entry[:2] for entry in lags[name].partitions if entry.lag]
        with suppress(LogctlError):
            answers = search_times(cluster, unread, [since_ms], deadline).values()
            if any(spot and spot.offset >= 0 for [spot] in answers):
                expiries[name] = expiries[name]._replace(has_new_records=True)

    searches = [
        partial(search, name, expiry.since_ms)
        for name, expiry in expiries.items()
        if lags[name].total and expiry.since_ms and now_ms() - expiry.since_ms >= expiry.retention_ms / 2
    ]
    for start in range(0, len(searches), _SEARCHES_AT_ONCE):
        all_together(cluster, searches[start : start + _SEARCHES_AT_ONCE])


def _read_from(
    cluster: Cluster, at: TopicPartition, scan: OffsetsScan, times_ms: Sequence[int], deadline: Deadline, max_bytes: int
) -> None:
    """Add the records after each of the ascending times to the scan, with an equal share of the bytes for each."""
    for spot in search_times(cluster, [at], times_ms, deadline)[at]:
        if spot and 0 <= spot.offset < (stop := scan.read_around(scan.end).start):
            limit_bytes = scan.fetched_bytes + max_bytes // len(times_ms)
            fetch_ranges(cluster, {at: scan}, {at: range(spot.offset, stop)}, deadline, limit_bytes)
