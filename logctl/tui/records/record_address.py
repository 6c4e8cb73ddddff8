"""The address of a topic, a partition or a record: TOPIC[:PARTITION[@OFFSET]]."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from logctl.admin.partitions.partitions import parse_place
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
    if at and ":" not in rest and re.fullmatch(r".+-[0-9]+", rest):
        rest = ":".join(rest.rsplit("-", 1))
    topic, partition = parse_place(rest) if ":" in rest else (rest, None)
    check_name(topic)
    if not at:
        return RecordAddress(topic, partition)
    if partition is None:
        raise UsageError("an offset can be given only together with a partition", _FORMS)
    if not (offset.isascii() and offset.isdigit()) or len(offset) > 19 or int(offset) >> 63:
        raise UsageError(f"{offset!r} is not an offset", _FORMS)
    return RecordAddress(topic, partition, int(offset))
