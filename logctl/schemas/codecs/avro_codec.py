"""The codec of an Avro schema. Pure."""

from __future__ import annotations

import copy
import json
from collections.abc import Mapping, Sequence
from typing import Any

from logctl.schemas.codecs import avro_types as types
from logctl.schemas.codecs.avro_logical import annotated
from logctl.schemas.codecs.avro_types import AvroReader, AvroWriter, TypeCodec
from logctl.schemas.codecs.codec import DecodedData, read_zigzag, zigzag


class AvroCodec:
    """`texts`: valid schemas, each behind those that it refers to; the last one describes the data. `has_id`: the
    payloads follow a schema id, where the data of the schema "bytes" has no length in front."""

    def __init__(self, texts: Sequence[str], *, has_id: bool = True) -> None:
        names = _Names()
        self._root = [names.type_of(json.loads(text), "") for text in texts][-1]
        self._is_bytes = has_id and isinstance(self._root, types.BytesType) and self._root.size is None
        self._is_avro_json = self._checks_precision = False

    def within_precision(self) -> AvroCodec:
        """Return a codec of this schema that refuses to decode a decimal with more digits than its precision."""
        codec = copy.copy(self)
        codec._checks_precision = True
        return codec

    def in_avro_json(self) -> AvroCodec:
        """Return a codec of this schema that decodes to and encodes from Avro's own JSON encoding."""
        codec = copy.copy(self)
        codec._is_avro_json = True
        return codec

    def decode(self, payload: bytes) -> DecodedData:
        return DecodedData(self._read(payload, exact=True))

    def readable(self, payload: bytes) -> Any:
        return self._read(payload, exact=False)

    def with_branches(self, payload: bytes) -> Any:
        """Return the readable document with the name of each union's branch."""
        return self._read(payload, exact=False, names_branches=True)

    def encode(self, document: Any, message: str = "") -> bytes:
        writer = AvroWriter(is_avro_json=self._is_avro_json)
        self._root.write(writer, document)
        data = bytes(writer.data)
        return data[read_zigzag(data, 0)[1] :] if self._is_bytes else data

    def _read(self, payload: bytes, *, exact: bool, names_branches: bool = False) -> Any:
        data = zigzag(len(payload)) + payload if self._is_bytes else payload
        reader = AvroReader(data, exact=exact, is_avro_json=self._is_avro_json)
        reader.checks_precision, reader.names_branches = self._checks_precision, names_branches
        try:
            document = self._root.read(reader)
            if reader.position < len(reader.data):
                left = len(reader.data) - reader.position
                raise ValueError(f"{left:,} {'byte is' if left == 1 else 'bytes are'} left over after decoding")
        except ValueError as error:
            raise ValueError(f"the record data does not match its Avro schema: {error}") from None
        return document


class _Names:
    """The primitive types, and the named types that have been defined so far."""

    def __init__(self) -> None:
        primitives = (
            types.NullType(),
            types.BooleanType(),
            *map(types.IntegerType, ("int", "long")),
            *map(types.FloatingType, ("float", "double")),
            types.StringType(),
            types.BytesType(),
        )
        self._primitives = {primitive.name: primitive for primitive in primitives}
        self._named: dict[str, TypeCodec] = {}

    def type_of(self, schema: Any, namespace: str) -> TypeCodec:
        if isinstance(schema, str):
            found = self._primitives.get(schema) or self._named.get(f"{namespace}.{schema}") or self._named.get(schema)
            if found is None:
                raise ValueError(f"the Avro schema uses the undefined type {schema}")
            return found
        if isinstance(schema, list):
            return types.UnionType([self.type_of(branch, namespace) for branch in schema])
        kind = schema["type"]
        if kind == "array":
            return types.ArrayType(self.type_of(schema["items"], namespace))
        if kind == "map":
            return types.MapType(self.type_of(schema["values"], namespace))
        if kind in ("record", "error", "enum", "fixed"):
            return self._defined(schema, namespace)
        return annotated(self.type_of(kind, namespace), schema)

    def _defined(self, schema: Mapping[str, Any], namespace: str) -> TypeCodec:
        name = schema["name"]
        if "." not in name:
            namespace = namespace if schema.get("namespace") is None else schema["namespace"]
            name = f"{namespace}.{name}"
        name = name.removeprefix(".")
        if schema["type"] == "enum":
            self._named[name] = types.EnumType(name, schema["symbols"])
        elif schema["type"] == "fixed":
            self._named[name] = annotated(types.BytesType(name, schema["size"]), schema)
        else:
            record = self._named[name] = types.RecordType(name)
            fields = {field["name"]: field for field in schema["fields"]}
            record.define(
                {label: self.type_of(field["type"], name.rpartition(".")[0]) for label, field in fields.items()},
                {label: field["default"] for label, field in fields.items() if "default" in field},
            )
        return self._named[name]
