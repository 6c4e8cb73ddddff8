"""Which records are wanted: by key, value, headers and tombstones, as one function of a record. Pure.

Shell patterns must match the whole of a key or header value, regular expressions anywhere in it. Bytes that are not
UTF-8 take part as they are: each stands for a character that matches '?' and '.' and nothing else.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import NamedTuple

from logctl.common.errors import UsageError
from logctl.common.patterns import regex_hint, text_matcher
from logctl.common.regex_spelling import looks_like_regex, must_be_regex, shell_spelling
from logctl.wire.records import Record

Keep = Callable[[Record], bool]
"""Is this record wanted?"""

Matches = Callable[[str], object]


class Filters(NamedTuple):
    """What a wanted record is like; every filter that is given must hold. `headers` are 'name' (there is one) or
    'name=PATTERN' (one of that name matches). `inverted`: the records that are not like that."""

    key: str | None = None
    key_regex: str | None = None
    value_regex: str | None = None
    headers: tuple[str, ...] = ()
    tombstones: bool = False
    inverted: bool = False
    search: Keep | None = None

    def keep(self) -> Keep | None:
        """The filter as a function; None when nothing is filtered. Raises UsageError for an expression that does not
        parse."""
        tests = list(self._tests())
        if not tests:
            if self.inverted:
                raise UsageError("--invert needs a record filter", "filter by --key, --grep, --header or --tombstones")
            return None
        if self.inverted:
            return lambda record: not all(test(record) for test in tests)
        return tests[0] if len(tests) == 1 else lambda record: all(test(record) for test in tests)

    def warnings(self) -> Iterable[str]:
        """Yield a sentence for each regular expression in place of a shell pattern of inverted filters. These keep
        every record if nothing matches; other reads without a match end with `pattern_words`."""
        for option, text in (("--key", self.key or ""), *(("--header", text) for text in self.headers)):
            if self.inverted and must_be_regex(_pattern_of(option, text)):
                yield f"{option} {text}: {_hint(option, text)}"

    def pattern_words(self) -> Iterable[str]:
        """Yield each pattern that a wanted record must match, with its option."""
        given = [("--key", self.key), ("--key-regex", self.key_regex), ("--value-regex", self.value_regex)]
        for option, pattern in () if self.inverted else (*given, *(("--header", text) for text in self.headers)):
            if pattern is not None:
                hint = _hint(option, pattern)
                yield f"{option} {pattern} ({hint})" if hint else f"{option} {pattern}"

    def _tests(self) -> Iterable[Keep]:
        if self.tombstones:
            yield lambda record: record.value is None
        if self.key is not None:
            yield _of_key(text_matcher(self.key))
        if self.key_regex is not None:
            yield _of_key(_expression("--key-regex", self.key_regex))
        if self.value_regex is not None:
            yield _of_value(_expression("--value-regex", self.value_regex))
        for text in self.headers:
            yield _of_headers(text)
        if self.search is not None:
            yield self.search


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


def _of_key(matches: Matches) -> Keep:
    return lambda record: record.key is not None and bool(matches(matched_text(record.key)))


def _of_value(matches: Matches) -> Keep:
    return lambda record: record.value is not None and bool(matches(matched_text(record.value)))


def _of_headers(text: str) -> Keep:
    name, equals, pattern = text.partition("=")
    if not name:
        raise UsageError(f"--header {text}: a header filter has the form name or name=pattern")
    if not equals:
        return lambda record: any(found == name for found, _ in record.headers)
    matches = text_matcher(pattern)
    return lambda record: any(
        found == name and value is not None and bool(matches(matched_text(value))) for found, value in record.headers
    )
