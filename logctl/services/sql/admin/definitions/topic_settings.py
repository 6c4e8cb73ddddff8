"""The settings of the topic that a CREATE statement makes. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.common.advice import Command
from logctl.services.sql.model.continuous.plan import SqlRelation

_KAFKA_RETENTION_MS: Final = 7 * 24 * 3_600_000
_UNLIMITED: Final = -1
KEPT_UPDATES: Final = {
    "min.compaction.lag.ms": str(3_600_000),
    "segment.bytes": str(64 << 20),
    "segment.ms": str(36_500 * 24 * 3_600_000),
}
"""Leaves a table's updates to its readers for an hour. Segments must not roll by time: a commit marker would close a
segment of results with old timestamps, which the cleaner could then compact at once."""


def topic_settings(relation: SqlRelation, retention_ms: int | None) -> dict[str, str]:
    """Return the cleanup policy and the retention. `retention_ms`: the property RETENTION_MS.

    Without a retention in the statement, a table of windows is only compacted: the broker's default would delete the
    results for old records at once."""
    if retention_ms is None:
        return {"cleanup.policy": "compact" if relation.kind == "TABLE" else "delete"}
    if retention_ms != _UNLIMITED:
        retention_ms = max(retention_ms, relation.window_retention_ms or 0)
    return {
        "cleanup.policy": "compact,delete" if relation.kind == "TABLE" else "delete",
        "retention.ms": str(retention_ms),
    }


def result_settings(sink: SqlRelation, retention_ms: int | None, source: Mapping[str, str]) -> dict[str, str]:
    """Return the settings of a query's result topic. `source`: the settings made on the topic of the first input.

    As in ksqlDB, the RETENTION of a window can only lengthen the retention that the topic would have otherwise."""
    if retention_ms is None and sink.window_retention_ms is not None:
        retention_ms = max(int(source.get("retention.ms", _KAFKA_RETENTION_MS)), sink.window_retention_ms)
    inherited = ("max.message.bytes", "retention.ms") if sink.kind == "STREAM" else ("max.message.bytes",)
    settings = topic_settings(sink, retention_ms) | {"message.timestamp.type": "CreateTime"}
    return settings | {name: source[name] for name in inherited if name in source and name not in settings}


def retention_difference(relation: SqlRelation, retention_ms: int, actual: Mapping[str, str]) -> str:
    """Return why a topic with the `actual` settings does not carry out RETENTION_MS; empty if it does."""
    wanted = topic_settings(relation, retention_ms)["retention.ms"]
    if actual.get("retention.ms") != wanted:
        setting = f"has retention.ms={actual['retention.ms']}" if "retention.ms" in actual else "shows no retention.ms"
        return f"topic {relation.topic} {setting}, but the CREATE statement needs {wanted}"
    if retention_ms != _UNLIMITED and "delete" not in actual.get("cleanup.policy", "delete"):
        return f"topic {relation.topic} has cleanup.policy={actual['cleanup.policy']}, under which no record expires"
    return ""


def alter_command(topic: str, settings: Mapping[str, str]) -> str:
    """Return the command that gives the topic these settings, quoted for a message."""
    flags = [word for name, value in settings.items() for word in ("--config", f"{name}={value}")]
    return str(Command(t"topic alter {topic} {flags}"))
