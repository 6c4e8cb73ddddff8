"""Which topics have been neither written nor read for a time.

Brokers report neither when a topic was created, nor when a record arrived, unless the topic has LogAppendTime. So the
timestamps of producers are believed only where nothing contradicts them, and the topics are also watched for a moment.
"""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.groups.commit_times import GroupActivity, group_activity
from logctl.admin.listings.wording import counted
from logctl.admin.topics.service_topics import protected_topics
from logctl.admin.topics.usage_listing import TopicUsage
from logctl.client.admin.partition_offsets import edges


class IdleTopics(NamedTuple):
    """The topics that are neither written nor read. `unchecked`: by topic, why it is unknown whether the topic is
    idle."""

    names: list[str]
    unchecked: dict[str, str]


def idle_topics(
    session: Session, topics: Sequence[Topic], usage: Mapping[str, TopicUsage], span_s: float, watch_s: float
) -> IdleTopics:
    """Return the topics without a write or a commit in the last `span_s`, without a running reader, and without growth
    in the next `watch_s`. Brokers, services and Kafka Streams applications read their own topics outside of groups, so
    those are never idle."""
    now_ms = int(time.time() * 1000)
    since_ms = max(0, now_ms - int(span_s * 1000))
    quiet = [topic for topic in topics if not topic.internal and not _is_used(usage[topic.name], since_ms)]
    held = protected_topics(session.cluster, [topic.name for topic in quiet], session.renewed().deadline)
    quiet = [topic for topic in quiet if topic.name not in held]
    groups = {reader["group"] for topic in quiet for reader in usage[topic.name]["readers"]}
    activity = group_activity(session.cluster, groups, session.renewed().deadline, since_ms)
    committed = {topic for (_, topic), at_ms in activity.commits_ms.items() if at_ms >= since_ms}
    doubts = {
        topic.name: idle_doubt(usage[topic.name], activity, now_ms) for topic in quiet if topic.name not in committed
    }
    idle = [topic for topic in quiet if doubts.get(topic.name) == ""]
    growing = _growing(session, idle, watch_s) if idle else set()
    unchecked = {topic: doubt for topic, doubt in doubts.items() if doubt}
    unchecked.update((topic, state.reason) for topic, state in held.items() if not state.is_certain)
    return IdleTopics([topic.name for topic in idle if topic.name not in growing], unchecked)


def _is_used(usage: TopicUsage, since_ms: int) -> bool:
    times_ms = [usage["last_write_ms"], *(reader["last_commit_ms"] for reader in usage["readers"])]
    is_recent = any(at_ms is not None and at_ms >= since_ms for at_ms in times_ms)
    return is_recent or bool(usage["application"]) or any(reader["running"] for reader in usage["readers"])


def idle_doubt(usage: TopicUsage, activity: GroupActivity, now_ms: int) -> str:
    """Return why a topic without signs of use may be in use, or ''. An old commit at the end of all partitions proves
    that nothing was written since, whatever the timestamps say."""
    groups = {reader["group"] for reader in usage["readers"]}
    if not usage["readers_complete"]:
        return "some groups could not be checked"
    if groups - activity.searched:
        return "the times of commits could not be read from __consumer_offsets"
    if groups & activity.changed:
        return "a group with offsets in the topic had members in that time"
    if any(reader["at_end"] for reader in usage["readers"]):
        return ""
    if usage["last_write_ms"] is None:
        return usage["last_write_doubt"] or "never written, and brokers do not report a topic's age"
    retention_ms, is_deleted = usage["retention_ms"], "delete" in (usage["cleanup_policy"] or "")
    is_overdue = is_deleted and retention_ms is not None and 0 <= retention_ms < now_ms - usage["last_write_ms"]
    if is_overdue and usage["timestamp_type"] != "LogAppendTime":
        return "the records are older than the retention allows, so they may have just been written"
    return ""


def _growing(session: Session, topics: Sequence[Topic], watch_s: float) -> set[str]:
    partitions = {topic.name: range(len(topic.partitions)) for topic in topics}
    before = edges(session.cluster, partitions, session.renewed().deadline, first=False)
    until_s = time.monotonic() + watch_s
    with session.front_end.progress() as show:
        while (left_s := until_s - time.monotonic()) > 0 and not (deadline := session.renewed().deadline).expired:
            show(f"watching {counted(len(topics), 'topic')} for writes, {left_s:.0f} s left")
            deadline.pause(min(1.0, left_s))
    after = edges(session.cluster, partitions, session.renewed().deadline, first=False)
    for error in (before.failures | after.failures).values():
        raise error
    return {topic for topic in partitions if before.end.of(topic) != after.end.of(topic)}
