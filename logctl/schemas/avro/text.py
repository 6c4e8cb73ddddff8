"""Avro types as JSON, with attributes and names as Apache Avro's Java library writes them and registries store them."""

from __future__ import annotations

from collections.abc import Container, Iterable
from dataclasses import replace
from typing import Any

from logctl.schemas.avro.types import NO_DEFAULT, PRIMITIVES, AvroField, AvroType
from logctl.schemas.json_text import with_sorted_keys

_RESERVED = frozenset({"doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "aliases"})
"""Java drops these attributes from the types that do not define them."""


def as_json(root: AvroType, define: Container[str] | None, normalize: bool = False) -> Any:
    """Named types outside `define` appear by name only; None defines all. `normalize` sorts properties and aliases."""
    return _Writer(define, normalize).write(root, "")


def resolved_json(root: AvroType) -> Any:
    """Returns a value that is equal for the schemas that Java's library calls equal, docs and aliases included."""
    return _ResolvedWriter(None, normalize=True).write(root, "")


class _Writer:
    def __init__(self, define: Container[str] | None, normalize: bool) -> None:
        self.define = define
        self.normalize = normalize
        self.written: set[str] = set()

    def write(self, node: AvroType, namespace: str) -> Any:
        if node.kind == "union":
            return [self.write(branch, namespace) for branch in node.members]
        if node.name:
            if node.name in self.written or (self.define is not None and node.name not in self.define):
                return _relative(node.name, namespace)
            self.written.add(node.name)
            return self._definition(node, namespace)
        written: dict[str, Any] = {"type": node.kind}
        if node.members:
            written["items" if node.kind == "array" else "values"] = self.write(node.members[0], namespace)
        written |= self._value(node.properties)
        return written if len(written) > 1 else node.kind

    def _definition(self, node: AvroType, namespace: str) -> dict[str, Any]:
        written: dict[str, Any] = {"type": "error" if node.is_error else node.kind, "name": node.short_name}
        if node.namespace != namespace:
            written["namespace"] = node.namespace
        if node.doc is not None:
            written["doc"] = node.doc
        if node.kind == "record":
            written["fields"] = [self._field(field, node.namespace) for field in node.fields]
        elif node.kind == "enum":
            written["symbols"] = list(node.symbols)
        else:
            written["size"] = node.size
        if node.default_symbol is not None:
            written["default"] = node.default_symbol
        written |= self._value(node.properties)
        return written | self._aliases(_relative_alias(alias, node.namespace) for alias in node.aliases)

    def _field(self, field: AvroField, namespace: str) -> dict[str, Any]:
        written = {"name": field.name, "type": self.write(field.type, namespace)}
        if field.doc is not None:
            written["doc"] = field.doc
        if field.default is not NO_DEFAULT:
            written["default"] = self._value(field.default)
        if field.order != "ascending":
            written["order"] = field.order
        written |= self._aliases(field.aliases)
        written |= self._value(field.properties)
        return written

    def _aliases(self, aliases: Iterable[str]) -> dict[str, Any]:
        names = sorted(aliases) if self.normalize else list(aliases)
        return {"aliases": names} if names else {}

    def _value(self, value: Any) -> Any:
        return with_sorted_keys(value) if self.normalize else value


class _ResolvedWriter(_Writer):
    def write(self, node: AvroType, namespace: str) -> Any:
        if node.is_error or node.doc == "" or not _RESERVED.isdisjoint(node.properties):
            properties = {key: value for key, value in node.properties.items() if key not in _RESERVED}
            node = replace(node, is_error=False, doc=node.doc or None, properties=properties)
        return super().write(node, namespace)

    def _field(self, field: AvroField, namespace: str) -> dict[str, Any]:
        if field.type.kind in ("float", "double") and type(field.default) is int and abs(field.default) <= 2**53:
            field = replace(field, default=float(field.default))
        return super()._field(field, namespace)

    def _value(self, value: Any) -> Any:
        if isinstance(value, dict):
            return {key: self._value(value[key]) for key in sorted(value)}
        if isinstance(value, list):
            return [self._value(item) for item in value]
        return float(value) if isinstance(value, float) else value


def _relative(name: str, namespace: str) -> str:
    space, _, short = name.rpartition(".")
    return short if space == namespace and short not in PRIMITIVES else name


def _relative_alias(name: str, namespace: str) -> str:
    return f".{name}" if namespace and "." not in name else _relative(name, namespace)
