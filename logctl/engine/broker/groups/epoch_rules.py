"""The rules that consumer, share and streams groups have in common: finding a group, sessions, and when to assign.

A shard has one instance of a subclass for each kind of group that it has met (`Shard.rules`).
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from hashlib import blake2b
from typing import TYPE_CHECKING, Any, cast

from logctl.engine.broker.coordinators.timers import Timer
from logctl.engine.broker.groups.classic import ClassicGroup
from logctl.engine.broker.groups.classic_rebalance import ClassicRebalance
from logctl.engine.broker.groups.epoch_group import EpochGroup, EpochGroupMember
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.coordinators.result import CoordinatorResult
    from logctl.engine.broker.groups.context import Group, GroupContext
    from logctl.engine.controller.image import Image


class EpochGroupRules[GroupType: EpochGroup[Any, Any]]:
    """A subclass sets `group_type`, sets `max_size_setting` or overrides `max_size`, and provides `fence`."""

    group_type: type[GroupType]
    max_size_setting: str

    def __init__(self, context: GroupContext) -> None:
        self._context = context

    def fence(self, result: CoordinatorResult, group: GroupType, members: Iterable[Any]) -> None:
        """Remove members that have left or whose time is over."""
        raise NotImplementedError

    # Groups.

    def group(self, group_id: str) -> GroupType:
        """Raises WireError GROUP_ID_NOT_FOUND, also for a group of another kind."""
        group = self._context.groups.get(group_id)
        if not isinstance(group, self.group_type):
            raise not_found(group, group_id, self.group_type.kind)
        return group

    def group_to_join(self, result: CoordinatorResult, group_id: str) -> GroupType:
        """Return the group, or a new group in place of none or of an empty classic group, whose offsets stay. The
        caller writes a record of a new group, or takes it out of `groups` again. Raises WireError."""
        groups = self._context.groups
        group = groups.get(group_id)
        if isinstance(group, ClassicGroup) and group.is_empty:
            ClassicRebalance(self._context).bury(result, group)
        if group_id not in groups:
            groups[group_id] = self.group_type(group_id)
        return self.group(group_id)

    def loaded(self, result: CoordinatorResult, group: GroupType) -> None:
        """The log is replayed: every session begins anew."""
        for member in group.members.values():
            self.expect(result, group, member)

    def unload(self, group: GroupType) -> None:
        """Stop the timers of a group that is no longer served here."""
        for member_id in group.members:
            self.stop_timers(group, member_id)

    def bury(self, result: CoordinatorResult, group: GroupType) -> None:
        """Remove the group itself; its offsets stay."""
        self.unload(group)
        del self._context.groups[group.group_id]
        group.tombstones(result)

    def topics_deleted(self, result: CoordinatorResult, group: GroupType) -> None:
        """Topics have left the image. Most kinds notice that at the next heartbeat."""

    # Members.

    def max_size(self) -> int:
        most: int = self._context.settings.node_value(self.max_size_setting)
        return most

    def succeed[Member: EpochGroupMember](
        self, result: CoordinatorResult, group: GroupType, former: Member, member_id: str
    ) -> Member:
        """A static member returns under a new member id, and takes over its former assignment and target."""
        target = group.target_of(former.member_id)
        self.stop_timers(group, former.member_id)
        group.erase_member(result, former.member_id)
        renamed = replace(cast(Any, former), member_id=member_id, epoch=0, previous_epoch=0)
        group.write_description(result, renamed)
        group.write_target(result, member_id, target)
        group.write_whereabouts(result, renamed)
        member: Member = group.members[member_id]
        return member

    def check_room(self, group: GroupType, member_id: str) -> None:
        most = self.max_size()
        if len(group.members) >= most and member_id not in group.members:
            message = f"The {group.kind} group has reached its maximum capacity of {most} members."
            raise WireError(errors.GROUP_MAX_SIZE_REACHED, message)

    def session_timeout_ms(self, group: GroupType, member: Any) -> int:
        timeout_ms: int = self._context.settings.effective(group.group_id, f"{group.kind}.session.timeout.ms")
        return timeout_ms

    def expect(self, result: CoordinatorResult, group: GroupType, member: Any) -> None:
        """The member's session begins anew."""
        session = group.sessions.get(member.member_id)
        if session is None:
            session = group.sessions[member.member_id] = Timer(self._session_over, group, member.member_id)
        self._context.timers.start(session, result.now_ms, self.session_timeout_ms(group, member))

    def _session_over(self, result: CoordinatorResult, group: GroupType, member_id: str) -> None:
        member = group.members.get(member_id)
        if member is not None:
            self.fence(result, group, [member])

    def stop_timers(self, group: GroupType, member_id: str) -> None:
        for timer in group.forget_timers(member_id):
            self._context.timers.stop(timer)


def not_found(group: Group | None, group_id: str, kind: str) -> WireError:
    """The error for a request that needs a group of `kind` and has met `group`."""
    if group is None:
        return WireError(errors.GROUP_ID_NOT_FOUND, f"Group {group_id} not found.")
    protocols = {"classic": "the classic group protocol", "consumer": "group.protocol=consumer"}
    reason = f"It uses {protocols[group.kind]}." if group.kind in protocols else f"It is a {group.kind} group."
    return WireError(errors.GROUP_ID_NOT_FOUND, f"Group {group_id} is not a {kind} group. {reason}")


def is_assignment_due(group: EpochGroup[Any, Any], wall_ms: int, interval_ms: int) -> bool:
    """Whether the group epoch has no target, and the last target is at least `interval_ms` old."""
    if group.epoch <= group.assignment_epoch:
        return False
    return not (group.assignment_timestamp and 0 <= wall_ms - group.assignment_timestamp < interval_ms)


def topics_hash(image: Image, names: Iterable[str]) -> int:
    """A signed 64-bit number that changes when one of the topics comes, goes or grows; 0 when none exists.

    The hash is ours, not Apache's: where a directory changes hands the new coordinator sees another number, and assigns
    once more, with the same outcome.
    """
    existing = sorted({name for name in names if name in image.topics})
    if not existing:
        return 0
    digest = blake2b(digest_size=8)
    for name in existing:
        topic = image.topics[name]
        digest.update(b"%b%d/%b;" % (topic.topic_id, len(topic.partitions), name.encode()))
    return int.from_bytes(digest.digest(), "big", signed=True)
