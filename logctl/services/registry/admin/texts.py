"""Schemas as lines for a reader, and the differences between two schemas. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from difflib import unified_diff
from typing import Any, Final

from logctl.admin.listings.text import neutral_json
from logctl.common.files import exact_json
from logctl.schemas.registry_client import SchemaSource

_WIDTH: Final = 100


def schema_lines(source: SchemaSource) -> list[str]:
    """JSON is indented, with short fields on one line each; the result is the same schema."""
    if source.schema_type != "PROTOBUF":
        try:
            return [neutral_json(line) for line in _laid_out(exact_json.loads(source.text), 0, "", "")]
        except ValueError, RecursionError:
            pass
    return source.text.replace("\r\n", "\n").rstrip("\n").split("\n")


def _laid_out(value: Any, depth: int, label: str, comma: str) -> Iterator[str]:
    start = f"{'  ' * depth}{label}"
    whole = f"{start}{exact_json.spaced(value)}{comma}"
    if not (value and isinstance(value, dict | list)) or (depth and len(whole) <= _WIDTH and not _has_fields(value)):
        yield whole
        return
    is_object = isinstance(value, dict)
    members = [(f"{exact_json.spaced(key)}: ", value[key]) for key in value] if is_object else [("", x) for x in value]
    yield start + "[{"[is_object]
    for number, (name, member) in enumerate(members, 1):
        yield from _laid_out(member, depth + 1, name, "," * (number < len(members)))
    yield f"{'  ' * depth}{']}'[is_object]}{comma}"


def _has_fields(value: dict[str, Any] | list[Any]) -> bool:
    """Whether the members are all objects, as fields and properties are, or the value holds such a collection."""
    members = list(value.values()) if isinstance(value, dict) else value
    if members and all(isinstance(member, dict) for member in members):
        return True
    return any(_has_fields(member) for member in members if isinstance(member, dict | list))


def diff_lines(old: SchemaSource | None, new: SchemaSource, old_name: str, new_name: str) -> list[str]:
    """A unified diff, including references and metadata; empty for equal schemas."""
    before = [] if old is None else _compared(old)
    return list(unified_diff(before, _compared(new), old_name, new_name, lineterm=""))


def _compared(source: SchemaSource) -> list[str]:
    lines = [f"format: {source.schema_type}", *(f"reference: {reference}" for reference in sorted(source.references))]
    lines += [f"{name}: {exact_json.spaced(value)}" for name, value in source.extras.items()]
    return [*lines, *schema_lines(source)]
