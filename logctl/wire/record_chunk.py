"""Many records of one topic as arrays, in Apache Arrow's layout."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from logctl.wire import record_columns
from logctl.wire.records import BatchHeader

_LONGEST_GAP_BYTES: Final = 80
_ID_HEADER_END: Final = b"_schema_id"


class BinaryColumn(NamedTuple):
    """Row i is `data[bounds[i] : bounds[i + 1]]`, or null where `is_present[i]` is false."""

    bounds: NDArray[np.int64]
    data: NDArray[np.uint8]
    is_present: NDArray[np.bool_]

    @classmethod
    def from_list(cls, rows: Sequence[bytes | None]) -> BinaryColumn:
        bounds = np.cumsum([0, *(len(row or b"") for row in rows)], dtype=np.int64)
        data = np.frombuffer(b"".join(row or b"" for row in rows), np.uint8)
        return cls(bounds, data, np.array([row is not None for row in rows], np.bool_))

    @classmethod
    def gathered(cls, data: NDArray[np.uint8], starts: NDArray[np.int64], lengths: NDArray[np.int64]) -> BinaryColumn:
        """A copy of ranges of `data` that ascend and do not overlap. Length -1 is null."""
        sizes = np.maximum(lengths, 0)
        bounds = np.zeros(len(starts) + 1, np.int64)
        np.cumsum(sizes, out=bounds[1:])
        if not bounds[-1]:
            return cls(bounds, np.zeros(0, np.uint8), lengths >= 0)
        runs = np.empty(2 * len(starts), np.int64)
        runs[0], runs[2::2], runs[1::2] = starts[0], starts[1:] - (starts + sizes)[:-1], sizes
        is_copied = np.repeat(np.tile(np.array([False, True]), len(starts)), runs)
        return cls(bounds, data[: len(is_copied)][is_copied], lengths >= 0)

    @classmethod
    def joined(cls, columns: Sequence[BinaryColumn]) -> BinaryColumn:
        """Return a copy of the rows of all columns."""
        bounds = np.concatenate([np.zeros(1, np.int64), *(np.diff(column.bounds) for column in columns)]).cumsum()
        data = np.concatenate([column.data[column.bounds[0] : column.bounds[-1]] for column in columns])
        return cls(bounds, data, np.concatenate([column.is_present for column in columns]))

    def selected(self, is_kept: NDArray[np.bool_]) -> BinaryColumn:
        lengths = np.where(self.is_present, np.diff(self.bounds), -1)
        return self.gathered(self.data, self.bounds[:-1][is_kept], lengths[is_kept])

    def sliced(self, first: int, end: int) -> BinaryColumn:
        """Return the rows from `first` up to `end`, exclusive, without copying their data."""
        bounds = self.bounds[first : end + 1]
        return BinaryColumn(bounds - bounds[0], self.data[bounds[0] : bounds[-1]], self.is_present[first:end])

    def row(self, number: int) -> bytes:
        """Return the bytes of a row that is not null."""
        return self.data[self.bounds[number] : self.bounds[number + 1]].tobytes()

    def to_list(self) -> list[bytes | None]:
        data = self.data.tobytes()
        spans = zip(pairwise(self.bounds.tolist()), self.is_present.tolist(), strict=True)
        return [data[start:end] if is_present else None for (start, end), is_present in spans]


class RecordChunk(NamedTuple):
    """One row for each record; the offsets of a partition ascend. `timestamps_ms` is -1 for a record without a time.

    `headers`: the header section of each record as it is stored, or None if the reader did not ask for headers.
    `id_headers`: the same, if a header may hold a schema id that the keys and values still lack."""

    partitions: NDArray[np.int32]
    offsets: NDArray[np.int64]
    timestamps_ms: NDArray[np.int64]
    keys: BinaryColumn
    values: BinaryColumn
    headers: BinaryColumn | None = None
    id_headers: BinaryColumn | None = None

    @property
    def rows(self) -> int:
        return len(self.offsets)

    @classmethod
    def joined(cls, chunks: Sequence[RecordChunk]) -> RecordChunk:
        """Return a copy of the rows of all chunks, which must have the same kinds of headers."""
        partitions, offsets, timestamps_ms, keys, values, headers, id_headers = zip(*chunks, strict=True)
        return cls(
            np.concatenate(partitions),
            np.concatenate(offsets),
            np.concatenate(timestamps_ms),
            BinaryColumn.joined(keys),
            BinaryColumn.joined(values),
            None if headers[0] is None else BinaryColumn.joined(headers),
            None if id_headers[0] is None else BinaryColumn.joined(id_headers),
        )

    def sliced(self, first: int, end: int) -> RecordChunk:
        """Return the rows from `first` up to `end`, exclusive, without copying their data."""
        return RecordChunk(
            self.partitions[first:end],
            self.offsets[first:end],
            self.timestamps_ms[first:end],
            self.keys.sliced(first, end),
            self.values.sliced(first, end),
            None if self.headers is None else self.headers.sliced(first, end),
            None if self.id_headers is None else self.id_headers.sliced(first, end),
        )

    def selected(self, is_kept: NDArray[np.bool_]) -> RecordChunk:
        return RecordChunk(
            self.partitions[is_kept],
            self.offsets[is_kept],
            self.timestamps_ms[is_kept],
            self.keys.selected(is_kept),
            self.values.selected(is_kept),
            None if self.headers is None else self.headers.selected(is_kept),
            None if self.id_headers is None else self.id_headers.selected(is_kept),
        )


class UnpackedBatch(NamedTuple):
    """A batch with at least one record. `payload`: its records without compression. Only the offsets from `since` up
    to `until`, exclusive, are wanted."""

    partition: int
    header: BatchHeader
    payload: memoryview
    since: int
    until: int


def chunk_of(
    batches: Sequence[UnpackedBatch],
    *,
    with_keys: bool = True,
    with_values: bool = True,
    with_headers: bool = False,
    pads_json: bool = False,
) -> RecordChunk:
    """The wanted records of the batches. Keys or values that are not asked for are empty, or null where the record's
    are. `pads_json`: values that begin with `{` may have spaces appended, which saves a copy. Raises InvalidRecord."""
    partitions, headers, payloads, since, until = zip(*batches, strict=True)
    columns = record_columns.read(payloads, [header.count for header in headers], is_text=pads_json)
    value, value_length, header_section = record_columns.value_positions(columns)
    data = np.frombuffer(columns.data, np.uint8)
    timestamps_ms = columns.of_batches([header.base_timestamp for header in headers]) + columns.since
    if any(header.has_log_append_time for header in headers):
        is_appended = columns.of_batches([header.has_log_append_time for header in headers])
        appended_ms = columns.of_batches([header.max_timestamp for header in headers])
        timestamps_ms = np.where(is_appended, appended_ms, timestamps_ms)
    keys = BinaryColumn.gathered(data, columns.key, columns.key_length if with_keys else columns.key_length.clip(max=0))
    section_bytes = columns.end - header_section
    has_ids = section_bytes.max() > len(_ID_HEADER_END) and _ID_HEADER_END in columns.data
    sections = BinaryColumn.gathered(data, header_section, section_bytes) if with_headers or has_ids else None
    values = _padded_json(data, value, value_length) if pads_json and with_values and not has_ids else None
    chunk = RecordChunk(
        columns.of_batches(partitions).astype(np.int32),
        columns.of_batches([header.base_offset for header in headers]) + columns.delta,
        timestamps_ms,
        keys,
        values or BinaryColumn.gathered(data, value, value_length if with_values else value_length.clip(max=0)),
        sections if with_headers else None,
        sections if has_ids else None,
    )
    if all(batch.since <= batch.header.base_offset and batch.header.last_offset < batch.until for batch in batches):
        return chunk
    return chunk.selected((chunk.offsets >= columns.of_batches(since)) & (chunk.offsets < columns.of_batches(until)))


def _padded_json(data: NDArray[np.uint8], starts: NDArray[np.int64], lengths: NDArray[np.int64]) -> BinaryColumn | None:
    """The values where they lie, with the bytes between them overwritten by spaces, as many at a time as the shortest
    gap has. None if a value is no JSON object, or if copying the values takes less time."""
    gaps, gap_ends = (starts + lengths)[:-1], starts[1:]
    if lengths.min() < 1 or (data.take(starts) != ord("{")).any():
        return None
    gap_bytes = gap_ends - gaps
    longest_bytes = int(gap_bytes.max(initial=1))
    if longest_bytes > _LONGEST_GAP_BYTES:
        return None
    width = int(gap_bytes.min(initial=longest_bytes))
    windows, last_windows = np.ndarray((len(data) - width + 1,), f"V{width}", data, strides=(1,)), gap_ends - width
    for step in range(0, longest_bytes, width):
        windows[np.minimum(gaps + step, last_windows)] = np.void(b" " * width)
    bounds = np.append(starts, starts[-1] + lengths[-1])
    return BinaryColumn(bounds - bounds[0], data[bounds[0] : bounds[-1]], np.ones(len(starts), np.bool_))
