"""Reads saved batches and records with their original offsets, for the checks of a preview."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple

from logctl.services.backup.model.points import Extent
from logctl.services.backup.model.store import BackupDamaged, BackupStore
from logctl.wire.errors import WireError
from logctl.wire.records import BatchHeader, Record, iter_batches, read_header, unchecked_records


class SavedBatch(NamedTuple):
    """`offsets`: those of the batch's extent. Other records of the batch do not count."""

    header: BatchHeader
    data: memoryview
    offsets: range

    def records(self) -> list[Record]:
        with suppress(WireError):
            return [record for record in unchecked_records(self.data, self.header) if record.offset in self.offsets]
        return []


def saved_batches(store: BackupStore, extents: Iterable[Extent]) -> Iterator[SavedBatch]:
    """Yield the batches of the extents. Damage is skipped, because the restore itself reports it."""
    for extent in extents:
        with suppress(BackupDamaged):
            for data in iter_batches(store.read(extent)):
                yield SavedBatch(read_header(data), data, range(extent["first_offset"], extent["end_offset"]))


def saved_records(store: BackupStore, extents: Iterable[Extent]) -> Iterator[Record]:
    return (record for batch in saved_batches(store, extents) for record in batch.records())
