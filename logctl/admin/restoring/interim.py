"""Works out the settings that a topic needs while a restore writes its records.

Other brokers refuse many settings, and sites limit their values. So a setting differs from its final value only if the
records need that. A *margin* is an interim setting without which the restore will probably succeed too.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

KEPT_SETTINGS: Final = {
    "retention.ms": "-1",
    "retention.bytes": "-1",
    "cleanup.policy": "delete",
    "message.timestamp.type": "CreateTime",
}
"""With these values a cluster deletes no record, and replaces no timestamp."""

_BEFORE, _AFTER, _DIFFERENCE = (f"message.timestamp.{side}.max.ms" for side in ("before", "after", "difference"))
TIMESTAMP_LIMITS: Final = (_BEFORE, _AFTER, _DIFFERENCE)
RECORD_SETTINGS: Final = (*KEPT_SETTINGS, *TIMESTAMP_LIMITS, "max.message.bytes", "segment.bytes", "compression.type")
"""These decide whether a topic accepts records, and keeps them unchanged."""

UNLIMITED: Final = (1 << 63) - 1
INTERIM_TIMESTAMP_LIMIT: Final = str(UNLIMITED - 1)
"""Admits every timestamp, but differs from the largest value, which operators and other commands set."""
UNFINISHED_SIGN: Final = {**KEPT_SETTINGS, _BEFORE: INTERIM_TIMESTAMP_LIMIT}
"""Marks an unfinished restore on logctl brokers. Releases up to 0.6.0 set these values on all brokers, and
recognise an unfinished restore only by all of them."""

USUAL_BATCH_BYTES: Final = 1_048_588
REQUEST_BYTES: Final = 100 << 20
_HOUR_MS: Final = 3_600_000
_RESTORE_MS: Final = 23 * _HOUR_MS
"""The time for which no record should expire. A retention that a restore has raised already leaves a day."""


class RecordFacts(NamedTuple):
    """Describes the records to restore. `age_ms`: of the oldest batch. `ahead_ms`: how far the newest timestamp lies
    in the future, if that is known. `partition_bytes`, `batch_bytes`: the largest sizes. `needs_deletion`: the topic
    is trimmed first, or gets records without a key."""

    age_ms: int
    ahead_ms: int | None
    partition_bytes: int
    batch_bytes: int
    codecs: Collection[str] = ()
    needs_deletion: bool = False


def has_interim_settings(configs: Mapping[str, str]) -> bool:
    """Return whether a topic's settings mark an unfinished restore; see also `unfinished.py`."""
    return any(configs.get(name) == INTERIM_TIMESTAMP_LIMIT for name in TIMESTAMP_LIMITS)


def limit_of(values: Mapping[str, str], name: str) -> int:
    """Return a topic's limit. A limit that the cluster does not report has its usual value."""
    value = values.get(name, "")
    return int(value) if value.isdecimal() else USUAL_BATCH_BYTES if name == "max.message.bytes" else UNLIMITED


def is_compacting(values: Mapping[str, str]) -> bool:
    return "compact" in values.get("cleanup.policy", "")


def is_expiring(values: Mapping[str, str]) -> bool:
    return "delete" in values.get("cleanup.policy", "delete")


def needed_settings(facts: RecordFacts, values: Mapping[str, str]) -> dict[str, str]:
    """Return the settings without which a topic with these effective values would refuse or change the records."""
    needed = _batch_limits(facts.batch_bytes, values) | _timestamp_limits(facts.age_ms, facts.ahead_ms or 0, values)
    if facts.batch_bytes and values.get("message.timestamp.type") != "CreateTime":
        needed["message.timestamp.type"] = "CreateTime"
    if facts.needs_deletion and is_compacting(values):
        needed["cleanup.policy"] = "delete"
        if not is_expiring(values):
            needed |= _retention_limits(facts, values)
    return needed


def margin_settings(facts: RecordFacts, values: Mapping[str, str]) -> dict[str, str]:
    """Return the settings that allow for the time that the restore takes, for the older records within a batch, and
    for batches that grow when they are encoded again."""
    if not facts.batch_bytes:
        return {}
    margins = _batch_limits(2 * facts.batch_bytes, values)
    margins |= _timestamp_limits(UNLIMITED, UNLIMITED if facts.ahead_ms is None else facts.ahead_ms, values)
    codec = values.get("compression.type", "producer")
    if codec != "producer" and set(facts.codecs) - {"none" if codec == "uncompressed" else codec}:
        margins["compression.type"] = "producer"
    return margins | (_retention_limits(facts, values) if is_expiring(values) else {})


def _batch_limits(size_bytes: int, values: Mapping[str, str]) -> dict[str, str]:
    return _raised(dict.fromkeys(("max.message.bytes", "segment.bytes"), min(size_bytes, REQUEST_BYTES)), values)


def _timestamp_limits(age_ms: int, ahead_ms: int, values: Mapping[str, str]) -> dict[str, str]:
    exceeded = _raised({_BEFORE: age_ms, _AFTER: ahead_ms, _DIFFERENCE: max(age_ms, ahead_ms)}, values)
    return dict.fromkeys(exceeded, str(UNLIMITED))


def _retention_limits(facts: RecordFacts, values: Mapping[str, str]) -> dict[str, str]:
    wanted = {"retention.ms": facts.age_ms + _RESTORE_MS + -facts.age_ms % _HOUR_MS}
    return _raised(wanted | {"retention.bytes": 2 * facts.partition_bytes}, values)


def _raised(wanted: Mapping[str, int], values: Mapping[str, str]) -> dict[str, str]:
    return {name: str(value) for name, value in wanted.items() if value > limit_of(values, name)}
