"""The record formats and customary topic names of Kafka Connect, schema registries, MirrorMaker 2 and logctl. Pure."""

from __future__ import annotations

import json
import re
import struct
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

if TYPE_CHECKING:
    from logctl.wire.records import Record

HEARTBEATS_ROLE: Final = "heartbeats"
CHECKPOINTS_ROLE: Final = "checkpoints"
OFFSET_SYNCS_ROLE: Final = "offset syncs"

MIRROR_MAKER_LAYOUTS: Final = {
    HEARTBEATS_ROLE: ({"sourceClusterAlias": "s", "targetClusterAlias": "s"}, {"version": "h", "timestamp": "q"}),
    CHECKPOINTS_ROLE: (
        {"group": "s", "topic": "s", "partition": "i"},
        {"version": "h", "upstreamOffset": "q", "offset": "q", "metadata": "s"},
    ),
    OFFSET_SYNCS_ROLE: ({"topic": "s", "partition": "i"}, {"upstreamOffset": "q", "offset": "q"}),
}
"""The fields of key and value, each with its code of `struct`, or 's' for a string."""
_Shape = Mapping[str, "_Shape"] | type | tuple[str, ...]
"""Of a JSON value: an object with at least these fields, a type, or the possible texts."""
_CONNECT_CONFIGS: Final[Mapping[str, _Shape]] = {
    r"connector-.*": {"properties": {"connector.class": str}},
    r"task-.*-\d+": {"properties": {"task.class": str}},
    r"commit-.*": {"tasks": int},
    r"target-state-.*": {"state": ("STARTED", "PAUSED", "STOPPED")},
    r"tasks-fencing-.*": {"task-count": int},
    r"session-key": {"key": str, "algorithm": str, "creation-timestamp": int},
    r"restart-connector-.*": {"include-tasks": bool},
    r"logger-cluster-.*": {"level": str},
}
"""The keys of Apache's KafkaConfigBackingStore, each with fields that its value always has."""
_CONNECT_STATUSES: Final[Mapping[str, _Shape]] = {
    r"status-connector-.*|status-task-.*-\d+": {"state": str, "worker_id": str, "generation": int},
    r"status-topic-.*:connector-.*": {"topic": {"name": str, "connector": str}},
}
"""The same for KafkaStatusBackingStore."""


class ServiceFormat(NamedTuple):
    """`role`: as in `admin.plugins.StateTopic`. `names`: the customary names, as a regular expression. `fits` tests a
    key and a value, and may raise ValueError. `is_single`: the service creates the topic with one partition.
    `is_renamable`: the service can use a topic of any name."""

    role: str
    text: str
    names: str
    fits: Callable[[bytes, bytes | None], object]
    is_single: bool = True
    is_renamable: bool = True

    def holds(self, records: Sequence[Record]) -> bool:
        """Return whether all records have this format."""
        try:
            return all(
                self.fits(bytes(record.key or b""), None if record.value is None else bytes(record.value))
                for record in records
            )
        except ValueError, RecursionError:
            return False


def mirror_maker_fields(role: str, key: bytes, value: bytes | None) -> tuple[dict[str, Any], dict[str, Any] | None]:
    """Return the fields of a key and a value that have exactly MirrorMaker's layout. Raises ValueError."""
    key_codes, value_codes = MIRROR_MAKER_LAYOUTS[role]
    return _unpacked(key, key_codes), None if value is None else _unpacked(value, value_codes)


def _unpacked(data: bytes, codes: Mapping[str, str]) -> dict[str, Any]:
    fields: dict[str, Any] = {}
    position = 0
    try:
        for name, code in codes.items():
            if code == "s":
                code, position = f"{struct.unpack_from('>H', data, position)[0]}s", position + 2
            [value] = struct.unpack_from(f">{code}", data, position)
            fields[name] = value.decode() if isinstance(value, bytes) else value
            position += struct.calcsize(f">{code}")
    except struct.error, UnicodeDecodeError:
        position = -1
    if position != len(data) or fields.get("version"):
        raise ValueError("the record does not have MirrorMaker's format")
    return fields


def _payload(data: bytes) -> Any:
    """Return the JSON document. Connect before 3.0 could wrap it in an envelope with its schema."""
    document = json.loads(data)
    is_wrapped = isinstance(document, dict) and document.keys() == {"schema", "payload"}
    return document["payload"] if is_wrapped else document


def _has_fields(data: bytes | None, fields: set[str]) -> bool:
    return data is None or (isinstance(document := _payload(data), dict) and fields <= document.keys())


def _has_shape(document: object, shape: _Shape) -> bool:
    if isinstance(shape, type):
        return type(document) is shape
    if isinstance(shape, tuple):
        return document in shape
    return isinstance(document, dict) and all(_has_shape(document.get(name), shape[name]) for name in shape)


def _fits_keys(keys: Mapping[str, _Shape], key: bytes, value: bytes | None) -> bool:
    text = key.decode()
    return any(
        re.fullmatch(pattern, text, re.DOTALL) and (value is None or _has_shape(_payload(value), shape))
        for pattern, shape in keys.items()
    )


def _is_source_offset(key: bytes, value: bytes | None) -> bool:
    """The key is the connector's name and a source partition."""
    match _payload(key):
        case [str(), dict() | None]:
            return _has_fields(value, set())
    return False


def _is_registry_record(key: bytes, value: bytes | None) -> bool:
    return _has_fields(key, {"keytype", "magic"})


def _is_sql_record(key: bytes, value: bytes | None) -> bool:
    return bool(key) and _has_fields(value, {"version"})


def _is_sql_changelog_record(key: bytes, value: bytes | None) -> bool:
    """The key has the numbers of a step and of a part."""
    return re.fullmatch(rb"\d+:\d+/\d+", key) is not None


def _connect_names(word: str) -> str:
    """Also the names that a dedicated MirrorMaker gives to the topics of its workers."""
    return rf"(.*[-_.])?connect([-_.].*)?[-_.]{word}(s|es)?|(.*\.)?mm2-{word}s?\..+\.internal"


def _mirror_maker_format(role: str, names: str) -> ServiceFormat:
    return ServiceFormat(role, f"MirrorMaker's {role}", names, partial(mirror_maker_fields, role))


SERVICE_FORMATS: Final = (
    ServiceFormat(
        "config", "Kafka Connect's connectors", _connect_names("config"), partial(_fits_keys, _CONNECT_CONFIGS)
    ),
    ServiceFormat(
        "offset", "Kafka Connect's source offsets", _connect_names("offset"), _is_source_offset, is_single=False
    ),
    ServiceFormat(
        "status",
        "Kafka Connect's connector states",
        _connect_names("status"),
        partial(_fits_keys, _CONNECT_STATUSES),
        is_single=False,
    ),
    ServiceFormat("schemas", "a schema registry's schemas", "_schemas", _is_registry_record),
    ServiceFormat(
        "sql definitions", "logctl SQL's definitions", "_logctl_sql_definitions", _is_sql_record, is_renamable=False
    ),
    ServiceFormat("sql status", "logctl SQL's query states", "_logctl_sql_status", _is_sql_record, is_renamable=False),
    ServiceFormat(
        "sql changelog",
        "a logctl SQL query's state",
        r"_logctl_changelog_\w+",
        _is_sql_changelog_record,
        is_renamable=False,
    ),
    ServiceFormat(
        "team",
        "logctl's shared journal or rules",
        "_logctl_(journal|state|rules)",
        lambda key, value: True,  # the names are reserved, and readers skip malformed records
        is_renamable=False,
    ),
    _mirror_maker_format(HEARTBEATS_ROLE, r"(.+\.)?heartbeats"),
    _mirror_maker_format(CHECKPOINTS_ROLE, r".+\.checkpoints\.internal"),
    _mirror_maker_format(OFFSET_SYNCS_ROLE, r"(.+\.)?mm2-offset-syncs\..+\.internal"),
)


def is_query_outbox(topic: str) -> bool:
    """Return whether the topic has the results that a SQL query is about to write. No copy of it can be used."""
    return topic.startswith("_logctl_changelog_") and topic.endswith("_outbox")


def customary_format(topic: str) -> ServiceFormat | None:
    """Return the format that the name suggests. A name alone proves nothing: see `service_topics.py`."""
    return next((entry for entry in reversed(SERVICE_FORMATS) if re.fullmatch(entry.names, topic)), None)


def format_of(records: Sequence[Record], topic: str, partitions: int) -> ServiceFormat | None:
    """Return the service's format that all records have. Under an unusual name, the partition count must be the
    service's too, and tombstones alone prove nothing."""
    if (customary := customary_format(topic)) and customary.holds(records):
        return customary
    if all(record.value is None for record in records):
        return None
    possible = (entry for entry in SERVICE_FORMATS if entry.is_renamable and (partitions == 1 or not entry.is_single))
    return next((entry for entry in possible if entry.holds(records)), None)
