"""The record batches that a restore writes to one partition: the same sequence in every run."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from logctl.admin.restoring.batches import PlainBatch, built_batch, is_plain
from logctl.admin.tier import store_contents as contents
from logctl.admin.tier.restore_selection import PartitionSelection, SelectedRange
from logctl.common.errors import OperationFailed
from logctl.tier import objects
from logctl.tier.objects import Manifest
from logctl.tier.store import ObjectDamaged, ObjectStore
from logctl.wire import records
from logctl.wire.errors import WireError

SEGMENTS_DAMAGED: Final = "segments-damaged"
"""The kind that --skip-damaged allows."""
SKIP_HINT: Final = "repair the objects in the remote store, or add --skip-damaged to restore the other records"
_READ_AHEAD_THREADS: Final = 3


class RestoredBatches:
    """`on_damage` is called with a sentence for records that are skipped; without it, damage is an error. `on_read` is
    called with the size of each stored batch."""

    def __init__(
        self,
        store: ObjectStore,
        selection: PartitionSelection,
        on_damage: Callable[[str], None] | None,
        on_read: Callable[[int], None] = lambda size_bytes: None,
    ) -> None:
        self._store = store
        self._selection = selection
        self._on_damage = on_damage
        self._on_read = on_read
        self.skipped: set[tuple[int, int, int]] = set()
        """The partition, the first offset and the end of each run of damaged batches."""
        self._waiting = sorted({*selection.aborted, *selection.undecided}, key=lambda one: -one.first_offset)
        self._dropped_until: dict[int, int] = {}
        self._open: dict[int, bool] = {}
        """By producer id: whether the batches of its open transaction are dropped."""

    def of(self, part: SelectedRange) -> Iterator[PlainBatch]:
        """For each range once, in rising order. Raises StoreFault and OperationFailed."""
        if any(part.start_offset == end for _, end in self._selection.gaps):
            self._open.clear()
        for batch in self._sound(part):
            self._on_read(len(batch.data))
            header = batch.header
            if header.is_control:
                self._check_marker(part, batch)
            elif header.count and not (header.is_transactional and self._is_dropped(header)):
                plain = PlainBatch(header, batch.data)
                yield plain if is_plain(header) else built_batch(plain.new_records(), header.compression)

    def _sound(self, part: SelectedRange) -> Iterator[contents.CheckedBatch]:
        """Goes on in the next copy after damage."""
        offset = part.start_offset
        for copy in part.copies:
            damage: ObjectDamaged | None = None
            for batch in contents.stored_batches(self._store, copy.segment, _READ_AHEAD_THREADS):
                if isinstance(batch, ObjectDamaged):
                    damage = batch
                    if copy is not part.copies[-1] or self._on_damage is None:
                        break
                elif batch.header.base_offset >= part.end_offset:
                    break
                elif batch.header.base_offset >= offset:
                    self._skip(damage, offset, batch.header.base_offset)
                    damage, offset = None, batch.header.last_offset + 1
                    yield batch
            if damage is None or offset >= part.end_offset:
                return
        self._skip(damage, offset, part.end_offset)

    def _skip(self, damage: ObjectDamaged | None, start_offset: int, end_offset: int) -> None:
        if damage is None or start_offset == end_offset:
            return
        if self._on_damage is None:
            raise OperationFailed(f"{damage.message}; {SKIP_HINT}")
        self._open.clear()
        number = self._selection.number
        self.skipped.add((number, start_offset, end_offset))
        self._on_damage(f"skipped offsets {start_offset} to {end_offset - 1} of partition {number}: {damage.message}")

    def _is_dropped(self, header: records.BatchHeader) -> bool:
        waiting, until = self._waiting, self._dropped_until
        while waiting and waiting[-1].first_offset <= header.last_offset:
            producer_id, _, marker_offset = waiting.pop()
            until[producer_id] = max(until.get(producer_id, 0), marker_offset)
        self._open[header.producer_id] = is_dropped = header.base_offset < until.get(header.producer_id, 0)
        return is_dropped

    def _check_marker(self, part: SelectedRange, marker: contents.CheckedBatch) -> None:
        """A transaction index has no checksum, so each marker is compared with the decision that the index gave."""
        was_dropped = self._open.pop(marker.header.producer_id, None)
        try:
            kind = records.control_type(marker.data)[0]
        except WireError:
            return
        if was_dropped is not None and kind == (records.CONTROL_COMMIT if was_dropped else records.CONTROL_ABORT):
            self._refuse_index(part.copies[0], marker.header.base_offset, was_dropped)

    def _refuse_index(self, manifest: Manifest, offset: int, was_dropped: bool) -> None:
        effect = (
            "a committed transaction was left out of the restored records"
            if was_dropped
            else "an aborted transaction was restored as readable records"
        )
        key = objects.key_of(manifest.segment, objects.INDEXES)
        message = (
            f"The transaction index in the remote store's object {key} contradicts the transaction marker "
            f"at offset {offset}, so {effect}"
        )
        if self._on_damage is None:
            hint = "repair the object in the remote store and restore into a new topic, or add --skip-damaged"
            raise OperationFailed(message, hint)
        self._on_damage(message)
