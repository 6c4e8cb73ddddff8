"""Mirrors in the opposite direction: the start of the failback, and the topics that would form a loop."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, UsageError
from logctl.services.mirror.model.control import MirrorControl, read_control
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.names import control_topic, mirror_names
from logctl.services.mirror.model.positions import StoredPosition, read_stored
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause, UnmatchedRecords
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.topic_records import stored_topics


class OppositeMirror(NamedTuple):
    """A mirror from this mirror's target to its source. `copies` are its topics on this mirror's source."""

    definition: MirrorDefinition
    failed_over_ms: int | None
    copies: frozenset[str]
    control: MirrorControl


def opposite_mirrors(
    source: Cluster, source_topics: Iterable[str], target_cluster_id: str | None, deadline: Deadline
) -> tuple[list[OppositeMirror], list[str]]:
    """The mirrors, and a problem for each mirror on the source whose state may not be read."""
    found, problems = [], []
    for name in mirror_names(source_topics):
        try:
            control = read_control(source, name, deadline)
        except AccessDenied:
            problems.append(
                f"cannot check whether another mirror, {name}, copies in the opposite direction, which would be a "
                f"loop: grant Read on topic {control_topic(name)} to this mirror's user on the source cluster"
            )
            continue
        definition = control.definition
        if definition is not None and definition.source_cluster_id == target_cluster_id:
            topics = [name for name in stored_topics(control) if definition.has_prefix or is_selected(definition, name)]
            copies = frozenset(map(definition.target_topic, topics))
            found.append(OppositeMirror(definition, control.phase.failed_over_ms, copies, control))
    return found, problems


def find_reversed(
    source: Cluster, target: Cluster, deadline: Deadline, definition: MirrorDefinition | None = None
) -> str | None:
    """The name of the failed-over mirror whose topics a mirror from `source` to `target` copies back.

    With `definition`, only its topics count. Raises UsageError if these topics came from several mirrors."""
    if definition is not None and definition.has_prefix:
        return None
    topics = [topic.name for topic in source.refresh(deadline, None).topics]
    mirrors, _ = opposite_mirrors(source, topics, target.refresh(deadline).cluster_id, deadline)
    ended = [mirror for mirror in mirrors if mirror.failed_over_ms is not None and not mirror.definition.has_prefix]
    newest_by_topic = {
        topic: mirror.definition.name
        for mirror in sorted(ended, key=lambda mirror: mirror.failed_over_ms or 0)
        for topic in mirror.copies
        if definition is None or is_selected(definition, topic)
    }
    names = sorted(set(newest_by_topic.values()))
    if len(names) > 1:
        raise UsageError(
            "cannot choose the mirror to reverse: the topics to copy back were copied by several mirrors: "
            f"{', '.join(names)}",
            "run a separate new mirror for each listed mirror: give each its own --mirror NAME, and --topic patterns "
            "that select only the topics which that listed mirror copied",
        )
    return names[0] if names else None


def first_positions(
    source: Cluster, target: Cluster, definition: MirrorDefinition, deadline: Deadline
) -> dict[TopicPartition, CopyPosition]:
    """Where the failback starts: at the end of the mirror that it reverses. Empty for other mirrors.

    A topic that the target no longer has, or has created again, is left out, and so is copied from its start. The
    source may have records before a first position that the target lacks: see `records_left_out`."""
    if definition.reverses is None:
        return {}
    control = read_control(source, definition.reverses, deadline)
    failed_over_ms = control.phase.failed_over_ms
    if failed_over_ms is None:
        return {}
    stored = read_stored(source, definition.reverses, deadline, settled=True)
    ends = {partition: entry.position for partition, entry in stored.items()}
    topics = target.refresh(deadline, sorted({topic for topic, _ in ends})).topics
    topic_ids = {topic.name: topic.topic_id for topic in topics if topic.partitions}
    firsts = {
        (topic, number): CopyPosition(
            source_topic_id=end.target_topic_id,
            target_topic_id=end.source_topic_id,
            source_offset=end.target_offset,
            target_offset=end.source_offset,
            timestamp_ms=end.timestamp_ms,
            updated_ms=failed_over_ms,
            caught_up_ms=failed_over_ms,
            source_only=_not_copied(stored[topic, number]),
            target_only=end.source_only,
        )
        for (topic, number), end in ends.items()
        if topic_ids.get(topic) == end.source_topic_id
    }
    if wanted := by_topic(firsts):
        source.refresh(deadline, wanted)
        starts = edges(source, wanted, deadline).first
        for topic in wanted:
            for number, start in enumerate(starts.of(topic)):
                if (first := firsts.get((topic, number))) and start is not None:
                    firsts[topic, number] = _after_trim(first, start, stored[topic, number].checked_offset)
    return firsts


def _not_copied(end: StoredPosition) -> UnmatchedRecords:
    """Return the records before the end of the reversed mirror that other producers have written to its target."""
    records = end.position.target_only
    for first, behind in end.gaps:
        records = records.joined(first, behind, behind - first)
    return records


def _after_trim(first: CopyPosition, start: int, checked_offset: int) -> CopyPosition:
    """Adapt a first position to a source partition that begins at `start`. The offsets up to `checked_offset` had no
    records, so their deletion loses none."""
    if start >= first.source_only.end:
        first = first._replace(source_only=UnmatchedRecords())
    return first._replace(source_offset=start) if first.source_offset < start <= checked_offset else first


def records_left_out(partition: TopicPartition, first: CopyPosition) -> PartitionStop | None:
    """The stop for a first position that lies behind records which only the source has."""
    (topic, number), (start, end, records) = partition, first.source_only
    if not records:
        return None
    return PartitionStop(
        StopCause.RECORDS_LEFT_OUT,
        f"on the source cluster, partition {number} of {topic} has up to {records:,} record{'s' * (records > 1)} "
        f"within offsets {start} to {end - 1} that the target lacks (an earlier mirror continued despite this "
        "difference after `mirror resume`); this mirror would leave them out, "
        f"because it starts at source offset {first.source_offset}",
        f"for a complete copy, stop the mirror and delete topic {topic} on the target cluster, with any records that "
        f"only the target has, then start the mirror, and resume the topic if it stops as target_recreated; or run "
        f"`mirror resume {topic}` to continue without the missing records within source offsets "
        f"{start} to {end - 1}",
        first._replace(skipped=records),
    )


def is_reversal(later: MirrorControl, earlier: MirrorControl) -> bool:
    """Whether `later` started at the end of `earlier`, and not at that of a deleted mirror with the same name."""
    if later.definition is None or earlier.definition is None or later.definition.reverses != earlier.name:
        return False
    earlier_ms, later_ms = earlier.phase.failed_over_ms, later.phase.failed_over_ms
    return earlier_ms is not None and (later_ms is None or earlier_ms < later_ms)
