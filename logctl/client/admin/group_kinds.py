"""The types of groups, and how each is described.

`classic` groups (consumers of the old protocol, Connect workers, and groups that only commit offsets) answer
DescribeGroups, `consumer` groups (KIP-848) ConsumerGroupDescribe, `share` groups (KIP-932) ShareGroupDescribe, and
`streams` groups (KIP-1071) StreamsGroupDescribe. Each of them answers for a group of another type that it does not
exist, so a name without a type is requested in the order of `KINDS` until it is found.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache, partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.client.connection.link import Address
from logctl.client.coordinators import GroupResult
from logctl.client.routing import ClusterBroker
from logctl.wire import errors
from logctl.wire.primitives import MalformedMessage
from logctl.wire.schema import Message, RequestMessage

if TYPE_CHECKING:
    from logctl.wire.messages import (
        consumer_group_describe,
        describe_groups,
        share_group_describe,
        streams_group_describe,
    )

CLASSIC: Final = "classic"
CONSUMER: Final = "consumer"
SHARE: Final = "share"
STREAMS: Final = "streams"
NOWHERE: Final = ClusterBroker(-1, Address("", 0), None)
"""The coordinator of a group until it is known."""

STATES: Final = (
    "Stable",
    "Empty",
    "PreparingRebalance",
    "CompletingRebalance",
    "Assigning",
    "Reconciling",
    "NotReady",
    "Dead",
    "Unknown",
)
"""As Kafka names them; which of them there are depends on the type."""

UNDESCRIBED: Final = "Unknown"
"""The state of a group that its coordinator did not describe."""
IDLE_STATES: Final = ("empty", "dead")
"""States, in lower case, of groups without members."""
_REBALANCING_STATES: Final = ("PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling")

_CONSUMERS: Final = "consumer"
_NEWEST_ASSIGNMENT: Final = 3

Assignment = dict[str, tuple[int, ...]]
"""Topic -> partitions."""


class Member(NamedTuple):
    """A member of a group.

    `assignment` has its current partitions, and `target` those after the rebalance; each is None if it is not reported
    or cannot be decoded. Classic groups report neither `epoch` nor `subscribed`. During a migration, consumer and
    streams groups may have members of `kind` classic. `entry` is the member in the response, for the assignor's data of
    Kafka Streams.
    """

    member_id: str
    instance_id: str | None
    client_id: str
    host: str
    assignment: Assignment | None
    target: Assignment | None = None
    epoch: int | None = None
    kind: str = CLASSIC
    subscribed: tuple[str, ...] = ()
    entry: Any = None

    @property
    def sentence(self) -> str:
        """The client id and the host, as messages name the member."""
        return f"{self.client_id} on {self.host.lstrip('/')}"


class Group(NamedTuple):
    """The description of a group of any type.

    `assignor` is empty until an assignor is chosen. Classic groups report no epochs. Only a streams group has
    `subtopologies` and a `topology_epoch`.
    """

    name: str
    kind: str
    state: str
    protocol_type: str
    assignor: str
    coordinator: ClusterBroker
    members: tuple[Member, ...]
    epoch: int | None = None
    assignment_epoch: int | None = None
    subtopologies: tuple[streams_group_describe.Subtopology, ...] = ()
    topology_epoch: int = 0

    @property
    def idle(self) -> bool:
        """Whether the group has no members."""
        return self.state.lower() in IDLE_STATES

    @property
    def hides_members(self) -> bool:
        """Whether the group may have members that were not described. Tansu describes a running group as stable,
        with the epoch -1 and no members."""
        return not self.members and (self.state == UNDESCRIBED or (self.state, self.epoch) == ("Stable", -1))

    @property
    def is_rebalancing(self) -> bool:
        return self.state in _REBALANCING_STATES


class GroupKind(NamedTuple):
    """How a type of groups is described: the API, its request for some names, and how its response is read."""

    name: str
    api: str
    request: Callable[[list[str]], RequestMessage[Message]]
    read: Callable[[Sequence[str], Any], Iterable[GroupResult]]


def _consumer_request(names: list[str]) -> consumer_group_describe.ConsumerGroupDescribeRequest:
    from logctl.wire.messages.consumer_group_describe import ConsumerGroupDescribeRequest

    return ConsumerGroupDescribeRequest(group_ids=names)


def describe_classic_request(names: list[str], with_operations: bool = False) -> describe_groups.DescribeGroupsRequest:
    from logctl.wire.messages.describe_groups import DescribeGroupsRequest

    return DescribeGroupsRequest(groups=names, include_authorized_operations=with_operations)


def _share_request(names: list[str]) -> share_group_describe.ShareGroupDescribeRequest:
    from logctl.wire.messages.share_group_describe import ShareGroupDescribeRequest

    return ShareGroupDescribeRequest(group_ids=names)


def _streams_request(names: list[str]) -> streams_group_describe.StreamsGroupDescribeRequest:
    from logctl.wire.messages.streams_group_describe import StreamsGroupDescribeRequest

    return StreamsGroupDescribeRequest(group_ids=names)


# -- the new protocol --------------------------------------------------------------------------------------------------


def _consumer_group(group: consumer_group_describe.DescribedGroup) -> Group:
    members = tuple(_consumer_member(member) for member in group.members)
    return Group(
        name=group.group_id,
        kind=CONSUMER,
        state=group.group_state,
        protocol_type=_CONSUMERS,
        assignor=group.assignor_name,
        coordinator=NOWHERE,
        members=members,
        epoch=group.group_epoch,
        assignment_epoch=group.assignment_epoch,
    )


def _consumer_member(member: consumer_group_describe.Member) -> Member:
    regex = member.subscribed_topic_regex
    return Member(
        member_id=member.member_id,
        instance_id=member.instance_id,
        client_id=member.client_id,
        host=member.client_host,
        assignment=_assignment(member.assignment),
        target=_assignment(member.target_assignment),
        epoch=member.member_epoch,
        kind=CLASSIC if member.member_type == 0 else CONSUMER,
        subscribed=(*member.subscribed_topic_names, *([f"/{regex}/"] if regex else [])),
    )


def _assignment(assignment: consumer_group_describe.Assignment) -> Assignment:
    return {entry.topic_name: tuple(sorted(entry.partitions)) for entry in assignment.topic_partitions}


# -- the classic protocol ----------------------------------------------------------------------------------------------


def _read_classic_groups(
    names: Sequence[str], response: describe_groups.DescribeGroupsResponse
) -> Iterable[GroupResult]:
    """Yield the result for each group. A dead group counts as not found, which is its meaning before version 6."""
    for group in response.groups:
        dead = group.error_code == errors.NONE and group.group_state == "Dead" and not group.members
        code = errors.GROUP_ID_NOT_FOUND if dead else group.error_code
        yield GroupResult(group.group_id, code, group.error_message, classic_group(group))


def classic_group(group: describe_groups.DescribedGroup) -> Group:
    members = tuple(_classic_member(member, group.protocol_type) for member in group.members)
    state, kind = group.group_state, group.protocol_type
    return Group(
        name=group.group_id,
        kind=CLASSIC,
        state=state,
        protocol_type=kind,
        assignor=group.protocol_data,
        coordinator=NOWHERE,
        members=members,
    )


def _classic_member(member: describe_groups.DescribedGroupMember, protocol_type: str) -> Member:
    held = _read_assignment(bytes(member.member_assignment)) if protocol_type == _CONSUMERS else None
    return Member(
        member_id=member.member_id,
        instance_id=member.group_instance_id,
        client_id=member.client_id,
        host=member.client_host,
        assignment=held,
        entry=member,
    )


def classic_subscriptions(group: Group) -> set[str]:
    """Return the topics that a classic group's members subscribe to, skipping subscriptions that cannot be decoded."""
    members = group.members if group.kind == CLASSIC else ()
    return {topic for member in members for topic in _classic_subscription(member)}


def topics_read(group: Group) -> set[str] | None:
    """Return the topics that the members subscribe to or are assigned; None if they may read others too. A regular
    expression shows in the assignments, once the group is stable."""
    topics: set[str] = set()
    for member in group.members:
        subscribed = _classic_subscription(member) if group.kind == CLASSIC else member.subscribed
        if group.state != "Stable" or member.assignment is None or not subscribed:
            return None
        topics.update(subscribed, member.assignment)
    return topics


def _classic_subscription(member: Member) -> Iterable[str]:
    from logctl.wire.stored.consumer_protocol_subscription import ConsumerProtocolSubscription

    if member.entry is not None:
        with suppress(MalformedMessage):  # every version begins with the topics
            return tuple(ConsumerProtocolSubscription.decode(member.entry.member_metadata, 0, 2)[0].topics)
    return ()


@lru_cache(maxsize=4096)
def _read_assignment(data: bytes) -> Assignment | None:
    """Decode an assignment of the consumer protocol, which begins with its version. Returns None for other data."""
    from logctl.wire.stored.consumer_protocol_assignment import ConsumerProtocolAssignment

    if not data:
        return {}
    version = int.from_bytes(data[:2], signed=True)
    if version < 0:
        return None
    try:
        decoded, _ = ConsumerProtocolAssignment.decode(memoryview(data), min(version, _NEWEST_ASSIGNMENT), 2)
    except MalformedMessage:
        return None
    return {entry.topic: tuple(sorted(entry.partitions)) for entry in decoded.assigned_partitions}


# -- share groups ------------------------------------------------------------------------------------------------------


def _share_group(group: share_group_describe.DescribedGroup) -> Group:
    members = tuple(
        Member(
            member_id=member.member_id,
            instance_id=None,
            client_id=member.client_id,
            host=member.client_host,
            assignment=_assignment(member.assignment),
            target=None,
            epoch=member.member_epoch,
            kind=SHARE,
            subscribed=tuple(member.subscribed_topic_names),
        )
        for member in group.members
    )
    return Group(
        name=group.group_id,
        kind=SHARE,
        state=group.group_state,
        protocol_type=SHARE,
        assignor=group.assignor_name,
        coordinator=NOWHERE,
        members=members,
        epoch=group.group_epoch,
        assignment_epoch=group.assignment_epoch,
    )


# -- streams groups ----------------------------------------------------------------------------------------------------


def _streams_group(group: streams_group_describe.DescribedGroup) -> Group:
    sources = {}
    subtopologies = tuple((group.topology.subtopologies if group.topology is not None else None) or ())
    for part in subtopologies:
        repartitioned = [topic.name for topic in part.repartition_source_topics]
        sources[part.subtopology_id] = (*part.source_topics, *repartitioned)
    members = tuple(_streams_member(member, sources) for member in group.members)
    return Group(
        name=group.group_id,
        kind=STREAMS,
        state=group.group_state,
        protocol_type=STREAMS,
        assignor=group.assignor_name or "",
        coordinator=NOWHERE,
        members=members,
        epoch=group.group_epoch,
        assignment_epoch=group.assignment_epoch,
        subtopologies=subtopologies,
        topology_epoch=group.topology.epoch if group.topology else 0,
    )


def _streams_member(member: streams_group_describe.Member, sources: Mapping[str, tuple[str, ...]]) -> Member:
    subscribed = sorted({topic for topics in sources.values() for topic in topics})
    return Member(
        member_id=member.member_id,
        instance_id=member.instance_id,
        client_id=member.client_id,
        host=member.client_host,
        assignment=_tasks(member.assignment, sources),
        target=_tasks(member.target_assignment, sources),
        epoch=member.member_epoch,
        kind=CLASSIC if member.is_classic else STREAMS,
        subscribed=tuple(subscribed),
        entry=member,
    )


def _tasks(assignment: streams_group_describe.Assignment, sources: Mapping[str, tuple[str, ...]]) -> Assignment:
    """Return the partitions that a member's active tasks read.

    Task N of a subtopology reads partition N of each source topic, though a topic may have fewer partitions.
    """
    held: dict[str, set[int]] = {}
    for task in assignment.active_tasks:
        for topic in sources.get(task.subtopology_id, ()):
            held.setdefault(topic, set()).update(task.partitions)
    return {topic: tuple(sorted(numbers)) for topic, numbers in held.items()}


def _read(convert: Callable[[Any], Group], names: Sequence[str], response: Any) -> Iterable[GroupResult]:
    for group in response.groups:
        yield GroupResult(group.group_id, group.error_code, group.error_message, convert(group))


KINDS: Final = (
    GroupKind(CONSUMER, "ConsumerGroupDescribe", _consumer_request, partial(_read, _consumer_group)),
    GroupKind(CLASSIC, "DescribeGroups", describe_classic_request, _read_classic_groups),
    GroupKind(SHARE, "ShareGroupDescribe", _share_request, partial(_read, _share_group)),
    GroupKind(STREAMS, "StreamsGroupDescribe", _streams_request, partial(_read, _streams_group)),
)
