"""Groups: listing those of every broker, and describing their members and what these read."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.journal.team_topics import LEASE_PREFIX
from logctl.client.admin.coordinator_faults import (
    OFFSETS_TOPIC,
    group_coordinator_faults,
    leaders_of,
    listing_failures,
    probe_coordinators,
)
from logctl.client.admin.group_kinds import Group, Member
from logctl.client.admin.groups import GroupDescriptions, GroupOverview, describe, list_broker_groups
from logctl.client.coordinators import GROUP, Coordinators, find_coordinators
from logctl.client.deadline import Backoff, Deadline
from logctl.client.names import near_names
from logctl.client.reading import together
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, NotFound, OperationFailed
from logctl.common.patterns import is_pattern, matches, may_be_pattern, report_patterns
from logctl.wire import errors

if TYPE_CHECKING:
    from logctl.client.positions import TopicPartition

COPY_GROUP_PREFIX: Final = "logctl-copy-run-"
SENT_GROUP_PREFIX: Final = "logctl-copy-sent-"
"""Begins the temporary group that holds the progress of a `record copy`."""
PLAYBOOK_LOCK_GROUP: Final = "logctl-playbooks"
"""The group whose member holds the lock of playbooks. It reads no topic."""


class GroupSelection(NamedTuple):
    """Which groups are meant: names and shell patterns, all when there are none; of these states and types only."""

    names: tuple[str, ...] = ()
    states: tuple[str, ...] = ()
    kinds: tuple[str, ...] = ()

    def includes(self, group: GroupOverview) -> bool:
        """Return whether a listed group is meant. Groups of changes and playbooks are meant only by their prefix."""
        locks = LEASE_PREFIX, PLAYBOOK_LOCK_GROUP, COPY_GROUP_PREFIX, SENT_GROUP_PREFIX
        if group.name.startswith(locks) and not any(name.startswith(locks) for name in self.names):
            return False
        if self.states and group.state.lower() not in self.states:
            return False
        if self.kinds and group.kind.lower() not in self.kinds:
            return False
        return not self.names or matches(group.name, self.names)

    @property
    def only_names(self) -> bool:
        """Return whether the selection has only exact names, so that the groups need not be listed."""
        return bool(self.names) and not (self.states or self.kinds or any(map(may_be_pattern, self.names)))


class FoundGroups(NamedTuple):
    """Groups in the order of their names, and why the result is incomplete: by group, or by `broker N`."""

    groups: list[Any]
    failures: dict[str, LogctlError]
    cluster_id: str | None = None


# -- listing -----------------------------------------------------------------------------------------------------------


def list_groups(cluster: Cluster, selection: GroupSelection, deadline: Deadline) -> FoundGroups:
    """Return the groups selected. Brokers and coordinators whose groups are missing are named among the failures.
    Raises when no broker answers."""
    leaders = leaders_of(cluster.lookup(deadline, [OFFSETS_TOPIC]), OFFSETS_TOPIC)
    listing, is_loaded = together(
        cluster,
        lambda: served_groups(cluster, selection, deadline),
        lambda: cluster.reading is not None and not probe_coordinators(cluster, leaders, (), deadline),
    )
    if is_loaded and None not in leaders.values():
        return listing
    failed = [broker for broker in cluster.brokers if f"broker {broker}" in listing.failures]
    faults = group_coordinator_faults(cluster, leaders, failed, deadline)
    listing.failures.update(listing_failures("groups", OFFSETS_TOPIC, faults))
    return listing


def served_groups(cluster: Cluster, selection: GroupSelection, deadline: Deadline) -> FoundGroups:
    """Return the groups selected, of every broker; a broker that does not answer is named among the failures. Raises
    when none does."""
    pending = set(cluster.lookup(deadline).brokers)
    groups: dict[str, list[GroupOverview]] = {}
    failures: dict[str, LogctlError] = {}
    existing: set[str] = set()
    backoff = Backoff()
    while pending:
        gathered = list_broker_groups(cluster, pending, deadline.at_most(deadline.left_s / 2))
        if not (groups or failures):
            gathered.some()
        loading = set()
        for node_id, listed in gathered.answers.items():
            if listed.error_code == errors.COORDINATOR_LOAD_IN_PROGRESS and not deadline.expired:
                loading.add(node_id)
            elif listed.error_code:
                subject = f"cannot list the groups of broker {node_id}"
                failures[f"broker {node_id}"] = refusal(subject, listed.error_code)
            else:
                existing.update(group.name for group in listed.groups)
                for group in filter(selection.includes, listed.groups):
                    groups.setdefault(group.name, []).append(group)
        failures.update(_silent(gathered.missing))
        pending = loading
        if pending:
            backoff.pause(deadline)
    if not failures:
        report_patterns(selection.names, existing, "group", cluster.warn_operator)
    return FoundGroups(_of_present_coordinators(cluster, groups, deadline), failures, cluster.cluster_id)


def _of_present_coordinators(
    cluster: Cluster, listings: Mapping[str, list[GroupOverview]], deadline: Deadline
) -> list[GroupOverview]:
    """Return each group once, sorted by name. A broker that returns from a pause still lists its former groups for a
    moment, and would answer with their old offsets, so FindCoordinator decides between several brokers."""
    disputed = [name for name, entries in listings.items() if len(entries) > 1]
    coordinators = find_coordinators(cluster, GROUP, disputed, {}, {}, deadline) if disputed else {}
    present = {(name, broker.node_id) for name, broker in coordinators.items()}
    return [
        max(listings[name], key=lambda group: (group.name, group.coordinator) in present) for name in sorted(listings)
    ]


def group_names(cluster: Cluster, deadline: Deadline) -> tuple[str, ...]:
    """Return the groups that can be suggested for a name that does not exist; those of a broker that fails are left
    out."""
    return tuple(group.name for group in served_groups(cluster, GroupSelection(), deadline).groups)


def _silent(missing: Mapping[int, LogctlError]) -> dict[str, LogctlError]:
    return {
        f"broker {node_id}": type(error)(f"cannot list the groups of broker {node_id}: {error.message}", error.hint)
        for node_id, error in missing.items()
    }


# -- describing --------------------------------------------------------------------------------------------------------


def describe_groups(coordinators: Coordinators, selection: GroupSelection, deadline: Deadline) -> FoundGroups:
    """Return the groups selected, with their members; all groups of every type when none is named.

    Raises OperationFailed, with near names, when none of those named exists.
    """
    kinds, failures = select_groups(coordinators, selection, deadline)
    groups = existing_groups(coordinators.cluster, describe(coordinators, kinds, deadline), failures, deadline)
    return FoundGroups([groups[name] for name in sorted(groups)], failures, coordinators.cluster.cluster_id)


def select_groups(
    coordinators: Coordinators, selection: GroupSelection, deadline: Deadline
) -> tuple[dict[str, GroupOverview | None], dict[str, LogctlError]]:
    """Return the names to ask about, each as it was listed, or None for a name that must exist and was not looked for.
    The cluster is asked for its groups only when a pattern, a state, a type or nothing was given."""
    exact = [name for name in selection.names if not is_pattern(name)]
    if selection.only_names:
        return dict.fromkeys(exact), {}
    listing = list_groups(coordinators.cluster, selection, deadline)
    listed: dict[str, GroupOverview | None] = {}
    for group in listing.groups:
        listed[group.name] = group
        coordinators.remember(group.name, group.coordinator)
    if not (selection.states or selection.kinds):
        listed.update({name: None for name in exact if name not in listed})
    return listed, dict(listing.failures)


def existing_groups(
    cluster: Cluster, described: GroupDescriptions, failures: dict[str, LogctlError], deadline: Deadline
) -> dict[str, Group]:
    """Return the described groups, and add the other names to `failures`. Raises when all names are unknown."""
    groups, refused, unknown = described
    failures.update(refused)
    if not unknown:
        return groups
    existing = {group.name: group for group in served_groups(cluster, GroupSelection(), deadline).groups}
    for name in unknown:
        failures[name] = unknown_group(name, existing)
    if not groups and set(failures) == set(unknown):
        raise (
            failures[unknown[0]]
            if len(unknown) == 1
            else NotFound(f"the following groups do not exist: {', '.join(unknown)}", failures[unknown[0]].hint)
        )
    return groups


def owners_of(group: Group) -> dict[TopicPartition, Member]:
    return {
        (topic, number): member
        for member in group.members
        for topic, numbers in (member.assignment or {}).items()
        for number in numbers
    }


class UnknownGroup(NotFound):
    """The cluster has no group of the name `group`."""

    group = ""


def unknown_group(name: str, existing: Mapping[str, GroupOverview] | Iterable[str]) -> LogctlError:
    """Return the refusal for a group that does not exist, with names that look alike."""
    listed = existing.get(name) if isinstance(existing, Mapping) else None
    if listed is not None:
        return OperationFailed(f"group {name} is of type {listed.kind}, which logctl cannot describe on this cluster")
    near = near_names(name, existing)
    hint = f"did you mean the group {' or '.join(near)}?" if near else f"run {Command('group list')} to list the groups"
    error = UnknownGroup(f"group {name} does not exist", hint)
    error.group = name
    return error
