"""Splits a valid CEL expression into tokens: the CEL library does not expose its syntax tree."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

MACROS: Final = ("all", "exists", "exists_one", "map", "filter")
_TOKEN: Final = re.compile(
    r"""//.*|[bB]?(?:[rR]?(?:'{3}[\s\S]*?'{3}|"{3}[\s\S]*?"{3})|[rR](?:'[^']*'|"[^"]*")"""
    r"""|'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*")|\d*\.\d\w*|\w+|[=!<>]=|&&|\|\||\S"""
)
_BRACKETS: Final = {"(": 1, "[": 1, "{": 1, ")": -1, "]": -1, "}": -1}


def tokens_of(text: str) -> list[str]:
    """Return the tokens of an expression, without comments."""
    return [token for token in _TOKEN.findall(text) if not token.startswith("//")]


def closing(tokens: Sequence[str], opening: int) -> int:
    """Return the position of the bracket that closes the token at `opening`; `opening` if that is no bracket."""
    depth = 0
    for at in range(opening, len(tokens)):
        depth += _BRACKETS.get(tokens[at], 0)
        if depth == 0:
            return at
    return len(tokens)


def split_at(tokens: Sequence[str], operators: Sequence[str]) -> tuple[list[Sequence[str]], list[str]]:
    """Split the tokens at the operators outside of brackets. Returns the operands, and the operators between them."""
    operands, between, begin, at = [], [], 0, 0
    while at < len(tokens):
        if tokens[at] in operators:
            operands.append(tokens[begin:at])
            between.append(tokens[at])
            begin = at + 1
        at = closing(tokens, at) + 1
    return [*operands, tokens[begin:]], between
