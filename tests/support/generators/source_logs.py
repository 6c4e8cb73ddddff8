"""Batches as compaction and brokers leave them in a mirror's source, and the records of the mirror's own batches."""

from __future__ import annotations

import struct
from collections.abc import Iterable, Sequence

from support.fakes.scripted import topic_id

from logctl.client.producing.batches import OutgoingBatch
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import CopyPosition
from logctl.wire import compression
from logctl.wire.checksum import crc32c
from logctl.wire.records import (
    CRC_START,
    DELETE_HORIZON,
    HEADER,
    LOG_APPEND_TIME,
    Record,
    _add_bytes,
    _zigzag,
    header_section,
    iter_records,
)

TOPIC = MirroredTopic("t", "t", topic_id("t"), topic_id("copy"), 1, 1 << 20)


def start_at(offset: int = 0, topic: MirroredTopic = TOPIC) -> CopyPosition:
    return CopyPosition(topic.source_id, topic.target_id, offset, 0)


def laid_out(
    records: Sequence[Record],
    span: range,
    *,
    codec: str = "none",
    append_time_ms: int | None = None,
    horizon_ms: int | None = None,
    leader_epoch: int = 0,
) -> bytearray:
    """A batch over the offsets of `span`, of which only `records` are left."""
    base_ms = horizon_ms or (records[0].timestamp if records else -1)
    max_ms = append_time_ms or max((record.timestamp for record in records), default=-1)
    bodies = []
    for record in records:
        parts = [b"\0", _zigzag(record.timestamp - base_ms), _zigzag(record.offset - span.start)]
        _add_bytes(parts, record.key)
        _add_bytes(parts, record.value)
        bodies.append(b"".join(parts) + header_section(record.headers))
    payload = compression.compress(codec, b"".join(_zigzag(len(body)) + body for body in bodies))
    flags = compression.IDS[codec] | (LOG_APPEND_TIME if append_time_ms else 0) | (DELETE_HORIZON if horizon_ms else 0)
    fields = (leader_epoch, 2, 0, flags, len(span) - 1, base_ms, max_ms, -1, -1, -1, len(records))
    return resealed(bytearray(HEADER.pack(span.start, HEADER.size - 12 + len(payload), *fields) + payload))


def resealed(batch: bytearray) -> bytearray:
    struct.pack_into(">I", batch, CRC_START - 4, crc32c(batch[CRC_START:]))
    return batch


def copied(batches: Iterable[OutgoingBatch]) -> list[Record]:
    """The records that the target would get, each with its source offset."""
    found = []
    for batch in batches:
        offsets = [first + step for first, length in batch.source_runs for step in range(length)]
        records = iter_records(batch.stamp(1, 0, 0))
        found += [record._replace(offset=offset) for record, offset in zip(records, offsets, strict=True)]
    return found
