"""The mean bytes a second that were written to each partition, and read from it, in a past period.

A search by timestamp finds a partition's first record of the period. The records since then, times the stored size of
a record, are the writes. Each group that reads a topic counts as reading these bytes once; unlike the group's commits,
that figure is steady while the group pauses or catches up. An idle partition costs one search.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from statistics import mean
from typing import Final, NamedTuple

from logctl.admin.groups.groups import GroupSelection, describe_groups
from logctl.admin.groups.hidden import hidden_groups
from logctl.admin.groups.stored_offsets import StoredOffset, positions_of
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import with_noun
from logctl.admin.records.sample import Span, glance
from logctl.admin.timeline.end_search import search_times
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.admin.group_kinds import topics_read
from logctl.client.admin.log_dirs import leader_sizes
from logctl.client.admin.partition_offsets import edges, spots_at
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.common.durations import record_age_ms
from logctl.common.errors import LogctlError
from logctl.wire.special_timestamps import EARLIEST_LOCAL

_SHORTEST_MS: Final = 5000
_SAMPLED_PARTITIONS: Final = 4
_SAMPLED_RECORDS: Final = 3
"""The last offsets of a log may be transaction markers."""
_UNANSWERED: Final = "the search by time failed"
MISDATED: Final = "the timestamps are not the times of writing"
_UNSIZED: Final = "the size of a record could not be read"

ByPartition = Mapping[TopicPartition, int]


class PastTraffic(NamedTuple):
    """Bytes a second. `notes`: a sentence on the source of the rates, then sentences on what was left out.
    `method_notes`: those of the notes that only explain how the rates were measured."""

    writes: ByPartition
    reads: ByPartition
    notes: tuple[str, ...]
    method_notes: tuple[str, ...] = ()


class WrittenLog(NamedTuple):
    """A log with the offsets from `first` to `end`. Its first record of the period is at `start`, and `age_ms` old."""

    first: int
    start: int
    end: int
    age_ms: int


_Logs = Mapping[TopicPartition, WrittenLog]


class PastWrites(NamedTuple):
    """The mean writes a second of the `logs` with records in the period. `spans_ms`: the time that the records cover,
    where it may be shorter than the period. `gaps`: why a partition lacks a rate. `short_topics`: the topics whose
    records cover only a part of the period. `undescribed`: the topics whose settings are unknown."""

    byte_rates: Mapping[TopicPartition, float]
    record_rates: Mapping[TopicPartition, float]
    spans_ms: ByPartition
    gaps: Mapping[TopicPartition, str]
    short_topics: Collection[str]
    undescribed: Collection[str]
    logs: _Logs


def past_writes(
    cluster: Cluster, places: Collection[TopicPartition], sizes: ByPartition, period_ms: int, deadline: Deadline
) -> PastWrites:
    """Return the writes to these partitions. A rate in bytes needs the log's size. Raises LogctlError."""
    logs, gaps = written_logs(cluster, places, period_ms, deadline.at_most(deadline.left_s / 2))
    sizes = {**sizes, **_leader_sizes(cluster, logs, deadline.at_most(deadline.left_s / 4))}
    compacted, tiered, undescribed = _storage(cluster, by_topic(logs), deadline)
    spans_ms = _shorter_spans_ms(cluster, logs, compacted, period_ms, deadline.at_most(deadline.left_s / 3))
    sized = {place: log for place, log in logs.items() if place in sizes}
    record_bytes = _record_bytes(cluster, sized, sizes, compacted, tiered, deadline.at_most(deadline.left_s / 2))
    records = {place: (log.end - log.start) * 1000 / spans_ms.get(place, period_ms) for place, log in logs.items()}
    gaps |= dict.fromkeys(sized.keys() - record_bytes.keys(), _UNSIZED)
    short = {topic for (topic, _), span_ms in spans_ms.items() if span_ms < 0.9 * period_ms} - compacted
    rates = {place: records[place] * size for place, size in record_bytes.items()}
    return PastWrites(rates, records, spans_ms, gaps, short, undescribed, logs)


def past_traffic(
    cluster: Cluster, sizes: ByPartition, present: ByPartition, period_ms: int, deadline: Deadline
) -> PastTraffic:
    """Return the traffic of the partitions with these sizes. `present`: the write rates of a sample that was just
    taken, if any; they stand in where the past is unknown."""
    places = [place for place, size in sizes.items() if size and place[0] in cluster.topic_ids]
    try:
        rates, _, _, gaps, short, undescribed, logs = past_writes(cluster, places, sizes, period_ms, deadline)
    except LogctlError as error:
        return PastTraffic(
            present, {}, ("past rates are unknown", f"past writes and reads are left out: {error.message}")
        )
    writes = dict.fromkeys(sizes, 0) | {place: round(rate) for place, rate in rates.items()}
    gaps = {**{place: MISDATED for place in places if present.get(place) and place not in logs}, **gaps}
    writes |= {place: present.get(place, 0) for place in gaps}
    readers, has_all_groups = _readers(cluster, logs, deadline) if any(writes.values()) else (Counter[str](), True)

    is_sampled = any(writes.values()) and not rates
    source = "the present growth of the logs" if is_sampled else f"means of the last {duration_text(period_ms)}"
    notes = [f"rates are {source}; led traffic is writes plus reads by groups"]
    if short:
        notes.append(f"the records cover only a part of that time for {_named(short)}")
    method_notes = tuple(notes)
    for reason in sorted({*gaps.values()}):
        topics = _named(topic for (topic, _), why in gaps.items() if why == reason)
        notes.append(f"rates {'come from a short sample' if present else 'are left out'} for {topics}: {reason}")
    if undescribed:
        notes.append(f"rates may be too low for {_named(undescribed)}: the settings could not be read")
    if not has_all_groups:
        notes.append("reads are left out for groups that this user may not describe, or that did not answer")
    reads = {place: rate * readers[place[0]] for place, rate in writes.items()}
    return PastTraffic(writes, reads, tuple(notes), method_notes)


def written_logs(
    cluster: Cluster,
    places: Collection[TopicPartition],
    period_ms: int,
    deadline: Deadline,
    *,
    may_be_slow: bool = False,
) -> tuple[_Logs, dict[TopicPartition, str]]:
    """Return the logs with records in the period, and the reason for each log whose past is unknown.
    `may_be_slow` is as for `spots_at`."""
    for_search = deadline.at_most(deadline.left_s * 2 / 3)
    answers = search_times(cluster, places, [now_ms() - period_ms], for_search, may_be_slow=may_be_slow)
    gaps = {place: _UNANSWERED for place, [spot] in answers.items() if spot is None}
    spots = {place: spot for place, [spot] in answers.items() if spot and spot.offset >= 0}
    offsets, present_ms, logs = edges(cluster, by_topic(spots), deadline), now_ms(), {}
    for place, spot in spots.items():
        first, _, end = offsets.at(*place)
        if first is None or end is None:
            gaps[place] = _UNANSWERED
        elif (age_ms := record_age_ms(spot.timestamp_ms, present_ms)) is None:
            gaps[place] = MISDATED
        elif max(first, spot.offset) < end:
            logs[place] = WrittenLog(first, spot.offset, end, age_ms)
    return logs, gaps


def _leader_sizes(cluster: Cluster, logs: _Logs, deadline: Deadline) -> ByPartition:
    """Return the present size on the leader of each log that has lost records. Each replica deletes segments at its own
    time, so only this size matches the offsets that the leader has just reported."""
    return leader_sizes(cluster, [place for place, log in logs.items() if log.first], deadline)


def _storage(cluster: Cluster, topics: Iterable[str], deadline: Deadline) -> tuple[set[str], set[str], set[str]]:
    """Return the compacted topics, the tiered topics, and the topics whose settings are unknown."""
    entities = [Entity("topic", name) for name in topics]
    answers, missing = describe_each(cluster, entities, deadline, ["cleanup.policy", "remote.storage.enable"])
    values = {entity.name: {entry.name: entry.value or "" for entry in configs} for entity, configs in answers.items()}
    return (
        {topic for topic, own in values.items() if "compact" in own.get("cleanup.policy", "")},
        {topic for topic, own in values.items() if own.get("remote.storage.enable") == "true"},
        {entity.name for entity in missing},
    )


def _shorter_spans_ms(
    cluster: Cluster, logs: _Logs, compacted: Collection[str], period_ms: int, deadline: Deadline
) -> ByPartition:
    """Return the time that the records cover where a topic is younger than the period, or has lost records of the
    period. Topics whose writes have ended are left out, so that a single load does not count as a high rate."""
    spans_ms: dict[TopicPartition, int] = {}
    by_recent_ms: dict[int, list[TopicPartition]] = {}
    for topic, numbers in by_topic(logs).items():
        own = {(topic, number): logs[topic, number] for number in numbers}
        ages = {at: log.age_ms for at, log in own.items() if topic in compacted or 0 < log.start <= log.first}
        if all(log.start <= log.first for log in own.values()):  # the topic has no older record
            oldest_ms = max(log.age_ms for log in own.values())
            ages |= {place: oldest_ms for place, log in own.items() if not log.start}
        if ages:
            spans_ms |= {place: min(period_ms, max(_SHORTEST_MS, age_ms)) for place, age_ms in ages.items()}
            # A quarter to a half of the age; as a power of two, so that topics share their requests.
            by_recent_ms.setdefault(1 << (max(ages.values()) // 4).bit_length(), []).extend(ages)
    running = {
        topic
        for recent_ms, places in by_recent_ms.items()
        for (topic, _), [spot] in search_times(cluster, places, [now_ms() - recent_ms], deadline).items()
        if spot is None or spot.offset >= 0
    }
    return {place: span_ms for place, span_ms in spans_ms.items() if place[0] in running}


def _record_bytes(
    cluster: Cluster, logs: _Logs, sizes: ByPartition, compacted: set[str], tiered: set[str], deadline: Deadline
) -> dict[TopicPartition, float]:
    """Return the stored size of a record, where it is known: the log's size over its local offsets. Compaction leaves
    offsets without records, so the newest batches of a compacted topic are read."""
    firsts = {place: log.first for place, log in logs.items() if place[0] not in compacted and place[0] not in tiered}
    newest = {
        (topic, number): Span(max(log.start, log.end - _SAMPLED_RECORDS), log.end)
        for topic, numbers in by_topic(place for place in logs if place[0] in compacted).items()
        for number in sorted(numbers)[:_SAMPLED_PARTITIONS]
        for log in [logs[topic, number]]
    }
    samples: dict[str, list[int]] = {}
    with suppress(LogctlError):
        local = spots_at(cluster, [place for place in logs if place[0] in tiered], EARLIEST_LOCAL, False, deadline)
        firsts |= {place: spot.offset for place, spot in local.found.items() if 0 <= spot.offset < logs[place].end}
        for (topic, _), sample in glance(cluster, newest, deadline).found.items():
            if sample.record_bytes:
                samples.setdefault(topic, []).append(sample.record_bytes)
    sampled = {place: float(mean(samples[place[0]])) for place in logs if place[0] in samples}
    return sampled | {place: sizes[place] / (logs[place].end - first) for place, first in firsts.items()}


def _readers(cluster: Cluster, logs: _Logs, deadline: Deadline) -> tuple[Counter[str], bool]:
    """Return the number of groups that read each topic, and whether all groups were seen."""
    coordinators, readers = Coordinators(cluster), Counter[str]()
    try:
        described = describe_groups(coordinators, GroupSelection(), deadline)
        failures = {**described.failures, **hidden_groups(cluster, deadline.at_most(deadline.left_s / 4))}
        unassigned = {}
        for group in described.groups:
            assigned = {topic for member in group.members for topic in member.assignment or ()}
            if group.members and (topics := assigned.union(topics_read(group) or ())):
                readers.update(topics)
            else:
                unassigned[group.name] = group
        for offsets in positions_of(coordinators, unassigned, failures, deadline).values():
            readers.update(topic for topic, commits in offsets.items() if _keeps_up(topic, commits, logs))
    except LogctlError:
        return readers, False
    return readers, not failures


def _keeps_up(topic: str, commits: Iterable[StoredOffset], logs: _Logs) -> bool:
    """Return whether a group has read most records of the period, as a job does and a retired group does not."""
    pairs = [(commit.offset, log) for commit in commits if (log := logs.get((topic, commit.partition)))]
    return 2 * sum(max(0, offset - log.start) for offset, log in pairs) > sum(log.end - log.start for _, log in pairs)


def _named(topics: Iterable[str]) -> str:
    names = sorted({*topics})
    return with_noun("topic", names)
