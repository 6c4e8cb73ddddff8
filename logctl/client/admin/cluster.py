"""Brokers that are registered and fenced (DescribeCluster 2, KIP-1073)."""

from __future__ import annotations

from logctl.client.capabilities import need
from logctl.client.coordinators import newest
from logctl.client.deadline import Deadline
from logctl.client.link import Address, NotOffered
from logctl.client.routing import Cluster, ClusterBroker, refusal


def fenced_brokers(cluster: Cluster, deadline: Deadline) -> dict[int, ClusterBroker]:
    """Brokers that are registered and not serving. Raises NotOffered where the cluster does not report them (before
    DescribeCluster 2, Apache Kafka 4.0)."""
    from logctl.wire.messages.describe_cluster import DescribeClusterRequest

    need(cluster, "DescribeCluster", deadline)
    if newest(cluster, "DescribeCluster", deadline) < 2:
        raise NotOffered("this cluster does not report fenced brokers; that needs Apache Kafka 4.0 or later")
    response = cluster.ask(DescribeClusterRequest(include_fenced_brokers=True), deadline)
    if response.error_code:
        raise refusal("cannot list the brokers of the cluster", response.error_code, response.error_message)
    return {
        one.broker_id: ClusterBroker(one.broker_id, Address(one.host, one.port), one.rack)
        for one in response.brokers
        if one.is_fenced
    }
