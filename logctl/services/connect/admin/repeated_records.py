"""Asks the other services what it means for them that a source connector writes all its records again.

A failover and Connect's own commands both ask, so this module is in the lower of the two layers.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final, TypedDict

from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.operation import Plan, Risk, Step
from logctl.admin.changes.resource_kinds import AddedConsequences
from logctl.admin.contexts.session import Session
from logctl.admin.plugins import hooks

_SUBJECT: Final = "repeated-records"


class RepeatArguments(TypedDict):
    name: str
    topics: list[str]


def repeat_consequences(
    session: Session, name: str, settings: Mapping[str, Any], active_topics: Collection[str] = ()
) -> Iterator[Consequence]:
    """Yield what the services add for a source connector. `active_topics`: those that a worker has seen it write.

    A service gets a plan that is never run. Its one step has the connector's `name`, and its `topics`, which are empty
    if they are unknown."""
    existing = [topic.name for topic in session.cluster.refresh(session.deadline, None).topics]
    topics = sorted({*active_topics, *configured_topics(settings, existing)})
    title = f"write the records of connector {name} again"
    plan = Plan(
        title, steps=(Step("connector.repeat", title, RepeatArguments(name=name, topics=topics), Risk.DESTRUCTIVE),)
    )
    for service in hooks(lambda plugin: plugin.consequences.get(_SUBJECT, ""), AddedConsequences):
        yield from service.assess(plan, session)


def configured_topics(settings: Mapping[str, Any], existing: Collection[str]) -> list[str]:
    """Return the existing topics that a source connector's settings name; none if a transform may change the topic."""
    transforms = [
        str(value) for key, value in settings.items() if key.startswith("transforms.") and key.endswith(".type")
    ]
    if any("Router" in transform or "Topic" in transform for transform in transforms):
        return []
    is_debezium = str(settings.get("connector.class")).startswith("io.debezium.")
    if is_debezium and (prefix := settings.get("topic.prefix")):
        return [topic for topic in existing if topic.startswith(f"{prefix}{settings.get('topic.delimiter', '.')}")]
    return [topic for topic in existing if topic in (settings.get("topic"), settings.get("kafka.topic"))]
