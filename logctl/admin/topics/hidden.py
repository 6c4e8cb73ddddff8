"""Topics that a broker holds and that the user may not describe.

Metadata omits such topics, so a check of partitions would pass without them. DescribeLogDirs needs only Describe on the
cluster, and names every replica.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from logctl.admin.changes.snapshot import ObservedStates, Resource, State
from logctl.admin.contexts.session import Session
from logctl.admin.wording import counted
from logctl.client.admin.cluster import denied_topics
from logctl.client.admin.log_dirs import describe_log_dirs
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_REQUEST_S: Final = 5.0


def hidden_topic_counts(cluster: Cluster, brokers: Collection[int], deadline: Deadline) -> dict[int, int]:
    """Count the hidden topics of each broker that has any. Brokers that are down or do not report their log directories
    are left out."""
    visible = {topic.name for topic in cluster.refresh(deadline, None).topics}
    running = cluster.brokers.keys() & brokers
    try:
        directories = describe_log_dirs(cluster, deadline.at_most(_REQUEST_S), running).found if running else []
    except LogctlError:
        return {}
    unlisted = {(directory.broker, replica.topic) for directory in directories for replica in directory.replicas}
    unlisted = {(broker, topic) for broker, topic in unlisted if topic not in visible}
    denied = denied_topics(cluster, sorted({topic for _, topic in unlisted}), deadline) if unlisted else set()
    counts = {broker: sum((broker, topic) in unlisted for topic in denied) for broker in running}
    return {broker: count for broker, count in counts.items() if count}


def hidden_text(count: int) -> str:
    return f"{counted(count, 'topic')} that the current user is not authorized to describe"


def hidden_topics(broker: int) -> Resource:
    return Resource("hidden-topics", str(broker))


def observe_hidden_topics(session: Session, names: tuple[str, ...]) -> ObservedStates:
    counts = hidden_topic_counts(session.cluster, [int(name) for name in names], session.deadline)
    states: dict[str, State] = {str(broker): {"count": count} for broker, count in counts.items()}
    return ObservedStates(states, {})
