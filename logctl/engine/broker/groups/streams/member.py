"""A member of a streams group, as its two records describe the member: its metadata and its current assignment."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from logctl.engine.broker.groups.epoch_group import LEAVING_EPOCH
from logctl.engine.broker.groups.streams.tasks import NO_TASKS, Task, TasksByRole, task_list
from logctl.wire.stored.streams_group_current_member_assignment import (
    StreamsGroupCurrentMemberAssignmentValue,
    TaskIds,
)
from logctl.wire.stored.streams_group_member_metadata import StreamsGroupMemberMetadataValue

STABLE: Final = 1
UNREVOKED: Final = 2
UNRELEASED: Final = 3
"""A member has its target; has to give up tasks; waits for other members to give up tasks. These are the numbers in
records, which differ from those of consumer groups."""


def _no_metadata() -> StreamsGroupMemberMetadataValue:
    return StreamsGroupMemberMetadataValue(instance_id=None, rack_id=None, topology_epoch=-1)


@dataclass(frozen=True, slots=True)
class StreamsGroupMember:
    """`revoking` are the tasks that the member still has to give up. `task_epochs` has the epoch in which the member
    got each active task that is assigned or being revoked."""

    member_id: str
    metadata: StreamsGroupMemberMetadataValue = field(default_factory=_no_metadata)
    epoch: int = 0
    previous_epoch: int = 0
    state: int = STABLE
    assigned: TasksByRole = NO_TASKS
    revoking: TasksByRole = NO_TASKS
    task_epochs: Mapping[Task, int] = field(default_factory=dict)

    @property
    def instance_id(self) -> str | None:
        return self.metadata.instance_id

    @property
    def held(self) -> TasksByRole:
        return self.assigned.united(self.revoking)

    def has_reached(self, epoch: int) -> bool:
        return self.state == STABLE and self.epoch == epoch

    def described(self) -> StreamsGroupMemberMetadataValue:
        return self.metadata

    def with_description(self, value: StreamsGroupMemberMetadataValue) -> StreamsGroupMember:
        return replace(self, metadata=value)

    def whereabouts(self) -> StreamsGroupCurrentMemberAssignmentValue:
        return StreamsGroupCurrentMemberAssignmentValue(
            self.epoch, self.previous_epoch, self.state, *self._lists(self.assigned), *self._lists(self.revoking)
        )

    def _lists(self, tasks: TasksByRole) -> list[list[TaskIds]]:
        active = [
            TaskIds(
                entry.subtopology_id,
                entry.partitions,
                [self.task_epochs[entry.subtopology_id, partition] for partition in entry.partitions],
            )
            for entry in task_list(tasks.active)
        ]
        copies = (task_list(tasks.standby), task_list(tasks.warmup))
        return [active, *([TaskIds(entry.subtopology_id, entry.partitions, []) for entry in role] for role in copies)]

    def with_whereabouts(self, value: StreamsGroupCurrentMemberAssignmentValue) -> StreamsGroupMember:
        """Return the member after this record. Records of Apache Kafka 4.1 have no epochs of tasks, so the member's
        epoch applies."""
        task_epochs = {}
        for entry in value.active_tasks + value.active_tasks_pending_revocation:
            epochs = entry.assignment_epochs or []
            if len(epochs) != len(entry.partitions):
                epochs = [value.member_epoch] * len(entry.partitions)
            for partition, epoch in zip(entry.partitions, epochs, strict=True):
                task_epochs[entry.subtopology_id, partition] = epoch
        return replace(
            self,
            epoch=value.member_epoch,
            previous_epoch=value.previous_member_epoch,
            state=value.state,
            assigned=TasksByRole.read(value.active_tasks, value.standby_tasks, value.warmup_tasks),
            revoking=TasksByRole.read(
                value.active_tasks_pending_revocation,
                value.standby_tasks_pending_revocation,
                value.warmup_tasks_pending_revocation,
            ),
            task_epochs=task_epochs,
        )

    def without_whereabouts(self) -> StreamsGroupMember:
        return StreamsGroupMember(self.member_id, self.metadata, LEAVING_EPOCH, LEAVING_EPOCH)
