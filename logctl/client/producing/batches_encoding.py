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
_SLICED_BYTES: Final = 400
"""From this mean size on, a slice for each record is quicker than a mask for all bytes."""


class SourceRows(NamedTuple):
    """One row for each record. `bodies` has the bodies end to end; `first_rows` has the first row of each batch, and
    the number of rows as its last entry."""

    offsets: Numbers
    timestamps_ms: Numbers
    epochs: Numbers
    body_bytes: Numbers
    bodies: Bytes
    first_rows: list[int]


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
    starts, ends = body[is_kept], columns.end[is_kept]
    bodies = _joined(data, starts, ends)
    return SourceRows(offsets[is_kept], timestamps_ms[is_kept], epochs[is_kept], ends - starts, bodies, first_rows)


def chosen_rows(rows: SourceRows, chosen: Numbers) -> SourceRows:
    """Return a copy of the rows with these ascending numbers, as one batch."""
    sizes, ends = rows.body_bytes[chosen], np.cumsum(rows.body_bytes)[chosen]
    columns = rows.offsets[chosen], rows.timestamps_ms[chosen], rows.epochs[chosen], sizes
    return SourceRows(*columns, _sliced(rows.bodies, ends - sizes, ends), [0, len(chosen)])


def _sliced(data: Bytes, starts: Numbers, ends: Numbers) -> Bytes:
    view, bounds = data.data, zip(starts.tolist(), ends.tolist(), strict=True)
    return np.frombuffer(b"".join([view[start:end] for start, end in bounds]), np.uint8)


def _joined(data: Bytes, starts: Numbers, ends: Numbers) -> Bytes:
    """Return the bytes of these ascending ranges, end to end."""
    if len(data) >= _SLICED_BYTES * len(starts):
        return _sliced(data, starts, ends)
    return data[_mask(len(data), starts, ends)]


def _spread(joined: Bytes, starts: Numbers, ends: Numbers) -> Bytes:
    """Return the reverse of `_joined`, with zeros between the ranges."""
    data = np.zeros(ends[-1], np.uint8)
    if len(data) < _SLICED_BYTES * len(starts):
        data[_mask(len(data), starts, ends)] = joined
        return data
    source, target, at = joined.data, data.data, 0
    for start, end in zip(starts.tolist(), ends.tolist(), strict=True):
        target[start:end] = source[at : (at := at + end - start)]
    return data


def _mask(size: int, starts: Numbers, ends: Numbers) -> NDArray[np.bool_]:
    """Return whether each position lies in one of these ascending ranges."""
    gaps, is_inside = np.append(0, ends), np.ones(size, np.bool_)
    lengths = np.append(starts, size) - gaps
    for row in np.flatnonzero(lengths > LONGEST_HEAD_BYTES).tolist():  # records that are left out
        is_inside[gaps[row] : gaps[row] + lengths[row]] = False
        lengths[row] = 0
    is_inside[_positions(gaps, lengths)] = False
    return is_inside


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
    data = _spread(rows.bodies, starts + head_bytes, ends)
    _write_varints(data, starts, length)
    _write_varints(data, starts + length_bytes + 1, since)
    _write_varints(data, starts + head_bytes - delta_bytes, delta)
    lasts = firsts + counts - 1
    view = data.data
    payloads = [view[start:end] for start, end in zip(starts[firsts].tolist(), ends[lasts].tolist(), strict=True)]
    max_ms, epochs = np.maximum.reduceat(rows.timestamps_ms, firsts).tolist(), rows.epochs[lasts].tolist()
    runs = _source_runs(rows.offsets, firsts)
    return list(map(EncodedRecords, payloads, counts.tolist(), base_ms.tolist(), max_ms, runs, epochs))


def _source_runs(offsets: Numbers, firsts: Numbers) -> list[list[SourceRun]]:
    begins_run = np.diff(offsets, prepend=0) != 1
    begins_run[firsts] = True
    run_rows = np.flatnonzero(begins_run)
    runs = list(zip(offsets[run_rows].tolist(), np.diff(run_rows, append=len(offsets)).tolist(), strict=True))
    bounds = np.searchsorted(run_rows, firsts).tolist()
    return [runs[start:end] for start, end in zip(bounds, [*bounds[1:], len(runs)], strict=True)]


def _positions(starts: Numbers, lengths: Numbers) -> Numbers:
    """Every position in these ranges."""
    positions: Numbers = np.repeat(starts - (np.cumsum(lengths) - lengths), lengths)
    positions += np.arange(len(positions))
    return positions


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
