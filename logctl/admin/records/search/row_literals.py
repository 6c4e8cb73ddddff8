"""Finds the rows of stored records that contain a text, in any case, with a few passes of numpy over all bytes.

A needle has a mask and a value for each byte, and occurs where the masked bytes equal the values. The mask keeps the
bits that all cases of a letter share, so a needle may also find other letters, but never too few. The two bytes that
are rarest in a sample are compared everywhere, and the other bytes only where those two fit.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from functools import cache, reduce
from operator import and_, or_
from typing import Any, Final, NamedTuple

import numpy as np

from logctl.wire.record_columns import Bytes, Flags, Numbers
from logctl.wire.record_rows import RecordRows

_BLOCK_BYTES: Final = 256 << 10
"""Intermediate arrays of this size stay in the processor's cache."""
_SAMPLED_BYTES: Final = 4096
_LONGEST_RUN: Final = 24
_MOST_RUNS: Final = 2
_STORED_RUN: Final = re.compile(r"[^\ud800-\udfff\ufffd\U00010000-\U0010ffff]+")
"""The other characters stand for bytes that are not UTF-8, or have cases that `_cases` does not find."""
_BYTES: Final = np.arange(256)


class Needle(NamedTuple):
    masks: bytes
    values: bytes

    @classmethod
    def exact(cls, data: bytes) -> Needle:
        return cls(b"\xff" * len(data), data)

    def rows(self, rows: RecordRows) -> Flags:
        """Return which rows contain the needle, in any part of the record."""
        return rows.flags(np.searchsorted(rows.starts, self.positions(rows.array), "right") - 1)

    def positions(self, data: Bytes) -> Numbers:
        masks, values = self
        counts = np.bincount(data[:: len(data) // _SAMPLED_BYTES | 1], minlength=256)
        order = sorted(range(len(masks)), key=lambda at: counts[_BYTES & masks[at] == values[at]].sum())
        found = [np.zeros(0, np.int64)]
        places = len(data) - len(masks) + 1
        for begin in range(0, places, _BLOCK_BYTES):
            blocks = ((data[begin + at : min(places, begin + _BLOCK_BYTES) + at], at) for at in order[:2])
            fits = ((block if masks[at] == 0xFF else block & masks[at]) == values[at] for block, at in blocks)
            found.append(reduce(and_, fits).nonzero()[0] + begin)
        positions = np.concatenate(found)
        for at in order[2:]:
            positions = positions[data[at:].take(positions) & masks[at] == values[at]]
        return positions


class RequiredTexts:
    """Texts that a record must all contain, in any case as `re.IGNORECASE` has it. Only the longest are looked for."""

    def __init__(self, texts: Iterable[str]) -> None:
        runs = dict.fromkeys(run[:_LONGEST_RUN] for text in texts for run in _STORED_RUN.findall(text))
        longest = sorted(runs, key=lambda run: -len(run.encode()))[:_MOST_RUNS]
        longest[1:] = [run for run in longest[1:] if len(run.encode()) > 2]  # shorter texts are in most records
        self._needles = list(map(_in_any_case, longest))
        others = {case for char in "".join(longest) for case in _cases(char) if len(case) != len(char.encode())}
        self._other_lengths = list(map(Needle.exact, sorted(others)))

    def rows(self, rows: RecordRows) -> Flags:
        """Return which rows may contain the texts."""
        found = np.ones(rows.count, np.bool_)
        for needle in self._needles:
            if found.any():
                found &= needle.rows(rows)
        return found | with_any(self._other_lengths, rows)


def with_any(needles: Sequence[Needle], rows: RecordRows) -> Flags:
    """Return which rows contain one of the needles, which must be exact."""
    present = (needle.rows(rows) for needle in needles if needle.values[:1] in rows.data)
    return reduce(or_, present, np.zeros(rows.count, np.bool_))


def _in_any_case(text: str) -> Needle:
    """Return the needle for the cases that have as many bytes as the text's own characters."""
    masks, values = bytearray(), bytearray()
    for char in text:
        for column in zip(*(case for case in _cases(char) if len(case) == len(char.encode())), strict=True):
            masks.append(0xFF ^ reduce(or_, column) ^ reduce(and_, column))
            values.append(column[0] & masks[-1])
    return Needle(bytes(masks), bytes(values))


@cache
def _cases(char: str) -> list[bytes]:
    """Return the characters that match this one, in UTF-8. For 'k', these include the Kelvin sign."""
    return [case.encode() for case in re.findall(re.escape(char), _basic_plane(), re.IGNORECASE)]


@cache
def _basic_plane() -> str:
    return np.arange(0x10000, dtype="<u4").tobytes().decode("utf-32-le", "surrogatepass")


def literals_of_regex(pattern: str) -> list[str]:
    """Return texts that every match of the regular expression contains."""
    from re import _parser  # type: ignore[attr-defined]  # the only way to read a pattern as `re` does

    def characters(items: Any) -> Iterator[str | None]:
        for operation, argument in items:
            if operation is _parser.SUBPATTERN:
                yield from characters(argument[-1])
            else:
                yield chr(argument) if operation is _parser.LITERAL else None

    texts = [""]
    for char in characters(_parser.parse(pattern)):
        if char is None:
            texts.append("")
        else:
            texts[-1] += char
    return texts


def literals_of_shell_pattern(pattern: str) -> list[str]:
    """Return texts that every match of the shell pattern contains."""
    return re.split(r"[*?]", pattern.partition("[")[0])
