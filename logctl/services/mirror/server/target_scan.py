"""Reads ranges of target partitions that should have no records, except markers and aborted batches."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.client.consuming.aborted import batches_read
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.records import read_header

if TYPE_CHECKING:
    from logctl.wire.messages.fetch import PartitionData

_RESPONSE_BYTES: Final = 4 << 20
_PARTITION_BYTES: Final = 1 << 20
_BYTES_PER_OFFSET: Final = 256
"""Enough for a marker, so that a range of markers does not fetch the large batches behind it."""
_PAUSE_S: Final = 0.02


class ScanRange(NamedTuple):
    """The offsets from `start` to before `end`. With `follows_copy`, the offset before `start` must end a committed
    batch, unless compaction has removed the batch. `producer_id`: of the mirror's copies, or -1 if it has none."""

    start: int
    end: int
    follows_copy: bool = False
    producer_id: int = -1


class ScanVerdict(Enum):
    CLEAN = "no foreign records"
    FOREIGN = "a foreign record"
    REPEATED = "a batch of the mirror that is out of sequence"
    OPEN = "a record of an open transaction"
    COPY_MISSING = "the last copied record is gone"
    DENIED = "the read is not allowed"
    UNFINISHED = "not read to the end"


class ScanResult(NamedTuple):
    """`offset`: the range is clean below this offset. `repeats_end`: behind the batches that are REPEATED."""

    verdict: ScanVerdict
    offset: int
    repeats_end: int


class _RangeScan:
    def __init__(self, wanted: ScanRange) -> None:
        self.offset, self.end, self.follows_copy, self.producer_id = wanted
        self.repeats_end = -1
        self.verdict = ScanVerdict.UNFINISHED
        self.is_behind_stable = False
        self.max_bytes = _PARTITION_BYTES if wanted.follows_copy else (self.end - self.offset) * _BYTES_PER_OFFSET

    @property
    def fetch_offset(self) -> int:
        return self.offset - self.follows_copy

    def take(self, answer: PartitionData) -> None:
        """Raises WireError."""
        before = self.fetch_offset
        for _, header, is_read in batches_read(answer, read_header):
            if header.last_offset < self.fetch_offset:
                continue
            is_own = header.producer_id == self.producer_id >= 0
            if self.verdict is ScanVerdict.REPEATED:
                if not is_own or header.base_offset >= self.end:
                    return
                self.repeats_end = header.last_offset + 1
                continue
            if self.follows_copy and header.base_offset < self.offset:
                may_be_own = is_own or header.is_transactional or self.producer_id < 0
                is_copy = is_read and may_be_own and header.last_offset == self.offset - 1
                if header.count and not is_copy:
                    self.verdict = ScanVerdict.COPY_MISSING
                    return
            elif header.base_offset < self.end and is_own and header.count:
                self.verdict, self.repeats_end = ScanVerdict.REPEATED, header.last_offset + 1
                self.offset = max(self.offset, header.base_offset)
                continue
            elif header.base_offset < self.end and is_read and header.count:
                is_open = self.is_behind_stable and header.is_transactional
                self.verdict = ScanVerdict.OPEN if is_open else ScanVerdict.FOREIGN
                self.offset = max(self.offset, header.base_offset)
                return
            self.offset, self.follows_copy = min(self.end, header.last_offset + 1), False
            if self.offset == self.end:
                self.verdict = ScanVerdict.CLEAN
                return
        self.max_bytes = _PARTITION_BYTES
        self.is_behind_stable = before == self.fetch_offset and answer.last_stable_offset <= before


def scan_ranges(
    cluster: Cluster, ranges: Mapping[TopicPartition, ScanRange], deadline: Deadline
) -> dict[TopicPartition, ScanResult]:
    """Leaders are taken from the cluster's last metadata. A partition whose leader fails is UNFINISHED.

    Committed records are read as far as the last stable offset, and all records from there on."""
    scans = {partition: _RangeScan(wanted) for partition, wanted in ranges.items()}
    active = dict(scans)
    while active and not deadline.expired:
        before = [(scan.fetch_offset, scan.is_behind_stable) for scan in scans.values()]
        going_on = _fetch(cluster, active, deadline)
        active = {place: active[place] for place in going_on if active[place].verdict is ScanVerdict.UNFINISHED}
        if active and before == [(scan.fetch_offset, scan.is_behind_stable) for scan in scans.values()]:
            deadline.pause(_PAUSE_S)
    return {partition: ScanResult(scan.verdict, scan.offset, scan.repeats_end) for partition, scan in scans.items()}


def _fetch(cluster: Cluster, scans: Mapping[TopicPartition, _RangeScan], deadline: Deadline) -> list[TopicPartition]:
    """One round of requests. Returns the partitions whose leaders answered without an error."""
    answers: dict[TopicPartition, Any] = {}
    for is_behind in (False, True):
        cursors = [
            FetchCursor(partition, scan.fetch_offset, max_bytes=min(_PARTITION_BYTES, scan.max_bytes))
            for partition, scan in scans.items()
            if scan.is_behind_stable == is_behind
        ]
        options = FetchOptions(_RESPONSE_BYTES, _PARTITION_BYTES, committed=not is_behind)
        answers |= fetch_once(cluster, cursors, options, deadline).answers
    return [partition for partition, answer in answers.items() if _take(scans[partition], answer)]


def _take(scan: _RangeScan, answer: PartitionData) -> bool:
    if answer.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
        scan.verdict = ScanVerdict.DENIED
    if answer.error_code:
        return False
    try:
        scan.take(answer)
    except WireError:
        return False
    return True
