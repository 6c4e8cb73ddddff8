"""The lookups of ListOffsets that need the remote log of a partition."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from logctl.engine.broker.tiering.blocks import find_timestamp
from logctl.engine.broker.tiering.faults import ReadPending
from logctl.engine.broker.tiering.remote_reader import as_wire_error
from logctl.engine.log.segments import Stamp

if TYPE_CHECKING:
    from logctl.common.errors import LogctlError
    from logctl.engine.broker.tiering.partition import TieredPartition
    from logctl.engine.broker.tiering.remote_log import RemotePiece


class OffsetLookup:
    """One partition of one request. Each method raises ReadPending until it has the answer, and is then called again;
    it raises WireError or DiskFault where there is none."""

    def __init__(self, partition: TieredPartition) -> None:
        self._partition = partition
        self._reader = partition.tier.remote_reader
        self._searched_end = 0
        self._is_searching = self._includes_trimmed = False
        self._found: Stamp | None = None
        self._error: LogctlError | None = None

    def tiered_end(self) -> int | None:
        """The first offset that is not in remote storage; None when no record of the log is there."""
        self._reader.require_loaded(self._partition)
        remote = self._partition.remote
        return remote.end_offset if remote.end_offset > remote.start_offset else None

    def largest_timestamp(self, up_to: int) -> Stamp | None:
        """The first record with the largest timestamp of the whole log. As with local segments, the trimmed records of
        the first segment count."""
        self._includes_trimmed = True
        self._reader.require_loaded(self._partition)
        local, remote_ms = self._partition.replica.log.max_timestamp(), self._partition.remote.largest_timestamp_ms()
        if remote_ms < 0 or (local is not None and local.timestamp > remote_ms):
            return local
        return self.first_at(remote_ms, up_to) or local

    def first_at(self, timestamp_ms: int, up_to: int) -> Stamp | None:
        """The first record of this time or later."""
        partition, log = self._partition, self._partition.replica.log
        self._reader.require_loaded(partition)
        if self._error is not None:
            raise as_wire_error(self._error)
        if self._found is not None and (self._includes_trimmed or self._found.offset >= log.start_offset):
            return self._found
        if not self._is_searching:
            start_offset = max(self._searched_end, log.start_offset)
            piece = partition.remote.first_reaching(timestamp_ms, start_offset, log.local_start_offset)
            if piece is None:
                return log.offset_for_timestamp(timestamp_ms, up_to)
            self._search(piece, timestamp_ms)
        raise ReadPending

    def _search(self, piece: RemotePiece, timestamp_ms: int) -> None:
        partition, tier = self._partition, self._partition.tier
        segment = self._reader.segment_of(partition, piece)
        if self._reader.is_busy:
            return

        def done(found: Stamp | None) -> None:
            self._is_searching = False
            self._found = found if found is not None and found.offset < piece.end_offset else None
            self._searched_end = piece.start_offset if self._found else piece.end_offset
            self._reader.note_success(partition)

        def failed(error: LogctlError) -> None:
            self._is_searching = False
            self._error = error if segment.end_offset > partition.remote.start_offset else None
            self._reader.note_failure(partition, segment, error)

        self._is_searching = True
        start_offset = segment.start_offset if self._includes_trimmed else piece.start_offset
        tier.reads.submit(partial(find_timestamp, tier.store, segment, timestamp_ms, start_offset), done, failed)
