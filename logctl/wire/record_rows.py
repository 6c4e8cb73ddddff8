"""The records of many batches as rows of arrays, so that a search makes objects of only a few of them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from logctl.wire import record_columns
from logctl.wire.compression import DEFAULT_LIMIT_BYTES
from logctl.wire.errors import WireError
from logctl.wire.record_columns import Bytes, Flags, Numbers
from logctl.wire.records import BatchHeader, InvalidRecord, Record, check_batch, read_header_section, record_data

_GROUP_BYTES: Final = 4 << 20
"""Of records without compression. Smaller groups need more steps, and larger ones leave the processor's cache."""
_SMALL_GROUP_BYTES: Final = 1 << 20
_FEW_RECORDS: Final = 1000
"""A small group is enough if it has only so many records, which need few steps."""
_LONGEST_START_BYTES: Final = 11
"""Of length, attributes and timestamp delta. A longer start may have a varint of more than 64 bits."""
_MALFORMED: Final = "A record is malformed"


class Parts(NamedTuple):
    """Where keys, values or the parts of headers lie, and the row of each. `length` is -1 for null."""

    row: Numbers
    start: Numbers
    length: Numbers


class RecordRows:
    """The records of batches that each have at least one. Raises InvalidRecord for every batch that `read_records`
    refuses, and for a few unusual batches that it accepts."""

    def __init__(self, headers: Sequence[BatchHeader], payloads: Sequence[memoryview]) -> None:
        columns = record_columns.read(payloads, [header.count for header in headers])
        value, value_length, self._sections = record_columns.value_positions(columns)
        self._columns, self._headers = columns, headers
        self.data = columns.data
        self.array: Bytes = np.frombuffer(columns.data, np.uint8)
        self.count = len(columns.start)
        self.starts, self.ends = columns.start, columns.end
        rows = np.arange(self.count)
        self.keys = Parts(rows, columns.key, columns.key_length)
        self.values = Parts(rows, value, value_length)
        self.offsets = columns.of_batches([header.base_offset for header in headers]) + columns.delta
        self._check_starts()
        try:
            self.header_names, self.header_values = self._header_parts()
        except IndexError:
            raise InvalidRecord(_MALFORMED) from None

    def _check_starts(self) -> None:
        columns, array = self._columns, self.array
        is_negative = (array.take(columns.start) | array.take(columns.tail)) & 1
        if is_negative.any() or (columns.tail - columns.start).max() > _LONGEST_START_BYTES:
            raise InvalidRecord(_MALFORMED)
        is_null = columns.key_length < 0
        if is_null.any() and (array.take(record_columns.key_length_positions(columns)[is_null]) != 1).any():
            raise InvalidRecord(_MALFORMED)

    def _header_parts(self) -> tuple[Parts, Parts]:
        """Return the names and the values of all headers. A step reads one header of every record that has more."""
        left, at = record_columns.signed_numbers(self.array, self._sections)
        rows = self.keys.row
        names = [Parts(rows[:0], rows[:0], rows[:0])]
        values = names.copy()
        while True:
            is_over = left == 0
            if (left < 0).any() or ((at != self.ends[rows]) & is_over).any():
                raise InvalidRecord(_MALFORMED)
            if is_over.all():
                return _joined(names), _joined(values)
            rows, at, left = rows[~is_over], at[~is_over], left[~is_over] - 1
            for found, shortest in ((names, 0), (values, -1)):
                length, at = record_columns.signed_numbers(self.array, at)
                if (length < shortest).any() or (np.maximum(length, 0) > self.ends[rows] - at).any():
                    raise InvalidRecord(_MALFORMED)
                found.append(Parts(rows, at, length))
                at = at + np.maximum(length, 0)

    def timestamps_ms(self) -> Numbers:
        of_batches, headers = self._columns.of_batches, self._headers
        created_ms = of_batches([header.base_timestamp for header in headers]) + self._columns.since
        if not any(header.has_log_append_time for header in headers):
            return created_ms
        is_appended = of_batches([header.has_log_append_time for header in headers])
        return np.where(is_appended, of_batches([header.max_timestamp for header in headers]), created_ms)

    def flags(self, rows: Numbers) -> Flags:
        """Return a flag for each row, which is set for these rows."""
        flags = np.zeros(self.count, np.bool_)
        flags[rows] = True
        return flags

    def records(self, rows: Numbers) -> list[Record]:
        if not len(rows):
            return []
        data, new = self.data, tuple.__new__  # Record() is a Python function, and slower
        columns = (self.offsets, self.timestamps_ms(), *self.keys[1:], *self.values[1:], self._sections, self.ends)
        return [
            new(
                Record,
                (
                    offset,
                    timestamp_ms,
                    None if key_length < 0 else data[key : key + key_length],
                    None if value_length < 0 else data[value : value + value_length],
                    read_header_section(data[section:end]) if data[section] else (),
                ),
            )
            for offset, timestamp_ms, key, key_length, value, value_length, section, end in zip(
                *(column[rows].tolist() for column in columns), strict=True
            )
        ]

    def by_batch(self, is_picked: Flags, since: int, until: int) -> Iterator[PickedBatch]:
        """Yield the picked records of each batch, from the offset `since` to before `until`."""
        is_within = (self.offsets >= since) & (self.offsets < until)
        counts = np.add.reduceat(is_within, self._columns.first_rows, dtype=np.int64).tolist()
        rows = np.flatnonzero(is_picked & is_within)
        bounds = [*np.searchsorted(rows, self._columns.first_rows).tolist(), len(rows)]
        records = self.records(rows)
        for (first, end), count, header in zip(pairwise(bounds), counts, self._headers, strict=True):
            yield records[first:end], count, header


PickedBatch = tuple[list[Record], int, BatchHeader]
"""The picked records of a batch, the number of records from which they were picked, and the batch's header."""


def _joined(parts: Sequence[Parts]) -> Parts:
    return Parts(*map(np.concatenate, zip(*parts, strict=True)))


def picked_batches(
    batches: Iterable[memoryview], pick: Callable[[RecordRows], Flags], since: int, until: int
) -> Iterator[PickedBatch | memoryview]:
    """Yield the picked records of each batch, in order. A batch that is empty or may be damaged is yielded as it is,
    for `read_records`."""
    group: list[tuple[memoryview, BatchHeader, memoryview]] = []
    size = count = 0

    def picked() -> Iterable[PickedBatch | memoryview]:
        if not group:
            return ()
        stored, headers, payloads = zip(*group, strict=True)
        group.clear()
        try:
            rows = RecordRows(headers, payloads)
        except InvalidRecord:
            return stored
        return rows.by_batch(pick(rows), since, until)

    for batch in batches:
        try:
            header = check_batch(batch)
            payload = record_data(header, batch, DEFAULT_LIMIT_BYTES) if header.count else None
        except WireError:
            payload = None
        if payload is not None:
            group.append((batch, header, payload))
            size, count = size + len(payload), count + header.count
        if payload is None or size >= (_SMALL_GROUP_BYTES if count <= _FEW_RECORDS else _GROUP_BYTES):
            yield from picked()
            size = count = 0
        if payload is None:
            yield batch
    yield from picked()
