"""Finds the JSON documents of a column that have a given *frame*: the same text around their scalar values.

Theory of operation. All rows advance together. A step compares the next piece of the frame, or passes over a scalar.
A row has the frame if every step succeeds and the last step ends where the row ends. If the frame is that of valid
JSON, so is each such row, with the same names at the same places.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray

from logctl.wire.record_chunk import BinaryColumn
from logctl.wire.record_columns import Flags, Numbers

JsonFrame = tuple[bytes, ...]
"""The pieces of text before, between and behind the scalars."""

_TOKEN: Final = re.compile(rb'"(?:[^"\\]++|\\.)*+"(?P<colon>\s*+:)?|[-+.\w]++')
"""A name or a scalar of valid JSON."""
_QUOTE, _BACKSLASH = b'"\\'
_IS_SHORT_ESCAPE: Final = np.array([byte in b'"bfnrt' for byte in range(256)])
_LONGEST_NUMBER_BYTES: Final = 40

_DIGITS, _DELIMITERS = b"0123456789", b",]} \n\r\t"
_GRAMMAR: Final[dict[str, dict[bytes, str]]] = {
    "invalid": {},
    "ended": {bytes(range(256)): "ended"},
    "start": {b'"': "ended", b"-": "sign", b"0": "zero", _DIGITS[1:]: "integer", b"t": "t", b"f": "f", b"n": "n"},
    "sign": {b"0": "zero", _DIGITS[1:]: "integer"},
    "zero": {b".": "point", b"eE": "e", _DELIMITERS: "ended"},
    "integer": {_DIGITS: "integer", b".": "point", b"eE": "e", _DELIMITERS: "ended"},
    "point": {_DIGITS: "fraction"},
    "fraction": {_DIGITS: "fraction", b"eE": "e", _DELIMITERS: "ended"},
    "e": {b"+-": "exponent sign", _DIGITS: "exponent"},
    "exponent sign": {_DIGITS: "exponent"},
    "exponent": {_DIGITS: "exponent", _DELIMITERS: "ended"},
    **{
        word[:length]: {word[length].encode(): word[: length + 1]}
        for word in ("true", "false", "null")
        for length in range(1, len(word))
    },
    **{word: {_DELIMITERS: "ended"} for word in ("true", "false", "null")},
}
"""The scalars of RFC 8259: for each state, the next state by the next byte. A string is left to the caller."""
_ENDED, _START = 1, 2


def _transitions() -> NDArray[np.int64]:
    """Return the grammar as an array of states, whose index is 256 * state + byte."""
    states = list(_GRAMMAR)
    table = np.zeros((len(states), 256), np.int64)
    for row, steps in zip(table, _GRAMMAR.values(), strict=True):
        for characters, state in steps.items():
            row[list(characters)] = states.index(state)
    return table.ravel()


_TRANSITIONS: Final = _transitions()


def split_frame(document: bytes) -> tuple[JsonFrame, list[bytes]]:
    """Return the frame and the scalars of valid JSON."""
    scalars = [token for token in _TOKEN.finditer(document) if not token["colon"]]
    starts, ends = [0, *(token.end() for token in scalars)], [*(token.start() for token in scalars), len(document)]
    return tuple(document[start:end] for start, end in zip(starts, ends, strict=True)), [token[0] for token in scalars]


def filled_frame(frame: JsonFrame, scalars: Sequence[bytes]) -> bytes:
    return b"".join(piece + scalar for piece, scalar in zip(frame, [*scalars, b""], strict=True))


def rows_with_frame(documents: BinaryColumn, rows: Numbers, frame: JsonFrame) -> tuple[Numbers, Numbers]:
    """Return those of the rows that have the frame, and for each of them the starts of the pieces in the column's data.

    Rows are left out that have a very long number, or one of the escapes \\u, \\/ and \\\\. So each scalar of the
    result is written as a JSON encoder would write it again."""
    data, text = documents.data, b"".join(frame)
    rows = rows[np.diff(documents.bounds)[rows] >= len(text)]
    if not len(rows):
        return rows, np.zeros((0, len(frame)), np.int64)
    quotes, odd_counts = _scan_text(documents)
    line_breaks_and_tabs = sum(map(text.count, b"\n\r\t"))
    at, is_match = documents.bounds[rows], odd_counts[rows] == line_breaks_and_tabs  # so no scalar has an odd byte
    starts = np.zeros((len(frame), len(rows)), np.int64)
    for number, piece in enumerate(frame):
        if number:
            at, is_valid = _scalar_ends(data, quotes, at)
            is_match &= is_valid
        windows = np.ndarray((len(data) - len(piece) + 1,), f"S{len(piece)}", data, strides=(1,))
        is_match &= windows[np.minimum(at, len(windows) - 1)] == piece
        starts[number], at = at, at + len(piece)
        if not is_match.any():
            break
    is_match &= at == documents.bounds[rows + 1]
    return rows[is_match], starts.T[is_match]


def _scan_text(documents: BinaryColumn) -> tuple[Numbers, Numbers]:
    """Return the positions of the quotes that are not escaped, followed by the end of the data; and the number of odd
    bytes in each row: control characters, backslashes of other than short escapes, and what may not be UTF-8."""
    data = documents.data
    is_quote, is_odd = np.append(data == _QUOTE, True), data < ord(" ")
    if data.max() >= 0x80:
        try:
            str(data.data, "utf-8")  # a frame begins and ends with ASCII, so no character spans two of its rows
        except UnicodeDecodeError:
            is_odd |= data >= 0x80
    backslashes = np.flatnonzero(data[:-1] == _BACKSLASH)
    is_odd[backslashes] = ~_IS_SHORT_ESCAPE[data[backslashes + 1]]
    is_quote[backslashes + 1] = False
    return np.flatnonzero(is_quote), np.diff(np.searchsorted(np.flatnonzero(is_odd), documents.bounds))


def _scalar_ends(data: NDArray[np.uint8], quotes: Numbers, starts: Numbers) -> tuple[Numbers, Flags]:
    """Return the position behind each scalar, and whether the scalar is valid."""
    states, ends = np.full(len(starts), _START), starts.copy()
    for _ in range(_LONGEST_NUMBER_BYTES):
        states = _TRANSITIONS.take(256 * states + data.take(ends, mode="clip"))
        if not (is_inside := states > _START).any():
            break
        ends += is_inside
    if (is_string := data.take(starts, mode="clip") == _QUOTE).any():
        ends = np.where(is_string, quotes.take(np.searchsorted(quotes, starts + 1), mode="clip") + 1, ends)
    return ends, states == _ENDED
