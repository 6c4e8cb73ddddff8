"""The statements of a script, and which of them are ad-hoc queries. This module imports no SQL package."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import starmap
from typing import Final, Literal, NamedTuple, cast

LexemeKind = Literal["word", "string", "quoted", "backticks", "symbol", "unclosed"]

_LEXEME: Final = re.compile(
    r"""(?P<blank>\s+|--[^\n\r]*)
    |(?P<comment>/\*)
    |(?P<dollars>\$(?:[^\W\d]\w*)?\$)
    |(?P<string>'(?:[^']++|'')*+'|[eE]'(?:[^'\\]++|''|\\.)*+')
    |(?P<quoted>"(?:[^"]++|"")*+")
    |(?P<backticks>`(?:[^`]++|``)*+`)
    |(?P<unclosed>(?:['"`]|[eE]').*)
    |(?P<word>\w[\w$]*)
    |(?P<symbol>->>?|.)""",
    re.VERBOSE | re.DOTALL,
)
_COMMENT_MARK: Final = re.compile(r"/\*|\*/")
_ADHOC_STARTS: Final = frozenset({"SELECT", "WITH", "FROM", "VALUES", "TABLE", "PIVOT", "UNPIVOT", "SUMMARIZE", "("})


class StatementText(NamedTuple):
    """`text`: without the semicolon and the comments around it. `line`: where the text starts, from 1."""

    text: str
    line: int


class Lexeme(NamedTuple):
    """An unclosed quotation or comment reaches to the end of the text."""

    kind: LexemeKind
    text: str
    start: int

    @property
    def end(self) -> int:
        return self.start + len(self.text)


def split_statements(text: str) -> list[StatementText]:
    """The last statement needs no semicolon. Empty statements are left out."""
    statements = []
    line, counted = 1, 0
    for start, end in _spans(text):
        line += text.count("\n", counted, start)
        counted = start
        statements.append(StatementText(text[start:end], line))
    return statements


def is_complete(text: str) -> bool:
    """Whether the text ends with a semicolon that is outside quotes and comments."""
    return [lexeme.text for lexeme in lexemes(text)][-1:] == [";"]


def is_adhoc(text: str) -> bool:
    """Whether the statement is a SELECT in any of DuckDB's forms, without EMIT or a window of KSQL."""
    words = [lexeme.text.upper() for lexeme in lexemes(text)]
    triples = zip(words, words[1:], [*words[2:], ""], strict=False)
    return bool(words) and words[0] in _ADHOC_STARTS and not any(starmap(_is_ksql_clause, triples))


def _is_ksql_clause(first: str, second: str, third: str) -> bool:
    is_window = first == "WINDOW" and second in ("TUMBLING", "HOPPING", "SESSION") and third == "("
    return is_window or (first == "EMIT" and second in ("CHANGES", "FINAL")) or (first == "WITHIN" and second.isdigit())


def lexemes(text: str) -> Iterator[Lexeme]:
    """The words, quotations and symbols of KSQL or of DuckDB's SQL, without blanks and comments."""
    position = 0
    while found := _LEXEME.match(text, position):
        start, kind, end = position, found.lastgroup, found.end()
        if kind == "comment":
            kind, end = _comment(text, start)
        elif kind == "dollars":
            closing = text.find(found.group(), end)
            kind, end = ("unclosed", len(text)) if closing < 0 else ("string", closing + len(found.group()))
        if kind != "blank":
            yield Lexeme(cast(LexemeKind, kind), text[start:end], start)
        position = end


def _comment(text: str, start: int) -> tuple[str, int]:
    """The kind and the end of a block comment. Block comments nest."""
    depth = 0
    for mark in _COMMENT_MARK.finditer(text, start):
        depth += 1 if mark.group() == "/*" else -1
        if depth == 0:
            return "blank", mark.end()
    return "unclosed", len(text)


def _spans(text: str) -> Iterator[tuple[int, int]]:
    start, end = None, 0
    for lexeme in lexemes(text):
        if lexeme.text != ";":
            start, end = lexeme.start if start is None else start, lexeme.end
        elif start is not None:
            yield start, end
            start = None
    if start is not None:
        yield start, end
