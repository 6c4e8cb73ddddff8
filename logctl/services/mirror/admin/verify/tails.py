"""Checks the records behind the compared offsets: on the source those that are not copied, and on the target those
that the mirror did not write."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.admin.verify.logs import NO_MORE, ComparedLog
from logctl.services.mirror.model.control import read_control
from logctl.services.mirror.model.failback import is_reversal, opposite_mirrors
from logctl.services.mirror.model.offset_map import OffsetTranslator
from logctl.services.mirror.model.positions import read_positions


class TailRecords(NamedTuple):
    """The committed records in a range of offsets. `first_offset` is that of the first record."""

    first_offset: int
    records: int


def tail_records(log: ComparedLog, start: int, end: int) -> TailRecords | None:
    """Count the committed records from `start` to before `end`; None if there is no record."""
    if start >= end:
        return None
    cursor = log.read(start, end)
    return None if cursor.offset == NO_MORE else TailRecords(cursor.offset, cursor.skip_to(end))


def first_record(log: ComparedLog, start: int, end: int) -> int | None:
    """Return the offset of the first committed record from `start` to before `end`."""
    offset = log.read(start, end).offset if start < end else NO_MORE
    return None if offset == NO_MORE else offset


class ForeignRecords:
    """Separates other producers' records from copies that the mirror has committed since its positions were read."""

    def __init__(self, target: Cluster, name: str) -> None:
        self._target, self._name = target, name
        self._newest = OffsetTranslator(target, name)

    def is_foreign(self, partition: TopicPartition, target_offset: int, deadline: Deadline) -> bool:
        """`target_offset`: of a committed record. A position is committed with its copies, so a position that is read
        after the record lies behind each copy. After a failover the applications write to the target."""
        if not self._has_passed(partition, target_offset):
            self._newest.refresh(deadline, settled=True)
        if self._has_passed(partition, target_offset):
            return False
        return not read_control(self._target, self._name, deadline).phase.is_failed_over

    def _has_passed(self, partition: TopicPartition, target_offset: int) -> bool:
        position = self._newest.position(partition)
        return position is not None and position.target_offset > target_offset


class CopiedBack(NamedTuple):
    """What later mirrors have copied from a failed-over mirror's target to its source. `own_ends`: by partition, the
    source offset behind the last record that the source had of its own. `finished`: the topics of failbacks that have
    failed over."""

    topics: frozenset[str]
    finished: frozenset[str]
    own_ends: Mapping[TopicPartition, int]

    def own_end(self, partition: TopicPartition, end: int) -> int:
        """Return the offset from which the source's records are copies, or were written after the failback."""
        return min(end, self.own_ends.get(partition, 0 if partition[0] in self.finished else end))


def read_copied_back(source: Cluster, target: Cluster, mirror: FoundMirror, deadline: Deadline) -> CopiedBack:
    topics, finished, own_ends = set[str](), set[str](), dict[TopicPartition, int]()
    if mirror.control.phase.is_failed_over:
        names = [topic.name for topic in source.refresh(deadline, None).topics]
        opposite, _ = opposite_mirrors(source, names, target.cluster_id, deadline)
        for failback in (other for other in opposite if is_reversal(other.control, mirror.control)):
            topics |= failback.copies
            finished |= failback.copies if failback.failed_over_ms is not None else set()
            positions = read_positions(source, failback.definition.name, deadline)
            own_ends |= {partition: position.target_only.end for partition, position in positions.items()}
    return CopiedBack(frozenset(topics), frozenset(finished), own_ends)
