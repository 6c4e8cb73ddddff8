"""Keys and values in a form that can be read: text, JSON, hexadecimal, numbers, and Avro and Protobuf by their schema.

In the form 'auto' each is shown as what it turns out to be. What cannot be decoded is shown as text or hexadecimal,
with the reason. At most a MiB is decoded for a page; a table needs a short beginning.
"""

from __future__ import annotations

import json
import struct
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.records.text import DecodedJson, DecodedNumber, MaskedPayload, Undecodable

if TYPE_CHECKING:
    from logctl.admin.records.json_path import JsonPath
    from logctl.admin.records.schemas import RecordSchemas
    from logctl.wire.records import Record

AUTO: Final = "auto"
PAYLOAD_FORMS: Final = (AUTO, "text", "json", "hex", "numbers", "schema")
PAGE_BYTES: Final = 1 << 20
"""So much of a key or value is shown on a page."""
_HEX_BYTES: Final = 256 << 10
_PREFIX_BYTES: Final = 400
_HEX_LINE_BYTES: Final = 16
_BINARY: Final = frozenset(range(0x20)) - frozenset(b"\a\b\t\n\v\f\r\x1b")
"""Control characters that no text has; those of terminals are met in logs."""
_NUMBERS: Final = (("byte", ">b"), ("short", ">h"), ("int", ">i"), ("float", ">f"), ("long", ">q"), ("double", ">d"))


class DecodedPayload(NamedTuple):
    """`form`: what it turned out to be, 'json'. `reason`: why it is not shown in the form that was asked for, or not
    whole. `fault`: the decoder's part of that reason."""

    form: str
    text: str
    reason: str = ""
    fault: str = ""


class UndecodedText(Undecodable):
    """Plain text without a schema id that should have been decoded. Filters examine the text as it is stored."""


class PayloadDecoder:
    """`schemas`: where schemas come from; without them Avro and Protobuf are bytes like any other. Used by several
    threads."""

    def __init__(self, schemas: RecordSchemas | None = None) -> None:
        self._schemas = schemas

    def described(self, record: Record) -> Record:
        """Return the record with a key and a value that carry their id headers. The other methods need that."""
        return record if self._schemas is None else self._schemas.described(record)

    def decode(self, data: bytes, form: str = AUTO) -> DecodedPayload:
        """A key or value for a page."""
        if form == AUTO and isinstance(data, DecodedNumber):
            return DecodedPayload(data.form, data.decode())
        if form == AUTO:
            return self._recognized(data)
        try:
            return DecodedPayload(form, self._forms[form](self, data), _cut(data, form))
        except (ValueError, RecursionError) as error:
            shown = self._plain(data)
            return shown._replace(reason=f"not shown as {form}: {_reason(error)}", fault=_reason(error))

    def has_schema(self, data: bytes) -> bool:
        """Whether a schema may describe the bytes; no registry is asked."""
        is_masked_json = isinstance(data, MaskedPayload) and data[:1] in (b"{", b"[")
        is_stored = not (is_masked_json or isinstance(data, DecodedJson | DecodedNumber | UndecodedText))
        return is_stored and self._schemas is not None and self._schemas.describes(data)

    def prefix(self, data: bytes, length: int = _PREFIX_BYTES) -> str:
        """The beginning for a cell of a table: decoded where a schema describes it, else as text or hexadecimal."""
        if self._schemas is not None and len(data) <= PAGE_BYTES and self.has_schema(data):
            try:
                return _compact(self._schemas.readable(data))[:length]
            except ValueError, RecursionError:
                pass
        start = data[:length]
        if is_text(data, length):
            return start.decode("utf-8", "ignore")
        return start[: length // 2].hex()

    def structure(self, data: bytes, loads: Callable[[str], Any] = json.loads) -> Any:
        """The JSON that the bytes are, or that their schema makes of them. Raises ValueError."""
        if self._schemas is not None and self.has_schema(data):
            try:
                return self._schemas.readable(data)
            except ValueError:
                if getattr(data, "id_header", None) is None or data[:1] != b"{":
                    raise  # else JSON may have inherited the header from the record that it was made of
        return loads(data.decode())

    def with_branches(self, data: bytes) -> Any:
        """Return the document of Avro data with the name of each union's branch; None for other data."""
        if isinstance(data, DecodedJson):
            return data.with_branches and data.with_branches()
        if self._schemas is not None and self.has_schema(data):
            with suppress(ValueError):
                return self._schemas.with_branches(data)
        return None

    def printed(self, data: bytes) -> str:
        """Return the compact JSON that --decode prints for data with a schema. Raises ValueError."""
        assert self._schemas is not None
        return self._schemas.decode(data).decode()

    def exact(self, data: bytes) -> Any:
        """As `structure`, with numbers as they were written, and without names that are given twice."""
        from logctl.common.files import exact_json

        return self.structure(data, exact_json.loads)

    def texts_at(self, data: bytes, path: JsonPath, most: int) -> list[str]:
        """The first values at a path: strings as they are, other values as JSON. Raises ValueError, RecursionError."""
        from logctl.common.files import exact_json

        found = path.found(self.exact(data))[:most]
        return [value if isinstance(value, str) else exact_json.compact(value) for value in found]

    def _recognized(self, data: bytes) -> DecodedPayload:
        reason = ""
        if self.has_schema(data):
            try:
                return DecodedPayload("schema", self._by_schema(data))
            except (ValueError, RecursionError) as error:
                reason = f"not decoded: {_reason(error)}"
        shown = self._plain(data)
        return shown._replace(reason=reason) if reason else shown

    def _plain(self, data: bytes) -> DecodedPayload:
        """JSON, text or hexadecimal, whichever it is."""
        if not is_text(data, PAGE_BYTES):
            return DecodedPayload("hex", _hexadecimal(data), _cut(data, "hex"))
        if data[:64].lstrip()[:1] in (b"{", b"[") and len(data) <= PAGE_BYTES:
            try:
                return DecodedPayload("json", _laid_out(data))
            except ValueError, RecursionError:
                pass
        return DecodedPayload("text", _text(data), _cut(data, "text"))

    def _by_schema(self, data: bytes) -> str:
        if self._schemas is None or not (self._schemas.has_registry or self._schemas.has_file):
            raise ValueError("no schema registry and no schema file were given")
        return json.dumps(self._schemas.readable(data), ensure_ascii=False, indent=2)

    _forms: Final[dict[str, Callable[[PayloadDecoder, bytes], str]]] = {
        "text": lambda self, data: _text(data),
        "json": lambda self, data: _laid_out(data),
        "hex": lambda self, data: _hexadecimal(data),
        "numbers": lambda self, data: _as_numbers(data),
        "schema": _by_schema,
    }


def _reason(error: Exception) -> str:
    return "the record data is nested too deeply" if isinstance(error, RecursionError) else str(error)


def is_text(data: bytes, length: int) -> bool:
    """Whether the first bytes are UTF-8 as texts have it. Only a character that `length` cuts may be incomplete."""
    if not _BINARY.isdisjoint(data[:_PREFIX_BYTES]):
        return False
    try:
        data[:length].decode()
    except UnicodeDecodeError as error:
        return error.reason == "unexpected end of data" and len(data) > length
    return True


def _cut(data: bytes, form: str) -> str:
    most = _HEX_BYTES if form == "hex" else PAGE_BYTES
    return (
        f"showing the first {most >> 10:,} of {len(data) / 1024:,.0f} KiB; export the record to see all"
        if len(data) > most
        else ""
    )


def _text(data: bytes) -> str:
    return data[:PAGE_BYTES].decode("utf-8", "backslashreplace")


def _laid_out(data: bytes) -> str:
    from logctl.common.files import exact_json

    if len(data) > PAGE_BYTES:
        raise ValueError("the record data is larger than 1 MiB")
    try:
        return exact_json.indented(exact_json.loads(data.decode()))
    except UnicodeDecodeError:
        raise ValueError("the record data is not UTF-8 text") from None


def _hexadecimal(data: bytes) -> str:
    """Lines of offset, 16 bytes and their text, for 74 cells."""
    lines = []
    for offset in range(0, min(len(data), _HEX_BYTES), _HEX_LINE_BYTES):
        part = data[offset : offset + _HEX_LINE_BYTES]
        text = "".join(chr(byte) if 0x20 <= byte < 0x7F else "." for byte in part)
        lines.append(f"{offset:08x} {part.hex(' '):47} {text}")
    return "\n".join(lines)


def _as_numbers(data: bytes) -> str:
    """What the serializers of Apache's clients make of numbers: big endian, in two's complement."""
    fitting = [(name, code) for name, code in _NUMBERS if struct.calcsize(code) == len(data)]
    found = [f"{name:6}  {struct.unpack(code, data)[0]}" for name, code in fitting]
    if not found:
        raise ValueError(f"decoding as a number needs 1, 2, 4 or 8 bytes, but the record data has {len(data):,} bytes")
    return "\n".join(found)


def _compact(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))
