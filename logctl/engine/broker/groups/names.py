"""The partition of a group, and new ids for its members."""

from __future__ import annotations

from logctl.wire.offsets_topic import partition_for as partition_for
from logctl.wire.primitives import uuid_text

OFFSETS_TOPIC = "__consumer_offsets"


def classic_member_id(prefix: str, fresh: bytes) -> str:
    """A member id of the classic protocol: the client or instance id, and an RFC 4122 identifier in hexadecimal."""
    raw = bytearray(fresh)
    raw[6] = raw[6] & 0x0F | 0x40
    raw[8] = raw[8] & 0x3F | 0x80
    text = raw.hex()
    return f"{prefix}-{text[:8]}-{text[8:12]}-{text[12:16]}-{text[16:20]}-{text[20:]}"


def consumer_member_id(fresh: bytes) -> str:
    """A member id that the coordinator makes up in the consumer protocol."""
    return uuid_text(fresh)
