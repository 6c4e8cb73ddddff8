"""Decides whose topic it is when a creation was repeated after a failover, and the new controller says that it exists.

A cluster does not record who created a topic. The topic counts as the request's own only if it is exactly what the
request would have made: the same counts, replicas and settings, and the cluster's defaults where the request has none.
"""

from __future__ import annotations

import os
from typing import Final

from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest, Topic, observe_topics
from logctl.admin.changes.state_check import agrees
from logctl.client.admin.topics import CATCH_UP_S, CreatedTopic, TopicCreation, create_topics
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError

_PROBE_PREFIX_CHARS: Final = 240


def settle_creation(cluster: Cluster, creation: TopicCreation, refused: LogctlError, deadline: Deadline) -> Outcomes:
    """Return success if the existing topic is as requested, `refused` if it differs, and else an unknown outcome."""
    name = creation.name
    resource, check = Resource("topic", name), f"check the topic with {Command(t'topic describe {name}')}"
    try:
        snapshot = _once_visible(cluster, name, deadline)
        topic = snapshot.topics.get(name)
        is_own = None if topic is None else _is_as_requested(cluster, creation, topic, snapshot, deadline)
    except LogctlError:
        topic, is_own = None, None
    if topic is None or is_own is None:
        message = f"topic {name} exists, but whether this command or another client created it is unknown"
        return {resource: DeadlineExceeded(message, check)}
    if not is_own:
        refused.hint = f"another client has created a different topic of this name meanwhile: {check}"
        return {resource: refused}
    counts = f"partitions {len(topic.partitions)}, replication factor {topic.replication_factor}"
    return explained(resource, f"created topic {name}: {counts} (found as requested after a late or lost answer)")


def _once_visible(cluster: Cluster, name: str, deadline: Deadline) -> Snapshot:
    patience, backoff = deadline.at_most(CATCH_UP_S), Backoff()
    while True:
        snapshot = observe_topics(cluster, SnapshotRequest((name,), configs=True), deadline)
        if name in snapshot.topics or patience.expired:
            return snapshot
        backoff.pause(patience)


def _is_as_requested(
    cluster: Cluster, creation: TopicCreation, topic: Topic, snapshot: Snapshot, deadline: Deadline
) -> bool | None:
    """Return whether the topic matches the creation request; None if its settings or the cluster's defaults cannot be
    read."""
    if topic.configs is not None and not (
        topic.configs.keys() == creation.settings.keys() and agrees(topic.configs, creation.settings, snapshot.types)
    ):
        return False
    if creation.assignment:
        if [partition.replicas for partition in topic.partitions] != list(map(tuple, creation.assignment)):
            return False
    else:
        counts = list(
            zip(_counts(cluster, creation, deadline), (len(topic.partitions), topic.replication_factor), strict=True)
        )
        if any(wanted not in (-1, seen) for wanted, seen in counts):
            return False
        if any(wanted == -1 for wanted, _ in counts):
            return None
    return None if topic.configs is None else True


def _counts(cluster: Cluster, creation: TopicCreation, deadline: Deadline) -> tuple[int, int]:
    """Return the partitions and the replication factor that the request gives; -1 for a default that cannot be read.
    The controller reports its defaults when it validates a creation, here under a free name with the same prefix."""
    counts = creation.partitions, creation.replication_factor
    if -1 not in counts:
        return counts
    probe = TopicCreation(f"{creation.name[:_PROBE_PREFIX_CHARS]}-{os.urandom(4).hex()}", *counts, {})
    result = create_topics(cluster, [probe], deadline, validate_only=True)[probe.name]
    if isinstance(result, CreatedTopic) and result.partitions > 0:
        return result.partitions, result.replication_factor
    return counts
