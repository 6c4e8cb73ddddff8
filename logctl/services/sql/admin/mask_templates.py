"""Masks many JSON objects without parsing each of them.

Theory of operation. Masking rules name places, and look only at strings that contain quotes. So they treat all other
objects alike that have the same frame: the same text around their scalars. For each frequent frame, the rules mask one
object that has numbers in place of its scalars. The numbers that are left mark which scalars may be shown, and the text
between them replaces everything else in the objects of that frame. Every other payload goes through the rules. Either
way, the result is that of the rules, byte for byte.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

import numpy as np

from logctl.admin.records.masks import MASK
from logctl.services.sql.model.json_frames import JsonFrame, filled_frame, rows_with_frame, split_frame
from logctl.wire.record_chunk import BinaryColumn
from logctl.wire.record_columns import Numbers

PayloadRule = Callable[[bytes | None], bytes | None]

_FEWEST_ROWS: Final = 500
"""The rules mask fewer rows in less time than it takes to find and to match frames."""
_SAMPLED_ROWS: Final = 32
_FEWEST_SAMPLED: Final = 3
"""Of a frame that gets a template. Each template takes a pass over the rows."""
_QUOTED_NAME_END: Final = re.compile(rb'\\(?:"|u0022) *(?::|\\u00)')
_BLOCK_ROWS: Final = 4096
"""Masked at once, so that the data stays in the processor's cache."""
_LONGEST_BYTES: Final = 64 << 10
"""Below the size from which the rules mask a payload whole."""


class _FrameEdit(NamedTuple):
    """`text` replaces the pieces `first` to `last` of a frame, and the scalars between them."""

    first: int
    last: int
    text: bytes


def masked_column(payloads: BinaryColumn, rule: PayloadRule) -> BinaryColumn:
    """Return what `rule` makes of each payload. The rule must read a payload that begins with `{` as JSON."""
    templates = {frame: _edits(frame, rule) for frame in _frequent_frames(payloads, rule)}
    if not templates:
        return BinaryColumn.from_list([rule(payload) for payload in payloads.to_list()])
    starts = range(0, len(payloads.is_present), _BLOCK_ROWS)
    blocks = [_masked_block(payloads.sliced(start, start + _BLOCK_ROWS), templates, rule) for start in starts]
    bounds = np.concatenate([[0], *(np.diff(block.bounds) for block in blocks)]).cumsum()
    return BinaryColumn(bounds, np.concatenate([block.data for block in blocks]), payloads.is_present)


def _frequent_frames(payloads: BinaryColumn, rule: PayloadRule) -> list[JsonFrame]:
    if (count := len(payloads.is_present)) < _FEWEST_ROWS:
        return []
    frames = Counter(
        split_frame(payload)[0]
        for payload in map(payloads.row, range(0, count, count // _SAMPLED_ROWS))
        if payload.startswith(b"{") and len(payload) <= _LONGEST_BYTES and rule(payload) != MASK.encode()
    )
    return [frame for frame, sampled in frames.most_common() if sampled >= _FEWEST_SAMPLED]


def _edits(frame: JsonFrame, rule: PayloadRule) -> list[_FrameEdit]:
    """Return the edits that mask the objects of a frame."""
    masked = rule(filled_frame(frame, [b"%d" % number for number in range(len(frame) - 1)]))
    assert masked is not None
    pieces, scalars = split_frame(masked)
    edits, first, text = [], 0, pieces[0]
    for scalar, piece in zip(scalars, pieces[1:], strict=True):
        if scalar.isdigit():
            edits.append(_FrameEdit(first, int(scalar), text))
            first, text = int(scalar) + 1, piece
        else:
            text += scalar + piece
    edits.append(_FrameEdit(first, len(frame) - 1, text))
    return [edit for edit in edits if edit.first != edit.last or edit.text != frame[edit.first]]


def _masked_block(block: BinaryColumn, templates: dict[JsonFrame, list[_FrameEdit]], rule: PayloadRule) -> BinaryColumn:
    is_unmasked, is_simple = block.is_present.copy(), np.diff(block.bounds) <= _LONGEST_BYTES
    is_simple[_rows_with_quotes(block)] = False
    for frame, edits in templates.items():
        rows, pieces = rows_with_frame(block, np.flatnonzero(is_unmasked & is_simple), frame)
        if edits and len(rows):
            starts = pieces[:, [edit.first for edit in edits]]
            ends = pieces[:, [edit.last for edit in edits]]
            ends += [len(frame[edit.last]) for edit in edits]
            texts = [edit.text for edit in edits]
            block = _replaced(block, rows, starts, ends, b"".join(texts) * len(rows), list(map(len, texts)))
        is_unmasked[rows] = False
    if not len(rows := np.flatnonzero(is_unmasked)):
        return block
    texts = [rule(block.row(row)) or b"" for row in rows.tolist()]
    starts, ends = block.bounds[rows, None], block.bounds[rows + 1, None]
    return _replaced(block, rows, starts, ends, b"".join(texts), np.array(list(map(len, texts)))[:, None])


def _rows_with_quotes(block: BinaryColumn) -> Numbers:
    """Return the rows in which a string may quote the name of a field."""
    found = [match.start() for match in _QUOTED_NAME_END.finditer(block.data.tobytes())]
    rows = np.searchsorted(block.bounds, found, side="right") - 1
    return rows[(rows >= 0) & (rows < len(block.is_present))]


def _replaced(
    column: BinaryColumn, rows: Numbers, starts: Numbers, ends: Numbers, texts: bytes, sizes: Numbers | Sequence[int]
) -> BinaryColumn:
    """Return the column with other texts in place of ranges of its data. `starts`, `ends` and `sizes` have a line for
    each of `rows`; one line of sizes stands for all. `texts` lie back to back."""
    runs = np.empty(2 * starts.size + 1, np.int64)
    runs[0::2] = np.append(starts, len(column.data)) - np.append(0, ends)
    runs[1::2] = (ends - starts).ravel()
    is_kept_run = np.arange(len(runs)) % 2 == 0
    kept = column.data[np.repeat(is_kept_run, runs)]
    runs[1::2] = np.broadcast_to(sizes, starts.shape).ravel()
    is_kept = np.repeat(is_kept_run, runs)
    data = np.empty(len(is_kept), np.uint8)
    data[is_kept], data[~is_kept] = kept, np.frombuffer(texts, np.uint8)
    growth = np.zeros_like(column.bounds)
    growth[rows + 1] = (sizes - (ends - starts)).sum(axis=1)
    return BinaryColumn(column.bounds + growth.cumsum(), data, column.is_present)
