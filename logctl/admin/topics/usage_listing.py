"""The usage of topics as front ends show it."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping
from typing import Annotated, Any, Final, TypedDict

from logctl.admin.listings.cells import limit_value
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, unit_of
from logctl.admin.listings.units import count_text, duration_text, size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.partitions.unread import UnreadCount
from logctl.common.advice import Command

_READERS_SHOWN: Final = 20

FEW_TOPICS: Final = 20
"""Up to this number of topics, `topic describe` shows their usage by default."""


class ReadingGroup(TypedDict):
    group: str
    running: Annotated[bool, "whether the group has a member that reads the topic, or that may be about to"]
    members: Annotated[int, "number of the group's members that are assigned partitions of the topic"]
    hosts: Annotated[list[str], "the hosts of those members"]
    lag: Annotated[int | None, "the group's lag in the topic; null: unknown"]
    records_without_offset: Annotated[int, "records in partitions where the group has no offset; `lag` omits them"]
    unreported_partitions: Annotated[int, "number of partitions whose end is unknown; `lag` omits them"]
    at_end: Annotated[bool, "whether the group has committed the end of every partition of the topic"]
    last_commit_ms: Annotated[int | None, "when a group that is not running last committed in the topic; null: unknown"]


class TopicUsage(TypedDict):
    size_bytes: Annotated[int | None, "size of one copy of the topic's records, local or remote; null: unknown"]
    records: Annotated[int | None, "number of offsets in the topic, an upper limit of its records; null: unknown"]
    last_write_ms: Annotated[int | None, "the newest record timestamp; null: never written, or see last_write_doubt"]
    last_write_doubt: Annotated[str | None, "why the last write is unknown; null if it is known, or there was none"]
    timestamp_type: Annotated[str | None, "CreateTime: producers set the timestamps; LogAppendTime: brokers do"]
    cleanup_policy: str | None
    retention_ms: Annotated[int | None, "-1: no limit; null: unknown"]
    retention_bytes: Annotated[int | None, "-1: no limit; null: unknown"]
    readers: Annotated[list[ReadingGroup], "the groups with an offset or an assignment in the topic"]
    readers_complete: Annotated[
        bool, "whether all groups could be checked; false for internal topics: brokers read them"
    ]
    application: Annotated[str | None, "the Kafka Streams application whose internal topic this is; null: none"]


def last_write_text(usage: Mapping[str, Any]) -> str:
    """Return '3 d ago', 'never' or 'unknown'. Earlier recordings of the dashboard lack the fields."""
    if usage.get("last_write_ms") is None:
        return "unknown" if usage.get("last_write_doubt", True) else "never"
    return ago_text(usage["last_write_ms"])


def memberless_text(last_commit_ms: int | None) -> str:
    """Describe a group without members. It need not be idle: consumers that assign their partitions are no members."""
    return "no members" + ("" if last_commit_ms is None else f", last commit {ago_text(last_commit_ms)}")


def ago_text(at_ms: int) -> str:
    """Return '3 d ago'."""
    return f"{duration_text(max(0, time.time() * 1000 - at_ms))} ago"


def _retention_text(usage: Mapping[str, Any]) -> str | None:
    from logctl.admin.topics.figures import retention_text

    return retention_text(usage)


def retained_ms(usage: Mapping[str, Any]) -> float | None:
    """Return the age at which records are deleted: infinite without a limit, as in a topic that is only compacted."""
    policy = usage.get("cleanup_policy")
    return None if policy is None else limit_value(usage["retention_ms"] if "delete" in policy else -1)


def _reader_names(usage: Mapping[str, Any]) -> str:
    names = join_names(reader["group"] + ("" if reader["running"] else " (no members)") for reader in usage["readers"])
    if not names and usage.get("application"):
        names = f"{usage['application']} (Kafka Streams)"
    if usage["readers_complete"]:
        return names or "none"
    return f"{names}, maybe more" if names else "unknown"


def _column(title: str, field: str, text: Callable[[Mapping[str, Any]], object], spare: int = 0) -> Column:
    return Column(
        title,
        lambda item: text(item["usage"]),
        True,
        value=lambda item: item["usage"][field],
        spare=spare,
        unit=unit_of(field),
    )


USAGE_COLUMNS: Final = (
    _column("SIZE", "size_bytes", lambda usage: size_text(usage["size_bytes"])),
    _column("RECORDS", "records", lambda usage: count_text(usage["records"]), USEFUL),
    _column("LAST-WRITE", "last_write_ms", last_write_text),
    _column("RETENTION", "retention_ms", _retention_text, DETAIL)._replace(
        value=lambda item: -1 if (age_ms := retained_ms(item["usage"])) == math.inf else age_ms,
        key=lambda item: retained_ms(item["usage"]),
    ),
    Column(
        "READERS",
        lambda item: _reader_names(item["usage"]),
        value=lambda item: ",".join(reader["group"] for reader in item["usage"]["readers"]),
        unit="names",
        key=lambda item: len(item["usage"]["readers"]) or int(bool(item["usage"].get("application"))),
        is_minimum=lambda item: not item["usage"]["readers_complete"],
    ),
)


def usage_lines(usage: Mapping[str, Any]) -> list[str]:
    """Return a line with the topic's known figures, and a line for each reader."""
    records, retention, doubt = usage["records"], _retention_text(usage), usage["last_write_doubt"]
    bound = "up to " if records and "compact" in (usage["cleanup_policy"] or "") else ""
    figures = [
        *([] if usage["size_bytes"] is None else [f"size {size_text(usage['size_bytes'])}"]),
        *([] if records is None else [f"{bound}{counted(records, 'record')}"]),
        f"last write {last_write_text(usage)}" + (f" ({doubt})" if doubt else ""),
        *([] if retention is None else [f"retention {retention}"]),
    ]
    readers = usage["readers"]
    lines = [", ".join(figures), *map(_reader_line, readers[:_READERS_SHOWN])]
    if len(readers) > _READERS_SHOWN:
        lines.append(
            f"read by {counted(len(readers) - _READERS_SHOWN, 'more group')}: see {Command('group lag --topic TOPIC')}"
        )
    if usage.get("application"):
        lines.append(f"internal topic of the Kafka Streams application {usage['application']}")
    if not usage["readers_complete"]:
        lines.append("brokers, or groups that could not be checked, may also read the topic")
    return lines if lines[1:] else [*lines, "read by no group"]


def _reader_line(reader: ReadingGroup) -> str:
    state = counted(reader["members"], "member") if reader["members"] else "running"
    if hosts := reader.get("hosts"):
        state += f" on {join_names(hosts, 2)}"
    if not reader["running"]:
        state = memberless_text(reader.get("last_commit_ms"))
    omitted = reader.get("records_without_offset", 0), reader.get("unreported_partitions", 0)
    lag = "unknown" if reader["lag"] is None else UnreadCount(reader["lag"], *omitted).lag_text
    return f"read by group {reader['group']}: {state}, lag {lag}"
