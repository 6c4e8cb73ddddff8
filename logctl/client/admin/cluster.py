"""The cluster as a whole: its brokers, its features, and the user's rights."""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable, KeysView, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from logctl.client.capabilities import need
from logctl.client.connection.client import Gathered
from logctl.client.connection.link import Address, NotOffered
from logctl.client.coordinators import newest
from logctl.client.deadline import Deadline
from logctl.client.names import TEAM_TOPICS, asks_for_internal
from logctl.client.routing import Cluster, ClusterBroker, Metadata, metadata_from, metadata_request, refusal, refusal_in
from logctl.client.validation import may_validate
from logctl.common.errors import AccessDenied, LogctlError
from logctl.wire import errors
from logctl.wire.access_control import AclOperation

if TYPE_CHECKING:
    from logctl.wire.messages.describe_cluster import DescribeClusterResponse

_UPGRADE: Final = 1
_METADATA_WITH_RIGHTS: Final = range(8, 11)


def _describe(
    cluster: Cluster, deadline: Deadline, *, fenced: bool = False, operations: bool = False
) -> DescribeClusterResponse:
    from logctl.wire.messages.describe_cluster import DescribeClusterRequest

    request = DescribeClusterRequest(include_cluster_authorized_operations=operations, include_fenced_brokers=fenced)
    return cluster.ask(request, deadline)


def possible_replicas(cluster: Cluster, wanted: int, deadline: Deadline) -> int:
    """Return as many of the wanted replicas as the cluster has brokers, with the stopped ones that it reports."""
    brokers = set(cluster.brokers)
    if wanted > len(brokers):
        with suppress(NotOffered, AccessDenied):
            brokers.update(fenced_brokers(cluster, deadline))
    return min(wanted, len(brokers))


def fenced_brokers(cluster: Cluster, deadline: Deadline) -> dict[int, ClusterBroker]:
    """Return the brokers that are registered but not serving.

    Raises NotOffered if the cluster does not report them (before DescribeCluster 2, Apache Kafka 4.0).
    """
    need(cluster, "DescribeCluster", deadline)
    if newest(cluster, "DescribeCluster", deadline) < 2:
        raise NotOffered("this cluster does not report fenced brokers; that needs Apache Kafka 4.0 or later")
    response = _describe(cluster, deadline, fenced=True)
    if response.error_code:
        raise refusal("cannot list the brokers of the cluster", response.error_code, response.error_message)
    return {
        broker.broker_id: ClusterBroker(broker.broker_id, Address(broker.host, broker.port), broker.rack)
        for broker in response.brokers
        if broker.is_fenced
    }


def cluster_operations(cluster: Cluster, deadline: Deadline) -> int:
    """Return the user's authorized operations on the cluster as a bit field; negative if they are not reported."""
    if newest(cluster, "DescribeCluster", deadline) < 0:
        request = metadata_request()
        request.include_cluster_authorized_operations = newest(cluster, "Metadata", deadline) in _METADATA_WITH_RIGHTS
        return cluster.ask(request, deadline).cluster_authorized_operations
    return _describe(cluster, deadline, operations=True).cluster_authorized_operations


def topic_operations(cluster: Cluster, names: Iterable[str] | None, deadline: Deadline) -> dict[str, int]:
    """Return the user's authorized operations on each topic, or on all with None, as a bit field; negative if they are
    not reported."""
    return {
        topic.name: 0 if topic.error_code == errors.TOPIC_AUTHORIZATION_FAILED else topic.topic_authorized_operations
        for topic in cluster.ask(metadata_request(names, operations=True), deadline).topics
        if topic.name is not None
    }


def unmanaged_team_topics(
    cluster: Cluster, topics: Container[str], patterns: Collection[str], deadline: Deadline
) -> set[str]:
    """Return the team's topics among `topics` that the user sees only as a member, and that `patterns` do not ask for.

    A member may not read the settings of these topics. Listings omit them, so that joining a team changes no result.
    """
    names = [name for name in TEAM_TOPICS if name in topics and not asks_for_internal(name, patterns)]
    rights = topic_operations(cluster, names, deadline) if names else {}
    return {
        name for name, granted in rights.items() if granted >= 0 and not granted >> AclOperation.DESCRIBE_CONFIGS & 1
    }


def denied_topics(cluster: Cluster, names: Iterable[str], deadline: Deadline) -> set[str]:
    """Return the topics among `names` that the user may not describe."""
    topics = cluster.ask(metadata_request(names), deadline).topics
    return {
        topic.name
        for topic in topics
        if topic.name is not None and topic.error_code == errors.TOPIC_AUTHORIZATION_FAILED
    }


def probe_brokers(cluster: Cluster, brokers: Iterable[int], deadline: Deadline) -> Gathered[int, KeysView[int]]:
    """Send each broker a Metadata request without topics, and return the broker ids that each response lists."""
    responses, missing = cluster.scatter(dict.fromkeys(brokers, metadata_request()), deadline)
    return Gathered({node: metadata_from(response).brokers.keys() for node, response in responses.items()}, missing)


def broker_metadata(cluster: Cluster, address: Address, topics: Iterable[str] | None, deadline: Deadline) -> Metadata:
    """Return one broker's metadata of these topics, or of all topics with None, without caching it in `cluster`."""
    return metadata_from(cluster.client.ask(address, metadata_request(topics), deadline))


def unregister_broker(cluster: Cluster, node_id: int, deadline: Deadline) -> LogctlError | None:
    """Unregister a broker, and return the refusal or None. A broker that is not registered is no error."""
    from logctl.wire.messages.unregister_broker import UnregisterBrokerRequest

    response = cluster.ask(UnregisterBrokerRequest(broker_id=node_id), deadline)
    return refusal_in(response, f"cannot unregister broker {node_id}", errors.BROKER_ID_NOT_REGISTERED)


def update_feature_levels(
    cluster: Cluster, levels: Mapping[str, int], upgrade_type: int, deadline: Deadline, *, validate_only: bool
) -> dict[str, LogctlError | None]:
    """Set the levels of features, and return the refusal of each feature or None.

    With `validate_only`, the result is empty if the cluster cannot validate, as with UpdateFeatures 0.
    """
    from logctl.wire.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest

    need(cluster, "UpdateFeatures", deadline)
    if validate_only and (newest(cluster, "UpdateFeatures", deadline) < 1 or not may_validate(cluster, deadline)):
        return {}
    updates = [FeatureUpdateKey(name, level, upgrade_type != _UPGRADE, upgrade_type) for name, level in levels.items()]
    response = cluster.ask(UpdateFeaturesRequest(deadline.left_ms, updates, validate_only), deadline)
    results = {} if response.error_code else {result.feature: result for result in response.results}
    return {name: refusal_in(results.get(name, response), f"cannot change {name}") for name in levels}
