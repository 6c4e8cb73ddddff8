"""Reading an object store without a broker: its listing, record batches, and the small files of a segment."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Callable, Generator, Iterable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from struct import Struct
from typing import Final, NamedTuple

from logctl.admin.listings.wording import counted
from logctl.tier import objects
from logctl.tier.objects import IndexKind, Manifest
from logctl.tier.segment import Epochs, RemoteSegment
from logctl.tier.store import ObjectDamaged, ObjectMissing, ObjectStore
from logctl.wire import records
from logctl.wire.checksum import crc32c
from logctl.wire.errors import WireError

PARALLEL_READS: Final = 8
RANGE_BYTES: Final = 4 << 20
BATCH_MAX_BYTES: Final = 256 << 20
"""A larger length is taken for damage, so that a wrong length cannot load a whole segment into memory."""

_SEGMENT_KEY: Final = re.compile(r"[^/]+/(0|[1-9]\d{0,9})/(\d{20})-[\w-]{22}(?=\.)", re.ASCII)
OFFSET_ENTRY: Final = Struct(">ii")
_ABORTED: Final = Struct(">hqqqq")
_SNAPSHOT_HEADER: Final = Struct(">hIi")
_PRODUCER: Final = Struct(">q30xq")
"""Of an entry of a producer snapshot: the producer id, and the first offset of its open transaction."""


def in_parallel[Item, Result](
    function: Callable[[Item], Result], items: Iterable[Item], threads: int = PARALLEL_READS
) -> Generator[Result]:
    """The results in the order of the items. At most two for each thread are held in memory."""
    pool = ThreadPoolExecutor(threads, "store-read")
    pending: deque[Future[Result]] = deque()
    try:
        for item in items:
            pending.append(pool.submit(function, item))
            if len(pending) >= 2 * threads:
                yield pending.popleft().result()
        while pending:
            yield pending.popleft().result()
    finally:
        pool.shutdown(wait=False, cancel_futures=True)


# -- listings ----------------------------------------------------------------------------------------------------------


class SegmentName(NamedTuple):
    """`stem`: the key of the segment's objects without their suffixes."""

    partition: int
    start_offset: int
    stem: str


def segment_name(key: str) -> SegmentName | None:
    """None for a key outside the layout."""
    found = _SEGMENT_KEY.match(key)
    return SegmentName(int(found[1]), int(found[2]), found[0]) if found else None


def sizes_in(store: ObjectStore, folder: str) -> dict[str, int]:
    """The size of each object below a folder, by key."""
    return {found.key: found.size_bytes for found in store.objects(folder)}


def size_faults(store: ObjectStore, manifest: Manifest, sizes: dict[str, int]) -> dict[str, ObjectDamaged]:
    """The batches and indexes of a segment that the listing lacks or has with another size, by key."""
    faults: dict[str, ObjectDamaged] = {}
    indexes_bytes = max(map(sum, manifest.indexes.values()))
    for suffix, expected in (objects.LOG, manifest.segment.size_bytes), (objects.INDEXES, indexes_bytes):
        key = objects.key_of(manifest.segment, suffix)
        try:
            size = sizes[key] if key in sizes else store.size(key)  # a listing may miss an upload that ends meanwhile
        except ObjectMissing as missing:
            faults[key] = missing
            continue
        if size != expected:
            faults[key] = objects.damaged(store, key, f"it has {size} bytes instead of {expected}")
    return faults


# -- batches -----------------------------------------------------------------------------------------------------------


class CheckedBatch(NamedTuple):
    position: int
    header: records.BatchHeader
    data: memoryview


def stored_batches(
    store: ObjectStore, segment: RemoteSegment, threads: int = 1, position: int = 0
) -> Generator[CheckedBatch | ObjectDamaged]:
    """The batches of a segment from a position on, with checksums and offsets checked. A damaged batch yields its
    error; reading goes on only if a valid batch follows. Raises StoreFault if the store fails."""
    key, size = objects.key_of(segment, objects.LOG), segment.size_bytes

    def read(start: int) -> bytes | memoryview:
        return objects.read_range(store, key, start, min(RANGE_BYTES, size - start))

    starts = range(position, size, RANGE_BYTES)
    ranges = in_parallel(read, starts, threads) if threads > 1 and size > RANGE_BYTES else map(read, starts)
    next_offset, after_damage = segment.start_offset, False
    try:
        for data in _framed(ranges):
            try:
                header = records.check_batch(data)
                if not next_offset <= header.base_offset <= header.last_offset < segment.end_offset:
                    raise records.CorruptBatch("A record batch has invalid offsets")
            except WireError as error:
                if after_damage:
                    return
                after_damage = True
                yield objects.damaged(store, key, f"at position {position}, from offset {next_offset}: {error}")
            else:
                next_offset, after_damage = header.last_offset + 1, False
                yield CheckedBatch(position, header, data)
            position += len(data)
    except ObjectDamaged as error:
        yield error


def _framed(ranges: Iterable[bytes | memoryview]) -> Generator[memoryview]:
    """Cut at the lengths of the batches. Bytes without a possible length come last, as they are."""
    held: list[bytes | memoryview] = []
    held_bytes, needed = 0, records.HEADER_BYTES
    for part in ranges:
        held.append(part)
        held_bytes += len(part)
        if held_bytes < needed:
            continue
        view, at = memoryview(part if len(held) == 1 else b"".join(held)), 0
        while held_bytes - at >= (needed := records.HEADER_BYTES):
            needed = int.from_bytes(view[at + 8 : at + 12]) + records.LENGTH_PREFIX_BYTES
            if not records.HEADER_BYTES <= needed <= BATCH_MAX_BYTES:
                yield view[at:]
                return
            if held_bytes - at < needed:
                break
            yield view[at : at + needed]
            at += needed
        held_bytes -= at
        held = [view[at:]] if held_bytes else []
    if held:
        yield memoryview(b"".join(held))


# -- the small files ---------------------------------------------------------------------------------------------------


class AbortedRange(NamedTuple):
    """An aborted transaction. `marker_offset` lies in the segment whose index lists it."""

    producer_id: int
    first_offset: int
    marker_offset: int


def invalid_index(store: ObjectStore, manifest: Manifest, reason: str) -> ObjectDamaged:
    return objects.damaged(store, objects.key_of(manifest.segment, objects.INDEXES), reason)


def position_before(store: ObjectStore, manifest: Manifest, offset: int) -> int:
    """Where the offset index lets a search for this offset begin. Raises StoreFault."""
    data, segment = objects.read_index(store, manifest, IndexKind.OFFSET), manifest.segment
    entries = () if len(data) % OFFSET_ENTRY.size else OFFSET_ENTRY.iter_unpack(data)
    return max([0, *(position for delta, position in entries if segment.start_offset + delta <= offset)])


def aborted_in(store: ObjectStore, manifest: Manifest) -> list[AbortedRange]:
    """Raises StoreFault."""
    data, segment = objects.read_index(store, manifest, IndexKind.TRANSACTION), manifest.segment
    entries = [] if len(data) % _ABORTED.size else list(_ABORTED.iter_unpack(data))
    found = [
        AbortedRange(producer_id, first, marker)
        for version, producer_id, first, marker, _ in entries
        if version == 0 and 0 <= first <= marker and segment.start_offset <= marker < segment.end_offset
    ]
    if len(found) * _ABORTED.size != len(data):
        raise invalid_index(store, manifest, "its transaction index is invalid")
    return found


def open_transactions_after(store: ObjectStore, manifest: Manifest) -> dict[int, int]:
    """The first offset of each transaction that is open at the segment's end, by producer id. Raises StoreFault."""
    data = objects.read_index(store, manifest, IndexKind.PRODUCER_SNAPSHOT)
    count, rest = divmod(len(data) - _SNAPSHOT_HEADER.size, _PRODUCER.size)
    if count < 0 or rest or _SNAPSHOT_HEADER.unpack_from(data) != (1, crc32c(data[6:]), count):
        raise invalid_index(store, manifest, "its producer snapshot is invalid")
    newest = dict(_PRODUCER.iter_unpack(data[_SNAPSHOT_HEADER.size :]))
    return {producer_id: first for producer_id, first in newest.items() if first >= 0}


def epoch_history(store: ObjectStore, manifest: Manifest) -> list[tuple[int, int]]:
    """The leader epochs of the whole log up to the segment's end. Raises StoreFault."""
    segment = manifest.segment
    try:
        version, count, *numbers = map(int, objects.read_index(store, manifest, IndexKind.LEADER_EPOCH).split())
        history = list(zip(numbers[::2], numbers[1::2], strict=True))
    except ValueError:
        raise invalid_index(store, manifest, "its leader epochs are invalid") from None
    is_rising = history == sorted(history) and numbers[1::2] == sorted(numbers[1::2])
    agrees = is_rising and segment.shared_end(history, segment.end_offset) == segment.end_offset
    if version or count != len(history) or not agrees:
        raise invalid_index(store, manifest, "its leader epochs are invalid")
    return history


def recency(segment: RemoteSegment) -> tuple[int, int, int]:
    """The highest value marks the newest segment. After an unclean election that need not have the highest offset."""
    last_epoch = max((epoch for epoch, first in segment.epochs if first < segment.end_offset), default=-1)
    return last_epoch, segment.end_offset, segment.event_ms


def replaced(segments: Iterable[RemoteSegment], history: Epochs, newest: RemoteSegment) -> list[RemoteSegment]:
    """The segments before `newest` with records that its history does not have, oldest first."""
    earlier = sorted((one for one in segments if recency(one) < recency(newest)), key=recency)
    return [one for one in earlier if one.shared_end(history, newest.end_offset) < one.end_offset]


def replaced_text(segments: Sequence[RemoteSegment]) -> str:
    """Of what `replaced` has returned for one partition."""
    last, first = segments[-1], min(one.start_offset for one in segments)
    return (
        f"partition {last.partition.partition} of topic {last.partition.topic} has "
        f"{counted(len(segments), 'segment')} within offsets {first} to {max(one.end_offset for one in segments) - 1} "
        f"whose records a later leader has replaced; `tier restore` selects them with --up-to-segment "
        f"{objects.key_of(last, '')}"
    )
