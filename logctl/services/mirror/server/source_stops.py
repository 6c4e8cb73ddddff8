"""The reasons for which a source partition cannot be read on, each with its advice and the position behind the loss.

A stop has the same text for as long as its loss is the same: an operator's acceptance applies to an equal stop only.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from logctl.client.admin.group_states import named_groups
from logctl.client.positions import TopicPartition
from logctl.client.producing.batches_rewriter import DamagedRecords, OversizedRecord
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause, UnmatchedRecords
from logctl.services.mirror.model.topic_stops import last_copy_advice
from logctl.services.mirror.server.source_holes import SourceHole

TOMBSTONES_GIVEN_UP: Final = 0
"""As `caught_up_ms`: the operator has accepted the loss of tombstones, until the copy reaches the source's end."""


def records_expired(
    partition: TopicPartition, position: CopyPosition, first_offset: int, unread_by: Collection[str] = ()
) -> PartitionStop:
    """`unread_by`: in a repartition topic, the groups that have not read the records."""
    remedy = "raise the source topic's retention, then"
    if unread_by:
        remedy = (
            f"{named_groups(unread_by)} had not read these records of a repartition topic: delete the offsets of "
            "groups that are no longer used on the source cluster, or"
        )
    return PartitionStop(
        StopCause.RECORDS_EXPIRED,
        f"the source cluster deleted {_offsets(position.source_offset, first_offset)} of {_named(partition)} "
        "before the mirror had read that far",
        f"{remedy} {_resume(partition)} to continue at offset {first_offset}",
        _skipped_to(position, first_offset, -1),
    )


def tombstones_expired(partition: TopicPartition, position: CopyPosition, retention_ms: int) -> PartitionStop:
    return PartitionStop(
        StopCause.TOMBSTONES_EXPIRED,
        f"the source cluster has compacted {_named(partition)} beyond offset {position.source_offset}, and the mirror "
        f"may have been behind for longer than delete.retention.ms ({retention_ms}): the target cluster may keep "
        "record keys that the source has deleted",
        f"{_resume(partition)} to continue copying, and `mirror verify` to find keys that the source cluster "
        "has deleted but the target cluster still has",
        position._replace(caught_up_ms=TOMBSTONES_GIVEN_UP),
    )


def recreated(partition: TopicPartition, position: CopyPosition, topic_id: bytes, target_topic: str) -> PartitionStop:
    earlier = UnmatchedRecords().joined(0, position.target_offset, position.target_offset)
    position = position._replace(source_only=UnmatchedRecords(), target_only=earlier)
    return PartitionStop(
        StopCause.SOURCE_RECREATED,
        f"topic {partition[0]} was deleted and created again on the source cluster; partition {partition[1]} of the "
        f"earlier topic was copied up to offset {position.source_offset}",
        f"{last_copy_advice(partition[0], target_topic, is_name_free=False)}; "
        f"{_resume(partition)} to append the re-created source topic's records to those already on the target topic, "
        "which then gets the new topic's retention",
        position._replace(source_topic_id=topic_id, source_offset=0, source_epoch=-1, caught_up_ms=-1),
    )


def truncated(partition: TopicPartition, position: CopyPosition, end_offset: int, *, is_exact: bool) -> PartitionStop:
    """`is_exact`: the logs are known to be equal below `end_offset`."""
    end_offset = min(end_offset, position.source_offset)
    if is_exact:
        lost = f"{_offsets(end_offset, position.source_offset)}, which the mirror had read"
    else:
        lost = f"records that the mirror had read; the logs diverge at or before offset {end_offset}"
    return PartitionStop(
        StopCause.SOURCE_TRUNCATED,
        f"{_named(partition)} was truncated on the source cluster and has lost {lost}",
        f"{_resume(partition)} to continue copying at source offset {end_offset}; the target cluster keeps the "
        "records that the source cluster lost",
        _diverged(position, end_offset, is_exact=is_exact),
    )


def replaced(partition: TopicPartition, position: CopyPosition, offset: int) -> PartitionStop:
    """The last batch read is now another batch, which begins at `offset`."""
    return PartitionStop(
        StopCause.SOURCE_TRUNCATED,
        f"{_named(partition)} on the source cluster no longer has the records that the mirror read, for example "
        f"after a restore from a backup; the logs diverge at or before offset {offset}",
        f"{_resume(partition)} to continue copying at source offset {offset}, skipping any new records that "
        "replaced the old ones below that offset; for a complete copy, delete the target topic first",
        _diverged(position, offset, is_exact=False),
    )


def deleted(partition: TopicPartition, target_topic: str) -> PartitionStop:
    return PartitionStop(
        StopCause.SOURCE_DELETED,
        f"{_named(partition)} no longer exists on the source cluster",
        f"{last_copy_advice(partition[0], target_topic)}; if the topic was deleted on purpose, restart the "
        f"mirror with `--exclude {partition[0]}`",
    )


def not_authorized(partition: TopicPartition) -> PartitionStop:
    return PartitionStop(
        StopCause.NOT_AUTHORIZED,
        f"the source cluster does not allow the mirror to read topic {partition[0]}",
        f"grant the mirror's user READ on topic {partition[0]} on the source cluster; copying then continues",
    )


def damaged(partition: TopicPartition, position: CopyPosition, fault: DamagedRecords) -> PartitionStop:
    return PartitionStop(
        StopCause.SOURCE_DAMAGED,
        f"the batch at offset {fault.offset} of {_named(partition)} cannot be read on the source cluster: "
        f"{fault.reason}",
        f"make an undamaged replica the leader (`record verify {partition[0]}` lists damaged batches), or "
        f"{_resume(partition)} to skip {_offsets(fault.offset, fault.next_offset)}",
        _skipped_to(position, fault.next_offset, fault.source_epoch),
    )


def unreadable(partition: TopicPartition, position: CopyPosition, hole: SourceHole) -> PartitionStop:
    """The broker itself has found the damage, and sends no batch."""
    offsets = _offsets(position.source_offset, hole.next_offset)
    problem = f"the source cluster reports a corrupt log at {offsets} of {_named(partition)}"
    repair = "make an undamaged replica the leader of the source partition, or repair the partition's log"
    if hole.is_remote:
        problem = f"the source cluster's remote storage lacks {offsets} of {_named(partition)}, or holds a damaged copy"
        repair = f"run `tier verify {partition[0]}` on the source cluster, and restore the objects that it names"
    return PartitionStop(
        StopCause.SOURCE_DAMAGED,
        problem,
        f"{repair}; the mirror then continues copying; or {_resume(partition)} to skip {offsets}",
        _skipped_to(position, hole.next_offset, -1),
    )


def too_large(
    partition: TopicPartition, position: CopyPosition, topic: MirroredTopic, fault: OversizedRecord
) -> PartitionStop:
    return PartitionStop(
        StopCause.RECORD_TOO_LARGE,
        f"the record at offset {fault.offset} of {_named(partition)} needs a batch of {fault.size_bytes} bytes, but "
        f"max.message.bytes of {topic.target} on the target cluster is {topic.max_batch_bytes}",
        f"run `config set --topic {topic.target} max.message.bytes={fault.size_bytes}` on the target "
        f"cluster, or {_resume(partition)} to skip the record",
        _skipped_to(position, fault.offset + 1, fault.source_epoch),
    )


def _diverged(position: CopyPosition, offset: int, *, is_exact: bool) -> CopyPosition:
    """Unless `is_exact`, any earlier record may be on one cluster only."""
    count = position.source_offset - offset if is_exact else position.target_offset
    kept = position.target_only.joined(0, position.target_offset, count)
    missed = position.source_only if is_exact else position.source_only.joined(0, offset, offset)
    return position._replace(source_offset=offset, source_epoch=-1, source_only=missed, target_only=kept)


def _skipped_to(position: CopyPosition, offset: int, epoch: int) -> CopyPosition:
    return position.skipping_to(offset, epoch, offset - position.source_offset)


def _named(partition: TopicPartition) -> str:
    return f"partition {partition[1]} of topic {partition[0]}"


def _offsets(first: int, end: int) -> str:
    return f"offset {first}" if end == first + 1 else f"offsets {first} to {end - 1}"


def _resume(partition: TopicPartition) -> str:
    return f"run `mirror resume {partition[0]}`"
