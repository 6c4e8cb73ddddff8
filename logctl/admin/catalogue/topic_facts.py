"""The facts about topics that playbooks read."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.catalogue.read_registry import BY_TOPIC, RowsFact, SessionFact, SnapshotFact
from logctl.admin.topics.listing import (
    ListedTopic,
)
from logctl.admin.topics.topic_use import TopicUse
from logctl.admin.topics.usage_listing import TopicUsage

if TYPE_CHECKING:
    from logctl.admin.changes.snapshot import Topic
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.cluster_view import ClusterView


_LARGE_THRESHOLDS_BYTES = (1000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000)


class TopicFacts(TypedDict):
    name: str
    internal: Annotated[bool, "whether the topic is internal"]
    partitions: int
    replication_factor: int
    size_bytes: Annotated[int | None, "total size of all replicas of the topic; null if no broker reports a replica"]
    large: Annotated[bool, "whether the topic exceeds 100 MB, or is among the largest topics of a small cluster"]
    tiered: Annotated[bool | None, "whether the topic uses tiered storage; null if its settings cannot be read"]
    local_retention_ms: Annotated[
        int | None, "how long the topic's records stay on the brokers' disks, in ms; -1: no limit; null if not tiered"
    ]


def _topic_facts(view: ClusterView) -> list[TopicFacts]:
    sizes: dict[str, int] = {}
    for directories in view.log_dirs.values():
        for replica in (replica for one in directories for replica in one.replicas):
            sizes[replica.topic] = sizes.get(replica.topic, 0) + replica.size_bytes
    large_bytes = _large_bytes(max((sizes.get(name, 0) for name in view.topics), default=0))
    return [_facts_of(view, view.topics[name], sizes.get(name), large_bytes) for name in sorted(view.topics)]


def _large_bytes(largest_bytes: int) -> int:
    """Return the size above which a topic is large: the highest threshold below a tenth of the largest topic."""
    return max((size for size in _LARGE_THRESHOLDS_BYTES if size < largest_bytes / 10), default=0)


def _facts_of(view: ClusterView, topic: Topic, size_bytes: int | None, large_bytes: int) -> TopicFacts:
    tier = view.tiers.get(topic.name)
    is_unknown = "tiers" in view.unseen or (tier is None and topic.name in view.tiers)
    return {
        "name": topic.name,
        "internal": topic.internal,
        "partitions": len(topic.partitions),
        "replication_factor": topic.with_moves(view.moves).replication_factor,
        "size_bytes": size_bytes,
        "large": size_bytes is not None and size_bytes > large_bytes,
        "tiered": None if is_unknown else tier is not None,
        "local_retention_ms": None if tier is None else tier.local_retention_ms,
    }


TOPICS_FACT = SnapshotFact("topics", TopicFacts, ("topics", "log_dirs", "tiers", "moves"), _topic_facts)


class TopicUsageFacts(TopicUsage):
    name: str
    internal: bool


def _usage_facts(row: ListedTopic) -> TopicUsageFacts:
    return {"name": row["name"], "internal": row["internal"], **row["usage"]}


USAGE_FACT = RowsFact(
    "topic_usage", TopicUsageFacts, _usage_facts, arguments={"usage": True}, narrowing=BY_TOPIC._replace(field="name")
)


class TopicActivityFacts(TopicUse):
    name: str


def _activity_facts(session: Session, topics: list[TopicUsageFacts]) -> list[TopicActivityFacts]:
    from logctl.admin.topics.idle_topics import topic_uses

    uses = topic_uses(session, {topic["name"]: topic for topic in topics}, since_ms=0, watch_s=2.0)
    return [{"name": name, **use} for name, use in uses.items()]


ACTIVITY_FACT = USAGE_FACT._replace(name="topic_activity", fields=TopicActivityFacts, completed=_activity_facts)


class TopicGrowthFacts(TypedDict):
    name: str
    internal: bool
    size_bytes: Annotated[int | None, "size of one copy of the topic's records, local or remote; null: unknown"]
    disk_bytes: Annotated[int | None, "disk space of all replicas; null if a replica was not reported"]
    written_bytes_per_day: Annotated[
        int | None, "mean bytes written a day, for one copy and before retention deletes any; null: unknown"
    ]
    period_ms: Annotated[int, "the time of which that is the mean: 7 days, or less if the records cover less"]
    size_rank: Annotated[int, "1 for the topic that takes the most disk space"]
    write_rank: Annotated[int, "1 for the topic with the most bytes written a day"]


def _growth_facts(session: Session) -> list[TopicGrowthFacts]:
    from logctl.admin.catalogue.topic_traffic import topic_growth

    return topic_growth(session)


GROWTH_FACT = SessionFact("topic_growth", TopicGrowthFacts, _growth_facts)
