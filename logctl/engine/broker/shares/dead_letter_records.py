"""The records of a dead-letter topic: Apache Kafka's headers, and optionally the key and value of the source record."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.primitives import uuid_text
from logctl.wire.records import HEADER_BYTES, NewRecord, Record, header_section, iter_records, read_header

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.file_range import FileRange
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.shares.state.model import SharePartitionKey

BATCH_LETTERS: Final = 1000
BATCH_BYTES: Final = 1 << 20
_RECORD_OVERHEAD_BYTES: Final = 20
"""At most, beside key, value and headers."""


class DeadLetter(NamedTuple):
    """The offset of a source record, with the header values that differ between letters."""

    offset: int
    delivery_count: int
    message: str
    is_rejected: bool


class _ContentPending(Exception):
    """The source record cannot be read now, but may be readable later."""


class DeadLetterBuilder:
    """Makes the records for one share partition. The last `build` has dealt with `taken` letters, and has left out
    those at the offsets `keyless`. `without_content` counts its copies that were wanted and not made: the source record
    is compacted, trimmed or unreadable, or too large for the dead-letter topic."""

    def __init__(self, broker: Broker, key: SharePartitionKey) -> None:
        self._broker = broker
        self._key = key
        self.topic = broker.image.topic_names.get(key.topic_id) or uuid_text(key.topic_id)
        self._read_offsets = range(0)
        self._records: dict[int, Record] = {}
        """Those of `_read_offsets` that exist."""
        self._markers = range(0)
        self.taken = self.without_content = 0
        self.keyless: list[int] = []

    def build(
        self, letters: Iterable[DeadLetter], max_bytes: int, *, copies: bool, waits: bool, needs_keys: bool
    ) -> list[NewRecord]:
        """The records of as many of the first letters as fit a batch of `max_bytes`; markers and gaps get none. If it
        `waits`, the list ends before a letter whose content is pending, and may be empty."""
        records: list[NewRecord] = []
        size_bytes, wall_ms = HEADER_BYTES, self._broker.wall.at(self._broker.clock())
        self.taken, self.without_content, self.keyless = 0, 0, []
        for letter in islice(letters, BATCH_LETTERS):
            try:
                source = self._source(letter.offset)
            except _ContentPending:
                if waits and (copies or not letter.is_rejected):
                    break
                source = None
            if source is None and self._is_no_record(letter):
                self.taken += 1
                continue
            headers, source = self._headers(letter), source if copies else None
            record_bytes = _RECORD_OVERHEAD_BYTES + len(header_section(headers))
            content_bytes = len(source.key or b"") + len(source.value or b"") if source else 0
            if HEADER_BYTES + record_bytes + content_bytes > max_bytes:
                source, content_bytes = None, 0
            key, value = (source.key, source.value) if source else (None, None)
            if needs_keys and key is None:
                self.keyless.append(letter.offset)
            else:
                size_bytes += record_bytes + content_bytes
                if records and size_bytes > min(max_bytes, BATCH_BYTES):
                    break
                records.append(NewRecord(key, value, headers, wall_ms))
                self.without_content += copies and source is None
            self.taken += 1
        return records

    def _is_no_record(self, letter: DeadLetter) -> bool:
        """Whether an offset without a source record is a marker or a gap. A member has seen what it rejects, so
        compaction has removed such a record since."""
        return letter.offset in self._markers or (letter.offset in self._read_offsets and not letter.is_rejected)

    def _headers(self, letter: DeadLetter) -> tuple[tuple[str, bytes], ...]:
        values = {
            "topic": self.topic,
            "partition": self._key.partition,
            "offset": letter.offset,
            "group": self._key.group_id,
            "delivery.count": letter.delivery_count,
            "message": letter.message,
        }
        return tuple((f"__dlq.errors.{name}", str(value).encode()) for name, value in values.items())

    def _source(self, offset: int) -> Record | None:
        if offset not in self._read_offsets:
            self._read_offsets, self._records = range(0), {}
            try:
                self._read_batch(offset)
            except DiskFault:
                raise _ContentPending from None
            except WireError as error:
                if error.code == errors.KAFKA_STORAGE_ERROR:
                    raise _ContentPending from None
        return self._records.get(offset)

    def _read_batch(self, offset: int) -> None:
        """Read the batch with that offset, or the next batch. Raises DiskFault, WireError, _ContentPending."""
        replica = self._broker.replicas.get(self.topic, self._key.partition)
        if replica is None or replica.topic_id != self._key.topic_id or replica.fenced:
            return
        place = self._locate(replica, offset)
        if place is None:
            return
        batch = bytearray(place.length)
        place.file.pread_into(batch, place.position)
        header = read_header(batch)
        if header.is_control:
            self._markers = range(header.base_offset, header.last_offset + 1)
        else:
            self._records = {record.offset: record for record in iter_records(batch)}
        self._read_offsets = range(min(offset, header.base_offset), header.last_offset + 1)

    def _locate(self, replica: Replica, offset: int) -> FileRange | None:
        tier = self._broker.tier
        if tier is None or not replica.log.start_offset <= offset < replica.log.local_start_offset:
            return replica.read(offset, 1, replica.log.written_end, minimum_one_batch=True)
        from logctl.engine.broker.tiering.remote_reader import FetchRange

        wanted = FetchRange(offset, 1, replica.high_watermark, minimum_one_batch=True, is_committed=False)
        remote = tier.remote_reader.read(replica, wanted)
        if remote is None:
            raise _ContentPending
        return remote.records
