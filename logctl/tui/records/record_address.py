"""The address of a topic, a partition or a record: TOPIC[:PARTITION[@OFFSET]]."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from logctl.client.names import check_name
from logctl.common.errors import UsageError

_FORMS: Final = "use the form TOPIC, TOPIC:PARTITION or TOPIC:PARTITION@OFFSET"


class RecordAddress(NamedTuple):
    topic: str
    partition: int | None = None
    offset: int | None = None


def parse_address(text: str) -> RecordAddress:
    """Raises UsageError."""
    rest, at, offset = text.strip().partition("@")
    topic, colon, partition = rest.partition(":")
    if at and not colon and re.fullmatch(r".+-[0-9]+", rest):
        topic, colon, partition = rest.rpartition("-")
    check_name(topic)
    if at and not colon:
        raise UsageError("an offset can be given only together with a partition", _FORMS)
    return RecordAddress(
        topic,
        _number(partition, "a partition number", bits=31) if colon else None,
        _number(offset, "an offset", bits=63) if at else None,
    )


def _number(text: str, meaning: str, bits: int) -> int:
    if not (text.isascii() and text.isdigit()) or len(text) > 19 or int(text) >> bits:
        raise UsageError(f"{text!r} is not {meaning}", _FORMS)
    return int(text)
