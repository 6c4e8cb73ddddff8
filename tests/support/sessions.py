"""Sessions for tests that have connected to a cluster themselves."""

from __future__ import annotations

from logctl.admin.contexts.session import Session
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster


def session_of(cluster: Cluster, deadline: Deadline) -> Session:
    """Return a session without flags, context or operator."""
    return Session(cluster, deadline, deadline.timeout_s, services={})
