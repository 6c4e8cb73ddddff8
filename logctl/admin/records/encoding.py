"""Keys and values that are given as JSON, encoded with a schema of the registry."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from logctl.admin.records.schemas import RecordSchemas, UnusableSchema
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files import exact_json
from logctl.common.files.json_text import has_too_many_values
from logctl.common.files.sizes import ENCODED_VALUES_MAX
from logctl.schemas.codecs.codec import RegisteredCodec


class SchemaChoice(NamedTuple):
    """A schema by its id, or by its subject. `version` None: the latest. `message`: of a Protobuf schema."""

    subject: str = ""
    version: int | None = None
    id: int | None = None
    message: str = ""


class PayloadEncoder:
    """Encodes with one schema, which is fetched here. Raises UsageError for a message that the schema lacks,
    OperationFailed, and the errors of the registry's client."""

    def __init__(self, schemas: RecordSchemas, choice: SchemaChoice) -> None:
        found = schemas.of_subject(choice.subject, choice.version) if choice.id is None else schemas.of_id(choice.id)
        if found.has_rules:
            raise OperationFailed(
                f"the schema with the id {found.id} has data rules, such as field encryption, that logctl cannot run",
                "produce the records with a client whose serializer runs the schema's data rules",
            )
        self.schema = found
        self.message = _message_named(found, choice.message)

    def encode(self, text: bytes, message: str = "") -> bytes:
        """`message` counts unless the choice named one. Raises ValueError that names the field."""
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
        return self.schema.encode(document, self.message or message)

    def misfit(self, part: str, error: ValueError) -> str:
        """The message for an error of `encode`. `part`: 'key' or 'value'."""
        return f"the {part} does not fit the schema with the id {self.schema.id}: {error}"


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
    schema id. `schemas` is called when the registry is first needed."""

    def __init__(self, part: str, choice: SchemaChoice | None, schemas: Callable[[], RecordSchemas]) -> None:
        self._part = part
        self._schemas = schemas
        self._chosen = None if choice is None else PayloadEncoder(schemas(), choice)

    def encoded(self, data: bytes | None, number: int) -> bytes | None:
        """Null stays null. Raises UsageError that names the line and the field."""
        schema_id = getattr(data, "schema_id", None)
        if data is None or (self._chosen is None and schema_id is None):
            return data
        try:
            encoder = self._chosen or PayloadEncoder(self._schemas(), SchemaChoice(id=schema_id))
        except UnusableSchema as error:
            hint = "if the schema id comes from another registry, choose a schema with --encode or --encode-key"
            raise UsageError(error.message, hint, where=f"line {number}") from None
        if not data:
            hint = f"to write an empty record {self._part} as null, give --null-value ''"
            reason = f"the {self._part} is empty, but encoding with a schema needs JSON"
            raise UsageError(reason, hint, where=f"line {number}")
        try:
            return encoder.encode(data, getattr(data, "message", ""))
        except ValueError as error:
            raise UsageError(encoder.misfit(self._part, error), where=f"line {number}") from None
