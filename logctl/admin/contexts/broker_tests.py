"""Tests the way to each broker: its advertised address, TLS, the login, and which broker of which cluster answers."""

from __future__ import annotations

from collections.abc import Mapping

from logctl.admin.contexts.context_listing import TestedBroker
from logctl.client.admin.cluster import probe_brokers
from logctl.client.connection.cluster_identity import OtherCluster
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable


def broker_failures(cluster: Cluster, deadline: Deadline) -> dict[int, LogctlError]:
    """Connect to each broker of the last metadata, and return why a broker cannot be used."""
    answers, failures = probe_brokers(cluster, cluster.brokers, deadline.at_most(deadline.left_s / 2))
    failures |= cluster.misrouted(answers, deadline)
    return dict(sorted(failures.items()))


def may_be_restarting(cluster: Cluster, failures: Mapping[int, LogctlError]) -> bool:
    """Return whether some broker works, and the failed brokers merely do not answer."""
    return bool(cluster.brokers.keys() - failures.keys()) and all(
        isinstance(error, Unreachable | DeadlineExceeded) and not isinstance(error, OtherCluster)
        for error in failures.values()
    )


def tested_brokers(cluster: Cluster, failures: Mapping[int, LogctlError]) -> list[TestedBroker]:
    """Describe the connection to each broker, after `broker_failures`."""
    items: list[TestedBroker] = []
    for node_id, broker in sorted(cluster.brokers.items()):
        failure = failures.get(node_id)
        secured = None if failure else cluster.client.secured(broker.address)
        items.append(
            {
                "id": node_id,
                "address": str(broker.address),
                "route": cluster.client.route.detour(*broker.address) or None,
                "tls_version": secured.version if secured else None,
                "certificate_until_ms": secured.valid_until_ms if secured else None,
                "error": failure.message if failure else None,
            }
        )
    return items
