"""Which topics have been neither written nor read for a time, as `topic_use.py` judges."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.groups.commit_times import GroupActivity, group_activity
from logctl.admin.topics.service_topics import protected_topics
from logctl.admin.topics.topic_use import TopicUse, UseDoubt, doubt_since, topic_use
from logctl.admin.topics.topic_writers import observed_writes
from logctl.admin.topics.usage_listing import TopicUsage


class IdleTopics(NamedTuple):
    """The topics that are neither written nor read. `unchecked`: by topic, why it is unknown whether the topic is
    idle."""

    names: list[str]
    unchecked: dict[str, str]


def idle_topics(
    session: Session, topics: Sequence[Topic], usage: Mapping[str, TopicUsage], span_s: float, watch_s: float
) -> IdleTopics:
    """Return the topics without a write or a commit in the last `span_s`, without a running reader, and without growth
    in the next `watch_s`."""
    since_ms = max(0, int((time.time() - span_s) * 1000))
    uses = topic_uses(
        session, {topic.name: usage[topic.name] for topic in topics if not topic.internal}, since_ms, watch_s
    )
    doubts = {name: doubt_since(use, since_ms) for name, use in uses.items() if use["last_use_ms"] < max(1, since_ms)}
    unchecked = {topic: doubt for topic, doubt in doubts.items() if doubt}
    return IdleTopics([topic.name for topic in topics if doubts.get(topic.name) == ""], unchecked)


def topic_uses(session: Session, usage: Mapping[str, TopicUsage], since_ms: int, watch_s: float) -> dict[str, TopicUse]:
    """Return the use of each topic. Only for the topics that show no use since `since_ms` are the groups' records
    searched, and the end offsets watched for `watch_s`.

    Services read their own topics outside of groups, so those are always in use."""
    now_ms, unsearched = int(time.time() * 1000), GroupActivity({}, {}, set())
    uses = {name: topic_use(name, usage[name], unsearched, now_ms) for name in usage}
    quiet = [name for name, use in uses.items() if use["last_use_ms"] < (since_ms or now_ms)]
    held = protected_topics(session.cluster, quiet, session.renewed().deadline)
    groups = {reader["group"] for name in quiet if name not in held for reader in usage[name]["readers"]}
    activity = group_activity(session.cluster, groups, session.renewed().deadline, since_ms)
    uses |= {name: topic_use(name, usage[name], activity, now_ms) for name in quiet}
    for name, state in held.items():
        if state.is_certain:
            uses[name]["last_use_ms"] = now_ms
        else:
            uses[name]["doubts"].insert(0, UseDoubt(reason=state.reason, at_ms=None, hides_writes=False))
    unused = [name for name in quiet if uses[name]["last_use_ms"] < (since_ms or now_ms)]
    watched = [name for name in unused if not (since_ms and doubt_since(uses[name], since_ms))]
    for name, written_ms in observed_writes(session, watched, watch_s).items():
        uses[name]["last_use_ms"] = max(uses[name]["last_use_ms"], written_ms)
    return uses
