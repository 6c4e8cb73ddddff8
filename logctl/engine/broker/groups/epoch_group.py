"""What consumer, share and streams groups have in common: members, epochs and targets, and their records.

The coordinator assigns the work of such a group. Three epochs show how far that has come:

- the *group epoch* rises when something happens that may change the assignment: a member comes, goes or reads other
  topics, or a topic it reads has changed;
- the *assignment epoch* is the group epoch that the *target* (the assignment that all members are to reach) was made
  for;
- a *member epoch* is the assignment epoch that the member has reached.

Every change is a record, and the state changes only by replaying it: `write` adds the record to the step's result and
replays it at once. That makes live and reloaded state equal by construction; what is not in records (deadlines, the
time of the next look at the topics) starts afresh after a load. Compaction leaves records in any order, so each record
makes what it needs (a member, the group), and a tombstone of something unknown does nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, ClassVar, Final, NamedTuple, Protocol, Self

from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.coordinators.result import CoordinatorResult, RecordToAppend
    from logctl.engine.broker.coordinators.timers import Timer
    from logctl.engine.broker.groups.offsets import Expiry
    from logctl.wire.messages.offset_commit import OffsetCommitRequest, OffsetCommitRequestTopic
    from logctl.wire.messages.offset_fetch import OffsetFetchRequestGroup
    from logctl.wire.schema import Message

FIRST_EPOCH: Final = 1
"""Of a group that has no members yet, as in Apache Kafka since 4.2; the first member makes it 2."""

LEAVING_EPOCH: Final = -1
STATIC_LEAVING_EPOCH: Final = -2

PartitionCheck = Callable[["OffsetCommitRequestTopic", int], None]
"""Raises WireError when a member may not commit an offset of that partition."""


class GroupRecordTypes(NamedTuple):
    """The classes of the records that every kind has. Keys take the group id, those of members also the member id."""

    epoch_key: Callable[[str], Message]
    epoch_value: Callable[[int, int], Message]
    target_epoch_key: Callable[[str], Message]
    target_epoch_value: Callable[[int, int], Message]
    member_key: Callable[[str, str], Message]
    target_key: Callable[[str, str], Message]
    whereabouts_key: Callable[[str, str], Message]


class EpochGroupMember(Protocol):
    """An immutable member, made of two records: its *description* (what it says of itself) and its *whereabouts*
    (its epoch and what it has been assigned)."""

    @property
    def member_id(self) -> str: ...
    def described(self) -> Message: ...
    def with_description(self, value: Any) -> Self: ...
    def whereabouts(self) -> Message: ...
    def with_whereabouts(self, value: Any) -> Self: ...
    def without_whereabouts(self) -> Self: ...


class EpochGroup[MemberType: EpochGroupMember, TargetType]:
    """One group. `refresh_at_ms` and the timers are not in the log."""

    kind: ClassVar[str]
    """The group type and the protocol type in ListGroups."""
    record_types: ClassVar[GroupRecordTypes]

    def __init__(self, group_id: str) -> None:
        self.group_id = group_id
        self.epoch = FIRST_EPOCH
        self.metadata_hash = 0
        self.assignment_epoch = FIRST_EPOCH
        self.assignment_timestamp = 0
        self.members: dict[str, MemberType] = {}
        self.targets: dict[str, TargetType] = {}
        self.refresh_at_ms = 0
        """When a heartbeat looks at the topics again; every new image sets it to 0."""
        self.sessions: dict[str, Timer] = {}
        self.member_timers = [self.sessions]
        """All timers by member id; a kind adds its own."""

    # What a kind provides.

    @property
    def state(self) -> str:
        """As the protocol shows it."""
        raise NotImplementedError

    def new_member(self, member_id: str) -> MemberType:
        raise NotImplementedError

    def target_of(self, member_id: str) -> TargetType:
        """The member's target, which is empty before the first assignment. Only for kinds with static members."""
        raise NotImplementedError

    def target_value(self, target: TargetType) -> Message:
        raise NotImplementedError

    def target_from(self, value: Any) -> TargetType:
        raise NotImplementedError

    def subscribed_names(self) -> Iterator[str]:
        """The topics that the group reads; a name may come more than once."""
        raise NotImplementedError

    def replay_own(self, key: Any, value: Any) -> None:
        """Apply a record that is not among `record_types`."""
        raise NotImplementedError

    def own_keys(self) -> Iterator[Message]:
        """The keys of those records, for their tombstones."""
        raise NotImplementedError

    def own_durable(self) -> object:
        """What those records say, and what is derived from records, to compare a live and a replayed group."""
        raise NotImplementedError

    def check_commit(
        self, request: OffsetCommitRequest, has_epochs: bool, is_transactional: bool
    ) -> PartitionCheck | None:
        """Return the check for each partition of a commit, or None if all may be committed. `has_epochs`: whether the
        request's version has member epochs. Raises WireError."""
        raise NotImplementedError

    def check_offset_fetch(self, asked: OffsetFetchRequestGroup) -> None:
        """Raises WireError if the sender may not read the group's offsets."""
        raise NotImplementedError

    def check_offset_delete(self) -> None:
        """Raises WireError if no offset of the group may be deleted."""

    def expiry(self) -> Expiry | None:
        """When the offsets may go, and after them the empty group; None while they may not."""
        raise NotImplementedError

    # Members.

    @property
    def is_empty(self) -> bool:
        return not self.members

    def member(self, member_id: str) -> MemberType:
        """Raises WireError UNKNOWN_MEMBER_ID."""
        member = self.members.get(member_id)
        if member is None:
            raise WireError(errors.UNKNOWN_MEMBER_ID, f"Member {member_id} is not a member of group {self.group_id}.")
        return member

    def member_or_new(self, member_id: str) -> MemberType:
        """The member, or a new member that is not in the group yet."""
        return self.members.get(member_id) or self.new_member(member_id)

    def reads(self, topic: str) -> bool:
        return topic in self.subscribed_names()

    def forget_timers(self, member_id: str) -> Iterator[Timer]:
        for timers in self.member_timers:
            timer = timers.pop(member_id, None)
            if timer is not None:
                yield timer

    # Replaying. A kind that keeps indexes of its members extends `put_member` and `drop_member`.

    def put_member(self, member: MemberType) -> None:
        self.members[member.member_id] = member

    def drop_member(self, member_id: str) -> None:
        self.members.pop(member_id, None)

    def replay_epoch(self, value: Any) -> None:
        self.epoch, self.metadata_hash = value.epoch, value.metadata_hash

    def replay(self, entry: RecordToAppend) -> None:
        """Apply a record of this kind. The tombstone of the epoch removes the group, which is the shard's task."""
        key: Any = entry.key
        value: Any = entry.value
        key_type, types = type(key), self.record_types
        if key_type is types.whereabouts_key:
            if value is not None:
                self.put_member(self.member_or_new(key.member_id).with_whereabouts(value))
            elif key.member_id in self.members:
                self.put_member(self.members[key.member_id].without_whereabouts())
        elif key_type is types.member_key:
            if value is None:
                self.drop_member(key.member_id)
            else:
                self.put_member(self.member_or_new(key.member_id).with_description(value))
        elif key_type is types.target_key:
            if value is None:
                self.targets.pop(key.member_id, None)
            else:
                self.targets[key.member_id] = self.target_from(value)
        elif key_type is types.target_epoch_key:
            self.assignment_epoch = -1 if value is None else value.assignment_epoch
            self.assignment_timestamp = 0 if value is None else value.assignment_timestamp
        elif key_type is types.epoch_key:
            self.replay_epoch(value)
        else:
            self.replay_own(key, value)

    def durable(self) -> object:
        """All that records say of the group."""
        epochs = (self.epoch, self.metadata_hash, self.assignment_epoch, self.assignment_timestamp)
        return (self.kind, self.members, self.targets, epochs, self.own_durable())

    # Writing.

    def write(self, result: CoordinatorResult, key: Message, value: Message | None) -> None:
        result.append(key, value)
        self.replay(result.entries[-1])

    def write_description(self, result: CoordinatorResult, member: MemberType) -> None:
        self.write(result, self.record_types.member_key(self.group_id, member.member_id), member.described())

    def write_whereabouts(self, result: CoordinatorResult, member: MemberType) -> None:
        self.write(result, self.record_types.whereabouts_key(self.group_id, member.member_id), member.whereabouts())

    def write_epoch(self, result: CoordinatorResult, epoch: int, metadata_hash: int) -> None:
        types = self.record_types
        self.write(result, types.epoch_key(self.group_id), types.epoch_value(epoch, metadata_hash))

    def write_target(self, result: CoordinatorResult, member_id: str, target: TargetType) -> None:
        self.write(result, self.record_types.target_key(self.group_id, member_id), self.target_value(target))

    def write_target_epoch(self, result: CoordinatorResult, epoch: int, timestamp: int) -> None:
        types = self.record_types
        self.write(result, types.target_epoch_key(self.group_id), types.target_epoch_value(epoch, timestamp))

    def write_targets(self, result: CoordinatorResult, targets: Mapping[str, TargetType]) -> None:
        """Write the assignment for the group epoch: the targets that have changed, then the assignment epoch."""
        for member_id, target in targets.items():
            if self.targets.get(member_id) != target:
                self.write_target(result, member_id, target)
        self.write_target_epoch(result, self.epoch, result.wall_ms)

    def erase_member(self, result: CoordinatorResult, member_id: str) -> None:
        """Write the tombstones of a member, in the order that Apache Kafka's replay demands."""
        types = self.record_types
        for key_type in (types.whereabouts_key, types.target_key, types.member_key):
            self.write(result, key_type(self.group_id, member_id), None)

    def tombstones(self, result: CoordinatorResult) -> None:
        """Append the records that remove the group with everything in it; the state is left alone."""
        group_id, types = self.group_id, self.record_types
        for member_id in self.members:
            result.append(types.whereabouts_key(group_id, member_id))
        for member_id in dict.fromkeys((*self.members, *self.targets)):
            result.append(types.target_key(group_id, member_id))
        result.append(types.target_epoch_key(group_id))
        for member_id in self.members:
            result.append(types.member_key(group_id, member_id))
        for key in self.own_keys():
            result.append(key)
        result.append(types.epoch_key(group_id))


def names_no_member(request: OffsetCommitRequest) -> bool:
    """Whether a commit comes from outside the group."""
    return request.generation_id_or_member_epoch < 0 and not request.member_id and request.group_instance_id is None
