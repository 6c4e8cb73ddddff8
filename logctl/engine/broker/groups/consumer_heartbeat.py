"""The heartbeat of the consumer protocol: joining, assignments, reporting owned partitions, leaving.

One heartbeat does at most this: take in what the member says of itself; raise the group epoch if that changes the
division; compute a target if it is time; move this one member a step towards its target; answer with what it now has.
A member learns its assignment only from the response to its own heartbeat.

Member epochs in requests: 0 joins, -1 leaves, -2 is a static member that will be back. A member whose epoch is not the
one we know is fenced and starts anew from 0, except that the epoch before is accepted while what the member says it
owns is part of what it was given: our last answer was lost.

A steady heartbeat changes nothing and costs a few comparisons and one assignment (`_is_steady`).
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING

from logctl.engine.broker.coordinators.result import CoordinatorResult, RequestContext
from logctl.engine.broker.coordinators.timers import Timer
from logctl.engine.broker.groups.consumer import (
    UNREVOKED,
    Assigned,
    ConsumerGroup,
    ConsumerGroupMember,
)
from logctl.engine.broker.groups.context import GroupContext
from logctl.engine.broker.groups.epoch_group import LEAVING_EPOCH, STATIC_LEAVING_EPOCH
from logctl.engine.broker.groups.epoch_rules import EpochGroupRules
from logctl.engine.broker.groups.names import consumer_member_id
from logctl.engine.broker.groups.reconcile import Owned, next_step
from logctl.engine.broker.groups.settings import MOST_RECORD_BYTES
from logctl.engine.broker.groups.target_assignment import TargetAssignmentBuilder
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.consumer_group_heartbeat import (
    Assignment,
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
    ConsumerGroupHeartbeatResponseTopicPartitions,
)

if TYPE_CHECKING:
    from logctl.engine.broker.groups.migration import Migration


def check_request(request: ConsumerGroupHeartbeatRequest, version: int, assignors: tuple[str, ...]) -> None:
    """What can be said against a request without looking at the group. Raises WireError."""
    joins = request.member_epoch == 0
    if not request.member_id and (version >= 1 or request.member_epoch > 0 or request.member_epoch == LEAVING_EPOCH):
        _refuse("MemberId can't be empty.")
    for name, text in (
        ("GroupId", request.group_id),
        ("InstanceId", request.instance_id),
        ("RackId", request.rack_id),
    ):
        if text is not None and not text.strip():
            _refuse(f"{name} can't be empty.")
    if joins and request.rebalance_timeout_ms == -1:
        _refuse("RebalanceTimeoutMs must be provided in first request.")
    if joins and request.topic_partitions != []:
        _refuse("TopicPartitions must be empty when (re-)joining.")
    if joins and request.subscribed_topic_names is None and request.subscribed_topic_regex is None:
        _refuse("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
    if request.member_epoch == STATIC_LEAVING_EPOCH and request.instance_id is None:
        _refuse("InstanceId can't be null.")
    if request.member_epoch < STATIC_LEAVING_EPOCH:
        _refuse("MemberEpoch is invalid.")
    if sum(map(len, request.subscribed_topic_names or ())) > MOST_RECORD_BYTES:
        raise WireError(errors.UNKNOWN_SERVER_ERROR, "The consumer's topic subscription is too large to be stored.")
    if request.server_assignor is not None and request.server_assignor not in assignors:
        known = ", ".join(assignors)
        message = f"ServerAssignor {request.server_assignor} is not supported. Supported assignors: {known}."
        raise WireError(errors.UNSUPPORTED_ASSIGNOR, message)


def _refuse(message: str) -> None:
    raise WireError(errors.INVALID_REQUEST, message)


class Heartbeats(EpochGroupRules[ConsumerGroup]):
    """The members of consumer groups, coming, staying and going."""

    group_type = ConsumerGroup

    def __init__(self, context: GroupContext, division: TargetAssignmentBuilder) -> None:
        super().__init__(context)
        self._division = division
        self.migration: Migration | None = None

    def beat(
        self,
        result: CoordinatorResult,
        group: ConsumerGroup,
        caller: RequestContext,
        request: ConsumerGroupHeartbeatRequest,
    ) -> ConsumerGroupHeartbeatResponse:
        """A member joins, or says that it is still there. Raises WireError."""
        known = group.members.get(request.member_id)
        if known is not None and self._is_steady(result, group, known, caller, request):
            self.expect(result, group, known)
            return self._answer(group, known)
        self.check_room(group, request.member_id)
        found = self._division.check_regex(group, request.subscribed_topic_regex or "", caller.shows_topic)
        before = self._identify(result, group, request)
        after = self._response(before, caller, request)
        owned = _owned(request)
        changed = self.describe(result, group, caller, before, after, found)
        self._division.divide(result, group)
        after = self.reconcile(result, group, after.member_id, changed, owned)
        self.expect(result, group, after)
        response = self._answer(group, after)
        if request.member_epoch == 0 or _is_full(request) or after.assigned != before.assigned:
            response.assignment = _assignment(after.assigned)
        return response

    def _is_steady(
        self,
        result: CoordinatorResult,
        group: ConsumerGroup,
        member: ConsumerGroupMember,
        caller: RequestContext,
        request: ConsumerGroupHeartbeatRequest,
    ) -> bool:
        """Whether this heartbeat says nothing new to a member that is where it is meant to be."""
        return (
            request.member_epoch == member.epoch == group.assignment_epoch == group.epoch
            and member.state == 0
            and request.subscribed_topic_names is None
            and request.subscribed_topic_regex is None
            and request.topic_partitions is None
            and request.server_assignor is None
            and request.rack_id is None
            and request.rebalance_timeout_ms in (-1, member.rebalance_timeout_ms)
            and request.instance_id == member.instance_id
            and member.classic is None
            and result.now_ms < group.refresh_at_ms
            and not group.regexes
            and caller.client_id == member.client_id
            and caller.host == member.client_host
        )

    def max_size(self) -> int:
        return self._context.settings.consumer_max_size

    # The member of a request.

    def _identify(
        self, result: CoordinatorResult, group: ConsumerGroup, request: ConsumerGroupHeartbeatRequest
    ) -> ConsumerGroupMember:
        """The member as it was known. A new one is at epoch 0 and not in the group yet."""
        joins = request.member_epoch == 0
        member_id = request.member_id or consumer_member_id(self._context.fresh_id())
        if request.instance_id is not None:
            return self._identify_static(result, group, member_id, joins, request)
        member = group.member_or_new(member_id) if joins else group.member(member_id)
        _check_epoch(member, request)
        return member

    def _identify_static(
        self,
        result: CoordinatorResult,
        group: ConsumerGroup,
        member_id: str,
        joins: bool,
        request: ConsumerGroupHeartbeatRequest,
    ) -> ConsumerGroupMember:
        assert request.instance_id is not None
        existing = group.static_member(request.instance_id)
        if not joins:
            existing = self.static_member(group, request.instance_id, member_id)
            _check_epoch(existing, request)
            return existing
        if existing is None:
            return group.member_or_new(member_id)
        if existing.classic is None and existing.epoch != STATIC_LEAVING_EPOCH:
            message = (
                f"Static member {member_id} with instance id {request.instance_id} cannot join the group because the "
                f"instance id is in use by member {existing.member_id}."
            )
            raise WireError(errors.UNRELEASED_INSTANCE_ID, message)
        return self.succeed(result, group, existing, member_id)

    def static_member(self, group: ConsumerGroup, instance_id: str, member_id: str) -> ConsumerGroupMember:
        """The static member, if it sent the request. Raises WireError."""
        existing = group.static_member(instance_id)
        if existing is None:
            raise WireError(errors.UNKNOWN_MEMBER_ID, f"Instance id {instance_id} is unknown.")
        if existing.member_id != member_id:
            message = f"Group instance id {instance_id} is in use by a member other than {member_id}."
            raise WireError(errors.FENCED_INSTANCE_ID, message)
        return existing

    # What it says.

    def _response(
        self, member: ConsumerGroupMember, caller: RequestContext, request: ConsumerGroupHeartbeatRequest
    ) -> ConsumerGroupMember:
        names = request.subscribed_topic_names
        regex = request.subscribed_topic_regex
        timeout_ms = request.rebalance_timeout_ms
        return replace(
            member,
            instance_id=member.instance_id if request.instance_id is None else request.instance_id,
            rack_id=member.rack_id if request.rack_id is None else request.rack_id,
            client_id=caller.client_id,
            client_host=caller.host,
            topics=member.topics if names is None else tuple(sorted(set(names))),
            regex=member.regex if regex is None else regex,
            rebalance_timeout_ms=member.rebalance_timeout_ms if timeout_ms == -1 else timeout_ms,
            server_assignor=request.server_assignor or member.server_assignor,
            classic=None,
        )

    def describe(
        self,
        result: CoordinatorResult,
        group: ConsumerGroup,
        caller: RequestContext,
        before: ConsumerGroupMember,
        after: ConsumerGroupMember,
        found: dict[str, frozenset[str]],
    ) -> bool:
        """Take in what a member says of itself, with what follows for patterns and the group epoch. `found`: what a
        pattern that is new to the group matches. Answers whether the member reads other topics now."""
        is_new = after.member_id not in group.members
        if is_new or after != before:
            group.write_description(result, after)
        changed = is_new or after.topics != before.topics or after.regex != before.regex
        bump = changed
        if after.regex != before.regex:
            self._division.drop_unread_regexes(result, group)
        self._division.put_resolved(result, group, found)
        bump |= self._division.refresh_regexes(result, group, caller.shows_topic)
        self._division.refresh(result, group, bump)
        return changed

    def reconcile(
        self, result: CoordinatorResult, group: ConsumerGroup, member_id: str, changed: bool, owned: Owned
    ) -> ConsumerGroupMember:
        """One step of the member towards its target."""
        member = group.members[member_id]
        if not changed and member.has_reached(group.assignment_epoch):
            return member
        topics = self._division.topic_ids(group, member)
        step = next_step(
            member,
            group.assignment_epoch,
            group.target_of(member_id),
            subscription_changed=changed,
            reads=topics.__contains__,
            is_owned=group.is_owned,
            owned=owned,
        )
        if step == member:
            return member
        group.write_whereabouts(result, step)
        if step.classic is None:
            self._time_revocation(result, group, step)
        return group.members[member_id]

    # Deadlines.

    def session_timeout_ms(self, group: ConsumerGroup, member: ConsumerGroupMember) -> int:
        """A member of the classic protocol has a timeout of its own."""
        if member.classic is not None:
            return member.classic.session_timeout_ms
        return self._context.settings.session_timeout_ms(group.group_id)

    def loaded(self, result: CoordinatorResult, group: ConsumerGroup) -> None:
        """Every session and every revocation begins anew."""
        super().loaded(result, group)
        for member in group.members.values():
            if member.classic is None:
                self._time_revocation(result, group, member)

    def _time_revocation(self, result: CoordinatorResult, group: ConsumerGroup, member: ConsumerGroupMember) -> None:
        running = group.rebalances.pop(member.member_id, None)
        if running is not None:
            self._context.timers.stop(running)
        if member.state == UNREVOKED:
            timer = group.rebalances[member.member_id] = Timer(
                self._revocation_over, group, member.member_id, member.epoch
            )
            self._context.timers.start(timer, result.now_ms, max(member.rebalance_timeout_ms, 0))

    def _revocation_over(self, result: CoordinatorResult, group: ConsumerGroup, member_id: str, epoch: int) -> None:
        member = group.members.get(member_id)
        if member is not None and member.epoch == epoch and member.state == UNREVOKED:
            self.fence(result, group, [member])

    # Leaving.

    def leave(
        self, result: CoordinatorResult, group: ConsumerGroup, request: ConsumerGroupHeartbeatRequest
    ) -> ConsumerGroupHeartbeatResponse:
        """Epoch -1: gone. Epoch -2: a static member keeps its place for as long as its session lasts."""
        if request.instance_id is None:
            member = group.member(request.member_id)
        else:
            member = self.static_member(group, request.instance_id, request.member_id)
        if request.instance_id is not None and request.member_epoch == STATIC_LEAVING_EPOCH:
            group.write_whereabouts(result, replace(member, epoch=STATIC_LEAVING_EPOCH, revoking={}))
        else:
            self.fence(result, group, [member])
        return ConsumerGroupHeartbeatResponse(member_id=member.member_id, member_epoch=request.member_epoch)

    def fence(self, result: CoordinatorResult, group: ConsumerGroup, members: Iterable[ConsumerGroupMember]) -> None:
        """Members are out: by their own wish, or because they were silent or did not give up what they had to. If only
        classic members are left the group becomes a classic one (see `migration.py`)."""
        gone = list(members)
        if not gone:
            return
        for member in gone:
            self.stop_timers(group, member.member_id)
        assert self.migration is not None
        if self.migration.may_downgrade(group, gone):
            self.migration.downgrade(result, group, gone)
            return
        for member in gone:
            group.erase_member(result, member.member_id)
        self._division.drop_unread_regexes(result, group)
        group.write_epoch(result, group.epoch + 1, self._division.metadata_hash(group))
        if group.is_empty:  # nothing is left to assign; the next member does not wait for that
            group.write_target_epoch(result, group.epoch, group.assignment_timestamp)

    def _answer(self, group: ConsumerGroup, member: ConsumerGroupMember) -> ConsumerGroupHeartbeatResponse:
        return ConsumerGroupHeartbeatResponse(
            member_id=member.member_id,
            member_epoch=member.epoch,
            heartbeat_interval_ms=self._context.settings.heartbeat_interval_ms(group.group_id),
        )


def _check_epoch(member: ConsumerGroupMember, request: ConsumerGroupHeartbeatRequest) -> None:
    said, known = request.member_epoch, member.epoch
    if said in (0, known):
        return
    if said < known and said == member.previous_epoch and member.owns_only(_owned(request)):
        return
    message = (
        f"The group member sent epoch {said}, but the coordinator expects epoch {known}. The member must give up all "
        "its partitions and join again."
    )
    raise WireError(errors.FENCED_MEMBER_EPOCH, message)


def _owned(request: ConsumerGroupHeartbeatRequest) -> Owned:
    if request.topic_partitions is None:
        return None
    return [(entry.topic_id, entry.partitions) for entry in request.topic_partitions]


def _is_full(request: ConsumerGroupHeartbeatRequest) -> bool:
    """A request with everything in it wants everything in the answer."""
    subscribes = request.subscribed_topic_names is not None or request.subscribed_topic_regex is not None
    return request.rebalance_timeout_ms != -1 and subscribes and request.topic_partitions is not None


def _assignment(assigned: Assigned) -> Assignment:
    return Assignment(
        [
            ConsumerGroupHeartbeatResponseTopicPartitions(topic_id, sorted(parts))
            for topic_id, parts in sorted(assigned.items())
        ]
    )
