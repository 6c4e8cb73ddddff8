"""A user's schema files, and the references that are given with them."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.files.text import read_document_text, read_text, source_name
from logctl.schemas.registry_client import LATEST, SchemaReference, SchemaSource, check_subject
from logctl.schemas.schema import MAX_TEXT_BYTES

EXTENSIONS: Final = {"AVRO": ".avsc", "JSON": ".json", "PROTOBUF": ".proto"}
_FORMATS: Final = {
    ".avsc": "AVRO", ".avro": "AVRO", ".avsc.json": "AVRO", ".avro.json": "AVRO", ".json": "JSON", ".proto": "PROTOBUF",
}  # fmt: skip
_AVRO_TYPES: Final = ("record", "error", "enum", "fixed", "map", "int", "long", "float", "double", "bytes")
_VERSION_MAX: Final = 2**31 - 1


def read_schema(path: str, format_name: str | None = None, references: Sequence[SchemaReference] = ()) -> SchemaSource:
    """The format is `format_name`, or that of the extension; '-' reads stdin. Raises UsageError."""
    schema_type = format_name.upper() if format_name else format_of(path)
    read = read_text if schema_type == "PROTOBUF" else read_document_text
    text, name = read(os.path.expanduser(path), max_bytes=MAX_TEXT_BYTES), source_name(path)
    if schema_type is None:
        hint = "give --format avro, json or protobuf, or name the file *.avsc, *.json or *.proto"
        raise UsageError(f"the schema format of {name} is not known", hint)
    if not text.strip():
        raise UsageError(f"{name}: the file is empty")
    if schema_type == "JSON" and not format_name:
        _refuse_other_json(text, name)
    return SchemaSource(schema_type, text, tuple(references))


def format_of(path: str) -> str | None:
    return next((name for extension, name in _FORMATS.items() if path.lower().endswith(extension)), None)


def _refuse_other_json(text: str, name: str) -> None:
    """JSON Schema accepts unknown keywords, so other documents would be registered as a schema that allows anything."""
    try:
        document = json.loads(text)
    except ValueError, RecursionError:
        return  # the parser reports the line
    if isinstance(document, list) or (isinstance(document, dict) and document.get("type") in _AVRO_TYPES):
        message = f"{name} looks like an Avro schema, but a .json file is read as JSON Schema"
        raise UsageError(message, "add --format avro")
    if isinstance(document, dict) and isinstance(document.get("schema"), str):
        hint = f"save the text of the JSON field `schema` as a schema file: jq -r .schema {name}"
        raise UsageError(f"{name} looks like a schema registry request or response, not like a schema", hint)


def parse_references(given: Mapping[str, str]) -> tuple[SchemaReference, ...]:
    """Name -> 'SUBJECT' or 'SUBJECT:VERSION'. Raises UsageError."""
    return tuple(_reference(name, target) for name, target in given.items())


def _reference(name: str, target: str) -> SchemaReference:
    subject, colon, version = target.rpartition(":")
    if not colon or not (version == LATEST or (version.isascii() and version.isdigit())):
        subject, version = target, LATEST
    check_subject(subject)
    return SchemaReference(name, subject, parse_version(version))


def parse_version(text: str) -> int:
    """-1 for 'latest'. Raises UsageError."""
    if text == LATEST:
        return -1
    if not (text.isascii() and text.isdigit() and len(text) <= 10 and 1 <= int(text) <= _VERSION_MAX):
        raise UsageError(f"{text!r} is not a valid schema version", "give a version number of 1 or more, or `latest`")
    return int(text)
