"""Writes the records of many source batches into new batches, with array operations.

    length | attributes | timestamp delta | offset delta | key length | key | value length | value | headers
    `--------------------- head -----------------------' `-------------------- body --------------------'

Only the head of a record depends on its batch. Heads are encoded anew, and bodies are copied byte for byte.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from logctl.client.producing.batches import SourceRun
from logctl.wire import record_columns
from logctl.wire.record_columns import Bytes, Numbers
from logctl.wire.records import BatchHeader, InvalidRecord

LONGEST_HEAD_BYTES: Final = 5 + 1 + 10 + 5


class SourceRows(NamedTuple):
    """One row for each record. `body_starts` are positions in `data`. `first_rows` has the first row of each batch,
    and the number of rows as its last entry."""

    offsets: Numbers
    timestamps_ms: Numbers
    epochs: Numbers
    body_starts: Numbers
    body_bytes: Numbers
    data: Bytes
    first_rows: list[int]

    def chosen(self, rows: Numbers) -> SourceRows:
        """Return the rows with these numbers, as one batch. Only `data` is shared."""
        columns = self.offsets, self.timestamps_ms, self.epochs, self.body_starts, self.body_bytes
        offsets, timestamps_ms, epochs, starts, sizes = (column[rows] for column in columns)
        return SourceRows(offsets, timestamps_ms, epochs, starts, sizes, self.data, [0, len(rows)])

    def bodies(self) -> list[memoryview]:
        view, bounds = self.data.data, zip(self.body_starts.tolist(), self.body_bytes.tolist(), strict=True)
        return [view[start : start + size] for start, size in bounds]

    def with_bodies(self, bodies: Sequence[bytes | memoryview]) -> SourceRows:
        """Return the same rows with other bodies."""
        sizes, data = np.fromiter(map(len, bodies), np.int64), np.frombuffer(b"".join(bodies), np.uint8)
        return self._replace(body_starts=np.cumsum(sizes) - sizes, body_bytes=sizes, data=data)


class EncodedRecords(NamedTuple):
    """The records of one new batch, without compression."""

    payload: memoryview
    record_count: int
    base_timestamp_ms: int
    max_timestamp_ms: int
    source_runs: list[SourceRun]
    source_epoch: int


def read_rows(headers: Sequence[BatchHeader], payloads: Sequence[memoryview], since: Sequence[int]) -> SourceRows:
    """The records of each batch from its offset in `since` on, with the timestamps that a consumer gets.

    Raises InvalidRecord."""
    columns = record_columns.read(payloads, [header.count for header in headers])
    record_columns.value_positions(columns)
    data = np.frombuffer(columns.data, np.uint8)[: -len(record_columns.PADDING)]
    ascends = np.diff(columns.delta, prepend=-1) > 0
    ascends[columns.first_rows] = columns.delta[columns.first_rows] >= 0
    ascends &= data[columns.tail] & 1 == 0  # the sign of the offset delta
    if not ascends.all() or (columns.delta > columns.of_batches([one.last_offset_delta for one in headers])).any():
        raise InvalidRecord("The record offsets in a batch do not ascend, or lie outside the batch's offset range")
    offsets = columns.of_batches([header.base_offset for header in headers]) + columns.delta
    timestamps_ms = columns.of_batches([header.base_timestamp for header in headers]) + columns.since
    if any(is_appended := [header.has_log_append_time for header in headers]):
        appended_ms = columns.of_batches([header.max_timestamp for header in headers])
        timestamps_ms = np.where(columns.of_batches(is_appended), appended_ms, timestamps_ms)
    epochs = columns.of_batches([header.leader_epoch for header in headers])
    is_kept = offsets >= columns.of_batches(since)
    body = record_columns.key_length_positions(columns)
    kept_counts = np.add.reduceat(is_kept, columns.first_rows, dtype=np.int64)
    first_rows = [0, *np.cumsum(kept_counts).tolist()]
    starts, sizes = body[is_kept], (columns.end - body)[is_kept]
    return SourceRows(offsets[is_kept], timestamps_ms[is_kept], epochs[is_kept], starts, sizes, data, first_rows)


def _copy_bodies(rows: SourceRows, target: Bytes, positions: Numbers) -> None:
    """Copy each body to its position in the target.

    An array operation moves items of one size. So bodies are grouped by the bit length of their size, and each is
    moved as two items that may overlap: its start, of the group's least size, and its end, which covers the rest."""
    groups = np.frexp(rows.body_bytes)[1]
    for group in np.flatnonzero(np.bincount(groups)).tolist():
        members = np.flatnonzero(groups == group)
        starts, sizes, places = rows.body_starts[members], rows.body_bytes[members], positions[members]
        least = int(sizes.min())
        _items(target, least)[places] = _items(rows.data, least)[starts]
        if rest := int(sizes.max()) - least:
            _items(target, rest)[places + sizes - rest] = _items(rows.data, rest)[starts + sizes - rest]


def _items(data: Bytes, size: int) -> NDArray[np.void]:
    """Return a view whose item at each position is the `size` bytes from that position on."""
    return np.ndarray((len(data) - size + 1,), f"V{size}", data, strides=(1,))


def encode(rows: SourceRows, cuts: list[int]) -> list[EncodedRecords]:
    """A batch begins at each row in `cuts`, which ascend from 0."""
    firsts, total = np.array(cuts, np.int64), len(rows.offsets)
    counts = np.diff(firsts, append=total)
    base_ms = rows.timestamps_ms[firsts]
    since = _zigzag(rows.timestamps_ms - np.repeat(base_ms, counts))
    delta = _zigzag(np.arange(total) - np.repeat(firsts, counts))
    since_bytes, delta_bytes = _varint_bytes(since), _varint_bytes(delta)
    length = _zigzag(1 + since_bytes + delta_bytes + rows.body_bytes)
    length_bytes = _varint_bytes(length)
    head_bytes = length_bytes + 1 + since_bytes + delta_bytes
    ends = np.cumsum(head_bytes + rows.body_bytes)
    starts = ends - head_bytes - rows.body_bytes
    data = np.empty(ends[-1], np.uint8)
    _copy_bodies(rows, data, starts + head_bytes)
    data[starts + length_bytes] = 0  # the attributes
    _write_varints(data, starts, length)
    _write_varints(data, starts + length_bytes + 1, since)
    _write_varints(data, starts + head_bytes - delta_bytes, delta)
    lasts = firsts + counts - 1
    view = data.data
    payloads = [view[start:end] for start, end in zip(starts[firsts].tolist(), ends[lasts].tolist(), strict=True)]
    max_ms, epochs = np.maximum.reduceat(rows.timestamps_ms, firsts).tolist(), rows.epochs[lasts].tolist()
    runs = _source_runs(rows.offsets, firsts)
    return list(map(EncodedRecords, payloads, counts.tolist(), base_ms.tolist(), max_ms, runs, epochs, strict=False))


def _source_runs(offsets: Numbers, firsts: Numbers) -> list[list[SourceRun]]:
    begins_run = np.diff(offsets, prepend=0) != 1
    begins_run[firsts] = True
    run_rows = np.flatnonzero(begins_run)
    runs = list(zip(offsets[run_rows].tolist(), np.diff(run_rows, append=len(offsets)).tolist(), strict=True))
    bounds = np.searchsorted(run_rows, firsts).tolist()
    return [runs[start:end] for start, end in zip(bounds, [*bounds[1:], len(runs)], strict=True)]


def _zigzag(numbers: Numbers) -> NDArray[np.uint64]:
    return ((numbers << 1) ^ (numbers >> 63)).view(np.uint64)


def _varint_bytes(numbers: NDArray[np.uint64]) -> Numbers:
    sizes = np.ones(len(numbers), np.int64)
    for bits in range(7, int(numbers.max()).bit_length(), 7):
        sizes += numbers >= 1 << bits
    return sizes


def _write_varints(data: Bytes, at: Numbers, numbers: NDArray[np.uint64]) -> None:
    while len(at):
        has_more = numbers >= 0x80
        data[at] = numbers.astype(np.uint8) & 0x7F | has_more.view(np.uint8) << 7
        at, numbers = at[has_more] + 1, numbers[has_more] >> np.uint64(7)
