"""Parses only the named fields of the JSON keys or values in rows of stored records, with msgspec.

msgspec checks the syntax of what it skips, and refuses some documents that `json` reads, such as those with NaN. A row
that it refuses is undecided. So is a row that only `json` might refuse, for its depth or for the length of a number.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import repeat, takewhile
from typing import Any, Final, NamedTuple

import msgspec
import numpy as np

from logctl.admin.records.json_path import JsonPath, JsonPathStep
from logctl.admin.records.search.row_literals import Needle
from logctl.wire.record_columns import Flags, Numbers
from logctl.wire.record_rows import Parts, RecordRows

MISSING: Final = msgspec.UNSET
"""In place of a field that a document does not have."""

_STRUCT_NAME: Final = re.compile(r'[^"\\\x00-\x1f\ud800-\udfff]+')
_MOST_NAMES: Final = 8
_OPENING: Final = Needle(b"\xdf", b"[")
"""Also finds '{'."""
_MOST_OPENINGS: Final = 800
"""Python's limit of recursion is 1,000."""
_DIGIT_STEP: Final = 100
_LONG_NUMBER: Final = b"\1" * 42
"""Python refuses integers of more than 4,300 digits, which show as so many digits among every hundredth byte."""

_Names = tuple[str, ...]


class ParsedRows(NamedTuple):
    """`documents` has an entry for each row, which is None for null and for an undecided row."""

    documents: list[Any]
    is_undecided: Flags


class FieldParser:
    """Parses as much of a document as these paths need."""

    def __init__(self, paths: Iterable[JsonPath]) -> None:
        names = {path: tuple(str(step.key) for step in takewhile(_is_name, path.steps[:_MOST_NAMES])) for path in paths}
        self._names = {
            path: min((other for other in names.values() if own[: len(other)] == other), key=len)
            for path, own in names.items()
        }
        """By path, the names that lead to the value which is parsed whole."""
        self._attributes = {name: f"field_{at}" for at, name in enumerate(set[str]().union(*names.values()))}
        self._decode = msgspec.json.Decoder(self._type(list(self._names.values()))).decode

    def _type(self, wanted: Sequence[_Names]) -> Any:
        if not all(wanted):
            return Any
        fields = [
            (self._attributes[name], self._type([names[1:] for names in wanted if names[0] == name]), MISSING)
            for name in {names[0] for names in wanted}
        ]
        renamed = {attribute: name for name, attribute in self._attributes.items()}
        return msgspec.defstruct("Fields", fields, rename=renamed, gc=False) | list | str | int | float | bool | None

    def parse(self, rows: RecordRows, parts: Parts, is_skipped: Flags) -> ParsedRows:
        """Parse the keys or the values. The skipped rows are undecided."""
        is_undecided = is_skipped | _may_exceed_limits(rows, parts)
        wanted = np.flatnonzero((parts.length >= 0) & ~is_undecided)
        starts, data = parts.start[wanted], rows.data
        stored = (data[a:b] for a, b in zip(starts.tolist(), (starts + parts.length[wanted]).tolist(), strict=True))
        remaining = map(self._decode, map(bytes.decode, stored))  # msgspec does not check the UTF-8 of what it skips
        documents: list[Any] = []
        while len(documents) < len(wanted):
            try:
                documents.extend(remaining)  # keeps the documents before an error
            except ValueError, RecursionError, msgspec.DecodeError:
                is_undecided[wanted[len(documents)]] = True
                documents.append(None)
        if len(wanted) < rows.count:
            documents = list(map(dict(zip(wanted.tolist(), documents, strict=True)).get, range(rows.count)))
        return ParsedRows(documents, is_undecided)

    def found(self, documents: list[Any], path: JsonPath, is_document: Flags) -> tuple[list[Any], Numbers]:
        """Return the values at a path, of which some may be MISSING, and the row of each."""
        names, rows = self._names[path], np.flatnonzero(is_document)
        nodes: Iterator[Any] = iter(documents) if is_document.all() else map(documents.__getitem__, rows.tolist())
        for name in names:
            nodes = map(getattr, nodes, repeat(self._attributes[name]), repeat(MISSING))
        if len(names) == len(path.steps):
            return list(nodes), rows
        lists = list(map(JsonPath(path.steps[len(names) :]).found, nodes))
        return [value for values in lists for value in values], np.repeat(rows, np.fromiter(map(len, lists), np.int64))


def _is_name(step: JsonPathStep) -> bool:
    return not step.deep and isinstance(step.key, str) and _STRUCT_NAME.fullmatch(step.key) is not None


def _may_exceed_limits(rows: RecordRows, parts: Parts) -> Flags:
    if parts.length.max() <= _MOST_OPENINGS:
        return np.zeros(rows.count, np.bool_)
    openings = _OPENING.positions(rows.array)
    counts = np.searchsorted(openings, parts.start + parts.length) - np.searchsorted(openings, parts.start)
    is_digit = rows.array[::_DIGIT_STEP] - np.uint8(ord("0")) < 10
    flags: Flags = counts > _MOST_OPENINGS
    if _LONG_NUMBER in is_digit.tobytes():
        flags |= parts.length > _DIGIT_STEP * len(_LONG_NUMBER)
    return flags
