"""The present state of a cluster's resources, as far as the user may describe them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from functools import partial
from typing import Final

from logctl.admin.acls.acls import list_rules
from logctl.admin.acls.rules import Filter
from logctl.admin.changes.hidden_topics import PROBE
from logctl.admin.changes.snapshot import SnapshotRequest, observe_topics, with_running_moves
from logctl.admin.nodes.features import list_features
from logctl.admin.past_changes import model
from logctl.admin.past_changes.model import Resource, Resources
from logctl.admin.quotas.quotas import list_quotas
from logctl.client.admin.cluster import denied_topics
from logctl.client.admin.configs import ALL_BROKERS, Entity, describe_each, existing
from logctl.client.admin.users import list_users
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.reading import one_reading, together
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.security.metadata_secrets import shown_value
from logctl.security.secrets import HIDDEN

Unread = dict[str, LogctlError]


def describe_resources(
    cluster: Cluster, kinds: Collection[str], former: Mapping[str, Resources], deadline: Deadline
) -> tuple[dict[str, Resources], Unread]:
    """Return the resources of these kinds, and why some are unknown. A kind that cannot be read is left out, and a
    resource that has become hidden keeps its former state."""
    found: dict[str, Resources] = {}
    unread: Unread = {}

    def read(kind: str) -> None:
        try:
            found[kind] = _READERS[kind](cluster, former.get(kind, {}), deadline, unread)
        except (AccessDenied, NotOffered, OperationFailed) as error:
            if not isinstance(error, NotOffered) and error.kafka_name != "SECURITY_DISABLED":
                unread[f"{kind}s"] = error

    with one_reading(cluster):
        together(cluster, *(partial(read, kind) for kind in kinds if kind in _READERS))
    return {kind: found[kind] for kind in kinds if kind in found}, unread


def _topics(cluster: Cluster, former: Resources, deadline: Deadline, unread: Unread) -> Resources:
    snapshot = observe_topics(cluster, SnapshotRequest(None, configs=True), deadline)
    found = {
        name: Resource(
            None if topic.configs is None else {key: shown_value(2, key, text) for key, text in topic.configs.items()},
            topic.topic_id.hex(),
            [model.replicas_text(one.replicas, (topic.leaving or {}).get(one.number, ())) for one in topic.partitions],
        )
        for name, topic in with_running_moves(cluster, snapshot.topics, deadline).items()
    }
    if hidden := denied_topics(cluster, [PROBE, *(former.keys() - found.keys())], deadline):
        unread["some topics"] = AccessDenied(
            "this user may not describe all topics, and a topic that has become visible is listed as created"
        )
    for error in snapshot.failures.values():
        unread.setdefault("the settings of some topics", error)
    return {name: former[name] for name in (*hidden, *snapshot.failures) if name in former} | found


def _settings(cluster: Cluster, entities: Iterable[Entity], deadline: Deadline, unread: Unread) -> Resources:
    answers, missing = describe_each(cluster, entities, deadline)
    found = {}
    for entity, error in missing.items():
        found[entity] = Resource(None)
        unread.setdefault(f"the settings of {'brokers' if entity == ALL_BROKERS else f'{entity.kind}s'}", error)
    for entity, configs in answers.items():
        own = ((one.name, HIDDEN if one.sensitive else one.value or "") for one in configs if one.is_set)
        found[entity] = Resource({name: shown_value(entity.resource[0], name, value) for name, value in own})
    return {entity.resource[1] or model.ALL_BROKERS: resource for entity, resource in found.items()}


def _brokers(cluster: Cluster, former: Resources, deadline: Deadline, unread: Unread) -> Resources:
    running = [str(broker) for broker in cluster.lookup(deadline).brokers]
    found = _settings(cluster, [ALL_BROKERS, *(Entity("broker", name) for name in running)], deadline, unread)
    for name in running:
        found.setdefault(name, Resource(None)).state = model.UP
    return {name: Resource(None, known.state and model.ABSENT) for name, known in former.items()} | found


def _configured(kind: str, cluster: Cluster, former: Resources, deadline: Deadline, unread: Unread) -> Resources:
    return _settings(cluster, existing(cluster, kind, deadline), deadline, unread)


def _acls(cluster: Cluster, former: Resources, deadline: Deadline, unread: Unread) -> Resources:
    return {str(rule): Resource(principal=rule.principal) for rule in list_rules(cluster, Filter(), deadline)}


def _quotas(cluster: Cluster, former: Resources, deadline: Deadline, unread: Unread) -> Resources:
    found = {}
    for quota in list_quotas(cluster, deadline):
        name, principal = model.quota_resource(quota.subject.parts)
        limits = {key: model.limit_text(limit) for key, limit in quota.limits.items()}
        found[name] = Resource(limits, principal=principal)
    return found


def _users(cluster: Cluster, former: Resources, deadline: Deadline, unread: Unread) -> Resources:
    users, failures = list_users(cluster, deadline)
    found = {name: former[name] for name in failures if name in former}
    for name, mechanisms in users:
        found[name] = Resource({f"{kind} password": HIDDEN for kind in mechanisms}, principal=f"User:{name}")
    return found


def _features(cluster: Cluster, former: Resources, deadline: Deadline, unread: Unread) -> Resources:
    """The log has the level of kraft.version only in records of the quorum, so neither source lists that feature."""
    features = list_features(cluster, deadline)
    if features.epoch is None:
        raise NotOffered("the cluster reports no features")
    levels = {feature.name: feature.level for feature in features.found if feature.name != "kraft.version"}
    return {name: Resource({"level": str(level)}) for name, level in levels.items() if level}


_READERS: Final[dict[str, Callable[[Cluster, Resources, Deadline, Unread], Resources]]] = {
    "topic": _topics,
    "broker": _brokers,
    "acl": _acls,
    "quota": _quotas,
    "user": _users,
    "group": partial(_configured, "group"),
    "client-metrics": partial(_configured, "client-metrics"),
    "feature": _features,
}
