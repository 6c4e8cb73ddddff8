"""DescribeMetadataLog (20013), version 0: a piece of this node's metadata log or of its oldest snapshot, for the
history of changes.

An API of logctl; Apache Kafka has no such request. The batches are committed, and have no password, key or setting of a
plugin. An offset that the log lacks gets OFFSET_OUT_OF_RANGE, and a snapshot that is not the oldest SNAPSHOT_NOT_FOUND.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.request import Request
from logctl.security.metadata_secrets import batch_without_secrets
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_metadata_log import DescribeMetadataLogRequest, DescribeMetadataLogResponse
from logctl.wire.records import HEADER_BYTES, iter_batches, read_header

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.broker.metadata.snapshots import OffsetAndEpoch

API_KEY = 20013
VERSIONS = (0, 0)

_PIECE_BYTES: Final = 256 << 10


def handle(broker: Broker, request: Request[DescribeMetadataLogRequest], now_ms: int) -> DescribeMetadataLogResponse:
    metadata, body = broker.metadata, request.body
    snapshot = metadata.snapshots.oldest()
    start = snapshot.end_offset if snapshot else metadata.log.start_offset
    response = DescribeMetadataLogResponse(start_offset=start, end_offset=metadata.applied_offset)
    piece = b""
    if body.snapshot_position >= 0:
        if snapshot is None or body.offset != start:
            raise WireError(errors.SNAPSHOT_NOT_FOUND)
        piece, response.next_position = _snapshot_piece(metadata, snapshot, body.snapshot_position)
    elif body.offset >= 0:
        found = metadata.log.read(body.offset, _PIECE_BYTES, metadata.applied_offset)
        piece = found.file.pread(found.length, found.position) if found.file else b""
    response.batches = b"".join(map(batch_without_secrets, iter_batches(piece)))
    return response


def _snapshot_piece(metadata: MetadataLog, snapshot: OffsetAndEpoch, position: int) -> tuple[bytes, int]:
    """Return the batches from this position on, at least one, and the position after them or -1 at the end."""
    head = metadata.read_snapshot(snapshot, position, HEADER_BYTES)
    if head is None or len(head.data) < HEADER_BYTES:
        raise WireError(errors.POSITION_OUT_OF_RANGE)
    length = max(_PIECE_BYTES, min(read_header(head.data).length, head.size))
    piece = metadata.read_snapshot(snapshot, position, length) or head
    end = position + sum(map(len, iter_batches(piece.data)))
    if end == position:
        raise WireError(errors.POSITION_OUT_OF_RANGE)
    return piece.data, end if end < piece.size else -1
