"""Buffers fetched records, and hands them out in an order that does not depend on the fetches. Pure.

The order is: stream time of the record's partition, input, partition, offset. Of two inputs, the later input of the
plan comes first. A partition's stream time never falls, so its unread records follow its last buffered record. A record
is *ready* when no partition with a backlog can precede it. Records of lookup tables precede all others.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Mapping, Sequence
from itertools import groupby, pairwise
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from logctl.services.sql.model.continuous.event_time import NO_TIME
from logctl.wire.record_chunk import RecordChunk

_Partition = tuple[str, int]
TopicChunks = dict[str, list[RecordChunk]]

MISTIMED: Final = NO_TIME - 1
"""In place of a ROWTIME: the record is left out and counted."""
_LOOKUP_TIME: Final = NO_TIME - 1
_RECORD_OVERHEAD_BYTES: Final = 64


class _BufferedRun(NamedTuple):
    """Consecutive records of one partition. `record_bytes`: their average size."""

    chunk: RecordChunk
    stream_times_ms: NDArray[np.int64]
    is_mistimed: NDArray[np.bool_]
    record_bytes: int

    def sliced(self, first: int, end: int) -> _BufferedRun:
        arrays = self.stream_times_ms[first:end], self.is_mistimed[first:end]
        return _BufferedRun(self.chunk.sliced(first, end), *arrays, self.record_bytes)


class ReadyRecords(NamedTuple):
    """`counts`: the ready records of each partition. `waiting_bytes`: the size of each partition's other records."""

    counts: dict[_Partition, int]
    size_bytes: int
    waiting_bytes: dict[_Partition, int]

    @property
    def records(self) -> int:
        return sum(self.counts.values())


class OrderedRecords(NamedTuple):
    """`counts` includes the `mistimed` records, and `chunks` does not. `next_offsets`: of the first record that stays
    in each partition's buffer."""

    chunks: TopicChunks
    counts: dict[_Partition, int]
    mistimed: int
    next_offsets: dict[_Partition, int]


class RecordOrder:
    """`timed_topics`: in the order of the plan. `stream_times_ms`: those that earlier steps have reached."""

    def __init__(self, timed_topics: Sequence[str], stream_times_ms: Mapping[_Partition, int]) -> None:
        self._ranks = {topic: -number for number, topic in enumerate(timed_topics)}
        self._times_ms = dict(stream_times_ms)
        self._runs: dict[_Partition, deque[_BufferedRun]] = {}

    @property
    def is_empty(self) -> bool:
        return not self._runs

    def add(self, topic: str, chunk: RecordChunk, row_times_ms: NDArray[np.int64]) -> None:
        """Buffer the records. Each run is copied, so that a partition that waits does not keep the whole chunk."""
        starts = (np.flatnonzero(np.diff(chunk.partitions)) + 1).tolist()
        for first, end in pairwise([0, *starts, chunk.rows]):
            partition = topic, int(chunk.partitions[first])
            if topic in self._ranks:
                times_ms = np.maximum.accumulate(row_times_ms[first:end])
                np.maximum(times_ms, self._times_ms.get(partition, NO_TIME), out=times_ms)
                self._times_ms[partition] = int(times_ms[-1])
            else:
                times_ms = np.full(end - first, _LOOKUP_TIME)
            part = RecordChunk.joined([chunk.sliced(first, end)]) if starts else chunk
            size_bytes = sum(column.data.size for column in (part.keys, part.values, part.headers) if column)
            is_mistimed = row_times_ms[first:end] == MISTIMED
            run = _BufferedRun(part, times_ms, is_mistimed, size_bytes // part.rows + _RECORD_OVERHEAD_BYTES)
            self._runs.setdefault(partition, deque()).append(run)

    def ready(self, backlog: Collection[_Partition], *, only_lookups: bool = False) -> ReadyRecords:
        """Count the records that no unread record of the partitions in `backlog` can precede."""
        unread = [(self._times_ms.get(key, NO_TIME), self._rank(key)) for key in backlog if key[0] in self._ranks]
        bound_ms, bound_rank = min(unread, default=(np.iinfo(np.int64).max, (0, 0)))
        counts, waiting_bytes, size_bytes = dict.fromkeys(self._runs, 0), dict.fromkeys(self._runs, 0), 0
        for partition, runs in self._runs.items():
            until_ms = _LOOKUP_TIME if only_lookups else bound_ms - (self._rank(partition) > bound_rank)
            for run in runs:
                count = int(run.stream_times_ms.searchsorted(until_ms, "right"))
                counts[partition] += count
                size_bytes += count * run.record_bytes
                waiting_bytes[partition] += (run.chunk.rows - count) * run.record_bytes
        return ReadyRecords(counts, size_bytes, waiting_bytes)

    def first(self, ready: ReadyRecords, max_records: int) -> OrderedRecords:
        """Return the first ready records, by partition. They stay in the buffer until `remove`."""
        counts = ready.counts if ready.records <= max_records else self._first_counts(ready, max_records)
        parts: TopicChunks = {}
        mistimed, next_offsets = 0, {}
        for partition, count in sorted(counts.items()):
            taken, kept = self._split(partition, count)
            for run in taken:
                mistimed += (left_out := int(np.count_nonzero(run.is_mistimed)))
                chunk = run.chunk.selected(~run.is_mistimed) if left_out else run.chunk
                parts.setdefault(partition[0], []).append(chunk)
            if kept:
                next_offsets[partition] = int(kept[0].chunk.offsets[0])
        chunks = {
            topic: [RecordChunk.joined([*alike]) for _, alike in groupby(of_topic, lambda part: not part.id_headers)]
            for topic, of_topic in parts.items()
        }
        return OrderedRecords(chunks, counts, mistimed, next_offsets)

    def remove(self, counts: Mapping[_Partition, int]) -> None:
        for partition, count in counts.items():
            _, self._runs[partition] = self._split(partition, count)
            if not self._runs[partition]:
                del self._runs[partition]

    def _rank(self, partition: _Partition) -> tuple[int, int]:
        return self._ranks.get(partition[0], 0), partition[1]

    def _first_counts(self, ready: ReadyRecords, records: int) -> dict[_Partition, int]:
        """Find the stream time of the last record without sorting. Records with that time are taken by rank."""
        times_ms = [
            (partition, run.stream_times_ms)
            for partition in sorted(ready.counts, key=self._rank)
            for run in self._split(partition, min(ready.counts[partition], records))[0]
        ]
        candidates_ms = np.concatenate([of_run for _, of_run in times_ms])
        last_ms = np.partition(candidates_ms, records - 1)[records - 1]
        ties_left = records - int(np.count_nonzero(candidates_ms < last_ms))
        counts = dict.fromkeys(ready.counts, 0)
        for partition, of_run in times_ms:
            earlier, until = of_run.searchsorted([last_ms, last_ms + 1]).tolist()
            ties = min(until - earlier, ties_left)
            counts[partition] += earlier + ties
            ties_left -= ties
        return counts

    def _split(self, partition: _Partition, count: int) -> tuple[list[_BufferedRun], deque[_BufferedRun]]:
        taken, kept = [], self._runs[partition].copy()
        while count:
            run = kept.popleft()
            if count < run.chunk.rows:
                kept.appendleft(run.sliced(count, run.chunk.rows))
                run = run.sliced(0, count)
            taken.append(run)
            count -= run.chunk.rows
        return taken, kept
