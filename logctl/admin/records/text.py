"""Records as text: what a line of input means, and how a record is written out. Pure; bytes in, bytes out.

JSON lines are the form that loses nothing: what `consume -o json` writes, `produce --json` reads back.

    {"topic": "orders", "partition": 0, "offset": 7, "timestamp": 1700000000000, "key": "k", "value": "v",
     "headers": [{"key": "trace", "value": "1"}]}

Bytes that are not UTF-8 are written as base64 beside a marker: "value_encoding": "base64", likewise for keys and
header values; "hex" and the formats of numbers, such as "long", are understood too.
null is null: no key, a tombstone. An object, a list or a number in place of a
string stands for its own JSON text, and its numbers keep their digits (files/exact_json).

A value that a schema decoded is its JSON document, beside "value_schema_id" and, for Protobuf, "value_message";
likewise a key. Beside a schema id, null is an encoded null and no tombstone. "value_encoding": "avro-json" marks a
document in Avro's own JSON encoding. "value_needs_schema": true stands in place of the id where a schema file decoded
the value or a mask changed the value. Such a line is read back only with a schema. The encodings "msgpack" and "cbor"
stand beside a document, and "display" beside a document from which the stored data cannot be made again.
"masked": true marks a record that a masking rule has changed. "schema_digests" identifies the schema of each id.
"""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.listings.units import iso_time
from logctl.admin.records.number_headers import readable_headers
from logctl.common.errors import UsageError
from logctl.wire.records import NO_TIMESTAMP, Headers, NewRecord, Record, RecordRun

AVRO_JSON: Final = "avro-json"


class DecodedJson(bytes):
    """The JSON text of a key or value that has a schema. `message`: the name of its Protobuf message.
    `document`: the parsed text, where a codec made it. `needs_schema`: a schema decoded the stored data.
    `form`: the encoding of a document that a format decoded."""

    schema_id: int | None = None
    message = form = ""
    document: Any = None
    with_branches: Callable[[], Any] | None = None
    is_avro_json = False
    needs_schema = False

    @classmethod
    def of(cls, text: bytes, schema_id: int | None = None, message: str = "") -> DecodedJson:
        found = cls(text)
        found.schema_id, found.message = schema_id, message
        return found


class SchemaMisfit(UsageError):
    """The key or the value of an input line does not fit its schema."""


class MaskedPayload(bytes):
    """The text that masks left of a key or value that has a schema. `reversible` returns the text for an encoder."""

    needs_schema = True
    reversible: Callable[[], bytes | None] | None = None


class DescribedBytes(bytes):
    """A stored key or value with what else selects its schema. `id_header`: the record header with its schema id."""

    part = "value"
    id_header: bytes | None = None

    @classmethod
    def of(cls, data: bytes, part: str, id_header: bytes | None) -> DescribedBytes:
        described = cls(data)
        described.part, described.id_header = part, id_header
        return described


class DecodedNumber(bytes):
    """The text of a key or value that is a number in the format `form`."""

    form = ""

    @classmethod
    def of(cls, text: str, form: str) -> DecodedNumber:
        number = cls(text.encode())
        number.form = form
        return number


class Undecodable(bytes):
    """The stored bytes of a key or value that should have been decoded."""

    reason = ""
    needs_schema = False

    @classmethod
    def of(cls, data: bytes, reason: str) -> Undecodable:
        found = cls(data)
        found.reason, found.needs_schema = reason, isinstance(data, MaskedPayload)
        return found


class ExactBytes(bytes):
    """A key or value of the input that names its own encoding, so that no format applies to it."""


class CountedRecord(Record):
    """A record that a share group has delivered `delivery_count` times."""

    delivery_count, is_masked = 0, False

    @classmethod
    def of(cls, record: Record, delivery_count: int) -> CountedRecord:
        counted = cls(*record)
        counted.delivery_count, counted.is_masked = delivery_count, getattr(record, "is_masked", False)
        return counted


class Parsed(NamedTuple):
    """A record to send, and the partition it names, if it names one."""

    record: NewRecord
    partition: int | None = None

    def with_record(self, record: NewRecord) -> Parsed:
        """Return the same line with another record."""
        return Parsed(record, self.partition)


class LineRun(NamedTuple):
    """The records of consecutive lines."""

    records: RecordRun
    first_line: int


type Records = LineRun | list[tuple[Parsed, int]]
"""Records with the numbers of their lines."""


class LineFormat(NamedTuple):
    """How a plain line is read: `key` is the same for all; with `separator` each line brings its own before it. With
    `tombstones` a line is a key and nothing else, and the value null. `timestamp` in ms, -1 for now."""

    separator: bytes | None = None
    key: bytes | None = None
    headers: Headers = ()
    null: bytes | None = None
    tombstones: bool = False
    timestamp: int = NO_TIMESTAMP

    def parse(self, line: bytes, number: int) -> Parsed | None:
        """None for an empty line among keys. Raises UsageError when the separator is missing."""
        if self.tombstones:
            return Parsed(NewRecord(line, None, self.headers, self.timestamp)) if line else None
        key, value = self.key, line
        if self.separator is not None:
            key, found, value = line.partition(self.separator)
            if not found:
                shown = self.separator.decode("utf-8", "backslashreplace")
                raise UsageError(f"line {number} has no key: the separator {shown!r} is missing")
        return Parsed(NewRecord(self._or_null(key), self._or_null(value), self.headers, self.timestamp))

    def parse_run(self, lines: Sequence[bytes]) -> RecordRun | None:
        """What `parse` makes of the lines; None unless each line is a record."""
        keys: Sequence[bytes | None] = [self.key] * len(lines)
        values: Sequence[bytes | None] = lines
        if self.tombstones:
            return RecordRun(lines, [None] * len(lines), self.headers, self.timestamp) if all(lines) else None
        if self.separator is not None:
            fields: list[bytes] = []
            for line in lines:
                fields += line.partition(self.separator)
            if not all(fields[1::3]):
                return None
            keys, values = fields[::3], fields[2::3]
        if self.null is not None:
            keys, values = list(map(self._or_null, keys)), list(map(self._or_null, values))
        return RecordRun(keys, values, self.headers, self.timestamp)

    def whole(self, value: bytes) -> Parsed:
        """A whole input as one record."""
        return Parsed(NewRecord(self.key, value, self.headers, self.timestamp))

    def _or_null(self, text: bytes | None) -> bytes | None:
        return None if text is None or text == self.null else text


# -- JSON lines ------------------------------------------------------------------------------------------------------


def json_of(value: Any) -> bytes:
    from logctl.common.files import exact_json

    return exact_json.compact(value).encode("utf-8", "backslashreplace")  # half a character can only be an escape


class Forms(NamedTuple):
    """How keys and values are written: as they are ("string"), "hex", "base64", or laid out where they are "json"."""

    key: str = "string"
    value: str = "string"


_AS_THEY_ARE: Final = Forms()

type MoreFields = Callable[[Record], dict[str, Any]]


def as_item(topic: str, partition: int, record: Record, forms: Forms = _AS_THEY_ARE) -> dict[str, Any]:
    """A record as plain values, as they are written and read as JSON."""
    return {
        "topic": topic,
        "partition": partition,
        "offset": record.offset,
        **({"delivery_count": record.delivery_count} if isinstance(record, CountedRecord) else {}),
        "timestamp": record.timestamp,
        **text_fields("key", record.key, forms.key),
        **schema_fields("key", record.key),
        **text_fields("value", record.value, forms.value),
        **schema_fields("value", record.value),
        "headers": [{"key": name, **text_fields("value", value)} for name, value in record.headers],
        **({"masked": True} if getattr(record, "is_masked", False) else {}),
    }


def as_json(
    topic: str, partition: int, record: Record, forms: Forms = _AS_THEY_ARE, more: MoreFields | None = None
) -> bytes:
    """A record as one JSON line."""
    item = as_item(topic, partition, record, forms)
    if more:
        item |= more(record)
    if "json" in forms or isinstance(record.value, DecodedJson) or isinstance(record.key, DecodedJson):
        from logctl.common.files import exact_json

        text = exact_json.spaced(item)
    else:
        text = json.dumps(item, ensure_ascii=False, separators=(", ", ": "))
    return text.encode("utf-8", "backslashreplace") + b"\n"


def text_fields(name: str, value: bytes | None, form: str = "string") -> dict[str, Any]:
    if value is None:
        return {name: None}
    if isinstance(value, DecodedJson):
        return _decoded_fields(name, value)
    if isinstance(value, DecodedNumber):
        return {name: value.decode(), f"{name}_encoding": value.form}
    form = "base64" if isinstance(value, Undecodable) else exported_form(name, value, form)
    if form == "hex":
        return {name: value.hex(), f"{name}_encoding": "hex"}
    try:
        if form != "base64":
            text = value.decode()
            return {name: _structure(text) if form == "json" else text}
    except UnicodeDecodeError:
        pass
    return {name: base64.b64encode(value).decode(), f"{name}_encoding": "base64"}


def exported_form(name: str, data: bytes, form: str) -> str:
    """Return the form in which an export has a part. A key stays text if its JSON would be loaded with other blanks or
    escapes, because that would be another key."""
    if form != "json" or name != "key":
        return form
    return form if json_of(_structure(data.decode(errors="replace"))) == data else "string"


def _decoded_fields(name: str, value: DecodedJson) -> dict[str, Any]:
    from logctl.common.files import exact_json

    fields = {name: exact_json.loads(value.decode())}
    if value.is_avro_json or value.form:
        fields[f"{name}_encoding"] = value.form or AVRO_JSON
    return fields


def schema_fields(name: str, value: Any) -> dict[str, Any]:
    if not isinstance(value, DecodedJson):
        return {f"{name}_needs_schema": True} if getattr(value, "needs_schema", False) else {}
    fields: dict[str, Any] = {}
    if value.schema_id is not None:
        fields[f"{name}_schema_id"] = value.schema_id
    elif value.needs_schema:
        fields[f"{name}_needs_schema"] = True
    return fields | ({f"{name}_message": value.message} if value.message else {})


def _structure(text: str) -> Any:
    """The object or list that a text of JSON means, its numbers as they were written; any other text as it is, so that
    it can be read back."""
    from logctl.common.files import exact_json

    try:
        found = exact_json.loads(text)
    except ValueError, RecursionError:
        return text
    return found if isinstance(found, dict | list) else text


def in_form(value: bytes, form: str) -> bytes:
    """A key or value as it is shown outside of JSON."""
    if form == "hex":
        return value.hex().encode()
    if form == "base64":
        return base64.b64encode(value)
    if form == "json":
        from logctl.common.files import exact_json

        try:
            found = _structure(value.decode())
        except UnicodeDecodeError:
            return value
        return value if isinstance(found, str) else exact_json.indented(found).encode("utf-8", "backslashreplace")
    return value


# -- templates -------------------------------------------------------------------------------------------------------

Writer = Callable[[str, int, Record], bytes]
BatchWriter = Callable[[str, int, Sequence[Record]], bytes]
"""Writes records of one topic and partition."""
_Column = Callable[[str, int, Sequence[Record]], list[bytes]]
"""One field of a template, for each of the records."""

_ESCAPES: Final = {"n": b"\n", "t": b"\t", "r": b"\r", "0": b"\0", "\\": b"\\"}
_TEMPLATE: Final = re.compile(r"%(.)|\\x([0-9a-fA-F]{2})|\\(.)|([^%\\]+)|([%\\])", re.DOTALL)


def one_by_one(write: Writer) -> BatchWriter:
    return lambda topic, partition, records: b"".join([write(topic, partition, record) for record in records])


def template(
    text: str, null: bytes = b"", forms: Forms = _AS_THEY_ARE, *, is_shared: bool = False, is_terminal: bool = False
) -> BatchWriter:
    r"""A writer made of a template as kcat's -f: literal text with fields and the escapes \n \t \r \0 \xNN.

    %t topic, %p partition, %o offset, %T timestamp (ms), %D date and time (UTC), %k key, %K its length, %s value,
    %S its length (-1: null), %h headers as name=value joined by commas, %% a percent sign. With `is_shared` the
    records are CountedRecords, and %d is the delivery count. With `is_terminal`, %h has digits in place of binary
    numbers. Raises UsageError.
    """
    pieces: list[bytes | _Column] = []
    for found in _TEMPLATE.finditer(text):
        field, hexadecimal, escape, literal, lone = found.groups()
        if field == "d" and is_shared:
            pieces.append(_delivery_counts)
        elif field == "h" and is_terminal:
            pieces.append(lambda _, __, records: [_joined(readable_headers(one.headers), null) for one in records])
        elif field is not None:
            pieces.append(_field(field, text, null, forms))
        elif hexadecimal is not None:
            pieces.append(bytes((int(hexadecimal, 16),)))
        elif escape is not None:
            pieces.append(_ESCAPES.get(escape, b"\\" + escape.encode()))
        elif lone is not None:
            raise UsageError(
                f"the output template {text!r} ends in the middle of a field or escape",
                "end the output template with a whole field or escape, such as %s or \\n; %% prints %, \\\\ prints \\",
            )
        else:
            pieces.append(literal.encode())

    def write(topic: str, partition: int, records: Sequence[Record]) -> bytes:
        parts = [piece if isinstance(piece, bytes) else b"" for piece in pieces] * len(records)
        for index, piece in enumerate(pieces):
            if not isinstance(piece, bytes):
                parts[index :: len(pieces)] = piece(topic, partition, records)
        return b"".join(parts)

    return write


def _delivery_counts(topic: str, partition: int, records: Sequence[Any]) -> list[bytes]:
    return [b"%d" % record.delivery_count for record in records]


def _field(letter: str, text: str, null: bytes, forms: Forms) -> bytes | _Column:
    fields: dict[str, bytes | _Column] = {
        "%": b"%",
        "t": lambda topic, partition, records: [topic.encode()] * len(records),
        "p": lambda topic, partition, records: [b"%d" % partition] * len(records),
        "o": lambda topic, partition, records: [b"%d" % record.offset for record in records],
        "T": lambda topic, partition, records: [b"%d" % record.timestamp for record in records],
        "D": lambda topic, partition, records: [iso_time(record.timestamp).encode() for record in records],
        "k": lambda topic, partition, records: _all_in_form([record.key for record in records], null, forms.key),
        "K": lambda topic, partition, records: [_length(record.key) for record in records],
        "s": lambda topic, partition, records: _all_in_form([record.value for record in records], null, forms.value),
        "S": lambda topic, partition, records: [_length(record.value) for record in records],
        "h": lambda topic, partition, records: [_joined(record.headers, null) for record in records],
    }
    if letter not in fields:
        known = " ".join(f"%{name}" for name in fields)
        raise UsageError(
            f"%{letter} in the output template {text!r} is not a known placeholder",
            f"an output template may use the placeholders {known}, and with --share-group %d",
        )
    return fields[letter]


def _all_in_form(parts: Iterable[bytes | None], null: bytes, form: str) -> list[bytes]:
    if form == "string":
        return [null if part is None else part for part in parts]
    return [null if part is None else in_form(part, form) for part in parts]


def _length(part: bytes | None) -> bytes:
    return b"%d" % (-1 if part is None else len(part))


def _joined(headers: Iterable[tuple[str, bytes | None]], null: bytes) -> bytes:
    return b",".join(name.encode() + b"=" + (null if value is None else value) for name, value in headers)


def values(null: bytes = b"", form: str = "string") -> BatchWriter:
    """A writer of values, each on its line."""
    return template("%s\n", null, Forms(value=form))


def raw() -> BatchWriter:
    """A writer of values as they are, one after the other."""
    return template("%s")


def unescape(text: str) -> bytes:
    r"""A separator as typed: the bytes behind \t, \n, \0 and \xNN."""
    out = bytearray()
    for found in _TEMPLATE.finditer(text.replace("%", "%%")):
        field, hexadecimal, escape, literal, lone = found.groups()
        if hexadecimal is not None:
            out.append(int(hexadecimal, 16))
        elif escape is not None:
            out += _ESCAPES.get(escape, b"\\" + escape.encode())
        else:
            out += (field or literal or lone or "").encode("utf-8", "surrogateescape")
    return bytes(out)
