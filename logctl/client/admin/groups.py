"""Groups: list, describe and delete them, and remove their members."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.client.admin.group_kinds import (
    CLASSIC,
    CONSUMER,
    KINDS,
    SHARE,
    STREAMS,
    Group,
    GroupKind,
    classic_group,
    describe_classic_request,
)
from logctl.client.capabilities import versions_request
from logctl.client.connection.client import Gathered
from logctl.client.coordinators import CoordinatorAnswers, Coordinators, GroupResult, newest
from logctl.client.deadline import Deadline
from logctl.client.reading import all_together
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, Unreachable
from logctl.wire import errors
from logctl.wire.schema import Message, RequestMessage

if TYPE_CHECKING:
    from logctl.wire.messages.delete_groups import DeleteGroupsResponse
    from logctl.wire.messages.describe_groups import DescribeGroupsResponse
    from logctl.wire.messages.list_groups import ListedGroup

_NOT_OF_THIS_KIND: Final = (errors.GROUP_ID_NOT_FOUND, errors.UNSUPPORTED_VERSION)
"""The second is the error of a cluster without the feature for this type of groups: it has no such groups."""
_LEAVES: Final = -1
_DESCRIBES_UNKNOWN_GROUPS: Final = 5
"""The last version of DescribeGroups that answers for a group that does not exist."""
_API_OF_KIND: Final = {SHARE: "AlterShareGroupOffsets", STREAMS: "StreamsGroupHeartbeat"}


class GroupOverview(NamedTuple):
    """A group as its coordinator lists it. `state` is empty if the cluster is too old to report it."""

    name: str
    kind: str
    state: str
    protocol_type: str
    coordinator: int


class GroupDescriptions(NamedTuple):
    """The described groups and the failures by name, and the names of groups that do not exist."""

    groups: dict[str, Group]
    failures: dict[str, LogctlError]
    unknown: list[str]


class ListedGroups(NamedTuple):
    """A broker's groups. A broker that is still loading may list some groups together with an error."""

    groups: list[GroupOverview]
    error_code: int


def list_broker_groups(cluster: Cluster, brokers: Iterable[int], deadline: Deadline) -> Gathered[int, ListedGroups]:
    """List the groups that each of these brokers coordinates."""
    from logctl.wire.messages.list_groups import ListGroupsRequest

    gathered = cluster.scatter(dict.fromkeys(brokers, ListGroupsRequest()), deadline)
    groups = {
        node_id: ListedGroups([_listed(entry, node_id) for entry in response.groups], response.error_code)
        for node_id, response in gathered.answers.items()
    }
    return Gathered(groups, gathered.missing)


def _listed(entry: ListedGroup, node_id: int) -> GroupOverview:
    kind = entry.group_type or "classic"  # brokers that report no type (before 3.8) have no other
    return GroupOverview(entry.group_id, kind, entry.group_state, entry.protocol_type, node_id)


def serves_groups(cluster: Cluster, kind: str, deadline: Deadline) -> bool:
    """Return whether the cluster has groups of the type SHARE or STREAMS.

    Brokers offer their APIs also while the feature is off.
    """
    if newest(cluster, _API_OF_KIND[kind], deadline) < 0:
        return False
    features = cluster.ask(versions_request(), deadline).finalized_features
    return any(feature.name == f"{kind}.version" and feature.max_version_level for feature in features)


def describe(
    coordinators: Coordinators, wanted: Mapping[str, GroupOverview | None], deadline: Deadline
) -> GroupDescriptions:
    """Describe each group with the API of its type. For a group of unknown type, the APIs are tried in turn."""
    groups: dict[str, Group] = {}
    failures: dict[str, LogctlError] = {}
    missed: list[str] = []
    unresolved = [name for name, listed in wanted.items() if listed is None]
    ahead = _describe_ahead(coordinators, wanted, deadline)
    for kind in KINDS:
        of_kind = [name for name, listed in wanted.items() if listed is not None and listed.kind.lower() == kind.name]
        if not (of_kind or unresolved) or newest(coordinators.cluster, kind.api, deadline) < 0:
            missed += of_kind
            continue
        names, answers = [*of_kind, *unresolved], ahead.get(kind.name)
        if answers is None or set(names).difference(*answers):
            answers = _describe_as(kind, coordinators, names, deadline)
        groups.update((name, answers.found[name]) for name in names if name in answers.found)
        failures.update((name, answers.failures[name]) for name in names if name in answers.failures)
        # A group listed a moment ago may have changed its type since: then the other types are asked about it too.
        unresolved = [name for name in names if name in answers.refused]
    coordinators.of.update((name, group.coordinator) for name, group in groups.items())
    return GroupDescriptions(groups, failures, [*unresolved, *missed])


def _describe_ahead(
    coordinators: Coordinators, wanted: Mapping[str, GroupOverview | None], deadline: Deadline
) -> dict[str, CoordinatorAnswers]:
    """In a reading, use the APIs of all types together, and return the answers by type. A group of unknown type is
    tried as the two common types."""
    cluster, reads = coordinators.cluster, {}
    if cluster.reading is None:
        return {}
    kinds = {name: (listed.kind.lower(),) if listed else (CONSUMER, CLASSIC) for name, listed in wanted.items()}
    for kind in KINDS:
        if (names := [name for name in wanted if kind.name in kinds[name]]) and newest(
            cluster, kind.api, deadline
        ) >= 0:
            reads[kind.name] = partial(_describe_as, kind, coordinators.copy(), names, deadline)
    return dict(zip(reads, all_together(cluster, reads.values()), strict=True))


def _describe_as(
    kind: GroupKind, coordinators: Coordinators, names: list[str], deadline: Deadline
) -> CoordinatorAnswers:
    answers = coordinators.ask(names, kind.request, kind.read, deadline, final=_NOT_OF_THIS_KIND)
    groups = {name: group._replace(coordinator=coordinators.of[name]) for name, group in answers.found.items()}
    return answers._replace(found=groups)


def describe_classic(
    coordinators: Coordinators, groups: Iterable[str], deadline: Deadline, final: Sequence[int] = ()
) -> CoordinatorAnswers:
    """Return the `Group` of each name, using only DescribeGroups. Old brokers describe an unknown group as dead."""

    def read(_: Sequence[str], response: DescribeGroupsResponse) -> Iterable[GroupResult]:
        return (GroupResult(group.group_id, group.error_code, None, classic_group(group)) for group in response.groups)

    return coordinators.ask(groups, describe_classic_request, read, deadline, final=final)


def group_operations(cluster: Cluster, group: str, deadline: Deadline) -> int:
    """Return a bit for each operation that the user may do on the group, which need not exist; 0 if no broker reports
    them. Each broker is asked, because a search for the coordinator would create __consumer_offsets."""
    request, client = describe_classic_request([group], with_operations=True), cluster.client
    calls = [client.submit(cluster.address(node), request, _DESCRIBES_UNKNOWN_GROUPS) for node in cluster.brokers]
    client.wait(calls, deadline)
    operations = 0
    for call in calls:
        with suppress(Unreachable, DeadlineExceeded):
            [described] = client.finish(call, deadline).groups
            operations = max(operations, 0 if described.error_code else described.authorized_operations)
    return operations


def may_describe(cluster: Cluster, groups: Mapping[int, list[str]], deadline: Deadline) -> dict[str, bool]:
    """Return whether the user may describe each group. `groups`: the names to ask each broker about. A broker checks
    the right first, so it need not be the coordinator, and the group need not exist."""
    requests = {broker: describe_classic_request(names) for broker, names in groups.items()}
    return {
        group.group_id: group.error_code != errors.GROUP_AUTHORIZATION_FAILED
        for response in cluster.scatter(requests, deadline).answers.values()
        for group in response.groups
    }


def delete_group(coordinators: Coordinators, group: str, deadline: Deadline) -> LogctlError | None:
    """Delete a group, and return the refusal or None.

    A group that does not exist is no error. Raises DeadlineExceeded if the outcome is unknown.
    """
    from logctl.wire.messages.delete_groups import DeleteGroupsRequest

    def read(_: Sequence[str], response: DeleteGroupsResponse) -> Iterable[GroupResult]:
        return (GroupResult(result.group_id, result.error_code, None, True) for result in response.results)

    final = errors.GROUP_ID_NOT_FOUND, errors.NON_EMPTY_GROUP
    answers = coordinators.ask([group], DeleteGroupsRequest, read, deadline, final=final)
    if answers.refused.get(group) == errors.NON_EMPTY_GROUP:
        return OperationFailed(f"group {group} was not deleted: it has members again; stop its consumers first")
    return certain(answers.failures.get(group))


def certain(
    failure: LogctlError | None, doubt: str = "whether the change to the group was applied is unknown"
) -> LogctlError | None:
    """Return the failure of a change, or raise DeadlineExceeded with `doubt` if the change may have been applied."""
    if isinstance(failure, Unreachable | DeadlineExceeded):
        raise DeadlineExceeded(f"{failure.message}; {doubt}", failure.hint) from failure
    return failure


def remove_member(
    coordinators: Coordinators, kind: str, group: str, member: str, instance: str | None, deadline: Deadline
) -> LogctlError | None:
    """Remove a member from its group, and return the refusal or None.

    A member that has already left is no error. Raises DeadlineExceeded if the outcome is unknown.
    """

    def read(_: Sequence[str], response: Message) -> Iterable[GroupResult]:
        yield GroupResult(group, leave_code(response), getattr(response, "error_message", None), True)

    request = leave_request(kind, group, member, instance)
    gone_already = (errors.UNKNOWN_MEMBER_ID, errors.GROUP_ID_NOT_FOUND)
    answers = coordinators.ask([group], lambda names: request, read, deadline, final=gone_already)
    return certain(answers.failures.get(group), f"it is unknown whether the member was removed from group {group}")


def leave_code(response: Any) -> int:
    """Return the first error in the response to a `leave_request`."""
    codes = [response.error_code, *(member.error_code for member in getattr(response, "members", ()))]
    return next(filter(None, codes), errors.NONE)


def leave_request(kind: str, group: str, member: str, instance: str | None) -> RequestMessage[Message]:
    """Build the request with which a member leaves a group of this type."""
    if kind == CLASSIC:
        from logctl.wire.messages.leave_group import LeaveGroupRequest, MemberIdentity

        leaving = MemberIdentity(member_id=member, group_instance_id=instance, reason="removed with logctl")
        return LeaveGroupRequest(group_id=group, member_id=member, members=[leaving])
    if kind == CONSUMER:
        from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest

        return ConsumerGroupHeartbeatRequest(
            group_id=group, member_id=member, member_epoch=_LEAVES, instance_id=instance
        )
    if kind == SHARE:
        from logctl.wire.messages.share_group_heartbeat import ShareGroupHeartbeatRequest

        return ShareGroupHeartbeatRequest(group_id=group, member_id=member, member_epoch=_LEAVES)
    from logctl.wire.messages.streams_group_heartbeat import StreamsGroupHeartbeatRequest

    return StreamsGroupHeartbeatRequest(group_id=group, member_id=member, member_epoch=_LEAVES, instance_id=instance)
