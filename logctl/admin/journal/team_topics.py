"""The topics in which a cluster keeps a team's journal, declarations and rules. Every change imports this module."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary

from logctl.client.deadline import Deadline
from logctl.client.names import JOURNAL_TOPIC as JOURNAL_TOPIC
from logctl.client.names import RULES_TOPIC as RULES_TOPIC
from logctl.client.names import STATE_TOPIC as STATE_TOPIC
from logctl.client.names import TEAM_TOPICS as TEAM_TOPICS
from logctl.client.routing import Cluster, Metadata, metadata_request

if TYPE_CHECKING:
    from logctl.client.connection.call import Call
    from logctl.wire.messages.metadata import MetadataResponse

HISTORY: Final = (JOURNAL_TOPIC, 0)
OPEN_WORK: Final = (STATE_TOPIC, 0)
DECLARATIONS: Final = (STATE_TOPIC, 1)
RULES: Final = (RULES_TOPIC, 0)

SHARING_MARK: Final = "sharing"
"""The document in DECLARATIONS which shows that the topics are this cluster's own, and no copy."""
PART_BYTES: Final = 256 << 10
MAX_PARTS: Final = 256
"""A document is stored as at most so many records of PART_BYTES."""
LEASE_PREFIX: Final = "logctl-change-"
LEASE_S: Final = 15.0
PATIENCE_S: Final = 3.0
"""How long a command waits for these topics, which lie in the cluster that it may be repairing."""
_FRESH_S: Final = 10.0


@dataclass
class _Discovery:
    topics: frozenset[str] = frozenset()
    lifetime: Deadline = field(default_factory=lambda: Deadline(0.0))
    call: Call[MetadataResponse] | None = None


_discoveries: Final[WeakKeyDictionary[Cluster, _Discovery]] = WeakKeyDictionary()


def discover_ahead(cluster: Cluster, deadline: Deadline) -> None:
    """Send the request of `team_topics` without waiting, so that it shares the round trip of the next request. Raises
    Unreachable."""
    call = cluster.client.submit(cluster.entrance(deadline), metadata_request(TEAM_TOPICS))
    _discoveries[cluster] = _Discovery(lifetime=Deadline(_FRESH_S), call=call)


def discover_in(cluster: Cluster, metadata: Metadata) -> frozenset[str]:
    """Return what `team_topics` would, and spare it the request. `metadata` is about TEAM_TOPICS or all topics."""
    sizes = {topic.name: len(topic.partitions) for topic in metadata.topics if topic.name in TEAM_TOPICS}
    topics = frozenset(name for name, number in (HISTORY, DECLARATIONS, RULES) if number < sizes.get(name, 0))
    _discoveries[cluster] = _Discovery(topics, Deadline(_FRESH_S))
    return topics


def may_be_shared(cluster: Cluster) -> bool:
    """Return whether the metadata so far has shown the team's state, without a request."""
    return STATE_TOPIC in cluster.topic_ids


def forget_discovery(cluster: Cluster) -> None:
    """Make the next `team_topics` ask again, after a topic was created or deleted."""
    _discoveries.pop(cluster, None)


def team_topics(cluster: Cluster) -> frozenset[str]:
    """Return those of the topics that exist and that the user may describe. Raises LogctlError if no broker answers."""
    known = _discoveries.setdefault(cluster, _Discovery())
    call, known.call = known.call, None
    if call and not (call.response and not any(topic.partitions for topic in call.response.topics)):
        known.lifetime = Deadline(0.0)  # only `lookup` notes the leaders
    if known.lifetime.expired:
        return discover_in(cluster, cluster.lookup(Deadline(PATIENCE_S), TEAM_TOPICS))
    return known.topics
