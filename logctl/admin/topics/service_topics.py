"""Topics that hold the state of a service, of a team or of tiered storage.

Brokers do not mark these topics as internal. They are recognised by their settings and records
(`client/service_topics.py`), by a reserved name, and by the descriptions of the services that have run on this machine.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final, NamedTuple

from logctl.admin.journal.team_topics import JOURNAL_TOPIC, RULES_TOPIC, STATE_TOPIC
from logctl.admin.plugins import StateTopic, plugins
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.client.service_records import customary_format
from logctl.client.service_topics import recognise_topics
from logctl.tier.names import METADATA_TOPIC

_OF_TIER: Final = StateTopic(
    role="tier",
    pattern=METADATA_TOPIC,
    text="the metadata of the remote segments of tiered storage",
    loss="the records of tiered topics that are only in remote storage become unreadable",
    growth="brokers will look for the metadata of remote segments in the wrong partitions",
)
_OF_TEAM: Final = tuple(
    StateTopic(role, text, loss, growth="logctl never reads the new partitions", pattern=name)
    for name, role, text, loss in (
        (
            JOURNAL_TOPIC,
            "team journal",
            "the team's journal",
            "operators can no longer list or undo each other's changes",
        ),
        (
            STATE_TOPIC,
            "team state",
            "the team's unfinished work, mutes and allowed delays",
            "these are lost, and sharing ends",
        ),
        (RULES_TOPIC, "team rules", "the team's rules", "the rules are lost for all operators"),
    )
)
_TOPICS: Final = {
    topic.role: topic for topic in (*(t for plugin in plugins() for t in plugin.topics), _OF_TIER, *_OF_TEAM)
}


class ServiceTopic(NamedTuple):
    """A topic that holds the state of a service. `content` is None for a program that is no service of logctl. Unless
    `is_certain`, the topic has a service's name, and its records do not confirm the name."""

    content: StateTopic | None
    reason: str
    is_certain: bool = True


def is_service_state(topic: str) -> bool:
    """Return whether the dashboard hides the topic with the internal topics. Only names with an underscore in front
    count, which would fill the top of the list; no records are read for that."""
    return topic.startswith("_") and bool(reserved_content(topic) or customary_format(topic))


def service_topics(cluster: Cluster, topics: Collection[str], deadline: Deadline) -> dict[str, ServiceTopic]:
    """Return those of the topics that hold a service's state, or may hold it. A topic that cannot be read counts only
    if it has a service's name."""
    if not topics:
        return {}
    local = _local_roles(cluster.cluster_id or cluster.refresh(deadline).cluster_id)
    known = {topic: _TOPICS.get(local.get(topic, "")) or reserved_content(topic) for topic in topics}
    held = {topic: ServiceTopic(state, f"the topic holds {state.text}") for topic, state in known.items() if state}
    for topic, recognised in recognise_topics(cluster, known.keys() - held.keys(), deadline).items():
        if recognised.has_sign:
            content = _TOPICS.get(recognised.format.role) if recognised.format else None
            held[topic] = ServiceTopic(content, recognised.reason, recognised.is_certain)
    return held


def protected_topics(cluster: Cluster, topics: Collection[str], deadline: Deadline) -> dict[str, ServiceTopic]:
    """Return the topics that only their exact names select for deletion: the `service_topics`, and those with a
    service's customary name, whatever they hold. Earlier releases left the latter out of exported state files."""
    named = {
        topic: ServiceTopic(_TOPICS[content.role], f"the name is customary for {content.text}", is_certain=False)
        for topic in topics
        if (content := customary_format(topic)) and content.role in _TOPICS
    }
    return named | service_topics(cluster, topics, deadline)


def reserved_content(topic: str) -> StateTopic | None:
    """Return what a topic with a reserved name holds. Pure."""
    return next((state for state in _TOPICS.values() if state.pattern and re.fullmatch(state.pattern, topic)), None)


def _local_roles(cluster_id: str | None) -> dict[str, str]:
    """Return the role of each topic of the cluster's local services, also of stopped ones."""
    from logctl.local.services import remembered_services

    return {name: role for service in remembered_services(cluster_id) for name, role in (service.topics or {}).items()}
