"""Checks of a StreamsGroupHeartbeat, in the order of Apache Kafka. Each raises WireError, and none changes anything."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NoReturn

from logctl.engine.broker.groups.epoch_group import STATIC_LEAVING_EPOCH
from logctl.engine.broker.groups.settings import MOST_RECORD_BYTES
from logctl.engine.broker.groups.streams.member import StreamsGroupMember
from logctl.engine.broker.groups.streams.tasks import Task, TasksByRole
from logctl.engine.broker.groups.streams.topology import check_topology
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.streams_group_heartbeat import StreamsGroupHeartbeatRequest, TaskIds, TaskOffset
from logctl.wire.schema import Message
from logctl.wire.stored.streams_group_topology import StreamsGroupTopologyValue

_MEMBER_ID_BYTES: Final = 0x7FFF
"""The most that the key of a record holds."""


def check_request(request: StreamsGroupHeartbeatRequest) -> None:
    """Refuse a request that is wrong for every group."""
    topology = request.topology
    if topology is not None and any(part.source_topic_regex for part in topology.subtopologies):
        _refuse("Regular expressions for source topics are not supported yet.")
    for name, text in (
        ("MemberId", request.member_id),
        ("GroupId", request.group_id),
        ("InstanceId", request.instance_id),
        ("RackId", request.rack_id),
    ):
        if text is not None and not text.strip():
            _refuse(f"{name} can't be empty.")
    if request.member_epoch == 0:
        _check_join(request)
    elif request.member_epoch == STATIC_LEAVING_EPOCH and request.instance_id is None:
        _refuse("InstanceId can't be null.")
    elif request.member_epoch < STATIC_LEAVING_EPOCH:
        _refuse(f"MemberEpoch is {request.member_epoch}, but must be greater than or equal to -2.")
    if len({tasks is None for tasks in _task_lists(request)}) > 1:
        _refuse("If one task-type is non-null, all must be non-null.")
    if request.member_epoch != 0 and topology is not None:
        _refuse("Topology can only be provided when (re-)joining.")


def _check_join(request: StreamsGroupHeartbeatRequest) -> None:
    if request.rebalance_timeout_ms == -1:
        _refuse("RebalanceTimeoutMs must be provided in first request.")
    for name, tasks in zip(("ActiveTasks", "StandbyTasks", "WarmupTasks"), _task_lists(request), strict=True):
        if tasks != []:
            _refuse(f"{name} must be empty when (re-)joining.")
    if request.topology is None:
        _refuse("Topology must be non-null when (re-)joining.")
    if len(request.member_id.encode()) > _MEMBER_ID_BYTES:
        _refuse(f"MemberId must not be longer than {_MEMBER_ID_BYTES} bytes.")
    check_topology(request.topology.epoch, request.topology.subtopologies)
    check_size(StreamsGroupTopologyValue(request.topology.epoch, request.topology.subtopologies), "The topology")


def check_size(value: Message, subject: str) -> None:
    """Refuse a record that the log would refuse, with the code that Apache Kafka gives then."""
    if len(value.encode(0)) > MOST_RECORD_BYTES:
        raise WireError(errors.UNKNOWN_SERVER_ERROR, f"{subject} is too large to be stored.")


def owned_tasks(request: StreamsGroupHeartbeatRequest) -> TasksByRole | None:
    """Return the tasks that the member reports, or None if the report is unchanged."""
    if request.active_tasks is None:
        return None
    return TasksByRole.read(*(tasks or () for tasks in _task_lists(request)))


def check_epoch(member: StreamsGroupMember, epoch: int, owned: TasksByRole | None) -> None:
    """Fence a member at another epoch. The previous epoch is accepted while the member owns only what it was assigned:
    the last response was lost then."""
    if epoch in (0, member.epoch):
        return
    if member.previous_epoch == epoch < member.epoch and owned is not None and owned.is_part_of(member.assigned):
        return
    message = (
        f"The streams group member sent epoch {epoch}, but the coordinator expects epoch {member.epoch}. The member "
        "must give up all its tasks and join again."
    )
    raise WireError(errors.FENCED_MEMBER_EPOCH, message)


def check_tasks(request: StreamsGroupHeartbeatRequest, task_counts: Mapping[str, int]) -> None:
    """Refuse reported tasks that the topology does not have."""
    for entry in (entry for tasks in _task_lists(request) for entry in tasks or ()):
        name = entry.subtopology_id
        if name not in task_counts:
            _refuse(f"Subtopology {name} does not exist in the topology.")
        for partition in entry.partitions:
            if not 0 <= partition < task_counts[name]:
                _refuse(
                    f"Task {partition} for subtopology {name} is invalid. Number of tasks for this subtopology: "
                    f"{task_counts[name]}"
                )


def offsets_by_task(reported: list[TaskOffset] | None, before: dict[Task, int]) -> dict[Task, int]:
    """Return the reported offsets, or those `before` if the report is unchanged."""
    if reported is None:
        return before
    offsets = {}
    for entry in reported:
        name, partition = task = entry.subtopology_id, entry.partition
        if task in offsets:
            _refuse(f"Task offsets contain a duplicate entry for subtopology {name} and partition {partition}.")
        offsets[task] = entry.offset
    return offsets


def _task_lists(request: StreamsGroupHeartbeatRequest) -> tuple[list[TaskIds] | None, ...]:
    return request.active_tasks, request.standby_tasks, request.warmup_tasks


def _refuse(message: str) -> NoReturn:
    raise WireError(errors.INVALID_REQUEST, message)
