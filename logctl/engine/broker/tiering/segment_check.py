"""Comparing the objects of a remote segment with a replica's copy, and uploading faulty objects again. Runs in a job.

    objects                 local copy                  result
    sound, same records     any                         the local copy is not needed
    missing or damaged      whole and sound             the objects are replaced, and read again
    missing or damaged      partial, damaged or absent  ObjectDamaged: both copies stay as they are
    other records           sound where they differ     OtherRecords: both copies stay as they are

Objects are replaced under their keys. That needs no event in the metadata topic, so a follower can do it too.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from errno import EIO
from typing import TYPE_CHECKING, Final

from logctl.common.errors import OperationFailed
from logctl.engine.broker.tiering.local_copy import JoinedBatches, LocalCopy, SoundBatches
from logctl.engine.log import producer_snapshot, transaction_index
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.epochs import LeaderEpochs
from logctl.tier import objects
from logctl.tier.names import VERIFY_COMMAND
from logctl.tier.objects import IndexKind, TransformedSegment
from logctl.tier.other_records import differ, remedy
from logctl.tier.store import ObjectDamaged
from logctl.wire.checksum import crc32c

if TYPE_CHECKING:
    from logctl.engine.broker.jobs import Rest
    from logctl.tier.segment import RemoteSegment
    from logctl.tier.store import ObjectStore

_NO_COPY_HINT: Final = (
    f"Run {VERIFY_COMMAND} with --repair, which asks every replica for the segment. If no replica has it, restore the "
    "object from a backup, or give up its records with `logctl topic trim`"
)


class OtherRecords(OperationFailed):
    """The log has lost records, and took new ones at their offsets while the store still had the old."""

    def __init__(self, store: ObjectStore, segment: RemoteSegment, offset: int) -> None:
        self.segment = segment
        super().__init__(
            f"The object {objects.key_of(segment, objects.LOG)} in {store.url} has other records than the log of "
            f"{segment.partition.name} at offset {offset}; both are kept",
            remedy(segment.partition.topic),
        )


class StoredFile:
    """An object of a known size, read as a file."""

    def __init__(self, store: ObjectStore, key: str, rest: Rest) -> None:
        self.size_bytes = store.size(key)
        self._store = store
        self._key = key
        self._rest = rest

    def pread(self, length: int, position: int) -> bytes | memoryview:
        self._rest(length)
        return objects.read_range(self._store, self._key, position, length)

    def pread_into(self, buffer: bytearray | memoryview, position: int) -> int:
        buffer[:] = self.pread(len(buffer), position)
        return len(buffer)


class SegmentCheck:
    """`check_store` raises StoreFault unless the store is the cluster's own. `is_thorough`: the check reads the
    batches that the replica has removed, too, and compares all indexes without a checksum with the batches."""

    def __init__(
        self, store: ObjectStore, copy: LocalCopy, check_store: Callable[[], None], *, is_thorough: bool
    ) -> None:
        self.segment = copy.segment
        self.repaired = ""
        """The fault for which objects were put, even if the job failed afterwards."""
        self._store = store
        self._copy = copy
        self._check_store = check_store
        self._is_thorough = is_thorough

    def run(self, rest: Rest) -> None:
        """Returns when it has read sound objects. Raises StoreFault, OtherRecords, DiskFault."""
        store, segment, batches = self._store, self.segment, self._copy.batches(rest)
        of_indexes, of_batches = self._indexes_fault(rest), self._batches_fault(batches, rest)
        fault = of_batches or of_indexes
        if fault is None:
            return
        self._check_store()
        checksums = [crc32c(part) for part in batches.parts(rest)] if of_batches else []
        indexes = self._copy.indexes(rest)
        if indexes is None or (of_indexes and not self._copy.knows_producers):
            reason = "this broker has no complete and undamaged copy of the segment"
            raise ObjectDamaged(f"{fault.message}, and {reason}", _NO_COPY_HINT)
        self.repaired = fault.message
        if of_batches:
            store.put(objects.key_of(segment, objects.LOG), _unchanged(batches, checksums, rest), segment.size_bytes)
        if of_indexes:
            objects.put_indexes(store, segment._replace(has_aborted=IndexKind.TRANSACTION in indexes), indexes)
        if fault := self._indexes_fault(rest) or (of_batches and self._batches_fault(batches, rest)):
            raise fault

    def _batches_fault(self, batches: JoinedBatches, rest: Rest) -> ObjectDamaged | None:
        store, segment, key = self._store, self.segment, objects.key_of(self.segment, objects.LOG)
        try:
            stored = StoredFile(store, key, rest)
            if stored.size_bytes == segment.size_bytes and self._ends_with(stored, batches, rest):
                return None
            remote = SoundBatches(stored, stored.size_bytes, segment, rest)
            self._compare(remote, SoundBatches(batches, batches.size_bytes, segment, rest))
            objects.check_size(store, key, segment.size_bytes)
        except ObjectDamaged as fault:
            return fault
        return objects.damaged(store, key, remote.damage) if remote.damage else None

    def _ends_with(self, stored: StoredFile, batches: JoinedBatches, rest: Rest) -> bool:
        """The usual case, in which no batch needs to be parsed. The object's earlier bytes were compared before the
        replica removed them."""
        position = stored.size_bytes - batches.size_bytes
        if position < 0 or not batches.size_bytes or (position and (self._copy.is_whole or self._is_thorough)):
            return False
        for part in batches.parts(rest):
            if not part.startswith(stored.pread(len(part), position)):  # `==` on a memoryview is many times slower
                return False
            position += len(part)
        return True

    def _compare(self, remote: SoundBatches, local: SoundBatches) -> None:
        """Read all sound batches of the object. Raises OtherRecords."""
        headers = (header for _, header in local)
        own = next(headers, None)
        for _, header in remote:
            while own is not None and own[0] + own[6] < header[0]:
                own = next(headers, None)
            if own is not None and own[0] <= header[0] + header[6] and differ(own, header):
                raise OtherRecords(self._store, self.segment, max(own[0], header[0]))

    def _indexes_fault(self, rest: Rest) -> ObjectDamaged | None:
        """Of the manifest and of the joined indexes."""
        store, key = self._store, objects.key_of(self.segment, objects.INDEXES)
        try:
            manifest = objects.manifest_of(store, self.segment, is_strict=True)
            objects.check_size(store, key, max(map(sum, manifest.indexes.values())))
            stored = {kind: objects.read_index(store, manifest, kind) for kind in manifest.indexes}
        except TransformedSegment:
            raise
        except ObjectDamaged as fault:
            return fault
        reason = "" if manifest.checksums else self._flaw_of(stored, rest)
        return objects.damaged(store, key, reason) if reason else None

    def _flaw_of(self, stored: dict[IndexKind, bytes], rest: Rest) -> str:
        """Of indexes without checksums; empty if none is found."""
        try:
            producer_snapshot.decode(stored[IndexKind.PRODUCER_SNAPSHOT])
            LeaderEpochs.decode(stored[IndexKind.LEADER_EPOCH])
        except ValueError as problem:
            return str(problem)
        if not (self._is_thorough or self.segment.has_aborted) or (own := self._copy.indexes(rest)) is None:
            return ""
        listed = _aborted_in(stored)
        if any(listed.get(key, first + 1) > first for key, first in _aborted_in(own).items()):
            return "its transaction index lacks an aborted transaction of the local log"
        hints = IndexKind.OFFSET, IndexKind.TIMESTAMP
        is_different = self._is_thorough and any(own[kind] != stored[kind] for kind in hints)
        return "its offset or time index differs from that of the local log" if is_different else ""


def _aborted_in(indexes: dict[IndexKind, bytes]) -> dict[tuple[int, int], int]:
    """The first offset of each aborted transaction, by producer id and offset of the marker."""
    entries = transaction_index.decode(indexes.get(IndexKind.TRANSACTION, b""))
    return {(one.producer_id, one.last_offset): one.first_offset for one in entries}


def _unchanged(batches: JoinedBatches, checksums: list[int], rest: Rest) -> Iterator[bytes]:
    """The parts, if they are those that were checked: a follower's log may be truncated and written again meanwhile."""
    for part, checksum in zip(batches.parts(rest), checksums, strict=True):
        if crc32c(part) != checksum:
            raise DiskFault("Reading", "the local segment", EIO, reason="it has changed during its upload")
        yield part
