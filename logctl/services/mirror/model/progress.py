"""How far a partition has been copied, and why its copy has stopped."""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum
from typing import NamedTuple


class OffsetRun(NamedTuple):
    """Records with consecutive offsets on both clusters."""

    source_offset: int
    target_offset: int
    length: int


def offset_runs(source_runs: Iterable[tuple[int, int]], target_offset: int) -> list[OffsetRun]:
    """Return the runs of a batch that the target has appended at `target_offset`."""
    runs = []
    for source_offset, length in source_runs:
        runs.append(OffsetRun(source_offset, target_offset, length))
        target_offset += length
    return runs


class UnmatchedRecords(NamedTuple):
    """At most `records` records that only one cluster has, at its offsets from `first` and below `end`."""

    first: int = 0
    end: int = 0
    records: int = 0

    def joined(self, first: int, end: int, records: int) -> UnmatchedRecords:
        if first >= end:
            return self
        first = min(first, self.first) if self.records else first
        return UnmatchedRecords(first, max(end, self.end), self.records + max(1, records))


class CopyPosition(NamedTuple):
    """Every committed source record below `source_offset` is on the target, below `target_offset`.

    `source_epoch` is the leader epoch of the last batch read, and `timestamp_ms` the highest timestamp of the last
    batch copied; both are -1 before the first batch. `updated_ms` is the time of the commit. `skipped` counts the
    source offsets that an operator has given up with `mirror resume`. `caught_up_ms` is kept for compacted sources:
    the last time at which the source ended at or below `source_offset`, or else the start of the copy; it is -1
    before the first read. `source_checksum` is that of the source batch with the offset before `source_offset`, or -1.

    `source_only` are the records below `source_offset` that the target lacks after a `mirror resume`, and
    `target_only` the reverse. A mirror that starts at this position in the other direction exchanges the two.
    """

    source_topic_id: bytes
    target_topic_id: bytes
    source_offset: int
    target_offset: int
    source_epoch: int = -1
    timestamp_ms: int = -1
    updated_ms: int = -1
    skipped: int = 0
    caught_up_ms: int = -1
    source_checksum: int = -1
    source_only: UnmatchedRecords = UnmatchedRecords()
    target_only: UnmatchedRecords = UnmatchedRecords()

    def skipping_to(self, offset: int, epoch: int, count: int) -> CopyPosition:
        """Without `count` source offsets before `offset`."""
        lost = self.source_only.joined(self.source_offset, offset, count)
        return self._replace(source_offset=offset, source_epoch=epoch, skipped=self.skipped + count, source_only=lost)


class StopCause(Enum):
    RECORDS_EXPIRED = "records_expired"
    RECORDS_LEFT_OUT = "records_left_out"
    TOMBSTONES_EXPIRED = "tombstones_expired"
    SOURCE_RECREATED = "source_recreated"
    SOURCE_TRUNCATED = "source_truncated"
    SOURCE_DELETED = "source_deleted"
    SOURCE_DAMAGED = "source_damaged"
    RECORD_TOO_LARGE = "record_too_large"
    RECORD_REFUSED = "record_refused"
    FOREIGN_RECORDS = "foreign_records"
    TARGET_RECREATED = "target_recreated"
    TARGET_TRUNCATED = "target_truncated"
    TARGET_UNSUITABLE = "target_unsuitable"
    NOT_AUTHORIZED = "not_authorized"


class PartitionStop(NamedTuple):
    """`problem` says what happened, and `advice` how to go on. Both are stored, so they only name commands.

    `resumed` is the position from which copying continues if the operator accepts the loss with `mirror resume`. It is
    None if only removing the cause helps.
    """

    cause: StopCause
    problem: str
    advice: str
    resumed: CopyPosition | None = None

    @property
    def awaits_resume(self) -> bool:
        return self.resumed is not None or self.cause is StopCause.SOURCE_RECREATED

    def is_covered_by(self, accepted: PartitionStop | None) -> bool:
        """Return whether `accepted` is this stop. More foreign records behind the same position make no new stop,
        because the other producer writes on until the operator ends it, and keeping its records loses nothing."""
        if accepted is None or accepted.cause is not self.cause:
            return False
        if self.cause is StopCause.FOREIGN_RECORDS and self.resumed and accepted.resumed:
            earlier = accepted.resumed
            return earlier == self.resumed._replace(
                target_offset=earlier.target_offset, target_only=earlier.target_only
            )
        return accepted.resumed == self.resumed
