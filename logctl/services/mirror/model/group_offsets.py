"""Reads and commits the offsets of many groups, from outside the groups."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import Any, Final, Literal, NamedTuple

from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC, group_coordinator_faults, leaders_of, listing_failures
from logctl.client.coordinators import (
    CoordinatorAnswers,
    Coordinators,
    GroupResult,
    commit_request,
    newest,
    worst_code,
)
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import AccessDenied, LogctlError
from logctl.wire import errors
from logctl.wire.schema import Message

_GROUPS_AT_ONCE: Final = 500
_FIRST_FETCH_OF_MANY: Final = 8
_NAMED_GROUPS: Final = 10
_HAS_MEMBERS: Final = (
    errors.UNKNOWN_MEMBER_ID,
    errors.ILLEGAL_GENERATION,
    errors.REBALANCE_IN_PROGRESS,
    errors.STALE_MEMBER_EPOCH,
)

Failures = dict[str, LogctlError]
"""By `group NAME`, `broker N` or `topic NAME`."""


class OffsetAndMetadata(NamedTuple):
    offset: int
    metadata: str = ""


OffsetsByGroup = dict[str, dict[TopicPartition, OffsetAndMetadata]]


def has_members(state: str | None) -> bool:
    """`state`: None for a group that does not exist."""
    return state not in (None, "Empty", "Dead")


def named_groups(groups: Collection[str]) -> str:
    """'group a', or 'groups a, b and 4 more'."""
    more = f" and {len(groups) - _NAMED_GROUPS:,} more" if len(groups) > _NAMED_GROUPS else ""
    return f"{'group' if len(groups) == 1 else 'groups'} {', '.join(sorted(groups)[:_NAMED_GROUPS])}{more}"


def explain_denials(failures: Failures, side: Literal["source", "target"]) -> None:
    """Give the groups that this side has just denied one error, with the missing right. A user with Describe on the
    cluster can list every group, also without a right on it."""
    right = "Describe" if side == "source" else "Read"
    for code, denied, resources in (
        ("GROUP_AUTHORIZATION_FAILED", "access to", "the mirrored groups"),
        ("TOPIC_AUTHORIZATION_FAILED", "access to the topics of", "the mirrored topics"),
    ):
        keys = [key for key, error in failures.items() if key.startswith("group ") and error.kafka_name == code]
        keys = [key for key in keys if not failures[key].hint]
        explained = AccessDenied(
            f"the {side} cluster denies {denied} {named_groups([key.removeprefix('group ') for key in keys])}",
            f"grant {right} on {resources} to the mirror's user on the {side} cluster, "
            "or choose the groups with --group and --exclude-group of `logctl mirror run`",
        )
        explained.kafka_name = code
        failures.update(dict.fromkeys(keys, explained))


def group_states(
    cluster: Cluster,
    is_wanted: Callable[[str], bool],
    failures: Failures,
    deadline: Deadline,
    known: Coordinators | None = None,
) -> dict[str, str]:
    """The state of each wanted group, except share groups, which have no committed offsets. Raises if no broker
    answers. `known` gets the coordinators of the groups: old clusters take a request to find each."""
    from logctl.wire.messages.describe_groups import DescribeGroupsRequest
    from logctl.wire.messages.list_groups import ListGroupsRequest

    coordinators = known or Coordinators(cluster)
    leaders = leaders_of(cluster.refresh(deadline, [OFFSETS_TOPIC]), OFFSETS_TOPIC)
    requests = dict.fromkeys(cluster.brokers, ListGroupsRequest())
    gathered = cluster.scatter(requests, deadline.at_most(deadline.left_s / 2)).some()
    failed: dict[int, LogctlError] = dict(gathered.missing)
    states: dict[str, str] = {}
    for node, response in gathered.answers.items():
        if response.error_code:
            failed[node] = refusal(f"cannot list the groups of broker {node}", response.error_code)
        for found in response.groups:
            if found.protocol_type != "share" and is_wanted(found.group_id):
                states[found.group_id] = found.group_state
                coordinators.of[found.group_id] = cluster.brokers[node]
    failures.update((f"broker {node}", error) for node, error in failed.items())
    faults = group_coordinator_faults(cluster, leaders, failed, deadline)
    failures.update(listing_failures("groups", OFFSETS_TOPIC, faults))
    described = _ask(  # ListGroups has states from version 4 on
        coordinators,
        [group for group, state in states.items() if not state],
        lambda groups: DescribeGroupsRequest(groups=groups),
        lambda _, response: [GroupResult(at.group_id, at.error_code, None, at.group_state) for at in response.groups],
        failures,
        deadline,
    )
    return states | described.found


def fetch_offsets(
    cluster: Cluster, groups: Sequence[str], failures: Failures, deadline: Deadline, known: Coordinators | None = None
) -> OffsetsByGroup:
    """Groups that could not be read are missing, and named in `failures`."""
    if not groups:
        return {}
    together = newest(cluster, "OffsetFetch", deadline) >= _FIRST_FETCH_OF_MANY
    coordinators, final = known or Coordinators(cluster), (errors.GROUP_ID_NOT_FOUND,)
    answers = _ask(coordinators, groups, _fetch_request, _fetch_results, failures, deadline, final, together)
    ids = {topic.topic_id for topics in answers.found.values() for topic in topics if not topic.name}
    named = cluster.refresh(deadline, (), sorted(ids)).topics if ids else []
    names = {topic.topic_id: topic.name for topic in named if not topic.error_code}
    offsets: OffsetsByGroup = {group: {} for group in answers.refused}
    for group, topics in answers.found.items():
        offsets[group] = {
            (name, entry.partition_index): OffsetAndMetadata(entry.committed_offset, entry.metadata or "")
            for topic in topics
            if (name := topic.name or names.get(topic.topic_id))
            for entry in topic.partitions
            if entry.committed_offset >= 0 and not entry.error_code
        }
    return offsets


def commit_offsets(
    cluster: Cluster, offsets: OffsetsByGroup, failures: Failures, deadline: Deadline, known: Coordinators | None = None
) -> set[str]:
    """Returns the groups whose coordinator refused because they have members. No leader epoch is committed: the
    source's epochs mean nothing on the target."""

    if offsets:  # requests name topics by id, and the ids may not have been read over this connection
        cluster.refresh(deadline, sorted({topic for wanted in offsets.values() for topic, _ in wanted}))

    def request(groups: list[str]) -> Any:
        wanted = offsets[groups[0]]
        made = commit_request(cluster, groups[0], {place: found.offset for place, found in wanted.items()})
        for topic in made.topics:
            for entry in topic.partitions:
                entry.committed_metadata = wanted[topic.name, entry.partition_index].metadata
        return made

    def results(request: Any, response: Any) -> list[GroupResult]:
        return [GroupResult(request.group_id, worst_code(response), None, None)]

    coordinators = known or Coordinators(cluster)
    return set(_ask(coordinators, list(offsets), request, results, failures, deadline, _HAS_MEMBERS, False).refused)


def _ask(
    coordinators: Coordinators,
    groups: Sequence[str],
    request: Callable[[list[str]], Message],
    read: Callable[[Message, Any], Iterable[GroupResult]],
    failures: Failures,
    deadline: Deadline,
    final: Sequence[int] = (),
    together: bool = True,
) -> CoordinatorAnswers:
    answers = CoordinatorAnswers({}, {}, {})
    for start in range(0, len(groups), _GROUPS_AT_ONCE):
        some = groups[start : start + _GROUPS_AT_ONCE]
        part = coordinators.ask(some, request, read, deadline, final=final, together=together)
        answers.found.update(part.found)
        answers.refused.update(part.refused)
        failures.update((f"group {group}", error) for group, error in part.failures.items())
    return answers


def _fetch_request(groups: list[str]) -> Message:
    from logctl.wire.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup

    wanted = [OffsetFetchRequestGroup(group_id=group, topics=None) for group in groups]
    return OffsetFetchRequest(group_id=groups[0], topics=None, groups=wanted)


def _fetch_results(request: Any, response: Any) -> Iterator[GroupResult]:
    if not response.groups:
        yield GroupResult(request.group_id, response.error_code, None, response.topics)
    for group in response.groups:
        yield GroupResult(group.group_id, group.error_code, None, group.topics)
