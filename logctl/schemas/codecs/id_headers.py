"""Schema ids in record headers, as Confluent's HeaderSchemaIdSerializer writes them. Pure.

The header holds a zero byte and a schema id, or a byte 1 and a guid; for Protobuf the message indexes follow. The key
or value then has no prefix, whatever its first byte is.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple
from uuid import UUID

from logctl.schemas.codecs.codec import read_zigzag

ID_HEADERS: Final = {"key": "__key_schema_id", "value": "__value_schema_id"}
_Headers = Sequence[tuple[str, bytes | None]]


class HeaderId(NamedTuple):
    """`schema`: an id or a guid. `indexes`: of a Protobuf message, encoded."""

    schema: int | UUID
    indexes: bytes = b""

    @classmethod
    def parse(cls, header: bytes) -> HeaderId:
        """Raises ValueError."""
        if header[:1] == b"\0" and len(header) >= 5:
            return cls(int.from_bytes(header[1:5]), header[5:])
        if header[:1] == b"\1" and len(header) >= 17:
            return cls(UUID(bytes=header[1:17]), header[17:])
        raise ValueError("the record's schema id header holds neither a schema id nor a guid")

    def to_bytes(self) -> bytes:
        start = b"\1" + self.schema.bytes if isinstance(self.schema, UUID) else b"\0" + self.schema.to_bytes(4)
        return start + self.indexes


def id_header(headers: _Headers, part: str) -> bytes | None:
    """Return the last id header of the 'key' or the 'value'; None if that is missing or null."""
    name = ID_HEADERS[part]
    return next((value for key, value in reversed(headers) if key == name), None)


def may_have_schema_id(data: bytes, headers: _Headers, part: str = "value") -> bool:
    """Return whether a key or value begins with a zero byte and an id, or has an id header."""
    has_prefix = len(data) >= 5 and data[0] == 0 and any(data[1:5])
    return has_prefix or id_header(headers, part) is not None


def with_id_header(headers: _Headers, part: str, header: bytes | None) -> tuple[tuple[str, bytes | None], ...]:
    """Return the headers with this id header of the part, or with none."""
    if id_header(headers, part) == header:
        return tuple(headers)
    others = tuple(entry for entry in headers if entry[0] != ID_HEADERS[part])
    return others if header is None else (*others, (ID_HEADERS[part], header))


def split_indexes(payload: bytes) -> tuple[bytes, bytes]:
    """Return the message indexes of a Protobuf payload, and the message."""
    count, position = read_zigzag(payload, 0)
    for _ in range(count):
        position = read_zigzag(payload, position)[1]
    return payload[:position], payload[position:]
