"""The values of the records of one metadata batch as bytes, and back.

A broker that comes or goes changes thousands of partitions in a few ways, and no partition has its new leader before
the whole batch is written and read. A PartitionChangeRecord is

    frame (3 bytes)   partition (4)   topic id (16)   the change, as tagged fields

so each distinct change is encoded or decoded once. Records with the same change share their lists.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final

from logctl.engine.controller.partition_change_builder import for_partition
from logctl.wire.stored.framing import metadata_record_bytes, read_metadata_record
from logctl.wire.stored.partition_change_record import PartitionChangeRecord

VersionOf = Callable[[int], int]
"""The version to write a record type in."""

_HEAD: Final = struct.Struct(">3si16s")
_FRAMES: Final = frozenset(
    metadata_record_bytes(PartitionChangeRecord(), version)[:3] for version in PartitionChangeRecord.versions
)


def encode_values(records: Sequence[Any], version_of: VersionOf) -> list[bytes]:
    """Raises ValueError for a version that a record does not have."""
    values = []
    known: dict[tuple[int, ...], tuple[bytes, bytes]] = {}
    for record in records:
        if type(record) is not PartitionChangeRecord:
            values.append(metadata_record_bytes(record, version_of(record.api_key)))
            continue
        identity = _identity_of_change(record)
        if (found := known.get(identity)) is None:
            value = metadata_record_bytes(record, version_of(record.api_key))
            found = known[identity] = value[:3], value[_HEAD.size :]
        values.append(_HEAD.pack(found[0], record.partition_id, record.topic_id) + found[1])
    return values


def _identity_of_change(record: PartitionChangeRecord) -> tuple[int, ...]:
    """Equal for the copies that `for_partition` makes of a record, as long as these exist."""
    return (
        record.leader,
        record.leader_recovery_state,
        id(record.isr),
        id(record.replicas),
        id(record.removing_replicas),
        id(record.adding_replicas),
        id(record.directories),
        id(record.eligible_leader_replicas),
        id(record.last_known_elr),
    )


def decode_values(values: Iterable[bytes]) -> list[Any]:
    """Raises MalformedMessage."""
    records: list[Any] = []
    known: dict[bytes, Any] = {}
    for value in values:
        frame = value[:3]
        if frame not in _FRAMES or len(value) <= _HEAD.size:
            records.append(read_metadata_record(value)[0])
            continue
        change = frame + value[_HEAD.size :]
        found: Any = known.get(change)
        if found is None:
            found = known[change] = read_metadata_record(value)[0]
        _, number, topic_id = _HEAD.unpack_from(value)
        records.append(for_partition(found, topic_id, number))
    return records
