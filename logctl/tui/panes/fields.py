"""All fields of an item as indented text, for the page of a row's details."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from logctl.admin.listings.units import UNKNOWN


def field_lines(fields: Mapping[str, object], indent: str = "") -> Iterator[str]:
    """Yield a line for each field. A list of mappings stands below its name, with a paragraph for each mapping."""
    width = max((len(str(name)) for name in fields), default=0)
    for name, value in fields.items():
        if isinstance(value, list | tuple) and value and all(isinstance(entry, Mapping) for entry in value):
            yield f"{indent}{name}"
            for entry in value:
                yield from (*field_lines(entry, f"{indent}  "), "")
        else:
            yield f"{indent}{name!s:{width}}  {_text(value)}"


def _text(value: object) -> str:
    if isinstance(value, list | tuple):
        return ", ".join(map(_nested_text, value)) or UNKNOWN
    if isinstance(value, Mapping):
        return ", ".join(f"{name}={_nested_text(entry)}" for name, entry in value.items()) or UNKNOWN
    return UNKNOWN if value is None else str(value)


def _nested_text(value: object) -> str:
    return f"({_text(value)})" if value and isinstance(value, list | tuple | Mapping) else _text(value)
