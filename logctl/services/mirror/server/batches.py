"""A record batch that is ready for the target, except for its producer."""

from __future__ import annotations

import struct
from typing import Final

from logctl.services.mirror.model.progress import OffsetRun
from logctl.wire.checksum import crc32c
from logctl.wire.records import CRC_START

SourceRun = tuple[int, int]
"""The first of several consecutive source offsets, and their number."""

_PRODUCER: Final = struct.Struct(">qhi")
_PRODUCER_AT: Final = 43
_CRC: Final = struct.Struct(">I")


class OutgoingBatch:
    """`data` has base offset 0, consecutive offsets and the transactional bit. Its checksum is valid after `stamp`.

    `source_epoch` is the leader epoch of the last record on the source, and `source_checksum` the checksum of that
    record's batch there, or -1."""

    __slots__ = ("count", "data", "max_timestamp_ms", "source_checksum", "source_epoch", "source_runs")

    def __init__(
        self, data: bytearray, count: int, source_runs: list[SourceRun], max_timestamp_ms: int, source_epoch: int
    ) -> None:
        self.data = data
        self.count = count
        self.source_runs = source_runs
        self.max_timestamp_ms = max_timestamp_ms
        self.source_epoch = source_epoch
        self.source_checksum = -1

    @property
    def first_offset(self) -> int:
        """The source offset of the first record."""
        return self.source_runs[0][0]

    @property
    def next_offset(self) -> int:
        """The source offset behind the last record."""
        return sum(self.source_runs[-1])

    def stamp(self, producer_id: int, epoch: int, sequence: int) -> bytearray:
        """Write the producer and the checksum into `data`, and return `data`. May be repeated."""
        _PRODUCER.pack_into(self.data, _PRODUCER_AT, producer_id, epoch, sequence)
        _CRC.pack_into(self.data, CRC_START - _CRC.size, crc32c(memoryview(self.data)[CRC_START:]))
        return self.data

    def offset_runs(self, target_offset: int) -> list[OffsetRun]:
        """The runs of this batch, once the target has appended the batch at `target_offset`."""
        runs = []
        for source_offset, length in self.source_runs:
            runs.append(OffsetRun(source_offset, target_offset, length))
            target_offset += length
        return runs
