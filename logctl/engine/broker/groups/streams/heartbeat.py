"""The heartbeat of streams groups: joining, assignments, statuses and leaving.

A heartbeat is first checked against the group, which changes nothing (`_Reading`). Then it stores what the member says
of itself, raises the group epoch if the assignment may change, computes a target if one is due, and moves this member
one step towards its target. Only the end of the initial rebalance delay and the removal of members happen by timers.

The first member stores the topology, which stays until the group is deleted. While topics are missing or wrongly
partitioned every target is empty, and the response's status says why.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any, Final, NamedTuple

from logctl.engine.broker.coordinators.result import CoordinatorResult, RequestContext
from logctl.engine.broker.coordinators.timers import Timer
from logctl.engine.broker.groups.epoch_group import STATIC_LEAVING_EPOCH
from logctl.engine.broker.groups.epoch_rules import EpochGroupRules, is_assignment_due, topics_hash
from logctl.engine.broker.groups.settings import METADATA_REFRESH_MS
from logctl.engine.broker.groups.streams import checks
from logctl.engine.broker.groups.streams.group import NO_TOPOLOGY_EPOCH, StreamsGroup
from logctl.engine.broker.groups.streams.member import UNREVOKED, StreamsGroupMember
from logctl.engine.broker.groups.streams.reconcile import check_state, next_step
from logctl.engine.broker.groups.streams.sticky import TaskCandidate, assign_tasks
from logctl.engine.broker.groups.streams.tasks import NO_TASKS, Task, TasksByRole
from logctl.engine.broker.groups.streams.topology import ConfiguredTopology, GroupTopology, StreamsStatusCode, configure
from logctl.engine.broker.groups.streams.views import endpoint_table
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.streams_group_heartbeat import (
    KeyValue,
    Status,
    StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse,
    TopicInfo,
)
from logctl.wire.stored.streams_group_member_metadata import StreamsGroupMemberMetadataValue
from logctl.wire.stored.streams_group_topology import StreamsGroupTopologyKey, StreamsGroupTopologyValue

_STANDBY_COUNT: Final = "num.standby.replicas"
_TAGS: Final = "rack.aware.assignment.tags"
"""The names of these settings in the group's record."""
_LOADED_ENDPOINT_EPOCHS: Final = 1 << 30


class _Reading(NamedTuple):
    """A heartbeat that has passed all checks. `member` is the member before the heartbeat; for a static member that
    returns, it still has the former member id."""

    member: StreamsGroupMember
    metadata: StreamsGroupMemberMetadataValue
    owned: TasksByRole | None
    topology: GroupTopology
    metadata_hash: int
    configured: ConfiguredTopology
    task_offsets: tuple[dict[Task, int], dict[Task, int]]


class StreamsRules(EpochGroupRules[StreamsGroup]):
    """The streams groups of one shard."""

    group_type = StreamsGroup
    max_size_setting = "group.streams.max.size"

    def heartbeat(
        self, result: CoordinatorResult, caller: RequestContext, request: StreamsGroupHeartbeatRequest
    ) -> tuple[StreamsGroupHeartbeatResponse, tuple[TopicInfo, ...]]:
        """Return the response to a request that has passed `check_request`, and the internal topics to create. Raises
        WireError."""
        if request.member_epoch < 0:
            return self._leave(result, self.group(request.group_id), request), ()
        known = self._context.groups.get(request.group_id)
        is_new = request.member_epoch == 0 and (known is None or (known.kind == "classic" and known.is_empty))
        group = StreamsGroup(request.group_id) if is_new else self.group(request.group_id)
        reading = self._read(result, group, caller, request)
        if is_new:
            group = self.group_to_join(result, request.group_id)
        response = self._beat(result, group, request, reading)
        response.status = _statuses(group, reading, caller.version, self._delay(group))
        if is_new:
            # Apache Kafka keeps only the records of a group's first heartbeat, and clients see that.
            response.endpoint_information_epoch = group.endpoint_epoch = 0
            group.configured = None
        return response, reading.configured.missing_topics

    def _setting(self, group: StreamsGroup, name: str) -> Any:
        return self._context.settings.effective(group.group_id, f"streams.{name}")

    # Checking.

    def _read(
        self,
        result: CoordinatorResult,
        group: StreamsGroup,
        caller: RequestContext,
        request: StreamsGroupHeartbeatRequest,
    ) -> _Reading:
        owned = checks.owned_tasks(request)
        member = self._identify(group, request)
        checks.check_epoch(member, request.member_epoch, owned)
        check_state(member, owned)
        metadata = _metadata_after(member.metadata, caller, request)
        if metadata != member.metadata:
            checks.check_size(metadata, "The metadata of the member")
        topology = _topology_for(group, request)
        metadata_hash, configured = group.metadata_hash, group.configured
        if configured is None or result.now_ms >= group.refresh_at_ms:
            metadata_hash = topics_hash(self._context.image, topology.required_topics)
        if configured is None or metadata_hash != group.metadata_hash:
            topics = self._context.image.topics
            existing = {name: len(topics[name].partitions) for name in topology.required_topics if name in topics}
            configured = configure(topology, existing)
        if configured.obstacle is None:
            checks.check_tasks(request, configured.task_counts)
        offsets, end_offsets = group.task_offsets.get(request.member_id, ({}, {}))
        task_offsets = (
            checks.offsets_by_task(request.task_offsets, offsets),
            checks.offsets_by_task(request.task_end_offsets, end_offsets),
        )
        return _Reading(member, metadata, owned, topology, metadata_hash, configured, task_offsets)

    def _identify(self, group: StreamsGroup, request: StreamsGroupHeartbeatRequest) -> StreamsGroupMember:
        if request.member_epoch != 0:
            return _sender(group, request)
        former = group.static_member(request.instance_id)
        if former is None:
            self.check_room(group, request.member_id)
            return group.member_or_new(request.member_id)
        if former.epoch != STATIC_LEAVING_EPOCH:
            message = (
                f"Static member {request.member_id} with instance id {request.instance_id} cannot join the group "
                f"because the instance id is in use by member {former.member_id}."
            )
            raise WireError(errors.UNRELEASED_INSTANCE_ID, message)
        return former

    # Changing the group.

    def _beat(
        self, result: CoordinatorResult, group: StreamsGroup, request: StreamsGroupHeartbeatRequest, reading: _Reading
    ) -> StreamsGroupHeartbeatResponse:
        if group.is_empty:
            self._start_initial_delay(result, group)
        before = reading.member
        if request.member_epoch == 0 and request.instance_id in group.static:
            before = self.succeed(result, group, before, request.member_id)
        if reading.metadata != before.metadata:
            group.write_description(result, before.with_description(reading.metadata))
        group.task_offsets[before.member_id] = reading.task_offsets
        self._refresh(result, group, reading, _calls_for_assignment(before.metadata, reading.metadata, request))
        self._assign(result, group)
        member = self._reconcile(result, group, group.members[before.member_id], reading.owned)
        self.expect(result, group, member)
        if request.shutdown_application and group.shutdown_requester is None:
            group.shutdown_requester = member.member_id
        return self._response(group, request, reading.owned, before, member)

    def _refresh(self, result: CoordinatorResult, group: StreamsGroup, reading: _Reading, member_changed: bool) -> None:
        """Store the topology, and raise the group epoch if anything has changed that the assignment rests on."""
        topology = reading.topology
        if group.topology is None:
            value = StreamsGroupTopologyValue(topology.epoch, topology.as_sent)
            group.write(result, StreamsGroupTopologyKey(group.group_id), value)
        if reading.configured is not group.configured:
            group.configured = reading.configured
            group.endpoints.clear()
        if result.now_ms >= group.refresh_at_ms:
            group.refresh_at_ms = result.now_ms + METADATA_REFRESH_MS
        configs = {_STANDBY_COUNT: str(self._setting(group, _STANDBY_COUNT))}
        if tags := self._setting(group, _TAGS):
            configs[_TAGS] = ",".join(tags)
        basis = reading.metadata_hash, NO_TOPOLOGY_EPOCH if reading.configured.obstacle else topology.epoch, configs
        if member_changed or basis != (group.metadata_hash, group.validated_epoch, group.assignment_configs):
            group.raise_epoch(result, *basis)

    def _start_initial_delay(self, result: CoordinatorResult, group: StreamsGroup) -> None:
        delay_ms = self._setting(group, "initial.rebalance.delay.ms")
        if delay_ms and group.initial_delay is None:
            group.initial_delay = Timer(self._initial_delay_over, group)
            self._context.timers.start(group.initial_delay, result.now_ms, delay_ms)

    def _initial_delay_over(self, result: CoordinatorResult, group: StreamsGroup) -> None:
        group.initial_delay = None
        self._assign(result, group)

    def _assign(self, result: CoordinatorResult, group: StreamsGroup) -> None:
        """Compute the target for the group epoch, if it is due."""
        configured, topology = group.configured, group.topology
        if group.initial_delay is not None or configured is None or topology is None:
            return
        if not is_assignment_due(group, result.wall_ms, self._setting(group, "assignment.interval.ms")):
            return
        candidates = {
            member_id: TaskCandidate(
                member.metadata.process_id, member.assigned, group.task_offsets.get(member_id, ({}, {}))[0]
            )
            for member_id, member in group.members.items()
        }
        task_counts = {} if configured.obstacle else configured.task_counts
        stateful = {name for name, part in topology.subtopologies.items() if part.state_changelog_topics}
        standby_count = int(group.assignment_configs[_STANDBY_COUNT])
        group.write_targets(result, assign_tasks(candidates, task_counts, stateful, standby_count))

    def _delay(self, group: StreamsGroup) -> str | None:
        """Return the setting that has kept a heartbeat from assigning, if there is any."""
        if group.initial_delay is not None:
            return "initial rebalance delay"
        return "assignment interval" if group.epoch > group.assignment_epoch else None

    def _reconcile(
        self, result: CoordinatorResult, group: StreamsGroup, member: StreamsGroupMember, owned: TasksByRole | None
    ) -> StreamsGroupMember:
        step = next_step(member, group.assignment_epoch, group.target_of(member.member_id), group.holders, owned)
        if step != member:
            group.write_whereabouts(result, step)
            self._time_revocation(result, group, step)
        return step

    def _response(
        self,
        group: StreamsGroup,
        request: StreamsGroupHeartbeatRequest,
        owned: TasksByRole | None,
        before: StreamsGroupMember,
        member: StreamsGroupMember,
    ) -> StreamsGroupHeartbeatResponse:
        response = StreamsGroupHeartbeatResponse(
            member_id=member.member_id,
            member_epoch=member.epoch,
            heartbeat_interval_ms=self._setting(group, "heartbeat.interval.ms"),
            task_offset_interval_ms=self._setting(group, "task.offset.interval.ms"),
            acceptable_recovery_lag=self._setting(group, "acceptable.recovery.lag"),
        )
        tasks_changed = member.assigned != before.assigned
        if request.member_epoch == 0 or tasks_changed or _misses_assignment(group, member, owned):
            group.out_of_step.discard(member.member_id)
            response.active_tasks, response.standby_tasks, response.warmup_tasks = member.assigned.lists()
        endpoint = member.metadata.user_endpoint
        if endpoint != before.metadata.user_endpoint or (tasks_changed and endpoint is not None):
            group.endpoint_epoch += 1
        response.endpoint_information_epoch = group.endpoint_epoch
        if request.endpoint_information_epoch != group.endpoint_epoch:
            response.partitions_by_user_endpoint = endpoint_table(group, member.member_id, self._context.image)
        return response

    # Deadlines and leaving.

    def loaded(self, result: CoordinatorResult, group: StreamsGroup) -> None:
        super().loaded(result, group)
        # Members still have epochs of the last coordinator's endpoint table, which this table must not repeat.
        group.endpoint_epoch = result.wall_ms % _LOADED_ENDPOINT_EPOCHS
        group.out_of_step.update(group.members)
        for member in group.members.values():
            self._time_revocation(result, group, member)

    def unload(self, group: StreamsGroup) -> None:
        super().unload(group)
        if group.initial_delay is not None:
            self._context.timers.stop(group.initial_delay)

    def _time_revocation(self, result: CoordinatorResult, group: StreamsGroup, member: StreamsGroupMember) -> None:
        running = group.revocations.pop(member.member_id, None)
        if running is not None:
            self._context.timers.stop(running)
        if member.state == UNREVOKED and member.epoch != STATIC_LEAVING_EPOCH:
            timer = group.revocations[member.member_id] = Timer(self._session_over, group, member.member_id)
            self._context.timers.start(timer, result.now_ms, max(member.metadata.rebalance_timeout_ms, 0))

    def _leave(
        self, result: CoordinatorResult, group: StreamsGroup, request: StreamsGroupHeartbeatRequest
    ) -> StreamsGroupHeartbeatResponse:
        """With epoch -2, a static member keeps its tasks until its session ends."""
        member = _sender(group, request)
        if request.shutdown_application and group.shutdown_requester is None:
            group.shutdown_requester = member.member_id
        if request.member_epoch == STATIC_LEAVING_EPOCH:
            task_epochs = dict.fromkeys(member.assigned.active, 0)
            member = replace(member, epoch=STATIC_LEAVING_EPOCH, revoking=NO_TASKS, task_epochs=task_epochs)
            group.write_whereabouts(result, member)
            self._time_revocation(result, group, member)
        else:
            self.fence(result, group, [member])
        return StreamsGroupHeartbeatResponse(member_id=member.member_id, member_epoch=request.member_epoch, status=[])

    def fence(self, result: CoordinatorResult, group: StreamsGroup, members: Iterable[StreamsGroupMember]) -> None:
        for member in members:
            self.stop_timers(group, member.member_id)
            group.erase_member(result, member.member_id)
            if member.metadata.user_endpoint is not None and not member.assigned.active:
                group.endpoint_epoch += 1  # else the member that takes over an active task raises the epoch
        group.raise_epoch(result, group.metadata_hash, group.validated_epoch, group.assignment_configs)
        if group.is_empty:
            group.write_target_epoch(result, group.epoch, 0)


def _sender(group: StreamsGroup, request: StreamsGroupHeartbeatRequest) -> StreamsGroupMember:
    """Return the member of a request that does not join. Raises WireError."""
    if request.instance_id is None:
        return group.member(request.member_id)
    member = group.static_member(request.instance_id)
    if member is None:
        raise WireError(errors.UNKNOWN_MEMBER_ID, f"Instance id {request.instance_id} is unknown.")
    if member.member_id != request.member_id:
        message = f"Group instance id {request.instance_id} is in use by a member other than {request.member_id}."
        raise WireError(errors.FENCED_INSTANCE_ID, message)
    return member


def _misses_assignment(group: StreamsGroup, member: StreamsGroupMember, owned: TasksByRole | None) -> bool:
    """Whether the response with the member's assignment seems lost; Apache Kafka would never repeat the assignment.

    A client reports its tasks after a failed request, and after it has applied an assignment. So a report that differs
    from the assignment may only be late, and counts if the next heartbeat does not correct it.
    """
    if owned == member.assigned:
        group.out_of_step.discard(member.member_id)
    elif member.member_id in group.out_of_step:
        return True
    elif owned is not None:
        group.out_of_step.add(member.member_id)
    return False


def _metadata_after(
    before: StreamsGroupMemberMetadataValue, caller: RequestContext, request: StreamsGroupHeartbeatRequest
) -> StreamsGroupMemberMetadataValue:
    """Return a member's metadata after a heartbeat, which leaves out the fields that have not changed."""
    tags, timeout_ms = before.client_tags, request.rebalance_timeout_ms
    if request.client_tags is not None:
        tags = [KeyValue(*tag) for tag in sorted({tag.key: tag.value for tag in request.client_tags}.items())]
    return StreamsGroupMemberMetadataValue(
        instance_id=request.instance_id or before.instance_id,
        rack_id=request.rack_id or before.rack_id,
        client_id=caller.client_id,
        client_host=caller.host,
        rebalance_timeout_ms=before.rebalance_timeout_ms if timeout_ms == -1 else timeout_ms,
        topology_epoch=request.topology.epoch if request.topology else before.topology_epoch,
        process_id=before.process_id if request.process_id is None else request.process_id,
        user_endpoint=request.user_endpoint or (before.user_endpoint if request.member_epoch else None),
        client_tags=tags,
    )


def _calls_for_assignment(
    before: StreamsGroupMemberMetadataValue,
    after: StreamsGroupMemberMetadataValue,
    request: StreamsGroupHeartbeatRequest,
) -> bool:
    """Whether a change of a member's metadata raises the group epoch. A static member may return from another host."""
    if request.instance_id is None:
        return before != after
    names = "topology_epoch", "rack_id", "client_tags", "process_id"
    return any(getattr(before, name) != getattr(after, name) for name in names)


def _topology_for(group: StreamsGroup, request: StreamsGroupHeartbeatRequest) -> GroupTopology:
    """Return the group's topology, or for a new group that of the request. Raises WireError."""
    sent = GroupTopology(request.topology.epoch, request.topology.subtopologies) if request.topology else None
    topology = group.topology or sent
    if topology is None:
        raise WireError(errors.FENCED_MEMBER_EPOCH, "The group has no topology. The member must join again.")
    if sent is not None and sent.epoch >= topology.epoch and sent != topology:
        message = (
            f"Topology updates are not supported yet. Group {group.group_id} has another topology: use a new "
            "application.id, or stop all instances and delete the group with its committed offsets."
        )
        raise WireError(errors.INVALID_REQUEST, message)
    return topology


def _statuses(group: StreamsGroup, reading: _Reading, version: int, delay: str | None) -> list[Status]:
    statuses = []
    own_epoch, epoch = reading.metadata.topology_epoch, reading.topology.epoch
    if own_epoch < epoch:
        detail = f"The member's topology epoch {own_epoch} is behind the group's topology epoch {epoch}."
        statuses.append(StreamsStatusCode.STALE_TOPOLOGY.saying(detail))
    if delay is not None:
        statuses.append(
            StreamsStatusCode.ASSIGNMENT_DELAYED.saying(f"Assignment delayed due to the configured {delay}.")
        )
    if reading.configured.obstacle is not None:
        statuses.append(StreamsStatusCode.saying(*reading.configured.obstacle))
    if group.shutdown_requester is not None:
        detail = (
            f"Streams group member {group.shutdown_requester} encountered a fatal error and requested a shutdown for "
            "the entire application."
        )
        statuses.append(StreamsStatusCode.SHUTDOWN_APPLICATION.saying(detail))
    if version >= 1 and _TAGS in group.assignment_configs:
        present = {tag.key for tag in reading.metadata.client_tags}
        missing = [key for key in group.assignment_configs[_TAGS].split(",") if key not in present]
        if missing:
            detail = (
                f"Missing required client tags for rack-aware standby assignment: [{', '.join(missing)}]. Configure "
                "them via 'client.tag.<tagKey>' in your Streams config."
            )
            statuses.append(StreamsStatusCode.MISSING_CLIENT_TAGS.saying(detail))
    return statuses
