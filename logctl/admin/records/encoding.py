"""Keys and values that are given as JSON, encoded with a schema of the registry or of a file."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import cached_property
from typing import Any, Final, NamedTuple

from logctl.admin.listings.wording import join_names
from logctl.admin.records.placement_rule import ChangedKey
from logctl.admin.records.schemas import RecordSchemas, UnusableSchema, in_avro_json
from logctl.admin.records.text import SchemaMisfit
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files import exact_json
from logctl.common.files.json_text import has_too_many_values
from logctl.common.files.sizes import ENCODED_VALUES_MAX
from logctl.schemas.codecs.codec import RegisteredCodec
from logctl.schemas.codecs.id_headers import HeaderId, id_header, split_indexes, with_id_header
from logctl.wire.records import NewRecord, Record

_PREFIX_BYTES: Final = 5
_UNDECODED_START: Final = b'"\\u0000'
"""How a JSON string begins that holds a schema id."""
_MASKED_HINT: Final = 'a mask is a string; in the file, replace "***" with a harmless value of the field\'s type'


class SchemaChoice(NamedTuple):
    """A schema by its id, by its subject, or from a file. `version` None: the latest. `message`: of a Protobuf schema.
    Beside a `file`, the `id` must be of that schema; without an id, data has no prefix."""

    subject: str = ""
    version: int | None = None
    id: int | None = None
    message: str = ""
    file: str = ""


class EncodingStyle(NamedTuple):
    """`avro_json`: Avro data is given in Avro's own JSON encoding. `id_in_header` None: if the record has an id header
    already. `proto_path`: the folders of imports."""

    avro_json: bool = False
    id_in_header: bool | None = None
    proto_path: tuple[str, ...] = ()


_USUAL_STYLE: Final = EncodingStyle()


class PayloadEncoder:
    """Encodes with one schema, which is fetched here. Raises UsageError for a message that the schema lacks,
    OperationFailed, and the errors of the registry's client."""

    def __init__(self, schemas: RecordSchemas, choice: SchemaChoice, style: EncodingStyle = _USUAL_STYLE) -> None:
        self._schemas, self._choice, self._style = schemas, choice, style
        if choice.file:
            self.schema, self.message = _of_file(schemas, choice, style), ""
            return
        found = _registered(schemas, choice)
        self.schema = found
        self.message = _message_named(found, choice.message)

    def encode(self, text: bytes, message: str = "") -> bytes:
        """Return the data with its prefix. `message` counts unless the choice named one. Raises ValueError that names
        the field."""
        if len(text) > ENCODED_VALUES_MAX and has_too_many_values(text.decode("latin-1"), ENCODED_VALUES_MAX):
            raise ValueError(f"the JSON has more than {ENCODED_VALUES_MAX:,} values, which is logctl's limit")
        try:
            document = exact_json.loads(text.decode())
        except UnicodeDecodeError as error:
            raise ValueError(f"the text is not UTF-8: byte {error.start + 1} is invalid") from None
        except RecursionError:
            raise ValueError("the JSON is nested too deeply") from None
        except ValueError as error:
            raise ValueError(f"the text is not JSON: {error}") from None
        is_avro_json = self._style.avro_json or getattr(text, "is_avro_json", False)
        avro_codec = in_avro_json(self.schema.codec) if is_avro_json else None
        if avro_codec is None and getattr(text, "is_avro_json", False):
            raise ValueError(
                f"the data is in Avro's JSON encoding, but the schema has the type {self.schema.schema_type}"
            )
        schema = self.schema if avro_codec is None else self.schema._replace(codec=avro_codec)
        return schema.encode(document, self.message or message)

    def encoded[Sent: (Record, NewRecord)](self, record: Sent, part: str, message: str = "") -> Sent:
        """Return the record with its 'key' or 'value' encoded. The schema id stands either in the prefix or in a
        header, never in both. Raises as `encode`."""
        data, header = self.encode(getattr(record, part), message), None
        earlier, in_header = id_header(record.headers, part), self._style.id_in_header
        if self._choice.file and self._choice.id is None:
            data = data[_PREFIX_BYTES:]
        elif in_header or (in_header is None and earlier is not None):
            indexes, data = b"", data[_PREFIX_BYTES:]
            if self.schema.schema_type == "PROTOBUF":
                indexes, data = split_indexes(data)
            keeps_id = self._choice.file or (earlier or b"").startswith(b"\0")
            guid = None if keeps_id else self._schemas.guid_of(self.schema.id)
            header = HeaderId(guid or self.schema.id, indexes).to_bytes()
        fields: dict[str, Any] = {part: data, "headers": with_id_header(record.headers, part, header)}
        return record._replace(**fields)

    def message_hint(self, part: str, data: bytes) -> str:
        """Return the advice to name a Protobuf message, if the first of several was taken for the data; else ''."""
        message_types: list[Any] = getattr(self.schema.codec, "message_types", list)()
        if self.message or self._choice.file or getattr(data, "message", "") or len(message_types) < 2:
            return ""
        first, *others = (message.full_name for message in message_types)
        option = "--key-message" if part == "key" else "--message"
        return f"the schema's first message, {first}, was tried; {option} chooses another: {join_names(others, 5)}"

    def misfit(self, part: str, error: ValueError) -> str:
        """The message for an error of `encode`. `part`: 'key' or 'value'."""
        return f"the {part} does not fit the schema {self._choice.file or f'with the id {self.schema.id}'}: {error}"


def _registered(schemas: RecordSchemas, choice: SchemaChoice) -> RegisteredCodec:
    found = schemas.of_subject(choice.subject, choice.version) if choice.id is None else schemas.of_id(choice.id)
    if found.has_rules:
        raise OperationFailed(
            f"the schema with the id {found.id} has data rules, such as field encryption, that logctl cannot run",
            "produce the records with a client whose serializer runs the schema's data rules",
        )
    return found


def _of_file(schemas: RecordSchemas, choice: SchemaChoice, style: EncodingStyle) -> RegisteredCodec:
    from logctl.schemas.codecs.schema_files import codecs_of_file

    file = codecs_of_file(f"{choice.file}:{choice.message}" if choice.message else choice.file, style.proto_path)
    if choice.id is not None and schemas.has_registry and not file.is_schema_of(_registered(schemas, choice)):
        raise UsageError(
            f"{choice.file} differs from the schema with the id {choice.id}, with which consumers would read the data",
            "give the id of the file's schema, or leave out the file to encode with the registry's schema",
        )
    return RegisteredCodec(choice.id or 0, file.schema_type, file.plain if choice.id is None else file.after_id)


def _message_named(schema: RegisteredCodec, name: str) -> str:
    if not name:
        return ""
    resolve: Callable[[str], str] | None = getattr(schema.codec, "message_named", None)
    if resolve is None:
        raise UsageError(
            "a message name applies only to Protobuf schemas, "
            f"but the schema with the id {schema.id} has the type {schema.schema_type}"
        )
    try:
        return resolve(name)
    except ValueError as error:
        raise UsageError(str(error)) from None


class PartEncoder:
    """Encodes the keys or the values of input lines: all with the chosen schema, or without a choice those that name a
    schema id. `schemas` is called when the registry is first needed; a choice of a file with an id uses `known`, which
    may lack a registry.

    An exported line that does not fit the latest version of the chosen subject gets the newest version that it fits,
    because an export holds the records of several versions. `note` is called once for each such version."""

    def __init__(
        self,
        part: str,
        choice: SchemaChoice | None,
        schemas: Callable[[], RecordSchemas],
        style: EncodingStyle,
        known: RecordSchemas,
        note: Callable[[str], None],
    ) -> None:
        self._part = part
        self._schemas = schemas
        self._style = style
        self._choice, self._note = choice, note
        self._noted: set[int] = set()
        self.chosen = choice and PayloadEncoder(known if choice.file else schemas(), choice, style)

    def encoded(self, record: NewRecord, number: int) -> NewRecord:
        """Null stays null. Raises UsageError that names the line and the field."""
        data = getattr(record, self._part)
        schema_id = getattr(data, "schema_id", None)
        if data is None or (self.chosen is None and schema_id is None):
            return record
        try:
            encoder = self.chosen or PayloadEncoder(self._schemas(), SchemaChoice(id=schema_id), self._style)
        except UnusableSchema as error:
            hint = "if the schema id comes from another registry, choose a schema with --encode or --encode-key"
            raise UsageError(error.message, hint, where=f"line {number}") from None
        if not data:
            hint = f"to write an empty record {self._part} as null, give --null-value ''"
            reason = f"the {self._part} is empty, but encoding with a schema needs JSON"
            raise UsageError(reason, hint, where=f"line {number}")
        try:
            return self._marked(encoder.encoded(record, self._part, getattr(data, "message", "")), schema_id)
        except ValueError as error:
            if schema_id is not None and (earlier := self._in_earlier_version(record, number)) is not None:
                return self._marked(earlier, schema_id)
            flag = "--encode" if self._part == "value" else "--encode-key"
            hint = f"if the line's schema id comes from another registry, give {flag} to use the topic's schema"
            if self.chosen:
                hint = _MASKED_HINT if b'"***"' in data else encoder.message_hint(self._part, data)
            if data.startswith(_UNDECODED_START):
                hint = f"the {self._part} was not decoded: export it with {flag.replace('encode', 'decode')}"
            raise SchemaMisfit(encoder.misfit(self._part, error), hint, where=f"line {number}") from None

    def _marked(self, record: NewRecord, exported_id: int | None) -> NewRecord:
        """Return the record with a `ChangedKey` if its key begins with another schema id than in the export, and so has
        another hash."""
        if self._part != "key" or exported_id is None or not record.key or id_header(record.headers, "key"):
            return record
        former_prefix = b"\0" + (exported_id % (1 << 32)).to_bytes(4)
        if record.key[0] or record.key.startswith(former_prefix):
            return record
        key = ChangedKey(record.key)
        key.former = former_prefix + record.key[_PREFIX_BYTES:]
        return record._replace(key=key)

    def _in_earlier_version(self, record: NewRecord, number: int) -> NewRecord | None:
        """Return the record in the newest earlier version of the subject that it fits; None if it fits none."""
        for version, encoder in self._earlier_versions:
            try:
                encoded = encoder.encoded(record, self._part, getattr(getattr(record, self._part), "message", ""))
            except ValueError:
                continue
            if version not in self._noted:
                self._noted.add(version)
                self._note(f"line {number}: the {self._part} fits no later schema, so such lines get version {version}")
            return encoded
        return None

    @cached_property
    def _earlier_versions(self) -> list[tuple[int, PayloadEncoder]]:
        """The usable earlier versions of the subject, the newest first; none if the operator has named one schema."""
        choice, encoders = self._choice, []
        if choice is None or choice.file or choice.id is not None or choice.version is not None:
            return []
        for version in reversed(self._schemas().versions_of(choice.subject)[:-1]):
            with suppress(OperationFailed, UsageError):
                encoder = PayloadEncoder(self._schemas(), choice._replace(version=version), self._style)
                encoders.append((version, encoder))
        return encoders
