"""A pass over the tokens of a .proto text before protoc reads it.

protoc runs in this process and cannot be interrupted. It recurses on nesting, copies a scope's name for each member,
and reports every pair of overlapping ranges, so such texts are refused here. The pass also finds the imports.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from itertools import pairwise
from typing import NamedTuple

from logctl.schemas.schema import MAX_NAME_LENGTH, MAX_TEXT_BYTES, InvalidSchema, shortened

MAX_STATEMENTS = 20_000
MAX_TYPES = 2_000
MAX_MEMBERS = 5_000
"""Statements directly in one message or enum."""
MAX_DEPTH = 64
"""Of brackets and of the parts of a name together. Descriptors cannot be read beyond 100 levels."""
MAX_SCOPE_BYTES = 4 * MAX_TEXT_BYTES
"""The full names of the enclosing types, summed over all statements."""
MAX_RANGES_WITH_OPTIONS = 10
MAX_RANGES = 2_000
"""Reserved and extension ranges of one message or enum."""

_ESCAPE = r"""\\(?:[abfnrtv\\?'"0-7]|[xX][0-9a-fA-F]|u[0-9a-fA-F]{4}|U00[01][0-9a-fA-F]{5})"""
_TOKEN = re.compile(
    rf"""[ \t-\r]++|//[^\n\0]*+|/\*[^\0]*?\*/
    |(?P<token>"(?:[^"\\\n\0]|{_ESCAPE})*+"|'(?:[^'\\\n\0]|{_ESCAPE})*+'|[\w.]++|[-+=:;,(){{}}<>\[\]]|/(?!\*))
    |(?P<other>.)""",
    re.VERBOSE | re.ASCII | re.DOTALL,
)
_ESCAPED = re.compile(rb"\\(?:([0-7]{1,3})|[xX]([0-9a-fA-F]{1,2})|(.))")
_RANGE = re.compile(r"(- )?(0[xX][0-9a-fA-F]+|\d+)(?: to (- )?(0[xX][0-9a-fA-F]+|\d+|max))?")
_UNEXPECTED = {
    '"': "a Protobuf string is not closed or has an invalid escape",
    "'": "a Protobuf string is not closed or has an invalid escape",
    "/": "a Protobuf comment is not closed",
}


class ScannedSource(NamedTuple):
    has_syntax: bool
    imports: dict[str, int]
    """Each imported name, with its line."""


@dataclass(slots=True)
class _Block:
    name_length: int
    members: int = 0
    ranges: list[tuple[float, float]] = field(default_factory=list)


def scan(text: str) -> ScannedSource:
    scanner = _Scanner()
    for match in _TOKEN.finditer(text):
        if match["other"]:
            raise scanner.invalid(_UNEXPECTED.get(match[0], f"unexpected character {match[0]!a}"))
        if match["token"]:
            scanner.add(match[0])
        else:
            scanner.line += match[0].count("\n")
    return ScannedSource(bool(scanner.has_syntax), scanner.imports)


class _Scanner:
    def __init__(self) -> None:
        self.line = 1
        self.has_syntax: bool | None = None
        self.imports: dict[str, int] = {}
        self.statement: list[str] = []
        self.blocks = [_Block(0)]
        self.statements = self.types = self.scope_bytes = self.depth = self.dots = 0

    def add(self, token: str) -> None:
        if self.has_syntax is None:
            self.has_syntax = token == "syntax"
        if token in "{[<":
            self.depth += 1
        elif token in "}]>":
            self.depth = max(self.depth - 1, 0)
        elif token[0] in "\"'":
            self._check_string(token)
        else:
            self.dots = 0 if token in "=;,:" else self.dots + token.count(".")
            if len(token) > MAX_NAME_LENGTH:
                raise self.invalid(f"a Protobuf identifier or number is longer than {MAX_NAME_LENGTH} characters")
        if self.depth + self.dots > MAX_DEPTH:
            raise self.invalid(f"the schema is nested deeper than {MAX_DEPTH} levels")
        if token in "{};":
            self._end_statement(token)
        else:
            self.statement.append(token)

    def invalid(self, problem: str) -> InvalidSchema:
        return InvalidSchema(problem, where=f"line {self.line}")

    def _check_string(self, literal: str) -> None:
        """protoc would log such an option to stderr, and no client could read it."""
        if "\\" in literal and self.statement[-2:] != ["default", "="]:
            try:
                _unquoted(literal).decode()
            except UnicodeDecodeError:
                problem = "a Protobuf string is not valid UTF-8; only a field's default may hold other bytes"
                raise self.invalid(problem) from None

    def _end_statement(self, end: str) -> None:
        words, self.statement = self.statement or [""], []
        if len(self.blocks) == 1:
            self._top_level(words)
        if words[0] in ("reserved", "extensions"):
            self._add_ranges(words)
        if end != "}":
            self._count(words, end)
        if end == "{":
            longest = max((len(word) for word in words if word.isidentifier()), default=0)
            self.blocks.append(_Block(self.blocks[-1].name_length + longest))
            if self.blocks[-1].name_length > MAX_NAME_LENGTH:
                subject = "the fully qualified name of a Protobuf message, enum or other declaration"
                raise self.invalid(f"{subject} is longer than {MAX_NAME_LENGTH} characters")
        elif end == "}" and len(self.blocks) > 1:
            self._check_ranges(self.blocks.pop().ranges)

    def _count(self, words: list[str], end: str) -> None:
        block = self.blocks[-1]
        block.members += 1
        self.statements += 1
        self.types += (words[0] in ("message", "enum") or "group" in words) if end == "{" else words[:2] == ["map", "<"]
        self.scope_bytes += block.name_length
        for count, limit, noun in (
            (self.types, MAX_TYPES, "types"),
            (self.statements, MAX_STATEMENTS, "statements"),
            (block.members, MAX_MEMBERS, "statements in one block"),
            (self.scope_bytes, MAX_SCOPE_BYTES, "bytes of fully qualified names in total"),
        ):
            if count > limit:
                raise self.invalid(f"the Protobuf schema has more than {limit} {noun}")

    def _top_level(self, words: list[str]) -> None:
        if words[0] == "edition":
            raise self.invalid('Protobuf editions are not supported; use syntax = "proto2" or "proto3"')
        if words[0] == "package":
            self.blocks[0].name_length = sum(map(len, words[1:]))
        if words[0] == "import":
            name = b"".join(_unquoted(word) for word in words if word[0] in ('"', "'"))
            self.imports.setdefault(name.decode(errors="replace"), self.line)

    def _add_ranges(self, words: list[str]) -> None:
        ranges = self.blocks[-1].ranges
        numbers, _, options = " ".join(words[1:]).partition(" [")
        if options and numbers.count(" , ") >= MAX_RANGES_WITH_OPTIONS:
            problem = f"may list at most {MAX_RANGES_WITH_OPTIONS} ranges of field numbers"
            raise self.invalid(f"a Protobuf `{words[0]}` statement with options {problem}")
        for item in numbers.split(" , "):
            if found := _RANGE.match(item):
                first = _number(found[1], found[2])
                ranges.append((first, _number(found[3], found[4]) if found[4] else first))
        if len(ranges) > MAX_RANGES:
            raise self.invalid(f"a Protobuf message or enum has more than {MAX_RANGES} reserved and extension ranges")

    def _check_ranges(self, ranges: list[tuple[float, float]]) -> None:
        for (_, last), (first, _) in pairwise(sorted(ranges)):
            if first <= last:
                problem = "two reserved or extension ranges of a Protobuf message or enum overlap"
                raise self.invalid(f"{problem} at number {shortened(str(first))}")


def _number(minus: str | None, digits: str) -> float:
    if digits == "max":
        return float("inf")
    base = 16 if digits[:2] in ("0x", "0X") else 8 if re.fullmatch("0[0-7]+", digits) else 10
    return -int(digits, base) if minus else int(digits, base)


def _unquoted(literal: str) -> bytes:
    """Resolves numeric escapes and escaped punctuation. An escaped letter stays as it is written."""

    def byte(found: re.Match[bytes]) -> bytes:
        if found[3]:
            return found[0] if found[3].isalpha() else found[3]
        return bytes([int(found[1], 8) % 256 if found[1] else int(found[2], 16)])

    return _ESCAPED.sub(byte, literal[1:-1].encode())
