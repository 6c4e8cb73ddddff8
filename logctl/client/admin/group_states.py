"""Lists many groups with their states, and names groups in messages."""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Final

from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC, group_coordinator_faults, leaders_of, listing_failures
from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.groups import GroupOverview, describe_classic, list_broker_groups
from logctl.client.admin.offsets import Failures, in_parts
from logctl.client.coordinators import (
    Coordinators,
)
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import LogctlError

_NAMED_GROUPS: Final = 10


def has_members(state: str | None) -> bool:
    """`state`: None for a group that does not exist."""
    return state not in (None, "Empty", "Dead")


def named_groups(groups: Collection[str]) -> str:
    """'group a', or 'groups a, b and 4 more'."""
    more = f" and {len(groups) - _NAMED_GROUPS:,} more" if len(groups) > _NAMED_GROUPS else ""
    return f"{'group' if len(groups) == 1 else 'groups'} {', '.join(sorted(groups)[:_NAMED_GROUPS])}{more}"


def group_states(
    cluster: Cluster,
    is_wanted: Callable[[str], bool],
    failures: Failures,
    deadline: Deadline,
    known: Coordinators | None = None,
) -> dict[str, str]:
    """The state of each wanted group, except share groups, which have no committed offsets."""
    groups = listed_groups(cluster, is_wanted, failures, deadline, known)
    return {name: group.state for name, group in groups.items() if group.kind != SHARE}


def listed_groups(
    cluster: Cluster,
    is_wanted: Callable[[str], bool],
    failures: Failures,
    deadline: Deadline,
    known: Coordinators | None = None,
) -> dict[str, GroupOverview]:
    """The wanted groups of every type, with their states. Raises if no broker answers. `known` gets the coordinators of
    the groups: old clusters take a request to find each."""
    coordinators = known or Coordinators(cluster)
    leaders = leaders_of(cluster.refresh(deadline, [OFFSETS_TOPIC]), OFFSETS_TOPIC)
    gathered = list_broker_groups(cluster, cluster.brokers, deadline.at_most(deadline.left_s / 2)).some()
    failed: dict[int, LogctlError] = dict(gathered.missing)
    groups: dict[str, GroupOverview] = {}
    for node, listed in gathered.answers.items():
        if listed.error_code:
            failed[node] = refusal(f"cannot list the groups of broker {node}", listed.error_code)
        for group in listed.groups:
            if is_wanted(group.name):
                groups[group.name] = group
                coordinators.remember(group.name, node)
    failures.update((f"broker {node}", error) for node, error in failed.items())
    faults = group_coordinator_faults(cluster, leaders, failed, deadline)
    failures.update(listing_failures("groups", OFFSETS_TOPIC, faults))
    stateless = [name for name, group in groups.items() if not group.state]  # ListGroups has states from version 4 on
    described = in_parts(stateless, lambda part: describe_classic(coordinators, part, deadline), failures)
    return groups | {name: groups[name]._replace(state=group.state) for name, group in described.found.items()}
