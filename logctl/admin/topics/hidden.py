"""Topics that a broker holds and that the user may not describe.

Metadata omits such topics, so a check of partitions would pass without them. DescribeLogDirs needs only Describe on the
cluster, and names every replica.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import Final

from logctl.admin.changes.hidden_topics import PROBE
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, SnapshotRequest, State, observe_topics
from logctl.admin.contexts.session import Session
from logctl.client.admin.cluster import denied_topics
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.patterns import is_pattern, literal_prefix, matches


def hidden_topic_counts(cluster: Cluster, brokers: Collection[int], deadline: Deadline) -> dict[int, int]:
    """Count the hidden topics of each broker that has any. Brokers that are down or do not report their log directories
    are left out."""
    return dict(Counter(broker for broker, _ in sorted(_hidden_replicas(cluster, brokers, deadline))))


def may_match_hidden_topics(cluster: Cluster, patterns: Collection[str], deadline: Deadline) -> bool:
    """Return whether a pattern matches a hidden topic, or has a prefix that the user may not describe as a whole."""
    probes = sorted({f"{literal_prefix(pattern)}{PROBE}" for pattern in patterns if is_pattern(pattern)})
    if not probes:
        return False
    if denied_topics(cluster, probes, deadline):
        return True
    hidden = _hidden_replicas(cluster, cluster.brokers, deadline)
    return any(matches(topic, patterns) and not topic.startswith("__") for _, topic in hidden)


def _hidden_replicas(cluster: Cluster, brokers: Collection[int], deadline: Deadline) -> set[tuple[int, str]]:
    hidden = observe_topics(cluster, SnapshotRequest(None, hidden=True), deadline).hidden
    return {(broker, topic) for broker in brokers for topic in hidden.on(broker)}


def hidden_topics(broker: int) -> Resource:
    return Resource("hidden-topics", str(broker))


def observe_hidden_topics(session: Session, names: tuple[str, ...]) -> ObservedStates:
    counts = hidden_topic_counts(session.cluster, [int(name) for name in names], session.deadline)
    states: dict[str, State] = {str(broker): {"count": count} for broker, count in counts.items()}
    return ObservedStates(states, {})


HIDDEN_TOPICS_KIND: Final = ResourceKind("hidden-topics", observe=observe_hidden_topics)
