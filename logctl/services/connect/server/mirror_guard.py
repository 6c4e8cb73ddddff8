"""Warns of a worker whose connectors a mirror copies from the cluster on which they already run."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.mirror.model.local_copies import local_copies
from logctl.services.runtime.process import Service

_TIMEOUT_S: Final = 20.0


def warn_of_mirrored_topics(service: Service, roles: Mapping[str, str]) -> None:
    """Warn if a mirror that has not failed over copies to the worker's config or offset topic. `roles`: by topic."""
    topics = [topic for topic, role in roles.items() if role in ("config", "offset")]
    try:
        with service.new_client() as client:
            mirrors = local_copies(Cluster(client), topics, service.deadline(_TIMEOUT_S))
    except LogctlError as error:
        if service.stopping.is_set():
            raise
        service.log(
            "warning",
            f"cannot check whether a mirror copies to the Connect worker's topics: {error.message}; if one does, "
            f"run `logctl service stop {service.name}`, or the connectors run on both clusters",
        )
        return
    if copies := next((entry for entry in mirrors if entry.is_unfinished), None):
        service.log(
            "warning",
            f"mirror {copies.mirror} copies to {' and '.join(copies.topics)} and has not completed a failover, so the "
            f"connectors run on both clusters, and sinks write each record twice; run `logctl service stop "
            f"{service.name}`, and start the worker after `logctl mirror failover {copies.mirror}`",
        )
