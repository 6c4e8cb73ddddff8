"""Which records are wanted: by key, value, headers and tombstones, as one function of a record. Pure.

Shell patterns must match the whole of a key or header value, regular expressions anywhere in it. Bytes that are not
UTF-8 take part as they are: each stands for a character that matches '?' and '.' and nothing else.
Both also see a key or value as its schema decodes it, and a regular expression without needless escapes of JSON.
A key or value that was decoded to a JSON string matches by its text, and also with its quotes.

A filter raises Unexamined for a key or value that should have been decoded and is not plain text, unless another filter
rules the record out.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.records.decoding import PayloadDecoder, UndecodedText, is_text
from logctl.admin.records.masked_record import HiddenWhole
from logctl.admin.records.number_headers import readable_header
from logctl.admin.records.record_fields import HEADER, KEY, VALUE, RecordField
from logctl.admin.records.schemas import SchemaUnavailable
from logctl.admin.records.search.literal_text import stored_texts
from logctl.admin.records.search.terms import AllOf, AnyOf, FieldTerm, Negation, Term, Unexamined
from logctl.admin.records.text import DecodedJson, Undecodable
from logctl.common.errors import UsageError
from logctl.common.patterns import regex_hint, text_expression, text_matcher
from logctl.common.regex_spelling import looks_like_regex, must_be_regex, shell_spelling
from logctl.wire.records import Record

if TYPE_CHECKING:
    from logctl.admin.records.search.matching import RecordSearch

Keep = Callable[[Record], bool]
"""Is this record wanted?"""

Matches = Callable[[str], object]

NO_SCHEMAS: Final = PayloadDecoder()
LONG_BYTES: Final = 8
"""A number of this size usually begins like a schema id."""


class Filters(NamedTuple):
    """What a wanted record is like; every filter that is given must hold. `key`: a pattern, or several of which one
    must match. `headers` are 'name' (there is one) or 'name=PATTERN' (one of that name matches). `inverted`: the
    records that are not like that."""

    key: str | Sequence[str] | None = None
    key_regex: str | None = None
    value_regex: str | None = None
    headers: tuple[str, ...] = ()
    tombstones: bool = False
    inverted: bool = False
    search: RecordSearch | None = None

    @property
    def keys(self) -> Sequence[str]:
        return [self.key] if isinstance(self.key, str) else self.key or ()

    def keep(self, decoder: PayloadDecoder = NO_SCHEMAS) -> Keep | None:
        """The filter as a function; None when nothing is filtered. Raises UsageError for an expression that does not
        parse."""
        tests = list(self._tests(decoder))
        if not tests:
            if self.inverted:
                raise UsageError("--invert needs a record filter", "filter by --key, --grep, --header or --tombstones")
            return None
        test = tests[0] if len(tests) == 1 else combined(tests, deciding=False)
        return (lambda record: not test(record)) if self.inverted else test

    def tree(self) -> Term | None:
        """Return the term of a search that selects the same records; None when nothing is filtered."""
        terms: list[Term] = [Negation(FieldTerm(VALUE, RecordField(VALUE), "~"))] if self.tombstones else []
        if keys := tuple(_pattern_term(KEY, RecordField(KEY), pattern) for pattern in self.keys):
            terms.append(keys[0] if len(keys) == 1 else AnyOf(keys))
        for part, regex in ((KEY, self.key_regex), (VALUE, self.value_regex)):
            if regex is not None:
                terms.append(FieldTerm(part, RecordField(part), "~", regex))
        for text in self.headers:
            name, equals, pattern = text.partition("=")
            named = f"header:{name}", RecordField(HEADER, name)
            terms.append(_pattern_term(*named, pattern) if equals else FieldTerm(*named))
        if self.search is not None:
            terms.append(self.search.tree)
        if not terms:
            return None
        term = terms[0] if len(terms) == 1 else AllOf(tuple(terms))
        return Negation(term) if self.inverted else term

    def description(self) -> str:
        """Return the filters in words; empty when nothing is filtered."""
        words = [*self._pattern_words(), *["--tombstones"] * self.tombstones]
        if self.search is not None:
            has_choice = words and self.search.is_choice
            words.insert(0, f"({self.search.description})" if has_choice else self.search.description)
        text = " and ".join(words)
        if not self.inverted:
            return text
        is_compound = isinstance(self._replace(inverted=False).tree(), AllOf | AnyOf)
        return f"anything but ({text})" if is_compound else f"anything but {text}"

    def warnings(self) -> Iterable[str]:
        """Yield a sentence for each regular expression in place of a shell pattern of inverted filters. These keep
        every record if nothing matches; other reads show the advice in their `description`."""
        for option, text in (*(("--key", key) for key in self.keys), *(("--header", text) for text in self.headers)):
            if self.inverted and must_be_regex(_pattern_of(option, text)):
                yield f"{option} {text}: {_hint(option, text)}"

    def _pattern_words(self) -> Iterable[str]:
        def words(option: str, pattern: str) -> str:
            hint = "" if self.inverted else _hint(option, pattern)
            return f"{option} {pattern} ({hint})" if hint else f"{option} {pattern}"

        if keys := [words("--key", key) for key in self.keys]:
            yield keys[0] if len(keys) == 1 else f"({' or '.join(keys)})"
        given = [("--key-regex", self.key_regex), ("--value-regex", self.value_regex)]
        for option, pattern in (*given, *(("--header", text) for text in self.headers)):
            if pattern is not None:
                yield words(option, pattern)

    def _tests(self, decoder: PayloadDecoder) -> Iterable[Keep]:
        if self.tombstones:
            yield lambda record: record.value is None
        if matchers := list(map(text_matcher, self.keys)):
            matches = matchers[0] if len(matchers) == 1 else lambda key: any(test(key) for test in matchers)
            yield part_test(matches, KEY, decoder, lambda key: (matched_text(key),))
        if self.key_regex is not None:
            yield part_test(_expression("--key-regex", self.key_regex), KEY, decoder)
        if self.value_regex is not None:
            yield part_test(_expression("--value-regex", self.value_regex), VALUE, decoder)
        for text in self.headers:
            yield _of_headers(text)
        if self.search is not None:
            yield self.search


def combined(tests: Sequence[Keep], *, deciding: bool) -> Keep:
    """Return the test that gives `deciding` as soon as one of the tests does, even if another cannot be made."""

    def test(record: Record) -> bool:
        doubt = None
        for inner in tests:
            try:
                if inner(record) == deciding:
                    return deciding
            except Unexamined as error:
                doubt = doubt or error
        if doubt is not None:
            raise doubt
        return not deciding

    return test


def _pattern_term(name: str, field: RecordField, pattern: str) -> FieldTerm:
    """In a search, '=' also finds null by an empty pattern and by the text 'null', which a filter does not."""
    if pattern and not text_matcher(pattern)("null"):
        return FieldTerm(name, field, "=", pattern)
    return FieldTerm(name, field, "~", rf"\A(?:{text_expression(pattern)})\Z")


def _pattern_of(option: str, text: str) -> str:
    return text.partition("=")[2] if option == "--header" else text


def _hint(option: str, text: str) -> str:
    """Return advice if the text seems to be in the wrong language for the option, else ''."""
    if option.endswith("-regex"):
        return regex_hint(text)
    pattern = _pattern_of(option, text)
    if not (looks_like_regex(pattern) or ".*" in pattern):
        return ""
    spelling = [] if "\\*" in pattern else shell_spelling(pattern) or []
    advice = [f"write '{spelling[0]}'"] if len(spelling) == 1 else []
    advice += ["use --key-regex"] if option == "--key" else []
    return ": ".join(filter(None, ("read as a shell pattern, not as a regular expression", " or ".join(advice))))


def _expression(flag: str, text: str) -> Matches:
    try:
        return re.compile(text, re.DOTALL).search
    except re.error as error:
        raise UsageError(f"{flag}: {text!r} is not a regular expression: {error}", regex_hint(text)) from None


def matched_text(data: bytes) -> str:
    """Bytes that are not UTF-8 each stand for a character that only '.' and '?' match."""
    return data.decode("utf-8", "surrogateescape")


def check_decoded(data: bytes | None, part: str) -> None:
    """Raise Unexamined for a key or value that should have been decoded, unless it is plain text, and for one that
    masks for single fields have hidden whole."""
    if isinstance(data, HiddenWhole):
        raise Unexamined(f"the {part} is masked whole, because the masks cannot look for their fields in it")
    if isinstance(data, Undecodable) and not isinstance(data, UndecodedText):
        raise Unexamined(f"the {part} was not decoded: {data.reason}")


def string_of(data: bytes | None) -> str | None:
    """Return the text of a key or value that was decoded to a JSON string; None for any other."""
    return json.loads(data) if isinstance(data, DecodedJson) and data[:1] == b'"' else None


def decoded_spellings(record: Record, part: str, decoder: PayloadDecoder) -> tuple[str, ...]:
    """Return how a key or value reads apart from its bytes: as the JSON that --decode prints, and last as the text of
    that JSON if it is a string. Raises Unexamined, and the error of a registry that does not answer.

    A new spelling needs its condition in `row_bounds.py` too."""
    check_decoded(data := getattr(record, part), part)
    if (text := string_of(data)) is not None:
        return (text,)
    if not decoder.has_schema(data := getattr(decoder.described(record), part)):
        return ()
    try:
        printed = decoder.printed(data)
    except SchemaUnavailable as error:
        raise error.cause from None
    except ValueError as error:
        if getattr(data, "id_header", None) is None:
            if len(data) == LONG_BYTES or is_text(data, len(data)):
                return ()
        elif data[:1] == b"{" and is_text(data, len(data)):
            return ()  # JSON may have inherited the header from the record that it was made of
        raise Unexamined(f"the {part} was not decoded: {error}") from None
    return (printed, json.loads(printed)) if printed[:1] == '"' else (printed,)


def part_test(
    matches: Matches, part: str, decoder: PayloadDecoder, stored: Callable[[bytes], Iterable[str]] = stored_texts
) -> Keep:
    """Return the test of whether any spelling of the key or the value matches. `stored` gives the spellings of the
    stored bytes. The test raises as `decoded_spellings`."""

    def test(record: Record) -> bool:
        if (data := getattr(record, part)) is None:
            return False
        check_decoded(data, part)
        return any(map(matches, stored(data))) or any(map(matches, decoded_spellings(record, part, decoder)))

    return test


def _of_headers(text: str) -> Keep:
    name, equals, pattern = text.partition("=")
    if not name:
        raise UsageError(f"--header {text}: a header filter has the form name or name=pattern")
    if not equals:
        return lambda record: any(found == name for found, _ in record.headers)
    matches = text_matcher(pattern)
    return lambda record: any(
        found == name and value is not None and bool(matches(matched_text(readable_header(name, value))))
        for found, value in record.headers
    )
