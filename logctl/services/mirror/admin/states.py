"""The observed states of mirrors, of their groups and of their stopped partitions, as plans compare them.

A failover stores its stage in the control topic, so that a repeated command does only what is left.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntEnum
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.operation import Plan, merge_plans
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State, topics_of
from logctl.admin.contexts.session import Session
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.services.mirror.model.account_records import left_items
from logctl.services.mirror.model.control import (
    COMPLETE_KEY,
    STOPPED_KEY,
    ControlWriter,
    MirrorControl,
    MirrorPhase,
    is_accepted,
    read_control,
)
from logctl.services.mirror.model.control_json import encode
from logctl.services.mirror.model.names import state_topics
from logctl.services.mirror.model.progress import PartitionStop


class MirrorArguments(TypedDict):
    mirror: str


class FailoverStage(IntEnum):
    ACTIVE = 0
    BEGUN = 1
    """The phase is stored, but an instance may still be copying."""
    STOPPED = 2
    """The instances are fenced, and the positions are final."""
    COMPLETE = 3


class PlannedMirrorChange(NamedTuple):
    """The operation of a plan that was made while its command was resolved."""

    planned: Plan

    def check(self) -> None:
        """The command has been checked."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest()

    def plan(self, snapshot: Snapshot) -> Plan:
        return self.planned


def irreversible_plan(title: str, plans: Sequence[Plan]) -> Plan:
    """No step can be undone: without its deferred settings and ACLs, a target whose mirror has ended is unusable."""
    plan = merge_plans(title, plans)
    return plan._replace(steps=tuple(step._replace(undo=None) for step in plan.steps))


def failover_stage(control: MirrorControl) -> FailoverStage:
    if not control.phase.is_failed_over:
        return FailoverStage.ACTIVE
    if COMPLETE_KEY in control.records:
        return FailoverStage.COMPLETE
    return FailoverStage.STOPPED if STOPPED_KEY in control.records else FailoverStage.BEGUN


def write_stage(cluster: Cluster, name: str, stage: FailoverStage, phase: MirrorPhase, deadline: Deadline) -> None:
    """STOPPED and COMPLETE have keys of their own, so a late write of another command cannot revert a failover."""
    key = COMPLETE_KEY if stage is FailoverStage.COMPLETE else STOPPED_KEY
    value = encode({"failed_over_ms": phase.failed_over_ms, "is_source_lost": phase.is_source_lost})
    ControlWriter(cluster, name).write([(key, value)], deadline)


def mirror_resource(name: str) -> Resource:
    return Resource("mirror", name)


def failover_resource(name: str) -> Resource:
    return Resource("mirror-failover", name)


def group_resource(name: str, group: str) -> Resource:
    return Resource("mirror-group", f"{name}/{group}")


def left_resource(name: str, label: str) -> Resource:
    return Resource("mirror-left", f"{name}/{label}")


def stop_resource(name: str, partition: TopicPartition) -> Resource:
    return Resource("mirror-stop", f"{name}/{partition[0]}:{partition[1]}")


def failover_state(stage: FailoverStage) -> dict[str, Any]:
    return {"stopped": stage >= FailoverStage.STOPPED, "complete": stage is FailoverStage.COMPLETE}


def stop_state(stop: PartitionStop) -> dict[str, Any]:
    resumed = stop.resumed
    return {"cause": stop.cause.value, "resumes_at": resumed and f"{resumed.source_offset}/{resumed.target_offset}"}


def observe_mirrors(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """A mirror exists while one of its state topics does."""
    wanted = [topic for name in names for topic in state_topics(name)]
    topics, failures = topics_of(session.cluster, session.cluster.refresh(session.deadline, wanted))
    for failure in failures.values():
        raise failure
    ids = {name: {one: topics[one].id_text for one in state_topics(name) if one in topics} for name in names}
    return ObservedStates({name: {"topics": ids[name]} for name in names if ids[name]}, {})


def observe_failovers(session: Session, names: tuple[str, ...]) -> ObservedStates:
    controls = [read_control(session.cluster, name, session.deadline) for name in names]
    return ObservedStates({one.name: failover_state(failover_stage(one)) for one in controls if one.definition}, {})


def observe_groups(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Names are MIRROR/GROUP. The state exists once the failover has recorded the group's offsets."""
    states: dict[str, State] = {}
    for control in _controls(session.cluster, names, session.deadline):
        for group, offsets in control.phase.groups.items():
            by_name = {f"{topic}-{number}": offset for (topic, number), offset in sorted(offsets.items())}
            states[group_resource(control.name, group).name] = {"offsets": by_name}
    return ObservedStates(states, {})


def observe_left(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Names are MIRROR/KIND:NAME. The state exists once the operator has left the item at the failover."""
    controls = _controls(session.cluster, names, session.deadline)
    left = [left_resource(control.name, f"{kind}:{name}") for control in controls for kind, name in left_items(control)]
    return ObservedStates({resource.name: {} for resource in left}, {})


def observe_stops(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Names are MIRROR/TOPIC:PARTITION. The state exists while the partition has a stop that is not accepted."""
    states: dict[str, State] = {
        stop_resource(control.name, partition).name: stop_state(status.stop)
        for control in _controls(session.cluster, names, session.deadline)
        for partition, status in control.partitions.items()
        if status.stop is not None and not is_accepted(control, partition, status.stop)
    }
    return ObservedStates(states, {})


def _controls(cluster: Cluster, names: tuple[str, ...], deadline: Deadline) -> list[MirrorControl]:
    return [read_control(cluster, mirror, deadline) for mirror in sorted({name.partition("/")[0] for name in names})]


MIRROR_GROUP_KIND: Final = ResourceKind(
    "mirror-group", observe=observe_groups, shown_by="mirror groups", previews_states=False, name_ends_at="/"
)
MIRROR_LEFT_KIND: Final = ResourceKind(
    "mirror-left", observe=observe_left, shown_by="mirror account", previews_states=False, name_ends_at="/"
)
MIRROR_STOP_KIND: Final = ResourceKind(
    "mirror-stop", observe=observe_stops, shown_by="mirror status", previews_states=False, name_ends_at="/"
)
