"""The sections of state files about a schema registry and a Connect cluster.

registry: {compatibility: BACKWARD}
schemas:
  - subject: orders-value
    file: orders.avsc                   # relative to the state file; or `schema`, the text, with `format`
    references: {shop.Customer: customer}
    compatibility: FULL
connectors:
  - name: orders-sink
    state: running
    config: {connector.class: FileStreamSink, topics: orders, password: '${env:SINK_PASSWORD}'}
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.changes.documents import Value
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.services.connect.admin.definitions import ConnectorDefinition
    from logctl.services.registry.admin.client import SchemaSource

_SUBJECT_FIELDS: Final = ("subject", "file", "schema", "format", "references", "compatibility")


class DeclaredRegistry(NamedTuple):
    compatibility: str

    def __str__(self) -> str:
        return "compatibility"


class DeclaredSubject(NamedTuple):
    """`source`: the wanted latest version. None, as a `compatibility` of None: not managed."""

    name: str
    source: SchemaSource | None
    compatibility: str | None
    origin: str

    def __str__(self) -> str:
        return self.name


class DeclaredConnector(NamedTuple):
    definition: ConnectorDefinition

    def __str__(self) -> str:
        return self.definition.name


def read_registry(value: Value) -> DeclaredRegistry:
    return DeclaredRegistry(_level(value.fields(("compatibility",), required=("compatibility",))["compatibility"]))


def read_subject(value: Value) -> list[DeclaredSubject]:
    fields = value.fields(_SUBJECT_FIELDS, required=("subject",))
    level = _level(fields["compatibility"]) if "compatibility" in fields else None
    has_schema = "file" in fields or "schema" in fields
    if "file" in fields and "schema" in fields:
        raise value.wrong("a subject cannot have both the fields `file` and `schema`")
    if not has_schema and (level is None or "format" in fields or "references" in fields):
        raise value.wrong("the subject needs the field `file` or `schema`")
    origin = fields["file"].text() if "file" in fields else f"the schema of {value.where}"
    return [DeclaredSubject(fields["subject"].text(), _source(value, fields) if has_schema else None, level, origin)]


def _source(value: Value, fields: Mapping[str, Value]) -> SchemaSource:
    from logctl.services.registry.admin.client import SchemaSource
    from logctl.services.registry.admin.schema_files import EXTENSIONS, parse_references, read_schema

    schema_type = fields["format"].text().upper() if "format" in fields else None
    if schema_type not in (*EXTENSIONS, None) or (schema_type is None and "schema" in fields):
        raise fields.get("format", value).wrong("the schema's `format` must be avro, json or protobuf")
    targets = {name: target.text() for name, target in _pairs(fields.get("references")).items()}
    text = (fields.get("schema") or fields["file"]).text()
    try:
        if "schema" in fields:
            return SchemaSource(str(schema_type), text, parse_references(targets))
        path = os.path.join(os.path.dirname(value.file) or ".", os.path.expanduser(text))
        return read_schema(path, schema_type, parse_references(targets))
    except UsageError as error:
        raise value.wrong(error.message, error.hint.replace("--format ", "format: ")) from None


def _pairs(value: Value | None) -> dict[str, Value]:
    return {} if value is None else value.pairs()


def _level(value: Value) -> str:
    from logctl.schemas.compatibility import LEVELS

    if value.text().upper() not in LEVELS:
        raise value.wrong(f"the compatibility level must be one of {', '.join(LEVELS)}")
    return value.text().upper()


def read_connector(value: Value) -> list[DeclaredConnector]:
    from logctl.services.connect.admin.definitions import definition_from

    value.fields(("name", "config", "state", "initial_state"), required=("name", "config"))
    definition = definition_from(value)
    definition.check()
    return [DeclaredConnector(definition)]
