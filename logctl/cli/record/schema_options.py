"""The options of `record produce` that select the schemas of keys and values."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Annotated, Any, Final, NamedTuple

import typer

from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

    from logctl.admin.contexts.session import Session
    from logctl.admin.records.encoding import SchemaChoice
    from logctl.admin.records.schemas import RecordSchemas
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


class SchemaFlags(NamedTuple):
    """The flags of keys or of values; each implies `encode`."""

    part: str
    encode: bool
    subject: str | None
    version: int | None
    id: int | None
    message: str | None

    @property
    def is_given(self) -> bool:
        return self.encode or any(value is not None for value in self[2:])

    def choice(self, topic: str) -> SchemaChoice | None:
        """Raises UsageError."""
        from logctl.admin.records.encoding import SchemaChoice

        prefix = "--key-" if self.part == "key" else "--"
        if self.id is not None and (self.subject is not None or self.version is not None):
            raise UsageError(f"{prefix}schema-id cannot be combined with {prefix}subject or {prefix}schema-version")
        for name, number, least in (("schema-version", self.version, 1), ("schema-id", self.id, 0)):
            if number is not None and not least <= number <= _NUMBER_MAX:
                raise UsageError(f"{prefix}{name} {number}: expected a number from {least} to {_NUMBER_MAX}")
        if "" in (self.subject, self.message):
            raise UsageError(f"the value of {prefix}{'subject' if self.subject == '' else 'message'} must not be empty")
        subject = self.subject or f"{topic}-{self.part}"
        return SchemaChoice(subject, self.version, self.id, self.message or "") if self.is_given else None


def record_encoder(
    session: Session, topic: str, keys: SchemaFlags, values: SchemaFlags
) -> Callable[[Parsed, int], Parsed]:
    """A function that encodes the record of a line. The chosen schemas are fetched now, before any record is sent."""
    from logctl.admin.records.encoding import PartEncoder

    @cache
    def schemas() -> RecordSchemas:
        from logctl.admin.contexts.services import service_of
        from logctl.admin.records.schemas import RecordSchemas
        from logctl.services.registry.plugin import REGISTRY

        found = RecordSchemas()
        found.use_registry(service_of(session.renewed(), REGISTRY), session.timeout_s)
        return found

    choices = {flags.part: flags.choice(topic) for flags in (keys, values)}
    key_encoder, value_encoder = (PartEncoder(part, choice, schemas) for part, choice in choices.items())

    def encoded(parsed: Parsed, number: int) -> Parsed:
        record = parsed.record
        key, value = key_encoder.encoded(record.key, number), value_encoder.encoded(record.value, number)
        is_same = key is record.key and value is record.value
        return parsed if is_same else parsed._replace(record=record._replace(key=key, value=value))

    return encoded
