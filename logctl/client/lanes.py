"""The producer's queues: the batches of each partition, and the requests that carry them."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.link import Call
from logctl.wire.records import Headers, RecordFields

_RECORD_OVERHEAD_BYTES: Final = 24


class Batch:
    __slots__ = ("deadline", "doubtful", "lines", "records", "size_bytes")

    def __init__(self, records: list[RecordFields], lines: list[int], size_bytes: int, deadline: Deadline) -> None:
        self.records = records
        self.lines = lines
        self.size_bytes = size_bytes
        self.deadline = deadline
        self.doubtful = False


class Lane:
    """One partition's queue. `identity` is the (producer id, epoch) its sequence counts for."""

    __slots__ = ("flying", "identity", "lines", "number", "open_bytes", "records", "sealed", "sequence")

    def __init__(self, number: int, identity: tuple[int, int]) -> None:
        self.number = number
        self.identity = identity
        self.sequence = 0
        self.records: list[RecordFields] = []
        self.lines: list[int] = []
        self.open_bytes = 0
        self.sealed: deque[Batch] = deque()
        self.flying = False

    def restart(self, identity: tuple[int, int]) -> None:
        """Drop the queued records. The sequence starts again with another producer id or epoch."""
        if identity != self.identity:
            self.identity, self.sequence = identity, 0
        self.records, self.lines, self.open_bytes = [], [], 0
        self.sealed.clear()
        self.flying = False


class Flight(NamedTuple):
    call: Call
    loads: list[tuple[Lane, Batch]]


def record_bytes(record: RecordFields) -> int:
    key, value, headers, _ = record
    size = _RECORD_OVERHEAD_BYTES + len(key or b"") + len(value or b"")
    if headers:
        size += sum(len(name) + len(text or b"") + 6 for name, text in headers)
    return size


RunRow = tuple[int, bytes | None, bytes | None, int | None]
"""Line number, key, value, and the key's hash if that selects the partition."""


def fill_open_batches(
    lanes: list[Lane], rows: Iterator[RunRow], shared: tuple[Headers, int], batch_bytes: int, place: Callable[[], int]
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
