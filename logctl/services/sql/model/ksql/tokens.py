"""KSQL's tokens, and a cursor over them that reads words, names, numbers, durations and types."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final, NoReturn

from sqlglot.errors import TokenError
from sqlglot.parser import Parser
from sqlglot.tokenizer_core import Token, TokenType
from sqlglot.tokens import Tokenizer

from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.script import lexemes
from logctl.services.sql.model.ksql.statements import TextPosition
from logctl.services.sql.model.ksql.type_rules import MAX_PRECISION, SIMPLE_TYPES, decimal_type, map_type, struct_type

MAX_NESTING: Final = 32
MAX_DURATION_MS: Final = 36_500 * 86_400_000
UNIT_MS: Final = {"MILLISECOND": 1, "SECOND": 1000, "MINUTE": 60_000, "HOUR": 3_600_000, "DAY": 86_400_000}
RESERVED_WORDS: Final = frozenset(
    {"SELECT", "FROM", "WHERE", "GROUP", "HAVING", "EMIT", "AS", "ON", "JOIN", "WITH", "WITHIN", "LIMIT", "DISTINCT"}
    | {"CASE", "WHEN", "THEN", "ELSE", "END", "NULL", "TRUE", "FALSE"}
)
_DIGIT_NAME: Final = re.compile(r"[0-9]+[A-DF-Z]\w*", re.IGNORECASE)
_OPERATORS: Final = ("<=", ">=", "<>", "!=", "||", "->", ":=", "=>", "::", "==")
_OPERATOR_WORDS: Final = ("AND", "OR", "NOT", "IS", "IN", "BETWEEN", "LIKE", "ESCAPE")


class _KsqlTokenizer(Tokenizer):
    """Only operators are keywords, so that DATE, KEY, USER and other words of SQL can name a column."""

    IDENTIFIERS = ["`", '"']  # noqa: RUF012
    KEYWORDS = {word: Tokenizer.KEYWORDS[word] for word in (*_OPERATORS, *_OPERATOR_WORDS)}  # noqa: RUF012


class TokenCursor(Parser):
    """The tokens of one statement. Methods named `take...` consume a token only if it matches; `expect...` raise."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.sql = text
        self._line_starts = [0, *(found.end() for found in re.finditer("\n", text))]
        self._nesting = 0
        self._tokens = self._tokenize(text)
        self._tokens_size = len(self._tokens)
        self._index = -1
        self._advance()

    def _tokenize(self, text: str) -> list[Token]:
        for lexeme in lexemes(text):
            if lexeme.kind == "unclosed":
                kind = "comment" if lexeme.text.startswith("/*") else "quoted string or name"
                raise refusal(self._position_at(lexeme.start), f"This {kind} is not closed.")
            if lexeme.text in ("{", "$"):
                hint = "Variables such as ${name} are not supported: write the value in the statement."
                raise refusal(self._position_at(lexeme.start), f"Unexpected {lexeme.text}.", hint)
        if bad := re.search("[\0\ud800-\udfff]", text):
            raise refusal(self._position_at(bad.start()), "The statement holds a NUL or a byte that is not UTF-8.")
        try:
            tokens = _KsqlTokenizer().tokenize(text)
        except TokenError:
            raise refusal(self._position_at(0), "The statement has a malformed quoted string or name.") from None
        while tokens and tokens[-1].token_type == TokenType.SEMICOLON:
            tokens.pop()
        for token in tokens:
            token.comments = []
        return tokens

    def _position_at(self, offset: int) -> TextPosition:
        line = bisect_right(self._line_starts, offset) - 1
        return TextPosition(line + 1, offset - self._line_starts[line] + 1)

    @property
    def position(self) -> TextPosition:
        """Of the next token, or of the end of the statement."""
        return self._position_at(self._curr.start if self._curr else self._prev.end + 1 if self._prev else 0)

    @property
    def is_at_end(self) -> bool:
        return not self._curr

    def word(self, ahead: int = 0) -> str:
        """The next word or symbol in upper case. Empty for a string, a quoted name and the end."""
        if self._index + ahead >= len(self._tokens):
            return ""
        token = self._tokens[self._index + ahead]
        return "" if token.token_type in (TokenType.STRING, TokenType.IDENTIFIER) else token.text.upper()

    def take(self, *words: str) -> bool:
        if any(self.word(ahead) != word for ahead, word in enumerate(words)):
            return False
        self._advance(len(words))
        return True

    def take_any(self, *choices: str) -> str | None:
        word = self.word()
        if word not in choices:
            return None
        self._advance()
        return word

    def expect(self, *words: str) -> None:
        for word in words:
            self.expect_any(word)

    def expect_any(self, *choices: str) -> str:
        return self.take_any(*choices) or self.fail_expecting(" or ".join(choices))

    def fail(self, message: str, hint: str = "") -> NoReturn:
        raise refusal(self.position, message, hint)

    def fail_expecting(self, expected: str, hint: str = "") -> NoReturn:
        found = self.sql[self._curr.start : self._curr.end + 1][:40] if self._curr else "the end of the statement"
        if found.startswith("'"):
            found = f"the string literal {found}"
        self.fail(f"Expected {expected}, but found {found}.", hint)

    def raise_error(self, message: str, token: Token | None = None) -> None:
        """Called by sqlglot, whose messages name its own classes."""
        self.fail_expecting("the rest of the expression")

    @contextmanager
    def nested(self) -> Iterator[None]:
        self._nesting += 1
        if self._nesting > MAX_NESTING:
            hint = "Split the deeply nested SQL statement into several queries."
            self.fail(f"The statement nests more than {MAX_NESTING} levels deep.", hint)
        yield
        self._nesting -= 1

    def separated[T](self, read: Callable[[], T]) -> tuple[T, ...]:
        items = [read()]
        while self.take(","):
            items.append(read())
        return tuple(items)

    def enclosed[T](self, read: Callable[[], T], brackets: str = "()") -> tuple[T, ...]:
        self.expect(brackets[0])
        items = self.separated(read)
        if not self.take(brackets[1]):
            self.fail_expecting(f"a comma or {brackets[1]}")
        return items

    @property
    def is_at_name(self) -> bool:
        kind = self._curr.token_type
        is_word = kind == TokenType.VAR and self.word() not in RESERVED_WORDS
        return kind == TokenType.IDENTIFIER or is_word or self._digit_name() is not None

    def _digit_name(self) -> str | None:
        """Return the next name if it starts with digits, such as 2ND. The tokenizer splits it after the digits."""
        match = _DIGIT_NAME.match(self.sql, self._curr.start) if self._curr.token_type == TokenType.NUMBER else None
        return match and match[0].upper()

    def expect_name(self, expected: str) -> str:
        if not self.is_at_name:
            is_reserved = self.word() in RESERVED_WORDS or self.word() in _OPERATOR_WORDS
            hint = f"To use this reserved word as a name, write `{self.word()}` in backticks."
            self.fail_expecting(expected, hint if is_reserved else "")
        if name := self._digit_name():
            self._advance(2)
            return name
        name = self.word() or self._curr.text
        if not name or not name.isprintable():
            self.fail("A name in a SQL statement cannot be empty or contain control characters.")
        self._advance()
        return name

    def take_string(self) -> str | None:
        return self._prev.text if self._match(TokenType.STRING) else None

    def expect_integer(self, expected: str) -> int:
        if not re.fullmatch("[0-9]{1,18}", self.word()):
            self.fail_expecting(expected)
        self._advance()
        return int(self._prev.text)

    def expect_duration_ms(self) -> int:
        position = self.position
        count = self.expect_integer("a duration such as 30 SECONDS")
        unit_ms = UNIT_MS.get(self.word().removesuffix("S"))
        if unit_ms is None:
            self.fail_expecting("MILLISECONDS, SECONDS, MINUTES, HOURS or DAYS")
        self._advance()
        if count * unit_ms > MAX_DURATION_MS:
            raise refusal(position, "A duration can be at most 36500 DAYS.")
        return count * unit_ms

    def expect_type(self) -> str:
        """A type of KSQL, as DuckDB's text."""
        position = self.position
        if simple := self.take_any(*SIMPLE_TYPES):
            if simple == "VARCHAR" and self.take("(", "STRING", ")"):
                return "VARCHAR"
            if self.word() == "(":
                self.fail(f"The type {simple} takes no length.")
            return SIMPLE_TYPES[simple]
        if self.take("DECIMAL"):
            digits = self.enclosed(lambda: self.expect_integer("an integer for the precision or scale of DECIMAL"))
            if len(digits) != 2 or not 1 <= digits[0] <= MAX_PRECISION or digits[1] > digits[0]:
                message = f"DECIMAL needs a precision from 1 to {MAX_PRECISION} and a scale up to the precision."
                raise refusal(position, message)
            return decimal_type(*digits)
        with self.nested():
            return self._nested_type(position)

    def _nested_type(self, position: TextPosition) -> str:
        if self.take("STRUCT"):
            fields = self.enclosed(lambda: (self.expect_name("a field name"), self.expect_type()), "<>")
            if repeated := repeated_name([name for name, _ in fields]):
                raise refusal(position, f"The STRUCT has two fields named {repeated}.")
            return struct_type(fields)
        if self.take("ARRAY", "<"):
            type_ = f"{self.expect_type()}[]"
        elif self.take("MAP", "<"):
            if self.expect_type() != "VARCHAR":
                raise refusal(position, "A MAP with keys other than STRING is not supported.")
            self.expect(",")
            type_ = map_type(self.expect_type())
        else:
            names = ", ".join(SIMPLE_TYPES)
            self.fail_expecting("a type", f"The data types are {names}, DECIMAL(p, s), ARRAY<>, MAP<> and STRUCT<>.")
        self.expect(">")
        return type_


def repeated_name(names: list[str]) -> str | None:
    """In DuckDB, names that differ only in case are equal."""
    seen = set()
    for name in names:
        if name.upper() in seen:
            return name
        seen.add(name.upper())
    return None
