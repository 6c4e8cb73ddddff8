"""Reads the rates and the retention of the logs in some log directories, and forecasts their volumes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import Final, Literal, NamedTuple

from logctl.admin.health.causes.evidence import RetentionRules
from logctl.admin.health.causes.retention import read_check_interval_ms, read_retention
from logctl.admin.health.disk_forecast.levels import Course, GrowingLog, Projection
from logctl.admin.health.disk_forecast.rates import SHORTEST_S, WEEK_S, Spots, WriteRate, span_s, write_rates
from logctl.admin.moves.capacities import by_volume
from logctl.admin.moves.past_traffic import MISDATED, WrittenLog, written_logs
from logctl.admin.topics.segment_size import effective_segment_bytes
from logctl.client.admin.log_dirs import BrokerLogDir, leader_sizes
from logctl.client.admin.partition_offsets import spots_at
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together, one_reading, together
from logctl.client.routing import Cluster
from logctl.common.collector import collector_paused
from logctl.common.durations import CLOCK_SKEW_MS
from logctl.wire.special_timestamps import LATEST

NOTABLE_BYTES: Final = 1 << 20
"""A smaller load is not named, and a smaller log is not watched for backdated writes."""
_WATCH_S: Final = 0.5

Reason = Literal["compacted", "tiered", "backdated", "young", "loaded", "trimmed", "hidden", "settings", "unanswered"]


class LogReading(NamedTuple):
    """`gaps`: why the growth of a partition is not forecast, or only in part. A partition in neither is idle."""

    logs: Mapping[TopicPartition, GrowingLog]
    gaps: Mapping[TopicPartition, Reason]


class VolumeForecast(NamedTuple):
    """The log directories on one volume, and their future. `gaps`: by reason, the present bytes of each topic whose
    growth is not forecast."""

    directories: tuple[BrokerLogDir, ...]
    course: Course
    gaps: Mapping[Reason, Counter[str]]


def forecast_volumes(cluster: Cluster, directories: Sequence[BrokerLogDir], deadline: Deadline) -> list[VolumeForecast]:
    """Return the forecast of each volume that holds one of the working directories. Raises LogctlError."""
    places = {(one.topic, one.partition) for entry in directories for one in entry.replicas if one.size_bytes}
    with collector_paused():
        reading = read_logs(cluster, directories, places, deadline, finds_backdated=True)
        projection = Projection(reading.logs)
        return [
            VolumeForecast(tuple(volume), projection.course(volume), _gaps_on(volume, reading.gaps))
            for volume in by_volume(directories, cluster.brokers)
        ]


def _gaps_on(volume: Sequence[BrokerLogDir], gaps: Mapping[TopicPartition, Reason]) -> dict[Reason, Counter[str]]:
    found: dict[Reason, Counter[str]] = {}
    for replica in (replica for directory in volume for replica in directory.replicas):
        if reason := gaps.get((replica.topic, replica.partition)):
            found.setdefault(reason, Counter())[replica.topic] += replica.size_bytes
    return found


def read_logs(
    cluster: Cluster,
    directories: Sequence[BrokerLogDir],
    places: Collection[TopicPartition],
    deadline: Deadline,
    *,
    finds_backdated: bool = False,
) -> LogReading:
    """Read the rates and the retention of these partitions. `finds_backdated`: also watch the logs that seem idle for
    half a second. Raises LogctlError."""
    if not places:
        return LogReading({}, {})
    with one_reading(cluster):
        rules, gaps = _read_rules(cluster, directories, places, deadline)
        watch = Deadline(_WATCH_S)
        asked = [place for place in places if place[0] in rules and place not in gaps]
        ends = _ends(cluster, _notable(directories, asked), deadline) if finds_backdated else {}
        written, unknown = written_logs(cluster, asked, WEEK_S * 1000, deadline, may_be_slow=True)
        gaps |= {place: "backdated" if why == MISDATED else "unanswered" for place, why in unknown.items()}
        gaps |= {place: "young" for place, log in written.items() if span_s(log) < SHORTEST_S}
        written = {place: log for place, log in written.items() if place not in gaps}
        rates, sizes = together(
            cluster,
            partial(write_rates, written, partial(_search, cluster, deadline), now_ms()),
            partial(_sizes_on_leaders, cluster, directories, written, deadline),
        )
        logs = {}
        for place, log in written.items():
            if place not in rates or place not in sizes:
                gaps[place] = "unanswered"
                continue
            logs[place], gap = growing_log(log, rates[place], sizes[place], rules[place[0]])
            gaps |= {place: gap} if gap else {}
        seem_idle = {place: end for place, end in ends.items() if place not in logs or not logs[place].rate}
        gaps |= dict.fromkeys(_backdated(cluster, seem_idle, watch, deadline), "backdated")
    return LogReading(logs, gaps)


def _read_rules(
    cluster: Cluster, directories: Sequence[BrokerLogDir], places: Collection[TopicPartition], deadline: Deadline
) -> tuple[dict[str, RetentionRules], dict[TopicPartition, Reason]]:
    """Return the retention of the topics, and the partitions that it does not limit or for which it is unknown."""
    from logctl.client.admin.cluster import denied_topics

    topics = {topic for topic, _ in places}
    metadata, found, interval_ms = together(
        cluster,
        lambda: cluster.lookup(deadline, None),
        lambda: read_retention(cluster, topics, deadline),
        lambda: read_check_interval_ms(cluster, {entry.broker for entry in directories}, deadline),
    )
    listed = {topic.name for topic in metadata.topics}
    hidden = denied_topics(cluster, topics - listed, deadline) if topics - listed else set()
    reasons: dict[str, Reason] = dict.fromkeys(hidden, "hidden")
    reasons |= dict.fromkeys((topics & listed) - found.keys(), "settings")
    rules = {}
    for topic in found.keys() & listed:
        own = found[topic]
        segment_bytes = effective_segment_bytes(cluster, own.segment_bytes, directories)
        rules[topic] = own._replace(check_interval_ms=interval_ms, segment_bytes=segment_bytes)
        if own.compacts or own.local:
            reasons[topic] = "compacted" if own.compacts else "tiered"
    return rules, {place: reasons[place[0]] for place in places if place[0] in reasons}


def growing_log(
    log: WrittenLog, rate: WriteRate, size_bytes: int, rules: RetentionRules
) -> tuple[GrowingLog, Reason | None]:
    """Return a log with its rate in bytes, and why that rate may be too low. Pure.

    After DeleteRecords, the size includes the deleted records of the first segment, so the size of a record is only
    known to lie between two bounds. The lower bound is used."""
    record_bytes = most_bytes = size_bytes / (log.end - log.first)
    is_at_age_limit = 0 <= rules.retention_ms <= rate.ages[0][0] * 1100
    if log.first and not is_at_age_limit and not 0 <= rules.retention_bytes <= size_bytes:
        record_bytes = max(size_bytes / log.end, (size_bytes - rules.segment_bytes) / (log.end - log.first))
    growing = GrowingLog(size_bytes, rate.records_per_s * record_bytes, rate.span_s, rate.ages, not log.first, rules)
    if rate.records_per_s and record_bytes < most_bytes / 2 and size_bytes >= NOTABLE_BYTES:
        return growing, "trimmed"
    return growing, "loaded" if rate.load_share > 0.1 and rate.load_share * size_bytes >= NOTABLE_BYTES else None


def _sizes_on_leaders(
    cluster: Cluster, directories: Sequence[BrokerLogDir], places: Collection[TopicPartition], deadline: Deadline
) -> dict[TopicPartition, int]:
    """Return the sizes that match the leaders' offsets. Only leaders outside the directories are asked."""
    leaders = {place: node for node, led in cluster.by_leader(places).items() for place in led}
    sizes = {
        (replica.topic, replica.partition): replica.size_bytes
        for entry in directories
        for replica in entry.replicas
        if leaders.get((replica.topic, replica.partition)) == entry.broker and not replica.is_future
    }
    elsewhere = leaders.keys() - sizes.keys()
    return sizes | (leader_sizes(cluster, elsewhere, deadline) if elsewhere else {})


def _search(cluster: Cluster, deadline: Deadline, times: Sequence[Mapping[TopicPartition, int]]) -> list[Spots]:
    searches = (partial(spots_at, cluster, times_ms, times_ms, False, deadline, may_be_slow=True) for times_ms in times)
    return [spots.found for spots in all_together(cluster, searches)]


def _notable(directories: Sequence[BrokerLogDir], places: Collection[TopicPartition]) -> set[TopicPartition]:
    replicas = (replica for entry in directories for replica in entry.replicas)
    return {(one.topic, one.partition) for one in replicas if one.size_bytes >= NOTABLE_BYTES}.intersection(places)


def _ends(cluster: Cluster, places: Collection[TopicPartition], deadline: Deadline) -> dict[TopicPartition, int]:
    led = [place for node, own in cluster.by_leader(places).items() if node >= 0 for place in own]
    return {place: spot.offset for place, spot in spots_at(cluster, led, LATEST, False, deadline).found.items()}


def _backdated(
    cluster: Cluster, ends: Mapping[TopicPartition, int], watch: Deadline, deadline: Deadline
) -> list[TopicPartition]:
    """Return the logs that have grown beyond these ends, and yet have no record with a recent timestamp."""
    if not ends:
        return []
    deadline.pause(watch.left_s)
    grown = [place for place, end in _ends(cluster, ends, deadline).items() if end > ends[place]]
    recent = spots_at(cluster, grown, now_ms() - CLOCK_SKEW_MS, False, deadline).found
    return [place for place, spot in recent.items() if spot.offset < 0]
