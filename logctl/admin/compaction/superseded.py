"""Reads the keys of a topic: what compaction would remove, and in which partitions it has left such records."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.compaction.replicas import AssignedReplica
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.wire.records import Record

_PARTITIONS: Final = 10
_OFFSETS: Final = 1000
"""A sample reads so many offsets of each span, in at most `_PARTITIONS` partitions."""
_WINDOWS: Final = 8
_TIMEOUT_S: Final = 5.0
_SEARCH_TIMEOUT_S: Final = 10.0
_REMEMBERED_KEYS: Final = 1_000_000
"""With `_SEARCH_TIMEOUT_S`, this bounds the search for repeated keys after a trigger on Apache Kafka."""


class KeySample(NamedTuple):
    """The number of sampled `records` with a key, how many of them a later record with the same key supersedes, and the
    number of sampled records without a key."""

    records: int
    superseded: int
    keyless: int


def sample_keys(
    cluster: Cluster, topic: str, partitions: Sequence[int], *, with_oldest: bool = False
) -> KeySample | None:
    """Read the newest records of the first few partitions, and with `with_oldest` some from all of their length, for a
    limited time. None if the records cannot be read."""
    deadline = Deadline(_TIMEOUT_S)
    try:
        held = ranges(cluster, [(topic, number) for number in partitions[:_PARTITIONS]], True, deadline)
        tails, rests = _split(held)
        sampled = [
            (place, key)
            for spans in (tails, *_spread(rests if with_oldest else {}))
            for place, keys, _ in _key_hashes(cluster, spans, deadline)
            for key in keys
        ]
    except LogctlError:
        return None
    keyed = [entry for entry in sampled if entry[1] is not None]
    return KeySample(len(keyed), len(keyed) - len(set(keyed)), len(sampled) - len(keyed))


def ending_with_repeats(cluster: Cluster, held: Mapping[TopicPartition, Range]) -> set[TopicPartition]:
    """Return the partitions whose last record has the key of one of the records before it. Only the newest records are
    read, for a limited time."""
    keys: dict[TopicPartition, list[int | None]] = {}
    repeating = set()
    with suppress(LogctlError):
        for place, more, is_last in _key_hashes(cluster, _split(held)[0], Deadline(_TIMEOUT_S)):
            (read := keys.setdefault(place, [])).extend(more)
            if is_last and read and read.count(read[-1]) > 1:
                repeating.add(place)
    return repeating


def _spread(held: Mapping[TopicPartition, Range]) -> list[dict[TopicPartition, Range]]:
    """Return rounds of short ranges at equal distances in each partition. A short partition is read whole."""
    rounds: list[dict[TopicPartition, Range]] = [{} for _ in range(_WINDOWS)]
    for place, (first, end) in held.items():
        if end - first <= _OFFSETS:
            rounds[0][place] = Range(first, end)
            continue
        for number, spans in enumerate(rounds):
            start = first + (end - first) * number // _WINDOWS
            spans[place] = Range(start, start + _OFFSETS // _WINDOWS)
    return [spans for spans in rounds if spans]


class KeySearch(NamedTuple):
    """`left`: the partitions with a record that compaction removes. `unchecked`: others that were not read in full."""

    left: set[TopicPartition]
    unchecked: set[TopicPartition]


def find_uncompacted(cluster: Cluster, held: Mapping[TopicPartition, Range], whole: Deadline) -> KeySearch:
    """Search these offsets for a repeated or missing key, in limited time and memory. The newest records are read
    first, because compaction reaches them last."""
    deadline = Deadline(_SEARCH_TIMEOUT_S, whole=whole)
    seen: set[int] = set()
    left: set[TopicPartition] = set()
    unchecked: set[TopicPartition] = set()
    for spans in _split(held):
        unread = {place: span for place, span in spans.items() if place not in left}
        with suppress(LogctlError):
            for place, keys, is_last in _key_hashes(cluster, dict(unread), deadline):
                distinct = {hash((place, key)) for key in keys if key is not None}
                if len(distinct) < len(keys) or not seen.isdisjoint(distinct):
                    left.add(place)
                elif len(seen) < _REMEMBERED_KEYS:
                    seen |= distinct
                else:
                    unchecked.add(place)
                if is_last:
                    unread.pop(place, None)
        unchecked.update(unread)
    return KeySearch(left, unchecked - left)


def find_uncompacted_followers(
    cluster: Cluster, held: Mapping[AssignedReplica, Range], whole: Deadline
) -> dict[AssignedReplica, bool]:
    """Search these offsets of followers as `find_uncompacted` does. Return True for a follower with a repeated or
    missing key, and False for another follower that was not read in full."""
    deadline, found = Deadline(2 * _SEARCH_TIMEOUT_S, whole=whole), {}
    for replica, span in held.items():
        try:
            if (repeats := _repeats_key(cluster, replica, span, deadline)) is not False:
                found[replica] = bool(repeats)
        except LogctlError:
            found[replica] = False
    return found


def _repeats_key(cluster: Cluster, replica: AssignedReplica, span: Range, deadline: Deadline) -> bool | None:
    """Return None if the time or the memory does not suffice."""
    from logctl.client.consuming.replica_reader import replica_batches

    if deadline.expired:
        return None
    seen: set[int] = set()
    deleted: set[int] = set()
    for _, records, _ in replica_batches(cluster, replica.broker, replica.place, span, deadline):
        for key in _hashes((record for record in records if span.first <= record.offset < span.end), deleted):
            if key is None or key in seen:
                return True
            seen.add(key)
        if deadline.expired or len(seen) > _REMEMBERED_KEYS:
            return None
    return False


def _split(held: Mapping[TopicPartition, Range]) -> tuple[dict[TopicPartition, Range], dict[TopicPartition, Range]]:
    """Return the last offsets of each partition, and the offsets before them, without empty ranges."""
    return (
        {place: Range(max(first, end - _OFFSETS), end) for place, (first, end) in held.items() if first < end},
        {place: Range(first, end - _OFFSETS) for place, (first, end) in held.items() if first < end - _OFFSETS},
    )


def _key_hashes(
    cluster: Cluster, spans: Mapping[TopicPartition, Range], deadline: Deadline
) -> Iterator[tuple[TopicPartition, list[int | None], bool]]:
    """Yield the hashed keys of committed records until the deadline, and whether they end their partition's range."""
    from logctl.client.consuming.span_reader import Portion, SpanReader, fetch_options

    def stop_at_deadline() -> None:
        if deadline.expired:
            raise TimeoutError

    reader = SpanReader(cluster, fetch_options(committed=True), _TIMEOUT_S)
    reader.on_turn = stop_at_deadline
    reader.add(spans)
    deleted: dict[TopicPartition, set[int]] = {place: set() for place in spans}
    with suppress(TimeoutError):
        for portion in (event for event in reader.events() if isinstance(event, Portion)):
            read = (record for records, _ in reader.records(portion) for record in records)
            is_last = portion.until >= spans[portion.partition].end
            yield portion.partition, list(_hashes(read, deleted[portion.partition])), is_last
            stop_at_deadline()


def _hashes(records: Iterable[Record], deleted: set[int]) -> Iterator[int | None]:
    """Yield the hash of each record's key. A repeated tombstone replaces no value, and is left out. `deleted` collects
    the hashes of the tombstones."""
    for record in records:
        if record.key is None:
            yield None
        elif record.value is not None:
            yield hash(record.key)
        elif hash(record.key) not in deleted:
            deleted.add(hash(record.key))
            yield hash(record.key)
