"""The options of `record produce` and `record consume` that select the schemas of keys and values."""

from __future__ import annotations

from enum import Enum
from functools import cache
from typing import TYPE_CHECKING, Annotated, Any, Final, NamedTuple

import typer

from logctl.common.errors import UsageError
from logctl.common.system.paths import split_after_path

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from logctl.admin.contexts.session import Session
    from logctl.admin.records.encoding import EncodingStyle, SchemaChoice
    from logctl.admin.records.text import Parsed

_NUMBER_MAX: Final = (1 << 31) - 1


def _option(flag: str, metavar: str, text: str) -> Any:
    return typer.Option(flag, metavar=metavar, help=text)


Encode = Annotated[
    bool, typer.Option("--encode", help="Encode values, given as JSON, with the latest schema of subject TOPIC-value.")
]
Subject = Annotated[
    str | None, _option("--subject", "SUBJECT", "Encode values with a schema of this registry subject.")
]
Version = Annotated[
    int | None,
    _option("--schema-version", "N", "Encode values with this schema version of TOPIC-value, or of --subject."),
]
SchemaId = Annotated[int | None, _option("--schema-id", "ID", "Encode values with the schema that has this id.")]
Message = Annotated[
    str | None,
    _option("--message", "NAME", "Encode values as this Protobuf message. Default: the schema's first message."),
]
EncodeKey = Annotated[
    bool, typer.Option("--encode-key", help="Encode keys, given as JSON, with the latest schema of subject TOPIC-key.")
]
KeySubject = Annotated[
    str | None, _option("--key-subject", "SUBJECT", "Encode keys with a schema of this registry subject.")
]
KeyVersion = Annotated[
    int | None,
    _option("--key-schema-version", "N", "Encode keys with this schema version of TOPIC-key, or of --key-subject."),
]
KeySchemaId = Annotated[int | None, _option("--key-schema-id", "ID", "Encode keys with the schema that has this id.")]
KeyMessage = Annotated[
    str | None,
    _option("--key-message", "NAME", "Encode keys as this Protobuf message. Default: the schema's first message."),
]


SchemaFile = Annotated[
    str | None,
    _option(
        "--schema-file",
        "FILE[:MESSAGE]",
        "The values have this local schema: .proto, a descriptor set, or Avro. Data is read with or without a schema "
        "id, and written without, unless --schema-id is given. If a registry is known, that id must name the same "
        "schema, and data is read with the schema of its id. Example: shop.proto:Order.",
    ),
]
KeySchemaFile = Annotated[
    str | None,
    _option("--key-schema-file", "FILE[:MESSAGE]", "As --schema-file, for keys. Example: shop.proto:OrderKey."),
]
ProtoPath = Annotated[
    list[str] | None,
    typer.Option(
        "-I",
        "--proto-path",
        metavar="DIR",
        help="Look for the imports of a .proto file here, then beside the file. May be repeated. Example: -I protos.",
    ),
]
AvroJson = Annotated[
    bool,
    typer.Option(
        "--avro-json",
        help="Avro data is in Avro's own JSON encoding, as in Java's tools: unions name their branch, and each "
        'character of bytes is one byte. Example: {"note": {"string": "paid"}}.',
    ),
]


class IdPlace(str, Enum):  # noqa: UP042 - Typer shows the values of a str enum as the choices
    PREFIX = "prefix"
    HEADER = "header"


SchemaIdIn = Annotated[
    IdPlace | None,
    typer.Option(
        "--schema-id-in",
        help="Where encoded keys and values name their schema; header is the form of Confluent's "
        "HeaderSchemaIdSerializer. Default: prefix, unless the input record has such a header. "
        "Example: --encode --schema-id-in header.",
    ),
]


def _proto_path(session: Session, folders: list[str] | None, files: list[str | None]) -> tuple[str, ...]:
    """Return the folders of --proto-path, then those of the context. Raises UsageError if no file needs them."""
    from logctl.admin.contexts.record_settings import record_settings

    if "" in files:
        raise UsageError("the name of a schema file must not be empty")
    if any(file and split_after_path(file)[0].endswith(".proto") for file in files):
        return (*(folders or ()), *record_settings(session.target, session.connection_settings).proto_path)
    if folders:
        raise UsageError("--proto-path needs a .proto file in --schema-file or --key-schema-file")
    return ()


class SchemaReading(NamedTuple):
    """`files`: by part, the schema file that takes the place of the registry."""

    files: dict[str, str | None]
    proto_path: tuple[str, ...]
    avro_json: bool

    @classmethod
    def of(
        cls, session: Session, key_file: str | None, file: str | None, folders: list[str] | None, avro_json: bool
    ) -> SchemaReading:
        """Raises UsageError."""
        return cls({"key": key_file, "value": file}, _proto_path(session, folders, [key_file, file]), avro_json)


class SchemaFlags(NamedTuple):
    """The flags of keys or of values; each implies `encode`."""

    part: str
    encode: bool
    subject: str | None
    version: int | None
    id: int | None
    message: str | None
    file: str | None

    @property
    def is_given(self) -> bool:
        return self.encode or any(value is not None for value in self[2:])

    def choice(self, topic: str) -> SchemaChoice | None:
        """Raises UsageError."""
        from logctl.admin.records.encoding import SchemaChoice

        prefix = "--key-" if self.part == "key" else "--"
        if self.id is not None and (self.subject is not None or self.version is not None):
            raise UsageError(f"{prefix}schema-id cannot be combined with {prefix}subject or {prefix}schema-version")
        if self.file is not None and (self.subject is not None or self.version is not None):
            raise UsageError(f"{prefix}schema-file cannot be combined with {prefix}subject or {prefix}schema-version")
        if self.message is not None and split_after_path(self.file or "")[1]:
            raise UsageError(f"{prefix}message cannot be combined with a message name in {prefix}schema-file")
        for name, number, least in (("schema-version", self.version, 1), ("schema-id", self.id, 0)):
            if number is not None and not least <= number <= _NUMBER_MAX:
                raise UsageError(f"{prefix}{name} {number}: expected a number from {least} to {_NUMBER_MAX}")
        if "" in (self.subject, self.message):
            raise UsageError(f"the value of {prefix}{'subject' if self.subject == '' else 'message'} must not be empty")
        subject = self.subject or f"{topic}-{self.part}"
        choice = SchemaChoice(subject, self.version, self.id, self.message or "", self.file or "")
        return choice if self.is_given else None


class StyleFlags(NamedTuple):
    """The flags that apply to both keys and values."""

    avro_json: bool
    id_place: IdPlace | None
    proto_path: list[str] | None

    def style(self, session: Session, parts: Sequence[SchemaFlags], is_json: bool) -> EncodingStyle:
        """Raises UsageError for a flag that nothing would apply to."""
        from logctl.admin.records.encoding import EncodingStyle

        if self.avro_json and not is_json and not any(part.is_given for part in parts):
            raise UsageError("--avro-json needs a schema", "add --encode or --schema-file")
        with_id = [part.file is None or part.id is not None for part in parts if part.is_given]
        if self.id_place is not None and not (any(with_id) if with_id else is_json):
            raise UsageError("--schema-id-in needs a schema id", "add --encode or --schema-id")
        folders = _proto_path(session, self.proto_path, [part.file for part in parts])
        in_header = None if self.id_place is None else self.id_place is IdPlace.HEADER
        return EncodingStyle(self.avro_json, in_header, folders)


def record_encoder(
    session: Session, topic: str, parts: Sequence[SchemaFlags], style: EncodingStyle
) -> Callable[[Parsed, int], Parsed]:
    """A function that encodes the record of a line. The chosen schemas are fetched now, before any record is sent."""
    from logctl.admin.records.encoding import PartEncoder
    from logctl.admin.records.schemas import RecordSchemas, unchecked_id

    @cache
    def schemas() -> RecordSchemas:
        from logctl.admin.contexts.services import service_of
        from logctl.services.registry.plugin import REGISTRY

        found = RecordSchemas()
        found.use_registry(service_of(session.renewed(), REGISTRY), session.timeout_s, session.front_end.warn)
        return found

    choices = {flags.part: flags.choice(topic) for flags in parts}
    with_id = dict.fromkeys(flags.file for flags in parts if flags.file and flags.id is not None)
    known = RecordSchemas()
    if with_id:
        from logctl.admin.records.record_view import record_view

        known = record_view().connect(session.renewed()).schemas
    note = session.front_end.note
    keys, values = (PartEncoder(part, choice, schemas, style, known, note) for part, choice in choices.items())
    for file in () if known.has_registry else with_id:
        session.front_end.warn(unchecked_id(file, "no schema registry is known"))
    types = {encoder.chosen.schema.schema_type for encoder in (keys, values) if encoder.chosen}
    if style.avro_json and types and "AVRO" not in types:
        raise UsageError(f"--avro-json applies only to Avro schemas, but the schema has the type {min(types)}")

    def encoded(parsed: Parsed, number: int) -> Parsed:
        record = values.encoded(keys.encoded(parsed.record, number), number)
        return parsed if record is parsed.record else parsed._replace(record=record)

    return encoded
