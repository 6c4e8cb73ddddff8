"""Schemas of keys and values: from a schema registry, by the number in front of a payload, or from a file.

Theory of operation
-------------------
Serializers of Confluent's clients write a zero byte and the four bytes of a schema's number in front of the payload;
Protobuf adds the place of its message in the schema. The registry is asked once for each number. An error is remembered
for half a minute, so that a registry that does not answer does not delay every record.

A registry delivers Protobuf schemas compiled (`format=serialized`), so no compiler is needed here. A file is an Avro
schema (JSON), or what `protoc --include_imports --descriptor_set_out=FILE` writes, with the name of the message:
FILE:MESSAGE.

The libraries for Avro and Protobuf are optional, and imported when the first schema of their kind is met.
"""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from importlib import import_module
from typing import Any, Final

from logctl.admin.records.registry_client import RegistryClient, SchemaAnswer
from logctl.errors import UsageError
from logctl.extras import install_command

Decode = Callable[[bytes], Any]
"""A payload without what stands in front of it -> plain values. Raises ValueError."""

_HEADER_BYTES: Final = 5
_ERROR_KEPT_S: Final = 30.0


class SchemaSource:
    """Decodes payloads by the schemas of a registry, and others by that of a file. Used by several threads."""

    def __init__(self, registry: RegistryClient | None = None, file: str = "") -> None:
        self._registry = registry
        self._of_file = None if not file else _from_file(file)
        self._known: dict[int, Decode] = {}
        self._errors: dict[int, tuple[float, ValueError]] = {}
        self._lock = threading.Lock()

    def describes(self, data: bytes) -> bool:
        """Whether a schema may say what these bytes are."""
        return self._of_file is not None or (self._registry is not None and _has_number(data))

    def decode(self, data: bytes) -> Any:
        """The payload as values of JSON. Raises ValueError with the reason."""
        if self._registry is not None and _has_number(data):
            return self._of_number(int.from_bytes(data[1:_HEADER_BYTES], "big"))(data[_HEADER_BYTES:])
        if self._of_file is None:
            raise ValueError("the data does not begin with a schema id")
        try:
            return self._of_file(data)
        except ValueError:
            if not _has_number(data):
                raise
            return self._of_file(data[_HEADER_BYTES:])

    def _of_number(self, number: int) -> Decode:
        assert self._registry is not None
        with self._lock:
            if number in self._known:
                return self._known[number]
            until_s, error = self._errors.get(number, (0.0, None))
            if error is not None and time.monotonic() < until_s:
                raise error
            try:
                found = self._known[number] = _decoder(self._registry.schema(number), self._registry)
            except ValueError as failure:
                self._errors[number] = time.monotonic() + _ERROR_KEPT_S, failure
                raise
            return found


def _has_number(data: bytes) -> bool:
    return len(data) > _HEADER_BYTES and data[0] == 0


def _decoder(schema: SchemaAnswer, registry: RegistryClient) -> Decode:
    if schema.kind == "AVRO":
        return _avro(schema.text, [one.text for one in registry.referenced(schema)])
    if schema.kind == "JSON":
        return lambda data: json.loads(data.decode())
    if schema.kind == "PROTOBUF":
        return _protobuf_of_registry(schema, registry.referenced(schema))
    raise ValueError(f"the schema type {schema.kind} is not supported")


def _library(module: str, package: str) -> Any:
    """An optional library. Raises ValueError that says how to get it."""
    try:
        return import_module(module)
    except ImportError:
        raise ValueError(f"the package {package} is missing; install it with: {install_command(package)}") from None


# -- files -------------------------------------------------------------------------------------------------------------


def _from_file(given: str) -> Decode:
    """Raises UsageError for a file that is no schema."""
    from logctl.files.text import decoded, read_bytes

    path, _, message = given.partition(":")
    data = read_bytes(path, "schema")
    try:
        if path.endswith(".proto"):
            raise ValueError(
                f"compile the schema first: protoc --include_imports --descriptor_set_out=schema.desc {path}"
            )
        if data.lstrip()[:1] in (b"{", b"[", b'"'):
            return _avro(decoded(data, path), [])
        return _protobuf_of_file(data, message)
    except ValueError as error:
        raise UsageError(f"the schema {path} cannot be used: {error}") from None


# -- Avro --------------------------------------------------------------------------------------------------------------


def _avro(text: str, references: Sequence[str]) -> Decode:
    from io import BytesIO

    fastavro = _library("fastavro", "fastavro")
    named: dict[str, Any] = {}
    try:
        for reference in references:
            fastavro.parse_schema(json.loads(reference), named_schemas=named)
        schema = fastavro.parse_schema(json.loads(text), named_schemas=named)
    except Exception as error:  # the library has many, without a class in common
        raise ValueError(f"the Avro schema cannot be read: {error}") from None

    def decode(data: bytes) -> Any:
        stream = BytesIO(data)
        try:
            value = fastavro.schemaless_reader(stream, schema, None)
        except Exception as error:
            raise ValueError(f"the data does not match its Avro schema: {error or type(error).__name__}") from None
        if stream.tell() != len(data):
            raise ValueError(
                f"the data does not match its Avro schema: {len(data) - stream.tell():,} bytes are left over"
            )
        return _plain(value)

    return decode


def _plain(value: Any) -> Any:
    """Values that JSON has: dates, decimals and UUIDs as text, bytes as text or hexadecimal."""
    if value is None or isinstance(value, str | int | float):
        return value
    if isinstance(value, Mapping):
        return {str(name): _plain(one) for name, one in value.items()}
    if isinstance(value, list | tuple):
        return [_plain(one) for one in value]
    if isinstance(value, bytes):
        try:
            return value.decode()
        except UnicodeDecodeError:
            return value.hex()
    return value.isoformat() if hasattr(value, "isoformat") else str(value)


# -- Protobuf ----------------------------------------------------------------------------------------------------------


def _protobuf_of_registry(schema: SchemaAnswer, references: Sequence[SchemaAnswer]) -> Decode:
    from base64 import b64decode

    files = []
    descriptors = _library("google.protobuf.descriptor_pb2", "protobuf")
    for one in (*references, schema):
        file = descriptors.FileDescriptorProto()
        try:
            file.ParseFromString(b64decode(one.text, validate=True))
        except Exception:
            raise ValueError("the registry does not return compiled Protobuf schemas (format=serialized)") from None
        file.name = one.name or "schema.proto"
        files.append(file)
    pool = _pool(files)

    def decode(data: bytes) -> Any:
        places, payload = _message_places(data)
        return _parsed(pool, _message_name(files[-1], places), payload)

    return decode


def _message_places(data: bytes) -> tuple[list[int], bytes]:
    """Which message of the schema it is, from outside to inside, and the payload behind that."""
    count, position = _zigzag(data, 0)
    places = []
    for _ in range(count):
        place, position = _zigzag(data, position)
        places.append(place)
    return places or [0], data[position:]


def _zigzag(data: bytes, position: int) -> tuple[int, int]:
    value = shift = 0
    while position < len(data) and shift < 35:
        byte = data[position]
        position += 1
        value |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            return (value >> 1) ^ -(value & 1), position
    raise ValueError("the record's Protobuf message index cannot be read")


def _message_name(file: Any, places: Sequence[int]) -> str:
    names, types = [file.package] if file.package else [], file.message_type
    for place in places:
        if not 0 <= place < len(types):
            raise ValueError("the record refers to a Protobuf message that its schema does not define")
        names.append(types[place].name)
        types = types[place].nested_type
    return ".".join(names)


def _protobuf_of_file(data: bytes, message: str) -> Decode:
    found = _library("google.protobuf.descriptor_pb2", "protobuf").FileDescriptorSet()
    try:
        found.ParseFromString(data)
    except Exception:
        raise ValueError("the file is neither an Avro schema nor compiled by protoc --descriptor_set_out") from None
    if not found.file:
        raise ValueError("the schema has no messages")
    pool = _pool(list(found.file))
    name = message or _message_name(found.file[-1], [0])
    try:
        pool.FindMessageTypeByName(name)
    except KeyError:
        raise ValueError(f"the schema has no message {name}") from None
    return lambda payload: _parsed(pool, name, payload)


def _pool(files: Sequence[Any]) -> Any:
    """The files with what they import from Google's own, those that others import first."""
    pool = _library("google.protobuf.descriptor_pool", "protobuf").DescriptorPool()
    given = {file.name: file for file in files}
    added: set[str] = set()

    def add(name: str) -> None:
        if name in added:
            return
        added.add(name)
        if name in given:
            for dependency in given[name].dependency:
                add(dependency)
            pool.AddSerializedFile(given[name].SerializeToString())
        elif name.startswith("google/protobuf/"):
            module = _library(name.removesuffix(".proto").replace("/", ".") + "_pb2", "protobuf")
            for dependency in module.DESCRIPTOR.dependencies:
                add(dependency.name)
            pool.AddSerializedFile(module.DESCRIPTOR.serialized_pb)
        else:
            raise ValueError(f"the schema imports {name}, which is missing")

    try:
        for file in files:
            add(file.name)
    except TypeError as error:  # the pool's word for a file that is not consistent
        raise ValueError(f"the Protobuf schema cannot be used: {error}") from None
    return pool


def _parsed(pool: Any, name: str, payload: bytes) -> Any:
    factory = _library("google.protobuf.message_factory", "protobuf")
    json_format = _library("google.protobuf.json_format", "protobuf")
    message = factory.GetMessageClass(pool.FindMessageTypeByName(name))()
    try:
        message.ParseFromString(payload)
        return json_format.MessageToDict(message, preserving_proto_field_name=True, descriptor_pool=pool)
    except Exception as error:
        raise ValueError(f"the data does not match the Protobuf message {name}: {error}") from None
