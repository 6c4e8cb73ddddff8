"""Reading a partition's log for a share group. Mostly only headers are read; records leave as a range of a file."""

from __future__ import annotations

from bisect import bisect_left
from operator import itemgetter
from struct import Struct
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.broker.partitions.aborted_transactions import aborted_transactions
from logctl.engine.broker.partitions.file_range import FileRange
from logctl.engine.broker.tiering.faults import ReadPending
from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.records import CONTROL, HEADER, HEADER_BYTES, LENGTH_PREFIX_BYTES, MAGIC, TRANSACTIONAL, iter_records

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.shares.leader.spans import OffsetRange

_HEADER_FIELDS: Final = Struct(">qi4xb4xhi30xi")
"""The base offset, length, magic, attributes, last offset delta and record count of a batch."""
_SMALL_BATCH_BYTES: Final = 4096
_CHUNK_BYTES: Final = 64 << 10
"""Behind a small batch up to so much is read at once; behind a larger batch, only the next header."""


class ReadLimits(NamedTuple):
    """`needs_one_batch`: the first batch is read even if it is larger than `max_bytes`."""

    max_bytes: int
    needs_one_batch: bool
    is_committed: bool


def readable_end(replica: Replica, is_committed: bool) -> int:
    """The offset up to which a group with this isolation level may read."""
    return replica.last_stable_offset if is_committed else replica.high_watermark


def read_log(broker: Broker, replica: Replica, offset: int, limits: ReadLimits) -> LogExcerpt | None:
    """The batches from the one that holds `offset`, or None if there are none.

    Raises ReadPending while remote storage is being read, WireError and DiskFault.
    """
    up_to = readable_end(replica, limits.is_committed)
    if offset >= up_to:
        return None
    if offset >= replica.log.local_start_offset:
        records = replica.read(offset, limits.max_bytes, up_to, limits.needs_one_batch)
        return LogExcerpt(broker, replica, records, (offset, up_to - 1), None) if records else None
    if broker.tier is None:
        raise WireError(errors.KAFKA_STORAGE_ERROR)
    from logctl.engine.broker.tiering.remote_reader import FetchRange

    wanted = FetchRange(offset, limits.max_bytes, up_to, limits.needs_one_batch, limits.is_committed)
    remote = broker.tier.remote_reader.read(replica, wanted)
    if remote is None:
        raise ReadPending
    aborted = [(entry.producer_id, entry.first_offset) for entry in remote.aborted]
    return LogExcerpt(broker, replica, remote.records, (offset, up_to - 1), aborted) if remote.records else None


class LogExcerpt:
    """Batches in a file, whose headers `scan` reads as far as they are needed. `batches` has their offsets."""

    def __init__(
        self,
        broker: Broker,
        replica: Replica,
        records: FileRange,
        offsets: OffsetRange,
        aborted: list[tuple[int, int]] | None,
    ) -> None:
        self.batches: list[OffsetRange] = []
        self.size_bytes = records.length
        self._broker = broker
        self._replica = replica
        self._records = records
        self._offsets = offsets
        self._aborted = aborted
        """The producer id and first offset of each aborted transaction; None: the local log has them."""
        self._positions = [records.position]
        """Where each batch begins, and where the last batch ends."""
        self._transactional: list[tuple[OffsetRange, int, bool]] = []
        """The offsets and producer id of each transactional batch, and whether the batch is a marker."""
        self._sparse: dict[int, int] = {}
        """By index, the number of data records of each batch that has fewer of them than offsets."""

    @property
    def is_at_end(self) -> bool:
        """Whether the batches are in the segment that is being written."""
        return self._offsets[0] >= self._replica.log.active.base

    def scan(self, offset: int) -> None:
        """Read, once, the headers up to the first batch that reaches `offset`, and stop before a damaged header.
        Raises WireError CORRUPT_MESSAGE if that is the first header."""
        batches, positions, read_into = self.batches, self._positions, self._records.file.pread_into
        position, (expected, highest) = self._records.position, self._offsets
        end, unpack = position + self.size_bytes, _HEADER_FIELDS.unpack_from
        chunk = header = bytearray(HEADER_BYTES)
        chunk_position, chunk_end, size = position, position, _SMALL_BATCH_BYTES
        while expected <= offset and position < end:
            if position + HEADER_BYTES > chunk_end:
                if size >= _SMALL_BATCH_BYTES:
                    chunk = header
                elif chunk is header:
                    chunk = bytearray(min(_CHUNK_BYTES, (offset - expected + 1) * size))
                chunk_position, chunk_end = position, position + read_into(chunk, position)
                if position + HEADER_BYTES > chunk_end:
                    break
            first, length, magic, flags, delta, count = unpack(chunk, position - chunk_position)
            size, last = length + LENGTH_PREFIX_BYTES, first + delta
            if magic != MAGIC or size < HEADER_BYTES or position + size > end or not expected <= last <= highest:
                break
            if first != expected and not self._fits(first, last, position + size):
                break
            if flags & TRANSACTIONAL:
                producer_id = HEADER.unpack_from(chunk, position - chunk_position)[9]
                self._transactional.append(((first, last), producer_id, bool(flags & CONTROL)))
            if flags & CONTROL or count <= delta:
                self._sparse[len(batches)] = 0 if flags & CONTROL else count
            position, expected = position + size, last + 1
            batches.append((first, last))
            positions.append(position)
        if not batches:
            self._broker.scrubber.request(self._replica)
            raise WireError(errors.CORRUPT_MESSAGE)

    def _fits(self, first: int, last: int, end_position: int) -> bool:
        """Whether a batch that begins at an unexpected offset lies between its neighbours. No checksum covers the base
        offset, and a damaged one would make the group pass over records."""
        if first > last or (self.batches and first <= self.batches[-1][1]):
            return False
        following = bytearray(HEADER_BYTES)
        is_last = self._records.file.pread_into(following, end_position) < HEADER_BYTES
        return is_last or HEADER.unpack(following)[0] > last

    def aborted_batches(self) -> list[OffsetRange]:
        """The scanned batches of aborted transactions, without their markers. Raises ReadPending and DiskFault."""
        if not self._transactional:
            return []
        transactions = self._aborted
        if transactions is None:
            size_bytes, (offset, last) = self._positions[-1] - self._positions[0], self._offsets
            local = aborted_transactions(self._broker, self._replica, offset, last + 1, size_bytes)
            if local is None:
                raise ReadPending
            transactions = [(entry.producer_id, entry.first_offset) for entry in local]
        upcoming = sorted(transactions, key=lambda entry: -entry[1])
        producers, aborted = set(), []
        for offsets, producer_id, is_marker in self._transactional:
            while upcoming and upcoming[-1][1] <= offsets[1]:
                producers.add(upcoming.pop()[0])
            if is_marker:
                producers.discard(producer_id)
            elif producer_id in producers:
                aborted.append(offsets)
        return aborted

    def has_record(self, first: int, last: int) -> bool:
        """Whether the scanned batches have a data record at these offsets, and not only markers and gaps."""
        for index in range(bisect_left(self.batches, first, key=itemgetter(1)), len(self.batches)):
            batch_first, batch_last = self.batches[index]
            if batch_first > last:
                break
            if index not in self._sparse:
                return True
            is_covered = first <= batch_first and batch_last <= last
            if self._sparse[index] and (is_covered or self._batch_has_record(index, first, last)):
                return True
        return False

    def _batch_has_record(self, index: int, first: int, last: int) -> bool:
        """An unreadable batch may have one."""
        batch = bytearray(self._positions[index + 1] - self._positions[index])
        try:
            self._records.file.pread_into(batch, self._positions[index])
            return any(first <= record.offset <= last for record in iter_records(batch))
        except DiskFault, WireError:
            return True

    def records_of(self, first: int, last: int) -> FileRange:
        """The scanned batches that hold these offsets; at least one batch."""
        batches, begin, end = self.batches, 0, len(self.batches)
        while begin + 1 < end and batches[begin][1] < first:
            begin += 1
        while end - 1 > begin and batches[end - 1][0] > last:
            end -= 1
        return FileRange(self._records.file, self._positions[begin], self._positions[end] - self._positions[begin])
