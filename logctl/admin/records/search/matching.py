r"""Tests records against a search, and describes the search in words. Pure.

A text is literal unless a word of it has an operator. The table is also the dashboard's help.

    out of stock          this text in the key, the value or a header, in any case
    "name": "Ann",        pasted JSON; blanks and line breaks do not matter
    "refund" "late"       both texts; quotes also keep an operator literal
    re:refund|return      a regular expression in the same places
    key=order-*           the whole key; * and ? stand for any characters
    value~^\{.*42         a regular expression in the value
    header:trace          there is such a header; header:trace=1* compares it
    $.customer.id=42      a JSON field of the value; also != < <= > >= ~, or alone
    $.name=="Ann*"        exactly this JSON value
    $.due<2026-01-31      a field that holds a time; also '2h ago'
    timestamp>2h          the record's own timestamp is after this time
    key:$.id=42           a JSON field of the key
    value=                the value is null or empty
    $.a=1 or not $.b=2    also and, and parentheses; terms side by side must all hold
    !test                 '!' negates one term

A test raises `Unexamined` if a part that it needs cannot be read, unless the other terms decide the result.
"""

from __future__ import annotations

import json
import operator
import re
import time
import unicodedata
from collections.abc import Callable, Iterable, Iterator
from datetime import UTC, datetime
from decimal import Decimal, InvalidOperation
from itertools import chain
from typing import Any, Final

from logctl.admin.listings.units import iso_time
from logctl.admin.records.decoding import PayloadDecoder, is_text
from logctl.admin.records.masked_record import HiddenWhole
from logctl.admin.records.number_headers import readable_header, readable_headers
from logctl.admin.records.record_fields import HEADER, KEY, VALUE
from logctl.admin.records.schemas import SchemaUnavailable
from logctl.admin.records.search.compared_documents import compared_document, named_document
from logctl.admin.records.search.filters import (
    LONG_BYTES,
    NO_SCHEMAS,
    Keep,
    check_decoded,
    combined,
    decoded_spellings,
    matched_text,
    part_test,
    string_of,
)
from logctl.admin.records.search.hints import exact_term as exact_term
from logctl.admin.records.search.hints import hint_for
from logctl.admin.records.search.literal_text import (
    containing,
    decoded_texts,
    literal_pattern,
    printed_texts,
    spellings_of,
    stored_texts,
)
from logctl.admin.records.search.syntax import search_tree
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
)
from logctl.admin.records.search.tokens import ORDERS, STRING, SearchText, number_of
from logctl.admin.records.text import DecodedJson
from logctl.common.patterns import text_matcher
from logctl.schemas.codecs.codec import NumberText, ProtobufDocument
from logctl.wire.records import Record

COMPARISONS: Final = {">": operator.gt, "<": operator.lt, ">=": operator.ge, "<=": operator.le}
_NO_DOCUMENT: Final = object()
_EPOCH_UNITS: Final = ((1e17, 1e-6), (1e14, 1e-3), (1e11, 1), (1e8, 1000))
"""The least number that counts nanoseconds, microseconds, milliseconds and seconds since 1970, and its unit in ms."""


class RecordSearch:
    """Called with a record, returns whether the record matches. Raises Unexamined, and the error of a schema registry
    that does not answer. `hint`: advice for when nothing matches; may be empty. `marks`: what a view highlights."""

    def __init__(self, tree: Term, decoder: PayloadDecoder = NO_SCHEMAS) -> None:
        self._described = decoder.described
        self.tree = _with_both_accents(tree)
        self._test = _test_of(self.tree, _Documents(decoder))
        self.description, self.is_choice = describe(tree), isinstance(tree, AnyOf)
        self.hint = hint_for(tree)
        self.marks = [re.compile(mark, re.IGNORECASE | re.DOTALL) for mark in _marks(self.tree) if mark]

    def __call__(self, record: Record) -> bool:
        try:
            return self._test(self._described(record))
        except SchemaUnavailable as error:
            raise error.cause from None


def _with_both_accents(term: Term) -> Term:
    """Return the term with each text and each pattern of = and != in both spellings of its accents: as part of the
    letter, and as a combining character behind it."""
    if isinstance(term, AllOf | AnyOf):
        return type(term)(tuple(map(_with_both_accents, term.terms)))
    if isinstance(term, Negation):
        return Negation(_with_both_accents(term.term))
    if isinstance(term, TextTerm):
        terms: tuple[Term, ...] = tuple(map(TextTerm, _accent_spellings(term.text)))
    elif isinstance(term, FieldTerm) and term.sign in ("=", "!=") and "[" not in term.operand:
        terms = tuple(term._replace(operand=operand) for operand in _accent_spellings(term.operand))
    else:
        return term
    return term if len(terms) == 1 else AllOf(terms) if getattr(term, "sign", "") == "!=" else AnyOf(terms)


def _accent_spellings(text: str) -> list[str]:
    return list(dict.fromkeys((text, unicodedata.normalize("NFC", text), unicodedata.normalize("NFD", text))))


def parse_search(
    text: str, decoder: PayloadDecoder = NO_SCHEMAS, *, is_unfinished: bool = False, now_ms: int | None = None
) -> RecordSearch | None:
    """Return what the text looks for; None if that is nothing. Raises UsageError for a text that cannot be read.

    `is_unfinished`: the text is being typed, so its end may be incomplete. `now_ms`: the time from which ages count.
    """
    tree = search_tree(SearchText(text, round(time.time() * 1000) if now_ms is None else now_ms, is_unfinished))
    return None if tree is None else RecordSearch(tree, decoder)


def explained() -> Iterable[str]:
    """The forms of a search with their meaning, a line each."""
    assert __doc__ is not None
    return [line[4:] for line in __doc__.splitlines() if line.startswith("    ")]


# -- words -------------------------------------------------------------------------------------------------------------


def describe(term: Term) -> str:
    """Return how a term was read, with parentheses around each combination inside another."""
    if isinstance(term, AllOf | AnyOf):
        return (" and " if isinstance(term, AllOf) else " or ").join(map(_enclosed, term.terms))
    if isinstance(term, Negation):
        return f"not {_enclosed(term.term)}"
    if isinstance(term, TextTerm):
        shown = re.sub(r"\s+", " ", term.text)
        return f"the text '{shown}'"
    if isinstance(term, RegexTerm):
        return f"a match of /{term.pattern}/"
    if isinstance(term, TimestampTerm):
        return f"timestamp {term.sign} {_time_text(term.time_ms)}"
    if not term.sign:
        return f"a field {term.name}"
    if term.time_ms is not None:
        return f"{term.name} {term.sign} {_time_text(term.time_ms)}"
    if term.sign in ("==", *ORDERS):
        return f"{term.name} {term.sign} {term.operand}"
    return f"{term.name} ~ /{term.operand}/" if term.sign == "~" else f"{term.name} {term.sign} '{term.operand}'"


def _enclosed(term: Term) -> str:
    return f"({describe(term)})" if isinstance(term, AllOf | AnyOf) else describe(term)


def _time_text(time_ms: int) -> str:
    return iso_time(time_ms).replace(".000Z", "Z")


def _marks(term: Term) -> Iterator[str]:
    """Yield regular expressions for what a matching record shows of the term."""
    if isinstance(term, AllOf | AnyOf):
        for inner in term.terms:
            yield from _marks(inner)
    elif isinstance(term, TextTerm):
        yield literal_pattern(term.text).pattern
    elif isinstance(term, RegexTerm):
        yield term.pattern
    elif isinstance(term, FieldTerm):
        path = term.field.path
        step = path.steps[-1].key if path and path.steps else None
        if isinstance(step, str):
            yield rf'"{re.escape(step)}"\s*:\s*(?:{STRING}|[^][{{}},\s]*)'
        elif term.sign in ("=", "=="):
            yield re.escape(term.operand.strip('"*'))


# -- tests -------------------------------------------------------------------------------------------------------------


class _Documents:
    """Parses keys and values. The last document is kept, because the terms of a search look at the same value."""

    def __init__(self, decoder: PayloadDecoder) -> None:
        self.decoder = decoder
        self._last: tuple[bytes | None, Any] = None, None
        self._last_compared: tuple[bytes | None, Any] = None, None

    def of(self, data: bytes, part: str) -> Any:
        """Return the JSON of a key or value, or _NO_DOCUMENT for plain text, which has no fields. Raises Unexamined and
        SchemaUnavailable."""
        last, document = self._last
        if last is not data:
            document = self._parsed(data, part)
            self._last = data, document
        return document

    def compared(self, data: bytes, part: str) -> Any:
        """As `of`, with the default values and the numbers that the schema declares."""
        last, document = self._last_compared
        if last is not data:
            document = compared_document(data, lambda data: self.of(data, part))
            self._last_compared = data, document
        return document

    def written(self, data: bytes, part: str) -> Any:
        """Return the fields that the record holds: without Protobuf's default values, and with Avro's branches."""
        may_name_branches = isinstance(data, DecodedJson) and not data.message
        return self.compared(data, part) if may_name_branches else self.of(data, part)

    def _parsed(self, data: bytes, part: str) -> Any:
        if isinstance(data, HiddenWhole) and data.is_plain_text:
            return _NO_DOCUMENT
        check_decoded(data, part)
        try:
            return self.decoder.structure(data)
        except SchemaUnavailable:
            raise
        except RecursionError:
            raise Unexamined(f"the {part} is nested too deeply") from None
        except ValueError as error:
            if self.decoder.has_schema(data):
                raise Unexamined(f"the {part} was not decoded: {error}") from None
            if not is_text(data, len(data)):
                raise Unexamined(f"the {part} is binary, and no schema or format describes it") from None
            if data.removeprefix(b"\xef\xbb\xbf").lstrip()[:1] == b"{":
                raise Unexamined(f"the {part} is not valid JSON") from None
            return _NO_DOCUMENT


def searched_document(record: Record, part: str, decoder: PayloadDecoder) -> Any:
    """Return the document in which a search compares the fields of a key or value; None if there are no fields. Raises
    Unexamined and SchemaUnavailable."""
    data = getattr(decoder.described(record), part)
    document = None if data is None else _Documents(decoder).compared(data, part)
    return None if document is _NO_DOCUMENT else document


def _test_of(term: Term, documents: _Documents) -> Keep:
    if isinstance(term, AllOf | AnyOf):
        return combined([_test_of(inner, documents) for inner in term.terms], deciding=isinstance(term, AnyOf))
    if isinstance(term, Negation):
        negated = _test_of(term.term, documents)
        return lambda record: not negated(record)
    if isinstance(term, TextTerm):
        shown = _anywhere(containing(term.text, documents.decoder), documents)
        if not term.text.isidentifier():
            return shown
        return lambda record: shown(record) or _has_omitted_symbol(record.value, term.text, documents)
    if isinstance(term, RegexTerm):
        return _anywhere(_matching(re.compile(term.pattern, re.IGNORECASE | re.DOTALL), documents.decoder), documents)
    if isinstance(term, TimestampTerm):
        return _timed(term)
    return _compared(term, documents)


def _anywhere(finds: Keep, documents: _Documents) -> Keep:
    """Return the test of a text, which is no miss in a record that should have been decoded and was not. A number of
    eight bytes usually begins like a schema id, and so does not count."""

    def test(record: Record) -> bool:
        if finds(record):
            return True
        check_decoded(record.key, KEY)
        check_decoded(value := record.value, VALUE)
        if value is not None and len(value) != LONG_BYTES and documents.decoder.has_schema(value):
            documents.of(value, VALUE)
        return False

    return test


def _has_omitted_symbol(value: bytes | None, name: str, documents: _Documents) -> bool:
    """Whether a Protobuf value has an enum with this symbol as its default value, which its JSON omits."""
    if value is None or not (getattr(value, "needs_schema", False) or documents.decoder.has_schema(value)):
        return False
    try:
        document = documents.compared(value, VALUE)
    except Unexamined:
        return False
    return isinstance(document, ProtobufDocument) and name.lower() in map(str.lower, _strings_of(document))


def _strings_of(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _strings_of(item)


def _matching(pattern: re.Pattern[str], decoder: PayloadDecoder) -> Keep:
    def is_in(data: bytes | None) -> bool:
        if data is None:
            return False
        texts = chain(stored_texts(data), decoded_texts(data, decoder), printed_texts(data, decoder))
        return any(map(pattern.search, texts)) or ((text := string_of(data)) is not None and bool(pattern.search(text)))

    return lambda record: (
        is_in(record.key) or is_in(record.value) or any(is_in(data) for _, data in readable_headers(record.headers))
    )


def _timed(term: TimestampTerm) -> Keep:
    compare = COMPARISONS[term.sign]

    def test(record: Record) -> bool:
        if record.timestamp < 0:
            raise Unexamined("the record has no timestamp")
        return bool(compare(record.timestamp, term.time_ms))

    return test


def _compared(term: FieldTerm, documents: _Documents) -> Keep:
    field, path = term.field, term.field.path
    holds = value_test(term)
    if term.sign == "~" and term.operand and path is None:
        if field.part != HEADER:
            return part_test(re.compile(term.operand, re.DOTALL).search, field.part, documents.decoder)
        return lambda record: any(
            name == field.header and value is not None and any(map(holds, stored_texts(readable_header(name, value))))
            for name, value in record.headers
        )
    if field.part == HEADER:
        return lambda record: any(
            name == field.header and holds(None if value is None else matched_text(readable_header(name, value)))
            for name, value in record.headers
        )
    data_of = operator.attrgetter(field.part)
    document_of = documents.compared if term.sign else documents.written

    def test(record: Record) -> bool:
        data = data_of(record)
        if path is None:
            if data is None:
                return holds(None)
            needs_decoding = term.operand or string_of(data) is not None
            decoded = decoded_spellings(record, field.part, documents.decoder) if needs_decoding else ()
            spellings = (matched_text(data), *decoded)
            if term.sign in ORDERS:
                return holds(spellings[-1])
            return (all if term.sign == "!=" else any)(map(holds, spellings))
        if data is None or (document := document_of(data, field.part)) is _NO_DOCUMENT:
            return False
        found = path.found(document)
        if not found and len(path.steps) > 1 and (named := named_document(data, documents.decoder)) is not None:
            found = path.found(named)
        return any(map(holds, found))

    return test


def value_test(term: FieldTerm) -> Callable[[Any], bool]:
    """Return the test of a value, which is text or a value of JSON."""
    sign, operand = term.sign, term.operand
    if sign == "~":
        search = re.compile(operand, re.DOTALL).search
        return lambda value: value is not None and any(map(search, spellings_of(_written(value))))
    if sign == "==":
        is_json = term.field.path is not None or operand.startswith('"')
        return _identical(operand if is_json else json.dumps(operand))  # a whole key, value or header is text
    if sign in ("=", "!="):
        equal = _equal(operand) if term.field.path is None else _field_equal(term)
        return equal if sign == "=" else lambda value: not equal(value)
    if term.time_ms is not None:
        compare, limit_ms = COMPARISONS[sign], term.time_ms
        return lambda value: value not in (None, "") and compare(_time_ms(value, term.name), limit_ms)
    if sign and operand:
        return _ordered(sign, operand)
    return lambda value: True


def _identical(operand: str) -> Callable[[Any], bool]:
    """An operand that is no JSON stands for a string."""
    try:
        wanted = json.loads(operand)
    except ValueError, RecursionError:
        wanted = operand
    exact = _exact_number(operand)

    def identical(value: Any) -> bool:
        if exact is not None and isinstance(value, NumberText):
            return Decimal(value) == exact
        return bool(value == wanted) and isinstance(value, bool) == isinstance(wanted, bool)

    return identical


def _exact_number(operand: str) -> Decimal | None:
    try:
        return None if number_of(operand) is None else Decimal(operand)
    except InvalidOperation:
        return None


def _equal(operand: str) -> Callable[[Any], bool]:
    if not operand:
        return lambda value: value is None or value == ""
    matches = text_matcher(operand)
    number, exact = number_of(operand), _exact_number(operand)

    def equal(value: Any) -> bool:
        if exact is not None and isinstance(value, NumberText):
            return Decimal(value) == exact
        if isinstance(value, int | float) and not isinstance(value, bool) and number is not None:
            return value == number
        return matches("null" if value is None else _written(value)) is not None

    return equal


def _field_equal(term: FieldTerm) -> Callable[[Any], bool]:
    """Return the test of a JSON field, which may hold escaped JSON, or a time in another spelling."""
    has_text, span_ms = _equal(term.operand), term.span_ms

    def equal(value: Any) -> bool:
        if has_text(value) or (isinstance(value, str) and any(map(has_text, spellings_of(value)[1:]))):
            return True
        try:
            return span_ms is not None and span_ms[0] <= _time_ms(value, term.name) < span_ms[1]
        except Unexamined:
            return False

    return equal


def _ordered(sign: str, operand: str) -> Callable[[Any], bool]:
    compare, limit = COMPARISONS[sign], number_of(operand)
    assert limit is not None

    def holds(value: Any) -> bool:
        number = number_of(value) if isinstance(value, str) else value
        return isinstance(number, int | float) and not isinstance(number, bool) and compare(number, limit)

    return holds


def _time_ms(value: Any, name: str) -> float:
    """Return the time of a field in ISO 8601, which is UTC without a zone, or of a number since 1970, whose size shows
    its unit. Raises Unexamined for another value."""
    number = number_of(value) if isinstance(value, str) else value
    if isinstance(number, int | float) and not isinstance(number, bool):
        for least, unit_ms in _EPOCH_UNITS:
            if least <= number < 1e20:
                return number * unit_ms
    try:
        moment = datetime.fromisoformat(value)
        return (moment if moment.tzinfo else moment.replace(tzinfo=UTC)).timestamp() * 1000
    except TypeError, ValueError, OverflowError:
        raise Unexamined(f"{name} is not a time in ISO 8601, or a number since 1970") from None


def _written(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False, separators=(",", ":"))
