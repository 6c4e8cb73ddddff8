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
    is_body = np.ones(len(data), np.bool_)
    is_body[_positions(columns.start[is_kept], (body - columns.start)[is_kept])] = False
    kept_counts = np.add.reduceat(is_kept, columns.first_rows, dtype=np.int64)
    dropped_counts = np.diff(columns.first_rows, append=len(offsets)) - kept_counts
    for batch in np.flatnonzero(dropped_counts).tolist():
        first = columns.first_rows[batch]
        is_body[columns.start[first] : columns.end[first + dropped_counts[batch] - 1]] = False
    first_rows = [0, *np.cumsum(kept_counts).tolist()]
    body_bytes = (columns.end - body)[is_kept]
    return SourceRows(offsets[is_kept], timestamps_ms[is_kept], epochs[is_kept], body_bytes, data[is_body], first_rows)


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
    data = np.zeros(ends[-1], np.uint8)
    is_body = np.ones(len(data), np.bool_)
    is_body[_positions(starts, head_bytes)] = False
    data[is_body] = rows.bodies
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
