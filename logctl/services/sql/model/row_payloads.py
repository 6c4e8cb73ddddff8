"""From the JSON text of a row to a payload with a schema id: in the schema that `row_schemas` gives its columns, or in
the schema that other producers of the topic have registered. Pure. The functions raise ValueError."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from typing import Any, Final

from logctl.common.files import exact_json
from logctl.schemas.codecs.codec import DataMisfit, RegisteredCodec, shortened
from logctl.services.sql.model.formats.column_types import ColumnType
from logctl.services.sql.model.row_schemas import avro_writer

_MAY_BE_SLOW_OR_INEXACT: Final = re.compile(r"pattern|multipleOf|[rR]ef\"")
_loads_keeping_digits: Final = json.JSONDecoder(parse_float=str).decode


def own_payloads(registered: RegisteredCodec, row: ColumnType, *, is_unwrapped: bool) -> Callable[[str], bytes]:
    """`registered` has the `schema_text` of the row, or of its only field if that is unwrapped."""
    header = b"\0" + registered.id.to_bytes(4)
    if registered.schema_type == "PROTOBUF" or (is_unwrapped and row.members[0].kind == "BLOB"):
        return foreign_payloads(registered, row, row.members[0] if is_unwrapped else row, is_unwrapped=is_unwrapped)
    if registered.schema_type == "AVRO" and is_unwrapped:
        write_field = avro_writer(row.members[0])
        return lambda text: header + write_field(_not_null(_loads_keeping_digits(text)[row.names[0]]))
    if registered.schema_type == "AVRO":
        write_row = avro_writer(row)
        return lambda text: header + write_row(_loads_keeping_digits(text))

    def json_payload(text: str) -> bytes:
        if '"NaN"' in text or 'Infinity"' in text:
            _refuse_not_finite(json.loads(text), row)
        if is_unwrapped:
            text = exact_json.compact(_not_null(exact_json.loads(text)[row.names[0]]))
        return header + text.encode()

    return json_payload


def foreign_payloads(
    registered: RegisteredCodec, row: ColumnType, root: ColumnType, *, is_unwrapped: bool
) -> Callable[[str], bytes]:
    """`root`: the type of the schema, for which `is_writable_as` holds."""
    encode = registered.encode
    if registered.schema_type == "PROTOBUF":
        encode = _protobuf_encoder(registered)
    elif registered.schema_type == "JSON" and not _MAY_BE_SLOW_OR_INEXACT.search(registered.schema.text):
        encode = _json_encoder(registered)

    def payload(text: str) -> bytes:
        document, ours = exact_json.loads(text), row
        if is_unwrapped:
            document, ours = document[row.names[0]], row.members[0]
        return encode(_respelled(document, ours, root, omit_nulls=registered.schema_type == "JSON"))

    return payload


def is_writable_as(ours: ColumnType, theirs: ColumnType) -> bool:
    """Whether each field has a field of the same type in the schema, whose name may differ by case."""
    if ours.kind == theirs.kind == "STRUCT":
        fields = {name.lower(): member for name, member in theirs.fields()}
        pairs = ((member, fields.get(name.lower())) for name, member in ours.fields())
        return all(other is not None and is_writable_as(member, other) for member, other in pairs)
    if ours.kind == theirs.kind and ours.is_nested:
        return is_writable_as(ours.members[0], theirs.members[0])
    return ours == theirs or (ours.kind, theirs.kind) == ("INTEGER", "BIGINT")


def _respelled(value: Any, ours: ColumnType, theirs: ColumnType, *, omit_nulls: bool) -> Any:
    if value is None or not ours.is_nested:
        return value
    if ours.kind == "STRUCT":
        fields = {name.lower(): (name, member) for name, member in theirs.fields()}
        pairs = ((value[name], member, *fields[name.lower()]) for name, member in ours.fields())
        found = {name: _respelled(item, member, other, omit_nulls=omit_nulls) for item, member, name, other in pairs}
        return {name: item for name, item in found.items() if item is not None or not omit_nulls}
    members = (ours.members[0], theirs.members[0])
    if ours.kind == "MAP":
        return {key: _respelled(item, *members, omit_nulls=omit_nulls) for key, item in value.items()}
    return [_respelled(item, *members, omit_nulls=omit_nulls) for item in value]


def _protobuf_encoder(registered: RegisteredCodec) -> Callable[..., bytes]:
    from logctl.schemas.codecs.protobuf_json import in_protobuf_mapping

    codec: Any = registered.codec
    message = codec.indexed_class(b"\0")[0].DESCRIPTOR
    return lambda document: registered.encode(in_protobuf_mapping(message, document), message.full_name)


def _json_encoder(registered: RegisteredCodec) -> Callable[..., bytes]:
    """Outside the main thread the codec validates in another process, which a simple schema does not need."""

    def encode(document: Any) -> bytes:
        text = exact_json.compact(document)
        for error in registered.schema.validator.iter_errors(json.loads(text)):
            raise DataMisfit(shortened(error.message, 200)).within(*error.absolute_path)
        return b"\0" + registered.id.to_bytes(4) + text.encode()

    return encode


def _not_null(value: Any) -> Any:
    if value is None:
        raise ValueError("the only column of the record's key or value is NULL, which the registered schema forbids")
    return value


def _refuse_not_finite(value: Any, column_type: ColumnType) -> None:
    if column_type.kind == "DOUBLE" and isinstance(value, str):
        raise ValueError(f"the DOUBLE value {value} cannot be written as a JSON number")
    if value is not None and column_type.is_nested:
        for index, item in enumerate(value if column_type.kind == "ARRAY" else value.values()):
            _refuse_not_finite(item, column_type.members[index if column_type.kind == "STRUCT" else 0])
