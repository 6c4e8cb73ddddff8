"""Topics that hold the state of a service or of tiered storage, and what a change loses.

Brokers do not mark these topics as internal. They are recognised by their customary names, and by the descriptions of
the services that have run on this machine.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final

from logctl.admin.changes.operation import Plan
from logctl.admin.plugins import StateTopic, plugins
from logctl.tier.names import METADATA_TOPIC

_OF_TIER: Final = StateTopic(
    role="tier",
    pattern=METADATA_TOPIC,
    text="the metadata of the remote segments of tiered storage",
    loss="the records of tiered topics that are only in remote storage become unreadable",
    growth="brokers will look for the metadata of remote segments in the wrong partitions",
)
_TOPICS: Final = {topic.role: topic for topic in (*(t for plugin in plugins() for t in plugin.topics), _OF_TIER)}
_POLICY: Final = "cleanup.policy"


def local_service_topics(cluster_id: str | None) -> dict[str, str]:
    """The role of each topic of the cluster's local services, also of stopped ones."""
    from logctl.local.services import remembered_services

    return {name: role for service in remembered_services(cluster_id) for name, role in (service.topics or {}).items()}


def service_content(topic: str, local: Mapping[str, str]) -> StateTopic | None:
    """Return what the topic holds, or None for an ordinary topic. `local`: from `local_service_topics`. Of several
    patterns that match, the pattern of the later service counts. Pure."""
    if topic in local:
        return _TOPICS.get(local[topic])
    return next((content for content in reversed(_TOPICS.values()) if re.fullmatch(content.pattern, topic)), None)


def service_impact(plan: Plan, cluster_id: str | None) -> list[str]:
    """A line for each harm that the plan does to the topic of a service."""
    harms = dict.fromkeys(_harms(plan))
    local = local_service_topics(cluster_id) if harms else {}
    return [
        f"topic {topic} holds {content.text}: {effect.format(**content._asdict())}"
        for topic, effect in harms
        if (content := service_content(topic, local))
    ]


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
