"""Proves that subschemas exclude each other: by their types, constants or bounds, or by a required property."""

from __future__ import annotations

from logctl.schemas.json_schema.content import written_property
from logctl.schemas.json_schema.limits import has_crossed_bounds
from logctl.schemas.json_schema.written import Guarantees, Workspace

_MAX_DEPTH = 6


def is_impossible(value: Guarantees, workspace: Workspace, depth: int = 0) -> bool:
    """Whether no value has all these guarantees. False if that cannot be proved."""
    types = {name for name in value.types if not has_crossed_bounds(value, name)}
    if not types or depth == _MAX_DEPTH:
        return not types
    if types == {"object"}:
        required = dict.fromkeys(name for names in value.values("required") for name in names)
        if any(is_impossible(written_property(value, name, workspace), workspace, depth + 1) for name in required):
            return True
    return any(
        all(
            is_impossible(workspace.guarantees([branch], value.parts), workspace, depth + 1)
            for branch in node.inner[keyword].values()
        )
        for node, keyword in value.choices
    )
