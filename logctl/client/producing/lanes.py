"""The producer's queues: the open batch of each partition, and the sealed batches."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.producing.batch_sender import EncodedBatch, Lane
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.records import Headers, RecordFields, build_batch

_RECORD_OVERHEAD_BYTES: Final = 24


class Batch:
    """Records that are encoded when they are sent. `size_bytes` is an estimate."""

    __slots__ = ("_compression", "_is_transactional", "count", "deadline", "lines", "records", "size_bytes")

    def __init__(
        self,
        records: list[RecordFields],
        lines: list[int],
        size_bytes: int,
        deadline: Deadline,
        encoding: tuple[str, bool],
    ) -> None:
        self.records = records
        self.lines = lines
        self.count = len(records)
        self.size_bytes = size_bytes
        self.deadline = deadline
        self._compression, self._is_transactional = encoding

    def stamp(self, producer_id: int, epoch: int, sequence: int) -> bytearray:
        return build_batch(
            self.records,
            compression=self._compression,
            producer_id=producer_id,
            producer_epoch=epoch,
            base_sequence=sequence if producer_id >= 0 else -1,
            transactional=self._is_transactional,
        )

    def part(self, indexes: Sequence[int]) -> Batch:
        """Returns a batch of some of the records, with the same deadline."""
        records, lines = [self.records[index] for index in indexes], [self.lines[index] for index in indexes]
        encoding = self._compression, self._is_transactional
        return Batch(records, lines, sum(map(record_bytes, records)), self.deadline, encoding)


class OpenLane(Lane[Batch]):
    """A lane with the records, and their line numbers, that are not sealed yet."""

    def __init__(self, partition: TopicPartition, identity: tuple[int, int]) -> None:
        super().__init__(partition, ZERO_UUID, identity)
        self.records: list[RecordFields] = []
        self.lines: list[int] = []
        self.open_bytes = 0


def record_bytes(record: RecordFields) -> int:
    key, value, headers, _ = record
    size = _RECORD_OVERHEAD_BYTES + len(key or b"") + len(value or b"")
    if headers:
        size += sum(len(name) + len(text or b"") + 6 for name, text in headers)
    return size


def encoded_batches(
    records: Sequence[RecordFields], full_bytes: int, *, transactional: bool = False
) -> Iterator[EncodedBatch]:
    """Yield the records as batches, each of which ends when it has reached this size."""
    start = size_bytes = 0
    for end, record in enumerate(records, 1):
        size_bytes += record_bytes(record)
        if size_bytes >= full_bytes or end == len(records):
            yield EncodedBatch(build_batch(records[start:end], transactional=transactional), end - start)
            start, size_bytes = end, 0


RunRow = tuple[int, bytes | None, bytes | None, int | None]
"""Line number, key, value, and the key's hash if that selects the partition."""


def fill_open_batches(
    lanes: list[OpenLane],
    rows: Iterator[RunRow],
    shared: tuple[Headers, int],
    batch_bytes: int,
    place: Callable[[], int],
) -> RunRow | None:
    """Add rows until one would make its batch full, and return that row. `shared`: the headers and the timestamp of all
    records. `place` gives the partition of a row without a hash."""
    headers, timestamp = shared
    count, shared_bytes = len(lanes), record_bytes((None, None, headers, timestamp))
    for line, key, value, hashed in rows:
        lane = lanes[place() if hashed is None else hashed % count]
        size = lane.open_bytes + shared_bytes + len(key or b"") + len(value or b"")
        if size >= batch_bytes:
            return line, key, value, hashed
        lane.open_bytes = size
        lane.records.append((key, value, headers, timestamp))
        lane.lines.append(line)
    return None


def position_text(unit: str, numbers: Sequence[int]) -> str:
    """The start of a message about the records with these numbers, such as 'input line 2: '; empty without a unit."""
    if not unit:
        return ""
    if numbers[0] == numbers[-1]:
        return f"{unit} {numbers[0]}: "
    return f"{len(numbers)} records of {unit}s {numbers[0]} to {numbers[-1]} failed: "
