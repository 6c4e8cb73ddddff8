"""Translates offsets between a mirror's source and its target. Only the target cluster is read."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import Enum
from functools import partial
from typing import Final, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.services.mirror.model.names import offsets_topic, positions_topic
from logctl.services.mirror.model.positions import (
    OPEN_TRANSACTION_PATIENCE_S,
    StoredPosition,
    decode_position,
    decode_positions,
    position_key,
)
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun
from logctl.services.mirror.model.run_tree import SOURCE, TARGET, ChunkSource, decode_chunk, walk
from logctl.services.mirror.model.state_reader import NewestValues, UnreadableMirrorState, records_at

_TIMEOUT_S: Final = 30.0
_CACHE_BYTES: Final = 8 << 20
_CACHE_ENTRY_BYTES: Final = 200


class Accuracy(Enum):
    EXACT = "exact"
    AHEAD = "ahead"
    """The offset lies beyond the mirror's position. The translation is that position."""
    BEFORE_MAP = "before_map"
    """The offset precedes the oldest record of the map. From the translation on, no copied record is missed."""


class Translation(NamedTuple):
    offset: int
    accuracy: Accuracy


def find_offset(stored: StoredPosition, read: ChunkSource, side: int, offset: int) -> Translation:
    """The other side's offset of the first copied record at or after `offset` of `side`."""
    position, other = stored.position, 1 - side
    ends = position.source_offset, position.target_offset
    if offset >= ends[side]:
        return Translation(ends[other], Accuracy.EXACT if offset == ends[side] else Accuracy.AHEAD)
    runs = walk(stored.tree, read, side, offset)
    run = next(runs, None)
    if run is None or run[side] > offset:
        return Translation(stored.tree.floor if side == SOURCE else 0, Accuracy.BEFORE_MAP)
    if offset < run[side] + run.length:
        return Translation(run[other] + offset - run[side], Accuracy.EXACT)
    following = next((run[other] for run in runs if run.length), ends[other])
    return Translation(following, Accuracy.EXACT)


def runs_from(stored: StoredPosition, read: ChunkSource, source_offset: int) -> Iterator[OffsetRun]:
    for source, target, length in walk(stored.tree, read, SOURCE, source_offset):
        skipped = max(0, source_offset - source)
        if skipped < length:
            yield OffsetRun(source + skipped, target + skipped, length - skipped)


class OffsetTranslator:
    """Translates by the positions of the last `refresh`. Partitions are named as on the source.

    Belongs to the thread that uses `cluster`. A lookup far behind the position fetches a few records, each within
    30 s or until the deadline of the last `refresh` is cancelled; it raises the cluster's errors, and
    UnreadableMirrorState."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self._cluster = cluster
        self._offsets_topic = offsets_topic(name)
        self._stored = NewestValues(cluster, positions_topic(name))
        self._decoded: dict[TopicPartition, StoredPosition] = {}
        self._chunks: dict[int, tuple[bytes, bytes]] = {}
        self._chunk_bytes = 0
        self._whole: Deadline | None = None

    def refresh(self, deadline: Deadline | None = None, *, settled: bool = False) -> None:
        """Read the new positions. `settled` as for `read_positions`."""
        self._whole, self._decoded, self._chunks, self._chunk_bytes = deadline, {}, {}, 0
        self._stored.catch_up(deadline or Deadline(_TIMEOUT_S), None if settled else OPEN_TRANSACTION_PATIENCE_S)

    def positions(self) -> dict[TopicPartition, CopyPosition]:
        return decode_positions(self._stored)

    def position(self, partition: TopicPartition) -> CopyPosition | None:
        stored = self.stored(partition)
        return None if stored is None else stored.position

    def generation(self, partition: TopicPartition) -> int:
        """Grows when the mirror is resumed after a topic was created again or truncated."""
        stored = self.stored(partition)
        return 0 if stored is None else stored.tree.generation

    def first_target_offset(self, partition: TopicPartition) -> int | None:
        """Where the map begins on the target."""
        stored = self.stored(partition)
        return None if stored is None else stored.tree.floor

    def translate(self, partition: TopicPartition, offset: int) -> Translation | None:
        """The target offset of the first copied record at or after a source offset. None without a position."""
        stored = self.stored(partition)
        return None if stored is None else find_offset(stored, partial(self._chunk, partition), SOURCE, offset)

    def translate_back(self, partition: TopicPartition, target_offset: int) -> Translation | None:
        """The source offset of the first copied record at or after a target offset. None without a position."""
        stored = self.stored(partition)
        return None if stored is None else find_offset(stored, partial(self._chunk, partition), TARGET, target_offset)

    def runs(self, partition: TopicPartition, source_offset: int = 0) -> Iterator[OffsetRun]:
        """The runs of all copied records in the map from a source offset on, in order, in bounded memory."""
        stored = self.stored(partition)
        return iter(()) if stored is None else runs_from(stored, partial(self._chunk, partition), source_offset)

    def map_begin(self, partition: TopicPartition) -> tuple[int, int]:
        """The source and target offsets from which `runs` accounts for every record. The partition has a position."""
        stored = self.stored(partition)
        assert stored is not None
        first = next(walk(stored.tree, partial(self._chunk, partition), SOURCE, 0), None)
        return (stored.position.source_offset, stored.position.target_offset) if first is None else first[:2]

    def has_dropped_runs(self, partition: TopicPartition) -> bool:
        """Whether the oldest runs were removed from the map."""
        stored = self.stored(partition)
        return stored is not None and any(level.expired for level in stored.tree.levels)

    def stored(self, partition: TopicPartition) -> StoredPosition | None:
        if partition not in self._decoded:
            key = position_key(partition)
            if key not in self._stored.values:
                return None
            self._decoded[partition] = decode_position(self._stored.topic, key, self._stored.values[key])
        return self._decoded[partition]

    def _chunk(self, partition: TopicPartition, level: int, offset: int) -> Sequence[tuple[int, int, int]]:
        if offset not in self._chunks:
            self._fetch_chunks(offset)
        key, value = self._chunks.get(offset, (b"", b""))
        try:
            if not key.startswith(b"%b:%d:" % (position_key(partition), level)):
                raise ValueError("the record is missing from the state topic")
            return decode_chunk(level, value)
        except ValueError as error:
            place = f"the source-to-target offset map of {partition[0]}:{partition[1]}, expected at offset {offset}"
            raise UnreadableMirrorState(self._offsets_topic, f"{place}: {error}") from error

    def _fetch_chunks(self, offset: int) -> None:
        """Keeps the whole batch: its other chunks cover the same time in other partitions."""
        if self._chunk_bytes > _CACHE_BYTES:
            self._chunks, self._chunk_bytes = {}, 0
        deadline = Deadline(_TIMEOUT_S) if self._whole is None else self._whole.at_least(_TIMEOUT_S)
        for record in records_at(self._cluster, self._offsets_topic, offset, deadline):
            if record.key is not None and record.value is not None:
                self._chunks[record.offset] = record.key, record.value
                self._chunk_bytes += len(record.key) + len(record.value) + _CACHE_ENTRY_BYTES
