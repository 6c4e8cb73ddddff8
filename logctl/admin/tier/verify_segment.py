"""Checks the objects of one remote segment. The functions run in worker threads."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable
from struct import Struct
from typing import Final

from logctl.admin.tier import store_contents as contents
from logctl.tier import objects
from logctl.tier.objects import IndexKind, Manifest
from logctl.tier.segment import RemoteSegment
from logctl.tier.store import ObjectDamaged, ObjectMissing, ObjectStore
from logctl.wire import records
from logctl.wire.errors import WireError

_TIME_ENTRY: Final = Struct(">qi")

ObjectFaults = dict[str, ObjectDamaged]
"""By key."""


def check_segment(
    store: ObjectStore, segment: RemoteSegment, sizes: dict[str, int], on_read: Callable[[int], None] | None
) -> ObjectFaults:
    """`sizes`: the listing. With `on_read` all bytes are read, and it is called with the size of each batch. Raises
    StoreFault if the store fails, and TransformedSegment."""
    try:
        manifest = objects.manifest_of(store, segment, is_strict=True)
    except objects.TransformedSegment:
        raise
    except ObjectDamaged as error:
        others = (objects.key_of(segment, suffix) for suffix in (objects.LOG, objects.INDEXES))
        missing = {key: ObjectMissing(store.url, key) for key in others if key not in sizes}
        return {**missing, objects.key_of(segment, objects.MANIFEST): error}
    faults = contents.size_faults(store, manifest, sizes)
    return faults if faults or on_read is None else _check_bytes(store, manifest, on_read)


def _check_bytes(store: ObjectStore, manifest: Manifest, on_read: Callable[[int], None]) -> ObjectFaults:
    segment, faults = manifest.segment, {}
    log_key, indexes_key = objects.key_of(segment, objects.LOG), objects.key_of(segment, objects.INDEXES)
    indexes: _IndexCheck | None = None
    try:
        indexes = _IndexCheck(store, manifest)
    except ObjectDamaged as error:
        faults[indexes_key] = error
    for batch in contents.stored_batches(store, segment):
        if isinstance(batch, ObjectDamaged):
            return {**faults, log_key: batch}
        on_read(len(batch.data))
        try:
            _check_epoch(segment, batch.header)
            if indexes is not None:
                indexes.compare(batch)
        except WireError as error:
            return {**faults, log_key: objects.damaged(store, log_key, f"at position {batch.position}: {error}")}
    if indexes is not None and (name := indexes.mismatch()):
        faults[indexes_key] = contents.invalid_index(store, manifest, f"its {name} does not match the record batches")
    return faults


def _check_epoch(segment: RemoteSegment, header: records.BatchHeader) -> None:
    """The checksum of a batch does not cover its leader epoch."""
    at = bisect_right(segment.epochs, header.base_offset, key=lambda entry: entry[1])
    if at and header.leader_epoch not in (-1, segment.epochs[at - 1][0]):
        raise records.CorruptBatch("The leader epoch of a record batch differs from the segment's manifest")


class _IndexCheck:
    """Each entry of an index is removed when its batch confirms it. Raises StoreFault."""

    def __init__(self, store: ObjectStore, manifest: Manifest) -> None:
        self._segment = manifest.segment
        contents.epoch_history(store, manifest)
        contents.open_transactions_after(store, manifest)
        self._aborted = {entry.marker_offset: entry for entry in contents.aborted_in(store, manifest)}
        self._offsets = _entries(store, manifest, IndexKind.OFFSET, contents.OFFSET_ENTRY)
        self._times = _entries(store, manifest, IndexKind.TIMESTAMP, _TIME_ENTRY)
        self._open: dict[int, int] = {}
        self._lacks_abort = False

    def compare(self, batch: contents.CheckedBatch) -> None:
        """Raises WireError for a malformed marker."""
        header, start, offsets, times = batch.header, self._segment.start_offset, self._offsets, self._times
        # A follower of Apache Kafka notes the last offset of several batches with the position of the first.
        is_indexed = offsets and offsets[-1][1] == batch.position
        if is_indexed and header.base_offset <= start + offsets[-1][0] < self._segment.end_offset:
            offsets.pop()
        if times and times[-1][0] == header.max_timestamp and start + times[-1][1] <= header.last_offset:
            times.pop()
        if header.is_control:
            self._compare_marker(header, records.control_type(batch.data)[0])
        elif header.is_transactional:
            self._open.setdefault(header.producer_id, header.base_offset)

    def _compare_marker(self, header: records.BatchHeader, kind: int) -> None:
        first_seen, entry = self._open.pop(header.producer_id, None), self._aborted.get(header.base_offset)
        if kind == records.CONTROL_ABORT and entry is None:
            self._lacks_abort |= first_seen is not None
        elif entry is not None and kind != records.CONTROL_COMMIT and entry.producer_id == header.producer_id:
            began_earlier = entry.first_offset < self._segment.start_offset
            if began_earlier or first_seen in (None, entry.first_offset):
                del self._aborted[header.base_offset]

    def mismatch(self) -> str:
        """After the last batch: the name of a wrong index, or an empty text."""
        if self._aborted or self._lacks_abort:
            return "transaction index"
        return "offset index" if self._offsets else "time index" if self._times else ""


def _entries(store: ObjectStore, manifest: Manifest, kind: IndexKind, entry: Struct) -> list[tuple[int, int]]:
    """The last entry first, without the zeros of a preallocated file."""
    data = objects.read_index(store, manifest, kind)
    if len(data) % entry.size:
        raise contents.invalid_index(store, manifest, f"its {kind.value} index is truncated")
    used_bytes = -(-len(data.rstrip(b"\0")) // entry.size) * entry.size
    return list(entry.iter_unpack(data[:used_bytes]))[::-1]
