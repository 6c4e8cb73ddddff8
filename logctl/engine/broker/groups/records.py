"""Records of `__consumer_offsets` as entries and back; for their framing see `wire.stored.framing`.

Types: 0 and 1 committed offsets, 2 classic groups, and those of `KIND_OF_RECORD`. Other types are not decoded; the
coordinator keeps such records as they are. Versions are those Apache Kafka 4.3 writes.
"""

from __future__ import annotations

from functools import lru_cache
from struct import Struct
from typing import Any, Final

from logctl.engine.broker.coordinators.result import RecordToAppend
from logctl.wire.primitives import ZERO_UUID, uvarint_bytes
from logctl.wire.records import NewRecord
from logctl.wire.schema import Message
from logctl.wire.stored.framing import GROUPS, UnknownRecord, coordinator_record_bytes
from logctl.wire.stored.group_metadata import GroupMetadataValue
from logctl.wire.stored.offset_commit import OffsetCommitKey, OffsetCommitValue

LEGACY_OFFSET: Final = 0
KIND_OF_RECORD: Final = {
    **dict.fromkeys((3, 4, 5, 6, 7, 8, 16), "consumer"),
    **dict.fromkeys(range(10, 16), "share"),
    **dict.fromkeys((17, 19, 20, 21, 22, 23), "streams"),
}
"""The kind of group that each type of record belongs to; `shard._rules_type` names the rules of each kind."""
SERVED: Final = frozenset({LEGACY_OFFSET, 1, 2, *KIND_OF_RECORD})
NO_EXPIRY: Final = -1
_INT16: Final = Struct(">h")
_INT32: Final = Struct(">i")
_OFFSET_AND_EPOCH: Final = Struct(">hqi")  # behind the version of the value
_TIME: Final = Struct(">q")
_WITH_TOPIC_ID: Final = b"\1\0\x10"  # one tagged field, number 0, of 16 bytes
_WITHOUT: Final = b"\0"


def _value_version(value: Message | None) -> int:
    """What Apache writes: offsets in version 4, or 1 where the client set an expiry; classic groups in version 3."""
    if isinstance(value, OffsetCommitValue):
        return 4 if value.expire_timestamp == NO_EXPIRY else 1
    return 3 if isinstance(value, GroupMetadataValue) else 0


def encode(entry: RecordToAppend, timestamp: int) -> NewRecord:
    """The entry as a record to append."""
    if type(entry.value) is OffsetCommitValue and entry.value.expire_timestamp == NO_EXPIRY:
        return _offset_record(entry.key, entry.value, timestamp)
    key, value = coordinator_record_bytes(entry.key, entry.value, _value_version(entry.value))
    return NewRecord(key, value, timestamp=timestamp)


def _offset_record(key: Any, value: OffsetCommitValue, timestamp: int) -> NewRecord:
    """By hand what the general way writes, because there is one for every commit."""
    metadata = value.metadata.encode()
    has_topic_id = value.topic_id != ZERO_UUID
    data = (
        _OFFSET_AND_EPOCH.pack(4, value.offset, value.leader_epoch),
        uvarint_bytes(len(metadata) + 1),
        metadata,
        _TIME.pack(value.commit_timestamp),
        _WITH_TOPIC_ID + value.topic_id if has_topic_id else _WITHOUT,
    )
    return NewRecord(_offset_key(key.group, key.topic, key.partition), b"".join(data), (), timestamp)


@lru_cache(4096)
def _offset_key(group: str, topic: str, partition: int) -> bytes:
    names = [_INT16.pack(len(name)) + name for name in (group.encode(), topic.encode())]
    return _INT16.pack(1) + b"".join(names) + _INT32.pack(partition)


def decode(key: Any, value: Any) -> RecordToAppend | None:
    """The entry in a record, or None when its type is not ours. Raises MalformedMessage, or ValueError for a value
    version that came after this one."""
    kind = int.from_bytes(key[:2], "big", signed=True)
    if kind not in SERVED:
        return None
    read: Any = GROUPS.read(key, value)
    if isinstance(read.value, UnknownRecord):
        raise ValueError(f"a record of type {kind} has a value of version {read.version}, too new for this node")
    return _as_current(read.key, read.value) if kind == LEGACY_OFFSET else RecordToAppend(read.key, read.value)


def _as_current(key: Any, value: Any) -> RecordToAppend:
    """An offset of the oldest form in today's."""
    current = OffsetCommitKey(key.group, key.topic, key.partition)
    if value is None:
        return RecordToAppend(current, None)
    return RecordToAppend(
        current,
        OffsetCommitValue(offset=value.offset, metadata=value.metadata, commit_timestamp=value.commit_timestamp),
    )
