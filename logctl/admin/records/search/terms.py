"""What a search looks for, as a tree of plain values. `syntax.py` reads it, and `matching.py` evaluates it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from logctl.admin.records.record_fields import RecordField


class Unexamined(Exception):
    """The record is neither a match nor a miss, because a part that the test needs cannot be read. The text is the
    reason, such as 'the value is not JSON'."""


class TextTerm(NamedTuple):
    """The text is in the key, the value or a header, as `literal_text.py` finds it."""

    text: str


class RegexTerm(NamedTuple):
    """The regular expression matches in the key, the value or a header's value, in any case."""

    pattern: str


class FieldTerm(NamedTuple):
    """A field has a value that compares so with the operand. `name`: the field as it was typed. `sign`: one of
    = == != < <= > >= ~, or '' if the field only has to exist. `operand`: without its quotes, but JSON for '=='.
    `time_ms`: the operand of an order, if that is a time."""

    name: str
    field: RecordField
    sign: str = ""
    operand: str = ""
    time_ms: int | None = None
    span_ms: tuple[int, int] | None = None
    """The start and the end of the day or the millisecond that the operand of = or != names."""


class TimestampTerm(NamedTuple):
    """The record's own timestamp compares so with the time. `sign`: one of < <= > >=."""

    sign: str
    time_ms: int


class Negation(NamedTuple):
    term: Term


class AllOf(NamedTuple):
    terms: tuple[Term, ...]


class AnyOf(NamedTuple):
    terms: tuple[Term, ...]


Term = TextTerm | RegexTerm | FieldTerm | TimestampTerm | Negation | AllOf | AnyOf


def simple_terms(term: Term | None) -> Iterator[TextTerm | RegexTerm | FieldTerm | TimestampTerm]:
    """Yield the terms within all negations and combinations."""
    if isinstance(term, Negation):
        yield from simple_terms(term.term)
    elif isinstance(term, AllOf | AnyOf):
        for inner in term.terms:
            yield from simple_terms(inner)
    elif term is not None:
        yield term
