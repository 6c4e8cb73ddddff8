"""Reading a remote segment in *blocks*: runs of whole, checked batches of about 2 MiB.

The segment's offset index gives the positions at which blocks begin, so several can be read at once. The index may have
no checksum, and is a hint: each block that is read corrects the offsets of its two boundaries. A block ends early
where the index is too sparse, or before a damaged batch; the rest becomes a block of its own.

The functions run in jobs; a `SegmentLayout` belongs to the broker's thread once it is read.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from itertools import pairwise
from struct import Struct
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.partitions.file_range import FileRange
from logctl.engine.log.index import OFFSET_ENTRY, TIME_ENTRY
from logctl.engine.log.scan import Scanner
from logctl.engine.log.segments import Stamp, find_in_batch
from logctl.engine.log.transaction_index import LoadedIndex
from logctl.tier import objects
from logctl.tier.objects import IndexKind
from logctl.wire import records

if TYPE_CHECKING:
    from logctl.engine.broker.jobs import Rest
    from logctl.tier.segment import RemoteSegment
    from logctl.tier.store import ObjectDamaged, ObjectStore

BLOCK_BYTES: Final = 2 << 20
_PREFIX: Final = Struct(">qi")
"""The base offset and the length of a batch."""


class MemoryFile:
    """Bytes that are sent to a socket as a range of a file is."""

    __slots__ = ("view",)

    def __init__(self, data: bytes | memoryview) -> None:
        self.view = memoryview(data)

    def send_to(self, sock: Any, position: int, length: int) -> int:
        sent: int = sock.send(self.view[position : position + length])
        return sent

    def pread_into(self, buffer: bytearray | memoryview, position: int) -> int:
        part = self.view[position : position + len(buffer)]
        buffer[: len(part)] = part
        return len(part)


class Block:
    """At least one batch. `positions` are relative to the block, and have one more entry: its end."""

    __slots__ = ("_file", "first_offset", "last_offsets", "position", "positions")

    def __init__(self, file: MemoryFile, position: int, positions: array[int], last_offsets: array[int]) -> None:
        self._file = file
        self.position = position
        self.positions = positions
        self.last_offsets = last_offsets
        self.first_offset: int = _PREFIX.unpack_from(file.view)[0]

    @property
    def end_offset(self) -> int:
        return self.last_offsets[-1] + 1

    @property
    def end_position(self) -> int:
        return self.position + self.positions[-1]

    def has_gap_behind_first(self, segment_end_offset: int) -> bool:
        view, second = self._file.view, self.positions[1]
        following = _PREFIX.unpack_from(view, second)[0] if len(view) - second >= _PREFIX.size else segment_end_offset
        return bool(following != self.last_offsets[0] + 1)

    @property
    def memory_bytes(self) -> int:
        return len(self._file.view) + 16 * len(self.positions)

    def read(self, offset: int, max_bytes: int, up_to: int, minimum_one_batch: bool) -> tuple[FileRange | None, int]:
        """Whole batches from the one with this offset, and the offset behind them. Without any, that offset is `up_to`
        if the block has no batch in the range, and `offset` if the first is too large."""
        first, limit = bisect_left(self.last_offsets, offset), bisect_left(self.last_offsets, up_to)
        if first >= limit:
            return None, up_to
        start = self.positions[first]
        end = min(max(bisect_right(self.positions, start + max_bytes) - 1, first + minimum_one_batch), limit)
        if end == first:
            return None, offset
        return FileRange(self._file, start, self.positions[end] - start), self.last_offsets[end - 1] + 1

    def batches(self) -> Iterator[memoryview]:
        return (self._file.view[start:end] for start, end in pairwise(self.positions))


class SegmentLayout:
    """Where the blocks of a segment begin, and its aborted transactions. Records below `offsets[n]` are in blocks
    before block n."""

    __slots__ = ("_exact", "aborted", "memory_bytes", "offsets", "positions", "segment")

    def __init__(self, segment: RemoteSegment, offset_index: bytes, transaction_index: bytes) -> None:
        self.segment = segment
        self.positions, self.offsets = [0], [segment.start_offset]
        self._exact = {0}
        """The positions whose offsets are those of batches that were read."""
        entries = range(0, len(offset_index) - OFFSET_ENTRY.size + 1, OFFSET_ENTRY.size)
        for target in range(BLOCK_BYTES, segment.size_bytes, BLOCK_BYTES):
            at = bisect_right(entries, target, key=lambda at: OFFSET_ENTRY.unpack_from(offset_index, at)[1])
            relative, position = OFFSET_ENTRY.unpack_from(offset_index, entries[at - 1]) if at else (0, 0)
            offset = segment.start_offset + relative
            if self.positions[-1] < position <= target and self.offsets[-1] < offset < segment.end_offset:
                self.positions.append(position)
                self.offsets.append(offset)
        self.aborted = LoadedIndex(transaction_index)
        self.memory_bytes = 1024 + 100 * len(self.positions) + len(transaction_index)

    def block_of(self, offset: int) -> int:
        return max(bisect_right(self.offsets, offset) - 1, 0)

    def range_of(self, number: int) -> tuple[int, int]:
        following = self.positions[number + 1 : number + 2] or [self.segment.size_bytes]
        return self.positions[number], following[0]

    def lowest_offset(self, number: int) -> int:
        """The block certainly has no record below this offset."""
        return self.offsets[number] if self.positions[number] in self._exact else self.segment.start_offset

    def correct(self, number: int, block: Block) -> bool:
        """Take the boundaries of a block that was read; False, with no change, if it contradicts the block before.

        A first batch that lies below both its index entry and the next batch may have a damaged base offset. Its
        records are then looked for in the block before, whose end decides.
        """
        if block.first_offset < self.lowest_offset(number):
            return False
        if block.position not in self._exact:
            if block.last_offsets[0] < self.offsets[number] and block.has_gap_behind_first(self.segment.end_offset):
                self.offsets[number] = (self.offsets[number + 1 : number + 2] or [self.segment.end_offset])[0]
                return True
            self.offsets[number] = block.first_offset
            self._exact.add(block.position)
        if block.end_position < self.range_of(number)[1]:
            self.positions.insert(number + 1, block.end_position)
            self.offsets.insert(number + 1, 0)
        if block.end_position < self.segment.size_bytes:
            self.offsets[number + 1] = block.end_offset
            self._exact.add(block.end_position)
        return True


def read_layout(store: ObjectStore, segment: RemoteSegment, rest: Rest) -> SegmentLayout:
    """Raises StoreFault."""
    return _layout(store, objects.manifest_of(store, segment))


def _layout(store: ObjectStore, manifest: objects.Manifest) -> SegmentLayout:
    segment = manifest.segment
    has_blocks = segment.size_bytes > BLOCK_BYTES
    offset_index = objects.read_index(store, manifest, IndexKind.OFFSET, is_hint=True) if has_blocks else b""
    layout = SegmentLayout(segment, offset_index, objects.read_index(store, manifest, IndexKind.TRANSACTION))
    if not layout.aborted.fits(segment.start_offset, segment.end_offset):
        raise objects.damaged(store, objects.key_of(segment, objects.INDEXES), "its transaction index is invalid")
    return layout


def read_block(
    store: ObjectStore, segment: RemoteSegment, start: int, end: int, lowest_offset: int, rest: Rest
) -> Block:
    """The batches between two positions, or the first of them. Raises StoreFault."""
    file = _read_batches(store, segment, start, min(end, start + 2 * BLOCK_BYTES), rest)
    first_end = start + _PREFIX.size + _PREFIX.unpack_from(file.view)[1] if len(file.view) >= _PREFIX.size else 0
    if start + len(file.view) - _PREFIX.size < first_end <= segment.size_bytes and end > start + 2 * BLOCK_BYTES:
        file = _read_batches(store, segment, start, min(end, first_end), rest)
    is_last = start + len(file.view) == segment.size_bytes and end == segment.size_bytes
    limit = len(file.view) - (0 if is_last else _PREFIX.size)
    scanner = Scanner(file, 0, min(limit, end - start), next_offset=lowest_offset)
    positions, last_offsets = array("q"), array("q")
    for batches in scanner.resting_in(file.view, rest):
        positions.extend([position for position, _ in batches])
        last_offsets.extend([header[0] + header[6] for _, header in batches])
    positions.append(scanner.position)
    if last_offsets and _has_false_offsets(segment, file, positions, last_offsets):
        del positions[-1], last_offsets[-1]
    if not last_offsets:
        raise damaged_at(store, segment, start, scanner.damage or "a record batch has invalid offsets")
    return Block(file, start, positions, last_offsets)


def _read_batches(store: ObjectStore, segment: RemoteSegment, start: int, end: int, rest: Rest) -> MemoryFile:
    """With the prefix of the batch that follows."""
    length = min(end + _PREFIX.size, segment.size_bytes) - start
    rest(length)
    return MemoryFile(objects.read_range(store, objects.key_of(segment, objects.LOG), start, length))


def _has_false_offsets(
    segment: RemoteSegment, file: MemoryFile, positions: array[int], last_offsets: array[int]
) -> bool:
    """Of the last batch. No checksum covers its base offset; one that is too high would make consumers skip records."""
    following = segment.end_offset
    if len(file.view) - positions[-1] >= _PREFIX.size:
        following = min(following, _PREFIX.unpack_from(file.view, positions[-1])[0])
    expected = last_offsets[-2] + 1 if len(last_offsets) > 1 else segment.start_offset
    return last_offsets[-1] >= following and _PREFIX.unpack_from(file.view, positions[-2])[0] != expected


def damaged_at(store: ObjectStore, segment: RemoteSegment, position: int, reason: str) -> ObjectDamaged:
    return objects.damaged(store, objects.key_of(segment, objects.LOG), f"{reason} at position {position}")


def find_timestamp(
    store: ObjectStore, segment: RemoteSegment, timestamp_ms: int, start_offset: int, rest: Rest
) -> Stamp | None:
    """The first record from `start_offset` on whose timestamp is not below this one. Raises StoreFault."""
    manifest = objects.manifest_of(store, segment)
    layout, times = _layout(store, manifest), objects.read_index(store, manifest, IndexKind.TIMESTAMP, is_hint=True)
    entries = range(0, len(times) - TIME_ENTRY.size + 1, TIME_ENTRY.size)
    at = bisect_left(entries, timestamp_ms, key=lambda at: TIME_ENTRY.unpack_from(times, at)[0])
    earlier_ms, relative = TIME_ENTRY.unpack_from(times, entries[at - 1]) if at else (-1, -1)
    offset = segment.start_offset + relative
    if start_offset <= offset < segment.end_offset:
        batches = _batches_from(store, layout, offset, rest)
        indexed = next(map(records.read_header, batches), None)
        if indexed is not None and indexed.max_timestamp == earlier_ms:  # or the index is damaged
            return _search(batches, timestamp_ms, start_offset)
    return _search(_batches_from(store, layout, start_offset, rest), timestamp_ms, start_offset)


def batch_at(store: ObjectStore, segment: RemoteSegment, offset: int, rest: Rest) -> memoryview | None:
    """The first batch with this offset or a later one. Raises StoreFault."""
    return next(_batches_from(store, read_layout(store, segment, rest), offset, rest), None)


def _search(batches: Iterator[memoryview], timestamp_ms: int, start_offset: int) -> Stamp | None:
    late = (batch for batch in batches if records.read_header(batch).max_timestamp >= timestamp_ms)
    return next(filter(None, (find_in_batch(batch, timestamp_ms, start_offset) for batch in late)), None)


def _batches_from(store: ObjectStore, layout: SegmentLayout, offset: int, rest: Rest) -> Iterator[memoryview]:
    segment = layout.segment
    while segment.size_bytes:
        number = layout.block_of(offset)
        block = read_block(store, segment, *layout.range_of(number), layout.lowest_offset(number), rest)
        if not layout.correct(number, block):
            raise damaged_at(store, segment, block.position, "a record batch has invalid offsets")
        if layout.block_of(offset) != number:
            continue
        for count, batch in enumerate(block.batches(), 1):
            if block.last_offsets[count - 1] >= offset:
                yield batch
            if not count % 128:
                rest(0)
        if block.end_position == segment.size_bytes:
            return
        offset = block.end_offset
