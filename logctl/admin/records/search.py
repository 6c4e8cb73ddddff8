r"""What a search looks for in records, as one line of text. Pure.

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
    key:$.id=42           the same of the key
    value=                the value is null or empty
    !test                 '!' negates a term; all terms must hold
"""

from __future__ import annotations

import json
import operator
import re
from collections.abc import Callable, Iterable, Iterator
from itertools import groupby
from typing import Any, Final, NamedTuple

from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.filters import Keep, matched_text
from logctl.admin.records.literal_text import containing, literal_pattern
from logctl.admin.records.record_fields import HEADER, KEY, RecordField, parse_field
from logctl.common.errors import UsageError
from logctl.common.patterns import text_matcher
from logctl.wire.records import Record

Structure = Callable[[bytes], Any]
"""The JSON of a key or value as plain values. Raises ValueError for bytes that are none."""

_FIELD: Final = (
    r"""(?:key:|value:)?\$(?=[.\[=~<>!])(?:\[(?:'[^']*'|"[^"]*"|[^\]]*)\]|[^=~<>!\["\s])*"""
    r"""|key:\$|value:\$|header:[^=~<>!"\s]+|(?:key|value)(?=[=~<>]|!=)"""
)
_STRING: Final = r'"(?:[^"\\]|\\.)*+"'
_OPERAND: Final = r'"[^"]*"(?!\S)|\S*'
_TERM: Final = re.compile(
    rf"(?P<negated>!)?(?:(?P<field>{_FIELD})(?:==(?P<exact>{_STRING}|\S*)|(?P<sign>!=|>=|<=|=|>|<|~)(?P<operand>{_OPERAND}))?"
    rf'|re:(?P<expression>{_OPERAND})|(?(negated)(?P<text>"[^"]*"|[^"\s]*)|(?!)))(?!\S)',
    re.DOTALL,
)
_WORD: Final = re.compile(rf"(?:{_STRING}|\S)++", re.DOTALL)
_PHRASES: Final = re.compile(r'(?:(?:"[^"]+"|[^][{}:,"\s]++)(?:\s+|$))++')
_PHRASE: Final = re.compile(r'"([^"]+)"|([^"\s]+(?:\s+[^"\s]+)*)')
_NO_SCHEMAS: Final = PayloadDecoder()


class SearchTerm(NamedTuple):
    """`description`: the term in words. `marked`: a regular expression for what a view highlights; may be empty."""

    test: Keep
    description: str
    marked: str = ""


class RecordSearch:
    """Called with a record, tells whether all terms hold. `hint`: advice for when nothing matches; may be empty."""

    def __init__(self, terms: list[SearchTerm], hint: str = "", decoder: PayloadDecoder = _NO_SCHEMAS) -> None:
        self._described = decoder.described
        self.terms = terms
        self.hint = hint
        self.description = " and ".join(term.description for term in terms)
        self.marks = [re.compile(term.marked, re.IGNORECASE | re.DOTALL) for term in terms if term.marked]

    def __call__(self, record: Record) -> bool:
        record = self._described(record)
        for term in self.terms:  # noqa: SIM110 - a generator would cost more than most tests
            if not term.test(record):
                return False
        return True


def parse_search(text: str, decoder: PayloadDecoder = _NO_SCHEMAS) -> RecordSearch | None:
    """Return what the text looks for; None if that is nothing. Raises UsageError for a term that cannot be read."""
    terms: list[SearchTerm] = []
    for is_text, group in groupby(_words(text), lambda word: word.re is _WORD):
        words = list(group)
        if is_text:
            terms += [_literal(phrase, decoder) for phrase in _phrases(text[words[0].start() : words[-1].end()])]
        else:
            terms += filter(None, (_operator_term(word, decoder) for word in words))
    return RecordSearch(terms, _field_hint(text), decoder) if terms else None


def _field_hint(text: str) -> str:
    """Return advice to search by fields if the text is a JSON object, else an empty string."""
    try:
        document = json.loads(text)
    except (ValueError, RecursionError):
        return ""
    if not isinstance(document, dict) or not document:
        return ""
    terms = [
        exact_term(f"$.{name}", json.dumps(value, ensure_ascii=False))
        for name, value in document.items()
        if name.isidentifier() and name.isascii() and not isinstance(value, dict | list)
    ]
    example = " ".join(terms[:3]) or "$.customer.id=42"
    return f"a JSON object matches only as a whole; to match some of its fields, search for {example}"


def exact_term(field: str, value: str) -> str:
    """Return the search for the records whose field has this JSON scalar."""
    return f"{field}=={value}"


def _words(text: str) -> Iterator[re.Match[str]]:
    """Yield matches of _TERM and _WORD. A text that begins or ends inside a string of JSON has no operators."""
    position = 0
    is_fragment = '"' in re.sub(_STRING, "", text) and not _TERM.match(text.lstrip())
    while word := _WORD.search(text, position):
        word = (not is_fragment and _TERM.match(text, word.start())) or word
        position = word.end()
        yield word


def _phrases(text: str) -> list[str]:
    """Quotation marks around words only group the words; beside the punctuation of JSON they are searched too."""
    if '"' in text and _PHRASES.fullmatch(text):
        return [quoted or bare for quoted, bare in _PHRASE.findall(text)]
    return [text.removesuffix("…") or text]  # a view ends a cut text with this character


def _unquoted(text: str) -> str:
    return text[1:-1] if len(text) > 1 and text[0] == text[-1] == '"' and '"' not in text[1:-1] else text


def _literal(text: str, decoder: PayloadDecoder) -> SearchTerm:
    shown = re.sub(r"\s+", " ", text)
    return SearchTerm(containing(text, decoder), f"the text '{shown}'", literal_pattern(text).pattern)


def _operator_term(word: re.Match[str], decoder: PayloadDecoder) -> SearchTerm | None:
    """Return None for a lone '!', behind which more is being typed."""
    if word["field"]:
        term = _field_term(word, decoder)
    elif word["expression"] is not None:
        pattern = _expression(_unquoted(word["expression"]), re.IGNORECASE)
        term = SearchTerm(_anywhere(pattern), f"a match of /{pattern.pattern}/", pattern.pattern)
    elif word["text"]:
        term = _literal(_unquoted(word["text"]), decoder)
    else:
        return None
    return SearchTerm(lambda record: not term.test(record), f"not {term.description}") if word["negated"] else term


def _field_term(word: re.Match[str], decoder: PayloadDecoder) -> SearchTerm:
    name, field = word["field"], parse_field(word["field"])
    sign, operand = ("==", word["exact"]) if word["exact"] is not None else (word["sign"] or "", word["operand"] or "")
    if operand.startswith('"') and operand.count('"') == 1 and sign != "~":
        raise UsageError("a quotation mark is not closed in the search text")
    operand = operand if sign == "==" else _unquoted(operand)
    step = field.path.steps[-1].key if field.path and field.path.steps else None
    if isinstance(step, str):
        marked = rf'"{re.escape(step)}"\s*:\s*(?:{_STRING}|[^][{{}},\s]*)'
    else:
        marked = re.escape(_unquoted(operand).strip("*")) if sign in ("=", "==") else ""
    shown = operand if sign in ("==", *_COMPARISONS) else f"/{operand}/" if sign == "~" else f"'{operand}'"
    description = f"{name} {sign} {shown}" if sign else f"a field {name}"
    return SearchTerm(_compared(field, sign, operand, decoder.structure), description, marked)


def _expression(pattern: str, flags: int = 0) -> re.Pattern[str]:
    try:
        return re.compile(pattern, flags | re.DOTALL)
    except re.error as error:
        raise UsageError(f"{pattern!r} is not a regular expression: {error}") from None


def _anywhere(pattern: re.Pattern[str]) -> Keep:
    def test(record: Record) -> bool:
        parts = [record.key, record.value, *(value for _, value in record.headers)]
        return any(data is not None and pattern.search(matched_text(data)) is not None for data in parts)

    return test


def _compared(field: RecordField, sign: str, operand: str, structure: Structure) -> Keep:
    if sign == "==" and field.path is None and not operand.startswith('"'):
        operand = json.dumps(operand)  # a whole key, value or header is text
    holds = _comparison(sign, operand)
    if field.part == HEADER:
        return lambda record: any(
            name == field.header and (not sign or holds(None if value is None else matched_text(value)))
            for name, value in record.headers
        )

    def data_of(record: Record) -> bytes | None:
        return record.key if field.part == KEY else record.value

    path = field.path
    if path is None:
        return lambda record: holds(None if (data := data_of(record)) is None else matched_text(data))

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
    if sign == "==":
        return _identical(operand)
    if sign in ("=", "!="):
        equal = _equal(operand)
        return equal if sign == "=" else lambda value: not equal(value)
    if sign:
        return _ordered(sign, operand)
    return lambda value: True


def _identical(operand: str) -> Callable[[Any], bool]:
    """An operand that is no JSON stands for a string."""
    try:
        wanted = json.loads(operand)
    except (ValueError, RecursionError):
        wanted = operand
    return lambda value: value == wanted and isinstance(value, bool) == isinstance(wanted, bool)


def _equal(operand: str) -> Callable[[Any], bool]:
    if not operand:
        return lambda value: value is None or value == ""
    matches = text_matcher(operand)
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
