"""Schemas of keys and values: from a schema registry, by the id in front of a payload, or from a file.

Confluent's wire format is a zero byte, the four bytes of the schema's id, and the payload. The registry is asked once
for each id. An error is remembered for half a minute, so that a registry that does not answer does not delay every
record. The libraries of a format are imported with its first schema.
"""

from __future__ import annotations

import copy
import threading
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final, TypeVar

from logctl.admin.records.text import DecodedJson
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.schemas.codecs.codec import Codec, RegisteredCodec

if TYPE_CHECKING:
    from logctl.schemas.registry_client import SchemaRegistryClient, SchemaSource
    from logctl.security.http_json import JsonService

_HEADER_BYTES: Final = 5
_ERROR_KEPT_S: Final = 30.0
_SCHEMAS_KEPT: Final = 256
_NO_ID: Final = "the record key or value does not begin with a schema id"
_Found = TypeVar("_Found")


class SchemaUnavailable(ValueError):
    """The fault is not the record's: the registry did not answer or refused, or a library is missing."""

    def __init__(self, cause: LogctlError) -> None:
        super().__init__(cause.message)
        self.cause = cause


class UnusableSchema(OperationFailed):
    """The registry lacks the schema, or the schema is invalid."""


class UnknownSubject(UnusableSchema):
    """The registry lacks the subject, or that version of it."""


class RecordSchemas:
    """Decodes payloads by the schemas of a registry, and others by that of a file. Used by several threads."""

    def __init__(self, file: str = "") -> None:
        """Raises UsageError for a file that is no schema."""
        self._of_file: Codec | None = None
        if file:
            from logctl.schemas.codecs.schema_files import codec_of_file

            self._of_file = codec_of_file(file)
        self._service: JsonService | None = None
        self._timeout_s = 0.0
        self._known: dict[int, RegisteredCodec] = {}
        self._errors: dict[int | None, tuple[float, LogctlError]] = {}
        """By id; None for an error of the whole registry."""
        self._lock = threading.Lock()

    def use_registry(self, service: JsonService | None, timeout_s: float) -> None:
        """Keeps a copy of the service, which outlives its session and holds no connection between requests."""
        if service is not None and self._service is None:
            service.close()
            self._timeout_s, self._service = timeout_s, copy.copy(service)

    @property
    def has_registry(self) -> bool:
        return self._service is not None

    @property
    def has_file(self) -> bool:
        return self._of_file is not None

    def describes(self, data: bytes) -> bool:
        """Whether a schema may describe these bytes."""
        return self.has_file or (self.has_registry and len(data) > _HEADER_BYTES and data[0] == 0)

    def is_loaded(self, data: bytes) -> bool:
        """Whether the data has a schema id, and decoding it needs no request."""
        return _schema_id(data) in self._known

    def readable(self, data: bytes) -> Any:
        """The payload as a JSON document for display. Raises ValueError with the reason."""
        return self._with_codec(data, lambda codec, payload, _: codec.readable(payload))

    def decode(self, data: bytes) -> DecodedJson:
        """The payload as JSON text from which equal data can be encoded. Raises ValueError with the reason."""
        try:
            return self._with_codec(data, _decoded)
        except RecursionError:
            raise ValueError("the record key or value is nested too deeply") from None

    def _with_codec(self, data: bytes, use: Callable[[Codec, bytes, int | None], _Found]) -> _Found:
        schema_id = _schema_id(data)
        if self.has_registry and schema_id is not None and (len(data) > _HEADER_BYTES or not self.has_file):
            try:
                codec = self.of_id(schema_id).codec
            except UnusableSchema as error:
                raise ValueError(error.message) from None
            except LogctlError as error:
                raise SchemaUnavailable(error) from None
            return use(codec, data[_HEADER_BYTES:], schema_id)
        if self._of_file is None:
            raise ValueError(_NO_ID)
        try:
            return use(self._of_file, data, None)
        except ValueError:
            if schema_id is None:
                raise
            return use(self._of_file, data[_HEADER_BYTES:], None)

    def of_id(self, schema_id: int) -> RegisteredCodec:
        """Raises UnusableSchema, and the errors of the registry's client."""
        if (known := self._known.get(schema_id)) is not None:
            return known
        with self._lock:
            for key in (None, schema_id):
                until_s, error = self._errors.get(key, (0.0, None))
                if error is not None and time.monotonic() < until_s:
                    raise error.with_traceback(None)
            try:
                found = self._known.get(schema_id) or self._ask(lambda registry: _of_id(registry, schema_id))
            except LogctlError as failure:
                key = schema_id if isinstance(failure, OperationFailed | UsageError) else None
                _keep(self._errors, key, (time.monotonic() + _ERROR_KEPT_S, failure))
                raise
            _keep(self._known, schema_id, found)
            return found

    def of_subject(self, subject: str, version: int | None = None) -> RegisteredCodec:
        """The latest version by default. Raises as `of_id`."""
        with self._lock:
            return self._ask(lambda registry: _of_subject(registry, subject, version))

    def register(self, subject: str, source: SchemaSource) -> RegisteredCodec:
        """Add the schema to the subject, unless the subject has it. Raises as `of_id`."""
        with self._lock:
            return self._ask(lambda registry: compile_codec(registry, registry.register(subject, source), source))

    def _ask(self, request: Callable[[SchemaRegistryClient], RegisteredCodec]) -> RegisteredCodec:
        from logctl.schemas.registry_client import SchemaRegistryClient

        if self._service is None:
            raise UsageError("no schema registry is known", "give --registry URL, or set schema.registry.url")
        try:
            return request(SchemaRegistryClient(self._service, Deadline(self._timeout_s)))
        finally:
            self._service.close()


def _schema_id(data: bytes) -> int | None:
    return int.from_bytes(data[1:_HEADER_BYTES]) if len(data) >= _HEADER_BYTES and data[0] == 0 else None


def _keep(cache: dict[Any, Any], key: object, value: object) -> None:
    cache[key] = value
    if len(cache) > _SCHEMAS_KEPT:
        del cache[next(iter(cache))]


def _decoded(codec: Codec, payload: bytes, schema_id: int | None) -> DecodedJson:
    from logctl.common.files import exact_json

    document, message = codec.decode(payload)
    decoded = DecodedJson.of(exact_json.compact(document).encode("utf-8", "backslashreplace"), schema_id, message)
    decoded.document = document
    return decoded


def _of_id(registry: SchemaRegistryClient, schema_id: int) -> RegisteredCodec:
    source = registry.schema(schema_id) if schema_id < 1 << 31 else None
    if source is None:
        raise UnusableSchema(f"the schema registry has no schema with the id {schema_id}")
    return compile_codec(registry, schema_id, source)


def _of_subject(registry: SchemaRegistryClient, subject: str, version: int | None) -> RegisteredCodec:
    found = registry.version(subject, -1 if version is None else version)
    if found is None:
        missing = f"subject {subject}" if version is None else f"version {version} of subject {subject}"
        hint = "`logctl schema list` shows the subjects, and `logctl schema register` adds a schema"
        raise UnknownSubject(f"the schema registry has no {missing}", hint)
    return compile_codec(registry, found.id, found.source)


def compile_codec(registry: SchemaRegistryClient, schema_id: int, source: SchemaSource) -> RegisteredCodec:
    """Return the codec of a schema of the registry. Raises UnusableSchema."""
    from logctl.schemas.formats import InvalidSchema
    from logctl.schemas.registry_loader import MissingReference, SchemaLoader

    try:
        schema = SchemaLoader(registry).parse(source)
        codec = _codec(schema)
    except (InvalidSchema, MissingReference, ValueError, RecursionError) as error:
        raise UnusableSchema(f"the schema with the id {schema_id} cannot be used: {error}") from None
    rules = source.extras.get("ruleSet")
    has_rules = isinstance(rules, dict) and bool(rules.get("domainRules") or rules.get("encodingRules"))
    return RegisteredCodec(schema_id, source.schema_type, codec, has_rules, schema)


def _codec(schema: Any) -> Codec:
    from logctl.schemas.formats import AVRO, JSON
    from logctl.schemas.schema import all_references

    if schema.schema_type == AVRO:
        from logctl.schemas.codecs.avro_codec import AvroCodec

        return AvroCodec([*(referenced.text for _, referenced in all_references(schema.references)), schema.text])
    if schema.schema_type == JSON:
        from logctl.schemas.codecs.json_codec import JsonCodec

        return JsonCodec(schema)
    from logctl.schemas.codecs.protobuf_codec import ProtobufCodec

    return ProtobufCodec(schema.descriptor)
