"""Topics that hold the state of a schema registry, Connect, SQL, a mirror or tiered storage, and what a change loses.

Brokers do not mark these topics as internal. They are recognised by their customary names, and by the descriptions of
the services that have run on this machine.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.operation import Plan
from logctl.services.mirror.model.names import mirror_of_topic
from logctl.tier.names import METADATA_TOPIC


class ServiceContent(NamedTuple):
    """`loss`: the effect of losing records. `growth`: the effect of more partitions."""

    text: str
    loss: str
    growth: str


_CONTENTS: Final = {
    "schemas": ServiceContent(
        "the schemas of a schema registry",
        "schemas are lost, records written with them become unreadable, and their ids may be given to other schemas",
        "the schema registry needs this topic to have exactly one partition, and will fail to start",
    ),
    "config": ServiceContent(
        "the connectors of a Connect cluster",
        "connectors and their settings are lost",
        "Connect workers need this topic to have exactly one partition, and will fail to start",
    ),
    "offset": ServiceContent(
        "the source offsets of a Connect cluster",
        "source connectors lose their source offsets, and repeat or skip data",
        "keys move to other partitions, so source connectors may resume from outdated source offsets",
    ),
    "status": ServiceContent(
        "the connector states of a Connect cluster",
        "the states and active topics of connectors are lost until the workers report them again",
        "record keys move to other partitions, so Connect workers may report outdated connector states",
    ),
    "sql definitions": ServiceContent(
        "the streams, tables and continuous queries defined in logctl SQL",
        "the stream, table and query definitions are lost, and the SQL service terminates the continuous queries",
        "logctl SQL needs this topic to have exactly one partition, and will no longer read the topic",
    ),
    "sql status": ServiceContent(
        "the states of continuous SQL queries",
        "the states and counters of the queries are lost until the SQL service reports them again",
        "the SQL service needs this topic to have exactly one partition, and will fail to start",
    ),
    "mirror": ServiceContent(
        "the state of a mirror",
        "the mirror can neither resume copying nor translate offsets; to remove the mirror, run `logctl mirror delete`",
        "the mirror needs this topic to have exactly one partition, and will fail to start",
    ),
    "tier": ServiceContent(
        "the metadata of the remote segments of tiered storage",
        "the records of tiered topics that are only in remote storage become unreadable",
        "brokers will look for the metadata of remote segments in the wrong partitions",
    ),
}
_BY_NAME: Final = {
    METADATA_TOPIC: "tier",
    "_schemas": "schemas",
    "_logctl_sql_definitions": "sql definitions",
    "_logctl_sql_status": "sql status",
}
_OF_CONNECT: Final = re.compile(r"(?:.*[-_.])?connect(?:[-_.].*)?[-_.](config|offset|status)(?:s|es)?")
_POLICY: Final = "cleanup.policy"


def local_service_topics(cluster_id: str | None) -> dict[str, str]:
    """The role of each topic of the cluster's local services, also of stopped ones."""
    from logctl.local.services import remembered_services

    return {name: role for service in remembered_services(cluster_id) for name, role in (service.topics or {}).items()}


def service_content(topic: str, local: Mapping[str, str]) -> ServiceContent | None:
    """None for an ordinary topic. `local`: from `local_service_topics`. Pure."""
    if mirror_of_topic(topic) is not None:
        return _CONTENTS["mirror"]
    match = _OF_CONNECT.fullmatch(topic)
    return _CONTENTS.get(local.get(topic) or (match[1] if match else _BY_NAME.get(topic, "")))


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
    """Topics, each with a template for the fields of ServiceContent."""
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
