"""Translates the offsets of groups, and checks that the offset map applies to the topics as they are now."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_records import GroupRecord
from logctl.services.mirror.model.group_rules import GroupTranslation, in_both_directions, original_topic
from logctl.services.mirror.model.offset_map import Accuracy, OffsetTranslator, Translation
from logctl.services.mirror.model.opposite_map import OppositeMap, find_opposite
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.mirror.model.source_history import SourceHistory
from logctl.wire.primitives import ZERO_UUID

_LookupKey = tuple[TopicPartition, int, int]
"""Partition, generation and source offset."""


class GroupTranslator:
    """With `history`, a restored source is noticed before an instance has reported it."""

    def __init__(self, target: Cluster, definition: MirrorDefinition, history: SourceHistory | None = None) -> None:
        self._target = target
        self._definition = definition
        self._map = OffsetTranslator(target, definition.name)
        self._opposite: OppositeMap | None = None
        self._source_ids: dict[str, bytes] | None = None
        """None while the source is not read."""
        self._target_ids: dict[str, bytes] = {}
        self._held: dict[TopicPartition, Range] = {}
        self._truncations: dict[TopicPartition, PartitionStop] = {}
        self._history = history
        self._replaced: set[TopicPartition] = set()
        self._mixed: set[TopicPartition] = set()
        """Stopped, because the target has records of another writer."""
        self._source_held: dict[TopicPartition, Range] = {}
        """Of the partitions of which no record is copied."""
        self._lookups: dict[_LookupKey, Translation] = {}
        self._earlier_lookups: dict[_LookupKey, Translation] = {}
        """Of the previous plan: a group that rests far behind costs no fetches."""

    def refresh(
        self,
        source: Cluster | None,
        found: Sequence[GroupTranslation],
        control: MirrorControl,
        settled: bool,
        deadline: Deadline,
    ) -> None:
        self._map.refresh(deadline, settled=settled)
        self._lookups, self._earlier_lookups = {}, self._lookups
        self._truncations = {
            partition: status.stop
            for partition, status in control.partitions.items()
            if status.stop is not None and status.stop.cause is StopCause.SOURCE_TRUNCATED
        }
        stops = {partition: status.stop for partition, status in control.partitions.items() if status.stop}
        self._mixed = {partition for partition, stop in stops.items() if stop.cause is StopCause.FOREIGN_RECORDS}
        wanted = by_topic({one.target_partition for one in found})
        self._target_ids = _topic_ids(self._target, wanted, deadline)
        self._held = _held(self._target, {topic: wanted[topic] for topic in self._target_ids}, deadline)
        topics = {one.partition[0] for one in found}
        self._source_ids = None if source is None else _topic_ids(source, topics, deadline)
        existing = {one.partition for one in found if one.partition[0] in (self._source_ids or ())}
        self._replaced = self._find_replaced(existing, deadline)
        uncopied = by_topic(filter(self._has_no_copies, existing))
        self._source_held = _held(source, uncopied, deadline) if source and uncopied else {}
        opposite, self._opposite = self._opposite, None
        if source and (self._definition.reverses or self._definition.has_prefix):
            if opposite is None or opposite.read_definition(deadline) is None:
                opposite = find_opposite(source, self._target, self._definition, deadline)
            if opposite is not None:
                opposite.refresh(deadline)
            self._opposite = opposite

    def _find_replaced(self, partitions: set[TopicPartition], deadline: Deadline) -> set[TopicPartition]:
        if self._history is None:
            return set()
        positions = {one: self._map.position(one) for one in partitions - self._truncations.keys()}
        return self._history.replaced({one: position for one, position in positions.items() if position}, deadline)

    def complete(self, found: GroupTranslation, stored: GroupRecord | None) -> GroupTranslation | None:
        """With its translation and the owner of the target's offset. None for an offset that is not this mirror's to
        move. Raises the errors of a lookup."""
        if original_topic(self._definition, found.partition[0]) is None:
            found = self._copied(found._replace(own_commit=self._own_commit(found, stored)), stored)
        elif self._source_ids is None:
            found = found._replace(translation=found.inverted)
        elif self._opposite is None:
            return None
        elif self._opposite.has_written(found.group, found.target_partition, found.source_offset):
            return None  # the offset came from the target
        else:
            inverted = self._inverted(found)
            found = found._replace(translation=inverted, inverted=inverted)
        found = found._replace(translation=self._within_log(found))
        opposite = self._opposite.records.get((found.group, found.target_partition)) if self._opposite else None
        if self._definition.has_prefix and opposite is not None:
            found = found._replace(is_mirrors=self._is_mirrors(found, None))
            return in_both_directions(found, stored or GroupRecord(None), opposite)
        return found._replace(is_mirrors=self._is_mirrors(found, stored))

    def _own_commit(self, found: GroupTranslation, stored: GroupRecord | None) -> int | None:
        """Return the `own_commit` of the group's record. The value is kept after the mirror has replaced the commit,
        and is dropped with the group's offset on the target."""
        if found.target is None or not self._definition.reverses:
            return None
        if stored is not None and stored.written:
            return stored.own_commit
        offset, held = found.target.offset, self._held.get(found.target_partition)
        if self._opposite is None or held is None or offset > held.end:
            return None
        is_behind_uncopied = self._opposite.is_behind_uncopied(found.target_partition, offset)
        return offset if is_behind_uncopied and self._is_mirrors(found, None) else None

    def _copied(self, found: GroupTranslation, stored: GroupRecord | None) -> GroupTranslation:
        position, generation = self._map.position(found.partition), self._map.generation(found.partition)
        if self._source_ids is not None:
            is_current = position is None or self._is_current(found, position)
            found = found._replace(generation=generation if is_current else -1)
        if found.generation != generation:
            return found._replace(position=position)
        if position and not _is_same(position.target_topic_id, self._target_ids.get(found.target_partition[0])):
            return found._replace(position=position)
        translation = self._lookup(found, position) if position else None
        held = self._held.get(found.target_partition)
        is_before = translation is None or translation.accuracy is Accuracy.BEFORE_MAP
        if not generation and (is_before or self._precedes_kept_records(found, position)):
            inverted = found.inverted if self._source_ids is None else self._failback_translation(found, position)
            if inverted is None and position and stored and stored.source_offset == found.source_offset:
                inverted = stored.inverted  # from a map that has been deleted since
            if (
                self._definition.reverses
                and is_before
                and translation
                and (held is None or translation.offset > held.first)
            ):
                translation = None  # the begin of this map may lie behind records that the group has not read
            found, translation = found._replace(inverted=inverted), inverted or translation
        if translation is None and held is not None and held.first == held.end:
            translation = Translation(held.end, Accuracy.AHEAD if found.source_offset else Accuracy.EXACT)
        if self._is_premature(found, translation, position):
            translation = None
        return found._replace(position=position, translation=translation)

    def _precedes_kept_records(self, found: GroupTranslation, position: CopyPosition | None) -> bool:
        """Return whether the offset is the first of a failback whose copies follow the target's own records."""
        if not (self._definition.reverses and position and position.target_only.records):
            return False
        return found.source_offset == self._map.map_begin(found.partition)[0]

    def _has_no_copies(self, partition: TopicPartition) -> bool:
        position = self._map.position(partition)
        return position is None or position.target_offset == self._map.first_target_offset(partition)

    def _is_premature(
        self, found: GroupTranslation, translation: Translation | None, position: CopyPosition | None
    ) -> bool:
        """Until the first record is copied, the target's partition may turn out to be another writer's. The offsets of
        an empty source partition are translated, because no record may ever come."""
        if translation is None or not self._has_no_copies(found.partition):
            return False
        if found.partition in self._mixed and found.inverted is None:
            return True
        held = self._source_held.get(found.partition)
        has_records = held is not None and held.end > max(held.first, position.source_offset if position else 0)
        return has_records and translation.accuracy is Accuracy.AHEAD

    def _is_current(self, found: GroupTranslation, position: CopyPosition) -> bool:
        """Whether the source's offset names a record of the log that was copied."""
        if found.partition in self._replaced:
            return False
        stop = self._truncations.get(found.partition)
        cut = None if stop is None else stop.resumed
        is_stopped = cut is not None and cut.target_offset == position.target_offset
        if cut and is_stopped and cut.source_offset < min(position.source_offset, found.source_offset):
            return False
        return _is_same(position.source_topic_id, (self._source_ids or {}).get(found.partition[0]))

    def _lookup(self, found: GroupTranslation, position: CopyPosition) -> Translation | None:
        key = found.partition, found.generation, found.source_offset
        translation = self._lookups.get(key) or self._earlier_lookups.get(key)
        translation = translation or self._map.translate(found.partition, found.source_offset)
        if translation and translation.accuracy is Accuracy.EXACT and translation.offset < position.target_offset:
            self._lookups[key] = translation
        return translation

    def _failback_translation(self, found: GroupTranslation, position: CopyPosition | None) -> Translation | None:
        """Translate an offset before the first record that was copied back. If that record exists, no copied record
        lies between it and the end of the opposite map. The group does not return before its own commit on the target,
        unless it was rewound on the source."""
        inverted = self._inverted(found) if self._definition.reverses else None
        if inverted is None or self._opposite is None:
            return None
        is_rewound = self._opposite.is_rewound(found.group, found.target_partition, inverted.offset)
        if found.own_commit is not None and not is_rewound:
            inverted = inverted._replace(offset=max(inverted.offset, found.own_commit))
        if inverted.accuracy is Accuracy.AHEAD and position is not None:
            return inverted._replace(accuracy=Accuracy.EXACT)
        return inverted

    def _inverted(self, found: GroupTranslation) -> Translation | None:
        position = self._opposite.translator.position(found.target_partition) if self._opposite else None
        if self._opposite is None or position is None:
            return None
        if not _is_same(position.source_topic_id, self._target_ids.get(found.target_partition[0])):
            return None
        if not _is_same(position.target_topic_id, (self._source_ids or {}).get(found.partition[0])):
            return None
        return self._opposite.translate(found.group, found.target_partition, found.source_offset)

    def _within_log(self, found: GroupTranslation) -> Translation | None:
        """An offset outside the log would make the consumer reset, possibly to the end."""
        translation, held = found.translation, self._held.get(found.target_partition)
        if translation is None or held is None:
            return translation if found.target_partition[0] in self._target_ids else None
        if translation.offset < held.first:
            return Translation(held.first, Accuracy.BEFORE_MAP)
        return translation if translation.offset <= held.end else None

    def _is_mirrors(self, found: GroupTranslation, stored: GroupRecord | None) -> bool:
        """Before its first commit, the mirror may also replace the offset that the group left behind on the target."""
        if found.target is None:
            return False
        if stored is not None and stored.written and not found.target_finished:
            return found.target.offset in stored.written
        if self._opposite is None:
            return False
        first = self._map.first_target_offset(found.partition)
        return self._opposite.has_read(found.group, found.target_partition, found.target.offset, first)


def _held(cluster: Cluster, wanted: Mapping[str, Sequence[int]], deadline: Deadline) -> dict[TopicPartition, Range]:
    offsets = edges(cluster, wanted, deadline)
    return {
        (topic, number): Range(first, end)
        for topic in wanted
        for number, (first, end) in enumerate(zip(offsets.first.of(topic), offsets.end.of(topic), strict=False))
        if first is not None and end is not None
    }


def _topic_ids(cluster: Cluster, topics: Iterable[str], deadline: Deadline) -> dict[str, bytes]:
    found = cluster.refresh(deadline, sorted(topics)).topics
    return {topic.name: topic.topic_id for topic in found if not topic.error_code}


def _is_same(stored: bytes, present: bytes | None) -> bool:
    """Old clusters have no topic ids."""
    return present is not None and (stored == present or ZERO_UUID in (stored, present))
