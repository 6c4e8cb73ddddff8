"""The judgement of whether a topic is in use, for `topic list --idle`, the previews of deletions, and playbooks.

A topic is in use after its newest sign of use. It is idle only if there is neither such a sign nor a doubt. Brokers
report neither when a topic was created, nor when a record arrived, unless the topic has LogAppendTime. So an empty
topic proves nothing, and the timestamps of producers are believed only where nothing contradicts them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.topics.usage_listing import TopicUsage

if TYPE_CHECKING:
    from logctl.admin.groups.commit_times import GroupActivity


class UseDoubt(TypedDict):
    reason: str
    at_ms: Annotated[int | None, "when the topic may have been used; null: at any time"]
    hides_writes: Annotated[bool, "whether only writes are in doubt, which a comparison of end offsets would show"]


class TopicUse(TypedDict):
    last_use_ms: Annotated[int, "the newest write or commit; the present while a group reads; 0 without a sign of use"]
    doubts: Annotated[list[UseDoubt], "why the topic may have been used later"]


def last_use_ms(times_ms: Iterable[int | None], is_running: bool, now_ms: int) -> int:
    """Return the time of the newest sign of use, or 0. `times_ms`: of writes and commits, where they are known."""
    return now_ms if is_running else max(filter(None, times_ms), default=0)


def topic_use(name: str, usage: TopicUsage, activity: GroupActivity, now_ms: int) -> TopicUse:
    """Return the newest sign of a topic's use, and the doubts about later use."""
    readers = usage["readers"]
    times_ms = [
        usage["last_write_ms"],
        *(reader["last_commit_ms"] for reader in readers),
        *(activity.commits_ms.get((reader["group"], name)) for reader in readers),
    ]
    is_running = bool(usage["application"]) or any(reader["running"] for reader in readers)
    doubts = list(_read_doubts(usage, activity))
    if reason := _write_doubt(usage, now_ms):
        doubts.append(UseDoubt(reason=reason, at_ms=None, hides_writes=True))
    return {"last_use_ms": last_use_ms(times_ms, is_running, now_ms), "doubts": doubts}


def doubt_since(use: TopicUse, since_ms: int) -> str:
    """Return why a topic may have been used since that time, or ''."""
    return next(
        (doubt["reason"] for doubt in use["doubts"] if doubt["at_ms"] is None or doubt["at_ms"] >= since_ms), ""
    )


def _read_doubts(usage: TopicUsage, activity: GroupActivity) -> Iterator[UseDoubt]:
    groups = {reader["group"] for reader in usage["readers"]}
    if not usage["readers_complete"]:
        yield UseDoubt(reason="some groups could not be checked", at_ms=None, hides_writes=False)
    if groups - activity.searched:
        reason = "the times of commits could not be read from __consumer_offsets"
        yield UseDoubt(reason=reason, at_ms=None, hides_writes=False)
    if changes_ms := [activity.changed[group] for group in groups if group in activity.changed]:
        reason = "a group with offsets in the topic had members in that time"
        yield UseDoubt(reason=reason, at_ms=max(changes_ms), hides_writes=False)


def _write_doubt(usage: TopicUsage, now_ms: int) -> str:
    """Return why the timestamps may hide a write, or ''. A commit at the end of all partitions proves that nothing was
    written since, whatever the timestamps say."""
    if any(reader["at_end"] for reader in usage["readers"]):
        return ""
    if usage["last_write_ms"] is None:
        return usage["last_write_doubt"] or "never written, and brokers do not report a topic's age"
    retention_ms, is_deleted = usage["retention_ms"], "delete" in (usage["cleanup_policy"] or "")
    is_overdue = is_deleted and retention_ms is not None and 0 <= retention_ms < now_ms - usage["last_write_ms"]
    if is_overdue and usage["timestamp_type"] != "LogAppendTime":
        return "the records are older than the retention allows, so they may have just been written"
    return ""
