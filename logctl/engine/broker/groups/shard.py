"""The coordinator of the groups in one partition of `__consumer_offsets`: a pure state machine.

All input is an argument: requests with the time, records when the partition is loaded, the cluster's image when it
changes, and timers that are due. All output is in the `CoordinatorResult`. Groups are found by name and handled by the
rules of their kind:

    classic groups     classic_rebalance.py            state in classic.py
    all other kinds    epoch_rules.py                  state and records in epoch_group.py, which these extend:
    consumer groups    consumer_heartbeat.py, consumer_classic.py, target_assignment.py, reconcile.py, consumer.py
    share groups       share/
    streams groups     streams/
    from kind to kind  migration.py
    offsets            commits.py           state in offsets.py

The invariant: a fresh shard that replays the partition's log is equal to the live one in everything that
records can say. `difference` is its test.

Records of types that are not served are passed over; they stay in the log.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, cast

from logctl.engine.broker.coordinators.result import (
    CoordinatorResult,
    PendingReply,
    RecordToAppend,
    RequestContext,
)
from logctl.engine.broker.coordinators.timers import Timers
from logctl.engine.broker.groups import records
from logctl.engine.broker.groups.classic import ClassicGroup
from logctl.engine.broker.groups.classic_rebalance import ClassicRebalance, join_failure
from logctl.engine.broker.groups.commits import Commits, expiry_of
from logctl.engine.broker.groups.consumer import ConsumerGroup
from logctl.engine.broker.groups.consumer_classic import ClassicMembers
from logctl.engine.broker.groups.consumer_heartbeat import Heartbeats, check_request
from logctl.engine.broker.groups.context import Group, GroupContext
from logctl.engine.broker.groups.epoch_group import FIRST_EPOCH, EpochGroup
from logctl.engine.broker.groups.epoch_rules import EpochGroupRules
from logctl.engine.broker.groups.migration import Migration
from logctl.engine.broker.groups.offsets import CommittedOffsets
from logctl.engine.broker.groups.settings import MOST_RECORD_BYTES, GroupSettings
from logctl.engine.broker.groups.target_assignment import TargetAssignmentBuilder
from logctl.engine.controller.image import Image
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse
from logctl.wire.messages.heartbeat import HeartbeatRequest
from logctl.wire.messages.join_group import JoinGroupRequest
from logctl.wire.messages.leave_group import LeaveGroupRequest, LeaveGroupResponse, MemberResponse
from logctl.wire.messages.offset_commit import OffsetCommitRequest, OffsetCommitResponse
from logctl.wire.messages.offset_delete import OffsetDeleteRequest, OffsetDeleteResponse
from logctl.wire.messages.offset_fetch import OffsetFetchRequestGroup, OffsetFetchResponseGroup
from logctl.wire.messages.sync_group import SyncGroupRequest
from logctl.wire.stored.group_metadata import GroupMetadataKey
from logctl.wire.stored.offset_commit import OffsetCommitKey


class Shard:
    """See above. `groups` and `offsets` may be read by others, and are written only here."""

    def __init__(
        self, settings: GroupSettings, timers: Timers, fresh_id: Callable[[], bytes], clock: Callable[[], int]
    ) -> None:
        self._context = context = GroupContext(settings, timers, fresh_id, clock)
        self.groups = context.groups
        self.offsets = CommittedOffsets()
        self.deleted_while_loading: set[str] = set()
        self._division = TargetAssignmentBuilder(context)
        self._rounds = ClassicRebalance(context)
        self._heartbeats = Heartbeats(context, self._division)
        self._migration = Migration(context, self._rounds, self._heartbeats, self._division)
        self._heartbeats.migration = self._migration
        self._classic_members = ClassicMembers(context, self._heartbeats, self._migration, self._division)
        self._commits = Commits(context, self.offsets, self._rounds)
        self._rules: dict[str, EpochGroupRules[Any]] = {ConsumerGroup.kind: self._heartbeats}

    def rules[RulesType: EpochGroupRules[Any]](self, rules_type: type[RulesType]) -> RulesType:
        """The rules of one kind of group, which serve its requests."""
        return cast(RulesType, self._rules_of(rules_type.group_type.kind))

    def _rules_of(self, kind: str) -> EpochGroupRules[Any]:
        rules = self._rules.get(kind)
        if rules is None:
            rules = self._rules[kind] = _rules_type(kind)(self._context)
        return rules

    # What comes from outside.

    def configure(self, settings: GroupSettings) -> None:
        self._context.settings = settings

    def see(self, image: Image, version: int, topics_came: bool) -> None:
        """The cluster has changed: groups look at their topics at their next heartbeat."""
        self._context.image, self._context.image_version = image, version
        if topics_came:
            self._context.topics_version = version
        for group in self.groups.values():
            if isinstance(group, EpochGroup):
                group.refresh_at_ms = 0

    def forget_topics(self, result: CoordinatorResult, topics: frozenset[str]) -> None:
        """Topics were deleted, and with them what was read of them."""
        self.offsets.drop_topics(result, topics)
        for group in self.groups.values():
            if isinstance(group, EpochGroup):
                self._rules_of(group.kind).topics_deleted(result, group)

    # The log.

    encode = staticmethod(records.encode)

    def count(self) -> int:
        return len(self.groups)

    def replay_record(self, key: Any, value: Any, wall_ms: int, producer_id: int = -1, offset: int = -1) -> None:
        """Take in one record of the log. Raises MalformedMessage."""
        entry = records.decode(key, value)
        if entry is not None:
            self.replay(entry, wall_ms, producer_id)

    def replay(self, entry: RecordToAppend, wall_ms: int, producer_id: int = -1) -> None:
        key, value = entry
        if isinstance(key, OffsetCommitKey):
            self.offsets.replay(key, value, producer_id)  # type: ignore[arg-type]
            if value is not None and key.group not in self.groups:
                self.groups[key.group] = ClassicGroup(key.group, wall_ms)
        elif isinstance(key, GroupMetadataKey):
            self._replay_classic(key.group, value, wall_ms)
        else:
            self._replay_epoch_group(entry)

    def _replay_classic(self, group_id: str, value: Any, wall_ms: int) -> None:
        if value is not None:
            self.groups[group_id] = ClassicGroup.restore(group_id, value, wall_ms)
        elif isinstance(self.groups.get(group_id), ClassicGroup):
            del self.groups[group_id]

    def _replay_epoch_group(self, entry: RecordToAppend) -> None:
        key: Any = entry.key
        group_type = self._rules_of(records.KIND_OF_RECORD[key.api_key]).group_type
        group: Any = self.groups.get(key.group_id)
        if type(group) is not group_type:
            if entry.value is None:
                return
            # Offsets may have made a simple group of that name before.
            group = self.groups[key.group_id] = group_type(key.group_id)
        if entry.value is None and type(key) is group_type.record_types.epoch_key:
            del self.groups[key.group_id]
        else:
            group.replay(entry)

    def replay_marker(self, producer_id: int, commit: bool) -> None:
        """The end of a transaction that has written offsets here."""
        self.offsets.replay_marker(producer_id, commit)

    def loaded(self, result: CoordinatorResult) -> None:
        """The log is replayed: sessions begin, groups that have grown too large rebalance, and offsets of deleted
        topics are dropped."""
        for group in list(self.groups.values()):
            if isinstance(group, EpochGroup):
                self._rules_of(group.kind).loaded(result, group)
                continue
            self._rounds.expect_all(result, group)
            if len(group.members) > self._context.settings.classic_max_size:
                self._rounds.prepare(result, group)
        self.offsets.drop_foreign(result, {name: topic.topic_id for name, topic in self._context.image.topics.items()})
        if self.deleted_while_loading:
            self.forget_topics(result, frozenset(self.deleted_while_loading))

    def unload(self, result: CoordinatorResult) -> None:
        """This node is no longer the coordinator: waiting members get NOT_COORDINATOR and look for the new one."""
        for group in self.groups.values():
            if isinstance(group, ClassicGroup):
                self._rounds.dissolve(result, group, errors.NOT_COORDINATOR)
            else:
                self._rules_of(group.kind).unload(group)

    # The classic protocol.

    def join(
        self, result: CoordinatorResult, caller: RequestContext, request: JoinGroupRequest, reply: PendingReply
    ) -> None:
        """JoinGroup. A later step may answer it."""
        try:
            self._join(result, caller, request, reply)
        except WireError as error:
            result.answer(reply, join_failure(error.code, request.member_id))

    def _join(
        self, result: CoordinatorResult, caller: RequestContext, request: JoinGroupRequest, reply: PendingReply
    ) -> None:
        _check_group_id(request.group_id)
        settings = self._context.settings
        if not settings.min_session_timeout_ms <= request.session_timeout_ms <= settings.max_session_timeout_ms:
            raise WireError(errors.INVALID_SESSION_TIMEOUT)
        if sum(len(protocol.metadata) for protocol in request.protocols) > MOST_RECORD_BYTES:
            raise WireError(errors.UNKNOWN_SERVER_ERROR)
        group = self.groups.get(request.group_id)
        if isinstance(group, ConsumerGroup) and not group.is_empty:
            self._classic_members.join(result, group, caller, request, reply)
            return
        if isinstance(group, EpochGroup) and (not group.is_empty or group.kind == "share"):
            result.answer(reply, join_failure(errors.INCONSISTENT_GROUP_PROTOCOL, ""))
            return
        if group is None and request.member_id:
            raise WireError(errors.UNKNOWN_MEMBER_ID)
        if isinstance(group, EpochGroup):
            self._bury(result, group)
            group = None
        if group is not None:
            self._rounds.join(result, group, caller, request, reply)
            return
        group = self.groups[request.group_id] = ClassicGroup(request.group_id, result.wall_ms)
        self._rounds.join(result, group, caller, request, reply)
        if group.members or group.pending:
            self._rounds.store(result, group)
        else:
            del self.groups[request.group_id]

    def sync(self, result: CoordinatorResult, request: SyncGroupRequest, reply: PendingReply) -> None:
        """SyncGroup. A later step may answer it. Raises WireError."""
        group = self._group_of_member(request.group_id)
        if isinstance(group, ClassicGroup):
            self._rounds.sync(result, group, request, reply)
        else:
            result.answer(reply, self._classic_members.sync(result, group, request))

    def heartbeat(self, result: CoordinatorResult, request: HeartbeatRequest) -> int:
        """Heartbeat: the error code to answer. Raises WireError when there is nothing to answer but that."""
        group = self._group_of_member(request.group_id)
        rules = self._rounds if isinstance(group, ClassicGroup) else self._classic_members
        asked = (request.member_id, request.group_instance_id, request.generation_id)
        return rules.heartbeat(result, group, *asked)  # type: ignore[arg-type]

    def leave(self, result: CoordinatorResult, request: LeaveGroupRequest) -> LeaveGroupResponse:
        """LeaveGroup, one or many members, each with its own result."""
        group = self.groups.get(request.group_id)
        if not isinstance(group, (ClassicGroup, ConsumerGroup)):
            code = errors.UNKNOWN_MEMBER_ID
            unknown = [MemberResponse(one.member_id, one.group_instance_id, code) for one in request.members]
            return LeaveGroupResponse(members=unknown)
        if isinstance(group, ClassicGroup):
            return self._rounds.leave(result, group, request)
        return self._classic_members.leave(result, group, request)

    def _group_of_member(self, group_id: str) -> ClassicGroup | ConsumerGroup:
        _check_group_id(group_id)
        group = self.groups.get(group_id)
        if not isinstance(group, (ClassicGroup, ConsumerGroup)):
            raise WireError(errors.UNKNOWN_MEMBER_ID)
        return group

    # The consumer protocol.

    def consumer_heartbeat(
        self, result: CoordinatorResult, caller: RequestContext, request: ConsumerGroupHeartbeatRequest
    ) -> ConsumerGroupHeartbeatResponse:
        """ConsumerGroupHeartbeat. Raises WireError."""
        check_request(request, caller.version, self._context.settings.consumer_assignors)
        if request.member_epoch == 0:
            group = self._consumer_group_to_join(result, request.group_id)
        else:
            group = self._heartbeats.group(request.group_id)
        if request.member_epoch < 0:
            return self._heartbeats.leave(result, group, request)
        try:
            return self._heartbeats.beat(result, group, caller, request)
        except WireError:
            if group.is_empty and group.epoch == FIRST_EPOCH:
                del self.groups[group.group_id]
            raise

    def _consumer_group_to_join(self, result: CoordinatorResult, group_id: str) -> ConsumerGroup:
        group = self.groups.get(group_id)
        if isinstance(group, ClassicGroup) and not group.is_empty:
            return self._migration.upgrade(result, group)
        return self._heartbeats.group_to_join(result, group_id)

    # Offsets.

    def commit(
        self, result: CoordinatorResult, caller: RequestContext, request: OffsetCommitRequest
    ) -> OffsetCommitResponse:
        """OffsetCommit for topics that exist. Raises WireError."""
        return self._commits.commit(result, caller, request)

    def commit_in_transaction(
        self,
        result: CoordinatorResult,
        caller: RequestContext,
        request: OffsetCommitRequest,
        producer_id: int,
        epoch: int,
    ) -> OffsetCommitResponse:
        """TxnOffsetCommit: the offsets are pending until the producer's marker. Raises WireError."""
        result.producer_id, result.producer_epoch = producer_id, epoch
        return self._commits.commit(result, caller, request)

    def commit_one(self, result: CoordinatorResult, caller: RequestContext, request: OffsetCommitRequest) -> int:
        """The same for a request with one partition, which exists: its error code. Raises WireError."""
        return self._commits.commit_one(result, caller, request)

    def fetch_offsets(self, asked: OffsetFetchRequestGroup, require_stable: bool) -> OffsetFetchResponseGroup:
        """One group of an OffsetFetch. Raises WireError."""
        return self._commits.fetch(asked, require_stable)

    def delete_offsets(self, result: CoordinatorResult, request: OffsetDeleteRequest) -> OffsetDeleteResponse:
        """OffsetDelete for topics that exist. Raises WireError."""
        return self._commits.delete(result, request)

    def expire_offsets(self, result: CoordinatorResult) -> None:
        """Drop what `offsets.retention.minutes` has made of offsets, and groups that have nothing left."""
        retention_ms = self._context.settings.offsets_retention_ms
        for group_id, group in list(self.groups.items()):
            expiry = expiry_of(group)
            if expiry is None:
                continue
            nothing_left = self.offsets.expire(result, group_id, expiry, result.wall_ms, retention_ms)
            if nothing_left and group.is_empty:
                self._bury(result, group)

    # Groups as wholes.

    def delete_group(self, result: CoordinatorResult, group_id: str) -> None:
        """Remove a group without members, and its offsets. Raises WireError."""
        group = self.groups.get(group_id)
        if group is None:
            raise WireError(errors.GROUP_ID_NOT_FOUND, f"Group {group_id} not found.")
        if not group.is_empty:
            raise WireError(errors.NON_EMPTY_GROUP)
        self.offsets.drop_group(result, group_id)
        self._bury(result, group)

    def _bury(self, result: CoordinatorResult, group: Group) -> None:
        """Tombstones for the group itself; its offsets stay."""
        if isinstance(group, ClassicGroup):
            self._rounds.bury(result, group)
        else:
            self._rules_of(group.kind).bury(result, group)


def _rules_type(kind: str) -> type[EpochGroupRules[Any]]:
    """The rules of a kind of group. The imports are late, so that a node without such groups does without them."""
    if kind == "share":
        from logctl.engine.broker.groups.share.rules import ShareGroupRules

        return ShareGroupRules
    from logctl.engine.broker.groups.streams.heartbeat import StreamsRules

    return StreamsRules


def difference(live: Shard, loaded: Shard) -> list[str]:
    """What the log would not bring back, in sentences; empty when replay equals live state."""
    compared: list[tuple[str, object, object]] = []
    for group_id in sorted(live.groups.keys() | loaded.groups.keys()):
        ours, theirs = _durable(live.groups.get(group_id)), _durable(loaded.groups.get(group_id))
        compared.append((f"group {group_id}", ours, theirs))
    compared.extend(
        (f"offsets of {group_id}", live.offsets.of(group_id), loaded.offsets.of(group_id))
        for group_id in sorted(live.offsets.by_group.keys() | loaded.offsets.by_group.keys())
    )
    compared.append(("pending offsets", live.offsets.undecided(), loaded.offsets.undecided()))
    return [f"{what}: {ours} in memory, {theirs} after replay" for what, ours, theirs in compared if ours != theirs]


def _durable(group: Group | None) -> object:
    return None if group is None else group.durable()


def _check_group_id(group_id: str) -> None:
    if not group_id:
        raise WireError(errors.INVALID_GROUP_ID)
