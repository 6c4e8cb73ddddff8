"""The offset map of one partition: an append-only tree of runs, without a network.

Theory of operation
-------------------
The position record holds the right edge of the tree: the newest runs, and for each level the links that are not yet
part of a chunk. A chunk is a record of the offsets topic, and a link has its offset there. Chunks of level 0 hold runs;
higher chunks hold `FANOUT` links. A commit therefore writes a bounded number of bytes, and a lookup reads one chunk a
level. The chunks of each level are numbered, which gives the keys for tombstones without reading anything.

Offsets go back when a log was truncated. A run of length 0 then marks the offsets at which copying has continued, and
hides the records of earlier runs from either of these offsets on.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from logctl.common.stored_fields import StoredFields
from logctl.services.mirror.model.progress import OffsetRun

FANOUT: Final = 8
TAIL_RUNS: Final = 64
"""So many runs in the position record become a chunk."""
CHUNK_RUNS: Final = 2048
_TOMBSTONES: Final = 64
"""For a level of a partition in one commit, beyond the number of new chunks."""
_NO_LIMIT: Final = 1 << 63
SOURCE: Final = 0
TARGET: Final = 1
"""Indexes of the two offsets in runs and links."""


class ChunkLink(NamedTuple):
    """The lowest offsets of the runs below a chunk, and the chunk's own offset in the offsets topic."""

    source_offset: int
    target_offset: int
    chunk_offset: int


_LINK: Final = StoredFields(ChunkLink, "source_offset target_offset chunk_offset")


class TreeLevel(NamedTuple):
    """Chunks numbered below `deleted` have a tombstone, and those below `expired` are no longer linked."""

    deleted: int = 0
    expired: int = 0
    written: int = 0
    links: tuple[ChunkLink, ...] = ()


class NewChunk(NamedTuple):
    """A `value` of None is a tombstone."""

    level: int
    number: int
    value: bytes | None
    source_offset: int = -1
    target_offset: int = -1


class RunTail(NamedTuple):
    """The newest runs, encoded, and the offsets behind the last run."""

    encoded: bytes = b""
    runs: int = 0
    source_end: int = 0
    target_end: int = 0

    def extended(self, runs: Iterable[OffsetRun]) -> RunTail:
        """Each run is stored as its distances from the previous run, in zigzag form, and its length."""
        encoded, count, source_end, target_end = self
        numbers: list[int] = []
        for run in runs:
            source, target, length = run.source_offset, run.target_offset, run.length
            if length and numbers and numbers[-1] and source == source_end and target == target_end:
                numbers[-1] += length
            else:
                source_gap, target_gap = source - source_end, target - target_end
                numbers += (source_gap << 1 ^ source_gap >> 64, target_gap << 1 ^ target_gap >> 64, length)
            source_end, target_end = source + length, target + length
        return RunTail(encoded + encode_varints(numbers), count + len(numbers) // 3, source_end, target_end)


class RunTree(NamedTuple):
    """`generation` grows whenever offsets change their meaning on either side. A reader that is before the first run
    misses no record from the target offset `floor` on."""

    generation: int = 0
    floor: int = 0
    levels: tuple[TreeLevel, ...] = ()
    tail: RunTail = RunTail()

    def emptied(self, floor: int) -> RunTree:
        levels = tuple(level._replace(expired=level.written, links=()) for level in self.levels)
        return RunTree(self.generation + 1, floor, levels)

    def without_expired(self, log_start: int) -> RunTree:
        """Without the oldest links whose records all lie below the target's log start. The link before the first
        record stays: it translates the offsets of the source's markers that precede this record."""
        tree = self
        while len(links := tree.links()) > 1 and links[1][1].target_offset < log_start:
            top, levels = links[0][0], list(tree.levels)
            levels[top] = levels[top]._replace(links=levels[top].links[1:])
            for number in range(top + 1):
                levels[number] = levels[number]._replace(expired=levels[number].expired + FANOUT ** (top - number))
            tree = tree._replace(floor=links[1][1].target_offset, levels=tuple(levels))
        return tree

    def links(self) -> list[tuple[int, ChunkLink]]:
        """With their levels, oldest first."""
        return [(number, link) for number in reversed(range(len(self.levels))) for link in self.levels[number].links]

    def appended(self, runs: Sequence[OffsetRun]) -> tuple[RunTree, list[NewChunk]]:
        """The tree is incomplete until `linked` has added the offsets of the new chunks."""
        tail = self.tail.extended(runs)
        if tail.runs < TAIL_RUNS and all(len(at.links) < FANOUT and at.deleted == at.expired for at in self.levels):
            return RunTree(self.generation, self.floor, self.levels, tail), []
        levels = list(self.levels)
        chunks: list[NewChunk] = []
        if tail.runs >= TAIL_RUNS:
            levels = levels or [TreeLevel()]
            chunks, tail = _leaves(tail, levels[0].written), RunTail()
            levels[0] = levels[0]._replace(written=levels[0].written + len(chunks))
        for number in range(len(levels)):
            while len(levels[number].links) >= FANOUT:
                chunks.append(_seal_links(levels, number))
        most = _TOMBSTONES + len(chunks)
        for number, level in enumerate(levels):
            if level.deleted < level.expired:
                levels[number] = level._replace(deleted=min(level.expired, level.deleted + most))
                chunks += (NewChunk(number, old, None) for old in range(level.deleted, levels[number].deleted))
        return RunTree(self.generation, self.floor, tuple(levels), tail), chunks

    def linked(self, chunks: Iterable[tuple[NewChunk, int]]) -> RunTree:
        levels = list(self.levels)
        for chunk, offset in chunks:
            if chunk.value is not None:
                link = ChunkLink(chunk.source_offset, chunk.target_offset, offset)
                levels[chunk.level] = levels[chunk.level]._replace(links=(*levels[chunk.level].links, link))
        return self._replace(levels=tuple(levels))


def _leaves(tail: RunTail, first_number: int) -> list[NewChunk]:
    runs = decode_runs(tail.encoded)
    parts = [runs[start : start + CHUNK_RUNS] for start in range(0, len(runs), CHUNK_RUNS)]
    values = [tail.encoded] if len(parts) == 1 else [RunTail().extended(part).encoded for part in parts]
    return [NewChunk(0, first_number + index, values[index], *_lowest(part)) for index, part in enumerate(parts)]


def _lowest(entries: Sequence[tuple[int, int, int]]) -> tuple[int, int]:
    return min(entry[SOURCE] for entry in entries), min(entry[TARGET] for entry in entries)


def _seal_links(levels: list[TreeLevel], number: int) -> NewChunk:
    """Moves the oldest links of a level into a chunk of the next level."""
    if number + 1 == len(levels):
        levels.append(TreeLevel())
    links, parent = levels[number].links[:FANOUT], levels[number + 1]
    levels[number] = levels[number]._replace(links=levels[number].links[FANOUT:])
    levels[number + 1] = parent._replace(written=parent.written + 1)
    value = encode_varints([field for link in links for field in _LINK.values(link)])
    return NewChunk(number + 1, parent.written, value, *_lowest(links))


# -- lookups -----------------------------------------------------------------------------------------------------------

ChunkSource = Callable[[int, int], Sequence[tuple[int, int, int]]]
"""From a level and a chunk's offset to its runs (level 0) or links."""


def walk(tree: RunTree, read: ChunkSource, side: int, offset: int) -> Iterator[OffsetRun]:
    """The runs from the last run that begins at or before `offset` on `side`; all runs if there is none.

    A run is shortened to the records that no truncation has removed, possibly to length 0."""
    tail = decode_runs(tree.tail.encoded)
    entries = [*((level + 1, link) for level, link in tree.links()), *((0, run) for run in tail)]
    return _walk(entries, read, side, offset, (_NO_LIMIT, _NO_LIMIT))


def _walk(
    entries: Sequence[tuple[int, tuple[int, int, int]]],
    read: ChunkSource,
    side: int,
    offset: int,
    limit: tuple[int, int],
) -> Iterator[OffsetRun]:
    """`entries`: runs at height 0, and links above. `limit`: the lowest offsets of all later runs."""
    limits: list[tuple[int, int]] = []
    for _, entry in reversed(entries):
        limits.append(limit)
        if entry[side] <= offset:
            break
        limit = min(limit[SOURCE], entry[SOURCE]), min(limit[TARGET], entry[TARGET])
    for height, (source, target, last) in entries[len(entries) - len(limits) :]:
        limit = limits.pop()
        if height:
            yield from _walk([(height - 1, below) for below in read(height - 1, last)], read, side, offset, limit)
        else:
            yield OffsetRun(source, target, max(0, min(last, limit[SOURCE] - source, limit[TARGET] - target)))


# -- encoding ----------------------------------------------------------------------------------------------------------


def encode_varints(numbers: Sequence[int]) -> bytes:
    """Unsigned, seven bits a byte, lowest bits first."""
    if max(numbers, default=0) < 0x80:
        return bytes(numbers)
    encoded = bytearray()
    for number in numbers:
        while number >= 0x80:
            encoded.append(number & 0x7F | 0x80)
            number >>= 7
        encoded.append(number)
    return bytes(encoded)


def decode_varints(encoded: bytes) -> list[int]:
    """Raises ValueError."""
    numbers: list[int] = []
    number = shift = 0
    for byte in encoded:
        if byte < 0x80:
            numbers.append(number | byte << shift)
            number = shift = 0
        elif shift < 63:
            number |= (byte & 0x7F) << shift
            shift += 7
        else:
            raise ValueError("the mirror's stored offsets are malformed (a varint exceeds 64 bits)")
    if shift:
        raise ValueError("the mirror's stored offsets are malformed (the last varint is incomplete)")
    return numbers


def decode_runs(encoded: bytes) -> list[OffsetRun]:
    """Raises ValueError."""
    runs: list[OffsetRun] = []
    source = target = 0
    for source_gap, target_gap, length in _triples(decode_varints(encoded)):
        source += (source_gap >> 1) ^ -(source_gap & 1)
        target += (target_gap >> 1) ^ -(target_gap & 1)
        runs.append(OffsetRun(source_offset=source, target_offset=target, length=length))
        source += length
        target += length
    return runs


def decode_chunk(level: int, value: bytes) -> Sequence[tuple[int, int, int]]:
    """Raises ValueError."""
    return list(_triples(decode_varints(value))) if level else decode_runs(value)


def encode_levels(levels: Iterable[TreeLevel]) -> bytes:
    numbers: list[int] = []
    for level in levels:
        numbers += (level.deleted, level.expired, level.written, len(level.links))
        numbers += (field for link in level.links for field in _LINK.values(link))
    return encode_varints(numbers)


def decode_levels(encoded: bytes) -> tuple[TreeLevel, ...]:
    """Raises ValueError."""
    numbers, levels, start = decode_varints(encoded), [], 0
    while start < len(numbers):
        deleted, expired, written, count = numbers[start : start + 4]
        links = tuple(map(_LINK.read, _triples(numbers[start + 4 : start + 4 + 3 * count])))
        if len(links) != count:
            raise ValueError("the record's source-to-target offset map is truncated")
        levels.append(TreeLevel(deleted=deleted, expired=expired, written=written, links=links))
        start += 4 + 3 * count
    return tuple(levels)


def _triples(numbers: Sequence[int]) -> Iterator[tuple[int, int, int]]:
    return zip(numbers[::3], numbers[1::3], numbers[2::3], strict=True)
