"""The types of an expression's variables, from type hints or from values."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cache, reduce
from types import NoneType, UnionType
from typing import Final, Literal, Union, get_args, get_origin, get_type_hints, is_typeddict

from logctl.security.secrets import Secret

type Shape = str | list[Shape] | dict[str, Shape] | None
"""TEXT, NUMBER or BOOLEAN; a list with the shape of its entries; a table of fields; None if unknown or mixed."""
TEXT: Final = "text"
NUMBER: Final = "a number"
BOOLEAN: Final = "a boolean"
ANY_KEY: Final = "*"
"""In a table: the shape of all fields that are not listed."""
_SCALARS: Final[Mapping[object, str]] = {str: TEXT, Secret: TEXT, int: NUMBER, float: NUMBER, bool: BOOLEAN}


@cache
def shape_of_hint(hint: object) -> Shape:
    """Return the shape of a type hint, without its null."""
    origin, arguments = get_origin(hint), get_args(hint)
    if is_typeddict(hint):
        return {name: shape_of_hint(field) for name, field in get_type_hints(hint).items()}
    if origin in (Union, UnionType):
        return common_shape(shape_of_hint(member) for member in arguments if member is not NoneType)
    if origin is Literal:
        return shape_of_entries(arguments)
    if origin is dict:
        return {ANY_KEY: shape_of_hint(arguments[1])}
    return [shape_of_hint(arguments[0])] if origin is list else _SCALARS.get(hint)


def shape_of_value(value: object) -> Shape:
    """Return the shape of a plain value."""
    if isinstance(value, Mapping):
        return {str(name): shape_of_value(field) for name, field in value.items() if field is not None}
    return [shape_of_entries(value)] if isinstance(value, list) else _SCALARS.get(type(value))


def shape_of_entries(values: Iterable[object]) -> Shape:
    """Return the shape that all values have, apart from nulls."""
    return common_shape(shape_of_value(value) for value in values if value is not None)


def common_shape(shapes: Iterable[Shape]) -> Shape:
    """Return as much of a shape as all of these agree on."""
    rest = iter(shapes)
    return reduce(_agreed, rest, next(rest, None))


def _agreed(first: Shape, second: Shape) -> Shape:
    if first == second:
        return first
    if isinstance(first, dict) and isinstance(second, dict):
        return first | {name: _agreed(first.get(name, shape), shape) for name, shape in second.items()}
    return None


def entry_shape(shape: Shape) -> Shape:
    """Return the shape of a list's entries; None for another shape."""
    return shape[0] if isinstance(shape, list) else None
