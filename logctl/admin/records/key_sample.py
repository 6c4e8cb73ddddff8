"""A bounded sample of committed records, and the count of their keys.

Theory of operation
-------------------
The offset ranges of the partitions are divided into parts of about equal length, so a busy partition gets more parts.
A *slice* is a run of records from one part. Where the partitions are more than the slices, one slice also stands for
other small partitions. Each record is weighted by the offsets that its slice stands for, over the offsets that the
slice covers, so neither short slices nor uneven parts distort a share. Ranges that fit the limits are read whole.

Slices are read in turns, one from each partition at a time, in an order that spreads them evenly. Each gets an equal
share of the bytes that are left. Brokers send whole batches, so large batches can use up the bytes before the last
slice, and the last request can exceed the limit by a batch from each leader.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from heapq import nlargest
from itertools import pairwise
from random import Random
from typing import Final, NamedTuple

from logctl.admin.records.sample import SampledRecords, Span, glance, record_size
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.records import Record

_GOLDEN_RATIO: Final = 0.6180339887
"""The fractions of its multiples are evenly spread, however many of them are taken."""


class SampleLimits(NamedTuple):
    """`max_bytes` applies both to the fetched batches and to the uncompressed records."""

    records: int = 10_000
    max_bytes: int = 32 << 20
    slices: int = 40


class PlannedSlice(NamedTuple):
    """The records to read, and the number of offsets that they stand for."""

    place: TopicPartition
    span: Span
    stands_for: float


class Slice(NamedTuple):
    """Consecutive records of a partition, each of which stands for `weight` records."""

    place: TopicPartition
    records: Sequence[Record]
    weight: float


class RecordSample(NamedTuple):
    """`is_whole`: the sample has every committed record of the ranges. `failures`: why partitions were not read."""

    slices: list[Slice]
    fetched_bytes: int
    is_whole: bool
    failures: dict[TopicPartition, LogctlError]


class KeyCount(NamedTuple):
    """A key with its estimated `share` of all records, and the number of sampled `records` and `slices` that have it.
    `example`: one of these records, from the first of the `places`, which has most of them."""

    example: Record
    places: list[TopicPartition]
    share: float
    records: int
    slices: int


def plan_slices(ranges: Mapping[TopicPartition, range], limits: SampleLimits) -> list[PlannedSlice]:
    """Return the slices for these offset ranges, in the order in which to read them."""
    total, slices = sum(map(len, ranges.values())), min(limits.slices, limits.records)
    step, fits, chance = total / slices, total <= limits.records, Random(0)
    planned, passed = [], 0
    for place, offsets in sorted(ranges.items(), key=lambda entry: (-len(entry[1]), entry[0])):
        if not offsets:
            break
        due = round((passed + len(offsets)) / step) - round(passed / step)
        passed += len(offsets)
        parts = min(len(offsets), max(due, fits))
        bounds = [offsets.start + len(offsets) * part // parts for part in range(parts + 1)] if parts else []
        for first, end in pairwise(bounds):
            limit = end - first if fits else min(end - first, limits.records // slices)
            start = chance.randint(first, end - limit)  # a fixed distance could coincide with a cycle of the keys
            stands_for = end - first if fits or len(offsets) >= step else step
            planned.append(PlannedSlice(place, Span(start, end, limit), stands_for))
    return [planned[index] for index in sorted(range(len(planned)), key=lambda index: index * _GOLDEN_RATIO % 1)]


def sample_records(
    cluster: Cluster, ranges: Mapping[TopicPartition, range], limits: SampleLimits, deadline: Deadline
) -> RecordSample:
    """Sample the records in these offset ranges. The topics must be in the cluster's metadata."""
    left = planned = plan_slices(ranges, limits)
    read: list[tuple[PlannedSlice, SampledRecords]] = []
    failures: dict[TopicPartition, LogctlError] = {}
    fetched = held = 0
    while left and (room := limits.max_bytes - max(fetched, held)) > 0:
        turn: dict[TopicPartition, PlannedSlice] = {}
        later = [one for one in left if turn.setdefault(one.place, one) is not one]
        spans = {place: one.span._replace(max_bytes=max(1, room // len(left))) for place, one in turn.items()}
        seen = glance(cluster, spans, deadline, max_bytes=room)
        failures |= seen.failures
        read += [(turn[place], found) for place, found in seen.found.items() if found.reached > spans[place].offset]
        fetched += sum(found.fetched_bytes for found in seen.found.values())
        held += sum(record_size(record) for found in seen.found.values() for record in found.records)
        left = [one for one in later if one.place not in failures]
    is_whole = sum(_covered(one.span, found) for one, found in read) == sum(map(len, ranges.values()))
    return RecordSample(_weighted(planned, read), fetched, is_whole, failures)


def _weighted(planned: Sequence[PlannedSlice], read: Sequence[tuple[PlannedSlice, SampledRecords]]) -> list[Slice]:
    """Return the slices that were read. They also stand for those slices of their partition that were not."""
    wanted, got = Counter(one.place for one in planned), Counter(one.place for one, _ in read)
    return [
        Slice(one.place, found.records, one.stands_for / _covered(one.span, found) * wanted[one.place] / got[one.place])
        for one, found in read
    ]


def _covered(span: Span, found: SampledRecords) -> int:
    """Return the number of offsets whose committed records are all among those found."""
    return max(1, (found.records[-1].offset + 1 if found.is_cut else min(found.reached, span.end)) - span.offset)


def hottest_keys(slices: Sequence[Slice], most: int) -> list[KeyCount]:
    """Return the keys with the largest shares, of those that occur more than once. Records without a key count only
    towards the total."""
    counts = Counter(record.key for one in slices for record in one.records)
    weights = defaultdict[bytes, float](float)
    for one in slices:
        for record in one.records:
            if record.key is not None and counts[record.key] > 1:
                weights[record.key] += one.weight
    total = total_weight(slices)
    return [_count(slices, key, weights[key] / total) for key in nlargest(most, weights, key=weights.__getitem__)]


def _count(slices: Sequence[Slice], key: bytes, share: float) -> KeyCount:
    having = [(one.place, own) for one in slices if (own := [record for record in one.records if record.key == key])]
    by_place = Counter(place for place, own in having for _ in own)
    places = [place for place, _ in by_place.most_common()]
    example = next(own[0] for place, own in having if place == places[0])
    return KeyCount(example, places, share, by_place.total(), len(having))


def total_weight(slices: Iterable[Slice]) -> float:
    """Return the number of records that the slices stand for."""
    return sum(one.weight * len(one.records) for one in slices)
