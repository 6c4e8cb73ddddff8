"""MessagePack and CBOR as JSON, and JSON as MessagePack and CBOR. Pure.

JSON has fewer types. Bytes become base64, times ISO 8601, a key that is no string its JSON text, and a CBOR tag without
a known meaning its content. Such a document is only for display: equal data cannot be encoded from it.
The same holds for a document that logctl would encode to other bytes, because both formats have several encodings.
"""

from __future__ import annotations

import base64
import datetime
import io
import json
import math
import struct
from collections.abc import Callable, Mapping
from contextlib import suppress
from decimal import Decimal
from functools import partial
from typing import Any, Final

DOCUMENT_FORMATS: Final = {"msgpack": "MessagePack", "cbor": "CBOR"}
DISPLAY: Final = "display"
"""The encoding of a document from which the stored data cannot be made again."""
_FLOAT_32: Final = {"msgpack": b"\xca", "cbor": b"\xfa"}
_DEPTH_MAX: Final = 100
_TOO_DEEP: Final = f"the data is nested more than {_DEPTH_MAX} levels deep"


class PlainDocument:
    """`document`: the value with only the types of JSON. `is_exact`: no type had to change. `is_narrow` says whether a
    float was stored in 32 bits. Raises ValueError."""

    def __init__(self, value: Any, is_narrow: Callable[[float], bool] = lambda number: False) -> None:
        self.is_exact, self._is_narrow = True, is_narrow
        self.document = self._plain(value, 0)

    def _plain(self, value: Any, depth: int) -> Any:
        if value is None or isinstance(value, str | int):
            return value
        if isinstance(value, float) and math.isfinite(value):
            if not self._is_narrow(value):
                return value
            from logctl.schemas.codecs.codec import shortest_float

            return shortest_float(value)
        if depth >= _DEPTH_MAX:
            raise ValueError(_TOO_DEEP)
        if isinstance(value, Mapping):
            fields = {self._name(name, depth): self._plain(item, depth + 1) for name, item in value.items()}
            if len(fields) < len(value):
                raise ValueError("two keys of a map have the same text")
            return fields
        if isinstance(value, list | tuple):
            return [self._plain(item, depth + 1) for item in value]
        self.is_exact = False
        return self._plain(_substitute(value), depth + 1)

    def _name(self, name: Any, depth: int) -> str:
        if isinstance(name, str):
            return name
        self.is_exact = False
        if isinstance(name, bytes):
            return name.decode("utf-8", "backslashreplace")  # so that masks and searches find the field
        plain = self._plain(name, depth + 1)
        return plain if isinstance(plain, str) else json.dumps(plain, ensure_ascii=False, separators=(",", ":"))


def _substitute(value: Any) -> Any:
    """Return what JSON shows in place of a value of another type."""
    if isinstance(value, bytes | bytearray | memoryview):
        return base64.b64encode(value).decode()
    if isinstance(value, float):
        return json.dumps(value)
    if isinstance(value, datetime.date | datetime.time):
        return value.isoformat()
    if isinstance(value, set | frozenset):
        return sorted(value, key=repr)
    if isinstance(value, Decimal):
        return float(value) if value.is_finite() and Decimal(repr(float(value))) == value else str(value)
    kind = type(value).__name__
    if kind == "Ext":
        return {"ext": value.code, "data": value.data}
    if kind in ("CBORTag", "CBORSimpleValue"):
        return value.value
    if kind == "UndefinedType":
        return None
    if not any("__str__" in vars(base) for base in type(value).__mro__[:-1]):
        raise ValueError(f"a value of the type {kind} has no form in JSON")
    return str(value)


def read_document(data: bytes, form: str) -> PlainDocument:
    """Return the one value that the data holds. It is exact if it encodes to the same data. Raises ValueError."""
    try:
        value = _from_msgpack(data) if form == "msgpack" else _from_cbor(data)
        plain = PlainDocument(value, partial(_is_stored_narrow, data, _FLOAT_32[form]))
    except RecursionError:
        raise ValueError(_TOO_DEEP) from None
    except (ValueError, TypeError, OverflowError) as error:
        raise ValueError(f"the data cannot be read as {DOCUMENT_FORMATS[form]}: {error}") from None
    plain.is_exact = plain.is_exact and _encoded(plain.document, form) == data
    return plain


def _is_stored_narrow(data: bytes, marker: bytes, number: float) -> bool:
    """Return whether the data has the number as a float of 32 bits. The decoders return every float with 64 bits."""
    if marker not in data:
        return False
    with suppress(OverflowError):
        packed = struct.pack(">f", number)
        return struct.unpack(">f", packed) == (number,) and marker + packed in data
    return False


def canonical_text(data: bytes, form: str) -> bytes:
    """Return a text that is equal for all encodings of one document; other data as it is."""
    try:
        return json.dumps(read_document(data, form).document, sort_keys=True, separators=(",", ":")).encode()
    except ValueError:
        return data


def _from_msgpack(data: bytes) -> Any:
    import msgspec

    try:
        return msgspec.msgpack.decode(data)
    except msgspec.MsgspecError as error:
        raise ValueError(str(error).removeprefix("MessagePack data is malformed: ")) from None


def _from_cbor(data: bytes) -> Any:
    import cbor2

    stream = io.BytesIO(data)
    try:
        value = cbor2.CBORDecoder(stream, value_sharing=False).decode()
    except cbor2.CBORError as error:
        raise ValueError(str(error)) from None
    if stream.tell() < len(data):
        raise ValueError(f"trailing bytes after the value (byte {stream.tell()})")
    return value


def document_bytes(text: bytes, form: str) -> bytes:
    """Return JSON text in the format. Raises ValueError."""
    from logctl.common.files.json_text import refuse_constant, without_doubles

    try:
        loaded = json.loads(text.decode(), object_pairs_hook=without_doubles, parse_constant=refuse_constant)
    except RecursionError:
        raise ValueError(_TOO_DEEP) from None
    except ValueError as error:
        raise ValueError(f"the text is not JSON: {error}") from None
    if not PlainDocument(loaded).is_exact:
        raise ValueError("a number is outside the range of a double")
    return _encoded(loaded, form)


def _encoded(loaded: Any, form: str) -> bytes:
    if form == "cbor":
        import cbor2

        try:
            return cbor2.dumps(loaded)
        except cbor2.CBORError as error:
            raise ValueError(str(error)) from None
    import msgspec

    try:
        return msgspec.msgpack.encode(loaded)
    except OverflowError:
        raise ValueError("MessagePack has only whole numbers from -2^63 to 2^64-1") from None
