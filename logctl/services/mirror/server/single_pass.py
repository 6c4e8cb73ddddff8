"""`mirror run --once`: the ends that the source had at the start, and how far the copies are from them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, list_offsets, ranges
from logctl.client.routing import Cluster
from logctl.services.mirror.model.account import SourceAccount
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.group_rules import GroupVerdict
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.services.mirror.model.positions import read_positions
from logctl.services.mirror.model.progress import PartitionStop
from logctl.services.mirror.server.copier_types import CopiedProgress, CopierProgress
from logctl.services.mirror.server.membership import SlotAssignment
from logctl.services.mirror.server.shared_control import SharedControl
from logctl.wire.special_timestamps import LATEST

_POSITIONS_INTERVAL_S: Final = 0.5


class PassResult(NamedTuple):
    """`records` and `size_bytes` were copied by this instance. `groups`: the verdicts on each group's partitions."""

    topics: int
    partitions: int
    records: int
    size_bytes: int
    groups: Mapping[str, set[GroupVerdict]]
    stops: Mapping[TopicPartition, PartitionStop]
    problems: list[MirrorProblem]
    held: Mapping[TopicPartition, Range]
    """As in PassProgress."""
    account: SourceAccount | None
    """None if the account could not be read."""


class PassProgress(NamedTuple):
    """`offsets_left` includes transaction markers and the gaps of compaction. `held`: the offsets that the source had
    at the start, and that an open transaction has kept from being copied."""

    partitions_left: int
    offsets_left: int
    stops: dict[TopicPartition, PartitionStop]
    held: dict[TopicPartition, Range]


class SinglePass:
    def __init__(self, source: Cluster, target: Cluster, shared: SharedControl, deadline: Deadline) -> None:
        """Reads the source's ends. Raises the source's errors."""
        self._target = target
        self._shared = shared
        partitions = shared.published.copied()
        source.refresh(deadline, {topic for topic, _ in partitions})
        self._watermarks = list_offsets(source, dict.fromkeys(partitions, LATEST), False, deadline)
        self._ends = ranges(source, partitions, True, deadline)
        self._others: dict[TopicPartition, CopiedProgress] = {}
        self._others_age = Deadline(0)

    def progress(self, assignment: SlotAssignment, own: CopierProgress, deadline: Deadline) -> PassProgress:
        """Partitions of other instances are judged by their stored positions and statuses."""
        if len(assignment.members) > 1 and self._others_age.expired:
            self._others, self._others_age = self._read_others(assignment, deadline), Deadline(_POSITIONS_INTERVAL_S)
        published, acceptances = self._shared.published, self._shared.control.acceptances
        copied, stops, left = published.copied(), published.stopped(), []
        held = {}
        for partition in self._ends.keys() & copied.keys():
            seen = (own.partitions if assignment.owns(partition) else self._others).get(partition, CopiedProgress())
            if seen.stop is None:
                if (offsets := _offsets_left(copied[partition], self._ends[partition], seen)) is not None:
                    left.append(offsets)
                reached = max(self._ends[partition].end, seen.position.source_offset if seen.position else 0)
                if reached < self._watermarks[partition]:
                    held[partition] = Range(reached, self._watermarks[partition])
            elif seen.stop.resumed and seen.stop.is_covered_by(acceptances.get(partition)):
                left.append(0)
            else:
                stops[partition] = seen.stop
        return PassProgress(len(left), sum(left), stops, held)

    def _read_others(self, assignment: SlotAssignment, deadline: Deadline) -> dict[TopicPartition, CopiedProgress]:
        control = self._shared.control
        positions = read_positions(self._target, control.name, deadline)
        members = [status for status in control.instances.values() if status.instance in assignment.members]
        return {
            partition: CopiedProgress(positions.get(partition), -1 if end is None else end, stop=stop)
            for status in sorted(members, key=lambda status: status.updated_ms)
            for partition, (end, _, _, stop) in status.partitions.items()
        }


def _offsets_left(topic: MirroredTopic, held: Range, seen: CopiedProgress) -> int | None:
    """None if the partition is done. A position counts only once the source has confirmed it."""
    position = seen.position
    if position is None:
        return None if held.first >= held.end and seen.source_end >= 0 else max(0, held.end - held.first)
    is_same_topic = (position.source_topic_id, position.target_topic_id) == (topic.source_id, topic.target_id)
    if is_same_topic and held.end <= position.source_offset <= seen.source_end:
        return None
    return max(0, held.end - position.source_offset)
