"""Membership in a group, with the consumer protocol (KIP-848) or the classic protocol.

Theory of operation
-------------------
With the consumer protocol one request does everything: ConsumerGroupHeartbeat joins, keeps the session alive, receives
the assignment and confirms revocations. The coordinator assigns the partitions.

With the classic protocol JoinGroup and SyncGroup begin a generation, and Heartbeat keeps the session alive. Such a
member is static (KIP-345) and has no partitions. All members must share a protocol name, so a name that no other client
uses makes the membership exclusive: a lock, or a leader election.

With either protocol, a member that the coordinator has removed joins again at its next heartbeat. A member and its
cluster belong to one thread at a time, which calls `poll` between other work, or runs `keep_alive` in the background.
"""

from __future__ import annotations

import base64
import os
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.client.coordinators import Coordinators, GroupMetadata, GroupResult, commit_request, newest, worst_code
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import refusal
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire import errors
from logctl.wire.schema import Message, RequestMessage

if TYPE_CHECKING:
    from logctl.wire.messages.consumer_group_heartbeat import (
        ConsumerGroupHeartbeatRequestTopicPartitions,
        ConsumerGroupHeartbeatResponse,
        ConsumerGroupHeartbeatResponseTopicPartitions,
    )
    from logctl.wire.messages.heartbeat import HeartbeatRequest
    from logctl.wire.messages.join_group import JoinGroupRequest
    from logctl.wire.messages.leave_group import LeaveGroupRequest
    from logctl.wire.messages.sync_group import SyncGroupRequest


_JOIN_EPOCH: Final = 0
_NO_EPOCH: Final = -1
"""The epoch of a member that leaves, and of a commit from outside the group."""
_REBALANCE_TIMEOUT_MS: Final = 60_000
_CLASSIC_REQUEST_TIMEOUT_S: Final = 5.0
"""For all requests but JoinGroup, which the coordinator delays while it waits for further members."""
_FENCED: Final = (errors.UNKNOWN_MEMBER_ID, errors.FENCED_MEMBER_EPOCH)
_REJOIN: Final = (
    errors.INCONSISTENT_GROUP_PROTOCOL,
    errors.UNKNOWN_MEMBER_ID,
    errors.ILLEGAL_GENERATION,
    errors.REBALANCE_IN_PROGRESS,
)


class ConsumerMembership(NamedTuple):
    """The subscription, which is read at each heartbeat, and the rebalance callbacks. `on_revoked` may still commit;
    at `on_lost` the partitions may have another owner already."""

    topics: Callable[[], Iterable[str]]
    on_assigned: Callable[[set[TopicPartition], Deadline], None]
    on_revoked: Callable[[set[TopicPartition]], None]
    on_lost: Callable[[set[TopicPartition]], None]


class ClassicMembership(NamedTuple):
    """A static member of a classic group. A new member with the same `instance_id` replaces the old one."""

    protocol_type: str
    protocol_name: str
    instance_id: str
    session_timeout_ms: int = 30_000
    heartbeat_interval_s: float = 5.0


class GroupOccupied(OperationFailed):
    """A classic group has a member with another protocol name."""

    def __init__(self, group: str, member: str) -> None:
        super().__init__(f"group {group} cannot be joined: its member {member} uses another group protocol")
        self.member = member


class GroupMember:
    """One member of `group`. The type of `membership` selects the protocol."""

    def __init__(
        self, coordinators: Coordinators, group: str, membership: ConsumerMembership | ClassicMembership
    ) -> None:
        self.assignment: set[TopicPartition] = set()
        self._coordinators = coordinators
        self._cluster = coordinators.cluster
        self._group = group
        self._membership = membership
        self._member_id = ""
        self._epoch = _NO_EPOCH
        """The member epoch, or the generation of a classic group."""
        self._subscribed: list[str] = []
        self._next_heartbeat: Deadline | None = None
        """None outside the group."""

    @property
    def metadata(self) -> GroupMetadata:
        """For offsets that are committed in a transaction."""
        instance_id = self._membership.instance_id if isinstance(self._membership, ClassicMembership) else None
        return GroupMetadata(self._group, self._member_id, self._epoch, instance_id)

    def join(self, deadline: Deadline) -> bool:
        """Returns False if the cluster lacks the protocol. Raises GroupOccupied, and the coordinator's refusals."""
        if isinstance(self._membership, ClassicMembership):
            self._join_classic(self._membership, deadline)
            return True
        if newest(self._cluster, "ConsumerGroupHeartbeat", deadline) < 0:
            return False
        try:
            self._join_consumer(self._membership, deadline)
        except OperationFailed as error:
            if error.kafka_name != "UNSUPPORTED_VERSION":  # brokers list the API even if the protocol is switched off
                raise
            self._member_id, self._epoch = "", _NO_EPOCH
            return False
        return True

    def heartbeat(self, deadline: Deadline) -> None:
        """Renew the session, follow a rebalance, and join again if necessary. Raises as `join`."""
        if isinstance(self._membership, ClassicMembership):
            self._heartbeat_classic(self._membership, deadline)
        else:
            self._heartbeat_consumer(self._membership, deadline)

    def poll(self, timeout_s: float) -> None:
        """Send a heartbeat if one is due."""
        if self._next_heartbeat is not None and self._next_heartbeat.expired:
            self.heartbeat(Deadline(timeout_s))

    def keep_alive(self, lifetime: Deadline, timeout_s: float) -> None:
        """Send heartbeats until `lifetime` is cancelled, also through a failover of the coordinator. Raises
        GroupOccupied."""
        while self._next_heartbeat is not None:
            wait_s = self._next_heartbeat.left_s
            Deadline(wait_s, whole=lifetime).pause(wait_s)
            if lifetime.cancelled:
                return
            try:
                self.heartbeat(Deadline(timeout_s, whole=lifetime))
            except GroupOccupied:
                raise
            except LogctlError:
                self._next_heartbeat = Deadline(max(1.0, self._next_heartbeat.timeout_s))

    def commit(self, offsets: Mapping[TopicPartition, int], deadline: Deadline) -> None:
        """Commit the next offsets to read. Without having joined, this succeeds only while the group is empty."""

        def send() -> int:
            request = commit_request(self._cluster, self._group, offsets, self._member_id, self._epoch)
            return worst_code(self._ask(request, deadline))

        self._find_topic_ids([topic for topic, _ in offsets], deadline)
        code = send()
        if code == errors.STALE_MEMBER_EPOCH:
            self.heartbeat(deadline)
            code = send()
        if code:
            raise refusal(f"cannot commit offsets of group {self._group}", code, name=self._group)

    def leave(self, deadline: Deadline) -> None:
        """Leave at once, so that the group need not wait for the session to expire. No callback is called."""
        epoch, self._epoch = self._epoch, _NO_EPOCH
        self.assignment, self._next_heartbeat = set(), None
        if isinstance(self._membership, ClassicMembership):
            self._ask_classic(leave_request(self.metadata), deadline)
        elif epoch > _JOIN_EPOCH:
            self._send_consumer_heartbeat(deadline)
        self._member_id = ""

    def _find_topic_ids(self, topics: Iterable[str], deadline: Deadline) -> None:
        """Assignments and commits name topics by id."""
        if unknown := set(topics) - self._cluster.topic_ids.keys():
            self._cluster.refresh(deadline, unknown)

    def _ask[ResponseT: Message](
        self, request: RequestMessage[ResponseT], deadline: Deadline, accepted: Iterable[int] = errors.ERRORS
    ) -> ResponseT:
        return ask_coordinator(self._coordinators, self._group, request, deadline, accepted)

    # -- the consumer protocol ---------------------------------------------------------------------------------------

    def _join_consumer(self, membership: ConsumerMembership, deadline: Deadline) -> None:
        self._member_id = base64.urlsafe_b64encode(os.urandom(16)).decode().rstrip("=")
        self._epoch = _JOIN_EPOCH
        self._heartbeat_consumer(membership, deadline)

    def _heartbeat_consumer(self, membership: ConsumerMembership, deadline: Deadline) -> None:
        is_joining = self._epoch == _JOIN_EPOCH
        topics = sorted(membership.topics())
        self._find_topic_ids(topics, deadline)
        response = self._send_consumer_heartbeat(
            deadline,
            rebalance_timeout_ms=_REBALANCE_TIMEOUT_MS if is_joining else -1,
            subscribed_topic_names=topics if is_joining or topics != self._subscribed else None,
            topic_partitions=self._assignment_by_id(),
        )
        if response.error_code in _FENCED and not is_joining:
            lost, self.assignment = self.assignment, set()
            membership.on_lost(lost)
            self._join_consumer(membership, deadline)
            return
        if response.error_code:
            raise refusal(
                f"group {self._group} cannot be joined", response.error_code, response.error_message, name=self._group
            )
        self._member_id, self._epoch = response.member_id or self._member_id, response.member_epoch
        self._subscribed = topics
        self._next_heartbeat = Deadline(response.heartbeat_interval_ms / 1000)
        if response.assignment is not None:
            self._reconcile(membership, response.assignment.topic_partitions, deadline)

    def _send_consumer_heartbeat(self, deadline: Deadline, **fields: Any) -> ConsumerGroupHeartbeatResponse:
        from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest

        return self._ask(ConsumerGroupHeartbeatRequest(self._group, self._member_id, self._epoch, **fields), deadline)

    def _assignment_by_id(self) -> list[ConsumerGroupHeartbeatRequestTopicPartitions]:
        from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequestTopicPartitions

        return [
            ConsumerGroupHeartbeatRequestTopicPartitions(self._cluster.topic_ids[topic], numbers)
            for topic, numbers in by_topic(sorted(self.assignment)).items()
        ]

    def _reconcile(
        self,
        membership: ConsumerMembership,
        topics: Iterable[ConsumerGroupHeartbeatResponseTopicPartitions],
        deadline: Deadline,
    ) -> None:
        """Release the revoked partitions, then take the new ones."""
        names = {topic_id: name for name, topic_id in self._cluster.topic_ids.items()}
        known = [topic for topic in topics if topic.topic_id in names]
        target = {(names[topic.topic_id], number) for topic in known for number in topic.partitions}
        if target == self.assignment:
            return
        if revoked := self.assignment - target:
            membership.on_revoked(revoked)
            self.assignment = self.assignment - revoked
        if assigned := target - self.assignment:
            membership.on_assigned(assigned, deadline)
            self.assignment = self.assignment | assigned
        self._next_heartbeat = Deadline(0.0)  # the coordinator waits for the confirmation

    # -- the classic protocol ----------------------------------------------------------------------------------------

    def _join_classic(self, membership: ClassicMembership, deadline: Deadline) -> None:
        """After an error in `_REJOIN` the next heartbeat fails, and joins again."""
        request = join_request(self.metadata, membership, membership.session_timeout_ms)
        response = self._ask(request, deadline, _REJOIN)
        if response.error_code == errors.INCONSISTENT_GROUP_PROTOCOL:
            other = first_member(self._coordinators, self._group, deadline.at_most(_CLASSIC_REQUEST_TIMEOUT_S))
            if other not in ("", membership.instance_id):
                raise GroupOccupied(self._group, other)
            # After a failover, this member may be kept without its protocol.
            self._ask_classic(leave_request(self.metadata), deadline)
        if response.error_code:
            self._member_id = ""
        else:
            self._member_id, self._epoch = response.member_id, response.generation_id
            self._ask_classic(sync_request(self.metadata, membership, {self._member_id: b""}), deadline)
        self._next_heartbeat = Deadline(membership.heartbeat_interval_s)

    def _heartbeat_classic(self, membership: ClassicMembership, deadline: Deadline) -> None:
        self._next_heartbeat = Deadline(membership.heartbeat_interval_s)
        if self._ask_classic(heartbeat_request(self.metadata), deadline).error_code:
            self._join_classic(membership, deadline)

    def _ask_classic[ResponseT: Message](self, request: RequestMessage[ResponseT], deadline: Deadline) -> ResponseT:
        return self._ask(request, deadline.at_most(_CLASSIC_REQUEST_TIMEOUT_S), _REJOIN)


def join_request(member: GroupMetadata, membership: ClassicMembership, rebalance_timeout_ms: int) -> JoinGroupRequest:
    from logctl.wire.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol

    return JoinGroupRequest(
        group_id=member.group_id,
        session_timeout_ms=membership.session_timeout_ms,
        rebalance_timeout_ms=rebalance_timeout_ms,
        member_id=member.member_id,
        group_instance_id=member.instance_id,
        protocol_type=membership.protocol_type,
        protocols=[JoinGroupRequestProtocol(membership.protocol_name, b"")],
    )


def sync_request(
    member: GroupMetadata, membership: ClassicMembership, assignments: Mapping[str, bytes]
) -> SyncGroupRequest:
    """`assignments`: by member id; only those of the group's leader count."""
    from logctl.wire.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment

    identity = member.group_id, member.generation, member.member_id, member.instance_id
    entries = [SyncGroupRequestAssignment(*entry) for entry in assignments.items()]
    return SyncGroupRequest(*identity, membership.protocol_type, membership.protocol_name, entries)


def heartbeat_request(member: GroupMetadata) -> HeartbeatRequest:
    from logctl.wire.messages.heartbeat import HeartbeatRequest

    return HeartbeatRequest(member.group_id, member.generation, member.member_id, member.instance_id)


def leave_request(member: GroupMetadata) -> LeaveGroupRequest:
    from logctl.wire.messages.leave_group import LeaveGroupRequest, MemberIdentity

    identity = MemberIdentity(member_id=member.member_id, group_instance_id=member.instance_id)
    return LeaveGroupRequest(member.group_id, member_id=member.member_id, members=[identity])


def first_member(coordinators: Coordinators, group: str, deadline: Deadline) -> str:
    """The instance id, or else the member id, of a classic group's first member; empty for an empty group."""
    from logctl.client.admin.group_kinds import describe_classic_request

    [described] = ask_coordinator(coordinators, group, describe_classic_request([group]), deadline, ()).groups
    return next((member.group_instance_id or member.member_id for member in described.members), "")


def ask_coordinator[ResponseT: Message](
    coordinators: Coordinators,
    group: str,
    request: RequestMessage[ResponseT],
    deadline: Deadline,
    accepted: Iterable[int],
) -> ResponseT:
    """The response of the group's coordinator. Raises for error codes other than the `accepted` ones."""
    responses: list[ResponseT] = []

    def read(_: Sequence[str], response: ResponseT) -> Iterator[GroupResult]:
        responses.append(response)
        yield GroupResult(group, worst_code(response), None, response)

    answers = coordinators.ask([group], lambda groups: request, read, deadline, final=tuple(accepted))
    for failure in answers.failures.values():
        raise failure
    return responses[-1]
