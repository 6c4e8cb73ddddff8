"""Refuses a worker whose connectors a mirror copies from the cluster on which they already run."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Final

from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, Declined, Unreachable
from logctl.services.mirror.model.local_copies import local_copies
from logctl.services.runtime.process import Service

_TIMEOUT_S: Final = 20.0


def refuse_mirrored_topics(service: Service, roles: Mapping[str, str]) -> None:
    """Raise Declined if a mirror that has not failed over copies to the worker's config or offset topic. `roles`: by
    topic. A cluster that does not answer is asked again."""
    topics, mirrors = [topic for topic, role in roles.items() if role in ("config", "offset")], None
    while mirrors is None:
        service.wait_for_cluster()
        with suppress(Unreachable, DeadlineExceeded), service.new_client() as client:
            mirrors = local_copies(Cluster(client), topics, service.deadline(_TIMEOUT_S))
    if copies := next((entry for entry in mirrors if entry.is_unfinished), None):
        raise Declined(
            f"mirror {copies.mirror} copies to {' and '.join(copies.topics)} and has not completed a failover, so the "
            "connectors would run on both clusters, and sinks would write each record twice",
            f"start the worker after `logctl mirror failover {copies.mirror}`, or give it another group.id",
        )
