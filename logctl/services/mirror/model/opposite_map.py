"""The mirror in the opposite direction, whose state lies on this mirror's source.

Its map, inverted, translates two kinds of offsets: in a failback, those of records from before the failover; and with
prefixes, those on a copy (`a.orders` on b), which belong to the original topic (`orders` on a). If that mirror is
itself a failback, still older offsets translate through the mirror that it reversed, and so on.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied
from logctl.services.mirror.model.control import ControlReader, MirrorControl, read_control
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.failback import is_reversal
from logctl.services.mirror.model.group_records import GroupPartition, GroupRecord, group_records
from logctl.services.mirror.model.names import mirror_names
from logctl.services.mirror.model.offset_map import Accuracy, OffsetTranslator, Translation


class _ChainedMap(NamedTuple):
    """`is_opposite`: the mirror copied from this mirror's target to its source."""

    control: MirrorControl
    translator: OffsetTranslator
    is_opposite: bool

    def topic_ids(self, partition: TopicPartition) -> tuple[bytes, ...]:
        """Those on this mirror's source and target; none without a position."""
        position = self.translator.position(partition)
        ids = () if position is None else (position.source_topic_id, position.target_topic_id)
        return ids[::-1] if self.is_opposite else ids

    def translate(self, partition: TopicPartition, offset: int) -> Translation | None:
        return (self.translator.translate_back if self.is_opposite else self.translator.translate)(partition, offset)

    def continues_earlier_map(self, partition: TopicPartition) -> bool:
        if self.control.definition is None or self.control.definition.reverses is None:
            return False
        return not (self.translator.generation(partition) or self.translator.has_dropped_runs(partition))


class OppositeMap:
    """Partitions are named as on this mirror's target, which is the opposite mirror's source."""

    def __init__(self, source: Cluster, target: Cluster, name: str) -> None:
        self._source, self._target = source, target
        self.translator = OffsetTranslator(source, name)
        self.records: dict[GroupPartition, GroupRecord] = {}
        self.is_source_lost = False
        self._reader = ControlReader(source, name)
        self._earlier: list[_ChainedMap] | None = None
        self._deadline = Deadline(0)

    def read_definition(self, deadline: Deadline) -> MirrorDefinition | None:
        return self._reader.read(deadline).definition

    def refresh(self, deadline: Deadline) -> None:
        """Call it after `read_definition`."""
        self.records = group_records(self._reader.control)
        self.is_source_lost = self._reader.control.phase.is_source_lost
        self.translator.refresh(deadline)
        self._earlier, self._deadline = None, deadline

    def has_written(self, group: str, partition: TopicPartition, offset: int) -> bool:
        record = self.records.get((group, partition))
        return record is not None and offset in record.written

    def translate(self, group: str, partition: TopicPartition, offset: int) -> Translation | None:
        """A group that has not moved since the failover keeps its old offset, also where the map has expired.
        None if the offset needs the map of a mirror that was deleted."""
        found = self.translator.translate_back(partition, offset)
        record = self.records.get((group, partition))
        is_before = found is not None and found.accuracy is Accuracy.BEFORE_MAP
        if is_before and record and record.source_offset is not None and record.written[-1:] == (offset,):
            return Translation(record.source_offset, Accuracy.EXACT)
        return self._by_earlier_maps(partition, offset, found) if is_before else found

    def _by_earlier_maps(self, partition: TopicPartition, offset: int, found: Translation | None) -> Translation | None:
        """No copied record lies between the end of one map and the begin of the next."""
        later = _ChainedMap(self._reader.control, self.translator, is_opposite=True)
        if not later.continues_earlier_map(partition):
            return found
        if self._earlier is None:
            self._earlier = list(self._read_earlier(later))
        for earlier in self._earlier:
            if earlier.topic_ids(partition) != later.topic_ids(partition):
                return found
            found, later = earlier.translate(partition, offset), earlier
            if found is not None and found.accuracy is not Accuracy.BEFORE_MAP:
                return found._replace(accuracy=Accuracy.EXACT)
            if not later.continues_earlier_map(partition):
                return found
        return None

    def _read_earlier(self, later: _ChainedMap) -> Iterator[_ChainedMap]:
        """Newest first, as far as the mirrors exist and may be read."""
        while (definition := later.control.definition) and definition.reverses and later.control.phase.is_failed_over:
            cluster = self._target if later.is_opposite else self._source
            translator = OffsetTranslator(cluster, definition.reverses)
            try:
                control = read_control(cluster, definition.reverses, self._deadline)
                if not is_reversal(later.control, control):
                    return
                translator.refresh(self._deadline)
            except AccessDenied:
                return
            later = _ChainedMap(control, translator, not later.is_opposite)
            yield later

    def has_read(self, group: str, partition: TopicPartition, offset: int, first_copied_back: int | None) -> bool:
        """Whether the group left this offset behind when it moved to the other cluster. A lost cluster may have later
        commits than the mirror has seen, but only of records from before the failback."""
        record = self.records.get((group, partition))
        if record is None or record.source_offset is None:
            return False
        if record.share is not None and offset == record.share.start:
            return True
        is_old = first_copied_back is None or offset <= first_copied_back
        return offset == record.source_offset or (self.is_source_lost and record.source_offset < offset and is_old)

    def is_behind_uncopied(self, partition: TopicPartition, offset: int) -> bool:
        """Return whether this offset of the target lies behind records that the opposite mirror has not copied."""
        position = self.translator.position(partition)
        return position is not None and offset > position.source_offset

    def is_rewound(self, group: str, partition: TopicPartition, offset: int) -> bool:
        """Return whether this offset of the target lies before the place where the group continued at the failover."""
        record, position = self.records.get((group, partition)), self.translator.position(partition)
        if record is None or record.source_offset is None or position is None:
            return False
        return offset < min(record.source_offset, position.source_offset)


def find_opposite(
    source: Cluster, target: Cluster, definition: MirrorDefinition, deadline: Deadline
) -> OppositeMap | None:
    names = [definition.reverses] if definition.reverses else []
    for name in names or mirror_names(topic.name for topic in source.refresh(deadline, None).topics):
        opposite = OppositeMap(source, target, name)
        found = opposite.read_definition(deadline)
        if found is None or (found.source_cluster_id, found.has_prefix) != (target.cluster_id, definition.has_prefix):
            continue
        if not found.has_prefix or found.source_alias == definition.target_alias:
            return opposite
    return None
