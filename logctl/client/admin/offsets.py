"""The offsets of groups, from outside the groups: fetch, commit and delete them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.client.admin.group_kinds import SHARE, Group
from logctl.client.admin.groups import certain, leave_code, leave_request
from logctl.client.capabilities import lacking
from logctl.client.coordinators import CoordinatorAnswers, Coordinators, GroupResult, commit_request, newest, worst_code
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed
from logctl.wire import errors
from logctl.wire.closed_topics import WITHHELD_OFFSET
from logctl.wire.schema import Message, RequestMessage

if TYPE_CHECKING:
    from logctl.wire.messages.describe_share_group_offsets import (
        DescribeShareGroupOffsetsRequest,
        DescribeShareGroupOffsetsResponse,
    )
    from logctl.wire.messages.offset_fetch import OffsetFetchRequest, OffsetFetchResponse

_GROUPS_AT_ONCE: Final = 500
_FIRST_FETCH_OF_MANY: Final = 8
_LAST_COMMIT_WITH_RETENTION: Final = 4
HAS_MEMBERS: Final = (
    errors.UNKNOWN_MEMBER_ID,
    errors.ILLEGAL_GENERATION,
    errors.REBALANCE_IN_PROGRESS,
    errors.STALE_MEMBER_EPOCH,
    errors.NON_EMPTY_GROUP,
)
_TOPIC_IS_GONE: Final = (errors.UNKNOWN_TOPIC_OR_PARTITION, errors.UNKNOWN_TOPIC_ID)
_NAMED_AT_MOST: Final = 20_000
"""Groups times partitions. Every group answers for each named partition, with a commit or without; beyond this number,
all commits are likely to be the smaller response."""

Failures = dict[str, LogctlError]
"""By `group NAME`, `broker N` or `topic NAME`."""


class OffsetAndMetadata(NamedTuple):
    offset: int
    metadata: str = ""


OffsetsByGroup = dict[str, dict[TopicPartition, OffsetAndMetadata]]
CommitDetails = Mapping[TopicPartition, tuple[str, int]]
"""The metadata and the leader epoch of each offset in a commit."""


class StartOffset(NamedTuple):
    """A share group's start offset in a partition.

    `offset` is -1 before the group's first fetch. `lag` counts the unfinished records from `offset` on, and is None if
    it is not reported.
    """

    offset: int
    lag: int | None


def fetch_entries(
    coordinators: Coordinators,
    groups: Collection[str],
    deadline: Deadline,
    final: Sequence[int] = (),
    needed: Sequence[TopicPartition] = (),
) -> CoordinatorAnswers:
    """Fetch the committed offsets of each group, and return them as the topics of the response.

    This is cheaper than `fetch_offsets` for many partitions. With `needed`, whose topics must be in the cluster's
    metadata, the offsets of other partitions may be missing.
    """
    named = dict.fromkeys(groups, needed) if 0 < len(groups) * len(needed) <= _NAMED_AT_MOST else {}
    request = partial(_fetch_request, partitions=named, topic_ids=coordinators.cluster.topic_ids)
    together = newest(coordinators.cluster, "OffsetFetch", deadline) >= _FIRST_FETCH_OF_MANY
    return coordinators.ask(groups, request, _fetch_results, deadline, final=final, together=together)


def fetch_offsets(
    cluster: Cluster, groups: Sequence[str], failures: Failures, deadline: Deadline, known: Coordinators | None = None
) -> OffsetsByGroup:
    """Fetch the committed offsets of each group. A group that cannot be read is left out, and added to `failures`."""
    coordinators, final = known or Coordinators(cluster), (errors.GROUP_ID_NOT_FOUND,)
    answers = in_parts(groups, lambda part: fetch_entries(coordinators, part, deadline, final), failures)
    ids = {topic.topic_id for topics in answers.found.values() for topic in topics if not topic.name}
    named = cluster.refresh(deadline, (), sorted(ids)).topics if ids else []
    names = {topic.topic_id: topic.name for topic in named if not topic.error_code}
    return {group: _offsets(answers.found.get(group, ()), names) for group in (*answers.refused, *answers.found)}


def stable_offsets(
    cluster: Cluster, group: str, partitions: Sequence[TopicPartition], deadline: Deadline
) -> dict[TopicPartition, OffsetAndMetadata]:
    """Return a group's offsets in these partitions, whose topics must be in the cluster's metadata.

    Raises the refusal, also while an open transaction has sent one of the offsets.
    """
    return _offsets(_entries(cluster, group, partitions, deadline, stable=True), _names_by_id(cluster))


def commit_metadata(
    cluster: Cluster, group: str, partitions: Sequence[TopicPartition], deadline: Deadline, *, stable: bool
) -> dict[TopicPartition, str]:
    """Return the metadata of a group's commits, also of those with the offset -1. Raises as `stable_offsets`."""
    names = _names_by_id(cluster)
    return {
        (topic.name or names[topic.topic_id], entry.partition_index): entry.metadata
        for topic in _entries(cluster, group, partitions, deadline, stable=stable)
        for entry in topic.partitions
        if entry.metadata
    }


def _names_by_id(cluster: Cluster) -> dict[bytes, str]:
    return {topic_id: name for name, topic_id in cluster.topic_ids.items()}


def _entries(
    cluster: Cluster, group: str, partitions: Sequence[TopicPartition], deadline: Deadline, *, stable: bool
) -> Any:
    def read(_: Sequence[str], response: OffsetFetchResponse) -> Iterator[GroupResult]:
        result = response.groups[0] if response.groups else response
        yield GroupResult(group, worst_code(result), None, result.topics)

    request = _fetch_request([group], {group: partitions}, cluster.topic_ids, stable=stable)
    answers = Coordinators(cluster).ask([group], lambda _: request, read, deadline)
    for failure in answers.failures.values():
        raise failure
    return answers.found[group]


def _offsets(topics: Iterable[Any], names: Mapping[bytes, str]) -> dict[TopicPartition, OffsetAndMetadata]:
    return {
        (name, entry.partition_index): OffsetAndMetadata(entry.committed_offset, entry.metadata or "")
        for topic in topics
        if (name := topic.name or names.get(topic.topic_id))
        for entry in topic.partitions
        if entry.committed_offset >= 0 and not entry.error_code
    }


def pending_offsets(
    cluster: Cluster, places: Mapping[str, Sequence[TopicPartition]], deadline: Deadline
) -> frozenset[tuple[str, TopicPartition]]:
    """Return the group and partition of each offset among `places` that an open transaction has sent.

    The topics must be in the cluster's metadata. Groups that cannot be read are left out, and brokers before Apache
    Kafka 3.0 are not asked.
    """
    groups = [group for group, partitions in places.items() if partitions]
    if not groups or newest(cluster, "OffsetFetch", deadline) < _FIRST_FETCH_OF_MANY:
        return frozenset()
    # The partitions are named: a request for all offsets omits partitions that have only a pending offset.
    request = partial(_fetch_request, partitions=places, topic_ids=cluster.topic_ids, stable=True)
    answers = Coordinators(cluster).ask(groups, request, _fetch_results, deadline)
    names = {topic_id: name for name, topic_id in cluster.topic_ids.items()}
    return frozenset(
        (group, (topic.name or names[topic.topic_id], partition.partition_index))
        for group, topics in answers.found.items()
        for topic in topics
        for partition in topic.partitions
        if partition.error_code == errors.UNSTABLE_OFFSET_COMMIT and partition.committed_offset != WITHHELD_OFFSET
    )


def _fetch_request(
    groups: list[str],
    partitions: Mapping[str, Sequence[TopicPartition]],
    topic_ids: Mapping[str, bytes],
    *,
    stable: bool = False,
) -> OffsetFetchRequest:
    """Build the request for the offsets of each group's `partitions`, or for all offsets if `partitions` is empty.

    The request has the fields of all versions: up to version 7 it names only one group.
    """
    from logctl.wire.messages import offset_fetch as wire

    entries = [wire.OffsetFetchRequestGroup(group_id=group, topics=None) for group in groups]
    request = wire.OffsetFetchRequest(group_id=groups[0], topics=None, groups=entries, require_stable=stable)
    for entry in entries if partitions else ():
        topics = by_topic(partitions[entry.group_id]).items()
        entry.topics = [
            wire.OffsetFetchRequestTopics(name, topic_ids.get(name, bytes(16)), ids) for name, ids in topics
        ]
        request.topics = [wire.OffsetFetchRequestTopic(*topic) for topic in topics]
    return request


def _fetch_results(groups: Sequence[str], response: OffsetFetchResponse) -> Iterator[GroupResult]:
    if not response.groups:
        yield GroupResult(groups[0], response.error_code, None, response.topics)
    for group in response.groups:
        yield GroupResult(group.group_id, group.error_code, None, group.topics)


def fetch_share_starts(coordinators: Coordinators, groups: Iterable[str], deadline: Deadline) -> CoordinatorAnswers:
    """Fetch the start offsets of share groups, and return the response's entries by group and topic.

    A partition that could not be read has -1 as its start offset and lag.
    """
    return coordinators.ask(groups, _starts_request, _read_starts, deadline)


def fetch_start_offsets(
    coordinators: Coordinators, groups: Sequence[str], failures: Failures, deadline: Deadline
) -> dict[str, dict[TopicPartition, StartOffset]]:
    """Return the start offsets of share groups.

    A group with a partition that could not be read is missing, and named in `failures`.
    """
    if groups and newest(coordinators.cluster, "DescribeShareGroupOffsets", deadline) < 0:
        failures.update((f"group {group}", lacking("DescribeShareGroupOffsets")) for group in groups)
        return {}

    def read(_: Sequence[str], response: DescribeShareGroupOffsetsResponse) -> Iterator[GroupResult]:
        for group in response.groups:
            entries = [(topic.topic_name, entry) for topic in group.topics for entry in topic.partitions]
            codes = (entry.error_code for _, entry in entries if entry.error_code not in _TOPIC_IS_GONE)
            starts = {
                (topic, entry.partition_index): StartOffset(entry.start_offset, None if entry.lag < 0 else entry.lag)
                for topic, entry in entries
                if not entry.error_code
            }
            code = group.error_code or next(filter(None, codes), errors.NONE)
            yield GroupResult(group.group_id, code, group.error_message, starts)

    return in_parts(groups, lambda part: coordinators.ask(part, _starts_request, read, deadline), failures).found


def _starts_request(groups: list[str]) -> DescribeShareGroupOffsetsRequest:
    from logctl.wire.messages import describe_share_group_offsets as wire

    return wire.DescribeShareGroupOffsetsRequest(
        [wire.DescribeShareGroupOffsetsRequestGroup(group, None) for group in groups]
    )


def _read_starts(groups: Sequence[str], response: DescribeShareGroupOffsetsResponse) -> Iterable[GroupResult]:
    for group in response.groups:
        topics = {}
        for topic in group.topics:
            topics[topic.topic_name] = [entry for entry in topic.partitions if entry.error_code not in _TOPIC_IS_GONE]
            for entry in topic.partitions:
                if entry.error_code:
                    entry.start_offset = entry.lag = -1
        yield GroupResult(group.group_id, group.error_code, group.error_message, topics)


def commit_offsets(
    cluster: Cluster,
    offsets: OffsetsByGroup,
    failures: Failures,
    deadline: Deadline,
    known: Coordinators | None = None,
    shares: Container[str] = (),
) -> set[str]:
    """Commit offsets for groups, and return the groups that were refused because they have members.

    No leader epoch is committed, so the offsets may come from another cluster. The groups among `shares` are share
    groups, and get start offsets. Other errors are added to `failures`.
    """
    if offsets:  # requests name topics by id, and the ids may not have been read over this connection
        cluster.refresh(deadline, sorted({topic for wanted in offsets.values() for topic, _ in wanted}))

    def request(groups: list[str]) -> RequestMessage[Message]:
        wanted = offsets[groups[0]]
        numbers = {place: committed.offset for place, committed in wanted.items()}
        details = {place: (committed.metadata, -1) for place, committed in wanted.items()}
        return _alter_request(cluster, groups[0], SHARE if groups[0] in shares else None, numbers, details)

    def results(groups: Sequence[str], response: Message) -> list[GroupResult]:
        return [GroupResult(groups[0], worst_code(response), None, None)]

    coordinators = known or Coordinators(cluster)
    ask = partial(coordinators.ask, request=request, read=results, deadline=deadline, final=HAS_MEMBERS, together=False)
    return set(in_parts(list(offsets), ask, failures).refused)


def in_parts(
    groups: Sequence[str], ask: Callable[[Sequence[str]], CoordinatorAnswers], failures: Failures
) -> CoordinatorAnswers:
    """Ask about any number of groups, a part at a time. Their failures are added to `failures`."""
    answers = CoordinatorAnswers({}, {}, {})
    for start in range(0, len(groups), _GROUPS_AT_ONCE):
        part = ask(groups[start : start + _GROUPS_AT_ONCE])
        answers.found.update(part.found)
        answers.refused.update(part.refused)
        failures.update((f"group {group}", error) for group, error in part.failures.items())
    return answers


def alter_offsets(
    coordinators: Coordinators,
    group: str,
    kind: str | None,
    offsets: Mapping[TopicPartition, int],
    deadline: Deadline,
    details: CommitDetails | None = None,
) -> LogctlError | None:
    """Set offsets without being a member, which the coordinator allows while the group is empty."""
    return _change(coordinators, group, _alter_request(coordinators.cluster, group, kind, offsets, details), deadline)


def keep_offsets(
    cluster: Cluster,
    group: str,
    offsets: Mapping[TopicPartition, int],
    details: CommitDetails,
    retention_ms: int,
    deadline: Deadline,
) -> None:
    """Commit offsets of a group without members that expire only after this time. Raises the refusal."""
    coordinators = Coordinators(cluster)
    coordinators.locate([group], deadline)
    if (coordinator := coordinators.of.get(group)) is None:
        raise OperationFailed(f"group {group} has no coordinator")
    request: Any = _alter_request(cluster, group, None, offsets, details)
    request.retention_time_ms = retention_ms
    call = cluster.client.submit(coordinator.address, request, _LAST_COMMIT_WITH_RETENTION)
    cluster.client.wait([call], deadline)
    if code := worst_code(cluster.client.finish(call, deadline)):
        raise refusal(f"committed offsets of group {group}", code)


def _alter_request(
    cluster: Cluster,
    group: str,
    kind: str | None,
    offsets: Mapping[TopicPartition, int],
    details: CommitDetails | None = None,
) -> RequestMessage[Message]:
    if kind != SHARE:
        commit = commit_request(cluster, group, offsets)
        if details:
            for topic in commit.topics:
                for entry in topic.partitions:
                    entry.committed_metadata, entry.committed_leader_epoch = details[topic.name, entry.partition_index]
        return commit
    from logctl.wire.messages import alter_share_group_offsets as wire

    topics = [
        wire.AlterShareGroupOffsetsRequestTopic(
            topic, [wire.AlterShareGroupOffsetsRequestPartition(number, offsets[topic, number]) for number in numbers]
        )
        for topic, numbers in by_topic(offsets).items()
    ]
    return wire.AlterShareGroupOffsetsRequest(group_id=group, topics=topics)


def delete_offsets(
    coordinators: Coordinators, group: str, kind: str | None, partitions: Iterable[TopicPartition], deadline: Deadline
) -> LogctlError | None:
    """Delete a group's offsets in these partitions; those of a share group in the whole topics."""
    from logctl.wire.messages import delete_share_group_offsets as share
    from logctl.wire.messages import offset_delete as wire

    if kind == SHARE:
        names = [share.DeleteShareGroupOffsetsRequestTopic(topic) for topic in by_topic(partitions)]
        return _change(coordinators, group, share.DeleteShareGroupOffsetsRequest(group, names), deadline)
    topics = [
        wire.OffsetDeleteRequestTopic(topic, [wire.OffsetDeleteRequestPartition(number) for number in numbers])
        for topic, numbers in by_topic(partitions).items()
    ]
    return _change(coordinators, group, wire.OffsetDeleteRequest(group, topics), deadline)


def _change(
    coordinators: Coordinators, group: str, request: RequestMessage[Message], deadline: Deadline
) -> LogctlError | None:
    """Send a request that changes a group's offsets, and return the first refusal or None."""

    def read(_: Sequence[str], response: Message) -> Iterable[GroupResult]:
        yield GroupResult(group, worst_code(response), getattr(response, "error_message", None), response)

    answers = coordinators.ask([group], lambda names: request, read, deadline, final=tuple(errors.ERRORS))
    code = answers.refused.get(group, errors.NONE)
    if code == errors.GROUP_SUBSCRIBED_TO_TOPIC:
        return OperationFailed(
            f"offsets cannot be deleted while group {group} is subscribed to their topic: stop its members first"
        )
    if code:
        return refusal(f"committed offsets of group {group}", code)
    return certain(answers.failures.get(group))


def remove_members_and_commit(
    coordinators: Coordinators, group: Group, offsets: Mapping[TopicPartition, int], deadline: Deadline
) -> int:
    """Remove all members of a group, commit offsets directly afterwards, and return the commit's error code.

    If the commit failed because a removal was refused, the code is that of the removal.
    """
    cluster, address = coordinators.cluster, coordinators.of[group.name].address
    requests = [leave_request(entry.kind, group.name, entry.member_id, entry.instance_id) for entry in group.members]
    requests.append(_alter_request(cluster, group.name, group.kind, offsets))
    gathered = cluster.client.scatter({number: (address, request) for number, request in enumerate(requests)}, deadline)
    for error in gathered.missing.values():
        message = f"{error.message}; it is unknown whether the offsets of group {group.name} were reset"
        raise DeadlineExceeded(message, error.hint) from error
    *removals, commit = (gathered.answers[number] for number in range(len(requests)))
    refusals = (code for code in map(leave_code, removals) if code not in (errors.NONE, errors.UNKNOWN_MEMBER_ID))
    commit_code = worst_code(commit)
    return errors.NONE if commit_code == errors.NONE else next(refusals, commit_code)
