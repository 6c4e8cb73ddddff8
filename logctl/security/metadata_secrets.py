"""Removes the secrets from records of the metadata log.

The log holds passwords in clear text and does not mark them, and a broker's plugin may have a setting of any name. So a
broker's setting keeps its value only if its name is known to be harmless. Brokers accept no unknown setting for a
topic, a group or client metrics.
"""

from __future__ import annotations

import re
from typing import Final

from logctl.security.secrets import HIDDEN, looks_secret
from logctl.wire.primitives import Buffer
from logctl.wire.records import build_batch, iter_records, read_header
from logctl.wire.stored.config_record import ConfigRecord
from logctl.wire.stored.framing import METADATA_RECORDS, UnknownRecord, metadata_record_bytes, read_metadata_record
from logctl.wire.stored.user_scram_credential_record import UserScramCredentialRecord

_BROKER: Final = 4
_HARMLESS: Final = re.compile(
    r"""(listener\.name\.[^.]+\.)?(
    (advertised\.)?listeners | listener\.security\.protocol\.map | sasl\.enabled\.mechanisms | metric\.reporters
    | ssl\.(cipher\.suites|client\.auth|enabled\.protocols|protocol|(key|trust)store\.(location|type))
    | background\.threads | num\.(io\.threads|network\.threads|recovery\.threads\.per\.data\.dir|replica\.fetchers)
    | compression\.(type|(gzip|lz4|zstd)\.level) | cordoned\.log\.dirs
    | (max\.decompressed\.message|message\.max)\.bytes
    | (follower|leader)\.replication\.throttled\.rate | replica\.alter\.log\.dirs\.io\.max\.bytes\.per\.second
    | min\.insync\.replicas | unclean\.leader\.election\.enable | replica\.lag\.time\.max\.ms
    | max\.connection\.creation\.rate | max\.connections(\.per\.ip(\.overrides)?)?
    | producer\.id\.expiration\.ms | transaction\.partition\.verification\.enable
    | errors\.deadletterqueue\.(auto\.create\.topics\.enable|topic\.name\.prefix)
    | follower\.fetch\.last\.tiered\.offset\.enable | log\.(cleanup\.policy|message\.timestamp\.type|preallocate)
    | (log|remote|group|share)\.[a-z.]+\.(ms|bytes|bytes\.per\.second|size|threads|ratio|factor|messages|enable)
    )""",
    re.VERBOSE,
)
_WITHOUT_SECRETS: Final = frozenset(METADATA_RECORDS) - {ConfigRecord.api_key, UserScramCredentialRecord.api_key}


def shown_value(resource_type: int, name: str, value: str) -> str:
    """Return the value of a setting, or HIDDEN if it may be a secret. `resource_type`: as in DescribeConfigs."""
    is_harmless = resource_type != _BROKER or _HARMLESS.fullmatch(name)
    return value if is_harmless and not looks_secret(name) else HIDDEN


def batch_without_secrets(batch: Buffer) -> Buffer:
    """Return a batch with the same offsets and times, in which secrets and records of unknown types have no content.
    Raises WireError for a damaged batch."""
    header = read_header(batch)
    records = list(iter_records(batch))
    values = [record.value if header.is_control else _without_secrets(record.value or b"") for record in records]
    if values == [record.value for record in records]:
        return batch
    fields = [(None, value, (), record.timestamp) for record, value in zip(records, values, strict=True)]
    return build_batch(fields, base_offset=header.base_offset, leader_epoch=header.leader_epoch)


def _without_secrets(value: bytes) -> bytes:
    if value[1] in _WITHOUT_SECRETS:
        return value
    record, version = read_metadata_record(value)
    match record:
        case ConfigRecord(value=str()):
            record.value = shown_value(record.resource_type, record.name, record.value or "")
        case UserScramCredentialRecord():
            record.salt = record.stored_key = record.server_key = b""
        case UnknownRecord():
            record = record._replace(raw=b"")
    return metadata_record_bytes(record, version)
