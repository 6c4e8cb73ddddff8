"""The batches that a restore writes to one partition, and the new offsets of the partition's groups."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from itertools import takewhile
from typing import Final, NoReturn

from logctl.admin.restoring.batches import PlainBatch, built_batch, is_plain
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed
from logctl.services.backup.admin.retries import parallel_requests
from logctl.services.backup.model.points import Extent, is_compacted
from logctl.services.backup.model.selection import SelectedTopic
from logctl.services.backup.model.store import BackupDamaged, BackupStore
from logctl.wire.errors import WireError
from logctl.wire.records import NewRecord, iter_batches, read_header, unchecked_records

BACKUP_DAMAGED: Final = "backup-damaged"
_READ_AHEAD_THREADS: Final = 2


def sound_point_advice() -> str:
    return f"choose a --point that {Command('backup verify')} does not list"


def refuse_damage(damage: BackupDamaged) -> NoReturn:
    hint = f"{sound_point_advice()}, or add --skip-damaged to restore the other records"
    raise OperationFailed(damage.message, hint)


class PartitionRecords:
    """Yields the same batches in every run. `on_damage` raises, or else the damaged records are skipped."""

    def __init__(
        self, store: BackupStore, topic: SelectedTopic, number: int, on_damage: Callable[[BackupDamaged], None]
    ) -> None:
        self._store, self._on_damage = store, on_damage
        self._extents = topic.saved["partitions"][number]["extents"]
        self._until_ms, self._cut_from = topic.until_ms, topic.cut_from.get(number, 0)
        committed = (entry for group in topic.saved["groups"].values() for entry in group["offsets"])
        self._untranslated = sorted({offset for partition, offset, _ in committed if partition == number}, reverse=True)
        self._translated: dict[int, int] = {}
        self._is_cut = False
        self._saved = topic.saved
        self.count = 0
        """The records so far, including those of the batch that was yielded last."""
        self.end_offset = 0
        """The saved offset behind those records."""

    @property
    def is_compacted(self) -> bool:
        return is_compacted(self._saved)

    def index_of(self, committed: int) -> int:
        """Return how many restored records precede a group's offset. Call this after `batches`."""
        return self._translated.get(committed, self.count)

    def batches(self) -> Iterator[PlainBatch]:
        for extent, data in zip(
            self._extents, parallel_requests(self._read, self._extents, _READ_AHEAD_THREADS), strict=True
        ):
            if isinstance(data, BackupDamaged):
                self._on_damage(data)
                continue
            for stored in iter_batches(data):
                yield from self._selected(stored, extent)
                if self._is_cut:
                    return

    def _read(self, extent: Extent) -> bytes | memoryview | BackupDamaged:
        try:
            return self._store.read(extent)
        except BackupDamaged as damage:
            return damage

    def _selected(self, data: memoryview, extent: Extent) -> Iterator[PlainBatch]:
        header, wanted = read_header(data), range(extent["first_offset"], extent["end_offset"])
        if not header.count or header.last_offset < wanted.start:
            return
        until_ms = self._until_ms if wanted.start >= self._cut_from else None
        is_early = until_ms is None or 0 <= header.max_timestamp <= until_ms
        if is_early and is_plain(header) and header.base_offset in wanted and header.last_offset in wanted:
            self._count(range(header.base_offset, header.last_offset + 1))
            yield PlainBatch(header, data)
            return
        try:
            records = [record for record in unchecked_records(data, header) if record.offset in wanted]
        except WireError as error:
            self._on_damage(
                BackupDamaged(extent["object"], f"has a malformed batch at offset {header.base_offset}: {error}")
            )
            return
        kept = list(takewhile(lambda record: until_ms is None or record.timestamp <= until_ms, records))
        self._is_cut = len(kept) < len(records)
        if kept:
            self._count([record.offset for record in kept])
            new = [NewRecord(record.key, record.value, record.headers, record.timestamp) for record in kept]
            yield built_batch(new, header.compression)

    def _count(self, offsets: Sequence[int]) -> None:
        while self._untranslated and self._untranslated[-1] <= offsets[-1]:
            committed = self._untranslated.pop()
            self._translated[committed] = self.count + bisect_left(offsets, committed)
        self.count += len(offsets)
        self.end_offset = offsets[-1] + 1
