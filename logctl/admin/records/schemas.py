"""Schemas of keys and values: from a schema registry, by the id in a prefix or a header, or from a file.

Confluent's wire format is a zero byte, the four bytes of the schema's id, and the payload. The registry is asked once
for each id. An error is remembered for half a minute, so that a registry that does not answer does not delay every
record. The libraries of a format are imported with its first schema.
"""

from __future__ import annotations

import copy
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache, partial
from typing import TYPE_CHECKING, Any, Final
from uuid import UUID

from logctl.admin.records.text import DecodedJson, DecodedNumber, DescribedBytes, MaskedPayload
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.schemas.codecs.codec import Codec, RegisteredCodec
from logctl.schemas.codecs.id_headers import ID_HEADERS, HeaderId, id_header

if TYPE_CHECKING:
    from logctl.schemas.codecs.schema_files import FileCodecs
    from logctl.schemas.registry_client import SchemaRegistryClient, SchemaSource
    from logctl.security.http_json import JsonService
    from logctl.wire.records import Record

_HEADER_BYTES: Final = 5
_ERROR_KEPT_S: Final = 30.0
_SCHEMAS_KEPT: Final = 256
_NO_ID: Final = "the record key or value does not begin with a schema id"


class SchemaUnavailable(ValueError):
    """The fault is not the record's: the registry did not answer or refused, or a library is missing."""

    def __init__(self, cause: LogctlError) -> None:
        super().__init__(cause.message)
        self.cause = cause


class AmbiguousData(ValueError):
    """The data fits both a schema file and the schema of the id that its first bytes spell. The message quotes no data,
    not even the id."""

    def __init__(self) -> None:
        super().__init__("the data is ambiguous: it fits both the schema file and a schema id of the registry")


class UnusableSchema(OperationFailed):
    """The registry lacks the schema, or the schema is invalid."""


class UnknownSubject(UnusableSchema):
    """The registry lacks the subject, or that version of it."""


class RecordSchemas:
    """Decodes payloads by the schemas of a registry, and others by that of a file. Used by several threads."""

    def __init__(self, file: str = "", key_file: str = "", proto_path: Sequence[str] = ()) -> None:
        """`file` also describes keys, unless there is a `key_file`. Raises UsageError for a file that is no schema."""
        self.files: dict[str, FileCodecs] = {}
        """By part, 'key' or 'value'."""
        if file or key_file:
            from logctl.schemas.codecs.schema_files import codecs_of_file

            self.files = dict.fromkeys(ID_HEADERS, codecs_of_file(file, proto_path)) if file else {}
            self.files |= {"key": codecs_of_file(key_file, proto_path)} if key_file else {}
        self._has_key_file = bool(key_file)
        self._service: JsonService | None = None
        self._timeout_s = 0.0
        self._warn: Callable[[str], None] = lambda sentence: None
        self._known: dict[int, RegisteredCodec] = {}
        self._ids: dict[UUID, int] = {}
        self._guids: dict[int, UUID | None] = {}
        self._errors: dict[int | UUID | None, tuple[float, LogctlError]] = {}
        """By id or guid; None for an error of the whole registry."""
        self._lock = threading.Lock()

    def use_registry(
        self, service: JsonService | None, timeout_s: float, warn: Callable[[str], None] = lambda sentence: None
    ) -> None:
        """Keeps a copy of the service, which outlives its session and holds no connection between requests. `warn` is
        called once for each message type that clients misread under a schema id."""
        if service is not None and self._service is None:
            service.close()
            self._warn = cache(warn)
            self._timeout_s, self._service = timeout_s, copy.copy(service)

    @property
    def has_registry(self) -> bool:
        return self._service is not None

    @property
    def has_file(self) -> bool:
        return bool(self.files)

    def described(self, record: Record) -> Record:
        """Return the record with a key and a value that carry their id headers. The other methods need that."""
        if not (self._has_key_file or (record.headers and (self.has_registry or self.files))):
            return record
        parts: dict[str, Any] = {}
        for part in ID_HEADERS:
            data, header = getattr(record, part), id_header(record.headers, part)
            is_stored = not isinstance(data, DecodedJson | DecodedNumber | DescribedBytes | MaskedPayload | None)
            if is_stored and (header is not None or (part == "key" and self._has_key_file)):
                parts[part] = DescribedBytes.of(data, part, header)
        return record._replace(**parts)

    def describes(self, data: bytes) -> bool:
        """Whether a schema may describe these bytes."""
        has_id = _header(data) is not None or (len(data) > _HEADER_BYTES and data[0] == 0)
        return self._file_of(data) is not None or (self.has_registry and has_id)

    def is_loaded(self, data: bytes) -> bool:
        """Whether the data has a schema id, and decoding it needs no request."""
        try:
            schema = identified(data)[0]
        except ValueError:
            return False
        return (self._ids.get(schema) if isinstance(schema, UUID) else schema) in self._known

    def readable(self, data: bytes) -> Any:
        """The payload as a JSON document for display. Raises ValueError with the reason."""
        return self._with_codec(data, lambda codec, payload, _: codec.readable(payload))

    def with_branches(self, data: bytes) -> Any:
        """As `readable`, with the name of each union's branch; None for another format than Avro."""
        return self._with_codec(
            data, lambda codec, payload, _: getattr(codec, "with_branches", lambda _: None)(payload)
        )

    def decode(self, data: bytes, *, avro_json: bool = False) -> DecodedJson:
        """The payload as JSON text from which equal data can be encoded. `avro_json`: Avro data in Avro's own JSON
        encoding. Raises ValueError with the reason."""
        return self._with_codec(data, partial(decoded_json, avro_json))

    def _with_codec[Found](self, data: bytes, use: Callable[[Codec, bytes, int | None], Found]) -> Found:
        """Data without an id header may begin with a zero byte by chance, so the file also gets its turn. Raises
        AmbiguousData if both fit."""
        schema, payload = identified(data)
        file, has_header = self._file_of(data), _header(data) is not None
        if self.has_registry and schema is not None and (payload or has_header or file is None):
            try:
                registered = self._registered(schema)
                result = use(registered.codec, payload, registered.id)
            except ValueError as error:
                if file is not None and not has_header and not isinstance(error, SchemaUnavailable):
                    with suppress(ValueError):
                        return use(file.plain, data, None)
                raise
            if file is not None and not has_header and file.schema_type == "AVRO" and decodes(file.plain, data):
                raise AmbiguousData  # only Avro data can begin with a zero byte
            return result
        if file is None:
            raise ValueError(_NO_ID)
        if schema is None:
            return use(file.plain, data, None)
        if not has_header:
            with suppress(ValueError):
                return use(file.plain, data, None)
        return use(file.after_id, payload, None)

    def _file_of(self, data: bytes) -> FileCodecs | None:
        return self.files.get(data.part if isinstance(data, DescribedBytes) else "value")

    def _registered(self, schema: int | UUID) -> RegisteredCodec:
        try:
            return self.of_id(self.id_of(schema))
        except UnusableSchema as error:
            raise ValueError(error.message) from None
        except LogctlError as error:
            raise SchemaUnavailable(error) from None

    def of_id(self, schema_id: int) -> RegisteredCodec:
        """Raises UnusableSchema, and the errors of the registry's client."""
        return self._known.get(schema_id) or self._fetched(
            self._known, schema_id, lambda registry, key: self._watched(_of_id(registry, key))
        )

    def id_of(self, schema: int | UUID) -> int:
        """Return the id of an id or a guid. Raises as `of_id`."""
        return self._fetched(self._ids, schema, _id_of_guid) if isinstance(schema, UUID) else schema

    def guid_of(self, schema_id: int) -> UUID | None:
        """Return None if the registry has no guids. Raises as `of_id`."""
        return self._fetched(self._guids, schema_id, _guid_of_id)

    def _fetched[Found](
        self, cache: dict[Any, Found], key: Any, request: Callable[[SchemaRegistryClient, Any], Found]
    ) -> Found:
        with suppress(KeyError):
            return cache[key]
        with self._lock:
            if key in cache:
                return cache[key]
            for scope in (None, key):
                until_s, error = self._errors.get(scope, (0.0, None))
                if error is not None and time.monotonic() < until_s:
                    raise error.with_traceback(None)
            try:
                answer = self._ask(lambda registry: request(registry, key))
            except LogctlError as failure:
                scope = key if isinstance(failure, OperationFailed | UsageError) else None
                _keep(self._errors, scope, (time.monotonic() + _ERROR_KEPT_S, failure))
                raise
            _keep(cache, key, answer)
            return answer

    def of_subject(self, subject: str, version: int | None = None) -> RegisteredCodec:
        """The latest version by default. Raises as `of_id`."""
        with self._lock:
            return self._ask(lambda registry: self._watched(_of_subject(registry, subject, version)))

    def versions_of(self, subject: str) -> list[int]:
        """Return the subject's versions, the oldest first. Raises as `of_id`."""
        with self._lock:
            return self._ask(lambda registry: registry.versions(subject))

    def register(self, subject: str, source: SchemaSource) -> RegisteredCodec:
        """Add the schema to the subject, unless the subject has it. Raises as `of_id`."""
        with self._lock:
            return self._ask(lambda registry: compile_codec(registry, registry.register(subject, source), source))

    def register_id(self, subject: str, schema_id: int) -> None:
        """Add the schema with this id to the subject, unless the subject has it. Raises as `of_id`."""
        self.of_id(schema_id)
        with self._lock:
            self._ask(lambda registry: (source := registry.schema(schema_id)) and registry.register(subject, source))

    def objections(self, subject: str, schema: SchemaSource | int) -> list[str]:
        """Return why the subject would refuse the schema, or the schema with this id. Raises as `of_id`."""

        def check(registry: SchemaRegistryClient) -> list[str]:
            source = registry.schema(schema) if isinstance(schema, int) else schema
            if source is None or registry.lookup(subject, source):
                return []
            return registry.objections(subject, source, self._warn) or []

        with self._lock:
            return self._ask(check)

    def _watched(self, registered: RegisteredCodec) -> RegisteredCodec:
        """Returns the codec, which now warns of ambiguous message indexes."""
        if registered.schema.ambiguity:
            lead = f"schema id {registered.id} is from an earlier release of logctl, and has ambiguous message indexes"
            remedy = f"{Command('service registry run --dry-run')} shows the remedy"
            codec: Any = registered.codec
            codec.warn_of(registered.schema.java_messages, lambda effect: self._warn(f"{lead}: {effect}; {remedy}"))
        return registered

    def _ask[Found](self, request: Callable[[SchemaRegistryClient], Found]) -> Found:
        from logctl.schemas.registry_client import SchemaRegistryClient

        if self._service is None:
            raise UsageError("no schema registry is known", "give --registry URL, or set schema.registry.url")
        try:
            return request(SchemaRegistryClient(self._service, Deadline(self._timeout_s)))
        finally:
            self._service.close()


def _header(data: bytes) -> bytes | None:
    return data.id_header if isinstance(data, DescribedBytes) else None


def identified(data: bytes) -> tuple[int | UUID | None, bytes]:
    """Return the id or guid of the header, or else of the prefix, and the payload for its codec. Raises ValueError."""
    if (header := _header(data)) is not None:
        schema, indexes = HeaderId.parse(header)
        return schema, indexes + data
    if len(data) >= _HEADER_BYTES and data[0] == 0:
        return int.from_bytes(data[1:_HEADER_BYTES]), data[_HEADER_BYTES:]
    return None, data


def decodes(codec: Codec, payload: bytes) -> bool:
    """Return whether the payload fits the codec's schema."""
    try:
        codec.decode(payload)
    except ValueError, RecursionError:
        return False
    return True


def _keep(cache: dict[Any, Any], key: object, value: object) -> None:
    cache[key] = value
    if len(cache) > _SCHEMAS_KEPT:
        del cache[next(iter(cache))]


def unchecked_id(location: str, reason: str) -> str:
    """Return the warning for a schema file that is used with a schema id whose schema is unknown."""
    return f"the schema id was not checked ({reason}), so {location} must be exactly the writer's schema"


def differing_file(location: str, schema_id: int, part: str) -> str:
    """Return the warning for a schema file that is not the schema of a record's id."""
    return (
        f"{location} differs from the schema with the id {schema_id}; "
        f"{part}s with that id are decoded with the registry's schema"
    )


def in_avro_json(codec: Any) -> Codec | None:
    """Return the codec for Avro's own JSON encoding; None for another format."""
    return codec.in_avro_json() if hasattr(codec, "in_avro_json") else None


def decoded_json(avro_json: bool, codec: Codec, payload: bytes, schema_id: int | None) -> DecodedJson:
    """Return the payload as JSON text. Raises ValueError with the reason."""
    from logctl.common.files import exact_json

    avro_codec = in_avro_json(codec) if avro_json else None
    try:
        document, message = (avro_codec or codec).decode(payload)
        decoded = DecodedJson.of(exact_json.compact(document).encode("utf-8", "backslashreplace"), schema_id, message)
    except RecursionError:
        raise ValueError("the record key or value is nested too deeply") from None
    decoded.document, decoded.is_avro_json, decoded.needs_schema = document, avro_codec is not None, True
    if with_branches := getattr(codec, "with_branches", None):
        decoded.with_branches = partial(with_branches, payload)
    return decoded


def _of_id(registry: SchemaRegistryClient, schema_id: int) -> RegisteredCodec:
    source = registry.schema(schema_id) if schema_id < 1 << 31 else None
    if source is None:
        raise UnusableSchema(f"the schema registry has no schema with the id {schema_id}")
    return compile_codec(registry, schema_id, source)


def _id_of_guid(registry: SchemaRegistryClient, guid: UUID) -> int:
    schema_id = registry.id_of_guid(str(guid))
    if schema_id is None:
        raise UnusableSchema(f"the schema registry has no schema with the guid {guid} in its default context")
    return schema_id


def _guid_of_id(registry: SchemaRegistryClient, schema_id: int) -> UUID | None:
    try:
        return UUID(registry.guid(schema_id) or "")
    except ValueError:
        return None


def _of_subject(registry: SchemaRegistryClient, subject: str, version: int | None) -> RegisteredCodec:
    found = registry.version(subject, -1 if version is None else version)
    if found is None:
        missing = f"subject {subject}" if version is None else f"version {version} of subject {subject}"
        hint = (
            f"{Command('schema list')} shows the subjects, and "
            f"{Command('schema register SUBJECT FILE --format FORMAT')} adds a schema, such as the output of "
            f"{Command('schema show')} for another registry"
        )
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
