"""Decides whether patterns reach topics that the user may not describe."""

from __future__ import annotations

from collections.abc import Collection

from logctl.admin.changes.hidden_topics import PROBE
from logctl.admin.changes.snapshot import SnapshotRequest, observe_topics
from logctl.client.admin.cluster import denied_topics
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.patterns import is_pattern, literal_prefix, matches


def may_match_hidden_topics(cluster: Cluster, patterns: Collection[str], deadline: Deadline) -> bool:
    """Return whether a pattern matches a hidden topic, or has a prefix that the user may not describe as a whole."""
    probes = sorted({f"{literal_prefix(pattern)}{PROBE}" for pattern in patterns if is_pattern(pattern)})
    if not probes:
        return False
    if denied_topics(cluster, probes, deadline):
        return True
    hidden = observe_topics(cluster, SnapshotRequest(None, hidden=True), deadline).hidden
    return any(matches(topic, patterns) and not topic.startswith("__") for topic in hidden.brokers)
