"""The positions of a mirror, which are stored on the target, each with the intent for the next records.

Partitions are named as on the source. A record of the positions topic has the key `TOPIC:PARTITION`; its value is a
fixed part (`_FIXED`), the intent after its size (copy_intent.py), the links of the offset map, and the newest runs
(run_tree.py). Version 0 has no intent: up to release 0.8.0, the copies were in the transaction of their position. A
chunk in the offsets topic has the key `TOPIC:PARTITION:LEVEL:NUMBER`.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import Range, TopicPartition
from logctl.client.routing import Cluster
from logctl.common.stored_fields import StoredFields
from logctl.services.mirror.model.control_json import UNMATCHED_FIELDS
from logctl.services.mirror.model.copy_intent import CopyIntent
from logctl.services.mirror.model.names import positions_topic
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun
from logctl.services.mirror.model.run_tree import NewChunk, RunTail, RunTree, decode_levels, decode_runs, encode_levels
from logctl.services.mirror.model.state_reader import NewestValues, UnreadableMirrorState
from logctl.wire.records import NewRecord

OPEN_TRANSACTION_PATIENCE_S: Final = 1.0
_SIZE: Final = struct.Struct(">I")
_POSITION: Final = StoredFields(
    CopyPosition,
    "source_topic_id target_topic_id source_offset target_offset source_epoch timestamp_ms updated_ms skipped "
    "caught_up_ms source_checksum",
)
_FIXED: Final = struct.Struct(">B16s16sqqiqqqqq6qIqI")
"""Version, _POSITION, the unmatched records of the source and of the target, the map's generation and floor, and the
size of the links in bytes."""


class StoredPosition(NamedTuple):
    position: CopyPosition
    tree: RunTree
    encoded_levels: bytes = b""
    """Kept because the links change far less often than the position."""
    intent: CopyIntent | None = None

    @property
    def checked_offset(self) -> int:
        """The target has no record from the position up to this offset. In version 0 a marker follows the last copy."""
        return self.intent.offset if self.intent else self.position.target_offset + (self.position.timestamp_ms >= 0)

    @property
    def gaps(self) -> Sequence[Range]:
        return self.intent.gaps if self.intent else ()

    def encode(self) -> bytes:
        position, tree, levels = self.position, self.tree, self.encoded_levels
        unmatched = UNMATCHED_FIELDS.values(position.source_only) + UNMATCHED_FIELDS.values(position.target_only)
        fields = _POSITION.values(position) + unmatched
        fixed = _FIXED.pack(self.intent is not None, *fields, tree.generation, tree.floor, len(levels))
        intent = _SIZE.pack(len(encoded := self.intent.encode())) + encoded if self.intent else b""
        return fixed + intent + levels + tree.tail.encoded


class PositionUpdate(NamedTuple):
    """`runs`: those copied since the committed position, in order."""

    position: CopyPosition
    runs: Sequence[OffsetRun]
    intent: CopyIntent | None = None


def position_key(partition: TopicPartition) -> bytes:
    return f"{partition[0]}:{partition[1]}".encode()


def decode_position(topic: str, key: bytes, value: bytes) -> StoredPosition:
    """Raises UnreadableMirrorState."""
    try:
        if value[:1] not in (b"\0", b"\1"):
            raise ValueError("the mirror's position record has an unknown format version")
        version, *fields, generation, floor, size = _FIXED.unpack_from(value)
        start, intent = _FIXED.size, None
        if version:
            start += _SIZE.size + _SIZE.unpack_from(value, start)[0]
            intent = CopyIntent.decode(value[_FIXED.size + _SIZE.size : start])
        levels, encoded = value[start : start + size], value[start + size :]
        if len(levels) != size:
            raise ValueError("the mirror's position record is too short")
        runs = decode_runs(encoded)
        source, target, length = runs[-1] if runs else (0, 0, 0)
        tail = RunTail(encoded, len(runs), source + length, target + length)
        source_only, target_only = UNMATCHED_FIELDS.read(fields[-6:-3]), UNMATCHED_FIELDS.read(fields[-3:])
        position = _POSITION.read(fields[:-6], source_only=source_only, target_only=target_only)
        return StoredPosition(position, RunTree(generation, floor, decode_levels(levels), tail), levels, intent)
    except (ValueError, struct.error) as error:
        raise UnreadableMirrorState(topic, f"the record with key {key!r} is invalid: {error}") from error


def decode_positions(stored: NewestValues) -> dict[TopicPartition, CopyPosition]:
    return {partition: entry.position for partition, entry in _decode_all(stored).items()}


def _decode_all(stored: NewestValues) -> dict[TopicPartition, StoredPosition]:
    positions = {}
    for key, value in stored.values.items():
        topic, _, number = key.rpartition(b":")
        if not (topic.isascii() and number.isdigit() and len(number) <= 10):
            raise UnreadableMirrorState(stored.topic, f"the record key {key[:300]!r} is not TOPIC:PARTITION")
        positions[topic.decode(), int(number)] = decode_position(stored.topic, key, value)
    return positions


def read_positions(
    cluster: Cluster, name: str, deadline: Deadline, *, settled: bool = False
) -> dict[TopicPartition, CopyPosition]:
    """The committed positions. An open transaction is awaited for a second; with `settled`, which is for reading after
    the mirror was fenced, until the deadline."""
    return {place: entry.position for place, entry in read_stored(cluster, name, deadline, settled=settled).items()}


def read_stored(
    cluster: Cluster, name: str, deadline: Deadline, *, settled: bool = False
) -> dict[TopicPartition, StoredPosition]:
    """As `read_positions`, with the intents and the offset maps."""
    stored = NewestValues(cluster, positions_topic(name))
    stored.catch_up(deadline, None if settled else OPEN_TRANSACTION_PATIENCE_S)
    return _decode_all(stored)


class PositionLog:
    """Makes the records that store positions; the caller writes them to partition 0 of the two topics.

    In each transaction: `prepare`, write its records (mostly none) to the offsets topic, `position_records` with their
    offsets, write those to the positions topic, and end with `committed`. After any other outcome, load a new log.
    Apart from the intent, no record exceeds 64 KiB below ten million runs of a partition in one transaction.
    """

    def __init__(self, stored: Mapping[TopicPartition, StoredPosition] | None = None) -> None:
        self._stored = dict(stored or {})
        self._log_starts: dict[TopicPartition, int] = {}
        self._pending: dict[TopicPartition, StoredPosition] = {}
        self._chunks: dict[TopicPartition, list[NewChunk]] = {}

    @classmethod
    def load(cls, cluster: Cluster, name: str, partitions: Iterable[TopicPartition], deadline: Deadline) -> PositionLog:
        """Call it after fencing. Waits for the transactions that are open in the positions topic."""
        stored = NewestValues(cluster, positions_topic(name))
        stored.catch_up(deadline, None)
        keys = {partition: key for partition in partitions if (key := position_key(partition)) in stored.values}
        return cls({place: decode_position(stored.topic, key, stored.values[key]) for place, key in keys.items()})

    def position(self, partition: TopicPartition) -> CopyPosition | None:
        """The committed position."""
        stored = self._stored.get(partition)
        return None if stored is None else stored.position

    def intent(self, partition: TopicPartition) -> CopyIntent | None:
        """The committed intent."""
        stored = self._stored.get(partition)
        return None if stored is None else stored.intent

    def note_log_start(self, partition: TopicPartition, target_offset: int) -> None:
        """The target's log start, as in a produce response. The next update removes the chunks below that offset."""
        self._log_starts[partition] = target_offset

    def prepare(self, updates: Mapping[TopicPartition, PositionUpdate]) -> list[NewRecord]:
        """The records for the offsets topic. A position from `PartitionStop.resumed` is committed without runs."""
        self._pending, self._chunks = {}, {}
        records: list[NewRecord] = []
        timestamp_ms = now_ms()
        for partition, (position, runs, intent) in updates.items():
            before = self._stored.get(partition)
            tree, marks = _continued(before, position, runs)
            log_start = self._log_starts.pop(partition, 0)
            if tree.levels and tree.floor < log_start <= position.target_offset:
                tree = tree.without_expired(log_start)
            tree, chunks = tree.appended([*marks, *runs] if marks else runs)
            is_same = before is not None and tree.levels is before.tree.levels
            levels = before.encoded_levels if before and is_same else encode_levels(tree.levels)
            self._pending[partition] = StoredPosition(position, tree, levels, intent)
            if chunks:
                self._chunks[partition] = chunks
                key = position_key(partition)
                for level, number, value, *_ in chunks:
                    records.append(NewRecord(b"%b:%d:%d" % (key, level, number), value, (), timestamp_ms))
        return records

    def position_records(self, chunk_offsets: Sequence[int]) -> list[NewRecord]:
        """The records for the positions topic. `chunk_offsets`: the offset of each record of `prepare`, in order."""
        assert len(chunk_offsets) == sum(map(len, self._chunks.values())), "each chunk needs its offset"
        offsets = iter(chunk_offsets)
        for partition, chunks in self._chunks.items():
            position, tree, _, intent = self._pending[partition]
            tree = tree.linked(zip(chunks, offsets, strict=False))
            self._pending[partition] = StoredPosition(position, tree, encode_levels(tree.levels), intent)
        self._chunks = {}
        timestamp_ms = now_ms()
        return [
            NewRecord(position_key(partition), stored.encode(), (), timestamp_ms)
            for partition, stored in self._pending.items()
        ]

    def committed(self) -> None:
        assert not self._chunks, "the position records were not made"
        self._stored.update(self._pending)
        self._pending = {}


def _continued(
    before: StoredPosition | None, position: CopyPosition, runs: Sequence[OffsetRun]
) -> tuple[RunTree, list[OffsetRun]]:
    """The tree that takes the runs, and the run of length 0 that goes before them where a sequence of offsets begins.

    Such a run at source offset 0 states that no earlier record of the source partition is on the target."""
    source, target = runs[0][:2] if runs else (position.source_offset, position.target_offset)
    whole = [OffsetRun(0, target, 0)]
    if before is None:
        return RunTree(floor=target), whole if target == 0 else []
    old, tree = before[:2]
    if position.source_topic_id != old.source_topic_id or position.target_topic_id != old.target_topic_id:
        return tree.emptied(target), whole
    if source < old.source_offset or target < old.target_offset:
        truncated = tree._replace(generation=tree.generation + 1, floor=min(tree.floor, target))
        return truncated, [OffsetRun(source, target, 0)]
    return tree, []
