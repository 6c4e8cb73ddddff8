"""What a cluster uses and logctl's engine does not serve: the clients of these would fail after a change of engine."""

from __future__ import annotations

from logctl.admin.groups.groups import GroupSelection, served_groups
from logctl.admin.wording import listed
from logctl.client.admin.group_kinds import IDLE_STATES, SHARE, STREAMS
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import Declined


def unserved_uses(cluster: Cluster, blocking: bool, deadline: Deadline) -> tuple[str, ...]:
    """Warnings that name share and streams groups with members. Raises Declined for these, unless `blocking`."""
    found = served_groups(cluster, GroupSelection(kinds=(SHARE, STREAMS)), deadline)
    active = [group for group in found.groups if group.state.lower() not in IDLE_STATES]
    uses = [
        f"logctl's own broker does not serve {kind} groups, so "
        f"the members of these {kind} groups would stop working: {listed(names, 5)}"
        for kind in (SHARE, STREAMS)
        if (names := [group.name for group in active if group.kind.lower() == kind])
    ]
    if uses and not blocking:
        raise Declined(
            "; ".join(uses),
            "stop the members of share and streams groups before the switch to logctl's own broker, "
            "or add --blocking to accept that they stop working",
        )
    unread = [f"the share groups and streams groups on {source} could not be listed" for source in found.failures]
    return *uses, *unread
