"""Changes of groups: their observed state, and the actions: set committed offsets, delete them, delete a group.

The state of a group, as plans see it: its type, its state, its members, what is read and subscribed to, and `offsets`:
`topic-partition` -> the next offset to read. Setting an offset and deleting it are one action, so that every change of
offsets can be undone by the same action: with the offset before, or None where there was none.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from logctl.admin.changes.snapshot import ObservedStates, Resource, State
from logctl.admin.contexts.session import Session
from logctl.admin.groups.committed import key, offsets_by_key, offsets_request
from logctl.admin.groups.groups import describe
from logctl.admin.groups.lag import positions_of
from logctl.client.admin.group_kinds import SHARE, Group
from logctl.client.coordinators import Coordinators, GroupResult, worst_code
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, Unreachable
from logctl.wire import errors

Offsets = Mapping[TopicPartition, int | None]
"""TopicPartition -> offset, None for no position."""


def observe_group_states(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return observe_groups(session.cluster, names, session.deadline)


def observe_groups(cluster: Cluster, names: tuple[str, ...], deadline: Deadline) -> ObservedStates:
    """Each group's state; one that does not exist is in neither part of the answer."""
    coordinators = Coordinators(cluster)
    described = describe(coordinators, dict.fromkeys(names), deadline)
    failures = dict(described.failures)
    positions = positions_of(coordinators, described.groups, failures, deadline)
    states: dict[str, State] = {
        name: _state(group, positions[name]) for name, group in described.groups.items() if name in positions
    }
    return ObservedStates(states, failures)


def _state(group: Group, topics: Mapping[str, Iterable[Any]]) -> dict[str, Any]:
    reads = {
        key((topic, number)): member.sentence
        for member in group.members
        for topic, numbers in (member.assignment or {}).items()
        for number in numbers
    }
    return {
        "type": group.kind,
        "state": group.state,
        "members": [member.sentence for member in group.members],
        "reads": reads,
        "offsets": offsets_by_key(group, topics),
    }


# -- the actions -------------------------------------------------------------------------------------------------------


def set_offsets(session: Session, arguments: Mapping[str, Any], dry: bool) -> dict[Any, Any]:
    """Arguments: `group`, its `type`, and `offsets`: [[topic, partition, offset or null], ...]; `remove_members`: see
    `live_reset`. Kafka cannot rehearse it."""
    cluster, deadline = session.cluster, session.deadline
    if dry:
        return {}
    group = arguments["group"]
    offsets = {(topic, number): offset for topic, number, offset in arguments["offsets"]}
    set_to = {at: offset for at, offset in offsets.items() if offset is not None}
    forgotten = [at for at, offset in offsets.items() if offset is None]
    coordinators = Coordinators(cluster)
    error = None
    if set_to:
        cluster.refresh(deadline, sorted({topic for topic, _ in set_to}))
        if arguments.get("remove_members"):
            from logctl.admin.groups.live_reset import reset_live_group

            return reset_live_group(coordinators, group, arguments["before"], set_to, deadline)
        error = _ask(coordinators, group, offsets_request(cluster, group, arguments.get("type"), set_to), deadline)
    if forgotten and error is None:
        drop = _forget_share if arguments.get("type") == SHARE else _forget
        error = drop(coordinators, group, forgotten, deadline)
    return {Resource("group", group): error}


def delete(session: Session, arguments: Mapping[str, Any], dry: bool) -> dict[Any, Any]:
    """Arguments: `group`. Kafka cannot rehearse it."""
    from logctl.wire.messages.delete_groups import DeleteGroupsRequest

    if dry:
        return {}

    def read(request: Any, response: Any) -> Iterable[GroupResult]:
        return (GroupResult(result.group_id, result.error_code, None, True) for result in response.results)

    def request(names: list[str]) -> Any:
        return DeleteGroupsRequest(groups_names=names)

    group = arguments["group"]
    answers = Coordinators(session.cluster).ask(
        [group], request, read, session.deadline, final=(errors.GROUP_ID_NOT_FOUND, errors.NON_EMPTY_GROUP)
    )
    if answers.refused.get(group) == errors.NON_EMPTY_GROUP:
        message = f"group {group} was not deleted: it has members again; stop its consumers first"
        return {Resource("group", group): OperationFailed(message)}
    return {Resource("group", group): _lost_or(answers.failures.get(group))}


def _lost_or(failure: LogctlError | None) -> LogctlError | None:
    """A request without a response may have been carried out; the verification finds out."""
    if isinstance(failure, Unreachable | DeadlineExceeded):
        raise DeadlineExceeded(
            f"{failure.message}; whether the change to the group was applied is unknown", failure.hint
        ) from failure
    return failure


def _ask(coordinators: Coordinators, group: str, request: Any, deadline: Deadline) -> LogctlError | None:
    """Send a request that is answered by topic and partition."""

    def read(_: Any, response: Any) -> Iterable[GroupResult]:
        yield GroupResult(group, worst_code(response), getattr(response, "error_message", None), response)

    answers = coordinators.ask([group], lambda names: request, read, deadline, final=tuple(errors.ERRORS))
    code = answers.refused.get(group, errors.NONE)
    if code == errors.GROUP_SUBSCRIBED_TO_TOPIC:
        return OperationFailed(
            f"offsets cannot be deleted while group {group} is subscribed to their topic: stop its members first"
        )
    if code:
        return refusal(f"committed offsets of group {group}", code)
    return _lost_or(answers.failures.get(group))


def _forget(
    coordinators: Coordinators, group: str, places: Sequence[TopicPartition], deadline: Deadline
) -> LogctlError | None:
    from logctl.wire.messages.offset_delete import (
        OffsetDeleteRequest,
        OffsetDeleteRequestPartition,
        OffsetDeleteRequestTopic,
    )

    topics = [
        OffsetDeleteRequestTopic(topic, [OffsetDeleteRequestPartition(number) for number in numbers])
        for topic, numbers in by_topic(places).items()
    ]
    return _ask(coordinators, group, OffsetDeleteRequest(group_id=group, topics=topics), deadline)


def _forget_share(
    coordinators: Coordinators, group: str, places: Sequence[TopicPartition], deadline: Deadline
) -> LogctlError | None:
    """Offsets of share groups are deleted by topic; the plan ensures that all partitions of the topic are named."""
    from logctl.wire.messages.delete_share_group_offsets import (
        DeleteShareGroupOffsetsRequest,
        DeleteShareGroupOffsetsRequestTopic,
    )

    topics = [DeleteShareGroupOffsetsRequestTopic(topic) for topic in by_topic(places)]
    return _ask(coordinators, group, DeleteShareGroupOffsetsRequest(group_id=group, topics=topics), deadline)


ACTIONS: Final = {"set_offsets": set_offsets, "delete": delete}
