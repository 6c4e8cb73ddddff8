"""The records of internal topics as documents: a type or version, and the fields under Apache's names."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from logctl.wire.json_form import json_form
from logctl.wire.primitives import Buffer, MalformedMessage
from logctl.wire.records import Record
from logctl.wire.schema import Message
from logctl.wire.stored import framing
from logctl.wire.stored.consumer_protocol_assignment import ConsumerProtocolAssignment
from logctl.wire.stored.consumer_protocol_subscription import ConsumerProtocolSubscription
from logctl.wire.stored.framing import ControlKind, CoordinatorRecordSerde, UnknownRecord
from logctl.wire.stored.group_metadata import GroupMetadataValue

Document = dict[str, Any]


class Decoded(NamedTuple):
    """Documents, or a sentence in their place. None: there is nothing to show."""

    key: Document | str | None
    value: Document | str | None


Decoder = Callable[[Record], Decoded]


def metadata_record(record: Record) -> Decoded:
    """A record of the metadata log."""
    try:
        message, version = framing.read_metadata_record(record.value or b"")
    except MalformedMessage as wrong:
        return Decoded(None, f"Error at {record.offset}, skipping. {wrong}")
    if isinstance(message, UnknownRecord):
        return Decoded(None, f"Error at {record.offset}, skipping. Unknown metadata id {message.api_key}")
    kind = re.sub(r"(?<=.)(?=[A-Z])", "_", type(message).__name__).upper()
    return Decoded(None, {"type": kind, "version": version, "data": json_form(message, version)})


def _coordinator(serde: CoordinatorRecordSerde) -> Decoder:
    def decode(record: Record) -> Decoded:
        if record.key is None:
            return Decoded(f"Error at offset {record.offset}, skipping. The record has no key", None)
        try:
            key, value, version = serde.read(record.key, record.value)
        except MalformedMessage as wrong:
            return Decoded(f"Error at offset {record.offset}, skipping. {wrong}", None)
        if isinstance(key, UnknownRecord):
            return Decoded(f"Unknown record type {key.api_key} at offset {record.offset}, skipping.", None)
        if isinstance(value, UnknownRecord):
            return Decoded(
                f"Error at offset {record.offset}, skipping. "
                f"Unknown schema version {version} of the coordinator record's value",
                None,
            )
        shown = {"type": str(key.api_key), "data": json_form(key, 0)}
        if value is None:
            return Decoded(shown, "<DELETE>")
        return Decoded(shown, {"version": str(version), "data": value_form(value, version)})

    return decode


def value_form(value: Message, version: int) -> Document:
    """Return the fields of a value, also those of the messages that the members of a consumer group embed."""
    form = json_form(value, version)
    if isinstance(value, GroupMetadataValue) and value.protocol_type == "consumer":
        for one, shown in zip(value.members, form["members"], strict=True):
            shown["subscription"] = _embedded(ConsumerProtocolSubscription, one.subscription) or shown["subscription"]
            shown["assignment"] = _embedded(ConsumerProtocolAssignment, one.assignment) or shown["assignment"]
    return form


def _embedded(kind: type[Message], data: Buffer) -> Document | None:
    """A message behind its version; None where it is none."""
    version = int.from_bytes(data[:2], "big")
    if len(data) < 2 or version not in kind.versions:
        return None
    try:
        return json_form(kind.decode(data, version, 2)[0], version)
    except MalformedMessage:
        return None


DECODERS: Final[dict[str, Decoder]] = {
    "offsets-decoder": _coordinator(framing.GROUPS),
    "transaction-log-decoder": _coordinator(framing.TRANSACTIONS),
    "cluster-metadata-decoder": metadata_record,
    "share-group-state-decoder": _coordinator(framing.SHARE_STATE),
}
"""By the options of kafka-dump-log."""


def control_record(record: Record) -> tuple[str, Document]:
    """The kind of a control record, as Apache names it, and its fields."""
    try:
        kind, message = framing.read_control_record(record.key or b"", record.value or b"")
    except MalformedMessage as wrong:
        return f"UNREADABLE({wrong})", {}
    if isinstance(message, UnknownRecord):
        return f"UNKNOWN({kind})", {}
    version = min(getattr(message, "version", 0), message.versions.highest)
    return ControlKind(kind).name, json_form(message, version)
