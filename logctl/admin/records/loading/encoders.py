"""Chooses how the keys and values of a load are encoded: by schemas, by formats, or not at all.

The codecs are imported only when a schema or a format applies.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.records.configured import proto_folders, topic_forms
from logctl.admin.records.text import DecodedJson, ExactBytes, Parsed
from logctl.common.errors import UsageError
from logctl.common.system.paths import split_after_path
from logctl.wire.records import NewRecord

if TYPE_CHECKING:
    from logctl.admin.records.encoding import EncodingStyle, SchemaChoice

_NUMBER_MAX: Final = (1 << 31) - 1

type Encoder = Callable[[Parsed, int], Parsed]
"""Encodes the record of the line with this number. Raises UsageError, and the errors of the registry."""


class SchemaFlags(NamedTuple):
    """The flags of keys or of values; each implies `encode`."""

    part: str
    encode: bool = False
    subject: str | None = None
    version: int | None = None
    id: int | None = None
    message: str | None = None
    file: str | None = None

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
    """The flags that apply to both keys and values. `id_place`: 'prefix' or 'header'."""

    avro_json: bool = False
    id_place: str | None = None
    proto_path: tuple[str, ...] = ()

    def style(self, session: Session, parts: Sequence[SchemaFlags], is_json: bool) -> EncodingStyle:
        """Raises UsageError for a flag that nothing would apply to."""
        from logctl.admin.records.encoding import EncodingStyle

        if self.avro_json and not is_json and not any(part.is_given for part in parts):
            raise UsageError("--avro-json needs a schema", "add --encode or --schema-file")
        with_id = [part.file is None or part.id is not None for part in parts if part.is_given]
        if self.id_place is not None and not (any(with_id) if with_id else is_json):
            raise UsageError("--schema-id-in needs a schema id", "add --encode or --schema-id")
        folders = proto_folders(session, self.proto_path, [part.file for part in parts])
        in_header = None if self.id_place is None else self.id_place == "header"
        return EncodingStyle(self.avro_json, in_header, folders)


def _schema_encoder(
    session: Session, topic: str, parts: Sequence[SchemaFlags], style: EncodingStyle
) -> Callable[[Parsed, int], Parsed]:
    """A function that encodes the record of a line. The chosen schemas are fetched now, before any record is sent."""
    from logctl.admin.records.encoding import PartEncoder
    from logctl.admin.records.schemas import RecordSchemas, unchecked_id

    @cache
    def schemas() -> RecordSchemas:
        from logctl.admin.contexts.services import service_of
        from logctl.admin.records.record_view import REGISTRY_KIND

        found = RecordSchemas()
        found.use_registry(service_of(session.renewed(), REGISTRY_KIND), session.timeout_s, session.front_end.warn)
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
        return parsed if record is parsed.record else parsed.with_record(record)

    return encoded


class Encoding(NamedTuple):
    """`schemas` and `formats`: the options for keys and for values. `is_json`: the input has whole records, which may
    name their own schemas. `is_raw`: each value is a whole file, to which logctl.format does not apply."""

    schemas: tuple[SchemaFlags, SchemaFlags]
    style: StyleFlags = StyleFlags()
    formats: tuple[str | None, str | None] = (None, None)
    is_json: bool = False
    is_raw: bool = False

    def with_usual_schemas(self, session: Session, topic: str, *, has_keys: bool) -> Encoding:
        """Add the schemas that logctl.format names to the parts that have no option."""

        def with_usual(flags: SchemaFlags, given: str | None, usual: str) -> SchemaFlags:
            if flags.is_given or given or not usual.startswith("schema") or not (has_keys or flags.part == "value"):
                return flags
            from logctl.admin.records.topic_formats import schema_file_of

            return flags._replace(encode=True, file=schema_file_of(usual))

        if self.is_raw:
            return self
        keys, values = map(with_usual, self.schemas, self.formats, topic_forms(session)(topic), strict=True)
        return self._replace(schemas=(keys, values))

    def encoder(self, session: Session, topic: str) -> tuple[Encoder | None, str]:
        """Return the encoder, or None if the input is written as it is, and the keys' format. Raises UsageError."""
        schemas, forms = self.schemas, {}
        for part, given, usual in zip(schemas, self.formats, topic_forms(session)(topic), strict=True):
            form = given or ("string" if part.is_given or self.is_raw else usual)
            if form != "string" and not form.startswith("schema"):
                if part.is_given:
                    raise UsageError(f"--{part.part}-format {form} cannot be combined with a schema for {part.part}s")
                forms[part.part] = form
        by_schema = None
        if self.is_json or any(part.is_given for part in schemas) or any(self.style):
            by_schema = _schema_encoder(session, topic, schemas, self.style.style(session, schemas, self.is_json))

        def encode(parsed: Parsed, line: int) -> Parsed:
            parsed = parsed.with_record(_with_formats(parsed.record, forms, line))
            return parsed if by_schema is None else by_schema(parsed, line)

        return encode if forms else by_schema, forms.get("key", "string")


def _with_formats(record: NewRecord, forms: dict[str, str], line: int) -> NewRecord:
    """Raises UsageError that names the line."""
    from logctl.admin.records.document_formats import DOCUMENT_FORMATS, document_bytes
    from logctl.admin.records.numbers import number_bytes

    parts: dict[str, Any] = {}
    for part, form in forms.items():
        data = getattr(record, part)
        if data is not None and not isinstance(data, ExactBytes | DecodedJson):
            if form.startswith("python:"):
                hint = f"give --{part}-format string to write the input unchanged, or name another format"
                raise UsageError(f"logctl.format gives the {part}s a function, which can only decode", hint)
            is_document = form in DOCUMENT_FORMATS
            try:
                text = data.decode(errors="replace")
                parts[part] = document_bytes(data, form) if is_document else number_bytes(text, form)
            except ValueError as error:
                fault = f"cannot be written as {form}" if is_document else f"is not a valid {form}"
                raise UsageError(f"the {part} {fault}: {error}", where=f"line {line}") from None
    return record._replace(**parts)
