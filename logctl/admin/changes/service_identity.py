"""What distinguishes a Connect cluster or a registry from another that later answers at the same URL.

An identity has the fields that can be known: `cluster`, the id of the Kafka cluster that the service reports, and for a
service of this machine its Connect `group` or its registry `topic`, which no REST API reports.
"""

from __future__ import annotations

from logctl.admin.contexts.service_kinds import CONNECT, ServiceKind
from logctl.admin.contexts.services import service_of
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.local.services import all_services


def service_identity(cluster: Cluster, kind: ServiceKind, deadline: Deadline) -> dict[str, str]:
    """Raises Unreachable."""
    service = service_of(cluster, kind, deadline)
    try:
        found = service.call("GET", "/" if kind is CONNECT else "/v1/metadata/id", deadline).document
    except (AccessDenied, OperationFailed):  # a proxy may forward only the paths of connectors and subjects
        found = None
    for key in ("kafka_cluster_id",) if kind is CONNECT else ("scope", "clusters", "kafka-cluster"):
        found = found.get(key) if isinstance(found, dict) else None
    identity = {"cluster": found} if found and isinstance(found, str) else {}
    for local in all_services():
        if local.is_running and local.kind == kind.name and local.identity and _is_same_url(local.url, service.url):
            identity["group" if kind is CONNECT else "topic"] = local.identity
    return identity


def _is_same_url(first: str, second: str) -> bool:
    return first.replace("://localhost:", "://127.0.0.1:") == second.replace("://localhost:", "://127.0.0.1:")
