"""Splits the text of a search into terms, words and parentheses. Pure."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Final, Literal, NamedTuple

from logctl.admin.records.record_fields import parse_field
from logctl.admin.records.search.terms import FieldTerm, Negation, RegexTerm, Term, TextTerm, TimestampTerm
from logctl.common.errors import UsageError
from logctl.common.times import parse_time_ms, with_date

STRING: Final = r'"(?:[^"\\]|\\.)*+"'
ORDERS: Final = ("<", "<=", ">", ">=")
TIMESTAMP: Final = "timestamp"

_FIELD: Final = re.compile(
    r"""(?:key:|value:)?\$(?=[.\[=~<>!])(?:\[(?:'[^']*'|"[^"]*"|[^\]]*)\]|[^=~<>!\["\s])*"""
    r"""|key:\$|value:\$|header:[^=~<>!"\s]+|(?P<word>key|value|timestamp)(?=\s*(?:[=~<>]|!=))"""
)
_SIGN: Final = re.compile(r"(?P<before>\s*)(?P<sign>==|!=|<>|>=|<=|(?<=\s)=~|=|>|<|~)(?P<after>\s*)")
_SIGNS: Final = {"<>": "!=", "=~": "~"}
_QUOTED: Final = re.compile(r"""(?:"[^"]*"|'[^']*')(?=\)*(?:\s|$))""")
_JSON_STRING: Final = re.compile(rf"{STRING}(?=\)*(?:\s|$))", re.DOTALL)
_BARE: Final = re.compile(r"\S*")
_WORD: Final = re.compile(rf"(?:{STRING}|\S)++", re.DOTALL)
_TIME_WITH_BLANKS: Final = re.compile(r"(?:\d+ ?[a-z]+ ago|\d{4}-\d\d-\d\d \d\d:\d\d[^\s)]*)(?![^\s)])")
_DATE: Final = re.compile(r"\d{4}-\d\d-\d\d")
_NEXT_IS_NO_VALUE: Final = re.compile(r"$|[()!]|re:|(?i:and|or|not|&&|\|\|)(?!\S)")
_JOINED_TERM: Final = re.compile(r"(?:[,;]|&&?|\|\|?)\$\.")
_DAY_MS: Final = 86_400_000

Kind = Literal["term", "word", "phrase", "(", ")", "and", "or", "not"]


class SearchToken(NamedTuple):
    """`start` and `end`: its place in the text. `is_spaced`: a term whose unquoted text operand has a blank before
    it."""

    kind: Kind
    start: int
    end: int
    term: Term | None = None
    is_spaced: bool = False


class SearchText(NamedTuple):
    """`now_ms`: the time from which ages count. `is_unfinished`: more may be typed, so an operand may be missing."""

    text: str
    now_ms: int
    is_unfinished: bool

    def fault(self, position: int, sentence: str, hint: str = "") -> UsageError:
        """Return the error for what stands at this position."""
        rest = self.text[position:].split("\n")[0]
        where = f"at position {position + 1} ({rest[:20]!r})" if rest else "at its end"
        return UsageError(f"the search cannot be read {where}: {sentence}", hint)


def tokens_of(search: SearchText, *, has_groups: bool) -> Iterator[SearchToken]:
    """Yield the tokens; keywords are still words. `has_groups`: parentheses at the ends of words are tokens. Raises
    UsageError."""
    text, position, depth, follows_word = search.text, 0, 0, False
    while word := _WORD.search(text, position):
        start = word.start()
        if has_groups and text.startswith("!(", start):
            token = SearchToken("not", start, start + 1)
        elif has_groups and text[start] == "(":
            token, depth = SearchToken("(", start, start + 1), depth + 1
        elif depth and text[start] == ")":
            token, depth = SearchToken(")", start, start + 1), depth - 1
        else:
            token = _term(search, start, depth, follows_word) or _word(text, start, depth)
        is_keyword = _NEXT_IS_NO_VALUE.match(text, start) is not None
        position, follows_word = token.end, token.kind == "word" and not is_keyword
        yield token


def _word(text: str, start: int, depth: int) -> SearchToken:
    if (quoted := _QUOTED.match(text, start)) and len(quoted[0]) > 2 and (depth or text[quoted.end() :][:1] != ")"):
        return SearchToken("phrase", start, quoted.end())
    word = _WORD.match(text, start)
    assert word is not None
    return SearchToken("word", start, max(start + 1, _before_closers(text, start, word.end(), depth)))


def _before_closers(text: str, start: int, end: int, depth: int) -> int:
    """Return the end of a word without the parentheses that close open groups."""
    word = re.sub(r"\\.", "", text[start:end])
    surplus = min(depth, word.count(")") - word.count("("), len(word) - len(word.rstrip(")")))
    return end - max(0, surplus)


def _term(search: SearchText, start: int, depth: int, follows_word: bool) -> SearchToken | None:
    """Return the term with an operator that begins here; None for a word of text."""
    text = search.text
    if text[start] != "!":
        return _expression(search, start, depth) or _comparison(search, start, depth, follows_word)
    inner = _expression(search, start + 1, depth) or _comparison(search, start + 1, depth, False)
    if inner is not None and inner.term is not None:
        return inner._replace(start=start, term=Negation(inner.term))
    operand, end, is_quoted = _operand(text, start + 1, depth)
    if not is_quoted and '"' in operand:
        return None
    return SearchToken("term", start, end, Negation(TextTerm(operand)) if operand else None)


def _expression(search: SearchText, start: int, depth: int) -> SearchToken | None:
    if not search.text.startswith("re:", start):
        return None
    pattern, end, _ = _operand(search.text, start + len("re:"), depth)
    return SearchToken("term", start, end, RegexTerm(_checked_expression(search, start, pattern)))


def _checked_expression(search: SearchText, position: int, pattern: str) -> str:
    try:
        re.compile(pattern)
    except re.error as error:
        raise search.fault(position, f"{pattern!r} is not a regular expression: {error}") from None
    return pattern


def _operand(text: str, start: int, depth: int) -> tuple[str, int, bool]:
    """Return an operand without its quotes, its end, and whether it had quotes."""
    if (quoted := _QUOTED.match(text, start)) and (depth or text[quoted.end() :][:1] != ")"):
        return quoted[0][1:-1], quoted.end(), True
    bare = _BARE.match(text, start)
    assert bare is not None
    end = _before_closers(text, start, bare.end(), depth)
    return text[start:end], end, False


def _comparison(search: SearchText, start: int, depth: int, follows_word: bool) -> SearchToken | None:
    text = search.text
    if not (field := _FIELD.match(text, start)):
        return None
    name, found = field[0], _SIGN.match(text, field.end())
    if found is None:
        end = _before_closers(text, start, field.end(), depth)
        if text[field.end() :][:1].strip():
            return None
        return SearchToken("term", start, end, _field_term(search, start, text[start:end]))
    if field["word"] and found["before"] and follows_word:
        return None  # a sentence, as in 'the value = 5 is wrong'
    if name == TIMESTAMP and found["sign"] not in ORDERS and not found["before"]:
        return None  # a line of a log, as in 'timestamp=1700000000'
    if depth and name.endswith(")") and found["before"]:
        raise search.fault(found.start("sign"), "a comparison needs a field before its sign")
    return _compared(search, start, name, found, depth)


def _compared(search: SearchText, start: int, name: str, found: re.Match[str], depth: int) -> SearchToken:
    """Return the term of a field with a sign."""
    text, sign = search.text, _SIGNS.get(found["sign"], found["sign"])
    begin = found.end("sign") if _has_empty_operand(text, name, found) else found.end()
    operand, end, is_quoted = _operand(text, begin, depth)
    if sign == "==" and (string := _JSON_STRING.match(text, begin)):
        operand, end, is_quoted = string[0], string.end(), True
    elif sign == "==" and is_quoted:
        operand = json.dumps(operand, ensure_ascii=False)
    elif sign in ORDERS and (time := _TIME_WITH_BLANKS.match(text, begin)):
        operand, end = time[0], time.end()
    if not is_quoted:
        _check_bare_operand(search, begin, sign, operand, is_spaced=bool(found["before"]))
    if name == TIMESTAMP:
        return SearchToken("term", start, end, _timestamp_term(search, begin, sign, operand))
    if sign == "~":
        _checked_expression(search, begin, operand)
    term = _field_term(search, start, name)._replace(sign=sign, operand=operand)
    if sign in ORDERS and operand and number_of(operand) is None:
        sign, time_ms = _bound(search, begin, sign, operand, takes_numbers=False)
        term = term._replace(sign=sign, time_ms=time_ms)
    elif sign in ("=", "!=") and term.field.path is not None:
        term = term._replace(span_ms=_span_of(operand, search.now_ms))
    is_text = not is_quoted and sign not in ORDERS and number_of(operand) is None
    return SearchToken("term", start, end, term, is_spaced=is_text and begin > found.end("sign"))


def _has_empty_operand(text: str, name: str, found: re.Match[str]) -> bool:
    """Return whether a blank behind the sign ends the term, as in 'value= key=a'."""
    if not found["after"]:
        return False
    if found["before"]:
        return _FIELD.match(text, found.end()) is not None
    is_whole_part = "$" not in name and found["sign"] in ("=", "!=")
    return is_whole_part or bool(_NEXT_IS_NO_VALUE.match(text, found.end()) or _FIELD.match(text, found.end()))


def _check_bare_operand(search: SearchText, position: int, sign: str, operand: str, *, is_spaced: bool) -> None:
    """Raise UsageError for an unquoted operand that is missing, or that is probably not meant as a value."""
    if not operand and (is_spaced or sign in (*ORDERS, "~", "==")) and not search.is_unfinished:
        raise search.fault(position, f"a value is missing after '{sign}'", 'write an empty value as ""')
    if sign == "~":
        return
    if operand[:1] in ("'", '"') and operand.count(operand[0]) == 1:
        raise search.fault(position, "a quotation mark is not closed")
    if joined := _JOINED_TERM.search(operand):
        raise search.fault(
            position + joined.start(), "two terms have no blank between them", "join them with and or or"
        )
    if sign == "=" and re.fullmatch(r"[<>](-?\d[\d.]*)?", operand):
        raise search.fault(position - 1, f"={operand[0]} is not a sign", f"write {operand[0]}=")


def _field_term(search: SearchText, position: int, name: str) -> FieldTerm:
    try:
        return FieldTerm(name, parse_field(name))
    except UsageError as error:
        raise search.fault(position, error.message, error.hint) from None


def _timestamp_term(search: SearchText, position: int, sign: str, operand: str) -> TimestampTerm | None:
    if sign not in ORDERS:
        hint = "for one day, write: timestamp >= 2026-01-31 and timestamp <= 2026-01-31"
        raise search.fault(position, "the timestamp is compared with <, <=, > or >=", hint)
    return TimestampTerm(*_bound(search, position, sign, operand, takes_numbers=True)) if operand else None


def _bound(search: SearchText, position: int, sign: str, operand: str, *, takes_numbers: bool) -> tuple[str, int]:
    """Return the sign and the time of an order. A date stands for its whole day. `takes_numbers`: the operand can only
    be a time; otherwise '5m' may be a size or a duration."""
    hint = "compare with a number, a time such as 2026-01-31T12:00Z, or an age such as '2h ago'"
    operand = with_date(operand, search.now_ms)
    if not (takes_numbers or _DATE.match(operand) or operand == "now" or operand.endswith(" ago")):
        raise search.fault(position, f"{operand!r} is not a number or a time", hint)
    try:
        time_ms = parse_time_ms(operand, present_ms=search.now_ms)
    except UsageError as error:
        raise search.fault(position, error.message, error.hint) from None
    if _DATE.fullmatch(operand) and sign in ("<=", ">"):
        return "<" if sign == "<=" else ">=", time_ms + _DAY_MS
    return sign, time_ms


def _span_of(operand: str, now_ms: int) -> tuple[int, int] | None:
    """Return the start and the end of a day, or of the millisecond of a full time; None for another operand."""
    operand = with_date(operand, now_ms)
    is_day = _DATE.fullmatch(operand) is not None
    if not (is_day or re.match(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d", operand)):
        return None
    try:
        first_ms = parse_time_ms(re.sub(r"(\.\d{3})\d+", r"\1", operand), present_ms=now_ms)
    except UsageError:
        return None
    return first_ms, first_ms + (_DAY_MS if is_day else 1)


def number_of(text: str) -> float | None:
    """Return the number that a text spells, a whole number without rounding; None for another text."""
    try:
        return int(text)
    except ValueError:
        pass
    try:
        return float(text)
    except ValueError:
        return None
