"""The schemas of the session's registry for SQL: their columns, their data as JSON, and payloads for rows."""

from __future__ import annotations

import threading
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from functools import cache, cached_property, lru_cache
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.contexts.services import service_of
from logctl.admin.records.schemas import RecordSchemas, UnknownSubject, UnusableSchema
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, OperationFailed, UsageError
from logctl.schemas.codecs.codec import RegisteredCodec
from logctl.schemas.codecs.id_headers import HeaderId, id_header
from logctl.services.registry.plugin import REGISTRY
from logctl.services.sql.model.connect_decimals import decimal_reader
from logctl.services.sql.model.continuous.plan import DataFormat, SqlColumn
from logctl.services.sql.model.formats.column_types import ColumnType, row_type
from logctl.services.sql.model.formats.json_rewriting import is_json
from logctl.services.sql.model.formats.rules import ANONYMOUS_KEY, ANONYMOUS_VALUE, RecordPart
from logctl.services.sql.model.ksql.rules import FIRST_VERSION
from logctl.services.sql.model.schema_columns import (
    ADHOC_TYPES,
    DECLARED_TYPES,
    SchemaTypes,
    as_columns,
    union_struct,
    with_text_at,
    with_time_numbers,
    with_types,
)
from logctl.services.sql.model.schemas import DecodedColumn, FieldPath, SqlSchemas
from logctl.wire.records import read_header_section

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.schemas.avro.types import AvroType
    from logctl.schemas.registry_client import SchemaSource
    from logctl.wire.record_chunk import BinaryColumn, RecordChunk

_HEADER_BYTES: Final = 5
_SCHEMAS_KEPT: Final = 256
_INCOMPATIBLE: Final = 409
"""The registry's error code for a schema that its subject's compatibility level forbids."""
_UNKNOWN_ID: Final = (1 << 32) - 1
"""Stands for an id header that names no schema of the registry, whose ids have 31 bits."""
_ROWS_AT_ONCE_MIN: Final = 2000
"""Fewer records are decoded in less time than DuckDB needs to plan a statement."""
_FORMATS: Final[dict[str, DataFormat]] = {"AVRO": "AVRO", "PROTOBUF": "PROTOBUF", "JSON": "JSON_SR"}


def registry_schemas(
    session: Session, files: Mapping[int, RegisteredCodec] | None = None, *, has_registry: bool = True
) -> SqlSchemas:
    """The registry is looked for when the first schema is needed, which raises NoService if there is none. The result
    may be used by several threads. `files`: as `FileSchemas.codecs`. Without `has_registry`, other ids are unusable."""
    return _RegistrySchemas(session, files or {}, has_registry)


def level_remedy(subject: str) -> str:
    """Return the advice that makes a subject accept an incompatible schema."""
    return (
        f"allow any schema with {Command(t'schema compatibility NONE {subject}')}, after which the topic's consumers "
        "may fail to read some records"
    )


class _SchemaReader:
    """`to_json` takes a payload with its schema id, and raises ValueError. `latest`: the schema of the same
    format whose defaults the records get; `with_defaults` adds them to a document of `flat_avro`."""

    def __init__(
        self,
        registered: RegisteredCodec,
        declared: ColumnType | None,
        refuses_oneofs: bool,
        latest: RegisteredCodec | None,
    ) -> None:
        self.with_defaults: Callable[[str], str] | None = None
        self._extended: AvroType | None = None
        self._registered = registered
        self._messages: dict[Any, None] = {}
        self._added_fields: Callable[[Any], list[Any]] = lambda _: []
        self.to_json: Callable[[bytes], str] = _json_text
        codec: Any = registered.codec
        self._avro: AvroType | None = None
        if registered.schema_type == "AVRO":
            from logctl.schemas.codecs.avro_json import avro_to_json

            root = registered.schema.root
            self._avro = root if declared is None else with_time_numbers(root, declared)
            # A longer decimal would silently become NULL in its DECIMAL column.
            self.to_json = avro_to_json(self._avro, codec.within_precision())
            if latest is not None:
                later = latest.schema.root
                self._add_defaults(root, later if declared is None else with_time_numbers(later, declared))
        elif registered.schema_type == "PROTOBUF":
            from logctl.schemas.codecs.protobuf_json import ProtobufDocuments

            check = _oneof_check(declared) if declared and refuses_oneofs else None
            later_codec: Any = latest and latest.codec
            documents = ProtobufDocuments(codec, check, later_codec)
            self.to_json, self._messages, self._added_fields = documents.to_json, documents.seen, documents.added_fields
        elif with_numbers := decimal_reader(_root_type(registered), declared):
            self.to_json = lambda payload: with_numbers(_json_text(payload))

    def _add_defaults(self, writer: AvroType, latest: AvroType) -> None:
        from logctl.services.sql.model.avro_defaults import AddedDefaults

        defaults, as_written = AddedDefaults(writer, latest), self.to_json
        if with_defaults := defaults.filler():
            self.with_defaults, self._extended = with_defaults, defaults.root
            self.to_json = lambda payload: with_defaults(as_written(payload))

    @cached_property
    def flat_avro(self) -> AvroType | None:
        from logctl.services.sql.model.avro_columns import is_flat

        return self._avro if self._avro is not None and is_flat(self._avro) else None

    def root_type(self) -> ColumnType:
        """For Protobuf, the fields of the messages that records have used so far."""
        if self._extended is not None:
            return SchemaTypes().of_avro(self._extended)
        if not self._messages:
            return _root_type(self._registered)
        fields: dict[str, ColumnType] = {}
        for message in list(self._messages):
            for name, member in SchemaTypes(added_fields=self._added_fields).of_message(message).fields():
                fields[name] = member if fields.get(name, member) == member else ColumnType("JSON")
        return ColumnType("STRUCT", tuple(fields.values()), tuple(fields))


def _oneof_check(declared: ColumnType) -> Callable[[Any], None]:
    """Return a function that raises ValueError for a message in which a STRUCT of `declared` would always be NULL."""
    path_in = cache(lambda message: union_struct(declared, SchemaTypes(as_connect=True).of_message(message)))

    def check(message: Any) -> None:
        if path := path_in(message):
            raise ValueError(f"the STRUCT {'->'.join(path)} stands for a oneof; declare each field of the oneof")

    return check


class _RegistrySchemas:
    def __init__(self, session: Session, files: Mapping[int, RegisteredCodec], has_registry: bool) -> None:
        self._session = session
        self._files = files
        self._has_registry = has_registry
        self._schemas = RecordSchemas()
        self._lock = threading.Lock()
        self._cached_reader = lru_cache(_SCHEMAS_KEPT)(self._new_reader)

    def _reader(self, schema_id: int, declared: ColumnType | None, refuses_oneofs: bool, subject: str) -> _SchemaReader:
        has_defaults = schema_id not in self._files and self._of_id(schema_id).schema_type in ("AVRO", "PROTOBUF")
        return self._cached_reader(schema_id, declared, refuses_oneofs, subject if has_defaults else "")

    def _new_reader(
        self, schema_id: int, declared: ColumnType | None, refuses_oneofs: bool, subject: str
    ) -> _SchemaReader:
        """Each new set of declared columns looks up the latest schema again, so a running service sees new fields."""
        try:
            latest = self._latest(subject) if subject else None
        except (AccessDenied, UnusableSchema) as error:
            latest = None
            self._session.front_end.warn(f"older records get no defaults from subject {subject}: {error.message}")
        registered = self._of_id(schema_id)
        if latest and (latest.id == schema_id or latest.schema_type != registered.schema_type):
            latest = None
        return _SchemaReader(registered, declared, refuses_oneofs, latest)

    def _of_id(self, schema_id: int) -> RegisteredCodec:
        if schema_id in self._files:
            return self._files[schema_id]
        if not self._has_registry:
            raise UnusableSchema("the record does not fit the schema file, and no schema registry is known")
        return self._registry().of_id(schema_id)

    def _registry(self) -> RecordSchemas:
        with self._lock:
            if not self._schemas.has_registry:
                session = self._session.renewed()
                self._schemas.use_registry(service_of(session, REGISTRY), session.timeout_s, session.front_end.warn)
        return self._schemas

    def columns_of_id(
        self, schema_id: int, as_text: Collection[FieldPath] = (), subject: str = ""
    ) -> tuple[SqlColumn, ...]:
        """A schema that is not a record has no fields."""
        root = with_text_at(self._reader(schema_id, None, False, subject).root_type(), as_text)
        return as_columns(root, "", ADHOC_TYPES) if root.kind == "STRUCT" else ()

    def columns_of_subject(self, subject: str) -> tuple[DataFormat, tuple[SqlColumn, ...]] | None:
        if (latest := self._latest(subject)) is None:
            return None
        anonymous = ANONYMOUS_KEY if subject.endswith("-key") else ANONYMOUS_VALUE
        return _FORMATS[latest.schema_type], as_columns(_root_type(latest), anonymous, DECLARED_TYPES)

    def declared_type(self, part: RecordPart) -> tuple[DataFormat, ColumnType] | None:
        if (registered := self._of_part(part)) is None:
            return None
        root = _root_type(registered, part.options.schema_name, as_connect=True)
        return _FORMATS[registered.schema_type], with_types(root, DECLARED_TYPES)

    def latest_type(self, part: RecordPart) -> ColumnType | None:
        registered = self._of_part(part)
        return None if registered is None else _root_type(registered, part.options.schema_name, as_connect=True)

    def _of_part(self, part: RecordPart) -> RegisteredCodec | None:
        schema_id = part.options.schema_id
        return self._latest(part.subject) if schema_id is None else self._registry().of_id(schema_id)

    def other_messages(self, part: RecordPart, payloads: Iterable[bytes | None]) -> list[str]:
        from logctl.services.sql.model.row_payloads import protobuf_message

        if (registered := self._of_part(part)) is None or registered.schema_type != "PROTOBUF":
            return []
        used = Counter(self._message_name(payload) for payload in payloads if payload)
        codec: Any = registered.codec
        known = {message.full_name for message in codec.message_types()}
        try:
            selected = protobuf_message(registered, part.options.schema_name).full_name
        except ValueError:
            return []
        return [] if selected in used else [name for name, _ in used.most_common() if name in known]

    def _message_name(self, payload: bytes) -> str:
        """Return the full name of the payload's Protobuf message, or else an empty string."""
        if len(payload) < _HEADER_BYTES or payload[0]:
            return ""
        with suppress(ValueError, UnusableSchema):
            registered = self._of_id(int.from_bytes(payload[:_HEADER_BYTES]))
            if registered.schema_type == "PROTOBUF":
                codec: Any = registered.codec
                return str(codec.indexed_class(payload[_HEADER_BYTES:])[0].DESCRIPTOR.full_name)
        return ""

    def is_json_schema(self, schema_id: int) -> bool:
        return self._of_id(schema_id).schema_type == "JSON"

    def with_ids(self, chunk: RecordChunk, parts: Collection[str] = ("key", "value")) -> RecordChunk:
        if chunk.id_headers is None:
            return chunk
        sections = chunk.id_headers.to_list()
        headers = {section: read_header_section(section) if section else () for section in set(sections)}
        columns: dict[str, Any] = {"id_headers": None}
        prefix_of = cache(self._prefix)
        for part in parts:
            ids = {section: id_header(entries, part) for section, entries in headers.items()}
            rows = getattr(chunk, f"{part}s").to_list()
            for row, (payload, section) in enumerate(zip(rows, sections, strict=True)):
                if payload is None or (header := ids[section]) is None:
                    continue
                # A JSON object needs no schema, and may have inherited the header from the record that it was made of.
                if not (payload.startswith(b"{") and is_json(payload)):
                    rows[row] = prefix_of(header) + payload
            columns[f"{part}s"] = chunk.keys.from_list(rows)
        return chunk._replace(**columns)

    def _prefix(self, header: bytes) -> bytes:
        try:
            schema, indexes = HeaderId.parse(header)
            return HeaderId(self._registry().id_of(schema), indexes).to_bytes()
        except ValueError, UnusableSchema:
            return HeaderId(_UNKNOWN_ID).to_bytes()

    def to_json(
        self,
        payloads: BinaryColumn,
        declared: ColumnType | None = None,
        *,
        refuses_oneofs: bool = False,
        subject: str = "",
    ) -> DecodedColumn:
        at_once = self._at_once(payloads, declared, subject) if len(payloads.is_present) >= _ROWS_AT_ONCE_MIN else None
        if at_once is not None and (at_once.is_present == payloads.is_present).all():
            return DecodedColumn(at_once, {})
        rows, errors = payloads.to_list(), {}
        for row, document in enumerate(() if at_once is None else at_once.to_list()):
            rows[row] = document or rows[row]
        by_header: dict[bytes, Callable[[bytes], str]] = {}
        for row, payload in enumerate(rows):
            if payload is None or len(payload) < _HEADER_BYTES or payload[0]:
                continue
            if (to_json := by_header.get(header := payload[:_HEADER_BYTES])) is None:
                to_json = by_header[header] = self._converter(int.from_bytes(header), declared, refuses_oneofs, subject)
            try:
                rows[row] = to_json(payload).encode()
            except ValueError as error:
                rows[row], errors[row] = None, str(error)
            except RecursionError:
                rows[row], errors[row] = None, "the record's key or value is nested too deeply to decode"
        return DecodedColumn(payloads.from_list(rows) if by_header or at_once else payloads, errors)

    def _at_once(self, payloads: BinaryColumn, declared: ColumnType | None, subject: str) -> BinaryColumn | None:
        """The documents of the most frequent schema, if that is a flat Avro schema."""
        import numpy as np

        has_header = payloads.is_present & (np.diff(payloads.bounds) >= _HEADER_BYTES)
        headers = payloads.data[payloads.bounds[:-1][has_header, None] + np.arange(_HEADER_BYTES)]
        ids = headers.astype(np.int64) @ (256 ** np.arange(_HEADER_BYTES)[::-1])
        known, counts = np.unique(ids[headers[:, 0] == 0], return_counts=True)
        if counts.max(initial=0) < _ROWS_AT_ONCE_MIN:
            return None
        schema_id = int(known[counts.argmax()])
        try:
            reader = self._reader(schema_id, declared, False, subject)
        except UnusableSchema:
            return None
        if reader.flat_avro is None:
            return None
        from logctl.services.sql.model.avro_columns import flat_to_json

        has_header[has_header] = ids == schema_id
        documents = flat_to_json(reader.flat_avro, payloads, has_header)
        if with_defaults := reader.with_defaults:
            return documents.from_list([text and with_defaults(text.decode()).encode() for text in documents.to_list()])
        return documents

    def _converter(
        self, schema_id: int, declared: ColumnType | None, refuses_oneofs: bool, subject: str
    ) -> Callable[[bytes], str]:
        try:
            return self._reader(schema_id, declared, refuses_oneofs, subject).to_json
        except UnusableSchema as error:
            reason = error.message
            if schema_id == _UNKNOWN_ID:
                reason = "the record's schema id header names no schema of the schema registry"

        def refuse(payload: bytes) -> str:
            raise ValueError(reason)

        return refuse

    def check_schema_id(self, part: RecordPart) -> None:
        self._in_named_schema(part)

    def _in_named_schema(self, part: RecordPart) -> Callable[[str], bytes]:
        assert part.options.schema_id is not None
        registered = self._registry().of_id(part.options.schema_id)
        _refuse_rules(registered, f"the schema with the id {registered.id}")
        if isinstance(encoder := _foreign_encoder(registered, part), str):
            name = f"{part.name.upper()}_SCHEMA_ID"
            message = f"the {part.name} columns cannot be written in the schema of {name}={registered.id}: {encoder}"
            raise UsageError(
                message, f"give the columns the names and types of the schema's fields, or leave out {name}"
            )
        return encoder

    def encoder(self, part: RecordPart) -> Callable[[str], bytes]:
        """The subject's latest schema is kept if it has the columns, so that the topic's other consumers see no change.
        The function raises ValueError for a row that the schema cannot hold."""
        from logctl.schemas.registry_client import RegistryRefusal

        try:
            return self._registered_encoder(part)
        except RegistryRefusal as error:
            remedy = f"check the schema registry, the mode of subject {part.subject} and the right to write to it"
            if error.code == _INCOMPATIBLE:
                remedy = f"keep the columns compatible with the subject, or {level_remedy(part.subject)}"
            error.hint = error.hint or remedy
            raise

    def _registered_encoder(self, part: RecordPart) -> Callable[[str], bytes]:
        from logctl.services.sql.model.row_payloads import own_payloads

        latest = self._latest(part.subject)
        if latest is not None:
            _refuse_rules(latest, f"the schema of subject {part.subject}")
        if (schema_id := part.options.schema_id) is not None:
            named = self._in_named_schema(part)
            if latest is None or latest.id != schema_id:
                self._registry().register_id(part.subject, schema_id)  # Confluent's converters look for its version
            return named
        part, schema = _writing_schema(part, latest)
        return schema if callable(schema) else own_payloads(self._registry().register(part.subject, schema), part)

    def objections(self, part: RecordPart) -> list[str]:
        if (latest := self._latest(part.subject)) is None:
            return []
        _refuse_rules(latest, f"the schema of subject {part.subject}")
        schema = _writing_schema(part, latest)[1] if part.options.schema_id is None else part.options.schema_id
        return [] if callable(schema) else self._registry().objections(part.subject, schema)

    def _latest(self, subject: str) -> RegisteredCodec | None:
        try:
            return self._registry().of_subject(subject)
        except UnknownSubject:
            return None


def _writing_schema(
    part: RecordPart, latest: RegisteredCodec | None
) -> tuple[RecordPart, SchemaSource | Callable[[str], bytes]]:
    """Return the part as it is written, and either the schema to register or the encoder in the latest schema."""
    from logctl.schemas.registry_client import SchemaSource
    from logctl.services.sql.model.row_schemas import json_schema_text, schema_text

    schema_type = next(schema_type for schema_type, known in _FORMATS.items() if known == part.format)
    is_earlier = latest is not None and part.format == "JSON_SR" and _has_earlier_spelling(latest, part.name.title())
    if is_earlier or (latest is not None and part.has_connect_times and _has_finer_times(latest)):
        part = part.with_microseconds()  # the subject's consumers would misread another unit
    text = schema_text(part)
    if is_earlier:
        text = json_schema_text(part.root_type, part.options.schema_name or part.name.title(), for_java=False)
    if latest and not _has_text(latest, text) and callable(encoder := _foreign_encoder(latest, part)):
        return part, encoder
    return part, SchemaSource(schema_type, text)


def _root_type(registered: RegisteredCodec, message: str | None = None, *, as_connect: bool = False) -> ColumnType:
    """For Protobuf, that of the named message, or else of the first."""
    from logctl.services.sql.model.row_payloads import protobuf_message

    types = SchemaTypes(as_connect=as_connect)
    if registered.schema_type == "AVRO":
        return types.of_avro(registered.schema.root)
    if registered.schema_type == "JSON":
        return types.of_json_schema(registered.schema.root)
    try:
        return types.of_message(protobuf_message(registered, message))
    except ValueError as error:
        reason = "it defines no message" if message is None else error
        raise UnusableSchema(f"the Protobuf schema with the id {registered.id} cannot be used: {reason}") from None


def _refuse_rules(registered: RegisteredCodec, label: str) -> None:
    if registered.has_rules:
        raise OperationFailed(
            f"{label} has rules, such as field encryption, that logctl SQL cannot apply",
            "write the rows to a topic whose schema has no Schema Registry rules",
        )


def _foreign_encoder(registered: RegisteredCodec, part: RecordPart) -> Callable[[str], bytes] | str:
    """Return the encoder of the part in a schema that logctl has not made, or else the reason why there is none."""
    from logctl.services.sql.model.row_payloads import foreign_payloads, schema_misfit

    if misfit := _options_misfit(registered, part):
        return misfit
    row, is_current = row_type(part.columns), part.version != FIRST_VERSION
    forms = [part.is_unwrapped, *[False] * (part.is_unwrapped and part.options.is_wrapped is None)]
    misfits = []
    for as_connect in (True, False) if is_current else (False,):
        root = with_types(_root_type(registered, part.options.schema_name, as_connect=as_connect), DECLARED_TYPES)
        for is_unwrapped in forms:
            misfits.append(schema_misfit(row.members[0] if is_unwrapped else row, root, is_current=is_current))
            if not misfits[-1]:
                return foreign_payloads(registered, part, root, is_unwrapped=is_unwrapped)
    return misfits[0]


def _options_misfit(registered: RegisteredCodec, part: RecordPart) -> str:
    """Return why the schema contradicts the part's format, name or form of nulls, or an empty string."""
    from logctl.services.sql.model.row_payloads import protobuf_message

    name = part.options.schema_name
    if _FORMATS[registered.schema_type] != part.format:
        return f"it has the format {_FORMATS[registered.schema_type]}, not {part.format}"
    if part.format != "PROTOBUF":
        root = registered.schema.root
        if part.format == "AVRO":
            own_name = root.name or name
        else:
            own_name = root.source.get("title") if isinstance(root.source, dict) else None
        return "" if name in (None, own_name) else f"its name is not {name}"
    try:
        message = protobuf_message(registered, name)
    except ValueError as error:
        return str(error)
    lossy = [field.name for field in message.fields if not (field.has_presence or field.is_repeated)]
    return f"its field {lossy[0]} cannot be null" if lossy and part.options.nullable else ""


def _has_finer_times(registered: RegisteredCodec) -> bool:
    """Return whether the schema has times in microseconds, or dates or times as text."""
    if registered.schema_type == "PROTOBUF":
        return False
    is_text = registered.schema_type == "JSON"
    return any(inner.has_microseconds or (is_text and inner.kind == "DATE") for inner in _root_type(registered).walk())


def _has_earlier_spelling(registered: RegisteredCodec, name: str) -> bool:
    """Return whether this is a JSON Schema that only release 0.3 wrote. Its subject keeps that spelling, because
    Confluent's registry takes the change to `oneOf` for incompatible."""
    from logctl.services.sql.model.row_schemas import json_schema_text

    if registered.schema_type != "JSON":
        return False
    root = with_types(_root_type(registered), DECLARED_TYPES)
    earlier, current = (json_schema_text(root, name, for_java=for_java) for for_java in (False, True))
    return earlier != current and _has_text(registered, earlier)


def _has_text(registered: RegisteredCodec, text: str) -> bool:
    from logctl.schemas.formats import InvalidSchema, parse

    try:
        wanted = parse(registered.schema_type, text, existing=True).as_request(normalize=False, client_normalizes=False)
        return not set(wanted.identities).isdisjoint(registered.schema.identities(normalize=False))
    except InvalidSchema:
        return False


def _json_text(payload: bytes) -> str:
    try:
        return payload[_HEADER_BYTES:].decode()
    except UnicodeDecodeError:
        raise ValueError("the JSON text after the schema id is not UTF-8") from None
