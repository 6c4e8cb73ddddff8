"""Parses an Avro schema as Apache Avro's Java library does. An error has the path of the field.

The `avro` package's parser is not used: its errors have no path, and it reports through `warnings`. A default that does
not fit its type and a namespace with any characters are warnings: Confluent's registry stores them when its
`schema.validate.new.schemas` is off. `resolution.py` does not count such a default.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import Any, Self

from logctl.schemas.avro.resolution import fits_default, resolution_differences
from logctl.schemas.avro.text import as_json, resolved_json
from logctl.schemas.avro.types import NO_DEFAULT, PRIMITIVES, AvroField, AvroType
from logctl.schemas.comparison import Mismatch
from logctl.schemas.json_text import check_nesting, quoted, read_json, without_comments, write_json
from logctl.schemas.remarks import SchemaRemarks
from logctl.schemas.schema import MAX_NAME_LENGTH, InvalidSchema, Schema, all_references, shortened

_NAME = re.compile(r"[^\W\d]\w*")
_PORTABLE_NAME = re.compile(r"[A-Za-z_]\w*+(\.[A-Za-z_]\w*+)*+", re.ASCII)
_NUMBER = re.compile(r"\s*([-+]?(?:\d++\.?\d*+|\.\d+)(?:[eE][-+]?\d+)?)[fFdD]?\s*", re.ASCII)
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
        remarks, plain_text = SchemaRemarks(), without_comments(text)
        if plain_text != text:
            remarks.warn("the schema has comments, which are not stored and which other Avro parsers may refuse")
        parser = _Parser(_referenced_types(references), remarks)
        self.root = parser.parse(read_json(plain_text, remarks), "", "")
        self.defined: dict[str, AvroType] = parser.defined
        """The named types that this text defines."""
        try:
            parser.finish()
            self.text = write_json(as_json(self.root, self.defined))
        except RecursionError:
            raise InvalidSchema("the schema's types or defaults are nested too deeply") from None
        check_nesting(self.text)  # each type is now defined at its first use
        self.faults, self.warnings = remarks.faults, remarks.warnings

    @cached_property
    def normalized_text(self) -> str:
        return write_json(as_json(self.root, self.defined, normalize=True))

    @property
    def resolved_text(self) -> str:
        try:
            return write_json(resolved_json(self.root))
        except RecursionError:
            return ""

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
            if first is not defined and _outline(first) != _outline(defined):
                raise InvalidSchema(
                    f"the schema reference {shortened(reference)} and another reference define the type {name} "
                    "differently; refer to schemas that agree on this type"
                )
    return types


def _outline(named: AvroType) -> list[Any]:
    """What two definitions of a name must agree on. As in Java, they may differ in docs and aliases."""
    fields = [
        (field.name, as_json(field.type, ()), field.default, field.order, field.properties) for field in named.fields
    ]
    return [named.kind, named.size, named.symbols, named.properties, fields]


class _Parser:
    def __init__(self, referenced: dict[str, AvroType], remarks: SchemaRemarks) -> None:
        self.referenced = referenced
        self.remarks = remarks
        self.defined: dict[str, AvroType] = {}
        self._awaited: dict[str, tuple[AvroType, str, str]] = {}
        """Each type that is used but not yet defined, with the spelling and the path of its first use."""
        self._repeated: list[tuple[AvroType, AvroType, str]] = []
        self._defaults: list[tuple[AvroField, str]] = []

    def finish(self) -> None:
        """Makes the checks that need all definitions."""
        for _, name, path in self._awaited.values():
            raise _invalid(path, f"the type {quoted(name)} is not defined in the schema or in a referenced schema")
        for first, again, path in self._repeated:
            if _outline(first) != _outline(again):
                raise _invalid(path, f"the Avro type {quoted(first.name)} is already defined differently")
            self._warn(path, f"the type {quoted(first.name)} is defined again, which other Avro parsers may refuse")
        for field, path in self._defaults:
            if not fits_default(field):
                problem = f"the default {quoted(field.default)} does not fit the field's type"
                self._warn(path, f"{problem}; Confluent's registry refuses such a default in a new schema")

    def _warn(self, path: str, problem: str) -> None:
        self.remarks.warn(_invalid(path, problem).message)

    def _fault(self, key: str, path: str, problem: str) -> None:
        self.remarks.fault(key, _invalid(path, problem).message)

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
        full_name = _full_name(name, namespace)
        return self._awaited.setdefault(full_name, (AvroType("", full_name), name, path))[0]

    def _union(self, node: list[Any], namespace: str, path: str) -> AvroType:
        branches = tuple([self.parse(branch, namespace, path) for branch in node])
        if any(branch.kind == "union" for branch in branches):
            raise _invalid(path, "an Avro union cannot have a union as a branch")
        _check_unique((branch.name or f"of type {branch.kind}" for branch in branches), "union branch", path)
        return AvroType("union", members=branches)

    def _definition(self, kind: str, node: dict[str, Any], namespace: str, path: str) -> AvroType:
        if isinstance(node.get("namespace"), str):
            namespace = node["namespace"]
        name = _full_name(_attribute(node, "name", str, path), namespace)
        named = self._declared(name, path)
        named.kind, named.is_error = "record" if kind == "error" else kind, kind == "error"
        path = path or named.short_name
        named.aliases = tuple(dict.fromkeys(_full_name(alias, named.namespace) for alias in self._aliases(node, path)))
        for spelling in filter(None, (named.namespace, *named.aliases)):
            self._check_portable(spelling)
        named.doc = _doc(node)
        named.properties = _others(node, _ATTRIBUTES[kind])
        if kind == "enum":
            self._read_symbols(named, node, path)
        elif kind == "fixed":
            named.size = _size(node, path)
        else:
            named.fields = [self._field(item, named.namespace, path) for item in _attribute(node, "fields", list, path)]
            _check_unique((field.name for field in named.fields), "field named", path)
        return self.referenced.get(name) or self.defined[name]

    def _declared(self, name: str, path: str) -> AvroType:
        """Returns the type that a definition of this name fills."""
        named = AvroType("", name)
        self._check_name(named.short_name, path)
        if len(name) > MAX_NAME_LENGTH:
            raise _invalid(path, f"the Avro type name {quoted(name)} is longer than {MAX_NAME_LENGTH} characters")
        if name in PRIMITIVES:
            raise _invalid(path, f"the Avro type {quoted(name)} is already defined")
        if first := self.referenced.get(name) or self.defined.get(name):
            self._repeated.append((first, named, path))
            return named
        if name in self._awaited:
            named, _, use = self._awaited.pop(name)
            self._warn(
                use, f"the type {quoted(name)} is used before its definition, which other Avro parsers may refuse"
            )
        self.defined[name] = named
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
        default, others = _default(node, field_type), _others(node, _FIELD_ATTRIBUTES)
        field = AvroField(name, field_type, _doc(node), default, order.lower(), self._aliases(node, path), others)
        if default is not NO_DEFAULT:
            self._defaults.append((field, path))
        return field

    def _read_symbols(self, enum: AvroType, node: dict[str, Any], path: str) -> None:
        enum.symbols = tuple(_attribute(node, "symbols", list, path))
        for symbol in enum.symbols:
            self._check_name(symbol, path)
        _check_unique(enum.symbols, "enum symbol", path)
        default = node.get("default")
        problem = f"the default {quoted(default)} is not a symbol of the enum"
        if default is None or default in enum.symbols:
            enum.default_symbol = default
        elif isinstance(default, str):
            enum.properties["default"] = default
            self._fault(f"default of {enum.name}", path, problem)
        else:
            self._warn(path, f"{problem}, and is ignored")

    def _aliases(self, node: dict[str, Any], path: str) -> tuple[str, ...]:
        aliases = node.get("aliases", [])
        if isinstance(aliases, list) and all(isinstance(alias, str) for alias in aliases):
            return tuple(dict.fromkeys(aliases))
        problem = f'the Avro attribute "aliases" must be an array of strings, not {quoted(aliases)}'
        self._fault(f"aliases {quoted(aliases)}", path, problem)
        return ()

    def _check_name(self, name: Any, path: str) -> None:
        if isinstance(name, str) and _NAME.fullmatch(name):
            self._check_portable(name)
            return
        problem = f"{quoted(name)} is not an Avro name: use letters, digits and _, and no leading digit"
        if not isinstance(name, str) or not name:
            raise _invalid(path, problem)
        self._fault(f"name {name}", path, problem)

    def _check_portable(self, name: str) -> None:
        if not _PORTABLE_NAME.fullmatch(name):
            advice = "use A-Z, a-z, 0-9 and _, and no leading digit"
            self.remarks.warn(f"Confluent's registry refuses the name {quoted(name)} in a new schema: {advice}")


def _default(node: dict[str, Any], field_type: AvroType) -> Any:
    """Java reads the text of a number as the default of a float or a double."""
    default = node.get("default", NO_DEFAULT)
    if field_type.kind in ("float", "double") and isinstance(default, str) and (number := _NUMBER.fullmatch(default)):
        return float(number[1]) if math.isfinite(float(number[1])) else default
    return default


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
