"""A streams group: its records, what follows from the records, and the rules for its offsets."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from logctl.engine.broker.coordinators.result import CoordinatorResult
from logctl.engine.broker.coordinators.timers import Timer
from logctl.engine.broker.groups.epoch_group import EpochGroup, GroupRecordTypes, PartitionCheck, names_no_member
from logctl.engine.broker.groups.offsets import Expiry
from logctl.engine.broker.groups.streams.member import StreamsGroupMember
from logctl.engine.broker.groups.streams.tasks import NO_TASKS, Task, TasksByRole
from logctl.engine.broker.groups.streams.topology import ConfiguredTopology, GroupTopology
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.offset_commit import OffsetCommitRequest, OffsetCommitRequestTopic
from logctl.wire.messages.offset_fetch import OffsetFetchRequestGroup
from logctl.wire.messages.streams_group_heartbeat import EndpointToPartitions, KeyValue
from logctl.wire.schema import Message
from logctl.wire.stored.streams_group_current_member_assignment import StreamsGroupCurrentMemberAssignmentKey
from logctl.wire.stored.streams_group_member_metadata import StreamsGroupMemberMetadataKey
from logctl.wire.stored.streams_group_metadata import StreamsGroupMetadataKey, StreamsGroupMetadataValue
from logctl.wire.stored.streams_group_target_assignment_member import (
    StreamsGroupTargetAssignmentMemberKey,
    StreamsGroupTargetAssignmentMemberValue,
)
from logctl.wire.stored.streams_group_target_assignment_metadata import (
    StreamsGroupTargetAssignmentMetadataKey,
    StreamsGroupTargetAssignmentMetadataValue,
)
from logctl.wire.stored.streams_group_topology import StreamsGroupTopologyKey

NO_TOPOLOGY_EPOCH: Final = -1


class StreamsGroup(EpochGroup[StreamsGroupMember, TasksByRole]):
    """`validated_epoch` is the epoch of the topology while its topics are in order. `assignment_configs` are the
    settings that the group epoch was raised with. `static` and `copies` are indexes of the members."""

    kind = "streams"
    record_types = GroupRecordTypes(
        StreamsGroupMetadataKey,
        StreamsGroupMetadataValue,
        StreamsGroupTargetAssignmentMetadataKey,
        StreamsGroupTargetAssignmentMetadataValue,
        StreamsGroupMemberMetadataKey,
        StreamsGroupTargetAssignmentMemberKey,
        StreamsGroupCurrentMemberAssignmentKey,
    )

    def __init__(self, group_id: str) -> None:
        super().__init__(group_id)
        self.topology: GroupTopology | None = None
        self.validated_epoch = NO_TOPOLOGY_EPOCH
        self.assignment_configs: dict[str, str] = {}
        self.description_epochs = NO_TOPOLOGY_EPOCH, NO_TOPOLOGY_EPOCH
        """What Apache Kafka's plug-in for topology descriptions has stored and refused; kept for that plug-in."""
        self.static: dict[str, str] = {}
        self.copies: dict[Task, set[tuple[int, str]]] = {}
        """By task: the role and the member of each copy that is assigned or being revoked."""

        # The rest is not in the log.
        self.configured: ConfiguredTopology | None = None
        self.task_offsets: dict[str, tuple[dict[Task, int], dict[Task, int]]] = {}
        """By member: how far the state of its tasks has got, and where their changelogs end."""
        self.out_of_step: set[str] = set()
        """The members whose last report of tasks differed from their assignment, or was sent before the load."""
        self.shutdown_requester: str | None = None
        self.endpoint_epoch = 0
        self.endpoints: dict[str, EndpointToPartitions] = {}
        """By member: its row of the endpoint table, once computed."""
        self.initial_delay: Timer | None = None
        self.revocations: dict[str, Timer] = {}
        self.member_timers.append(self.revocations)

    @property
    def state(self) -> str:
        if not self.members:
            return "Empty"
        if self.topology is None or self.topology.epoch != self.validated_epoch:
            return "NotReady"
        if self.epoch > self.assignment_epoch:
            return "Assigning"
        reached = all(member.has_reached(self.assignment_epoch) for member in self.members.values())
        return "Stable" if reached else "Reconciling"

    def static_member(self, instance_id: str | None) -> StreamsGroupMember | None:
        return self.members[self.static[instance_id]] if instance_id in self.static else None

    def target_of(self, member_id: str) -> TasksByRole:
        return self.targets.get(member_id, NO_TASKS)

    def holders(self, task: Task) -> list[tuple[int, str]]:
        """Return the role and the process of each copy of a task."""
        return [(role, self.members[member_id].metadata.process_id) for role, member_id in self.copies.get(task, ())]

    def subscribed_names(self) -> Iterator[str]:
        return iter(self.topology.readers if self.topology and self.members else ())

    # Offsets.

    def check_commit(
        self, request: OffsetCommitRequest, has_epochs: bool, is_transactional: bool
    ) -> PartitionCheck | None:
        """A member behind its epoch may commit for the tasks that it already had then."""
        epoch = request.generation_id_or_member_epoch
        if epoch < 0 and (self.is_empty or (is_transactional and names_no_member(request))):
            return None
        member = self.member(request.member_id)
        if not has_epochs:
            raise WireError(errors.UNSUPPORTED_VERSION)
        if epoch == member.epoch:
            return None
        if epoch > member.epoch:
            message = f"The offset commit has member epoch {epoch}, newer than the current epoch {member.epoch}."
            raise WireError(errors.STALE_MEMBER_EPOCH, message)
        readers = self.topology.readers if self.topology else {}

        def check(topic: OffsetCommitRequestTopic, partition: int) -> None:
            since = member.task_epochs.get((readers[topic.name], partition)) if topic.name in readers else None
            if since is None or epoch < since:
                message = f"The task of {topic.name}-{partition} was not assigned to the group member in epoch {epoch}."
                raise WireError(errors.STALE_MEMBER_EPOCH, message)

        return check

    def check_offset_fetch(self, asked: OffsetFetchRequestGroup) -> None:
        if asked.member_id is None and asked.member_epoch < 0:
            return
        member, epoch = self.member(asked.member_id or ""), asked.member_epoch
        if member.epoch != epoch:
            message = f"The OffsetFetch request has member epoch {epoch}, but the current epoch is {member.epoch}."
            raise WireError(errors.STALE_MEMBER_EPOCH, message)

    def expiry(self) -> Expiry:
        return Expiry(None, frozenset(self.subscribed_names()))

    # Records.

    def new_member(self, member_id: str) -> StreamsGroupMember:
        return StreamsGroupMember(member_id)

    def target_value(self, target: TasksByRole) -> StreamsGroupTargetAssignmentMemberValue:
        return StreamsGroupTargetAssignmentMemberValue(*target.lists())

    def target_from(self, value: StreamsGroupTargetAssignmentMemberValue) -> TasksByRole:
        return TasksByRole.read(value.active_tasks, value.standby_tasks, value.warmup_tasks)

    def raise_epoch(
        self, result: CoordinatorResult, metadata_hash: int, validated_epoch: int, configs: dict[str, str]
    ) -> None:
        """Write the next group epoch, with what the next assignment will rest on."""
        listed = [KeyValue(*entry) for entry in sorted(configs.items())]
        value = StreamsGroupMetadataValue(
            self.epoch + 1, metadata_hash, validated_epoch, listed, *self.description_epochs
        )
        self.write(result, StreamsGroupMetadataKey(self.group_id), value)

    def replay_epoch(self, value: StreamsGroupMetadataValue) -> None:
        super().replay_epoch(value)
        self.validated_epoch = value.validated_topology_epoch
        self.assignment_configs = {entry.key: entry.value for entry in value.last_assignment_configs or ()}
        self.description_epochs = value.stored_description_topology_epoch, value.failed_description_topology_epoch

    def replay_own(self, key: Any, value: Any) -> None:
        self.topology = None if value is None else GroupTopology(value.epoch, value.subtopologies)

    def own_keys(self) -> Iterator[Message]:
        return iter(())

    def tombstones(self, result: CoordinatorResult) -> None:
        """As in Apache Kafka, the tombstone of the topology follows that of the group."""
        super().tombstones(result)
        result.append(StreamsGroupTopologyKey(self.group_id))

    def own_durable(self) -> object:
        epoch_record = self.validated_epoch, self.assignment_configs, self.description_epochs
        return self.topology, epoch_record, self.static, self.copies

    def put_member(self, member: StreamsGroupMember) -> None:
        self._unindex(member.member_id)
        self.members[member.member_id] = member
        if member.instance_id is not None:
            self.static[member.instance_id] = member.member_id
        for role, tasks in enumerate(member.held):
            for task in tasks:
                self.copies.setdefault(task, set()).add((role, member.member_id))

    def drop_member(self, member_id: str) -> None:
        self._unindex(member_id)
        self.members.pop(member_id, None)
        self.task_offsets.pop(member_id, None)
        self.out_of_step.discard(member_id)
        if not self.members:
            self.shutdown_requester = None

    def _unindex(self, member_id: str) -> None:
        member = self.members.get(member_id)
        if member is None:
            return
        self.endpoints.pop(member_id, None)
        if member.instance_id is not None and self.static.get(member.instance_id) == member_id:
            del self.static[member.instance_id]
        for role, tasks in enumerate(member.held):
            for task in tasks:
                self.copies[task].remove((role, member_id))
                if not self.copies[task]:
                    del self.copies[task]
