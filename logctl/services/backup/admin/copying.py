"""Copies committed batches from a cluster into data objects, unchanged and with their offsets."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from itertools import count
from typing import Final

from logctl.admin.changes.events import Progressed
from logctl.admin.contexts.session import Session
from logctl.client.consuming.fetch_session import FetchOptions
from logctl.client.consuming.span_reader import PartitionUnreadable, Portion, PositionMoved, SpanReader
from logctl.client.positions import TopicPartition
from logctl.client.routing import Metadata
from logctl.common.errors import Cancelled, OperationFailed
from logctl.services.backup.admin.source import BackupSource
from logctl.services.backup.model.points import Extent, SavedPartition
from logctl.services.backup.model.store import BackupStore, data_key
from logctl.wire.checksum import crc32c
from logctl.wire.errors import UNKNOWN_TOPIC_OR_PARTITION, WireError
from logctl.wire.records import check_batch, is_other_batch, read_header

_FETCH_BYTES: Final = 3584 << 10
"""A connection reuses its receive buffer for responses up to 4 MiB."""
_PROBE_BYTES: Final = 32 << 10
_BUFFERED_BYTES: Final = 12 << 20
_UPLOAD_THREADS: Final = 2

Spans = Mapping[TopicPartition, tuple[int, int]]
_DataObject = tuple[str, list[bytes]]


def keep_going(session: Session) -> None:
    """Renew the deadline after progress. Raises Cancelled."""
    if session.deadline.cancelled:
        raise Cancelled("cancelled")
    session.deadline.renew()


class _TopicDeleted(OperationFailed):
    """The topic was deleted while it was read."""


class _BackupReader(SpanReader):
    """Gives a deleted topic up at once, so that the other topics are still saved."""

    def _on_metadata(self, metadata: Metadata) -> None:
        unknown = {topic.name for topic in metadata.topics if topic.error_code == UNKNOWN_TOPIC_OR_PARTITION}
        for cursor in self._cursors.values():
            if cursor.partition[0] in unknown and not cursor.finished:
                self._give_up(cursor, _TopicDeleted(f"topic {cursor.partition[0]} was deleted"))


def _reader(session: Session, spans: Spans, partition_bytes: int) -> SpanReader:
    options = FetchOptions(_FETCH_BYTES, partition_bytes, 100, committed=True)
    reader = _BackupReader(session.cluster, options, session.timeout_s, skips_unreadable=True)
    reader.on_turn = lambda: keep_going(session)
    reader.add(spans)
    return reader


def replaced_logs(session: Session, saved: Mapping[TopicPartition, SavedPartition]) -> set[TopicPartition]:
    """Return the partitions whose last saved batch is now another batch, as after an unclean election."""
    spans = {place: (partition["end_offset"] - 1, partition["end_offset"]) for place, partition in saved.items()}
    return {
        event.partition
        for event in _reader(session, spans, _PROBE_BYTES).events()
        if isinstance(event, Portion) and event.walked
        if is_other_batch(event.walked[0][1], spans[event.partition][1], saved[event.partition]["last_crc"])
    }


def cleaned_logs(session: Session, saved: Mapping[TopicPartition, SavedPartition]) -> set[TopicPartition]:
    """Return the partitions whose log has fewer records than were saved of the same offsets."""
    spans = {
        place: (partition["extents"][0]["first_offset"], partition["end_offset"]) for place, partition in saved.items()
    }
    missing = {place: sum(extent["records"] for extent in partition["extents"]) for place, partition in saved.items()}
    for event in _reader(session, spans, _FETCH_BYTES).events():
        if isinstance(event, Portion):
            records = sum(read_header(batch).count for batch in event.batches)
            missing[event.partition] -= min(records, event.until - event.since)
    return {place for place, records in missing.items() if records > 0}


class RecordCopy:
    """Appends extents to the source's partitions. An object has records of one topic, so that a topic with a long
    retention does not keep the objects of other topics in the store."""

    def __init__(self, session: Session, store: BackupStore, source: BackupSource, point_id: str) -> None:
        self._session, self._store, self._source, self._point_id = session, store, source, point_id
        self._open: dict[str, _DataObject] = {}
        self._open_bytes: Counter[str] = Counter()
        self._numbers = count()
        self._done_offsets = 0
        self.added_bytes = 0

    def run(self, spans: Spans) -> Iterator[Progressed]:
        """Copy the spans. All objects are durable when the iterator ends."""
        total = sum(end - first for first, end in spans.values())
        for size_bytes in self._store.in_parallel(self._upload, self._objects(spans), _UPLOAD_THREADS):
            self.added_bytes += size_bytes
            yield Progressed("offset", self._done_offsets, total, is_local=True)

    def _upload(self, data: _DataObject) -> int:
        size_bytes = sum(map(len, data[1]))
        self._store.objects.put(*data, size_bytes)
        return size_bytes

    def _objects(self, spans: Spans) -> Iterator[_DataObject]:
        source = self._source
        for event in _reader(self._session, spans, _FETCH_BYTES).events():
            if isinstance(event, PositionMoved):
                sentence = f"records were deleted before they were saved: {event.sentence}"
                source.gaps.append((event.place, event.offset, sentence))
            elif isinstance(event, PartitionUnreadable):
                if event.place[0] not in source.topics:
                    continue
                if isinstance(event.error, _TopicDeleted):
                    source.give_up_deleted(event.place[0])
                else:
                    source.give_up(event.place[0], event.error.with_hint())
            elif not isinstance(event, Portion):
                self._session.front_end.warn(event.sentence)
            elif event.partition[0] in source.topics:
                self._add(event)
            while self._open_bytes.total() >= _BUFFERED_BYTES:
                [(topic, _)] = self._open_bytes.most_common(1)
                del self._open_bytes[topic]
                yield self._open.pop(topic)
        yield from self._open.values()

    def _add(self, portion: Portion) -> None:
        topic, number = portion.partition
        try:
            headers = [check_batch(batch) for batch in portion.batches]
        except WireError as error:
            self._source.give_up(topic, f"partition {number} is damaged at or after offset {portion.since}: {error}")
            return
        self._done_offsets += portion.until - portion.since
        partition = self._source.topics[topic]["partitions"][number]
        last = (header for _, header, _ in portion.walked[-2:] if header.last_offset + 1 == partition["end_offset"])
        # A batch that was converted from an old message format has no epoch, and no lasting checksum.
        partition["last_crc"] = next((header.crc for header in last if header.leader_epoch >= 0), -1)
        if not (records := sum(header.count for header in headers)):
            return
        if topic not in self._open:
            self._open[topic] = data_key(topic, self._point_id, next(self._numbers)), []
        (key, parts), data = self._open[topic], b"".join(portion.batches)
        times_ms = [header.base_timestamp if header.max_timestamp < 0 else header.max_timestamp for header in headers]
        if "newest_ms" in (saved := self._source.topics[topic]):
            saved["newest_ms"] = max(saved["newest_ms"], *times_ms)
        extent = Extent(
            object=key,
            position=self._open_bytes[topic],
            size_bytes=len(data),
            crc32c=crc32c(data),
            first_offset=portion.since,
            end_offset=portion.until,
            records=min(records, portion.until - portion.since),
            oldest_ms=min((time_ms for time_ms in times_ms if time_ms >= 0), default=-1),
            largest_batch_bytes=max(map(len, portion.batches)),
        )
        partition["extents"].append(extent)
        parts.append(data)
        self._open_bytes[topic] += len(data)
