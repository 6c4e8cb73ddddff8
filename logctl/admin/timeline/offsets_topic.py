"""Reads the past of groups from `__consumer_offsets`, within a limit of bytes.

No request returns the time of a commit, so the topic itself is read, which needs the right to read it. A partition is
shared with other groups, and some of them commit every record. The newest records are read first. They show the size of
a record and how often the groups commit. If the older records do not fit the limit, only a window before some of the
wanted times is read, long enough to hold a commit.

A range of offsets includes the records on both sides of its time. Their timestamps prove that the time was read whole.

On a cluster that may place groups otherwise than Apache Kafka, every partition is searched for every group.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import pairwise
from typing import Final

from logctl.admin.records.sample import count_sampled
from logctl.admin.timeline.end_search import search_times
from logctl.admin.timeline.group_log import GroupLog
from logctl.admin.timeline.offsets_scan import OffsetsScan
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.partition_offsets import edges
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.consuming.read_errors import may_pass
from logctl.client.deadline import Backoff, Deadline, now_ms
from logctl.client.description import Trait, description_of
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together, one_reading, together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.errors import WireError
from logctl.wire.offsets_topic import partition_for
from logctl.wire.primitives import MalformedMessage

_FETCH: Final = FetchOptions(max_bytes=4 << 20, partition_bytes=4 << 20)
_SPARE_BYTES: Final = 2048
_SIZE_MARGIN: Final = 1.1
_PORTIONS: Final = 32
_ATTEMPTS: Final = 3
_RANGES_AT_ONCE: Final = 32
_DEFAULT_INTERVAL_MS: Final = 5000
_MIN_INTERVAL_MS: Final = 500
_MAX_INTERVAL_MS: Final = 60_000
_LOOK_BACK_RECORDS: Final = (500, 5000, 30_000)

Scans = Mapping[TopicPartition, OffsetsScan]


def read_group_logs(
    cluster: Cluster,
    members: Mapping[str, frozenset[str]],
    times_ms: Sequence[int],
    deadline: Deadline,
    max_bytes: int,
    *,
    looks_back: bool = False,
) -> dict[str, GroupLog]:
    """Return the logs of the groups in `members`, which has their present member ids, from the earliest time on.

    `max_bytes` is for each partition of the topic. With `looks_back`, spare bytes go to the last commits before the
    earliest time. A group that cannot be read is left out.
    """
    if not members or not times_ms:
        return {}
    since_ms = min(times_ms)
    homes: dict[TopicPartition, set[str]] = {}
    scans: Scans = {}
    with suppress(LogctlError, WireError, MalformedMessage), one_reading(cluster):
        homes = groups_by_partition(cluster, members, deadline)
        scans, starts = open_scans(cluster, homes, since_ms, deadline)
        wanted = {
            at: range(max(scans[at].first, n - 1), scans[at].end) for at, n in starts.items() if n < scans[at].end
        }
        newest = {at: offsets[-1 - _affordable(scans[at], max_bytes // 3) :] for at, offsets in wanted.items()}
        read = fetch_ranges(cluster, scans, newest, deadline, max_bytes)
        older = partial(_read_older, cluster, sorted(times_ms), deadline, max_bytes)
        all_together(
            cluster, (partial(older, at, scans[at], wanted[at].start) for at in read if newest[at] != wanted[at])
        )
        for at in read if looks_back else ():
            _look_back(cluster, since_ms, deadline, max_bytes, at, scans[at], wanted[at].start)
    return logs_in(homes, scans, members, 0 if looks_back else since_ms)


def logs_in(
    homes: Mapping[TopicPartition, set[str]], scans: Scans, members: Mapping[str, frozenset[str]], since_ms: int
) -> dict[str, GroupLog]:
    """Return the logs of the groups whose partitions were read, from a time on."""
    logs: dict[TopicPartition, dict[str, GroupLog]] = {}
    for at, scan in scans.items():
        with suppress(WireError, MalformedMessage):
            logs[at] = scan.logs(members, since_ms, now_ms())
    return {
        group: max((found[group] for found in logs.values() if group in found), key=_relevance)
        for group in searched_groups(homes, [at for at, found in logs.items() if found])
    }


def _relevance(log: GroupLog) -> tuple[int, bool, int]:
    """Rank the partitions that may hold a group: the newest record decides, or else the least that was read."""
    newest_ms = max((events[-1][0] for events in (log.changes, *log.commits.values()) if events), default=0)
    return newest_ms, not log.reaches_present, log.spans[-1][0] if log.spans else 0


def groups_by_partition(
    cluster: Cluster, groups: Collection[str], deadline: Deadline
) -> dict[TopicPartition, set[str]]:
    """Return the groups that each partition of the topic may hold."""
    count = sum(len(topic.partitions) for topic in cluster.lookup(deadline, [OFFSETS_TOPIC]).topics)
    if count and not description_of(cluster, deadline).fact(Trait.GROUP_HASH).is_offered:
        stores_commits = any(edges(cluster, {OFFSETS_TOPIC: range(count)}, deadline).end.of(OFFSETS_TOPIC))
        return {(OFFSETS_TOPIC, number): set(groups) for number in range(count) if stores_commits}
    homes: dict[TopicPartition, set[str]] = {}
    for group in groups if count else ():
        homes.setdefault((OFFSETS_TOPIC, partition_for(group, count)), set()).add(group)
    return homes


def searched_groups(homes: Mapping[TopicPartition, set[str]], read: Collection[TopicPartition]) -> set[str]:
    """Return the groups of which every possible partition was read."""
    unread = (groups for at, groups in homes.items() if at not in read)
    return {group for at in read for group in homes[at]}.difference(*unread)


def open_scans(
    cluster: Cluster, homes: Mapping[TopicPartition, set[str]], since_ms: int | None, deadline: Deadline
) -> tuple[Scans, dict[TopicPartition, int]]:
    """Return an empty scan of each partition that reports its offsets, and the offsets found for `since_ms`."""
    times_ms = [] if since_ms is None else [since_ms]
    offsets, answers = together(
        cluster,
        lambda: edges(cluster, {OFFSETS_TOPIC: [number for _, number in homes]}, deadline),
        lambda: search_times(cluster, homes, times_ms, deadline.at_most(deadline.left_s / 2)),
    )
    scans, starts = {}, {}
    for number, (first, end) in offsets.spans(OFFSETS_TOPIC).items():
        at = OFFSETS_TOPIC, number
        scans[at] = OffsetsScan(homes[at], first, end)
        if since_ms is not None and (spot := answers[at][0]):
            starts[at] = end if spot.offset < 0 else min(spot.offset, end)
            if starts[at] == end:
                scans[at].add_silence(since_ms)
    return scans, starts


def fetch_ranges(
    cluster: Cluster, scans: Scans, ranges: Mapping[TopicPartition, range], deadline: Deadline, max_bytes: int
) -> list[TopicPartition]:
    """Add a range of offsets to each scan, until the scan has `max_bytes`. Return the partitions that were finished."""
    cursors = {at: FetchCursor(at, offsets.start, offsets.stop) for at, offsets in ranges.items()}
    attempts, backoff = _ATTEMPTS, Backoff()
    while attempts and not deadline.expired:
        pending = {at: c for at, c in cursors.items() if not c.finished and scans[at].fetched_bytes < max_bytes}
        if not pending:
            break
        for at, cursor in pending.items():
            expected = int((ranges[at].stop - cursor.offset) * scans[at].record_bytes) + _SPARE_BYTES
            cursor.max_bytes = min(expected, _FETCH.partition_bytes, max_bytes - scans[at].fetched_bytes)
        answers, _, has_progress = fetch_once(cluster, pending.values(), _FETCH, deadline)
        count_sampled(cluster, answers)
        for at, answer in answers.items():
            if deadline.expired or (answer.error_code and may_pass(answer.error_code)):
                continue
            cursor = cursors.pop(at)
            start = cursor.offset
            if not answer.error_code:
                with suppress(WireError):
                    cursor.offset = scans[at].add(bytes(answer.records or b""), start, ranges[at].stop)
                    cursors[at] = cursor
            has_progress |= at not in cursors or cursor.offset > start
        if not has_progress and not deadline.expired:
            attempts -= 1
            backoff.pause(deadline)
            cluster.refresh(deadline, [OFFSETS_TOPIC])
    return [at for at, cursor in cursors.items() if cursor.finished]


def _affordable(scan: OffsetsScan, max_bytes: int) -> int:
    """Return how many more records the scan can take before it has `max_bytes`."""
    return max(0, int((max_bytes - scan.fetched_bytes) / (scan.record_bytes * _SIZE_MARGIN)))


def _read_older(
    cluster: Cluster,
    times_ms: Sequence[int],
    deadline: Deadline,
    max_bytes: int,
    at: TopicPartition,
    scan: OffsetsScan,
    start: int,
) -> None:
    """Read from `start` up to the newest records, or else windows before the times."""

    def fetch(offsets: range, limit_bytes: int = max_bytes) -> None:
        fetch_ranges(cluster, {at: scan}, {at: offsets}, deadline, limit_bytes)

    stop = scan.read_around(scan.end).start
    while stop - start > _affordable(scan, max_bytes):  # a compacted beginning has far fewer records than offsets
        portion = max_bytes // _PORTIONS
        fetch(range(start, stop), min(max_bytes, scan.fetched_bytes + portion))
        before, start = start, scan.read_around(start).stop
        if (start - before) * scan.record_bytes <= 2 * portion:
            break
    if stop - start > _affordable(scan, max_bytes):
        window_ms = _window_ms(scan.logs({}, 0, 0).values())
        bounds_ms = sorted({*times_ms, *(at_ms - window_ms for at_ms in times_ms)})
        answers = zip(bounds_ms, search_times(cluster, [at], bounds_ms, deadline)[at], strict=True)
        offsets = {at_ms: stop if spot.offset < 0 else spot.offset for at_ms, spot in answers if spot}
        windows = [
            range(max(start, offsets[at_ms - window_ms] - 1), min(stop, offsets[at_ms] + 1))
            for at_ms in times_ms
            if at_ms in offsets and at_ms - window_ms in offsets
        ]
        chosen = choose_ranges([window for window in windows if window], _affordable(scan, max_bytes))
        for index in range(0, len(chosen), _RANGES_AT_ONCE):
            all_together(cluster, (partial(fetch, offsets) for offsets in chosen[index : index + _RANGES_AT_ONCE]))
        stop = scan.read_around(scan.end).start
    fetch(range(max(start, stop - _affordable(scan, max_bytes)), stop))


def _window_ms(logs: Iterable[GroupLog]) -> int:
    """Return a time within which nearly all partitions of these groups get a commit."""

    def ninth_decile(values: Iterable[int]) -> int:
        ordered = sorted(values)
        return ordered[len(ordered) * 9 // 10] if ordered else _DEFAULT_INTERVAL_MS

    interval_ms = ninth_decile(
        ninth_decile(later.at_ms - earlier.at_ms for earlier, later in pairwise(commits))
        for log in logs
        for commits in log.commits.values()
    )
    return min(max(interval_ms, _MIN_INTERVAL_MS), _MAX_INTERVAL_MS) * 6 // 5


def choose_ranges(windows: Sequence[range], max_records: int) -> list[range]:
    """Return ranges with as many evenly spread windows as `max_records` allows. Where the partition was quiet, the
    offsets between two of the ascending windows are included."""
    share = max_records // max(1, len(windows))
    steps = (range(earlier.stop, later.stop) for earlier, later in pairwise(windows))
    quiet = [step for step in steps if 0 < len(step) <= share]
    for stride in range(1, len(windows) + 1):
        chosen: list[range] = []
        for offsets in sorted([*quiet, *windows[::stride]], key=lambda offsets: offsets.start):
            if chosen and offsets.start <= chosen[-1].stop:
                chosen[-1] = range(chosen[-1].start, max(chosen[-1].stop, offsets.stop))
            else:
                chosen.append(offsets)
        if sum(map(len, chosen)) <= max_records:
            return chosen
    return quiet


def _look_back(
    cluster: Cluster,
    since_ms: int,
    deadline: Deadline,
    max_bytes: int,
    at: TopicPartition,
    scan: OffsetsScan,
    start: int,
) -> None:
    """Read backwards from `start` until each partition with a commit also has a commit before `since_ms`. The last
    attempt reads from the first offset, since a compacted log has far fewer records than offsets."""
    for count in (*_LOOK_BACK_RECORDS, None):
        stop, affordable = scan.read_around(start).start, _affordable(scan, max_bytes)
        if stop <= scan.first or not affordable:
            return
        first_ms: dict[object, int] = {}
        for record in scan.group_records():
            if record.key.place:
                first_ms.setdefault(record.key, record.at_ms)
        if max(first_ms.values(), default=0) <= since_ms:
            return
        offsets = range(scan.first, stop)
        fetch_ranges(
            cluster, {at: scan}, {at: offsets[-min(count, affordable) :] if count else offsets}, deadline, max_bytes
        )
