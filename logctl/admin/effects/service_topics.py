"""The harm that a plan does to the topics that hold the state of a service, an application or tiered storage."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.groups.streams_applications import application_topics
from logctl.admin.groups.streams_ownership import CHANGELOG
from logctl.admin.groups.unread_records import GroupPositions
from logctl.admin.journal.team_topics import JOURNAL_TOPIC
from logctl.admin.topics.changes import INTERNAL_TOPIC
from logctl.admin.topics.service_topics import service_topics
from logctl.common.advice import Command
from logctl.tier.names import METADATA_TOPIC

_POLICY: Final = "cleanup.policy"


def service_topic_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each harm. It does not refuse the plan if only the topic's name suggests a service, or if the
    deletion takes back the topic's creation or precedes its restore."""
    harms = dict.fromkeys(_harms(plan))
    held = service_topics(session.cluster, {topic for topic, _ in harms}, session.deadline) if harms else {}
    internal = {entry.fields["topic"] for entry in plan.consequences if entry.kind == INTERNAL_TOPIC}
    deleted = {step.arguments["name"] for step in plan.steps if step.action == "topic.delete"}
    remaining = {resource.name for resource, _, after in plan.changes if resource.kind == "topic" and after is not None}
    for topic, effect in harms:
        if topic in held and (content := held[topic].content):
            verb = "holds" if held[topic].is_certain else "may hold"
            message = f"topic {topic} {verb} {content.text}: {effect.format(**content._asdict())}"
            if topic in internal:
                yield warning(INTERNAL_TOPIC, message, topic=topic, role=content.role)
            elif not held[topic].is_certain or (topic in deleted and (plan.undoes or topic in remaining)):
                yield warning("service-topic", message, topic=topic, role=content.role)
            else:
                yield warning("service-state", message, topic=topic, role=content.role)


def application_topic_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each topic of a Kafka Streams application that gets partitions, and for each changelog that
    may lose records. A deletion names the application in `deleted_topic_consequences`."""
    grown = {step.arguments["name"] for step in plan.steps if step.action == "topic.add_partitions"}
    cut = plan.topics_losing_records - {step.arguments["name"] for step in plan.steps if step.action == "topic.delete"}
    internal = application_topics(session.cluster, grown | cut, session.deadline)
    for topic, owner in sorted(internal.items()):
        if topic in grown or owner.role == CHANGELOG:
            harm = (
                "needs the partition count of its topology"
                if topic in grown
                else "restores its state from these records"
            )
            message = f"topic {topic} {owner.text}; the application {harm}"
            if owner.members is None:
                yield warning("application-topic", message, topic=topic, application=owner.application)
            else:
                advice = reset_advice(owner.application)
                yield warning("application-state", message, advice, topic=topic, application=owner.application)
    yield from _of_grown_inputs(grown - internal.keys(), session)


def reset_advice(application: str) -> str:
    return f"first stop the application, and have it rebuild its state: {Command(t'stream reset {application}').line}"


def _of_grown_inputs(topics: set[str], session: Session) -> Iterator[Consequence]:
    """Yield a warning for each reader with internal topics, whose partition counts follow those of its input."""
    positions = GroupPositions(session, topics)
    readers = sorted((group, topic) for topic in topics for group in positions.of_topic(topic))
    if not readers:
        return
    prefixes = tuple(f"{group}-" for group, _ in readers)
    every = (topic.name for topic in session.cluster.refresh(session.deadline, None).topics)
    internal = application_topics(
        session.cluster, [name for name in every if name.startswith(prefixes)], session.deadline
    )
    applications = {owner.application for owner in internal.values()}
    for group, topic in readers:
        if group in applications:
            message = (
                f"the Kafka Streams application {group} reads topic {topic}, and will fail at its next rebalance if "
                "its internal topics have the old partition count"
            )
            yield warning("application-state", message, reset_advice(group), topic=topic, application=group)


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
            elif new not in (old, "compact") and resource.name != JOURNAL_TOPIC:
                yield resource.name, f"the service needs {_POLICY}=compact to start; once records expire, {{loss}}"
