"""Keeps a worker from running connectors that a mirror copies from the cluster on which they already run."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.client.routing import Cluster
from logctl.common.errors import Declined, LogctlError
from logctl.services.mirror.model.local_copies import local_copies
from logctl.services.runtime.process import Service

_TIMEOUT_S: Final = 20.0


def refuse_mirrored_topics(service: Service, roles: Mapping[str, str]) -> None:
    """Raise Declined if a mirror that has not failed over copies to the worker's config or offset topic. `roles`: by
    topic. A check that fails only warns, because the state of an unrelated mirror must not keep a worker down."""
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
        raise Declined(
            f"the Connect worker was not started: mirror {copies.mirror} copies to {' and '.join(copies.topics)} "
            "and has not completed a failover, so the connectors would run on both clusters",
            f"start the worker after `logctl mirror failover {copies.mirror}` on this cluster; if the mirror is no "
            f"longer needed, stop it and run `logctl mirror delete {copies.mirror}`",
        )
