"""What distinguishes an HTTP service from another that later answers at the same URL.

An identity has the fields that can be known: `cluster`, the id of the Kafka cluster that the service reports, and for a
service of this machine its identity, such as the group of Connect workers, which no REST API reports.
"""

from __future__ import annotations

from contextlib import suppress

from logctl.admin.contexts.services import reported_cluster_id, service_of
from logctl.admin.contexts.session import Session
from logctl.admin.plugins import ServiceKind
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.local.services import all_services


def service_identity(session: Session, kind: ServiceKind) -> dict[str, str]:
    """Return the fields that identify the session's service of this kind. Raises Unreachable."""
    service = service_of(session, kind)
    identity = {}
    with suppress(AccessDenied, OperationFailed):  # a proxy may forward only the paths of the service's resources
        if cluster_id := reported_cluster_id(service, kind, session.deadline):
            identity["cluster"] = cluster_id
    for local in all_services():
        if local.is_running and local.kind == kind.name and local.identity and _is_same_url(local.url, service.url):
            identity[kind.identity_name] = local.identity
    return identity


def _is_same_url(first: str, second: str) -> bool:
    return first.replace("://localhost:", "://127.0.0.1:") == second.replace("://localhost:", "://127.0.0.1:")
