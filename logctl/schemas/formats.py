"""Parsing a schema of any format. A format's module and libraries are imported with its first schema."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from logctl.schemas.schema import (
    MAX_REFERENCED_BYTES,
    MAX_REFERENCES,
    InvalidSchema,
    MissingLibrary,
    Schema,
    all_references,
    check_size,
    require_library,
    shortened,
)

__all__ = ["AVRO", "JSON", "PROTOBUF", "SCHEMA_TYPES", "InvalidSchema", "MissingLibrary", "Schema", "parse"]

AVRO = "AVRO"
JSON = "JSON"
PROTOBUF = "PROTOBUF"
SCHEMA_TYPES = (AVRO, JSON, PROTOBUF)


def parse(
    schema_type: str, text: str, references: Sequence[tuple[str, Schema]] = (), *, existing: bool = False
) -> Schema:
    """Returns the parsed schema. `references` are the direct references by name, each parsed with its own references.
    `existing`: a registry has stored the schema or records were written with it, so its `faults` are tolerated.

    Raises InvalidSchema or MissingLibrary.
    """
    if schema_type not in SCHEMA_TYPES:
        raise InvalidSchema(f"the schema type {shortened(schema_type)} is not one of {', '.join(SCHEMA_TYPES)}")
    _check_text(text)
    _check_references(schema_type, references)
    schema: Schema = _schema_class(schema_type)(text.removeprefix("\ufeff"), tuple(references))
    check_size(schema.text, "the schema, formatted as a registry stores it,")
    if not existing:
        schema.require_valid()
    return schema


def _schema_class(schema_type: str) -> Any:
    if schema_type == AVRO:
        from logctl.schemas.avro.parser import AvroSchema

        return AvroSchema
    if schema_type == JSON:
        require_library("jsonschema", "jsonschema")
        from logctl.schemas.json_schema.parser import JsonSchema

        return JsonSchema
    require_library("google.protobuf", "protobuf")
    from logctl.schemas.protobuf.parser import ProtobufSchema

    return ProtobufSchema


def _check_text(text: str) -> None:
    try:
        check_size(text)
    except UnicodeEncodeError as error:
        line = text.count("\n", 0, error.start) + 1
        raise InvalidSchema(f"line {line}: the schema is not valid Unicode") from None
    if not text.strip():
        raise InvalidSchema("the schema is empty")


def _check_references(schema_type: str, references: Sequence[tuple[str, Schema]]) -> None:
    texts: dict[str, str] = {}
    for name, schema in references:
        if schema.schema_type != schema_type:
            raise InvalidSchema(
                f"the schema reference {shortened(name)} has the type {schema.schema_type}, but the referring schema "
                f"has the type {schema_type}"
            )
        if texts.setdefault(name, schema.text) != schema.text:
            raise InvalidSchema(f"two references to different schemas have the name {shortened(name)}")
    size = 0
    for count, (_, schema) in enumerate(all_references(references), 1):
        size += len(schema.text.encode())
        if count > MAX_REFERENCES:
            raise InvalidSchema(f"the schema has more than {MAX_REFERENCES} direct and indirect references")
        if size > MAX_REFERENCED_BYTES:
            raise InvalidSchema(f"the referenced schemas have more than {MAX_REFERENCED_BYTES} bytes in all")
