"""Trimming a compacted topic: brokers refuse DeleteRecords unless cleanup.policy has `delete`.

One step adds `delete` and lifts the retention limits, so that the policy itself deletes nothing. The step after the
trim restores the topic's own settings. A run that is killed in between leaves a topic that loses no record.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final, TypedDict

from logctl.admin.changes.config_values import entries_of
from logctl.admin.changes.events import ExplainedOutcomes
from logctl.admin.changes.operation import IMPLIED, Step
from logctl.admin.changes.snapshot import Resource
from logctl.admin.configs.changes import alter_settings
from logctl.admin.contexts.session import Session
from logctl.client.admin.configs import Entity, describe_each, describe_settings
from logctl.client.deadline import Backoff
from logctl.common.errors import DeadlineExceeded, StalePlan

_POLICY: Final = "cleanup.policy"
_WHILE_TRIMMED: Final = {_POLICY: "compact,delete", "retention.ms": "-1", "retention.bytes": "-1"}

OwnSettings = Mapping[str, str | None]
"""The values that are set on the topic itself; None for an inherited one."""


class PolicyArguments(TypedDict):
    name: str
    own: OwnSettings
    implied: bool


def compacted_topics(session: Session, topics: Iterable[str]) -> dict[str, OwnSettings]:
    """Return the own settings of the topics whose policy is `compact` alone. Internal topics, and topics whose settings
    cannot be read, are left to the cluster's refusal."""
    entities = [Entity("topic", topic) for topic in topics if not topic.startswith("__")]
    described = describe_each(session.cluster, entities, session.deadline, _WHILE_TRIMMED)
    return {
        entity.name: {config.name: config.value if config.is_set else None for config in configs}
        for entity, configs in described.answers.items()
        if any(config.name == _POLICY and entries_of(config.value or "") == ["compact"] for config in configs)
    }


def around(trim: Step, topic: str, own: OwnSettings) -> tuple[Step, ...]:
    """Return the steps that trim a compacted topic."""
    arguments: PolicyArguments = {"name": topic, "own": dict(own), IMPLIED: True}
    about = (Resource("topic", topic),)
    allow = f"set {_POLICY}=compact,delete without retention limits on topic {topic}, so that records can be deleted"
    return (
        Step("log.allow_trim", allow, arguments, about=about),
        trim,
        Step(
            "log.restore_policy",
            f"restore {_POLICY}=compact and the retention of topic {topic}",
            arguments,
            about=about,
        ),
    )


def allow_trim(session: Session, arguments: PolicyArguments, dry: bool) -> dict[Any, Any]:
    """Add `delete` to the policy of a topic."""
    return _replace(session, arguments["name"], arguments["own"], _WHILE_TRIMMED, dry)


def restore_policy(session: Session, arguments: PolicyArguments, dry: bool) -> dict[Any, Any]:
    """Restore the settings that `allow_trim` replaced."""
    topic = arguments["name"]
    outcomes = ExplainedOutcomes(_replace(session, topic, _WHILE_TRIMMED, arguments["own"], dry))
    outcomes.sentences[Resource("topic", topic)] = f"topic {topic} has {_POLICY}=compact and its retention again"
    return outcomes


def _replace(session: Session, topic: str, old: OwnSettings, new: OwnSettings, dry: bool) -> dict[Any, Any]:
    """Set the new values and wait until they are seen. Raises StalePlan if another client has changed one."""
    entity, backoff = Entity("topic", topic), Backoff()

    def own() -> OwnSettings:
        configs = describe_settings(session.cluster, entity, session.deadline)
        return {config.name: config.value if config.is_set else None for config in configs if config.name in new}

    if own() not in (old, new):
        hint = f"check the settings with `logctl config list --topic {topic}`, and repeat the command"
        raise StalePlan(f"{_POLICY} or the retention of topic {topic} has changed since the plan was made", hint)
    outcomes = alter_settings(session.cluster, {entity: new}, session.deadline, dry)
    while not dry and not any(outcomes.values()) and own() != new:
        if session.deadline.expired:
            raise DeadlineExceeded(f"the new {_POLICY} of topic {topic} was not visible {session.deadline.limit}")
        backoff.pause(session.deadline)
    return outcomes
