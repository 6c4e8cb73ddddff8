r"""What a search looks for in records, as one line of text. Pure.

refund                the text in the key, the value or a header; upper and lower case are the same
"out of stock"        a text with blanks
re:refund|return      a regular expression in the same places
key=order-*           the whole key; * and ? stand for any characters, as in `record consume --key`
value~^\{.*42         a regular expression in the value
header:trace          there is such a header; header:trace=1* compares it
$.customer.id=42      a value of the JSON of the value; also != < <= > >= ~, and alone: there is one
key:$.id=42           the same of the key
value=                the value is null or empty
!test                 '!' negates a part; all parts hold
"""

from __future__ import annotations

import fnmatch
import json
import operator
import re
import shlex
from collections.abc import Callable, Iterable
from typing import Any, Final

from logctl.admin.records.record_fields import HEADER, KEY, RecordField, parse_field
from logctl.common.errors import UsageError
from logctl.wire.records import Record

Keep = Callable[[Record], bool]
Structure = Callable[[bytes], Any]
"""The JSON of a key or value as plain values. Raises ValueError for bytes that are none."""

_PART: Final = re.compile(
    r"(?P<field>(?:(?:key:|value:)?\$(?:\[[^\]]*\]|[^=~<>!\[])*)|header:[^=~<>!]+|key(?=[=~<>!])|value(?=[=~<>!]))"
    r"(?:(?P<sign>!=|>=|<=|=|>|<|~)(?P<operand>.*))?",
    re.DOTALL,
)


def parse_search(text: str, structure: Structure = json.loads) -> Keep | None:
    """What the text looks for; None where it is empty. Raises UsageError for one that cannot be read."""
    tests = [_part(part, structure) for part in _parts(text)]
    if not tests:
        return None
    return tests[0] if len(tests) == 1 else lambda record: all(test(record) for test in tests)


def _parts(text: str) -> list[str]:
    """The text between blanks; double quotes hold blanks together, and a backslash is a character like any other."""
    words = shlex.shlex(text, posix=True)
    words.whitespace_split, words.escape, words.commenters, words.quotes = True, "", "", '"'
    try:
        return list(words)
    except ValueError:
        raise UsageError("a quotation mark is not closed in the search text") from None


def _part(text: str, structure: Structure) -> Keep:
    negated = text.startswith("!")
    word = text.removeprefix("!")
    found = _PART.fullmatch(word)
    if found is not None:
        test = _compared(parse_field(found["field"]), found["sign"] or "", found["operand"] or "", structure)
    elif word.startswith("re:"):
        test = _anywhere(_expression(word.removeprefix("re:"), re.IGNORECASE))
    elif word:
        test = _anywhere(re.compile(re.escape(word), re.IGNORECASE))
    else:  # more is being typed
        return lambda record: True
    return (lambda record: not test(record)) if negated else test


def _expression(pattern: str, flags: int = 0) -> re.Pattern[str]:
    try:
        return re.compile(pattern, flags | re.DOTALL)
    except re.error as error:
        raise UsageError(f"{pattern!r} is not a regular expression: {error}") from None


def _anywhere(pattern: re.Pattern[str]) -> Keep:
    def test(record: Record) -> bool:
        parts = [record.key, record.value, *(value for _, value in record.headers)]
        return any(data is not None and pattern.search(_text(data)) is not None for data in parts)

    return test


def _text(data: bytes) -> str:
    """Bytes that are not UTF-8 each stand for a character that only '.' and '?' match, as in `filters`."""
    return data.decode("utf-8", "surrogateescape")


def _compared(field: RecordField, sign: str, operand: str, structure: Structure) -> Keep:
    holds = _comparison(sign, operand)
    if field.part == HEADER:
        return lambda record: any(
            name == field.header and (not sign or holds(None if value is None else _text(value)))
            for name, value in record.headers
        )

    def data_of(record: Record) -> bytes | None:
        return record.key if field.part == KEY else record.value

    path = field.path
    if path is None:
        return lambda record: holds(None if (data := data_of(record)) is None else _text(data))

    def test(record: Record) -> bool:
        data = data_of(record)
        if data is None:
            return False
        try:
            return any(not sign or holds(value) for value in path.found(structure(data)))
        except (ValueError, RecursionError):
            return False

    return test


def _comparison(sign: str, operand: str) -> Callable[[Any], bool]:
    """A test of a value: text, or a value of JSON."""
    if sign == "~":
        search = _expression(operand).search
        return lambda value: value is not None and search(_written(value)) is not None
    if sign in ("=", "!="):
        equal = _equal(operand)
        return equal if sign == "=" else lambda value: not equal(value)
    if sign:
        return _ordered(sign, operand)
    return lambda value: True


def _equal(operand: str) -> Callable[[Any], bool]:
    if not operand:
        return lambda value: value is None or value == ""
    matches = re.compile(fnmatch.translate(operand)).match
    number = _number(operand)

    def equal(value: Any) -> bool:
        if isinstance(value, int | float) and not isinstance(value, bool) and number is not None:
            return value == number
        return matches("null" if value is None else _written(value)) is not None

    return equal


def _ordered(sign: str, operand: str) -> Callable[[Any], bool]:
    limit = _number(operand)
    if limit is None:
        if operand:
            hint = f"write a number after '{sign}' in the search text"
            raise UsageError(f"the search value {operand!r} is not a number", hint)
        return lambda value: True  # more is being typed
    compare = _COMPARISONS[sign]

    def holds(value: Any) -> bool:
        number = _number(value) if isinstance(value, str) else value
        return isinstance(number, int | float) and not isinstance(number, bool) and compare(number, limit)

    return holds


_COMPARISONS: Final = {">": operator.gt, "<": operator.lt, ">=": operator.ge, "<=": operator.le}


def _number(text: str) -> float | None:
    try:
        return int(text)
    except ValueError:
        pass
    try:
        return float(text)
    except ValueError:
        return None


def _written(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def explained() -> Iterable[str]:
    """The forms of a search with their meaning, a line each."""
    assert __doc__ is not None
    return [line[4:] for line in __doc__.splitlines() if line.startswith("    ")]
