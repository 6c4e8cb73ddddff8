"""The tokens of a .proto text, read one at a time."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager

from logctl.schemas.schema import InvalidSchema, shortened

MAX_DEPTH = 64
"""Of brackets and of the parts of an option's name together. Descriptors cannot be read beyond 100 levels."""
NAME = re.compile(r"\.?[\w-]+(?:\.[\w-]+)*")

_TOKEN = re.compile(
    r"""(?>(?:[ \t-\r]++|//[^\n]*+|/\*.*?\*/)*)
    (?:(?P<token>"(?:[^"\\]++|\\.)*"|'(?:[^'\\]++|\\.)*'|[\d.]++[eE]\+\d++|[\w.][\w.-]*+|[-+=:;,(){}<>\[\]]|/(?!\*)|\Z)
    |(?P<other>.))""",
    re.VERBOSE | re.ASCII | re.DOTALL,
)
_ESCAPE = re.compile(
    rb"\\(?:([0-7]{1,3})|[xX]([0-9a-fA-F]{1,2})|(u[dD][89abAB]\w\w\\u\w{4}|u\w{4}|U\w{8})|(.))", re.DOTALL
)
_CONTROLS = dict(zip(b"abfnrtv", b"\a\b\f\n\r\t\v", strict=True))
_INTEGER = re.compile(r"-?(?:(0[xX][0-9a-fA-F]{1,32})|(0[0-7]{1,32})|\d{1,32})")
_UNCLOSED = {'"': "string", "'": "string", "/": "comment"}


class TokenReader:
    """`token` is the next token, or empty at the end. `position` is its place in the text, `last` the
    token before it."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.token = self.last = ""
        self.position = 0
        self._matches = _TOKEN.finditer(text)
        self._depth = 0
        self.take()

    def take(self) -> str:
        """Returns the next token and moves past it."""
        self.last, match = self.token, next(self._matches, None)
        if match is None:
            raise self.invalid("the Protobuf schema ends too early")
        self.token, self.position = match["token"], match.start(match.lastgroup or 0)
        if character := match["other"]:
            kind = _UNCLOSED.get(character)
            raise self.invalid(f"a Protobuf {kind} is not closed" if kind else f"unexpected character {character!a}")
        return self.last

    def accept(self, *tokens: str) -> str:
        """Takes the next token if it is one of `tokens`, else returns an empty string."""
        return self.take() if self.token in tokens else ""

    def expect(self, token: str) -> None:
        if not self.accept(token):
            raise self.expected(f'"{token}"')

    def name(self) -> str:
        """Takes a name. Blanks may surround its dots, so a keyword before a name must be taken with `take`."""
        position, parts = self.position, [self.take() if self.token else ""]
        while self.token[:1] == "." or (parts[-1].endswith(".") and self.token):
            parts.append(self.take())
        name = "".join(parts)
        if not NAME.fullmatch(name):
            raise self.invalid(f'expected a name, found "{shortened(name)}"', position)
        return name

    def integer(self, lowest: int, highest: int) -> int:
        position = self.position
        number = integer_of(self.accept("-") + self.token)
        if number is None or not lowest <= number <= highest:
            raise self.invalid(f"expected a number from {lowest} to {highest}", position)
        self.take()
        return number

    def at_string(self) -> bool:
        return self.token[:1] in ('"', "'")

    def string(self) -> bytes:
        """Takes adjacent string literals, and returns their bytes."""
        if not self.at_string():
            raise self.expected("a string")
        parts = []
        while self.at_string():
            try:
                parts.append(unescaped(self.token[1:-1]))
            except ValueError:
                raise self.invalid("a Protobuf string has an invalid Unicode escape") from None
            self.take()
        return b"".join(parts)

    @contextmanager
    def nested(self, levels: int = 1) -> Iterator[None]:
        self._depth += levels
        if self._depth > MAX_DEPTH:
            raise self.invalid(f"the schema is nested deeper than {MAX_DEPTH} levels")
        yield
        self._depth -= levels

    def expected(self, what: str) -> InvalidSchema:
        actual = f'"{shortened(self.token)}"' if self.token else "the end of the schema"
        return self.invalid(f"expected {what}, found {actual}")

    def invalid(self, problem: str, position: int | None = None) -> InvalidSchema:
        position = self.position if position is None else position
        line, column = self.text.count("\n", 0, position) + 1, position - self.text.rfind("\n", 0, position)
        return InvalidSchema(problem, where=f"line {line}, column {column}")


def integer_of(literal: str) -> int | None:
    """Returns the value of a decimal, hexadecimal or octal literal."""
    match = _INTEGER.fullmatch(literal)
    return int(literal, 16 if match[1] else 8 if match[2] else 10) if match else None


def unescaped(text: str) -> bytes:
    """Returns the bytes that the text between two quotes stands for. Raises ValueError."""
    return _ESCAPE.sub(_escaped_bytes, text.encode())


def _escaped_bytes(match: re.Match[bytes]) -> bytes:
    if match[3]:
        return match[0].decode("unicode_escape").encode("utf-16", "surrogatepass").decode("utf-16").encode()
    if match[4]:
        return bytes([_CONTROLS.get(match[4][0], match[4][0])])
    return bytes([int(match[1], 8) % 256 if match[1] else int(match[2], 16)])
