"""Share and streams groups that cannot work as they are set up, whatever their lag is."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from logctl.admin.groups.dead_letters import ENABLE_SETTING, DeadLetterTopic
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.health.causes.model import Cause, Remedy, cause, change_remedy, positional, read_remedy
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC, SHARE_STATE_TOPIC
from logctl.client.admin.group_kinds import SHARE

if TYPE_CHECKING:
    from logctl.admin.groups.lag_figures import GroupLag


def setup_causes(evidence: Evidence) -> Iterator[Cause]:
    for lag in evidence.unassigned_groups:
        yield from _without_share_state(evidence, lag) if lag.group.kind == SHARE else [_unready(lag)]
    for group, topic in evidence.dead_letter_topics.items():
        if topic.fault:
            yield _dead_letters(group, topic)


def _unready(lag: GroupLag) -> Cause:
    name, statuses = lag.group.name, lag.statuses
    remedies = [read_remedy("show the group's members and statuses", ["group", "describe", *positional(name)])]
    if statuses and statuses[0].code == "missing-source-topics":
        remedies.insert(0, change_remedy("create the source topics", "topic create", topics=list(statuses[0].topics)))
    return cause(
        "group-not-ready",
        "warning",
        f"group {name}",
        f"Streams group {name} is not ready",
        statuses[0].detail if statuses else "the coordinator assigns no tasks",
        hint=statuses[0].remedy if statuses else "look for the status in the application's log",
        effects=[status.detail for status in statuses[1:]],
        remedies=remedies,
    )


def _without_share_state(evidence: Evidence, lag: GroupLag) -> Iterator[Cause]:
    """Yields nothing if __consumer_offsets is hidden from the user: the state topic may be hidden too."""
    topics = evidence.view.topics
    has_work = any(topic in topics for member in lag.group.members for topic in member.subscribed)
    if has_work and OFFSETS_TOPIC in topics and SHARE_STATE_TOPIC not in topics:
        yield cause(
            "group-not-ready",
            "warning",
            f"group {lag.group.name}",
            f"Share group {lag.group.name} is not ready",
            f"no partition is assigned, because topic {SHARE_STATE_TOPIC} has not been created",
            hint="start more brokers, or lower their share.coordinator.state.topic.replication.factor",
        )


def _dead_letters(group: str, topic: DeadLetterTopic) -> Cause:
    enabled = {ENABLE_SETTING: "true"}
    remedies: list[Remedy] = []
    if topic.fault == "missing":
        remedies = [change_remedy("create the dead-letter topic", "topic create", topics=[topic.name], config=enabled)]
    elif topic.fault == "not-enabled":
        remedies = [change_remedy("enable the dead-letter topic", "config set", topic=[topic.name], settings=enabled)]
    detail, hint = topic.explained()
    title = "cannot write dead letters"
    effect = "rejected records, and records at the delivery limit, are archived without a dead letter"
    if topic.fault == "read-by-group":
        title, effect = (
            "reads its own dead letters",
            "each dead letter is a new record, which may fail again without end",
        )
    return cause(
        "group-dead-letters",
        "warning",
        f"group {group}",
        f"Group {group} {title}",
        detail,
        hint=hint,
        effects=[effect],
        remedies=remedies,
    )
