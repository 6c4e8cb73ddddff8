"""Checks the records behind the compared offsets: on the source those that are not copied, and on the target those
that the mirror did not write."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition
from logctl.client.routing import Cluster
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.admin.verify.logs import NO_MORE, ComparedLog
from logctl.services.mirror.model.control import read_control
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.failback import is_reversal, opposite_mirrors
from logctl.services.mirror.model.offset_map import OffsetTranslator
from logctl.services.mirror.model.positions import read_positions
from logctl.services.mirror.model.settlement import written_behind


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
    """Separates other producers' records from copies that the mirror has written since its positions were read."""

    def __init__(self, target: Cluster, definition: MirrorDefinition) -> None:
        self._target, self._definition = target, definition
        self._newest = OffsetTranslator(target, definition.name)

    def first_foreign(self, partition: TopicPartition, log: ComparedLog, span: Range, deadline: Deadline) -> int | None:
        """Return the offset of the first committed record in `span` that is no copy. An intent is committed before its
        records, so a position that is read after a record covers each copy. After a failover, no record is foreign."""
        if first_record(log, *span) is None:
            return None
        if self._position_offset(partition) < span.end:
            self._newest.refresh(deadline, settled=True)
        start, stored = max(span.first, self._position_offset(partition)), self._newest.stored(partition)
        found = written_behind(self._target, self._definition, {partition: stored} if stored else {}, deadline)
        for first, end in (*(found[partition].spans if found else ()), (span.end, span.end)):
            if (offset := first_record(log, start, min(first, span.end))) is not None:
                is_over = read_control(self._target, self._definition.name, deadline).phase.is_failed_over
                return None if is_over else offset
            start = end
        return None

    def _position_offset(self, partition: TopicPartition) -> int:
        position = self._newest.position(partition)
        return 0 if position is None else position.target_offset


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
