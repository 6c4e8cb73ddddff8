"""Formats documents as YAML, with libyaml's quick emitter where that gives the same text as PyYAML's own."""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from typing import Final

import yaml

_KEY_LENGTH_MAX: Final = 100


def dump_yaml(document: object) -> str:
    """Return the document in block style and in ASCII, with its keys in their order."""
    is_quick = yaml.__with_libyaml__ and isinstance(document, dict | list) and _is_emitted_alike(document)
    dumper = _quick_dumper() if is_quick else yaml.SafeDumper
    return yaml.dump(document, Dumper=dumper, sort_keys=False, allow_unicode=False, default_flow_style=False)


def _is_emitted_alike(value: object) -> bool:
    """Return whether both emitters agree. They differ in where they fold a string with escapes, and in the form of an
    empty or long key."""
    if isinstance(value, str):
        return value.isascii() and value.isprintable()
    if isinstance(value, dict):
        has_usual_keys = all(0 < len(str(key)) <= _KEY_LENGTH_MAX for key in value)
        return has_usual_keys and all(map(_is_emitted_alike, (*value, *value.values())))
    if isinstance(value, list | tuple):
        return all(map(_is_emitted_alike, value))
    return value is None or isinstance(value, int | float)


def _quick_dumper() -> type[yaml.CSafeDumper]:
    """Return libyaml's dumper, with shortcuts for strings in the two steps that still run in Python."""
    tag_of: Callable[..., str] = lru_cache(maxsize=1024)(yaml.resolver.Resolver().resolve)

    class QuickDumper(yaml.CSafeDumper):
        def resolve(self, kind: type[yaml.Node], value: object, implicit: bool | tuple[bool, bool]) -> str:
            return tag_of(kind, value if kind is yaml.ScalarNode else None, implicit)

        def represent_data(self, data: object) -> yaml.Node:
            if type(data) is str:
                return yaml.ScalarNode(self.DEFAULT_SCALAR_TAG, data)
            return super().represent_data(data)

    return QuickDumper
