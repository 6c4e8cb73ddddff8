"""The schema registry of a session."""

from __future__ import annotations

from logctl.admin.contexts.services import service_of
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.schemas.registry_client import SchemaRegistryClient
from logctl.services.registry.plugin import REGISTRY


def registry_of(cluster: Cluster, deadline: Deadline) -> SchemaRegistryClient:
    """Return the client of the session's registry. Raises NoService."""
    return SchemaRegistryClient(service_of(cluster, REGISTRY, deadline), deadline)
