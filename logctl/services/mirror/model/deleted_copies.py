"""Finds the copied records that were deleted on the target, by a trim or by retention, while the source has them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from typing import NamedTuple

from logctl.client.admin.configs import TopicSettings, topic_settings
from logctl.client.admin.log_dirs import describe_log_dirs
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, by_topic, list_offsets
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied
from logctl.services.mirror.model.copy_settings import effective_values
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.names import positions_topic
from logctl.services.mirror.model.offset_map import OffsetTranslator, Translation
from logctl.services.mirror.model.topic_records import StoredTopic
from logctl.services.mirror.model.topic_settings import RETENTION_BYTES, RETENTION_MS, expires_by_time


class DeletedSpan(NamedTuple):
    """The source's offsets from `first` to `end`, of which up to `records` are records. `is_by_retention`: the copy's
    retention settings explain the deletion."""

    first: int
    end: int
    records: int
    is_by_retention: bool = False

    def unread(self, offset: int) -> int:
        """Return how many of the records a group at this source offset has yet to read, at most."""
        return 0 if offset < 0 else max(0, min(self.records, self.end - offset))


class _LogStart(NamedTuple):
    topic_id: bytes
    offset: int


def deleted_copies(
    source: Cluster,
    target: Cluster,
    definition: MirrorDefinition,
    stored: Mapping[str, StoredTopic],
    deadline: Deadline,
) -> dict[TopicPartition, DeletedSpan]:
    """Return the spans by source partition. The target is read first, so a deletion that follows the source's is never
    taken for a loss. Raises the errors of both clusters and of the offset maps."""
    originals = {definition.target_topic(topic): topic for topic in stored}
    cuts = {
        (originals[name], number): start
        for (name, number), start in _log_starts(target, originals, deadline).items()
        if start.offset
    }
    if not cuts:
        return {}
    starts = _log_starts(source, by_topic(cuts), deadline)
    spans: dict[TopicPartition, DeletedSpan] = {}
    for translator, is_reversed in _maps(source, target, definition, deadline):
        for partition in cuts.keys() & starts.keys():
            if span := _span(translator, is_reversed, partition, starts[partition], cuts[partition]):
                earlier = spans.get(partition)
                spans[partition] = (
                    DeletedSpan(earlier.first, span.end, earlier.records + span.records) if earlier else span
                )
    with suppress(AccessDenied):  # a retention that the user may not read explains nothing
        for partition in _past_retention(source, target, definition, stored, spans, deadline) if spans else ():
            spans[partition] = spans[partition]._replace(is_by_retention=True)
    return spans


def _log_starts(cluster: Cluster, names: Collection[str], deadline: Deadline) -> dict[TopicPartition, _LogStart]:
    topics = [topic for topic in cluster.refresh(deadline, sorted(names)).topics if topic.partitions] if names else []
    numbers = {topic.name: range(len(topic.partitions)) for topic in topics}
    firsts = edges(cluster, numbers, deadline.at_most(deadline.left_s / 4)).first
    return {
        (topic.name, number): _LogStart(topic.topic_id, first)
        for topic in topics
        for number, first in enumerate(firsts.of(topic.name))
        if first is not None
    }


def _maps(
    source: Cluster, target: Cluster, definition: MirrorDefinition, deadline: Deadline
) -> Iterator[tuple[OffsetTranslator, bool]]:
    """Yield the offset maps, the older first, and whether each is the map of the mirror that a failback reverses."""
    if definition.reverses and source.refresh(deadline, [positions_topic(definition.reverses)]).topics[0].partitions:
        earlier = OffsetTranslator(source, definition.reverses)
        earlier.refresh(deadline)
        yield earlier, True
    own = OffsetTranslator(target, definition.name)
    own.refresh(deadline)
    yield own, False


def _span(
    translator: OffsetTranslator, is_reversed: bool, partition: TopicPartition, start: _LogStart, cut: _LogStart
) -> DeletedSpan | None:
    """`start` is the source's, and `cut` the target's. Records that are older than the map are not counted."""
    position, step = translator.position(partition), -1 if is_reversed else 1
    if position is None or (position.source_topic_id, position.target_topic_id)[::step] != (
        start.topic_id,
        cut.topic_id,
    ):
        return None
    to_target, to_source = (translator.translate, translator.translate_back)[::step]
    begin = translator.map_begin(partition)[::step][0]
    first = _offset(to_target(partition, max(start.offset, begin)))
    end = min(cut.offset, (position.source_offset, position.target_offset)[::step][1])
    if first >= end:
        return None
    source_first, source_end = _offset(to_source(partition, first)), _offset(to_source(partition, end))
    records = min(end - first, source_end - source_first)
    return DeletedSpan(source_first, source_end, records) if records > 0 else None


def _offset(translation: Translation | None) -> int:
    assert translation is not None, "the partition has a position"
    return translation.offset


def _past_retention(
    source: Cluster,
    target: Cluster,
    definition: MirrorDefinition,
    stored: Mapping[str, StoredTopic],
    spans: Mapping[TopicPartition, DeletedSpan],
    deadline: Deadline,
) -> Iterator[TopicPartition]:
    """Yield the partitions whose deleted records are all older than the copy's retention.ms, or whose copy has reached
    its retention.bytes. Before a failback, the target's brokers have applied the retention that is now held back."""
    copies = {(topic, number): (definition.target_topic(topic), number) for topic, number in spans}
    settings = topic_settings(target, {name for name, _ in copies.values()}, deadline)
    cutoffs_ms, limits_bytes = {}, {}
    for partition, (name, _) in copies.items():
        if isinstance(present := settings.get(name), TopicSettings):
            values = effective_values(present.values, stored[partition[0]].held_back if definition.reverses else {})
            if expires_by_time(values):
                cutoffs_ms[partition] = max(0, now_ms() - int(values[RETENTION_MS]))
            if (limit_bytes := int(values.get(RETENTION_BYTES, "-1"))) >= 0:
                limits_bytes[partition] = 0 if values.get("remote.storage.enable") == "true" else limit_bytes
    for partition, kept in list_offsets(source, cutoffs_ms, False, deadline).items() if cutoffs_ms else ():
        if kept < 0 or kept >= spans[partition].end:
            yield partition
    sizes = _sizes_bytes(target, [copies[partition] for partition in limits_bytes], deadline) if limits_bytes else {}
    yield from (partition for partition, limit in limits_bytes.items() if sizes.get(copies[partition], limit) >= limit)


def _sizes_bytes(target: Cluster, copies: Collection[TopicPartition], deadline: Deadline) -> dict[TopicPartition, int]:
    """Return the size of each partition's largest replica; nothing if the user may not read the sizes."""
    sizes: dict[TopicPartition, int] = {}
    with suppress(AccessDenied):
        for _, replica in describe_log_dirs(target, deadline, topics=by_topic(copies)).replicas():
            partition = replica.topic, replica.partition
            sizes[partition] = max(sizes.get(partition, 0), replica.size_bytes)
    return sizes
