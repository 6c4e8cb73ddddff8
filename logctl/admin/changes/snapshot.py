"""Observes a cluster: reads what an operation needs once, into an immutable snapshot.

Topics and settings are read here. Everything else that can be changed has an observer of its own, which its
`ResourceKind` names: a function in the file of its noun, imported when it is needed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from operator import attrgetter, is_
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.changes.hidden_topics import HiddenTopics, read_hidden_topics
from logctl.admin.changes.resource_kinds import resource_kind
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import with_letters
from logctl.client.connection.client import Gathered
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.description import Trait, description_of, has_trait
from logctl.client.names import is_internal
from logctl.client.routing import Cluster, ClusterBroker, Metadata, NeedsKRaft, PartitionReassignment, refusal
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, OperationFailed, Unreachable, UsageError
from logctl.wire import errors
from logctl.wire.primitives import uuid_text

if TYPE_CHECKING:
    from logctl.admin.changes.config_values import Types
    from logctl.client.admin.configs import Config, Entity

State = Mapping[str, Any] | None
"""A resource as it can be observed, in plain values; None: it does not exist."""
DISPLACED: Final = "preferred_leader_displaced"
"""In the state of a partition's replicas: the preferred leader is in sync, but does not lead."""
IN_PROGRESS: Final = "in_progress"
"""In a state: it is still as it was, but the cluster is changing it."""
BY_STEP: Final = "verified_by_step"
"""In a wanted state: only the step can verify it. No observer reports it, so a resumed plan repeats the step unless the
journal has its success."""
Moves = Mapping[tuple[str, int], PartitionReassignment]
"""The partitions that are moving."""
_MOVES_TIMEOUT_S: Final = 2.0


class Resource(NamedTuple):
    """What can be observed and changed: ('topic', 'orders')."""

    kind: str
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {with_letters(self.name) if self.kind in ('quota', 'acl') else self.name}"


class ObservedStates(NamedTuple):
    """What an observer saw, by name; a name in neither does not exist."""

    states: dict[str, State]
    failures: dict[str, LogctlError]


Observer = Callable[[Session, tuple[str, ...]], ObservedStates]


class Partition(NamedTuple):
    """One partition as the cluster reports it. `leader` is None while there is none; `elr` None where unknown."""

    number: int
    leader: int | None
    leader_epoch: int
    replicas: tuple[int, ...]
    isr: tuple[int, ...]
    offline: tuple[int, ...]
    elr: tuple[int, ...] | None = None
    last_known_elr: tuple[int, ...] | None = None


class Topic(NamedTuple):
    """One topic. `configs` are the settings made on the topic itself, None if not requested or not reported.
    `leaving`: by partition, the replicas that a running reassignment removes; see `with_moves`."""

    name: str
    topic_id: bytes
    internal: bool
    partitions: tuple[Partition, ...]
    configs: dict[str, str] | None = None
    leaving: Mapping[int, tuple[int, ...]] | None = None

    def with_moves(self, moving: Moves | None) -> Topic:
        """Return the topic with its running reassignments, during which metadata lists old and new replicas."""
        if not moving:
            return self
        places = ((self.name, partition.number) for partition in self.partitions)
        return self._replace(leaving={place[1]: moving[place].removing for place in places if place in moving} or None)

    def replica_count(self, partition: Partition) -> int:
        """Return the number of replicas that the partition has once its reassignment, if any, has ended."""
        leaving = self.leaving.get(partition.number) if self.leaving else None
        return len({*partition.replicas}.difference(leaving) if leaving else partition.replicas)

    @property
    def replication_factor(self) -> int:
        """Return the lowest replica count of the partitions, which decides how many brokers may fail; 0 if the
        cluster does not report replicas."""
        return min(map(self.replica_count, self.partitions), default=0)

    @property
    def most_replicas(self) -> int:
        """Return the highest replica count. A partition that lags is left out unless its reassignment is known: its
        surplus may belong to a reassignment that the user may not list, or that has just ended."""
        certain = (
            partition
            for partition in self.partitions
            if len(partition.isr) >= len(partition.replicas) or partition.number in (self.leaving or ())
        )
        return max(map(self.replica_count, certain), default=0) or self.replication_factor

    @property
    def unequal_replicas(self) -> str:
        """Return a sentence if the partitions have different replica counts, and otherwise ''."""
        least, most = self.replication_factor, self.most_replicas
        return f"the partitions of topic {self.name} have {least} to {most} replicas" if least < most else ""

    @property
    def id_text(self) -> str:
        return uuid_text(self.topic_id)

    def state(self) -> dict[str, Any]:
        """Return the state that a change's `before` and `after` are compared with."""
        return {
            "id": self.id_text,
            "partitions": len(self.partitions),
            "replication_factor": self.replication_factor,
            "configs": dict(self.configs or {}),
            "assignment": {str(partition.number): list(partition.replicas) for partition in self.partitions},
        }


class SnapshotRequest(NamedTuple):
    """What to read: topics by name (None: all of them), with or without their settings. `near`: when one of the
    named does not exist, get the names that do, so that a refusal can suggest one. `settings`: whose settings to
    look at, besides those of topics. `resources`: resources of every other kind. `hidden`: also find the topics that
    the user may not describe."""

    topics: tuple[str, ...] | None = ()
    configs: bool = False
    near: bool = False
    settings: tuple[Entity, ...] = ()
    resources: tuple[Resource, ...] = ()
    hidden: bool = False

    def covers(self, other: SnapshotRequest) -> bool:
        """Return whether a snapshot for this request also answers the other request."""
        return merged([self, other]) == merged([self])

    @property
    def needs_no_broker(self) -> bool:
        """Return whether the request names only machines, local processes and resources of services. Only a service
        gives the snapshot a cluster id then."""
        kinds = [resource_kind(resource.kind) for resource in self.resources]
        without_broker = all(kind.service or not kind.needs_broker for kind in kinds)
        return bool(kinds) and without_broker and self == SnapshotRequest(resources=self.resources)

    @property
    def services(self) -> list[str]:
        """Return the names of the HTTP services that hold the resources."""
        return sorted({resource_kind(resource.kind).service for resource in self.resources} - {""})


def merged(wants: list[SnapshotRequest]) -> SnapshotRequest:
    """Return the union of the requests."""
    every = any(request.topics is None for request in wants)
    return SnapshotRequest(
        None if every else tuple(dict.fromkeys(name for request in wants for name in request.topics or ())),
        any(request.configs for request in wants),
        any(request.near for request in wants),
        tuple(dict.fromkeys(entity for request in wants for entity in request.settings)),
        tuple(dict.fromkeys(look for request in wants for look in request.resources)),
        any(request.hidden for request in wants),
    )


class Snapshot(NamedTuple):
    """What was seen. A topic that was asked for and is not in `topics` does not exist, or is in `failures`.

    `names` are all topics of the cluster, where they were requested (see `SnapshotRequest.near`). `settings` holds what
    is set on each thing asked for, `states` what the observers saw of `SnapshotRequest.resources`: None where it does
    not exist. `types`: those of all settings that were looked at, by name. `services`: the URLs of each service that
    was asked, and `service_ids` their identities (service_identity.py)."""

    cluster_id: str | None = None
    brokers: Mapping[int, ClusterBroker] = MappingProxyType({})
    topics: Mapping[str, Topic] = MappingProxyType({})
    failures: Mapping[str, LogctlError] = MappingProxyType({})
    names: tuple[str, ...] = ()
    settings: Mapping[Entity, tuple[Config, ...]] = MappingProxyType({})
    states: Mapping[Resource, State] = MappingProxyType({})
    types: Types = MappingProxyType({})
    uses_zookeeper: bool = False
    services: Mapping[str, str] = MappingProxyType({})
    service_ids: Mapping[str, Mapping[str, str]] = MappingProxyType({})
    fixes_coordinator_topics: bool = False
    offers_reassignment: bool = True
    hidden: HiddenTopics = HiddenTopics()

    @property
    def complete(self) -> bool:
        return not self.failures

    def raise_failure(self, name: str) -> None:
        """Raise the error that kept this topic or resource from being observed, if there is one."""
        if name in self.failures:
            raise self.failures[name]

    def raise_any_failure(self) -> None:
        """Raise the first error, unless the snapshot is complete."""
        for failure in self.failures.values():
            raise failure


Observe = Callable[[SnapshotRequest], Snapshot]
"""Reads the cluster as it will be when a plan begins. The snapshot may hold more than was requested."""


def observe(session: Session, wants: SnapshotRequest) -> Snapshot:
    """Read everything that `wants` names, in as few requests as the cluster allows."""
    if not wants.services:
        return _observe(session, wants)
    from logctl.admin.changes.service_identity import service_identity
    from logctl.admin.contexts.service_kinds import KINDS
    from logctl.admin.contexts.services import served_cluster_id, service_of

    urls = {name: ",".join(service_of(session, KINDS[name]).urls) for name in wants.services}
    snapshot = _observe(session, wants)
    cluster_id = snapshot.cluster_id or served_cluster_id(session, KINDS[wants.services[0]])
    identities = {name: service_identity(session, KINDS[name]) for name in wants.services}
    return snapshot._replace(cluster_id=cluster_id, services=urls, service_ids=identities)


def _observe(session: Session, wants: SnapshotRequest) -> Snapshot:
    snapshot = Snapshot() if wants.needs_no_broker else observe_topics(session.cluster, wants, session.deadline)
    if snapshot.topics:
        snapshot = snapshot._replace(topics=with_running_moves(session.cluster, snapshot.topics, session.deadline))
    failures = dict(snapshot.failures)
    return snapshot._replace(states=_observe_resources(session, wants.resources, failures), failures=failures)


def moves(cluster: Cluster, deadline: Deadline) -> dict[tuple[str, int], PartitionReassignment] | None:
    """Return every partition that is moving (ListPartitionReassignments); None if the cluster does not report it, or
    not to this client."""
    from logctl.client.admin.partitions import under_way

    if not cluster.offers("ListPartitionReassignments"):
        return None
    try:
        return under_way(cluster, None, deadline)
    except NotOffered, AccessDenied:
        return None


def may_be_moving(partitions: Iterable[Partition]) -> bool:
    """Return whether any partition may be under reassignment. A reassignment ends when the partition's replicas are in
    sync, so only other partitions need the controller."""
    return any(len(partition.isr) < len(partition.replicas) for partition in partitions)


def moves_if_lagging(cluster: Cluster, partitions: Iterable[Partition], deadline: Deadline) -> Moves | None:
    """Return the running reassignments, or None if the controller does not answer soon. Nothing is sent if all replicas
    are in sync."""
    if not may_be_moving(partitions):
        return {}
    try:
        return moves(cluster, deadline.at_most(min(_MOVES_TIMEOUT_S, deadline.left_s / 2)))
    except Unreachable, DeadlineExceeded, OperationFailed:
        return None


def with_running_moves(cluster: Cluster, topics: Mapping[str, Topic], deadline: Deadline) -> dict[str, Topic]:
    """Return the topics with their reassignments, which are requested only if a replica is out of sync."""
    moving = moves_if_lagging(cluster, (entry for topic in topics.values() for entry in topic.partitions), deadline)
    return {name: topic.with_moves(moving) for name, topic in topics.items()}


_TopicsAndFailures = tuple[dict[str, Topic], dict[str, LogctlError]]


def observe_topics(cluster: Cluster, wants: SnapshotRequest, deadline: Deadline) -> Snapshot:
    """Return the brokers, and the topics and settings that `wants` names. Its `resources` need `observe`."""
    (metadata, (topics, failures)), ahead = _topics_and_settings(cluster, wants, deadline)
    types: dict[str, str] = {}
    if wants.configs and topics:
        types.update(_add_configs(cluster, topics, failures, deadline))
    names: tuple[str, ...] = ()
    if wants.near and wants.topics is not None and not {*topics, *failures}.issuperset(wants.topics):
        names = tuple(topic.name for topic in cluster.refresh(deadline, None).topics)
        if cluster.uses_zookeeper:
            from logctl.client.admin.topics import pending_deletions

            failures.update(pending_deletions(cluster, set(wants.topics) - {*topics, *failures}, deadline))
    there = [entity for entity in wants.settings if entity.kind != "topic" or entity.name in topics]
    settings = _settings_of(cluster, there, ahead, failures, deadline) if there else {}
    types.update({config.name: config.type for configs in settings.values() for config in configs})
    seen = Snapshot(metadata.cluster_id, metadata.brokers, topics, failures, names, settings, types=types)
    seen = seen._replace(offers_reassignment=not description_of(cluster, deadline).fact(Trait.REASSIGNMENT).obstacle)
    if wants.hidden:
        seen = seen._replace(hidden=read_hidden_topics(cluster, topics, deadline))
    are_fixed = has_trait(cluster, Trait.FIXED_COORDINATOR_TOPICS)
    return seen._replace(uses_zookeeper=cluster.uses_zookeeper, fixes_coordinator_topics=are_fixed)


def _topics_and_settings(
    cluster: Cluster, wants: SnapshotRequest, deadline: Deadline
) -> tuple[tuple[Metadata, _TopicsAndFailures], Gathered[Entity, list[Config]] | None]:
    """Read the metadata, and in the same round trip the wanted settings if all belong to topics."""

    def read_topics() -> tuple[Metadata, _TopicsAndFailures]:
        metadata = cluster.lookup(deadline, wants.topics)
        return metadata, topics_of(cluster, metadata)

    if {entity.kind for entity in wants.settings} != {"topic"}:
        return read_topics(), None
    from logctl.client.admin.configs import describe_each
    from logctl.client.reading import one_reading, together

    cluster.entrance(deadline)
    with one_reading(cluster):
        return together(cluster, read_topics, lambda: describe_each(cluster, wants.settings, deadline))


def _settings_of(
    cluster: Cluster,
    entities: list[Entity],
    ahead: Gathered[Entity, list[Config]] | None,
    failures: dict[str, LogctlError],
    deadline: Deadline,
) -> dict[Entity, tuple[Config, ...]]:
    from logctl.client.admin.configs import describe_each

    answers, missing = ahead or describe_each(cluster, entities, deadline)
    failures.update({entity.name: missing[entity] for entity in entities if entity in missing})
    return {entity: tuple(answers[entity]) for entity in entities if entity in answers}


def topics_of(cluster: Cluster, metadata: Metadata) -> tuple[dict[str, Topic], dict[str, LogctlError]]:
    """Return the topics of the cluster's last metadata, and why others could not be read. They are evaluated once. A
    topic or partition that has not changed since the last evaluation is the same object."""
    if "topics" not in cluster.derived:
        cluster.derived["topics"] = _topics_from(metadata, cluster.last_topics)
        cluster.last_topics = cluster.derived["topics"][0]
    topics, failures = cluster.derived["topics"]
    return dict(topics), dict(failures)


def _topics_from(metadata: Metadata, before: Mapping[str, Topic]) -> tuple[dict[str, Topic], dict[str, LogctlError]]:
    topics: dict[str, Topic] = {}
    failures: dict[str, LogctlError] = {}
    for topic in metadata.topics:
        if topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
            continue
        if topic.error_code in (errors.NONE, errors.LEADER_NOT_AVAILABLE):
            topics[topic.name] = _updated(before[topic.name], topic) if topic.name in before else topic_from(topic)
        else:
            failures[topic.name] = refusal(f"topic {topic.name}", topic.error_code)
    live = frozenset(metadata.brokers)
    for name, topic in topics.items():
        if live and not all(map(live.issuperset, map(attrgetter("isr"), topic.partitions))):
            topics[name] = topic._replace(partitions=tuple(_without_absent(entry, live) for entry in topic.partitions))
    return topics, failures


def _without_absent(partition: Partition, live: frozenset[int]) -> Partition:
    """Return the partition with its replicas on absent brokers offline. Apache Kafka reports them as offline itself,
    but other clusters keep them as leaders and in sync."""
    absent = [broker for broker in partition.isr if broker not in live and broker not in partition.offline]
    if not absent or partition.leader is None:
        return partition
    return partition._replace(
        leader=None if partition.leader in absent else partition.leader,
        isr=tuple(broker for broker in partition.isr if broker not in absent),
        offline=(*partition.offline, *absent),
    )


def _observe_resources(
    session: Session, resources: Iterable[Resource], failures: dict[str, LogctlError]
) -> dict[Resource, State]:
    """Ask each kind's observer once, for all names of that kind."""
    by_kind: dict[str, list[str]] = {}
    for resource in resources:
        by_kind.setdefault(resource.kind, []).append(resource.name)
    states: dict[Resource, State] = {}
    for kind, names in by_kind.items():
        observer = resource_kind(kind).observe
        if observer is None:
            raise UsageError(
                f"{kind!r} is not a kind of resource whose state a plan can check",
                "the plan was edited: plan the change again",
            )
        try:
            seen = observer(session, tuple(names))
        except NeedsKRaft as error:
            seen = ObservedStates({}, dict.fromkeys(names, error))
        states.update({Resource(kind, name): seen.states.get(name) for name in names if name not in seen.failures})
        failures.update(seen.failures)
    return states


def topic_from(described: Any) -> Topic:
    """Return a topic from a Metadata or DescribeTopicPartitions response."""
    partitions = sorted((_partition_from(entry) for entry in described.partitions), key=lambda entry: entry.number)
    return Topic(described.name, described.topic_id, is_internal(described), tuple(partitions))


def _updated(before: Topic, described: Any) -> Topic:
    """Return the topic of a Metadata response, reusing the unchanged partitions of `before` to save time."""
    entries = sorted(described.partitions, key=attrgetter("partition_index"))
    if (before.topic_id, before.internal, len(before.partitions)) != (
        described.topic_id,
        is_internal(described),
        len(entries),
    ):
        return topic_from(described)
    partitions = [
        known
        if known.leader == entry.leader_id
        and known.leader_epoch == entry.leader_epoch
        and known.number == entry.partition_index
        and known.isr == tuple(entry.isr_nodes)
        and known.replicas == tuple(entry.replica_nodes)
        and known.offline == tuple(entry.offline_replicas)
        else _partition_from(entry)
        for known, entry in zip(before.partitions, entries, strict=True)
    ]
    return (
        before
        if all(map(is_, partitions, before.partitions, strict=False))
        else before._replace(partitions=tuple(partitions))
    )


def _partition_from(entry: Any) -> Partition:
    elr = getattr(entry, "eligible_leader_replicas", None)
    last_known = getattr(entry, "last_known_elr", None)
    return Partition(
        number=entry.partition_index,
        leader=entry.leader_id if entry.leader_id >= 0 else None,
        leader_epoch=entry.leader_epoch,
        replicas=tuple(entry.replica_nodes),
        isr=tuple(entry.isr_nodes),
        offline=tuple(entry.offline_replicas),
        elr=None if elr is None else tuple(elr),
        last_known_elr=None if last_known is None else tuple(last_known),
    )


def _add_configs(
    cluster: Cluster, topics: dict[str, Topic], failures: dict[str, LogctlError], deadline: Deadline
) -> Types:
    """Fill in each topic's overrides, remove topics that were deleted meanwhile, and add refusals to `failures`.
    Returns the types of the settings."""
    from logctl.client.admin.configs import topic_configs, topic_overrides, value_type

    described, refused = topic_configs(cluster, topics, deadline)
    failures.update(refused)
    for name in topics.keys() - described.keys() - refused.keys():
        del topics[name]
    for name, entries in described.items():
        topics[name] = topics[name]._replace(configs=topic_overrides(entries))
    first_entries = next((entries for entries in described.values() if entries), [])
    return {entry.name: value_type(entry.config_type) for entry in first_entries}
