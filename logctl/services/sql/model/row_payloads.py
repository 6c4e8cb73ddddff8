"""From the JSON text of a row to a payload with a schema id: in the schema that `row_schemas` gives its columns, or in
the schema that other producers of the topic have registered. Pure. The functions raise ValueError."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from typing import Any, Final

from logctl.common.files import exact_json
from logctl.schemas.codecs.codec import DataMisfit, RegisteredCodec, shortened
from logctl.services.sql.model.formats.column_types import TEMPORAL, ColumnType, row_type, with_map_entries
from logctl.services.sql.model.formats.rules import RecordPart
from logctl.services.sql.model.row_schemas import avro_writer, connect_number, has_map_entries, own_type

_MAY_BE_SLOW_OR_INEXACT: Final = re.compile(r"pattern|multipleOf|[rR]ef\"")
_loads_keeping_digits: Final = json.JSONDecoder(parse_float=str).decode


def own_payloads(registered: RegisteredCodec, part: RecordPart) -> Callable[[str], bytes]:
    """`registered` has the `schema_text` of the part."""
    header = b"\0" + registered.id.to_bytes(4)
    row, root, is_unwrapped = row_type(part.columns), own_type(part), part.is_unwrapped
    if registered.schema_type == "PROTOBUF" or root.kind == "BLOB":
        root = with_map_entries(root) if has_map_entries(part) else root
        return foreign_payloads(registered, part, root, is_unwrapped=is_unwrapped)
    if registered.schema_type == "AVRO" and is_unwrapped:
        write_field = avro_writer(root, part.cuts_microseconds)
        return lambda text: header + write_field(_not_null(_loads_keeping_digits(text)[row.names[0]]))
    if registered.schema_type == "AVRO":
        write_row = avro_writer(root, part.cuts_microseconds)
        return lambda text: header + write_row(_loads_keeping_digits(text))

    has_numbers = part.has_connect_times and part.has_kind(*TEMPORAL)

    def json_payload(text: str) -> bytes:
        if '"NaN"' in text or 'Infinity"' in text:
            _refuse_not_finite(json.loads(text), row)
        if is_unwrapped or has_numbers:
            value = _not_null(exact_json.loads(text)[row.names[0]]) if is_unwrapped else exact_json.loads(text)
            text = exact_json.compact(_respelled(value, root, root, part.cuts_microseconds) if has_numbers else value)
        return header + text.encode()

    return json_payload


def foreign_payloads(
    registered: RegisteredCodec, part: RecordPart, root: ColumnType, *, is_unwrapped: bool
) -> Callable[[str], bytes]:
    """`root`: the type of the schema, for which `schema_misfit` finds nothing."""
    encode = registered.encode
    if registered.schema_type == "PROTOBUF":
        encode = _protobuf_encoder(registered, part.options.schema_name)
    elif registered.schema_type == "JSON" and not _MAY_BE_SLOW_OR_INEXACT.search(registered.schema.text):
        encode = _json_encoder(registered)
    document = row_documents(part, root, is_unwrapped=is_unwrapped)
    return lambda text: encode(document(text))


def row_documents(part: RecordPart, root: ColumnType, *, is_unwrapped: bool) -> Callable[[str], Any]:
    """The function gives a row's JSON text the names and forms of the schema whose type is `root`."""
    row = row_type(part.columns)
    if is_unwrapped:
        return lambda text: _respelled(exact_json.loads(text)[row.names[0]], row.members[0], root)
    return lambda text: _respelled(exact_json.loads(text), row, root)


def schema_misfit(ours: ColumnType, theirs: ColumnType, *, is_current: bool, path: str = "") -> str:
    """Return why values of our type cannot be written in the schema's type, or an empty string. Names may differ by
    case. `is_current`: also widen decimals and check required fields, which relations of version 1 do not."""
    if ours.kind == theirs.kind == "STRUCT":
        fields = {name.lower(): member for name, member in theirs.fields()}
        for name, member in ours.fields():
            if (other := fields.get(name.lower())) is None:
                return f"it has no field {path}{name}"
            if misfit := schema_misfit(member, other, is_current=is_current, path=f"{path}{name}."):
                return misfit
        given = {name.lower() for name in ours.names}
        missing = [name for name in theirs.required if name.lower() not in given]
        return f"its field {path}{missing[0]} needs a value" if missing and is_current else ""
    if ours.kind == theirs.kind and ours.is_nested:
        return schema_misfit(ours.members[0], theirs.members[0], is_current=is_current, path=path)
    if str(ours) == str(theirs) or (ours.kind, theirs.kind) == ("INTEGER", "BIGINT"):
        return ""
    is_longer = 0 <= theirs.scale - ours.scale <= theirs.precision - ours.precision
    if ours.kind == theirs.kind == "DECIMAL" and is_current and is_longer:
        return ""
    return f"{f'its field {path[:-1]}' if path else 'it'} has the type {theirs}, not {ours}"


def protobuf_message(registered: RegisteredCodec, name: str | None) -> Any:
    """Return the descriptor of the named message, or else of the first."""
    codec: Any = registered.codec
    if name is None:
        return codec.indexed_class(b"\0")[0].DESCRIPTOR
    full_name = codec.message_named(name)
    return next(message for message in codec.message_types() if message.full_name == full_name)


def _respelled(value: Any, ours: ColumnType, theirs: ColumnType, cuts_microseconds: bool = False) -> Any:
    if value is None:
        return None
    if not ours.is_nested:
        return connect_number(value, ours.kind, cuts_microseconds) if theirs.has_connect_form else value
    if ours.kind == "STRUCT":
        fields = {name.lower(): (name, member) for name, member in theirs.fields()}
        pairs = ((value[name], member, *fields[name.lower()]) for name, member in ours.fields())
        items = {name: _respelled(item, member, other, cuts_microseconds) for item, member, name, other in pairs}
        kept = {name: item for name, item in items.items() if item is not None or name not in theirs.defaulted}
        return dict.fromkeys(theirs.null_filled) | kept
    members = (ours.members[0], theirs.members[0])
    if ours.kind == "ARRAY":
        return [_respelled(item, *members, cuts_microseconds) for item in value]
    entries = {key: _respelled(item, *members, cuts_microseconds) for key, item in value.items()}
    return [{"key": key, "value": item} for key, item in entries.items()] if theirs.has_connect_form else entries


def _protobuf_encoder(registered: RegisteredCodec, name: str | None) -> Callable[..., bytes]:
    from logctl.schemas.codecs.protobuf_json import in_protobuf_mapping

    message = protobuf_message(registered, name)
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
