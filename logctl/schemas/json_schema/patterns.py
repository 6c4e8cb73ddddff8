"""The regular expressions of a schema: their syntax, and matching in a bounded number of steps.

`re` backtracks, so a pattern such as `^(a+)+$` and a property's name from the same schema could stop the process for
hours. The matcher here takes the tree from the parser of `re` and advances a set of positions instead.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import lru_cache
from importlib import import_module
from typing import Any

from logctl.schemas.json_schema.java_regex import UntranslatablePattern, translate
from logctl.schemas.schema import ignoring

MAX_PATTERN_LENGTH = 10_000

_parser = import_module("re._parser")
_ONLY_ECMA = re.compile(r"\\[pP]\{[\w=]+\}|\\u\{\w+\}|\\k<\w+>|\\[cpP][A-Za-z]|\\.|\(\?<\w+>|\[\^\]", re.DOTALL)
_CATEGORIES = {"DIGIT": r"\d", "NOT_DIGIT": r"\D", "SPACE": r"\s", "NOT_SPACE": r"\S", "WORD": r"\w", "NOT_WORD": r"\W"}
_ANCHORS = {"BEGINNING": "^", "BEGINNING_STRING": "^", "END": "$", "END_STRING": r"\Z", "BOUNDARY": r"\b"}
_SINGLE = ("LITERAL", "NOT_LITERAL", "ANY", "IN")


class _Undecided(Exception):
    """The pattern has a construct that the matcher lacks."""


class _Translated(str):
    """A pattern for Python that the validator's messages show as it was written."""

    written: str

    def __repr__(self) -> str:
        return repr(self.written)


def syntax_problem(pattern: str) -> str:
    """Empty for a valid pattern. Syntax that ECMA-262 or Java has and Python lacks is accepted."""
    if len(pattern) > MAX_PATTERN_LENGTH:
        return f"it is longer than {MAX_PATTERN_LENGTH} characters"
    try:
        if is_only_java(pattern):
            _parse(translate(pattern, only_syntax=True))
    except re.error as error:
        return str(error.msg)
    return ""


def is_only_java(pattern: str) -> bool:
    """Whether a pattern, if it is valid at all, needs syntax that Python and ECMA-262 lack."""
    return _tree(pattern) is None and _tree(_ONLY_ECMA.sub(_stand_in, pattern)) is None


def for_python(pattern: str) -> str | None:
    """Returns a pattern with the same meaning that `re` can run, or None."""
    if _compiles(pattern):
        return pattern
    try:
        translated = _Translated(translate(pattern))
    except UntranslatablePattern:
        return None
    translated.written = pattern
    return translated if _compiles(translated) else None


def _compiles(pattern: str) -> bool:
    try:
        with ignoring(Warning):
            re.compile(pattern)
    except re.error, OverflowError, RecursionError, ValueError:
        return False
    return True


def search(pattern: str, text: str, spend: Callable[[float], None]) -> bool | None:
    """None if that cannot be decided. `spend` is called with the work, and may raise."""
    tree = _tree(pattern)
    if tree is None or tree.state.flags & ~re.UNICODE:
        return None
    try:
        return bool(_Matcher(text, spend).sequence(tree, set(range(len(text) + 1))))
    except _Undecided, RecursionError:
        return None


def _stand_in(found: re.Match[str]) -> str:
    return found[0] if len(found[0]) == 2 else "(" if found[0][0] == "(" else "a"


def _parse(pattern: str) -> Any:
    try:
        with ignoring(Warning):
            return _parser.parse(pattern)
    except OverflowError, RecursionError, ValueError:
        raise re.error("it is too complex") from None


@lru_cache(maxsize=256)
def _tree(pattern: str) -> Any:
    try:
        return _parse(pattern)
    except re.error:
        return None


class _Matcher:
    """Each method takes the positions where a part may begin, and returns those where it may end."""

    def __init__(self, text: str, spend: Callable[[float], None]) -> None:
        self.text = text
        self.spend = spend

    def sequence(self, parts: Any, starts: set[int]) -> set[int]:
        self.spend(0.1)
        for operation, argument in parts:
            if not starts:
                break
            self.spend(0.1 + len(starts) * (len(argument) if operation.name == "IN" else 1) / 30)
            starts = self._part(operation.name, argument, starts)
        return starts

    def _part(self, operation: str, argument: Any, starts: set[int]) -> set[int]:
        text = self.text
        if operation in _SINGLE:
            return {at + 1 for at in starts if at < len(text) and _accepts(operation, argument, text[at])}
        if operation == "BRANCH":
            return {end for branch in argument[1] for end in self.sequence(branch, starts)}
        if operation == "SUBPATTERN" and not any(argument[1:3]):
            return self.sequence(argument[3], starts)
        if operation in ("MAX_REPEAT", "MIN_REPEAT"):
            return self._repeat(argument[0], argument[1], argument[2], starts)
        if operation == "AT" and (anchor := _ANCHORS.get(argument.name.removeprefix("AT_"))):
            matches = re.compile(anchor).match
            return {at for at in starts if matches(text, at)}
        if operation in ("ASSERT", "ASSERT_NOT") and argument[0] > 0:
            return {at for at in starts if bool(self.sequence(argument[1], {at})) == (operation == "ASSERT")}
        raise _Undecided

    def _repeat(self, least: int, most: int, parts: Any, starts: set[int]) -> set[int]:
        for _ in range(min(least, len(self.text) + 1)):
            starts = self.sequence(parts, starts)
        ends = set(starts)
        for _ in range(most - least):
            starts = self.sequence(parts, starts) - ends
            if not starts:
                break
            ends |= starts
        return ends


def _accepts(operation: str, argument: Any, char: str) -> bool:
    if operation == "IN":
        negated: bool = argument[0][0].name == "NEGATE"
        return any(_accepts(inner.name, value, char) for inner, value in argument[negated:]) != negated
    if operation == "RANGE":
        return bool(argument[0] <= ord(char) <= argument[1])
    if operation == "CATEGORY":
        return bool(re.match(_CATEGORIES[argument.name.removeprefix("CATEGORY_")], char))
    if operation == "ANY":
        return char != "\n"
    return char == chr(argument) if operation == "LITERAL" else char != chr(argument)
