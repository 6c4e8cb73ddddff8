"""Segments in a folder store that no broker wrote, for histories and damage that are hard to bring about."""

from __future__ import annotations

import os
import struct
from collections.abc import Mapping, Sequence
from pathlib import Path

from logctl.tier import objects
from logctl.tier.folder_store import FolderStore
from logctl.tier.objects import IndexKind
from logctl.tier.segment import RemotePartition, RemoteSegment
from logctl.wire import records
from logctl.wire.checksum import crc32c


def value_of(offset: int, epoch: int = 0) -> bytes:
    return b"%d in epoch %d" % (offset, epoch)


def batch_at(offset: int, count: int = 1, epoch: int = 0, **options: object) -> bytes:
    new = [records.NewRecord(None, value_of(offset + at, epoch), (), 1000 + offset + at) for at in range(count)]
    return bytes(records.build_batch(new, base_offset=offset, leader_epoch=epoch, **options))


def marker_at(offset: int, producer_id: int, *, commit: bool) -> bytes:
    marker = records.end_txn_marker(commit=commit, coordinator_epoch=0, timestamp=1000)
    options = {"producer_id": producer_id, "transactional": True, "control": True}
    return bytes(records.build_batch([marker], base_offset=offset, leader_epoch=0, **options))


def flip_byte(path: Path, position: int) -> None:
    data = bytearray(path.read_bytes())
    data[position] ^= 1
    path.write_bytes(data)


class MadeTopic:
    def __init__(self, root: Path, name: str) -> None:
        root.mkdir(exist_ok=True)
        self.root, self.name, self.topic_id = root, name, b"\1" + os.urandom(15)
        self.store, self.folder = FolderStore(root), objects.topic_folder(name, self.topic_id)

    def put(
        self,
        batches: Sequence[bytes],
        history: Sequence[tuple[int, int]] = ((0, 0),),
        partition: int = 0,
        aborted: Sequence[tuple[int, int, int]] = (),
        still_open: Mapping[int, int] | None = None,
        indexes: Mapping[IndexKind, bytes] | None = None,
    ) -> RemoteSegment:
        """`aborted`: producer id, first offset, offset of the marker. `still_open`: first offsets by producer id."""
        start, end = records.read_header(batches[0]).base_offset, records.read_header(batches[-1]).last_offset + 1
        history = [entry for entry in history if entry[1] < end]
        first = max(at for at, (_, offset) in enumerate(history) if offset <= start)
        epochs = tuple((epoch, max(offset, start)) for epoch, offset in history[first:])
        place, size = RemotePartition(self.name, self.topic_id, partition), sum(map(len, batches))
        segment = RemoteSegment(place, os.urandom(16), start, end, size, 1000, epochs, bool(aborted), 1, 1000)
        entries = [struct.pack(">q30xq", *entry) for entry in (still_open or {}).items()]
        producers = struct.pack(">i", len(entries)) + b"".join(entries)
        files = {
            IndexKind.OFFSET: b"",
            IndexKind.TIMESTAMP: b"",
            IndexKind.PRODUCER_SNAPSHOT: struct.pack(">hI", 1, crc32c(producers)) + producers,
            IndexKind.LEADER_EPOCH: b"0\n%d\n" % len(history) + b"".join(b"%d %d\n" % entry for entry in history),
            IndexKind.TRANSACTION: b"".join(struct.pack(">hqqqq", 0, *entry, 0) for entry in aborted),
        }
        objects.put_segment(self.store, segment, batches, {**files, **(indexes or {})})
        return segment

    def put_range(self, start: int, end: int, history: Sequence[tuple[int, int]] = ((0, 0),)) -> RemoteSegment:
        """A batch for each offset."""
        epochs = {at: max(epoch for epoch, first in history if first <= at) for at in range(start, end)}
        return self.put([batch_at(offset, 1, epoch) for offset, epoch in epochs.items()], history)

    def path(self, segment: RemoteSegment, suffix: str = objects.LOG) -> Path:
        return self.root / objects.key_of(segment, suffix)
