"""Finds where an interrupted restore goes on: the records of the target must be the first records of the restore.

A checkpoint in the state folder only saves reading. Without one, the whole partition is compared with the store.
"""

from __future__ import annotations

import json
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, NamedTuple

from logctl.admin.tier.restore_batches import PlainBatch
from logctl.admin.tier.restore_selection import PartitionSelection
from logctl.client.batch_reader import Batches, BatchReader
from logctl.client.batch_sender import SEQUENCE_MASK
from logctl.client.consumer import ConsumeOptions
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.client.span_reader import PartitionUnreadable
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import Declined, OperationFailed
from logctl.common.folders import state_home
from logctl.common.private_folders import make_private_folder
from logctl.wire import records
from logctl.wire.errors import WireError
from logctl.wire.primitives import uuid_text


def other_records(place: tuple[str, int], detail: str) -> Declined:
    return Declined(
        f"partition {place[1]} of topic {place[0]} holds records that do not match the remote store: {detail}",
        "restore into a new topic with --as NAME",
    )


class TargetRecords:
    """Reads a partition between two offsets. `producer`: that of the last batch, if a restore may have written it."""

    def __init__(self, cluster: Cluster, place: tuple[str, int], span: tuple[int, int], deadline: Deadline) -> None:
        self.offset, self._end_offset = span
        self.producer: tuple[int, int] | None = None
        self._place = place
        self._batches = self._read(cluster, span, deadline)
        self._decoded: deque[records.NewRecord] = deque()

    @property
    def is_exhausted(self) -> bool:
        return self.offset >= self._end_offset

    def expect(self, wanted: PlainBatch) -> None:
        """Raises Declined unless the next records are those of this batch."""
        if not self._decoded:
            found = self._next()
            if _content(found) == _content(wanted):
                self.offset += wanted.header.count
                return
            self._decoded.extend(found.new_records())
        for record in wanted.new_records():
            if not self._decoded:
                self._decoded.extend(self._next().new_records())
            if self._decoded.popleft() != record:
                raise other_records(self._place, f"the record at offset {self.offset} differs")
            self.offset += 1

    def _next(self) -> PlainBatch:
        found = next(self._batches, None)
        if found is None or found.header.base_offset != self.offset or not found.header.count:
            raise other_records(self._place, f"the record batches differ at offset {self.offset}")
        header = found.header
        is_ours = header.base_sequence == self.offset & SEQUENCE_MASK and not header.is_transactional
        self.producer = (header.producer_id, header.producer_epoch) if is_ours else None
        return found

    def _read(self, cluster: Cluster, span: tuple[int, int], deadline: Deadline) -> Iterator[PlainBatch]:
        topic, number = self._place
        options = ConsumeOptions(partitions=(number,), spans={number: span}, timeout_s=deadline.timeout_s)
        reader = BatchReader(cluster, [topic], options)
        deadline.renew()
        reader.open(deadline)
        for event in reader.batches():
            if isinstance(event, PartitionUnreadable):
                raise event.error
            for data in event.batches if isinstance(event, Batches) else ():
                try:
                    yield PlainBatch(records.check_batch(data), data)
                except WireError as error:
                    raise OperationFailed(f"partition {number} of topic {topic} is damaged: {error}") from None


def _content(batch: PlainBatch) -> tuple[int, int, int, bytes]:
    header = batch.header
    kind = header.attributes & ~records.TRANSACTIONAL
    return kind, header.count, header.base_timestamp, bytes(batch.data[records.HEADER_BYTES :])


class RestorePosition(NamedTuple):
    """The first `ranges` of a selection are the records below `target_offset`."""

    ranges: int = 0
    target_offset: int = 0
    producer: tuple[int, int] | None = None


class RestoreCheckpoint:
    """The last position of one partition. It is valid only for a selection that leaves out the same records."""

    def __init__(self, target_id: bytes, selection: PartitionSelection) -> None:
        self._path = state_home() / "restores" / uuid_text(target_id) / f"{selection.number}.json"
        self._selection = selection
        self._has_id = any(target_id)

    def load(self) -> RestorePosition:
        try:
            saved = json.loads(self._path.read_bytes())
            producer_id, epoch = map(int, saved["producer"])
            ends = [part.end_offset for part in self._selection.ranges]
            count = ends.index(saved["after"][1]) + 1 if saved["after"] else 0
            if saved["after"] != self._after(count):
                return RestorePosition(producer=(producer_id, epoch))
            return RestorePosition(count, max(int(saved["target_offset"]), 0), (producer_id, epoch))
        except (OSError, ValueError, LookupError, TypeError):
            return RestorePosition()

    def save(self, position: RestorePosition) -> None:
        if not self._has_id:
            return
        saved = {"after": self._after(position.ranges), **position._asdict()}
        with suppress(OSError):
            make_private_folder(self._path.parent)
            atomic_write(self._path, json.dumps(saved), 0o600)

    def _after(self, count: int) -> list[Any] | None:
        if not count:
            return None
        last, selection = self._selection.ranges[count - 1], self._selection
        gaps = [list(gap) for gap in selection.gaps if gap[0] < last.end_offset]
        undecided = [list(one) for one in selection.undecided if one.first_offset < last.end_offset]
        return [last.stem, last.end_offset, gaps, undecided]
