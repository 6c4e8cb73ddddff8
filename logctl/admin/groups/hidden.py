"""Whether ACLs hide groups from the user."""

from __future__ import annotations

import uuid
from contextlib import suppress
from typing import Final

from logctl.admin.changes.hidden_topics import PROBE
from logctl.client.admin.cluster import cluster_operations
from logctl.client.admin.groups import describe, may_describe
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError

_DESCRIBE_BIT: Final = 1 << 8


def hidden_groups(cluster: Cluster, deadline: Deadline) -> dict[str, LogctlError]:
    """Return a failure if the user may not describe all groups. Without `describe` on the cluster, brokers silently
    list only the groups that the user may describe. A name that no ACL can have in mind shows whether that is every
    group."""
    with suppress(LogctlError):
        if cluster_operations(cluster, deadline) & _DESCRIBE_BIT:
            return {}
    failures = describe(Coordinators(cluster), {uuid.uuid4().hex: None}, deadline).failures.values()
    if not any(isinstance(error, AccessDenied) for error in failures):
        return {}
    message = "groups that this user may not describe may also read the topics"
    return {"groups": AccessDenied(message, "give the user `describe` on all groups")}


def describes_all_groups(cluster: Cluster, deadline: Deadline) -> bool:
    """Return whether the user may describe a group that no ACL names. With `describe` on the cluster, a user can list
    groups whose offsets that user cannot read."""
    return may_describe(cluster, {min(cluster.brokers): [PROBE]}, deadline).get(PROBE, True)
