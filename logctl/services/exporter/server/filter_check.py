"""Finds the exporter's filters that match no topic or group of the cluster."""

from __future__ import annotations

from logctl.admin.groups.groups import group_names
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.exporter.model.scope import ExportScope, NameFilter


def filter_warnings(cluster: Cluster, scope: ExportScope, deadline: Deadline) -> list[str]:
    """Return a sentence for each filter without a match, or one sentence if the names cannot be listed."""
    warnings = []
    try:
        if scope.topics != NameFilter():
            warnings += scope.topics.unmatched(
                "topic", [topic.name for topic in cluster.refresh(deadline, None).topics]
            )
        if scope.groups != NameFilter():
            warnings += scope.groups.unmatched("group", group_names(cluster, deadline))
    except LogctlError as error:
        warnings.append(f"cannot check whether the filters match anything: {error.message}")
    return warnings
