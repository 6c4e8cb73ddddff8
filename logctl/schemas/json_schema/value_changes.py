"""The changes of a JSON Schema's annotations, which no rule compares, that give values another meaning."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from logctl.schemas.comparison import Mismatch
from logctl.schemas.json_schema.graph import Subschema
from logctl.schemas.meanings import (
    connect_scale_change,
    default_change,
    logical_type_change,
    logical_type_of,
    value_changes,
)

_TIME_FORMATS: Final = ("date", "time", "date-time", "duration")
_STEPS: Final = {
    "properties": ".{}",
    "prefixItems": "[{}]",
    **dict.fromkeys(("items", "contains", "unevaluatedItems"), "[]"),
    **dict.fromkeys(("additionalProperties", "patternProperties", "unevaluatedProperties"), "{{}}"),
    **dict.fromkeys(("then", "else", "dependentSchemas"), ""),
}
"""The keywords with subschemas, and the format of their part of a path."""


def json_value_changes(new: Subschema, old: Subschema) -> Iterator[Mismatch]:
    return value_changes(new, old, _inner_pairs, _changes)


def _parts(node: Subschema) -> list[Subschema]:
    """Return the subschemas that describe one value: those of `$ref` and `allOf`, and the alternative to null."""
    parts, seen = [node], {node}
    for part in parts:
        branches = _branches(part)
        for inner in [*part.named("allOf").values(), *(branches if len(branches) == 1 else ())]:
            if inner not in seen:
                seen.add(inner)
                parts.append(inner)
    return parts


def _branches(node: Subschema) -> list[Subschema]:
    branches = [*node.named("oneOf").values(), *node.named("anyOf").values()]
    return [branch for branch in branches if branch.types != {"null"}]


def _members(node: Subschema) -> dict[tuple[str, str], Subschema]:
    """Return the subschemas of inner values and of alternatives, by their part of the path and their identity."""
    members: dict[tuple[str, str], Subschema] = {}
    for part in reversed(_parts(node)):
        for keyword, step in _STEPS.items():
            members |= {(step.format(key), f"{keyword} {key}"): inner for key, inner in part.named(keyword).items()}
        if len(branches := _branches(part)) > 1:
            members |= {("", _identity(branch)): branch for branch in branches}
    return members


def _identity(branch: Subschema) -> str:
    """Return what identifies a branch among its siblings in both versions: its target, or its annotations and types."""
    source = branch.source if isinstance(branch.source, dict) else {}
    return str(source.get("$ref") or (*map(source.get, ("title", "format", "required")), sorted(branch.types)))


def _inner_pairs(new: Subschema, old: Subschema) -> Iterator[tuple[str, Subschema, Subschema]]:
    earlier = _members(old)
    return ((key[0], inner, earlier[key]) for key, inner in _members(new).items() if key in earlier)


def _annotations(node: Subschema) -> dict[str, Any]:
    sources = [part.source for part in reversed(_parts(node)) if isinstance(part.source, dict)]
    return {keyword: value for source in sources for keyword, value in source.items()}


def _changes(path: str, new: Subschema, old: Subschema) -> Iterator[Mismatch]:
    now, before = _annotations(new), _annotations(old)
    if "default" in now and "default" in before:
        yield from default_change(path, now["default"], before["default"])
    yield from logical_type_change(path, _logical_type(now), _logical_type(before))
    yield from connect_scale_change(path, _scale(now), _scale(before))


def _logical_type(annotations: dict[str, Any]) -> str:
    """Connect's converter has the name of a logical type in `title`."""
    spelling = annotations.get("format")
    return logical_type_of(annotations.get("title")) or (str(spelling) if spelling in _TIME_FORMATS else "")


def _scale(annotations: dict[str, Any]) -> Any:
    parameters = annotations.get("connect.parameters")
    return parameters.get("scale") if isinstance(parameters, dict) else None
