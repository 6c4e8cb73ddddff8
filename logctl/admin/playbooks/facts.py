"""What the expressions of a playbook can see of the cluster, fetched when an expression reads it.

    cluster      one table: ids, and counts of what is wrong
    brokers, topics, partitions, groups, health
                 lists of tables

In a loop one of them has a name of its own: `broker`, `topic` or `partition`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Annotated, Any, Final, TypedDict, get_type_hints

from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.checks import CHECKS, judge, parts_of
from logctl.admin.nodes.health import ClusterView, look, partition_counts
from logctl.admin.playbooks.projection import Projection
from logctl.errors import Unreachable


class ClusterFacts(TypedDict):
    id: str | None
    controller: Annotated[int, "id of the active controller; -1 without one"]
    missing_brokers: Annotated[list[int], "brokers that hold replicas or are registered, but are offline"]
    offline_partitions: Annotated[int, "partitions without a leader"]
    under_replicated: Annotated[int, "partitions with a replica that is not in sync"]
    under_min_isr: Annotated[int, "partitions that refuse writes with acks=all"]
    moving: Annotated[int, "partitions that are being reassigned"]


class BrokerFacts(TypedDict):
    id: int
    host: str
    rack: Annotated[str | None, "broker id of the leader; null if the partition has no leader"]
    controller: Annotated[bool, "whether the broker is the active controller"]
    leaders: Annotated[int, "number of partitions that the broker leads"]
    replicas: Annotated[int, "number of replicas on the broker"]
    disk_used: Annotated[
        float | None, "used fraction of the broker's fullest volume, from 0 to 1; null if not reported"
    ]


class TopicFacts(TypedDict):
    name: str
    internal: Annotated[bool, "whether the topic is internal"]
    partitions: int
    replication_factor: int
    size_bytes: Annotated[int, "total size of all replicas of the topic"]


class PartitionFacts(TypedDict):
    topic: str
    number: int
    leader: Annotated[int | None, "broker id of the leader; null if the partition has no leader"]
    replicas: Annotated[list[int], "broker ids of the replicas, the preferred leader first"]
    isr: Annotated[list[int], "brokers that are in sync"]


class GroupFacts(TypedDict):
    name: str
    type: Annotated[str, "classic, consumer, share or streams"]
    state: Annotated[str, "state of the group: Empty, Stable, ..."]


class HealthFacts(TypedDict):
    check: Annotated[str, "name of the check in `logctl cluster health`"]
    severity: Annotated[str, "critical, warning or info"]
    subject: str
    sentence: str
    hint: str


FACTS: Final[Mapping[str, type]] = {
    "cluster": ClusterFacts,
    "brokers": BrokerFacts,
    "topics": TopicFacts,
    "partitions": PartitionFacts,
    "groups": GroupFacts,
    "health": HealthFacts,
}
"""Name of a variable -> its fields, or those of each of its entries."""

ORDERS: Final[Mapping[str, Mapping[str, Callable[[Any], Any]]]] = {
    "broker": {
        "by id": lambda one: one["id"],
        "active controller last": lambda one: (one["controller"], one["id"]),
    },
    "topic": {
        "by name": lambda one: one["name"],
        "largest first": lambda one: (-one["size_bytes"], one["name"]),
    },
    "partition": {"by name": lambda one: (one["topic"], one["number"])},
}
"""What a loop goes through -> the orders that it can state, the first by default."""

_PARTS: Final[Mapping[str, tuple[str, ...]]] = {
    "cluster": ("topics", "min_isr", "moves", "quorum", "fenced"),
    "brokers": ("topics", "log_dirs", "quorum"),
    "topics": ("topics", "log_dirs"),
    "partitions": ("topics",),
}


def fields_of(fact: str) -> tuple[str, ...]:
    return tuple(get_type_hints(FACTS[fact]))


def observed(session: Session, names: Iterable[str], projection: Projection | None = None) -> dict[str, Any]:
    """The facts of these names, with the changes of the projection in them. Other names are left out. Raises when no
    broker can be reached."""
    wanted = [name for name in FACTS if name in set(names)]
    parts = {part for name in wanted for part in _PARTS.get(name, ())}
    if "health" in wanted:
        parts |= parts_of(CHECKS)
    found: dict[str, Any] = {}
    if parts:
        view = look(session.cluster, session.deadline, parts)
        if projection:
            view = view._replace(topics=projection.topics(view.topics))
        found = {name: _MAKERS[name](view) for name in wanted if name in _MAKERS}
    if "groups" in wanted:
        found["groups"] = _groups(session)
    return found


def _controller(view: ClusterView) -> int:
    """The leader of the metadata quorum: brokers of Apache Kafka name any broker as the controller."""
    if view.quorum is None:
        return view.controller_id
    return -1 if view.quorum.leader_id is None else view.quorum.leader_id


def _cluster(view: ClusterView) -> ClusterFacts:
    counts = partition_counts(view)
    holding = {broker for topic in view.topics.values() for one in topic.partitions for broker in one.replicas}
    return {
        "id": view.cluster_id,
        "controller": _controller(view),
        "missing_brokers": sorted((holding | view.fenced) - view.brokers.keys() - {-1}),
        "offline_partitions": counts.offline,
        "under_replicated": counts.under_replicated,
        "under_min_isr": counts.under_min_isr,
        "moving": len(view.moves),
    }


def _brokers(view: ClusterView) -> list[BrokerFacts]:
    partitions = [one for topic in view.topics.values() for one in topic.partitions]
    found: list[BrokerFacts] = []
    for node, broker in sorted(view.brokers.items()):
        shares = [one.used_share for one in view.log_dirs.get(node, ()) if one.used_share is not None]
        found.append(
            {
                "id": node,
                "host": broker.address.host,
                "rack": broker.rack,
                "controller": node == _controller(view),
                "leaders": sum(one.leader == node for one in partitions),
                "replicas": sum(node in one.replicas for one in partitions),
                "disk_used": max(shares, default=None),
            }
        )
    return found


def _topics(view: ClusterView) -> list[TopicFacts]:
    sizes: dict[str, int] = {}
    for directories in view.log_dirs.values():
        for replica in (replica for one in directories for replica in one.replicas):
            sizes[replica.topic] = sizes.get(replica.topic, 0) + replica.size_bytes
    return [_topic(topic, sizes.get(name, 0)) for name, topic in sorted(view.topics.items())]


def _topic(topic: Topic, size_bytes: int) -> TopicFacts:
    return {
        "name": topic.name,
        "internal": topic.internal,
        "partitions": len(topic.partitions),
        "replication_factor": topic.replication_factor,
        "size_bytes": size_bytes,
    }


def _partitions(view: ClusterView) -> list[PartitionFacts]:
    return [
        {
            "topic": name,
            "number": one.number,
            "leader": one.leader,
            "replicas": list(one.replicas),
            "isr": list(one.isr),
        }
        for name, topic in sorted(view.topics.items())
        for one in topic.partitions
    ]


def _health(view: ClusterView) -> list[HealthFacts]:
    return [
        {
            "check": one.check,
            "severity": one.severity.value,
            "subject": one.subject,
            "sentence": one.sentence,
            "hint": one.hint,
        }
        for one in judge(view)
    ]


def _groups(session: Session) -> list[GroupFacts]:
    from logctl.admin.groups.groups import GroupSelection, list_groups

    found = list_groups(session.cluster, GroupSelection(), session.deadline)
    for failure in found.failures.values():
        raise Unreachable(failure.message, failure.hint)  # `until` waits; no condition is judged on some of the groups
    return [{"name": one.name, "type": one.kind, "state": one.state} for one in found.groups]


_MAKERS: Final[Mapping[str, Callable[[ClusterView], Any]]] = {
    "cluster": _cluster,
    "brokers": _brokers,
    "topics": _topics,
    "partitions": _partitions,
    "health": _health,
}
