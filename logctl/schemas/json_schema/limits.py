"""The rules for a reader's keywords that hold no subschema: types, enums, bounds, patterns and multiples."""

from __future__ import annotations

import math
from collections.abc import Iterator
from fractions import Fraction
from typing import Any, NamedTuple

from logctl.schemas.comparison import READER, WRITER, Mismatch
from logctl.schemas.json_schema.graph import ALL_TYPES, Subschema, type_of
from logctl.schemas.json_schema.written import Guarantees, Workspace
from logctl.schemas.json_text import quoted

_NUMBERS = frozenset({"integer", "fraction"})


class _Bound(NamedTuple):
    name: str
    types: frozenset[str]
    sign: int
    """1 for an upper bound, -1 for a lower bound."""


_BOUNDS = {
    "maxLength": _Bound("MAX_LENGTH", frozenset({"string"}), 1),
    "minLength": _Bound("MIN_LENGTH", frozenset({"string"}), -1),
    "maxItems": _Bound("MAX_ITEMS", frozenset({"array"}), 1),
    "minItems": _Bound("MIN_ITEMS", frozenset({"array"}), -1),
    "maxProperties": _Bound("MAX_PROPERTIES", frozenset({"object"}), 1),
    "minProperties": _Bound("MIN_PROPERTIES", frozenset({"object"}), -1),
    "maximum": _Bound("MAXIMUM", _NUMBERS, 1),
    "minimum": _Bound("MINIMUM", _NUMBERS, -1),
    "exclusiveMaximum": _Bound("EXCLUSIVE_MAXIMUM", _NUMBERS, 1),
    "exclusiveMinimum": _Bound("EXCLUSIVE_MINIMUM", _NUMBERS, -1),
}


def limit_differences(reader: Subschema, writer: Guarantees, workspace: Workspace) -> Iterator[Mismatch]:
    yield from _types(reader, writer)
    shared = reader.types & writer.types
    if not shared:
        return
    workspace.spend(len(writer.enum or ()) * len(reader.values) / 30)
    yield from _enum(reader, writer)
    for keyword in reader.values:
        if keyword in _BOUNDS and shared & _BOUNDS[keyword].types and not _keeps_bound(keyword, reader, writer):
            bound = _BOUNDS[keyword]
            yield _changed(bound.name, "DECREASED" if bound.sign > 0 else "INCREASED", keyword, reader, writer)
    if "string" in shared and "pattern" in reader.values and not _keeps_pattern(reader, writer, workspace):
        yield _changed("PATTERN", "CHANGED", "pattern", reader, writer)
    if shared & _NUMBERS and "multipleOf" in reader.values:
        yield from _multiple(reader, writer)
    if "array" in shared and reader.values.get("uniqueItems") and not any(writer.values("uniqueItems")):
        yield _changed("UNIQUE_ITEMS", "ADDED", "uniqueItems", reader, writer)


def has_crossed_bounds(value: Guarantees, type_name: str) -> bool:
    """Whether a lower and an upper bound leave no value of this type."""
    lower, upper = (
        [
            (limit, keyword.startswith("exclusive"))
            for keyword, bound in _BOUNDS.items()
            if type_name in bound.types and bound.sign == sign
            for limit in value.values(keyword)
        ]
        for sign in (-1, 1)
    )
    if not lower or not upper:
        return False
    (least, least_excluded), (most, most_excluded) = max(lower), min(upper, key=lambda end: (end[0], not end[1]))
    return bool(least > most or (least == most and (least_excluded or most_excluded)))


def _types(reader: Subschema, writer: Guarantees) -> Iterator[Mismatch]:
    lost = writer.types - reader.types
    if not lost:
        return
    if not reader.types & writer.types:
        kind = "TYPE_CHANGED"
    else:
        kind = "TYPE_NARROWED" if lost == {"fraction"} or writer.types == ALL_TYPES else "SUM_TYPE_NARROWED"
    yield Mismatch(kind, "", f"{READER} allows {_named(reader.types)}, and {WRITER} allows {_named(writer.types)}")


def _named(types: frozenset[str]) -> str:
    if types == ALL_TYPES:
        return "any type"
    names = types - _NUMBERS | {"number"} if "fraction" in types else types
    return " or ".join(sorted(names)) or "no value"


def _enum(reader: Subschema, writer: Guarantees) -> Iterator[Mismatch]:
    if reader.enum is None:
        return
    path = "/const" if "const" in reader.values else "/enum"
    if writer.enum is None:
        allowed = quoted([value for value, _ in zip(reader.enum.values(), range(20), strict=False)])
        problem = f"{READER} allows only {allowed}, and {WRITER} has no enum or const"
        yield Mismatch("PRODUCT_TYPE_EXTENDED", path, problem)
    elif lost := [value for key, value in writer.enum.items() if key not in reader.enum]:
        kind = "ENUM_ARRAY_NARROWED" if reader.enum.keys() <= writer.enum.keys() else "ENUM_ARRAY_CHANGED"
        yield Mismatch(kind, path, f"{READER} lacks the enum values {quoted(lost[:20])} of {WRITER}")


def _keeps_bound(keyword: str, reader: Subschema, writer: Guarantees) -> bool:
    """Each bound is turned into an upper one, as a pair: the number, and whether the number itself is allowed."""
    _, types, sign = _BOUNDS[keyword]
    written = [
        (sign * value, not other.startswith("exclusive"))
        for other, bound in _BOUNDS.items()
        if (bound.types, bound.sign) == (types, sign)
        for value in writer.values(other)
    ]
    if writer.enum is not None:
        sizes = [value if types == _NUMBERS else len(value) for value in _listed(writer, types)]
        written.append((max(sign * size for size in sizes), True))
    if types != _NUMBERS and sign < 0:
        written.append((0, True))
    if types == _NUMBERS and "fraction" not in writer.types:
        written = [(math.floor(limit) if allowed else math.ceil(limit) - 1, True) for limit, allowed in written]
    return any(bound <= (sign * reader.values[keyword], not keyword.startswith("exclusive")) for bound in written)


def _keeps_pattern(reader: Subschema, writer: Guarantees, workspace: Workspace) -> bool:
    pattern = reader.values["pattern"]
    if pattern in writer.values("pattern"):
        return True
    return writer.enum is not None and all(workspace.matches(pattern, text) for text in _listed(writer, {"string"}))


def _multiple(reader: Subschema, writer: Guarantees) -> Iterator[Mismatch]:
    factor = _exact(reader.values["multipleOf"])
    written = [_exact(value) for value in writer.values("multipleOf")]
    implied = [] if "fraction" in writer.types else [Fraction(1)]
    if any(step % factor == 0 for step in written + implied):
        return
    if writer.enum is None or any(_exact(value) % factor for value in _listed(writer, _NUMBERS)):
        change = "EXPANDED" if any(factor % step == 0 for step in written) else "CHANGED"
        yield _changed("MULTIPLE_OF", change, "multipleOf", reader, writer)


def _exact(number: float) -> Fraction:
    """The number as it is written: 0.3 is a multiple of 0.1."""
    return Fraction(repr(number))


def _listed(writer: Guarantees, types: frozenset[str] | set[str]) -> list[Any]:
    return [value for value in (writer.enum or {}).values() if type_of(value) in types]


def _changed(name: str, change: str, keyword: str, reader: Subschema, writer: Guarantees) -> Mismatch:
    written = writer.values(keyword)
    before = quoted(written[0]) if written else "not set"
    problem = f"{keyword} is {quoted(reader.values[keyword])} in {READER} and {before} in {WRITER}"
    return Mismatch(f"{name}_{change if written else 'ADDED'}", f"/{keyword}", problem)
