"""Compares a mirror's positions with the offsets of its source, partition by partition."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import topics_of
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.partition_offsets import edges
from logctl.client.admin.repartitions import purged_partitions
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed
from logctl.local.services import all_services, service_folder
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.model.control import ACCEPTED_ADVICE, MirrorControl, is_accepted, read_control
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.failback import first_positions, is_reversal, opposite_mirrors
from logctl.services.mirror.model.instance_status import InstanceStatus
from logctl.services.mirror.model.names import INSTANCE_FILE
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.service_selection import stored_names, withheld_topics
from logctl.services.mirror.model.topic_records import stored_topics

_START_ADVICE: Final = "first start the mirror with `logctl mirror run`"
_FOUND_BY_OFFSETS: Final = (
    StopCause.RECORDS_EXPIRED,
    StopCause.SOURCE_TRUNCATED,
    StopCause.TARGET_RECREATED,
    StopCause.TARGET_TRUNCATED,
)
"""These stops are also found while no instance runs. They can be accepted once an instance has reported them."""

Positions = Mapping[TopicPartition, CopyPosition]


class LogBounds(NamedTuple):
    """A partition's first offset, last stable offset and high watermark. `is_purged`: see `with_purges`."""

    topic_id: bytes
    first: int
    stable: int
    end: int
    is_purged: bool = False

    def deleted_uncopied(self, position: CopyPosition | None) -> int:
        """The number of offsets that this log has deleted before they were copied."""
        if position is None or position.source_topic_id != self.topic_id:
            return 0
        return max(0, self.first - position.source_offset)

    def copy_start(self, position: CopyPosition | None) -> int:
        """The first offset of this log that is not copied."""
        if position is None or position.source_topic_id != self.topic_id:
            return self.first
        return min(max(position.source_offset, self.first), self.end)


class SourceLogs(NamedTuple):
    """`failures`: by topic, why some of its bounds are unknown. `deleted`: topics of the mirror that the source no
    longer has. `first_positions`: where the failback starts. `is_reversed`: a mirror copies the topics back."""

    bounds: dict[TopicPartition, LogBounds]
    failures: dict[str, LogctlError]
    deleted: frozenset[str]
    first_positions: Positions
    is_reversed: bool


def running_statuses(control: MirrorControl) -> list[InstanceStatus]:
    """Return the recent statuses, without those of instances that have died on this machine."""
    recent = [status for status in control.instances.values() if status.is_running(now_ms())]
    dead = _dead_instances() if recent else set()
    return [status for status in recent if status.instance not in dead]


def _dead_instances() -> set[str]:
    dead = set()
    for service in all_services():
        if service.kind == "mirror" and service.state == "died":
            with suppress(OSError, ValueError):
                dead.add((service_folder(service.name) / INSTANCE_FILE).read_text(encoding="utf-8"))
    return dead


def known_partitions(mirror: FoundMirror, positions: Positions) -> set[TopicPartition]:
    """The partitions that have a position or a status, without those that the definition no longer selects. The
    positions of a topic that was deleted on both sides remain, but the instances remove its record and its status."""
    control, stored = mirror.control, stored_topics(mirror.control)
    partitions = {*control.partitions, *(one for one in positions if one[0] in stored or not control.instances)}
    selected = {topic for topic in {topic for topic, _ in partitions} if is_selected(mirror.definition, topic)}
    return {partition for partition in partitions if partition[0] in selected}


def read_bounds(
    cluster: Cluster, topics: Iterable[str], deadline: Deadline
) -> tuple[dict[TopicPartition, LogBounds], dict[str, LogctlError]]:
    """The bounds of all partitions, and failures by topic. A topic that does not exist is in neither."""
    found, failures = topics_of(cluster, cluster.refresh(deadline, sorted(topics)))
    offsets = edges(cluster, {name: range(len(topic.partitions)) for name, topic in found.items()}, deadline)
    bounds = {}
    for name, topic in found.items():
        columns = zip(offsets.first.of(name), offsets.stable.of(name), offsets.end.of(name), strict=False)
        for number, (first, stable, end) in enumerate(columns):
            if first is not None and stable is not None and end is not None:
                bounds[name, number] = LogBounds(topic.topic_id, first, stable, end)
        for partition in topic.partitions:
            if (name, partition.number) not in bounds:
                label = place_text((name, partition.number))
                error = offsets.failures.get(label) or offsets.failures.get(f"broker {partition.leader}")
                failures.setdefault(name, error or OperationFailed(f"cannot read the offsets of partition {label}"))
    return bounds, failures


def read_source_logs(
    source: Cluster, target: Cluster, definition: MirrorDefinition, known: Iterable[TopicPartition], deadline: Deadline
) -> SourceLogs:
    """The `known` partitions, and the selected topics and partitions that the mirror has not found yet."""
    names = [topic.name for topic in source.refresh(deadline, None).topics]
    opposite, _ = opposite_mirrors(source, names, target.cluster_id, deadline)
    copies = {
        topic
        for other in opposite
        if other.definition.has_prefix or (definition.has_prefix and other.failed_over_ms is None)
        for topic in other.copies
    }
    topics = {topic for topic, _ in known}
    new = {name for name in names if name not in topics and name not in copies and is_selected(definition, name)}
    if new:
        stored = stored_names(read_control(target, definition.name, deadline))
        topics |= new.difference(withheld_topics(source, definition, new, stored, deadline))
    firsts = first_positions(source, target, definition, deadline)
    bounds, failures = read_bounds(source, topics, deadline)
    deleted = frozenset(topics - {topic for topic, _ in bounds} - failures.keys())
    later = [other.control for other in opposite if other.definition.reverses == definition.name]
    is_reversed = any(is_reversal(other, read_control(target, definition.name, deadline)) for other in later)
    return SourceLogs(bounds, failures, deleted, firsts, is_reversed)


def with_purges(source: Cluster, logs: SourceLogs, positions: Positions, deadline: Deadline) -> SourceLogs:
    """Mark the partitions of repartition topics whose deleted records were not copied, and are not needed."""
    overtaken = {
        partition: bounds.first
        for partition, bounds in logs.bounds.items()
        if bounds.deleted_uncopied(positions.get(partition))
    }
    purged = purged_partitions(source, overtaken, deadline)
    return logs._replace(bounds=logs.bounds | {place: logs.bounds[place]._replace(is_purged=True) for place in purged})


def read_lost_copies(
    target: Cluster, mirror: FoundMirror, positions: Positions, deadline: Deadline
) -> dict[TopicPartition, PartitionStop]:
    """The partitions whose copied records the target no longer has, also while no instance runs."""
    target_topic = mirror.definition.target_topic
    known = known_partitions(mirror, positions)
    copied = {one: position for one, position in positions.items() if position.target_offset and one in known}
    copies, failures = read_bounds(target, {target_topic(topic) for topic, _ in copied}, deadline)
    stops = {}
    for (topic, number), position in copied.items():
        name, cause = target_topic(topic), StopCause.TARGET_RECREATED
        if name in failures:
            continue
        if (copy := copies.get((name, number))) is None:
            problem = f"topic {name} was deleted on the target cluster after the mirror had copied records to it"
        elif copy.topic_id != position.target_topic_id:
            problem = f"topic {name} was deleted and created again on the target cluster after records were copied"
        elif copy.end < position.target_offset:
            cause = StopCause.TARGET_TRUNCATED
            problem = f"the target cluster has lost records that were copied to {place_text((name, number))}"
        else:
            continue
        stops[topic, number] = PartitionStop(cause, problem, _START_ADVICE)
    return stops


def stop_advice(control: MirrorControl, partition: TopicPartition, stop: PartitionStop) -> str:
    """Return the advice that the mirror has stored with a stop, and the whole command if the stop can be accepted."""
    if is_accepted(control, partition, stop):
        return ACCEPTED_ADVICE
    if stop.awaits_resume or stop.cause in _FOUND_BY_OFFSETS:
        return f"{stop.advice}; to resume, run {Command(t'mirror resume {partition[0]} --mirror {control.name}')}"
    return stop.advice


def source_fault(partition: TopicPartition, position: CopyPosition | None, bounds: LogBounds) -> PartitionStop | None:
    """A stop that the offsets alone show, also while no instance runs."""
    if position is None:
        return None
    label, offset = place_text(partition), position.source_offset
    if position.source_topic_id != bounds.topic_id:
        cause = StopCause.SOURCE_RECREATED
        problem = f"topic {partition[0]} was deleted and created again on the source cluster"
    elif offset > bounds.end:
        cause = StopCause.SOURCE_TRUNCATED
        problem = (
            f"partition {label} ends at offset {bounds.end} on the source cluster, but was copied up to offset {offset}"
        )
    elif offset < bounds.first and not bounds.is_purged:
        cause = StopCause.RECORDS_EXPIRED
        problem = (
            f"the source cluster deleted offsets {offset} to {bounds.first - 1} of partition {label} before they "
            "were copied"
        )
    else:
        return None
    return PartitionStop(cause, problem, _START_ADVICE)
