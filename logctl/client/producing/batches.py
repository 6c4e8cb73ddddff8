"""A record batch that is ready for the target, except for its producer."""

from __future__ import annotations

from logctl.client.producing.batch_sender import EncodedBatch

SourceRun = tuple[int, int]
"""The first of several consecutive source offsets, and their number."""


class OutgoingBatch(EncodedBatch):
    """`data` has base offset 0 and consecutive offsets.

    `source_epoch` is the leader epoch of the last record on the source, and `source_checksum` the checksum of that
    record's batch there, or -1."""

    __slots__ = ("max_timestamp_ms", "source_checksum", "source_epoch", "source_runs")

    def __init__(
        self, data: bytearray, count: int, source_runs: list[SourceRun], max_timestamp_ms: int, source_epoch: int
    ) -> None:
        super().__init__(data, count)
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
