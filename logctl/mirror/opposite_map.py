"""The mirror in the opposite direction, whose state lies on this mirror's source.

Its map, inverted, translates two kinds of offsets: on the way back, those of records from before the failover; and with
prefixes, those on a copy (`a.orders` on b), which belong to the original topic (`orders` on a).
"""

from __future__ import annotations

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.mirror.control import ControlReader
from logctl.mirror.definition import MirrorDefinition
from logctl.mirror.group_records import GroupPartition, GroupRecord, group_records
from logctl.mirror.names import mirror_names
from logctl.mirror.offset_map import Accuracy, OffsetTranslator, Translation


class OppositeMap:
    """Partitions are named as on this mirror's target, which is the opposite mirror's source."""

    def __init__(self, source: Cluster, name: str) -> None:
        self.translator = OffsetTranslator(source, name)
        self.records: dict[GroupPartition, GroupRecord] = {}
        self.is_source_lost = False
        self._reader = ControlReader(source, name)

    def read_definition(self, deadline: Deadline) -> MirrorDefinition | None:
        return self._reader.read(deadline).definition

    def refresh(self, deadline: Deadline) -> None:
        """Call it after `read_definition`."""
        self.records = group_records(self._reader.control)
        self.is_source_lost = self._reader.control.phase.is_source_lost
        self.translator.refresh(deadline)

    def has_written(self, group: str, partition: TopicPartition, offset: int) -> bool:
        record = self.records.get((group, partition))
        return record is not None and offset in record.written

    def translate(self, group: str, partition: TopicPartition, offset: int) -> Translation | None:
        """A group that has not moved since the failover keeps its old offset, also where the map has expired."""
        found = self.translator.translate_back(partition, offset)
        record = self.records.get((group, partition))
        is_before = found is not None and found.accuracy is Accuracy.BEFORE_MAP
        if is_before and record and record.source_offset is not None and record.written[-1:] == (offset,):
            return Translation(record.source_offset, Accuracy.EXACT)
        return found

    def has_read(self, group: str, partition: TopicPartition, offset: int, first_copied_back: int | None) -> bool:
        """Whether the group left this offset behind when it moved to the other cluster. A lost cluster may have later
        commits than the mirror has seen, but only of records from before the way back."""
        record = self.records.get((group, partition))
        if record is None or record.source_offset is None:
            return False
        is_old = first_copied_back is None or offset <= first_copied_back
        return offset == record.source_offset or (self.is_source_lost and record.source_offset < offset and is_old)


def find_opposite(
    source: Cluster, target_id: str | None, definition: MirrorDefinition, deadline: Deadline
) -> OppositeMap | None:
    names = [definition.reverses] if definition.reverses else []
    for name in names or mirror_names(topic.name for topic in source.refresh(deadline, None).topics):
        opposite = OppositeMap(source, name)
        found = opposite.read_definition(deadline)
        if found is None or found.source_cluster_id != target_id or found.has_prefix != definition.has_prefix:
            continue
        if not found.has_prefix or found.source_alias == definition.target_alias:
            return opposite
    return None
