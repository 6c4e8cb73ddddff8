"""Walking over the batches of a segment file, header by header, with few large reads."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from itertools import chain
from typing import Final, Protocol

from logctl.engine.log.disk import File
from logctl.wire.checksum import crc32c
from logctl.wire.records import CRC_START, HEADER, HEADER_BYTES, LENGTH_PREFIX_BYTES, MAGIC

Header = tuple[int, int, int, int, int, int, int, int, int, int, int, int, int]
"""The fields of records.BatchHeader as they are on disk: the second one does not count the first 12 bytes."""

MAX_RELATIVE_OFFSET: Final = (1 << 31) - 1
CHUNK_BYTES: Final = 1 << 20
_SKIPPING_CHUNK_BYTES: Final = 64 << 10
_BETWEEN_RESTS: Final = 128
"""Batches: about 0.2 ms, for which the thread that serves requests may have to wait for the interpreter."""
_ALL: Final = 1 << 62
_MAGIC_AT: Final = 16
_MAGIC_IN_HEADER: Final = re.compile(rb"\x02(?=.{4}\x00.{39})", re.DOTALL)
"""The magic byte, before the checksum, the unused byte of the attributes and the rest of a header."""
_CHECKED_HEADERS: Final = 100


def segment_offsets(base: int, following: int | None = None) -> range:
    """The offsets that the segment from `base` on can hold; `following` is the next segment's base offset."""
    end = base + MAX_RELATIVE_OFFSET + 1
    return range(base, end if following is None else min(end, following))


class Scannable(Protocol):
    def pread_into(self, buffer: bytearray | memoryview, position: int) -> int: ...


class Scanner:
    """Iterate over (position, header) of the whole batches between `position` and `end`.

    With `check` every checksum is computed; without it the bytes behind the headers are skipped where that saves
    reading. At the end `position` is where the last good batch ends, `next_offset` the offset behind it, and `damage`
    says in words why the scan stopped before `end`, or is empty. A wrong checksum below the offset `check_from` does
    not stop the scan, but sets `has_passed_damage`.

    No checksum covers a batch's base offset. With `offsets`, those that the segment can hold, the scan also stops at a
    batch whose base offset was raised.
    """

    def __init__(
        self,
        file: Scannable,
        position: int,
        end: int,
        *,
        next_offset: int,
        check: bool = True,
        check_from: int = -_ALL,
        offsets: range | None = None,
    ) -> None:
        self.position = position
        self.next_offset = next_offset
        self.damage = ""
        self.has_passed_damage = False
        self._offsets = offsets
        self._file = file
        self._end = end
        self._check = check
        self._check_from = check_from

    def __iter__(self) -> Iterator[tuple[int, Header]]:
        return chain.from_iterable(self.chunks())

    def resting(self, rest: Callable[[int], None]) -> Iterator[tuple[int, Header]]:
        """The same for a background thread: `rest(0)` is called after every few batches."""
        for batches in self.chunks(_BETWEEN_RESTS):
            yield from batches
            if len(batches) == _BETWEEN_RESTS:
                rest(0)

    def resting_in(self, content: memoryview, rest: Callable[[int], None]) -> Iterator[list[tuple[int, Header]]]:
        """The same without a copy, a few at a time, where the file's content up to `end` is in memory."""
        while self.position < self._end and not self.damage:
            batches = self.batches_in(content[self.position : self._end], self.position, _BETWEEN_RESTS)
            yield batches
            if len(batches) == _BETWEEN_RESTS:
                rest(0)
            elif self.position < self._end and not self.damage:
                self.damage = "a record batch is cut off"

    def chunks(self, most: int = _ALL) -> Iterator[list[tuple[int, Header]]]:
        """The same, as many at a time as were read at once, up to `most`."""
        chunk_bytes = CHUNK_BYTES if self._check else _SKIPPING_CHUNK_BYTES
        buffer = memoryview(bytearray(min(chunk_bytes, max(self._end - self.position, 0))))
        while self.position < self._end and not self.damage:
            start = self.position
            count = self._file.pread_into(buffer[: self._end - start], start)
            while len(batches := self.batches_in(buffer[self.position - start : count], self.position, most)) == most:
                yield batches
            yield batches
            if self.position == start and not self.damage:
                buffer = self._larger(buffer, count)

    def batches_in(self, chunk: memoryview, start: int, most: int = _ALL) -> list[tuple[int, Header]]:
        """The whole batches in a chunk that was read at position `start`; moves on behind them."""
        unpack, check, have, room = HEADER.unpack_from, self._check, len(chunk), self._end - start
        found: list[tuple[int, Header]] = []
        next_offset = self.next_offset
        at = 0
        for _ in range(min(most, have // HEADER_BYTES)):
            if have - at < HEADER_BYTES:
                break
            header: Header = unpack(chunk, at)
            following = at + header[1] + LENGTH_PREFIX_BYTES
            if header[3] != MAGIC or following - at < HEADER_BYTES or header[6] < 0:
                self.damage = "there is no record batch"
                break
            if following > room:
                self.damage = "a record batch is cut off"
                break
            last_offset = header[0] + header[6]
            if check:
                if following > have:
                    break
                if crc32c(chunk[at + CRC_START : following]) != header[4]:
                    if last_offset >= self._check_from:
                        self.damage = "a record batch does not match its checksum"
                        break
                    self.has_passed_damage = True
            if header[0] != next_offset and not self._may_follow(next_offset, header, chunk, start, following):
                self.damage = f"a record batch begins at offset {header[0]} instead of {next_offset}"
                break
            found.append((start + at, header))
            next_offset = last_offset + 1
            at = following
        self.next_offset = next_offset
        self.position = start + at
        return found

    def _may_follow(self, next_offset: int, header: Header, chunk: memoryview, start: int, following: int) -> bool:
        """Whether compaction can explain a batch that does not begin at `next_offset`. It cannot if the next batch,
        at `following` in the chunk, continues as if there were no gap."""
        if header[0] < next_offset or self._offsets is None:
            return header[0] > next_offset
        next_base = bytearray(chunk[following : following + 8])
        if len(next_base) < 8 and start + following + 8 <= self._end:
            self._file.pread_into(next_base := bytearray(8), start + following)
        is_raised = len(next_base) == 8 and int.from_bytes(next_base) == next_offset + header[6] + 1
        return header[0] + header[6] in self._offsets and not is_raised

    def _larger(self, buffer: memoryview, count: int) -> memoryview:
        """A buffer for a batch that did not fit; no buffer helps when the file itself ends here."""
        if count < len(buffer) or count == self._end - self.position:
            self.damage = "a record batch is cut off"
            return buffer
        wanted = HEADER_BYTES
        if count >= HEADER_BYTES:
            wanted = HEADER.unpack_from(buffer)[1] + LENGTH_PREFIX_BYTES
        return memoryview(bytearray(max(wanted, min(2 * len(buffer), self._end - self.position))))


def sound_batch_follows(file: File, position: int, end: int) -> bool:
    """Whether a sound batch follows the end of a scan at `position`: right there, with offsets that do not fit, or
    anywhere behind. The broken batch's length is not used, because no checksum covers that field.

    A write that was torn leaves nothing sound behind the tear; this is damage to what was written, or writes that
    reached the disk out of order. Bytes with too many headers to check count as damage too.
    """
    return any(Scanner(file, position, end, next_offset=-1 << 63)) or any(
        number == _CHECKED_HEADERS or any(Scanner(file, start, following, next_offset=0))
        for number, (start, following) in enumerate(_possible_batches(file, position + 1, end))
    )


def _possible_batches(file: File, position: int, end: int) -> Iterator[tuple[int, int]]:
    """Yield the start and end of each range of the file that begins like a batch and ends at or before `end`."""
    for start in range(position, end, CHUNK_BYTES):
        chunk = file.pread(min(CHUNK_BYTES + HEADER_BYTES - 1, end - start), start)
        for match in _MAGIC_IN_HEADER.finditer(chunk, _MAGIC_AT):
            at = match.start() - _MAGIC_AT
            header: Header = HEADER.unpack_from(chunk, at)
            size = header[1] + LENGTH_PREFIX_BYTES
            if HEADER_BYTES <= size <= end - start - at and 0 <= header[12] <= header[6] + 1:
                yield start + at, start + at + size


def next_sound_batch(file: File, position: int, end: int) -> tuple[int, int] | None:
    """The position and base offset of the batch behind the broken batch at `position`, if that batch is sound."""
    header = file.pread(HEADER_BYTES, position)
    if len(header) < HEADER_BYTES:
        return None
    following = position + max(HEADER.unpack(header)[1], 0) + LENGTH_PREFIX_BYTES
    if not position + HEADER_BYTES <= following < end:
        return None
    return next(((at, fields[0]) for at, fields in Scanner(file, following, end, next_offset=0)), None)
