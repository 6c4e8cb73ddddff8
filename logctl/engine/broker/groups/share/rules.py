"""The rules of share groups: heartbeats, and the steps before and after a change of their stored state.

A heartbeat takes in what the member says of itself, raises the group epoch if the assignment must change, computes a
target if it is time, and gives this member its target. Epoch 0 joins and -1 leaves. The member's previous epoch is
accepted too, because the last response may have been lost.

State is changed in three steps, which `state_changes.py` runs for one change of a group at a time. A `begin_` method
notes the intent in the inventory; the share coordinator does the work once that record is durable; an `end_` method
notes the topics for which the work succeeded. So after a failure at any point the inventory names all state that may
exist, and calls a partition initialized only if its state does exist. The next heartbeat repeats an unfinished
initialization, and the next deletion an unfinished deletion.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import NamedTuple

from logctl.engine.broker.coordinators.result import CoordinatorResult, RequestContext
from logctl.engine.broker.groups.assignors import MemberSubscription, Partitions
from logctl.engine.broker.groups.epoch_group import LEAVING_EPOCH
from logctl.engine.broker.groups.epoch_rules import EpochGroupRules, is_assignment_due, topics_hash
from logctl.engine.broker.groups.settings import METADATA_REFRESH_MS, MOST_RECORD_BYTES
from logctl.engine.broker.groups.share.assignor import assign_shared
from logctl.engine.broker.groups.share.group import ShareGroup, ShareGroupMember, StateInventory
from logctl.engine.broker.shares.state.model import UNSET
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.share_group_heartbeat import (
    Assignment,
    ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse,
    TopicPartitions,
)

StartOffsets = Mapping[bytes, Mapping[int, int]]
"""By topic id and partition."""


class StateWork(NamedTuple):
    """What the share coordinator is to do: initialize at `start_offsets` with `state_epoch`, or delete `deletions`."""

    state_epoch: int = 0
    start_offsets: StartOffsets = {}  # noqa: RUF012 - never written to
    deletions: Partitions = {}  # noqa: RUF012


def check_heartbeat(request: ShareGroupHeartbeatRequest) -> None:
    """Refuse what is wrong with a request whatever the group. Raises WireError."""
    for name, text in (("MemberId", request.member_id), ("GroupId", request.group_id), ("RackId", request.rack_id)):
        if text is not None and not text.strip():
            raise WireError(errors.INVALID_REQUEST, f"{name} can't be empty.")
    if request.member_epoch == 0 and not request.subscribed_topic_names:
        raise WireError(errors.INVALID_REQUEST, "SubscribedTopicNames must be set in first request.")
    if request.member_epoch < LEAVING_EPOCH:
        raise WireError(errors.INVALID_REQUEST, "MemberEpoch is invalid.")
    texts = [request.rack_id or "", *(request.subscribed_topic_names or ())]
    if sum(len(text.encode()) + 1 for text in texts) > MOST_RECORD_BYTES:
        raise WireError(errors.UNKNOWN_SERVER_ERROR, "The member's topic subscription is too large to be stored.")


class ShareGroupRules(EpochGroupRules[ShareGroup]):
    """The share groups of one shard."""

    group_type = ShareGroup
    max_size_setting = "group.share.max.size"

    def group_to_join(self, result: CoordinatorResult, group_id: str) -> ShareGroup:
        """A share group never takes the place of a group of another kind, not even of an empty group."""
        self._context.groups.setdefault(group_id, ShareGroup(group_id))
        return self.group(group_id)

    def loaded(self, result: CoordinatorResult, group: ShareGroup) -> None:
        super().loaded(result, group)
        self.topics_deleted(result, group)

    def topics_deleted(self, result: CoordinatorResult, group: ShareGroup) -> None:
        """The share coordinator drops the state of deleted topics by itself."""
        self._write_inventory(result, group, group.inventory)

    # Members.

    def heartbeat(
        self, result: CoordinatorResult, caller: RequestContext, request: ShareGroupHeartbeatRequest
    ) -> ShareGroupHeartbeatResponse:
        """Serve a request that has passed `check_heartbeat`. Raises WireError."""
        member_id, joins = request.member_id, request.member_epoch == 0
        group = self.group_to_join(result, request.group_id) if joins else self.group(request.group_id)
        if request.member_epoch == LEAVING_EPOCH:
            self.fence(result, group, [group.member(member_id)])
            return ShareGroupHeartbeatResponse(member_id=member_id, member_epoch=LEAVING_EPOCH)
        self.check_room(group, member_id)
        before = group.member_or_new(member_id) if joins else group.member(member_id)
        _check_epoch(before, request.member_epoch)
        described = _described(before, caller, request)
        if described != before:
            group.write_description(result, described)
        has_new_epoch = self._refresh(result, group, bump=described.topics != before.topics)
        self._assign(result, group)
        if has_new_epoch or before.epoch != group.assignment_epoch:
            self._reconcile(result, group, group.members[member_id])
        member = group.members[member_id]
        self.expect(result, group, member)
        interval_ms = self._context.settings.effective(group.group_id, "share.heartbeat.interval.ms")
        response = ShareGroupHeartbeatResponse(
            member_id=member_id, member_epoch=member.epoch, heartbeat_interval_ms=interval_ms
        )
        # After a lost response a member sends its subscription again.
        if request.subscribed_topic_names is not None or member.assigned != before.assigned:
            assigned = sorted(member.assigned.items())
            response.assignment = Assignment([TopicPartitions(topic, sorted(numbers)) for topic, numbers in assigned])
        return response

    def fence(self, result: CoordinatorResult, group: ShareGroup, members: Iterable[ShareGroupMember]) -> None:
        for member in members:
            self.stop_timers(group, member.member_id)
            group.erase_member(result, member.member_id)
        group.write_epoch(result, group.epoch + 1, topics_hash(self._context.image, group.subscribed_names()))
        if group.is_empty:  # nothing is left to assign; the next member does not wait for the interval
            group.write_target_epoch(result, group.epoch, 0)

    def _refresh(self, result: CoordinatorResult, group: ShareGroup, bump: bool) -> bool:
        """Raise the group epoch if `bump` says so, or topics or their state have changed; return whether it rose."""
        if not bump and result.now_ms < group.refresh_at_ms:
            return False
        metadata_hash = topics_hash(self._context.image, group.subscribed_names())
        bump = bump or metadata_hash != group.metadata_hash or self._has_unassigned_partitions(group)
        if bump:
            group.write_epoch(result, group.epoch + 1, metadata_hash)
        group.lacks_state = bool(self._partitions_without_state(group))
        group.refresh_at_ms = result.now_ms + METADATA_REFRESH_MS
        return bump

    def _has_unassigned_partitions(self, group: ShareGroup) -> bool:
        """Whether partitions were initialized after the target for the group epoch was computed."""
        if group.assignment_epoch < group.epoch:
            return False
        assigned: dict[bytes, set[int]] = {}
        for target in group.targets.values():
            for topic_id, numbers in target.items():
                assigned.setdefault(topic_id, set()).update(numbers)
        initialized = group.inventory.initialized
        topic_ids = self._topic_ids(group.subscribed_names()) & initialized.keys()
        return any(not initialized[topic_id].issubset(assigned.get(topic_id, ())) for topic_id in topic_ids)

    def _assign(self, result: CoordinatorResult, group: ShareGroup) -> None:
        if group.epoch <= group.assignment_epoch:
            return
        interval_ms = self._context.settings.effective(group.group_id, "share.assignment.interval.ms")
        if is_assignment_due(group, result.wall_ms, interval_ms):
            topic_ids = {
                names: self._topic_ids(names) for names in {member.topics for member in group.members.values()}
            }
            subscriptions = {
                member_id: MemberSubscription(topic_ids[member.topics], previous=group.targets.get(member_id, {}))
                for member_id, member in group.members.items()
            }
            group.write_targets(result, assign_shared(subscriptions, group.inventory.initialized))

    def _reconcile(self, result: CoordinatorResult, group: ShareGroup, member: ShareGroupMember) -> None:
        """Give the member its target, without topics that it no longer reads or that are gone."""
        topic_ids, target = self._topic_ids(member.topics), group.targets.get(member.member_id, {})
        reconciled = replace(member, assigned={topic: target[topic] for topic in target if topic in topic_ids})
        if member.epoch != group.assignment_epoch:
            reconciled = replace(reconciled, epoch=group.assignment_epoch, previous_epoch=member.epoch)
        if reconciled != member:
            group.write_whereabouts(result, reconciled)

    def _topic_ids(self, names: Iterable[str]) -> frozenset[bytes]:
        topics = self._context.image.topics
        return frozenset(topics[name].topic_id for name in names if name in topics)

    # Initializing state.

    def _partitions_without_state(self, group: ShareGroup) -> Partitions:
        initialized = group.inventory.initialized
        subscribed = self._all_partitions(self._topic_ids(group.subscribed_names()))
        return _minus(subscribed, initialized)

    def begin_initialization(self, result: CoordinatorResult, group_id: str) -> StateWork:
        """Begin to give state to the partitions that members read and that have none. Raises WireError.

        Partitions that were added to a topic which the group reads already start at 0, so that none of their records is
        skipped. For a new topic the leader decides, by `share.auto.offset.reset`.
        """
        group = self.group(group_id)
        inventory, missing = group.inventory, self._partitions_without_state(group)
        if not missing.keys().isdisjoint(inventory.initializing):
            # The request of an earlier attempt may still arrive; a higher state epoch fences that request.
            group.write_epoch(result, group.epoch + 1, group.metadata_hash)
        start_offsets = {
            topic_id: dict.fromkeys(sorted(numbers), 0 if topic_id in inventory.initialized else UNSET)
            for topic_id, numbers in missing.items()
        }
        return self._begin_initializing(result, group, start_offsets)

    def begin_reset(self, result: CoordinatorResult, group_id: str, start_offsets: StartOffsets) -> StateWork:
        """Begin to set start offsets of a group without members, which is made if need be. Raises WireError."""
        is_new = group_id not in self._context.groups
        group = _empty(self.group_to_join(result, group_id))
        work = self._begin_initializing(result, group, start_offsets)
        if is_new and not group.inventory.topic_ids:
            del self._context.groups[group_id]
        return work

    def _begin_initializing(self, result: CoordinatorResult, group: ShareGroup, offsets: StartOffsets) -> StateWork:
        initializing, initialized, deleting = group.inventory
        initializing = _minus(_plus(initializing, offsets), initialized)
        self._write_inventory(result, group, StateInventory(initializing, initialized, deleting.difference(offsets)))
        return StateWork(group.epoch, offsets)

    def end_initialization(self, result: CoordinatorResult, group_id: str, done: Partitions) -> None:
        """The partitions in `done` have state now. Raises WireError."""
        if done:
            group = self.group(group_id)
            initializing, initialized, deleting = group.inventory
            inventory = StateInventory(_minus(initializing, done), _plus(initialized, done), deleting)
            self._write_inventory(result, group, inventory)

    # Deleting state.

    def begin_deletion(
        self, result: CoordinatorResult, group_id: str, topic_ids: frozenset[bytes] | None = None
    ) -> StateWork:
        """Begin to delete the state that a group without members has of these topics, or of all. Raises WireError."""
        group = _empty(self.group(group_id))
        known = group.inventory.topic_ids
        doomed = known if topic_ids is None else known & topic_ids
        rest = group.inventory.without(doomed)
        self._write_inventory(result, group, rest._replace(deleting=rest.deleting | doomed))
        return StateWork(deletions=self._all_partitions(doomed))

    def end_deletion(self, result: CoordinatorResult, group_id: str, done: Iterable[bytes]) -> None:
        """The state of the topics in `done` is gone. Raises WireError."""
        group = self.group(group_id)
        self._write_inventory(result, group, group.inventory.without(frozenset(done)))

    def _all_partitions(self, topic_ids: Iterable[bytes]) -> Partitions:
        image = self._context.image
        names = {topic_id: image.topic_names.get(topic_id) for topic_id in sorted(topic_ids)}
        return {topic_id: frozenset(image.topics[name].partitions) for topic_id, name in names.items() if name}

    def _write_inventory(self, result: CoordinatorResult, group: ShareGroup, inventory: StateInventory) -> None:
        group.write_inventory(result, inventory, self._context.image.topic_names)


def _described(
    member: ShareGroupMember, caller: RequestContext, request: ShareGroupHeartbeatRequest
) -> ShareGroupMember:
    names = request.subscribed_topic_names
    return replace(
        member,
        rack_id=member.rack_id if request.rack_id is None else request.rack_id,
        client_id=caller.client_id,
        client_host=caller.host,
        topics=member.topics if names is None else tuple(sorted(set(names))),
    )


def _check_epoch(member: ShareGroupMember, epoch: int) -> None:
    if epoch not in (0, member.epoch) and not member.previous_epoch == epoch < member.epoch:
        message = (
            f"The share group member sent epoch {epoch}, but the coordinator expects epoch {member.epoch}. The member "
            "must give up all its partitions and join again."
        )
        raise WireError(errors.FENCED_MEMBER_EPOCH, message)


def _empty(group: ShareGroup) -> ShareGroup:
    if not group.is_empty:
        raise WireError(errors.NON_EMPTY_GROUP, f"Share group {group.group_id} has members; stop them first.")
    return group


def _plus(partitions: Partitions, more: Mapping[bytes, Iterable[int]]) -> Partitions:
    return {**partitions, **{topic: frozenset((*partitions.get(topic, ()), *more[topic])) for topic in more}}


def _minus(partitions: Partitions, others: Partitions) -> Partitions:
    rest = {topic_id: numbers.difference(others.get(topic_id, ())) for topic_id, numbers in partitions.items()}
    return {topic_id: numbers for topic_id, numbers in rest.items() if numbers}
