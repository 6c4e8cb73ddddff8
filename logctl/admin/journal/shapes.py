"""Shapes of untrusted JSON. A shape returns the known part of a value, and raises Malformed for any other value."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any, Final

Shape = Callable[[Any], Any]

_SURROGATE: Final = re.compile("[\ud800-\udfff]")
_INT64_MAX: Final = 2**63 - 1
_DEPTH_MAX: Final = 6


class Malformed(ValueError):
    """A value does not have the expected shape."""


def satisfying(holds: Callable[[Any], object], shape: Shape | None = None) -> Shape:
    """Return the shape of the values for which a condition holds, after `shape` has accepted them."""

    def check(value: Any) -> Any:
        value = shape(value) if shape else value
        if not holds(value):
            raise Malformed
        return value

    return check


def text(value: Any) -> str:
    """Accept a string that can be encoded."""
    if not isinstance(value, str) or (not value.isascii() and _SURROGATE.search(value)):
        raise Malformed
    return value


def prose(value: Any) -> str:
    """Accept text that is only shown, as one line of limited length."""
    if not isinstance(value, str):
        raise Malformed
    line = value if len(value) <= 2000 else f"{value[:1997]}..."
    return line if line.isprintable() else "".join(char if char.isprintable() else " " for char in line)


def matching(pattern: str) -> Shape:
    matches = re.compile(pattern, re.ASCII | re.DOTALL).fullmatch

    def check(value: Any) -> str:
        if not (isinstance(value, str) and matches(value)):
            raise Malformed
        return value if value.isascii() else text(value)

    return check


def one_of(*words: str) -> Shape:
    return satisfying(words.__contains__)


def integer(least: int = 0, most: int = _INT64_MAX) -> Shape:
    return satisfying(lambda value: type(value) is int and least <= value <= most)


FLAG: Final = satisfying(lambda value: isinstance(value, bool))
NUMBER: Final = satisfying(lambda value: type(value) in (int, float) and abs(value) <= 2 * _INT64_MAX)


def nullable(shape: Shape) -> Shape:
    return lambda value: None if value is None else shape(value)


def list_of(shape: Shape, least: int = 0) -> Shape:
    def check(value: Any) -> list[Any]:
        if not isinstance(value, (list, tuple)) or len(value) < least:
            raise Malformed
        return [*map(shape, value)]

    return check


def row_of(*shapes: Shape) -> Shape:
    """Return the shape of a list with one value for each of the shapes."""

    def check(value: Any) -> list[Any]:
        if not isinstance(value, (list, tuple)) or len(value) != len(shapes):
            raise Malformed
        return [shape(cell) for shape, cell in zip(shapes, value, strict=True)]

    return check


def mapping_of(keys: Shape, values: Shape) -> Shape:
    def check(value: Any) -> dict[str, Any]:
        if not isinstance(value, dict):
            raise Malformed
        return {keys(key): values(entry) for key, entry in value.items()}

    return check


def object_of(required: Mapping[str, Shape], **optional: Shape) -> Shape:
    """Return the shape of an object with these fields. Other fields are dropped."""
    shapes, names = {**required, **optional}, set(required)

    def check(value: Any) -> dict[str, Any]:
        if not isinstance(value, dict) or not value.keys() >= names:
            raise Malformed
        return {name: shapes[name](field) for name, field in value.items() if name in shapes}

    return check


def shallow(value: Any, depth: int = _DEPTH_MAX) -> Any:
    """Accept any JSON of limited depth."""
    if isinstance(value, str):
        return text(value)
    if depth and isinstance(value, dict):
        return {text(key): shallow(entry, depth - 1) for key, entry in value.items()}
    if depth and isinstance(value, (list, tuple)):
        return [shallow(entry, depth - 1) for entry in value]
    return value if value is None or isinstance(value, bool) else NUMBER(value)
