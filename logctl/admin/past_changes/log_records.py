"""What the batches and records of the metadata log say about resources. A secret is dropped here."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from logctl.admin.acls.rules import Rule, rule_of
from logctl.admin.listings.units import iso_time
from logctl.admin.past_changes import model
from logctl.security.metadata_secrets import shown_value
from logctl.security.secrets import HIDDEN
from logctl.wire.access_control import AccessControlEntry
from logctl.wire.primitives import Buffer, MalformedMessage
from logctl.wire.record_list import read_records
from logctl.wire.records import HEADER_BYTES, BatchHeader, iter_records, read_header
from logctl.wire.stored.framing import read_metadata_record

_SETTINGS_OF: Final = {2: "topic", 4: "broker", 16: "client-metrics", 32: "group"}
_PASSWORDS: Final = {1: "SCRAM-SHA-256 password", 2: "SCRAM-SHA-512 password"}
_LENGTH: Final = struct.Struct(">8xi")
_NO_OP_BYTES: Final = 72
_MANY_RECORDS: Final = 500


class Assignment(NamedTuple):
    """A value that a record gives to a field of a resource; None removes the field."""

    kind: str
    name: str
    field: str
    value: str | None
    principal: str = ""


def batches_in(data: Buffer) -> Iterator[tuple[BatchHeader, memoryview]]:
    """Yield the whole batches. An idle Apache controller writes two empty records a second, which are skipped unless
    they are the last batch."""
    view, at, skipped = memoryview(data), 0, -1
    while at + HEADER_BYTES <= len(view) and (end := at + 12 + _LENGTH.unpack_from(view, at)[0]) <= len(view):
        if end - at == _NO_OP_BYTES and view[at + 67] == 1 and view[at + 68] == 20:
            skipped = at
        elif end - at < HEADER_BYTES:
            raise MalformedMessage("a batch is shorter than its header")
        else:
            skipped = -1
            yield read_header(view, at), view[at:end]
        at = end
    if skipped >= 0:
        yield read_header(view, skipped), view[skipped : skipped + _NO_OP_BYTES]


def records_in(header: BatchHeader, batch: memoryview) -> list[Any]:
    """Return the metadata records of a batch. Raises WireError and MalformedMessage."""
    stored = () if header.is_control else read_records(batch) if header.count >= _MANY_RECORDS else iter_records(batch)
    return [read_metadata_record(record.value or b"")[0] for record in stored]


def assignment_of(record: Any) -> Assignment | None:
    """Return what a record of a setting, a quota, a password, a token or a feature assigns; None for other records."""
    match type(record).__name__:
        case "ConfigRecord" if kind := _SETTINGS_OF.get(record.resource_type):
            value = None if record.value is None else shown_value(record.resource_type, record.name, record.value)
            return Assignment(kind, record.resource_name or model.ALL_BROKERS, record.name, value)
        case "ClientQuotaRecord":
            name, principal = model.quota_resource((part.entity_type, part.entity_name) for part in record.entity)
            limit = None if record.remove else model.limit_text(record.value)
            return Assignment("quota", name, record.key, limit, principal)
        case "UserScramCredentialRecord" | "RemoveUserScramCredentialRecord":
            field, value = _PASSWORDS.get(record.mechanism, "password"), HIDDEN if hasattr(record, "salt") else None
            return Assignment("user", record.name, field, value, f"User:{record.name}")
        case "DelegationTokenRecord":
            return Assignment("token", record.token_id, "expires", iso_time(record.expiration_timestamp), record.owner)
        case "RemoveDelegationTokenRecord":
            return Assignment("token", record.token_id, "expires", None)
        case "FeatureLevelRecord":
            return Assignment("feature", record.name, "level", str(record.feature_level or "") or None)
    return None


def rule_in(record: Any) -> Rule:
    """Return the rule of an AccessControlEntryRecord."""
    pattern = record.resource_type, record.resource_name, record.pattern_type
    return rule_of(
        AccessControlEntry(*pattern, record.principal, record.host, record.operation, record.permission_type)
    )


def broker_step(record: Any) -> tuple[str, bool, bool] | None:
    """Return the broker whose state a record sets, whether it is fenced, and whether it is shutting down."""
    match type(record).__name__:
        case "RegisterBrokerRecord":
            return str(record.broker_id), record.fenced, record.in_controlled_shutdown
        case "BrokerRegistrationChangeRecord" if record.fenced or record.in_controlled_shutdown:
            return str(record.broker_id), record.fenced > 0, bool(record.in_controlled_shutdown)
        case "FenceBrokerRecord" | "UnfenceBrokerRecord" as name:
            return str(record.id), name == "FenceBrokerRecord", False
    return None
