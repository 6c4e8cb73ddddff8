"""Elements of ASN.1 in DER, as certificates and keys are written."""

from __future__ import annotations

from collections.abc import Iterator


def elements(data: bytes) -> Iterator[tuple[int, bytes, bytes]]:
    """The elements in a row: tag, content, and the whole element. Raises ValueError."""
    at = 0
    while at < len(data):
        begin, tag, length = at, data[at], data[at + 1] if at + 1 < len(data) else 0
        at += 2
        if length & 0x80:
            size = length & 0x7F
            length = int.from_bytes(data[at : at + size], "big")
            at += size
        if at + length > len(data):
            raise ValueError("the DER data of a key or certificate is truncated")
        yield tag, data[at : at + length], data[begin : at + length]
        at += length
