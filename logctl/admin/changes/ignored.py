"""Finds the parts of an accepted change to a topic that the cluster has ignored, and that will never be visible."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from typing import NamedTuple

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Remains
from logctl.admin.changes.operation import Change
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.changes.state_check import agrees, state_of
from logctl.admin.contexts.session import Session
from logctl.client.admin.configs import TopicSettings, topic_settings
from logctl.client.description import ClusterDescription, Support, description_of
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, Unreachable


class ReducedChange(NamedTuple):
    """A change without the parts that will never be visible, and the events that report those parts."""

    change: Change
    remains: tuple[Remains, ...] = ()

    @property
    def has_no_effect(self) -> bool:
        return bool(self.remains) and self.change.before is not None and not any((self.change.after or {}).values())


def without_ignored(change: Change, now: Snapshot, session: Session) -> ReducedChange:
    """Return the change without its ignored parts. Apache Kafka and logctl ignore nothing, and get no request."""
    kind, topic = change.resource
    if kind == "topic" and change.after and state_of(now, change.resource):
        with suppress(Unreachable, DeadlineExceeded):
            description = description_of(session.cluster, session.deadline)
            if not description.is_standard:
                settings = topic_settings(session.cluster, [topic], session.deadline).get(topic)
                if isinstance(settings, TopicSettings):
                    return _reduced(change, now, settings, description, session.allowed)
    return ReducedChange(change)


def _reduced(
    change: Change, now: Snapshot, settings: TopicSettings, description: ClusterDescription, allowed: Collection[str]
) -> ReducedChange:
    """Compare the change with the topic. A new topic appears with all its settings at once, so none of them is late."""
    after, seen = dict(change.after or {}), state_of(now, change.resource) or {}
    is_new, topic = change.before is None, change.resource.name
    ignored, awaited, remains = [], {}, []
    for name, value in after.get("configs", {}).items():
        if value is not None and agrees(settings.values, {name: value}, now.types):
            if name not in settings.overrides:
                continue  # the value holds, but is reported as a default
        elif value is not None and (is_new or description.topic_setting(name, settings.values).obstacle):
            ignored.append(name)
            continue
        awaited[name] = value
    if "configs" in after:
        after["configs"] = awaited
    for field in ("replication_factor", "assignment") if is_new else ():
        if field in after and after[field] != seen.get(field):
            del after[field]
            noun = field.replace("_", " ")
            if seen.get("replication_factor"):
                ignored.append(f"the requested {noun}")
            else:
                message = f"the {noun} of topic {topic} cannot be verified: this cluster does not report replicas"
                remains.append(Remains(warning("unknown", message, topic=topic)))
    if ignored:
        message = f"topic {topic}: {description.sentence(Support.IGNORED, ', '.join(ignored))}"
        advice = f"leave that out of the command or file; {Command(t'topic describe {topic}')} shows what applies"
        entry = warning("settings-ignored", message, advice, topic=topic)
        remains.append(Remains(entry, fails=entry.kind not in allowed))
    return ReducedChange(change._replace(after=after), tuple(remains))
