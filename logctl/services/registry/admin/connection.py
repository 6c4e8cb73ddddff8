"""The schema registry of a session."""

from __future__ import annotations

from logctl.admin.contexts.services import service_of
from logctl.admin.contexts.session import Session
from logctl.schemas.registry_client import SchemaRegistryClient
from logctl.services.registry.plugin import REGISTRY


def registry_of(session: Session) -> SchemaRegistryClient:
    """Return the client of the session's registry. Raises NoService."""
    return SchemaRegistryClient(service_of(session, REGISTRY), session.deadline)
