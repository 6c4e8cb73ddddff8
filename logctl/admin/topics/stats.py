"""The skew of a topic's partitions, from offsets, and its keys, tombstones and record sizes, from a sample."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Mapping, Sequence
from itertools import accumulate
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import with_noun
from logctl.admin.records.decoding import is_text
from logctl.admin.records.key_sample import (
    KeyCount,
    RecordSample,
    SampleLimits,
    Slice,
    hottest_keys,
    sample_records,
    total_weight,
)
from logctl.admin.records.reading import DecodingChoice, RecordReading
from logctl.admin.records.sample import record_size
from logctl.admin.records.text import Undecodable
from logctl.admin.topics.sizes import partition_sizes
from logctl.admin.topics.stats_listing import HotKeyShare, PartitionShare, RecordSizes, SampleFigures, TopicStats
from logctl.admin.topics.topics import TopicSelection, list_topics
from logctl.client.admin.configs import topic_configs
from logctl.client.admin.partition_offsets import edges, spots_at
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.amounts import size_bytes
from logctl.common.errors import AccessDenied, LogctlError, UsageError
from logctl.common.patterns import is_pattern
from logctl.wire.records import Record

_USUAL_PERIOD_MS: Final = 3_600_000
_USUAL_LIMITS: Final = SampleLimits()
_AS_CONFIGURED: Final = DecodingChoice()
_KEYS: Final = 5
_LEAST_SHARE: Final = 0.001
"""Rarer keys repeat in a sample by chance."""
_RECORDS_MAX: Final = 1_000_000


class FoundStats(NamedTuple):
    """`failures`: why partitions lack offsets, or are missing in the sample. `denial`: why there is no sample."""

    stats: TopicStats
    failures: dict[str, LogctlError]
    denial: LogctlError | None


class _Offsets(NamedTuple):
    """The offsets of the period by partition, and those among them below the last stable offset."""

    period_ms: int | None
    written: dict[TopicPartition, range]
    stable: dict[TopicPartition, range]
    failures: dict[str, LogctlError]


def sample_limits(records: int, max_bytes: str) -> SampleLimits:
    """Return the limits of --max-messages and --max-bytes. Raises UsageError."""
    if not 1 <= records <= _RECORDS_MAX:
        raise UsageError(f"--max-messages {records} is not a number from 1 to {_RECORDS_MAX:,}")
    if not 1 << 10 <= (limit := size_bytes(max_bytes) or 0) <= 1 << 30:
        raise UsageError(f"--max-bytes {max_bytes} is not a size from 1KiB to 1GiB", "write a size such as 100MiB")
    return SampleLimits(records, int(limit))


def topic_stats(
    session: Session,
    name: str,
    period_ms: int | None = None,
    limits: SampleLimits = _USUAL_LIMITS,
    choice: DecodingChoice = _AS_CONFIGURED,
) -> FoundStats:
    """Examine the records of the period: by default of the last hour, or all records if that hour has none. Raises
    UsageError for masks and formats that cannot be used, and as `list_topics`."""
    cluster, deadline = session.cluster, session.deadline
    topic = _only_topic(cluster, name, deadline)
    choice = choice._replace(forms={**choice.forms, "value": "string"})  # values are not shown
    reading = RecordReading(session.target, session.connection_settings, choice).connect(session, [name])
    offsets = _offsets(cluster, topic, period_ms, deadline.at_most(deadline.left_s / 3))
    sizes, notes = partition_sizes(cluster, offsets.written, deadline.at_most(deadline.left_s / 5))
    notes += _compaction_notes(cluster, name, deadline.at_most(deadline.left_s / 5))
    if held := [number for (_, number), stable in offsets.stable.items() if stable != offsets.written[name, number]]:
        notes.append(f"the sample ends at an open transaction in {with_noun('partition', held)}")
    sample = sample_records(cluster, offsets.stable, limits, deadline)
    if held or len(offsets.written) < len(topic.partitions):
        sample = sample._replace(is_whole=False)
    denial = next((error for error in sample.failures.values() if isinstance(error, AccessDenied)), None)
    if denial:
        notes.append("keys, tombstones and record sizes are hidden: they need `read` on the topic")
    failures = {} if denial else {f"{name}-{number}": error for (_, number), error in sample.failures.items()}
    figures = _figures(sample, lambda key: _shown_key(reading, key, notes))
    total = sum(map(len, offsets.written.values()))
    if total and not (figures or sample.failures):
        notes.append("the sample has no committed record")
    stats: TopicStats = {
        "name": name,
        "period_ms": offsets.period_ms,
        "records": total,
        "skew": round(max(map(len, offsets.written.values())) * len(offsets.written) / total, 2) if total else None,
        "partitions": _shares(topic, offsets.written, sizes, total),
        "sample": figures,
        "notes": list(dict.fromkeys([*notes, *reading.new_warnings()])),
    }
    return FoundStats(stats, offsets.failures | failures, denial)


def _only_topic(cluster: Cluster, name: str, deadline: Deadline) -> Topic:
    if is_pattern(name):
        raise UsageError(f"{name} is a pattern, not one topic", f"{Command(t'topic list {name}')} lists its topics")
    found = list_topics(cluster, TopicSelection((name,)), deadline)
    for error in found.failures.values():
        raise error
    return found.topics[0]


def _offsets(cluster: Cluster, topic: Topic, period_ms: int | None, deadline: Deadline) -> _Offsets:
    places = [(topic.name, one.number) for one in topic.partitions if one.leader is not None]
    since_ms = max(0, now_ms() - (period_ms or _USUAL_PERIOD_MS))
    spots, unsearched = spots_at(cluster, places, since_ms, False, deadline.at_most(deadline.left_s / 2))
    ends = edges(cluster, {topic.name: range(len(topic.partitions))}, deadline)
    takes_all = period_ms is None and all(spot.offset < 0 for spot in spots.values())
    failures = {f"{topic.name}-{number}": error for (_, number), error in unsearched.items()}
    found = _Offsets(None if takes_all else period_ms or _USUAL_PERIOD_MS, {}, {}, failures | ends.failures)
    for place, spot in spots.items():
        first, stable, end = ends.at(*place)
        if first is not None and end is not None:
            start = first if takes_all else end if spot.offset < 0 else max(first, spot.offset)
            found.written[place], found.stable[place] = (
                range(start, end),
                range(start, end if stable is None else stable),
            )
    return found


def _compaction_notes(cluster: Cluster, topic: str, deadline: Deadline) -> list[str]:
    try:
        entries = topic_configs(cluster, [topic], deadline, ["cleanup.policy"])[0].get(topic)
    except LogctlError:
        entries = None
    effect = "compaction hides hot keys, because it keeps only the newest record of each key"
    if entries is None:
        return [f"the cleanup policy could not be read; {effect}"]
    is_compacted = any(entry.name == "cleanup.policy" and "compact" in (entry.value or "") for entry in entries)
    return [f"{effect}; RECORDS also counts the removed records"] if is_compacted else []


def _shares(
    topic: Topic, written: Mapping[TopicPartition, range], sizes: Mapping[TopicPartition, int], total: int
) -> list[PartitionShare]:
    rows: list[PartitionShare] = []
    for partition in topic.partitions:
        place = topic.name, partition.number
        records = len(written[place]) if place in written else None
        share = None if records is None or not total else round(records / total, 6)
        rows.append({"partition": partition.number, "records": records, "share": share, "size_bytes": sizes.get(place)})
    return sorted(rows, key=lambda row: (-(row["records"] or 0), row["partition"]))


def _figures(sample: RecordSample, shown: Callable[[KeyCount], HotKeyShare]) -> SampleFigures | None:
    if not (total := total_weight(sample.slices)):
        return None

    def share(counts: Callable[[Record], bool]) -> float:
        return round(sum(one.weight * sum(map(counts, one.records)) for one in sample.slices) / total, 6)

    keys = hottest_keys(sample.slices, _KEYS)
    return {
        "records": sum(len(one.records) for one in sample.slices),
        "slices": len(sample.slices),
        "fetched_bytes": sample.fetched_bytes,
        "whole": sample.is_whole,
        "tombstone_share": share(lambda record: record.value is None),
        "keyless_share": share(lambda record: record.key is None),
        "sizes": _sizes(sample.slices),
        "keys": [shown(key) for key in keys if key is keys[0] or key.share >= _LEAST_SHARE],
    }


def _sizes(slices: Sequence[Slice]) -> RecordSizes:
    weighted = sorted((record_size(record), one.weight) for one in slices for record in one.records)
    totals = list(accumulate(weight for _, weight in weighted))
    median, p99 = (weighted[bisect_left(totals, totals[-1] * part)][0] for part in (0.5, 0.99))
    mean = round(sum(size * weight for size, weight in weighted) / totals[-1])
    return {"mean_bytes": mean, "median_bytes": median, "p99_bytes": p99, "max_bytes": weighted[-1][0]}


def _shown_key(reading: RecordReading, key: KeyCount, notes: list[str]) -> HotKeyShare:
    """Return the key decoded and masked, and add a note if it cannot be decoded."""
    data = reading.prepared(key.places[0][0], key.example._replace(value=None)).key or b""
    if isinstance(data, Undecodable):
        notes.append(f"a key was not decoded: {data.reason}")
    is_readable = is_text(data, len(data))
    return {
        "key": data.decode() if is_readable else data.hex(),
        "key_encoding": "text" if is_readable else "hex",
        "share": round(key.share, 6),
        "records": key.records,
        "slices": key.slices,
        "partitions": [number for _, number in key.places],
        "offset": key.example.offset,
    }
