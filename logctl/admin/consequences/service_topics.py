"""The harm that a plan does to the topics that hold the state of a service, an application or tiered storage."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.streams.applications import application_topics
from logctl.admin.topics.service_topics import service_topics
from logctl.admin.topics.streams_ownership import CHANGELOG
from logctl.tier.names import METADATA_TOPIC

_POLICY: Final = "cleanup.policy"


def of_service_topics(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each harm."""
    harms = dict.fromkeys(_harms(plan))
    held = service_topics(session.cluster, {topic for topic, _ in harms}, session.deadline) if harms else {}
    for topic, effect in harms:
        if topic in held and (content := held[topic].content):
            verb = "holds" if held[topic].is_certain else "may hold"
            message = f"topic {topic} {verb} {content.text}: {effect.format(**content._asdict())}"
            yield warning("service-state", message, topic=topic, role=content.role)


def of_application_topics(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each internal topic of a Kafka Streams application that is trimmed or gets partitions. A
    deletion names the application in `of_deleted_topics`."""
    grown = {step.arguments["name"] for step in plan.steps if step.action == "topic.add_partitions"}
    trimmed = {topic for step in plan.steps if step.action == "log.trim" for topic, *_ in step.arguments["cuts"]}
    for topic, owner in sorted(application_topics(session.cluster, grown | trimmed, session.deadline).items()):
        if topic in grown or owner.role == CHANGELOG:
            harm = (
                "needs the partition count of its topology"
                if topic in grown
                else "restores its state from these records"
            )
            message = f"topic {topic} {owner.text}; the application {harm}"
            yield warning("application-state", message, topic=topic, application=owner.application)


def _harms(plan: Plan) -> Iterator[tuple[str, str]]:
    """Topics, each with a template for the fields of StateTopic."""
    for step in plan.steps:
        if step.action == "topic.delete":
            yield step.arguments["name"], "if the topic is deleted, {loss}"
        elif step.action == "log.trim":
            yield from ((topic, "if its records are deleted, {loss}") for topic, *_ in step.arguments["cuts"])
        elif step.action == "topic.add_partitions":
            yield step.arguments["name"], "adding partitions is harmful: {growth}"
    for resource, before, after in plan.changes:
        if resource.kind == "topic" and before is not None and after is not None:
            old, new = ((state.get("configs") or {}).get(_POLICY) for state in (before, after))
            if resource.name == METADATA_TOPIC:
                if any(name.startswith(("retention.", _POLICY)) for name in after.get("configs") or {}):
                    yield resource.name, "once its records expire or are compacted, {loss}"
            elif new not in (old, "compact"):
                yield resource.name, f"the service needs {_POLICY}=compact to start; once records expire, {{loss}}"
