"""The records of many batches as columns: where each lies, its offset and time, where its key is.

Theory of operation. A record begins with its length, so where it begins follows from the one before it. Batches do not
depend on each other, however: all of them advance together, one record at a step, and a step is a few operations on
arrays. Where few batches are left, `_starts_in` finds the records of one; a plain loop does that for short batches and
for records of 8 KiB and more. The fields of all records are then decoded at once.

    length | attributes | timestamp delta | offset delta | key length | key | value length | value | headers

All but the attributes (a byte) and the contents are varints with the sign in the lowest bit; length -1 means null.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple, cast

import numpy as np
from numpy.typing import NDArray

from logctl.wire.records import InvalidRecord

Bytes = NDArray[np.uint8]
Numbers = NDArray[np.int64]
Flags = NDArray[np.bool_]

PADDING: Final = b"\x00" * 8
"""Behind the last record, so that eight bytes can be read at once wherever a key begins."""

_FEWEST_TOGETHER: Final = 40
_FEWEST_MARKED: Final = 200
_MOST_MARKS: Final = 20
"""For each record, so that looking at all of them takes less time than a loop."""
_SMALLEST_RECORD_BYTES: Final = 7
_BLOCK_BYTES: Final = 128 << 10
_MOST_TEXT_MARKS: Final = 4
"""For each record."""
_OBJECT_END: Final = ord("}")
"""In front of the header count 0 in most records. Lengths of 8,000 to 8,063 bytes end with it, and are not guessed."""
_TOP_BIT_CLEAR: Final = (1 << 63) - 1
_TOO_LONG: Final = "A record is malformed: a varint field takes more than ten bytes"


class Columns(NamedTuple):
    """One row a record, in the order of the batches. Positions refer to `data`.

    `first_rows` has the row of each batch's first record. `since`: the timestamp delta, `tail`: the position behind it.
    `key_length` is -1 for null.
    """

    data: bytes
    first_rows: Numbers
    start: Numbers
    end: Numbers
    since: Numbers
    tail: Numbers
    delta: Numbers
    key: Numbers
    key_length: Numbers
    has_value: Flags

    def of_batches(self, values: Sequence[int] | Numbers) -> Numbers:
        """A value for each batch, repeated for each of its records."""
        counts = np.diff(self.first_rows, append=len(self.start))
        return np.repeat(np.asarray(values, np.int64), counts)


def read(payloads: Sequence[bytes | memoryview], counts: Sequence[int], *, is_text: bool = False) -> Columns:
    """The records of batches, given without compression and header; each has one at least. `is_text`: the values
    are likely to be text, which is quicker to scan; `data` is a bytearray then, for the caller to overwrite.

    Raises InvalidRecord."""
    joined = cast("bytes", (bytearray() if is_text else b"").join([*payloads, PADDING]))
    return read_joined(joined, [len(one) for one in payloads], counts, is_text=is_text)


def read_joined(joined: bytes, sizes: Sequence[int], counts: Sequence[int], *, is_text: bool = False) -> Columns:
    """As `read`, for payloads of these sizes that lie back to back, followed by PADDING."""
    data = np.frombuffer(joined, np.uint8)
    ends = np.cumsum(sizes, dtype=np.int64)
    begins = np.concatenate(([0], ends[:-1]))
    last_rows = np.cumsum(counts, dtype=np.int64)
    first_rows = last_rows - counts
    is_guessed = is_text and last_rows[-1] < _FEWEST_TOGETHER * max(counts)  # many batches are quicker together
    try:
        guessed = _starts_among_text(data, begins, first_rows, int(last_rows[-1])) if is_guessed else None
        start = _starts(data, begins, ends, first_rows, np.asarray(counts, np.int64)) if guessed is None else guessed
        end = np.append(start[1:], 0)
        end[last_rows - 1] = ends
        _, at = _numbers(data, start)
        since, tail = _numbers(data, at + 1)
        delta, at = _numbers(data, tail)
        key_length, key = _numbers(data, at)
        is_null = (key_length & 1).astype(np.bool_)
        key_length = (key_length >> 1) & _TOP_BIT_CLEAR
        key_length[is_null] = 0
        value = key + key_length
        if (key >= end).any() or (key_length >= end - key).any():
            raise InvalidRecord("A record is truncated or malformed: its key is incomplete")
        has_value = data[value] != 1
    except IndexError:
        raise InvalidRecord("The record batch is truncated or malformed: a record is incomplete") from None
    key_length[is_null] = -1
    since = ((since >> 1) & _TOP_BIT_CLEAR) ^ -(since & 1)
    return Columns(joined, first_rows, start, end, since, tail, delta >> 1, key, key_length, has_value)


class ValuePositions(NamedTuple):
    """`value_length` is -1 for null. A record's header section runs from `headers` to the record's end."""

    value: Numbers
    value_length: Numbers
    headers: Numbers


def value_positions(columns: Columns) -> ValuePositions:
    """Apart from `read`, because compaction needs no values. Raises InvalidRecord."""
    try:
        data = np.frombuffer(columns.data, np.uint8)
        length, value = signed_numbers(data, columns.key + np.maximum(columns.key_length, 0))
    except IndexError:
        raise InvalidRecord("The record batch is truncated or malformed: a record is incomplete") from None
    if (length < -1).any() or (np.maximum(length, 0) >= columns.end - value).any():
        raise InvalidRecord("A record is truncated or malformed: its value is incomplete")
    return ValuePositions(value, length, value + np.maximum(length, 0))


def key_length_positions(columns: Columns) -> Numbers:
    """From here to its end, a record does not depend on its place in a batch."""
    return _numbers(np.frombuffer(columns.data, np.uint8), columns.tail)[1]


def _advances() -> NDArray[np.int64]:
    """By how much a record moves the position on, by its first two bytes; 0 where its length takes more than these."""
    first, second = np.arange(256), np.arange(256)[:, None]
    long = np.where(second < 0x80, 2 + ((first & 0x7F | second << 7) >> 1), 0)
    return np.where(first < 0x80, 1 + (first >> 1), long).ravel()


_ADVANCES: Final = _advances()


def _starts(data: Bytes, begins: Numbers, ends: Numbers, first_rows: Numbers, counts: Numbers) -> Numbers:
    """Where each record begins. Raises InvalidRecord, IndexError."""
    starts = np.empty(int(counts.sum()), np.int64)
    order = np.argsort(-counts, kind="stable")
    positions, rows = begins[order], first_rows[order]
    words = np.ndarray((len(data) - 1,), "<u2", data, strides=(1,))
    together = np.searchsorted(-counts[order], -np.arange(int(counts.max()))).tolist()
    for active in together:
        if active < _FEWEST_TOGETHER:
            break
        at, places = positions[:active], rows[:active]
        starts[places] = at
        at += _ADVANCES.take(words[at])
        places += 1
    for batch in order[positions != ends[order]].tolist():
        row, count = int(first_rows[batch]), int(counts[batch])
        starts[row : row + count] = _starts_in(data[begins[batch] : ends[batch]], count) + begins[batch]
    return starts


def _starts_among_text(data: Bytes, begins: Numbers, first_rows: Numbers, count: int) -> Numbers | None:
    """Where each record begins, for all batches at once; None if keys, values or headers are in the way.

    Text has no zeros, so a zero with a possible length in front of it is the attributes of a record. The guess is
    proven if each record ends where the next one begins."""
    end = len(data) - len(PADDING)
    found, most = [], _MOST_TEXT_MARKS * count
    for begin in range(0, end - 1, _BLOCK_BYTES):
        block = data[begin : min(end, begin + _BLOCK_BYTES + 1)].view(np.int8)
        is_mark = block[1:] == 0
        is_mark &= block[:-1] > 0  # the last byte of a length
        is_mark &= block[:-1] != _OBJECT_END
        found.append(np.flatnonzero(is_mark) + begin)
        if (most := most - len(found[-1])) < 0:
            return None
    marks = np.concatenate([begins[:0], *found])
    marks -= data.take(marks - 1) >= 0x80  # before the first byte lies the padding
    first_bytes = data.take(marks)
    advances = _ADVANCES.take(np.multiply(data[1:].take(marks), 256, dtype=np.int64) + first_bytes)
    is_possible = (advances >= _SMALLEST_RECORD_BYTES) & (first_bytes & 1 == 0)
    starts, advances = marks[is_possible], advances[is_possible]
    if len(starts) != count:
        return None
    is_proven = (starts + advances == np.append(starts[1:], end)).all() and (starts[first_rows] == begins).all()
    return starts if is_proven else None


def _starts_in(data: Bytes, count: int) -> Numbers:
    """Where each record of one batch begins. Raises InvalidRecord, IndexError.

    In front of a record's attributes, which are 0, lies its length. So each zero may mark a record, and each mark leads
    to the next one by the length. Marks are followed from the first one, twice as many in each round.
    """
    if count < _FEWEST_MARKED or len(marks := np.flatnonzero(data[1:] == 0)) > _MOST_MARKS * count:
        return _walk(data.tobytes(), count)
    marks -= (marks > 0) & (data[marks - 1] >= 0x80)
    marks = np.append(marks, len(data))
    ends = marks[:-1] + _ADVANCES[np.multiply(data[marks[:-1] + 1], 256, dtype=np.int64) + data[marks[:-1]]]
    following = np.minimum(np.searchsorted(marks, ends), len(marks) - 1)
    following[marks[following] != ends] = len(marks) - 1
    following = np.append(following, len(marks) - 1)
    reached = np.zeros(1, np.int64)
    while len(reached) < count:
        reached = np.append(reached, following[reached])
        following = following[following]
    starts = marks[reached[:count]]
    is_whole = marks[0] == 0 and starts[-1] < len(data) and ends[reached[count - 1]] == len(data)
    return starts if is_whole else _walk(data.tobytes(), count)


def _walk(data: bytes, count: int) -> Numbers:
    """The same, record by record."""
    found = []
    at = 0
    for _ in range(count):
        found.append(at)
        length = data[at]
        at += 1
        if length >= 0x80 > data[at]:
            length, at = length & 0x7F | data[at] << 7, at + 1
        elif length >= 0x80:
            length, at = _long_number(data, length & 0x7F, at)
        at += length >> 1
    if at > len(data):
        raise InvalidRecord("The record batch is truncated or malformed: a record is incomplete")
    if at < len(data):
        raise InvalidRecord(f"The batch is malformed: {len(data) - at} extra bytes follow its records (count: {count})")
    return np.array(found)


def _long_number(data: bytes, number: int, at: int) -> tuple[int, int]:
    """A varint of which the lowest 7 bits were read, and the position behind it."""
    for shift in range(7, 64, 7):
        byte = data[at]
        at += 1
        number |= (byte & 0x7F) << shift
        if byte < 0x80:
            return number, at
    raise InvalidRecord(_TOO_LONG)


def signed_numbers(data: Bytes, at: Numbers) -> tuple[Numbers, Numbers]:
    """Return the numbers at these positions, and the positions behind them. Raises InvalidRecord, IndexError."""
    stored, following = _numbers(data, at)
    return ((stored >> 1) & _TOP_BIT_CLEAR) ^ -(stored & 1), following


def _numbers(data: Bytes, at: Numbers) -> tuple[Numbers, Numbers]:
    """The varints at these positions as they are stored, and the positions behind them."""
    first = data.take(at)
    value = (first & 0x7F).astype(np.int64)
    following = at + 1
    has_more = first >= 0x80
    shift = 7
    if np.count_nonzero(has_more) * 4 > len(at):  # reading a second byte everywhere is cheaper than picking rows
        second = data.take(following) * has_more
        value |= (second & 0x7F).astype(np.int64) << 7
        following += has_more
        has_more, shift = second >= 0x80, 14
    longer = np.flatnonzero(has_more)
    while len(longer):
        if shift > 63:
            raise InvalidRecord(_TOO_LONG)
        where = following[longer]
        byte = data[where].astype(np.int64)
        value[longer] |= (byte & 0x7F) << shift
        following[longer] = where + 1
        longer = longer[byte >= 0x80]
        shift += 7
    return value, following
