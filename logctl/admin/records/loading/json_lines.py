"""Reads the JSON lines that `text.py` describes, and those of kcat. Pure."""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import Any, Final

from logctl.admin.records.loading import foreign_dumps
from logctl.admin.records.numbers import NUMBER_FORMATS, number_bytes
from logctl.admin.records.text import AVRO_JSON, DecodedJson, ExactBytes, Parsed, json_of
from logctl.common.errors import UsageError
from logctl.wire.records import Headers, NewRecord

_FIELDS: Final = frozenset(("topic", "partition", "offset", "delivery_count", "timestamp", "key", "value", "headers"))
_MARKED: Final = frozenset(
    f"{part}_{marker}" for part in ("key", "value") for marker in ("encoding", "schema_id", "message", "needs_schema")
) | {"masked", "schema_digests"}
_WHOLE: Final = re.compile(r"-?[0-9]+")
_JQ: Final = "jq 1.7 or newer, since older versions round numbers of more than 15 digits"
_OF_ARRAY: Final = f"write one JSON object per line; convert an array with {_JQ}: jq -c '.[]' FILE"
_OF_INDENTED: Final = f"write one JSON object per line; convert indented objects with {_JQ}: jq -c . FILE"
_BLANK_IN_FILES: Final = b" \t\r\x1a"
"""With the mark that ends files of DOS."""


def parse_json(line: bytes, number: int, encoded: Collection[str] = ()) -> Parsed | None:
    """One JSON line of logctl or kcat as a record, None for a blank one.
    `encoded`: the parts that a schema will encode, 'key' and 'value'. Raises UsageError naming line and field."""
    if not line.strip(_BLANK_IN_FILES):
        return None
    item = _loaded(line, number)
    if not isinstance(item, dict):
        hint = _OF_ARRAY if isinstance(item, list) else "to write each line as a value, leave out --json"
        raise UsageError(f"line {number}: a JSON object was expected, with fields like key and value", hint)
    if foreign_dumps.is_of_kcat(item):
        item = foreign_dumps.from_kcat(item, number)
        for part in encoded:
            parse_document(item, part, number)
    return record_of(item, number, encoded)


class WholeRecord(Parsed):
    """A line with the fields of a record, as in an export. `source_topic`: its field "topic", or ''."""

    source_topic, is_masked = "", False
    schema_digests: Mapping[str, Any] = {}

    def with_record(self, record: NewRecord) -> Parsed:
        changed = WholeRecord(record, self.partition)
        vars(changed).update(vars(self))
        return changed


def record_of(item: Mapping[str, Any], number: int, encoded: Collection[str]) -> Parsed:
    """The record of a line, with its "topic" as `source_topic` and without offset or count. Raises UsageError."""
    strange = sorted(item.keys() - _FIELDS - _MARKED)
    if strange:
        hint = f"valid fields: {', '.join(sorted(_FIELDS))}; {foreign_dumps.conversion_hint(item)}"
        raise UsageError(f"line {number}: unknown field {strange[0]!r} in the JSON record", hint)
    record = NewRecord(
        _part_of(item, "key", number, "key" in encoded),
        _part_of(item, "value", number, "value" in encoded),
        _headers_of(item.get("headers"), number),
        _number_of(item, "timestamp", number, -1),
    )
    partition = _number_of(item, "partition", number, -1)
    if "value" not in item:
        raise UsageError(f"line {number}: the JSON record has no field 'value'", 'for a tombstone write "value": null')
    parsed = WholeRecord(record, partition if partition >= 0 else None)
    parsed.source_topic, parsed.is_masked = str(item.get("topic") or ""), bool(item.get("masked"))
    if isinstance(digests := item.get("schema_digests"), dict):
        parsed.schema_digests = digests
    return parsed


def document_of(text: str, subject: str, hint: str = "") -> Any:
    """Parse the JSON within a cell or string. Raises UsageError that begins with `subject`."""
    from logctl.common.files import exact_json, json_text, sizes

    if json_text.has_too_many_values(text):
        raise sizes.too_many_values(subject)
    try:
        return exact_json.loads(text)
    except (ValueError, RecursionError) as error:
        raise UsageError(f"{subject} is not JSON: {error}", hint) from None


def parse_document(item: dict[str, Any], part: str, number: int) -> None:
    """Replace the text of a key or value by its JSON document, which a schema is to encode. Raises UsageError."""
    if isinstance(item.get(part), str) and f"{part}_encoding" not in item:
        item |= {part: document_of(item[part], f"line {number}: the {part}"), f"{part}_needs_schema": True}


def _loaded(line: bytes, number: int) -> Any:
    from logctl.common.files import exact_json, json_text, sizes

    may_be_binary = line.startswith(foreign_dumps.KCAT_START) and b',"payload":' in line
    try:
        if json_text.has_too_many_values(text := line.decode(errors="surrogateescape" if may_be_binary else "strict")):
            raise sizes.too_many_values(f"line {number}")
        item = exact_json.loads(text)
        return item if not may_be_binary or foreign_dumps.is_of_kcat(item) else exact_json.loads(line.decode())
    except UnicodeDecodeError as error:
        raise UsageError(f"line {number} is not UTF-8 text: byte {error.start + 1} is invalid") from None
    except RecursionError:
        raise UsageError(f"line {number} is nested too deeply to be read as JSON") from None
    except ValueError as error:
        hint = {b"{": _OF_INDENTED, b"[": _OF_ARRAY, b"[{": _OF_ARRAY}.get(line.strip(), "")
        raise UsageError(f"line {number} is not JSON: {error}", hint) from None


def _number_of(item: Mapping[str, Any], name: str, number: int, missing: int) -> int:
    value = item.get(name)
    if value is None:
        return missing
    written = getattr(value, "encoded_json", "")
    if len(written) > 20 or not _WHOLE.fullmatch(written) or not -1 <= int(written) < 1 << 63:
        raise UsageError(f"line {number}: the field {name!r} is not a whole number from -1 to 2^63-1")
    return int(written)


def _part_of(item: Mapping[str, Any], name: str, number: int, is_encoded: bool) -> bytes | None:
    schema_id, message = _number_of(item, f"{name}_schema_id", number, -1), item.get(f"{name}_message")
    needs_schema = item.get(f"{name}_needs_schema")
    if not isinstance(needs_schema, bool | None):
        raise UsageError(f"line {number}: {name}_needs_schema must be true or false")
    if not is_encoded and schema_id < 0:
        if needs_schema:
            flags = "--encode or --schema-file" if name == "value" else "--encode-key or --key-schema-file"
            raise UsageError(
                f"line {number}: the {name} was decoded with a schema, and the line names no schema id",
                f"give {flags} for decoded lines, or remove the field {name}_needs_schema to write the text",
            )
        if message is not None or item.get(f"{name}_schema_id") is not None:
            raise UsageError(f"line {number}: {name}_schema_id must be the id of a schema in the registry")
        return _bytes_of(item, name, number)
    if item.get(f"{name}_encoding") not in (None, AVRO_JSON):
        hint = f"export with --decode{'-key' * (name == 'key')}, or omit {name}_schema_id and the schema options"
        raise UsageError(f"line {number}: the field {name}_encoding cannot be combined with a schema", hint)
    if not isinstance(message, str | None):
        raise UsageError(f"line {number}: {name}_message must be the name of a Protobuf message")
    if name not in item or (item[name] is None and schema_id < 0 and not needs_schema):
        return None
    document = DecodedJson.of(json_of(item[name]), schema_id if schema_id >= 0 else None, message or "")
    document.is_avro_json = item.get(f"{name}_encoding") == AVRO_JSON
    return document


def _bytes_of(item: Mapping[str, Any], name: str, number: int) -> bytes | None:
    value = item.get(name)
    encoding = item.get(f"{name}_encoding")
    if encoding in ("msgpack", "cbor", "display") and name in item:
        return _document_bytes(value, encoding, f"line {number}: the {name}")
    if value is None:
        return None
    if encoding is None:
        return value.encode("utf-8", "surrogatepass") if isinstance(value, str) else json_of(value)
    decode = _DECODERS.get(encoding) if isinstance(encoding, str) else None
    if decode is None or not isinstance(value, str):
        raise UsageError(
            f"line {number}: {name}_encoding must be 'base64' or 'hex', and {name} must be a string",
            f"for a number in a string, the encodings are {', '.join(NUMBER_FORMATS)}",
        )
    try:
        return ExactBytes(decode(value))
    except ValueError as error:
        raise UsageError(f"line {number}: the {name} is not valid {encoding}: {error}") from None


def _document_bytes(document: Any, encoding: str, subject: str) -> ExactBytes:
    from logctl.admin.records.document_formats import DISPLAY, document_bytes

    if encoding == DISPLAY:
        hint = (
            "export the stored bytes with --key-format base64 --value-format base64; for a search by fields, first "
            "`record copy` the matches into a new topic; to write "
            'the document in other bytes, replace "display" in the line with "msgpack" or "cbor"'
        )
        raise UsageError(f"{subject} was decoded for display, and its stored bytes cannot be made from it", hint)
    try:
        return ExactBytes(document_bytes(json_of(document), encoding))
    except ValueError as error:
        raise UsageError(f"{subject} cannot be written as {encoding}: {error}") from None


_DECODERS: Final[dict[str, Callable[[str], bytes]]] = {
    "base64": lambda text: base64.b64decode(text, validate=True),
    "hex": bytes.fromhex,
    **{form: partial(number_bytes, form=form) for form in NUMBER_FORMATS},
}


def _headers_of(value: object, number: int) -> Headers:
    if value is None:
        return ()
    if isinstance(value, dict):
        value = [{"key": name, "value": text} for name, text in value.items()]
    if not isinstance(value, list):
        raise UsageError(f"line {number}: headers must be a list of objects with key and value")
    found = []
    for header in value:
        if not isinstance(header, dict) or not isinstance(header.get("key"), str):
            raise UsageError(f"line {number}: a header must be an object with a string key and a value")
        found.append((header["key"], _bytes_of(header, "value", number)))
    return tuple(found)
