"""Translates the regular expressions of Java and ECMA-262 into those of Python."""

from __future__ import annotations

import re
import sys
import unicodedata
from functools import cache
from itertools import groupby
from typing import Final

_TOKEN: Final = re.compile(
    r"\\Q.*?(?:\\E|\Z)|\\[pPxu]\{[\w=]+\}|\\k<\w+>|\\[cpP][A-Za-z]|\\0[0-3][0-7]{2}|\\.|\(\?<\w+>|\(\?[a-zU]*+-?[a-zU]*+\)|.",
    re.DOTALL,
)
_SETS: Final = {
    "h": r" \t\xa0\u1680\u180e\u2000-\u200a\u202f\u205f\u3000",
    "Lower": "a-z", "Upper": "A-Z", "Alpha": "a-zA-Z", "Digit": "0-9", "Alnum": "a-zA-Z0-9", "XDigit": "0-9a-fA-F",
    "ASCII": r"\x00-\x7f", "Punct": r"!-/:-@\[-`{-~", "Graph": "!-~", "Print": " -~", "Blank": r" \t",
    "Cntrl": r"\x00-\x1f\x7f", "Space": r" \t-\r",
}  # fmt: skip
_ESCAPES: Final = {
    r"\z": r"\Z", r"\Z": r"(?=\n?\Z)", r"\G": r"\A", r"\e": r"\x1b", r"\R": r"(?:\r\n|[\n-\r\x85\u2028\u2029])",
}  # fmt: skip
_CLASS_ESCAPE: Final = re.compile(r"\\[dDsSwWhHpP]")
_CATEGORY: Final = re.compile(r"(?:Is|gc=|general_category=)?([LMNPSZC][a-z]?)")


class UntranslatablePattern(Exception):
    """The pattern has a construct that Python lacks."""


def translate(pattern: str, *, only_syntax: bool = False) -> str:
    """Returns the pattern for `re`. With `only_syntax` the result is valid if the pattern is, and has another meaning;
    otherwise raises UntranslatablePattern."""
    parts: list[str] = []
    flag_groups = [[""]]
    """For each open group, the `(?flags:` that were opened in it."""
    tokens, class_start = _TOKEN.findall(pattern), None
    for index, token in enumerate(tokens):
        if class_start is not None:
            is_first = index == class_start + 1 or (index == class_start + 2 and tokens[index - 1] == "^")
            if token == "]" and not is_first:
                class_start = None
            is_literal = token == "-" and _CLASS_ESCAPE.match(tokens[index - 1])
            parts.append(r"\-" if is_literal else _escape(token, True, only_syntax))
        elif token == "[":
            class_start = index
            parts.append(token)
        elif token.startswith("(?") and token.endswith(")"):
            flag_groups[-1].append(_flags(token[2:-1], only_syntax))
            parts.append(flag_groups[-1][-1])
        elif token.startswith("("):
            flag_groups.append([""])
            parts.append(token.replace("(?<", "(?P<"))
        elif token in "|)":
            opened = flag_groups.pop() if token == ")" and len(flag_groups) > 1 else flag_groups[-1]
            parts.append(")" * (len(opened) - 1) + token + ("".join(opened) if token == "|" else ""))
        else:
            parts.append(_escape(token, False, only_syntax))
    return "".join(parts) + ")" * (len(flag_groups[0]) - 1)


def _flags(flags: str, only_syntax: bool) -> str:
    """Python's classes and cases are Unicode's without a flag."""
    if "d" in flags and not only_syntax:
        raise UntranslatablePattern
    return f"(?{re.sub('[uUd]', '', flags).rstrip('-')}:"


def _escape(token: str, in_class: bool, only_syntax: bool) -> str:
    if len(token) < 2 or token[0] != "\\":
        return token
    letter, argument = token[1], token[2:].strip("{}<>")
    if letter == "Q":
        return re.escape(token[2:].removesuffix(r"\E"))
    if letter in "pPhHX" and (argument or letter in "hHX"):
        return "a" if only_syntax else _set(argument or letter.lower(), letter.isupper(), in_class)
    if letter in "xu" and re.fullmatch("[0-9a-fA-F]{1,6}", argument):
        return rf"\U{int(argument, 16):08x}"
    if letter == "c" and argument:
        return rf"\x{ord(argument.upper()) ^ 64:02x}"
    if letter == "0" and argument:
        return f"\\{argument}"
    if letter == "k" and argument:
        return f"(?P={argument})"
    return _ESCAPES.get(token, token)


def _set(name: str, is_negated: bool, in_class: bool) -> str:
    if category := _CATEGORY.fullmatch(name):
        members, is_negated = _category(category[1], is_negated), False
    else:
        members = _SETS.get(name, "")
    if not members or (is_negated and in_class):
        raise UntranslatablePattern
    return members if in_class else f"[{'^' * is_negated}{members}]"


@cache
def _category(name: str, is_negated: bool) -> str:
    """Returns the ranges of a general category of Unicode."""
    ranges, start = [], 0
    for is_member, run in groupby(
        unicodedata.category(chr(code)).startswith(name) for code in range(sys.maxunicode + 1)
    ):
        end = start + sum(1 for _ in run)
        if is_member != is_negated:
            ranges.append(rf"\U{start:08x}-\U{end - 1:08x}")
        start = end
    return "".join(ranges)
