"""The headers in which Spring and Spring Cloud Stream store big-endian numbers, as text for filters and views."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

_PREFIXES: Final = ("kafka_dlt-original-", "kafka_original-", "x-original-")
_SIZES: Final = {"partition": (4,), "offset": (8,), "timestamp": (8,)}
NUMBER_HEADERS: Final[dict[str, tuple[int, ...]]] = {
    **{prefix + field: sizes for prefix in _PREFIXES for field, sizes in _SIZES.items()},
    "kafka_deliveryAttempt": (4,),
    "retry_topic-attempts": (1, 4),
    "retry_topic-backoff-timestamp": (6, 8),
    "retry_topic-original-timestamp": (6, 8),
}
"""The sizes in bytes that the number may have, by the header's name."""
NAME_PARTS: Final = ("original-", "kafka_deliveryAttempt", "retry_topic-")
"""Each of the names contains one of these texts."""


def readable_header(name: str, value: bytes) -> bytes:
    """Return the digits of a header that holds a binary number, and any other value as it is. A value that begins
    with a printable character is text, such as digits or a mask."""
    if len(value) not in NUMBER_HEADERS.get(name, ()) or 0x20 <= value[0] < 0xFF:
        return value
    return b"%d" % int.from_bytes(value, signed=True)


def readable_headers(headers: Iterable[tuple[str, bytes | None]]) -> list[tuple[str, bytes | None]]:
    """Return the headers with digits in place of binary numbers."""
    return [(name, value and readable_header(name, value)) for name, value in headers]
