"""Checks that deleted topics stay deleted."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Remains
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import SnapshotRequest, observe_topics
from logctl.admin.changes.state_check import is_replaced
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.common.advice import Command

_WATCH_S: Final = 3.0
_POLL_S: Final = 0.25
_SUSTAINED_MS: Final = 1000


def check_deleted_topics(plan: Plan, session: Session) -> Iterator[Remains]:
    """Yield the deleted topics that exist again. Topics with a steady writer are watched for a few seconds."""
    deleted = {
        change.resource.name: change
        for change in plan.changes
        if change.resource.kind == "topic" and change.after is None
    }
    written = {
        entry.fields["topic"]
        for entry in plan.consequences
        if entry.kind == "topic-written" and entry.fields["auto_create"] is not False
        if entry.fields["last_ms"] - entry.fields["first_ms"] >= _SUSTAINED_MS
    }
    watch = session.deadline.at_most(_WATCH_S)
    while deleted:
        for name, topic in observe_topics(
            session.cluster, SnapshotRequest(tuple(deleted)), session.deadline
        ).topics.items():
            if is_replaced(deleted[name], topic.state()):
                del deleted[name]
                message = f"a client has created topic {name} again, with {counted(len(topic.partitions), 'partition')}"
                advice = f"stop the topic's clients, then run: {Command(t'topic delete {name}').line}"
                yield Remains(warning("deleted-topic-exists", message, advice, topic=name))
        if watch.expired or written.isdisjoint(deleted):
            return
        watch.pause(_POLL_S)
