"""Where the records that the source still has begin in the copies."""

from __future__ import annotations

from collections.abc import Mapping

from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.names import positions_topic
from logctl.services.mirror.model.offset_map import Accuracy, OffsetTranslator, Translation
from logctl.services.mirror.model.topic_records import StoredTopic


def is_trim_reported(topic: str) -> bool:
    """Return False for a repartition topic: Kafka Streams trims it continuously, and the mirror follows those trims."""
    return not topic.endswith("-repartition")


def last_seen_starts(
    target: Cluster, definition: MirrorDefinition, stored: Mapping[str, StoredTopic], deadline: Deadline
) -> dict[TopicPartition, int]:
    """Return what `SourceStarts.read` gave when the mirror last reached the source. Only the target is read."""
    translator, starts = OffsetTranslator(target, definition.name), {}
    translator.refresh(deadline)
    for name, topic in stored.items():
        for number, first in enumerate(topic.source_firsts):
            position = translator.position((name, number))
            if position is None or (position.source_topic_id, position.target_topic_id) != (
                topic.source_id,
                topic.target_id,
            ):
                continue
            start = translator.translate((name, number), first)
            if start is not None and start.accuracy is not Accuracy.BEFORE_MAP:
                starts[definition.target_topic(name), number] = start.offset
    return starts


class SourceStarts:
    """Belongs to the thread that uses the two clusters."""

    def __init__(self, source: Cluster, target: Cluster, definition: MirrorDefinition) -> None:
        self._source = source
        self._definition = definition
        self._map = OffsetTranslator(target, definition.name)
        self._reversed = None if definition.reverses is None else OffsetTranslator(source, definition.reverses)

    def read(self, copies: Mapping[str, bytes], deadline: Deadline) -> dict[TopicPartition, int]:
        """Return, by partition of the target, the offset before which the source has none of the records. `copies`: by
        source topic, the id of its copy. A partition for which that offset is unknown is left out."""
        earlier = [] if self._definition.reverses is None else [positions_topic(self._definition.reverses)]
        topics = {topic.name: topic for topic in self._source.refresh(deadline, [*copies, *earlier]).topics}
        numbers = {name: range(len(topics[name].partitions)) for name in copies if topics[name].partitions}
        firsts = edges(self._source, numbers, deadline).first
        self._map.refresh(deadline)
        if self._reversed is not None and topics[earlier[0]].partitions:
            self._reversed.refresh(deadline)
        else:
            self._reversed = None
        starts = {}
        for name in numbers:
            for number, first in enumerate(firsts.of(name)):
                start = self._translate((name, number), first, (topics[name].topic_id, copies[name])) if first else None
                if start is not None and start.accuracy is not Accuracy.BEFORE_MAP:
                    starts[self._definition.target_topic(name), number] = start.offset
        return starts

    def _translate(self, partition: TopicPartition, offset: int, ids: tuple[bytes, bytes]) -> Translation | None:
        """In a failback, an offset from before the failover translates through the reversed mirror's map."""
        position = self._map.position(partition)
        if position is not None and (position.source_topic_id, position.target_topic_id) != ids:
            return None
        translation = self._map.translate(partition, offset)
        if self._reversed is None or (translation is not None and translation.accuracy is not Accuracy.BEFORE_MAP):
            return translation
        end = self._reversed.position(partition)
        is_same = end is not None and (end.target_topic_id, end.source_topic_id) == ids
        return self._reversed.translate_back(partition, offset) if is_same else None
