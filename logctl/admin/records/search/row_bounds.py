"""For rows of stored records, whether a search may hold and whether it may fail.

Both flags are set for a row that may be unexamined, and wherever the stored bytes do not decide. The rules for `and`,
`or` and `not` then follow those of `matching.py`. A text is looked for in the whole record, so it only ever rules out a
match. A JSON field is parsed and compared, so it decides both ways.
"""

from __future__ import annotations

import operator
import re
from collections.abc import Callable
from contextlib import suppress
from functools import cached_property, reduce
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.number_headers import NAME_PARTS, NUMBER_HEADERS
from logctl.admin.records.record_fields import HEADER, KEY, VALUE
from logctl.admin.records.search.literal_text import HEXADECIMAL
from logctl.admin.records.search.matching import COMPARISONS, value_test
from logctl.admin.records.search.row_literals import (
    Needle,
    RequiredTexts,
    literals_of_regex,
    literals_of_shell_pattern,
    with_any,
)
from logctl.admin.records.search.terms import (
    AllOf,
    AnyOf,
    FieldTerm,
    Negation,
    RegexTerm,
    Term,
    TextTerm,
    TimestampTerm,
    Unexamined,
    simple_terms,
)
from logctl.admin.records.search.tokens import number_of
from logctl.schemas.codecs.id_headers import ID_HEADERS
from logctl.wire.record_columns import Flags
from logctl.wire.record_rows import Parts, RecordRows
from logctl.wire.records import Record

if TYPE_CHECKING:
    from logctl.admin.records.search.row_fields import FieldParser, ParsedRows
    from logctl.client.consuming.span_reader import Prefilter

_UNESCAPED_RUN: Final = re.compile(r'[^][{}:,=\s"/\x00-\x1f\x7f]+')
"""A part of a text that is stored as it is, unless the record has one of _ESCAPES."""
_ESCAPES: Final = (Needle.exact(b"\\u"), Needle.exact(b"\x7f"))
_NEEDLESS_ESCAPES: Final = (Needle.exact(b"\\u"), Needle.exact(b"\\/"))
"""A regular expression also sees a part without these: see `literal_text.stored_texts`."""
_ID_HEADERS: Final = [Needle.exact(name.encode()) for name in ID_HEADERS.values()]
_NUMBER_HEADERS: Final = [Needle.exact(part.encode()) for part in NAME_PARTS]
_WITH_ID: Final = b"\0\0\0\0\1\0"
_WITHOUT_ID: Final = Record(0, 0, b"{}", b"{}", ())
_NUMBER_SIGNS: Final = {**COMPARISONS, "=": operator.eq, "!=": operator.ne}
_FAILS, _HOLDS, _UNEXAMINED = range(3)


class Bounds(NamedTuple):
    may_hold: Flags
    may_fail: Flags


class _Scan:
    """One group of rows, with what several terms need of it."""

    def __init__(self, rows: RecordRows, decoder: PayloadDecoder, parsers: dict[str, FieldParser]) -> None:
        self.rows, self.parsers, self._decoder = rows, parsers, decoder
        self.every_row = np.ones(rows.count, np.bool_)
        self._parsed: dict[str, ParsedRows] = {}

    def parts(self, part: str) -> Parts:
        return {KEY: self.rows.keys, VALUE: self.rows.values, HEADER: self.rows.header_values}[part]

    def nulls(self, part: str) -> Flags:
        parts = self.parts(part)
        return self.rows.flags(parts.row[parts.length < 0])

    def described(self, part: str) -> Flags:
        """Return the rows in which a schema may describe the key, the value or a header."""
        rows, parts, decoder = self.rows, self.parts(part), self._decoder
        example = decoder.described(_WITHOUT_ID)
        if decoder.has_schema((example.key if part == KEY else example.value) or b""):
            return rows.flags(parts.row[parts.length >= 0])
        if not decoder.has_schema(_WITH_ID):
            return ~self.every_row
        has_id = (parts.length >= len(_WITH_ID)) & (rows.array.take(parts.start) == 0)
        return rows.flags(parts.row[has_id]) | self._with_id_header

    @cached_property
    def _with_id_header(self) -> Flags:
        return with_any(_ID_HEADERS if len(self.rows.header_names.row) else (), self.rows)

    @cached_property
    def decoded(self) -> Flags:
        """The rows with a part that a schema may describe, or with a header that may hold a binary number."""
        with_number = with_any(_NUMBER_HEADERS if len(self.rows.header_names.row) else (), self.rows)
        return self.described(KEY) | self.described(VALUE) | self.described(HEADER) | with_number

    @cached_property
    def shown_differently(self) -> Flags:
        """The rows that a view may show with words that they do not contain."""
        return self.decoded | with_any(_ESCAPES, self.rows)

    @cached_property
    def with_escapes(self) -> Flags:
        return with_any(_NEEDLESS_ESCAPES, self.rows)

    def parsed(self, part: str) -> ParsedRows:
        if part not in self._parsed:
            self._parsed[part] = self.parsers[part].parse(self.rows, self.parts(part), self.described(part))
        return self._parsed[part]


_Test = Callable[[_Scan], Bounds]


def candidates(tree: Term, decoder: PayloadDecoder) -> Prefilter:
    """Return the function that flags the rows which may match or may be unexamined."""
    test, parsers = _test_of(tree), {}
    fields = [term.field for term in simple_terms(tree) if isinstance(term, FieldTerm)]
    for part in (KEY, VALUE):
        if paths := [field.path for field in fields if field.path and field.part == part]:
            from logctl.admin.records.search.row_fields import FieldParser

            parsers[part] = FieldParser(paths)
    return lambda rows: test(_Scan(rows, decoder, parsers)).may_hold


def _test_of(term: Term) -> _Test:
    if isinstance(term, AllOf):
        return _all_of(list(map(_test_of, term.terms)))
    if isinstance(term, AnyOf):
        return _negated(_all_of([_negated(_test_of(inner)) for inner in term.terms]))
    if isinstance(term, Negation):
        return _negated(_test_of(term.term))
    if isinstance(term, TextTerm):
        return _text(term.text)
    if isinstance(term, RegexTerm):
        required = RequiredTexts(literals_of_regex(term.pattern))
        return lambda scan: Bounds(required.rows(scan.rows) | scan.decoded | scan.with_escapes, scan.every_row)
    if isinstance(term, TimestampTerm):
        return _timed(term)
    return _whole_part(term) if term.field.path is None else _json_field(term)


def _negated(test: _Test) -> _Test:
    return lambda scan: Bounds(*reversed(test(scan)))


def _all_of(tests: list[_Test]) -> _Test:
    def test(scan: _Scan) -> Bounds:
        may_hold, may_fail = scan.every_row, ~scan.every_row
        for inner in tests:
            if may_hold.any():
                bounds = inner(scan)
                may_hold, may_fail = may_hold & bounds.may_hold, may_fail | bounds.may_fail
        return Bounds(may_hold, may_fail)

    return test


def _text(text: str) -> _Test:
    """The conditions mirror the views in which `literal_text.containing` looks."""
    required = RequiredTexts(() if "\\" in text else _UNESCAPED_RUN.findall(text))
    digits = text.replace(" ", "")
    whole_bytes = [digits[at:][: (len(digits) - at) & ~1] for at in (0, 1) if HEXADECIMAL.fullmatch(digits)]
    binary = [Needle.exact(bytes.fromhex(pairs)) for pairs in whole_bytes]
    may_spell_null = any(run.lower() in "null" for run in _UNESCAPED_RUN.findall(text))

    def test(scan: _Scan) -> Bounds:
        found = [required.rows(scan.rows), scan.shown_differently, with_any(binary, scan.rows)]
        return Bounds(reduce(operator.or_, found + ([scan.nulls(HEADER)] if may_spell_null else [])), scan.every_row)

    return test


def _timed(term: TimestampTerm) -> _Test:
    def test(scan: _Scan) -> Bounds:
        timestamps_ms = scan.rows.timestamps_ms()
        holds, is_undated = COMPARISONS[term.sign](timestamps_ms, term.time_ms), timestamps_ms < 0
        return Bounds(holds | is_undated, ~holds | is_undated)

    return test


def _whole_part(term: FieldTerm) -> _Test:
    """Return the test of a whole key, value or header."""
    part, holds = term.field.part, value_test(term)
    literals = {"=": literals_of_shell_pattern, "~": literals_of_regex}.get(term.sign)
    texts = literals(term.operand) if literals else []
    if term.sign == "==" and "\\" not in term.operand:
        texts = term.operand.split('"')
    if term.field.header in NUMBER_HEADERS:
        texts = []
    required = [RequiredTexts(texts), RequiredTexts([term.field.header])]
    takes_null, takes_only_empty = holds(None), term.sign == "=" and not term.operand
    fails_only_null = term.sign == "~" and not term.operand and part != HEADER

    def test(scan: _Scan) -> Bounds:
        rows, parts = scan.rows, scan.parts(part)
        found = rows.flags(parts.row[parts.length == 0 if takes_only_empty else parts.length >= 0])
        has_texts = required[0].rows(rows)
        if term.sign == "~" and term.operand:
            has_texts = has_texts | scan.with_escapes
        if term.operand:
            has_texts = has_texts | scan.described(part)
        found &= has_texts
        if takes_null:
            found |= scan.nulls(part)
        return Bounds(found & required[1].rows(rows), scan.nulls(part) if fails_only_null else scan.every_row)

    return test


def _json_field(term: FieldTerm) -> _Test:
    part, path, outcomes = term.field.part, term.field.path, _outcomes(term)
    assert path is not None

    def test(scan: _Scan) -> Bounds:
        documents, is_undecided = scan.parsed(part)
        values, rows = scan.parsers[part].found(documents, path, ~is_undecided & ~scan.nulls(part))
        found = outcomes(values)
        holds = scan.rows.flags(rows[found == _HOLDS])
        is_undecided = is_undecided | scan.rows.flags(rows[found == _UNEXAMINED])
        return Bounds(holds | is_undecided, ~holds | is_undecided)

    return test


def _outcomes(term: FieldTerm) -> Callable[[list[Any]], Any]:
    """Return the function that gives an array of _FAILS, _HOLDS and _UNEXAMINED for values of JSON."""
    from logctl.admin.records.search.row_fields import MISSING

    holds, compare = value_test(term), _NUMBER_SIGNS.get(term.sign)
    limit = number_of(term.operand) if compare and term.time_ms is None else None

    def outcome(value: Any) -> int:
        try:
            return _HOLDS if value is not MISSING and holds(value) else _FAILS
        except Unexamined, RecursionError:
            return _UNEXAMINED

    def outcomes(values: list[Any]) -> Any:
        types = set(map(type, values))
        if compare and limit is not None and types <= {int, float}:
            with suppress(OverflowError):
                numbers = np.array(values, np.float64)
                found = compare(numbers, float(limit)).astype(np.int8)
                ties = np.flatnonzero(numbers == float(limit)).tolist()  # rounding keeps every other order
                found[ties] = [outcome(values[at]) for at in ties]
                return found
        each: Callable[[Any], int] = outcome
        if types <= {str, int, type(None), type(MISSING)}:  # of these, only identical values are equal
            each = {value: outcome(value) for value in set(values)}.__getitem__
        return np.frombuffer(bytes(map(each, values)), np.int8)

    return outcomes
