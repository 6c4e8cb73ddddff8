"""The records of Kafka's coordinators and of MirrorMaker as JSON, and as Apache's message formatters print them."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.client.service_records import (
    CHECKPOINTS_ROLE,
    HEARTBEATS_ROLE,
    MIRROR_MAKER_LAYOUTS,
    OFFSET_SYNCS_ROLE,
    customary_format,
    mirror_maker_fields,
)
from logctl.wire.primitives import MalformedMessage
from logctl.wire.records import Record

if TYPE_CHECKING:
    from logctl.wire.stored.framing import CoordinatorRecord

Fields = dict[str, Any]
InternalReader = Callable[[Record], tuple[Fields, Fields | None]]
"""Returns the fields of a record's key and value; None for a tombstone. Raises ValueError."""

_COORDINATORS: Final = {
    "__consumer_offsets": "GROUPS",
    "__transaction_state": "TRANSACTIONS",
    "__share_group_state": "SHARE_STATE",
}
_TRANSACTION_STATES: Final = dict(
    enumerate(
        ("Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead",
         "PrepareEpochFence")
    )
)  # fmt: skip


class _MirrorMakerFormatter(NamedTuple):
    """`text`: what Apache prints."""

    role: str
    text: str


_MIRROR_MAKER: Final = {
    "HeartbeatFormatter": _MirrorMakerFormatter(
        HEARTBEATS_ROLE,
        "Heartbeat{{sourceClusterAlias={sourceClusterAlias}, targetClusterAlias={targetClusterAlias}, "
        "timestamp={timestamp}}}",
    ),
    "CheckpointFormatter": _MirrorMakerFormatter(
        CHECKPOINTS_ROLE,
        "Checkpoint{{consumerGroupId={group}, topicPartition={topic}-{partition}, upstreamOffset={upstreamOffset}, "
        "downstreamOffset={offset}, metadata={metadata}}}",
    ),
    "OffsetSyncFormatter": _MirrorMakerFormatter(
        OFFSET_SYNCS_ROLE,
        "OffsetSync{{topicPartition={topic}-{partition}, upstreamOffset={upstreamOffset}, downstreamOffset={offset}}}",
    ),
}
_COORDINATOR_FORMATTERS: Final[dict[str, tuple[str, Collection[int]]]] = {
    "OffsetsMessageFormatter": ("GROUPS", (0, 1)),
    "GroupMetadataMessageFormatter": ("GROUPS", (2,)),
    "ShareGroupMessageFormatter": ("GROUPS", range(10, 16)),
    "TransactionLogMessageFormatter": ("TRANSACTIONS", (0,)),
    "ShareGroupStateMessageFormatter": ("SHARE_STATE", (0, 1)),
}
"""The catalogue of each formatter, and the record types that the formatter prints."""
FORMATTERS: Final = (*_COORDINATOR_FORMATTERS, *_MIRROR_MAKER)


def internal_reader(topic: str) -> InternalReader | None:
    """Return the reader for a topic with the name of an internal topic. A user's topic may have one of MirrorMaker's
    names, so those readers accept only records that have exactly MirrorMaker's layout."""
    if topic in _COORDINATORS:
        return partial(_coordinator_fields, _COORDINATORS[topic])
    content = customary_format(topic)
    return partial(_mirror_maker_fields, content.role) if content and content.role in MIRROR_MAKER_LAYOUTS else None


def _stored(catalogue: str, record: Record) -> CoordinatorRecord:
    from logctl.wire.stored import framing

    serde: framing.CoordinatorRecordSerde = getattr(framing, catalogue)
    try:
        return serde.read(record.key or b"", record.value)
    except MalformedMessage as error:
        raise ValueError(str(error)) from None


def _coordinator_fields(catalogue: str, record: Record) -> tuple[Fields, Fields | None]:
    from logctl.admin.records.stored_records import value_form
    from logctl.wire.json_form import json_form
    from logctl.wire.stored.framing import UnknownRecord

    key, value, version = _stored(catalogue, record)
    if isinstance(key, UnknownRecord) or isinstance(value, UnknownRecord):
        raise _unknown_type(key.api_key, version)
    named = {"type": type(key).__name__.removesuffix("Key"), **json_form(key, 0)}
    if value is None:
        return named, None
    return named, {"version": version, **_with_state_name(value_form(value, version))}


def _unknown_type(record_type: int, version: int) -> ValueError:
    return ValueError(f"logctl does not know the record type {record_type} in version {max(0, version)}")


def _with_state_name(fields: Fields) -> Fields:
    """Return the fields with the name of a transaction's state in place of its number."""
    if "transactionStatus" in fields:
        fields["transactionStatus"] = _TRANSACTION_STATES.get(fields["transactionStatus"], fields["transactionStatus"])
    return fields


def _mirror_maker_fields(role: str, record: Record) -> tuple[Fields, Fields | None]:
    return mirror_maker_fields(role, record.key or b"", record.value)


def formatter_text(formatter: str, record: Record, masked: Callable[[Fields, Fields | None], Any]) -> bytes:
    """Return what Apache's formatter prints for a record; nothing for the record types that the formatter skips.
    `masked` returns the fields of key and value after the masking rules. Raises ValueError."""
    if formatter in _MIRROR_MAKER:
        role, text = _MIRROR_MAKER[formatter]
        fields: Fields = {}
        for names, part in zip(MIRROR_MAKER_LAYOUTS[role], masked(*_mirror_maker_fields(role, record)), strict=True):
            fields |= part if isinstance(part, dict) else dict.fromkeys(names, part or "null")
        return f"{text.format_map(fields)}\n".encode()
    from logctl.wire.json_form import json_form
    from logctl.wire.stored.framing import UnknownRecord

    if record.key is None:
        return b""
    catalogue, types = _COORDINATOR_FORMATTERS[formatter]
    key, value, version = _stored(catalogue, record)
    if isinstance(key, UnknownRecord) or key.api_key not in types:
        return b""
    if isinstance(value, UnknownRecord):
        raise _unknown_type(key.api_key, version)
    key_data, value_data = masked(
        json_form(key, 0), None if value is None else _with_state_name(json_form(value, version))
    )
    document = {
        "key": {"type": key.api_key, "data": key_data},
        "value": None if value is None else {"version": version, "data": value_data},
    }
    return json.dumps(document, ensure_ascii=False, separators=(",", ":")).encode()
