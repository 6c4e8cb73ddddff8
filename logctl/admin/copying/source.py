"""The source of a copy: its cluster, its committed records, the filters, and the target of each record."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.session import Session, open_session
from logctl.admin.contexts.target import mirror_side
from logctl.admin.copying.arguments import CopyFilters, RecordCopy
from logctl.admin.copying.superseded import Superseded, superseded_letters
from logctl.admin.records.origins import origin_of
from logctl.admin.records.search.filters import Filters
from logctl.admin.records.search.terms import Unexamined
from logctl.client.consuming.consumer import partition_counts
from logctl.client.consuming.span_reader import Portion, SpanReader, fetch_options
from logctl.client.positions import TopicPartition, ranges
from logctl.client.producing.partitioner import key_hashes
from logctl.client.routing import Cluster
from logctl.common.advice import advising
from logctl.common.errors import Cancelled
from logctl.wire.records import BatchHeader, Record

if TYPE_CHECKING:
    from logctl.admin.records.search.selection import RecordSelection

_FETCHED_BYTES: Final = 8 << 20
"""From all brokers together."""
_PARTITION_BYTES: Final = 2 << 20


@contextmanager
def source_session(session: Session, cluster: str | None) -> Iterator[Session]:
    """Open the source's session. Within one cluster it shares the connections, but has its own metadata."""
    if cluster is None:
        own = Cluster(session.cluster.client)
        own.warn_operator, own.forbids_changes = session.cluster.warn_operator, session.cluster.forbids_changes
        yield session._replace(cluster=own)
        return
    target = mirror_side(cluster).overriding(session.target.override_rules)
    with open_session(target, session.timeout_s, session.front_end) as other:
        yield other.until(session.deadline)


def committed_reader(
    session: Session, topic: str, spans: Iterable[Sequence[int]], partition_bytes: int = _PARTITION_BYTES
) -> SpanReader:
    """Return a reader of these ranges (partition, first offset, end) that stops when the session is cancelled."""
    cluster = session.cluster
    partition_counts(cluster, [topic], session.deadline)
    max_bytes = _FETCHED_BYTES // max(1, len(cluster.brokers))
    options = fetch_options(committed=True)._replace(max_bytes=max_bytes, partition_bytes=partition_bytes)
    reader = SpanReader(cluster, options, session.timeout_s)
    reader.add({(topic, number): (first, end) for number, first, end in spans if first < end})
    reader.on_turn = lambda: refuse_cancelled(session)
    return reader


def refuse_cancelled(session: Session) -> None:
    if session.deadline.cancelled:
        raise Cancelled("the copy was cancelled")


def batch_records(reader: SpanReader) -> Iterator[tuple[int, list[Record]]]:
    """Yield the partition and the records of each batch."""
    return ((number, records) for number, records, _ in headed_records(reader))


def headed_records(reader: SpanReader) -> Iterator[tuple[int, list[Record], BatchHeader]]:
    """As `batch_records`, with each batch's header."""
    for event in reader.events():
        if isinstance(event, Portion):
            yield from ((event.partition[1], *batch) for batch in reader.records(event))


def later_letters(source: Session, topic: str, firsts: Mapping[int, int]) -> Superseded:
    """Compare the dead letters from these offsets to the present end of their partitions."""
    held = ranges(source.cluster, [(topic, number) for number in firsts], True, source.deadline)
    spans = [[number, max(firsts[number], first), end] for (_, number), (first, end) in held.items()]
    return superseded_letters(batch_records(committed_reader(source, topic, spans)))


def plain_filters(given: CopyFilters) -> Filters:
    """Return the filters without the search, which needs a session."""
    headers = tuple(given["headers"])
    return Filters(given["key"], given["key_regex"], given["grep"], headers, given["tombstones"], given["invert"])


def record_selection(source: Session, topic: str, given: CopyFilters, now_ms: int | None) -> RecordSelection | None:
    """Return the selection that `record consume` has for the same options; None without filters. Formats and schema
    files of the context are those of the user who runs the copy. Raises UsageError."""
    if not any(given.values()):
        return None
    from logctl.admin.records.reading import DecodingChoice, RecordReading
    from logctl.admin.records.search.selection import RecordSelection

    choice = DecodingChoice(**given["decoding"]) if "decoding" in given else DecodingChoice()
    with advising(source.target):
        reading = RecordReading(source.target, source.connection_settings, choice).connect(source, [topic])
        selection = RecordSelection(reading, plain_filters(given), given["search"], now_ms=now_ms)
    return selection if selection.keep else None


def selection_of(source: Session, copy: RecordCopy) -> RecordSelection | None:
    return record_selection(source, copy["source"], copy["filters"], copy.get("planned_ms"))


def examined(
    selection: RecordSelection | None, topic: str, records: Sequence[Record]
) -> tuple[list[int], list[tuple[int, str]]]:
    """Return the indexes of the matching records, and the offset and the reason of each record that cannot be examined.
    Raises the registry's errors."""
    if selection is None:
        return list(range(len(records))), []
    matching, doubts = [], []
    keep = selection.keep if selection.keep and selection.is_plain(topic) else partial(selection.selected, topic)
    for index, record in enumerate(records):
        try:
            if keep(record):
                matching.append(index)
        except Unexamined as error:
            doubts.append((record.offset, str(error)))
    return matching, doubts


def destinations(copy: RecordCopy, partition: int, records: Sequence[Record]) -> list[TopicPartition | None]:
    """Return where each record of a source partition goes; None for a dead letter whose origin is not in the plan."""
    counts = {name: target["partitions"] for name, target in copy["targets"].items()}
    keys = [record.key for record in records]
    if not copy["to_origin"]:
        return _key_destinations(copy, partition, keys)
    places: list[TopicPartition | None] = []
    origins = (origin_of(record, is_early_plan="restores" not in copy) for record in records)
    for origin, number in zip(origins, _hashes(copy, partition, keys), strict=True):
        if isinstance(origin, str) or origin.topic not in counts:
            places.append(None)
        elif copy["keeps_partitions"] and 0 <= origin.partition < counts[origin.topic]:
            places.append(origin)
        else:
            places.append((origin.topic, number % counts[origin.topic]))
    return places


def _key_destinations(copy: RecordCopy, partition: int, keys: Sequence[bytes | None]) -> list[TopicPartition | None]:
    """Return the same as `destinations` for a copy with a named target."""
    [(topic, target)] = copy["targets"].items()
    if copy["keeps_partitions"]:
        return [(topic, partition)] * len(keys)
    count = target["partitions"]
    return [(topic, number % count) for number in _hashes(copy, partition, keys)]


def _hashes(copy: RecordCopy, partition: int, keys: Sequence[bytes | None]) -> list[int]:
    """Return the hash of each key, and the source partition in place of a null key's hash."""
    hashes = key_hashes(keys, copy["partitioner"])
    return [partition if hashed is None else hashed for hashed in hashes]
