"""Parses an Avro schema by the specification. An error has the path of the field.

The `avro` package's parser is not used: its errors have no path, and it reports through `warnings`. As in Confluent's
registry, a default that does not fit its type and an invalid logical type are accepted; `resolution.py` does not count
such a default.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import Any, Self

from logctl.schemas.avro.resolution import resolution_differences
from logctl.schemas.avro.text import as_json
from logctl.schemas.avro.types import NO_DEFAULT, PRIMITIVES, AvroField, AvroType
from logctl.schemas.comparison import Mismatch
from logctl.schemas.json_text import quoted, read_json, write_json
from logctl.schemas.schema import MAX_NAME_LENGTH, InvalidSchema, Schema, all_references, shortened

_NAME = re.compile(r"[^\W\d]\w*")
_NAMED = ("type", "name", "namespace", "aliases", "doc")
_ATTRIBUTES = {
    "record": (*_NAMED, "fields"),
    "error": (*_NAMED, "fields"),
    "enum": (*_NAMED, "symbols", "default"),
    "fixed": (*_NAMED, "size"),
}
_FIELD_ATTRIBUTES = ("name", "type", "doc", "default", "order", "aliases")
_MEMBER = {"array": ("items", "[]"), "map": ("values", "{}")}


class AvroSchema(Schema):
    schema_type = "AVRO"

    def __init__(self, text: str, references: tuple[tuple[str, Self], ...]) -> None:
        self.references = references
        parser = _Parser(_referenced_types(references))
        self.root = parser.parse(read_json(text), "", "")
        self.defined: dict[str, AvroType] = parser.defined
        """The named types that this text defines."""
        self.faults = parser.faults
        self.text = write_json(as_json(self.root, self.defined))

    @cached_property
    def normalized_text(self) -> str:
        return write_json(as_json(self.root, self.defined, normalize=True))

    def standalone(self) -> Any:
        """The schema as a JSON value for a codec, with each referenced type defined at its first use."""
        try:
            return as_json(self.root, None)
        except RecursionError:
            raise InvalidSchema("the schema with its references is nested too deeply to encode or decode") from None

    def differences(self, writer: Self) -> Sequence[Mismatch]:
        return resolution_differences(self.root, writer.root)


def _referenced_types(references: Sequence[tuple[str, AvroSchema]]) -> dict[str, AvroType]:
    types: dict[str, AvroType] = {}
    for reference, schema in all_references(references):
        for name, defined in schema.defined.items():
            first = types.setdefault(name, defined)
            if first is not defined and as_json(first, {name}, True) != as_json(defined, {name}, True):
                raise InvalidSchema(
                    f"the schema reference {shortened(reference)} and another reference define the type {name} "
                    "differently; refer to schemas that agree on this type"
                )
    return types


class _Parser:
    def __init__(self, referenced: dict[str, AvroType]) -> None:
        self.referenced = referenced
        self.defined: dict[str, AvroType] = {}
        self.faults: dict[str, str] = {}

    def parse(self, node: Any, namespace: str, path: str) -> AvroType:
        if isinstance(node, str):
            return self._by_name(node, namespace, path)
        if isinstance(node, list):
            return self._union(node, namespace, path)
        if not isinstance(node, dict):
            raise _invalid(path, f"an Avro type must be a name, an object or an array, not {quoted(node)}")
        kind = _attribute(node, "type", str, path)
        if kind in PRIMITIVES:
            return AvroType(kind, properties=_others(node, ("type",)))
        if kind in _MEMBER:
            key, suffix = _MEMBER[kind]
            member = self.parse(_attribute(node, key, object, path), namespace, path + suffix)
            return AvroType(kind, members=(member,), properties=_others(node, ("type", key)))
        if kind in _ATTRIBUTES:
            return self._definition(kind, node, namespace, path)
        return self._by_name(kind, namespace, path)

    def _by_name(self, name: str, namespace: str, path: str) -> AvroType:
        if name in PRIMITIVES:
            return AvroType(name)
        for candidate in (_full_name(name, namespace), name):
            if found := self.defined.get(candidate) or self.referenced.get(candidate):
                return found
        raise _invalid(path, f"the type {quoted(name)} is not defined earlier in the schema or in a referenced schema")

    def _union(self, node: list[Any], namespace: str, path: str) -> AvroType:
        branches = tuple([self.parse(branch, namespace, path) for branch in node])
        if any(branch.kind == "union" for branch in branches):
            raise _invalid(path, "an Avro union cannot have a union as a branch")
        _check_unique((branch.name or f"of type {branch.kind}" for branch in branches), "union branch", path)
        return AvroType("union", members=branches)

    def _definition(self, kind: str, node: dict[str, Any], namespace: str, path: str) -> AvroType:
        if node.get("namespace") is not None:
            namespace = _attribute(node, "namespace", str, path)
        name = _full_name(_attribute(node, "name", str, path), namespace)
        named = AvroType("record" if kind == "error" else kind, name, is_error=kind == "error")
        self._check_name(named.short_name, path)
        if len(name) > MAX_NAME_LENGTH:
            raise _invalid(path, f"the Avro type name {quoted(name)} is longer than {MAX_NAME_LENGTH} characters")
        if name in PRIMITIVES or name in self.defined or name in self.referenced:
            raise _invalid(path, f"the Avro type {quoted(name)} is already defined")
        self.defined[name] = named
        path = path or named.short_name
        named.aliases = tuple(dict.fromkeys(_full_name(alias, named.namespace) for alias in _aliases(node, path)))
        named.doc = _doc(node)
        named.properties = _others(node, _ATTRIBUTES[kind])
        if kind == "enum":
            self._read_symbols(named, node, path)
        elif kind == "fixed":
            named.size = _size(node, path)
        else:
            named.fields = [self._field(item, named.namespace, path) for item in _attribute(node, "fields", list, path)]
            _check_unique((field.name for field in named.fields), "field named", path)
        return named

    def _field(self, node: Any, namespace: str, path: str) -> AvroField:
        if not isinstance(node, dict):
            raise _invalid(path, f"an Avro field must be an object with a name and a type, not {quoted(node)}")
        name = _attribute(node, "name", str, path)
        self._check_name(name, path)
        path = f"{path}.{name}"
        order = node.get("order", "ascending")
        if not isinstance(order, str) or order.lower() not in ("ascending", "descending", "ignore"):
            raise _invalid(
                path, f"the sort order {quoted(order)} of this Avro schema field is not ascending, descending or ignore"
            )
        field_type = self.parse(_attribute(node, "type", object, path), namespace, path)
        default, others = node.get("default", NO_DEFAULT), _others(node, _FIELD_ATTRIBUTES)
        return AvroField(name, field_type, _doc(node), default, order.lower(), _aliases(node, path), others)

    def _read_symbols(self, enum: AvroType, node: dict[str, Any], path: str) -> None:
        enum.symbols = tuple(_attribute(node, "symbols", list, path))
        for symbol in enum.symbols:
            self._check_name(symbol, path)
        _check_unique(enum.symbols, "enum symbol", path)
        enum.default_symbol = node.get("default")
        if enum.default_symbol is not None and enum.default_symbol not in enum.symbols:
            raise _invalid(path, f"the default {quoted(enum.default_symbol)} is not a symbol of the enum")

    def _check_name(self, name: Any, path: str) -> None:
        if isinstance(name, str) and _NAME.fullmatch(name):
            return
        error = _invalid(path, f"{quoted(name)} is not an Avro name: use letters, digits and _, and no leading digit")
        if not isinstance(name, str):
            raise error
        self.faults.setdefault(f"name {name}", error.message)


def _size(node: dict[str, Any], path: str) -> int:
    size = _attribute(node, "size", object, path)
    if type(size) is not int or not 0 <= size < 2**31:
        raise _invalid(path, f"the size {quoted(size)} of the fixed type is not a valid number of bytes")
    return size


def _attribute(node: dict[str, Any], key: str, expected: type, path: str) -> Any:
    if key not in node:
        raise _invalid(path, f'the Avro attribute "{key}" is missing in {quoted(node)}')
    if not isinstance(node[key], expected):
        wanted = "a string" if expected is str else "an array"
        raise _invalid(path, f'the Avro attribute "{key}" must be {wanted}, not {quoted(node[key])}')
    return node[key]


def _aliases(node: dict[str, Any], path: str) -> tuple[str, ...]:
    aliases = node.get("aliases", [])
    if not isinstance(aliases, list) or not all(isinstance(alias, str) for alias in aliases):
        raise _invalid(path, f'the Avro attribute "aliases" must be an array of strings, not {quoted(aliases)}')
    return tuple(dict.fromkeys(aliases))


def _doc(node: dict[str, Any]) -> str | None:
    doc = node.get("doc")
    return doc if isinstance(doc, str) else None


def _others(node: dict[str, Any], defined: tuple[str, ...]) -> dict[str, Any]:
    return {key: value for key, value in node.items() if key not in defined}


def _full_name(name: str, namespace: str) -> str:
    """A namespace may have any characters: Debezium derives namespaces from topic names, with hyphens."""
    if "." in name:
        namespace, _, name = name.rpartition(".")
    return f"{namespace}.{name}" if namespace else name


def _check_unique(names: Iterable[str], noun: str, path: str) -> None:
    for name, count in Counter(names).items():
        if count > 1:
            raise _invalid(path, f"the Avro {noun} {shortened(name)} occurs {count} times")


def _invalid(path: str, problem: str) -> InvalidSchema:
    place = f"schema path {shortened(path, 300)}" if path else "the schema's top level"
    return InvalidSchema(f"at {place}: {problem}")
