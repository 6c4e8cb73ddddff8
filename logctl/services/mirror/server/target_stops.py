"""The stops that the target causes, with their texts."""

from __future__ import annotations

from typing import Final

from logctl.client.producing.batch_sender import RECORD_REFUSALS
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.service_records import customary_format
from logctl.services.mirror.model import topic_stops
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.mirror.server.copier_partition import CopiedPartition
from logctl.services.mirror.server.target_writer import TargetRefusal
from logctl.wire import errors

_GOES_ON: Final = "copying then continues"
_SETS_BACK: Final = "after the mirror's next automatic sync of the topic's settings"
_CHECK_POLICY: Final = "check the source topic's cleanup.policy, which the target inherits (compaction needs keys)"
_REPAIRS: Final = {
    errors.MESSAGE_TOO_LARGE: (StopCause.RECORD_TOO_LARGE, "raise max.message.bytes of the target topic"),
    errors.RECORD_LIST_TOO_LARGE: (
        StopCause.RECORD_TOO_LARGE,
        "raise the source topic's segment.bytes, which the target inherits",
    ),
    errors.INVALID_TIMESTAMP: (
        StopCause.RECORD_REFUSED,
        "raise message.timestamp.before.max.ms or message.timestamp.after.max.ms of the target topic",
    ),
}


def _resume(part: CopiedPartition) -> str:
    return f"`mirror resume {part.source[0]}`"


def _at_end(part: CopiedPartition, end: int) -> CopyPosition:
    return part.position._replace(target_offset=end, timestamp_ms=-1)


def foreign_records(part: CopiedPartition, offset: int, end: int) -> PartitionStop:
    or_else = "" if part.position.target_offset else ", or delete the target partition's records instead of resuming"
    advice = (
        f"stop any producer other than the mirror that writes to {part.target_name}; then run {_resume(part)} to keep "
        f"that producer's records and append after them{or_else}"
    )
    if (content := customary_format(part.partition[0])) and content.role == "schemas":
        advice = topic_stops.registry_advice(part.source[0])  # a registry has started on the copy
    return PartitionStop(
        StopCause.FOREIGN_RECORDS,
        f"{part.target_name} has records that the mirror did not write, the first at offset {offset}",
        advice,
        _keeping(part, offset, end),
    )


def repeated_records(part: CopiedPartition, offset: int, repeats_end: int, end: int) -> PartitionStop:
    return PartitionStop(
        StopCause.FOREIGN_RECORDS,
        f"{part.target_name} has duplicates at offsets {offset} to {repeats_end - 1}: the broker took a late batch of "
        "a frozen or disconnected instance of the mirror",
        f"run {_resume(part)} to keep these duplicates and continue; for a copy without them, delete the target topic",
        _keeping(part, offset, end),
    )


def _keeping(part: CopiedPartition, offset: int, end: int) -> CopyPosition:
    """Return the position behind the records from `offset` to `end`, of which those outside the gaps are copies."""
    count = sum(gap.end - gap.first for gap in part.gaps) + end - max(offset, part.position.target_offset)
    return _at_end(part, end)._replace(target_only=part.position.target_only.joined(offset, end, count))


def foreign_transaction(part: CopiedPartition, offset: int) -> PartitionStop:
    return PartitionStop(
        StopCause.FOREIGN_RECORDS,
        f"{part.target_name} has an open transaction that is not the mirror's, with a record at offset {offset}",
        "stop the other producer that writes to the target topic; "
        "the mirror continues copying if that producer's open transaction is aborted",
    )


def target_truncated(part: CopiedPartition, end: int) -> PartitionStop:
    copied_to = part.position.target_offset
    detail = f"the log now ends at offset {end}" if end < copied_to else f"offset {copied_to - 1} now has other content"
    lost = part.position.source_only.joined(0, part.position.source_offset, copied_to - end if end < copied_to else end)
    return PartitionStop(
        StopCause.TARGET_TRUNCATED,
        f"{part.target_name} has lost copied records: the mirror had written up to offset {copied_to}, and {detail}",
        f"run {_resume(part)} to continue without the copied records that the target cluster lost; "
        "for a complete copy, delete the target topic first",
        _at_end(part, end)._replace(source_only=lost),
    )


def target_deleted(part: CopiedPartition) -> PartitionStop:
    topic, position = part.topic, part.position
    if position.target_offset:
        return topic_stops.target_deleted(topic.source, topic.target, topic.source_id, position.target_topic_id)
    advice = f"check that the mirror may create topics and partitions on the target cluster; {_GOES_ON}"
    return PartitionStop(StopCause.TARGET_UNSUITABLE, f"{part.target_name} does not exist", advice)


def target_recreated(part: CopiedPartition) -> PartitionStop:
    """`resumed` is that of the deleted topic, so that one acceptance covers the deletion and the new topic."""
    return PartitionStop(
        StopCause.TARGET_RECREATED,
        f"topic {part.partition[0]} on the target cluster was deleted and created again, so the copied "
        "records are gone",
        f"run {_resume(part)} to copy the topic again from the source's first record",
        CopyPosition(part.topic.source_id, part.position.target_topic_id, 0, 0),
    )


def restamped(part: CopiedPartition) -> PartitionStop:
    return PartitionStop(
        StopCause.TARGET_UNSUITABLE,
        f"topic {part.partition[0]} on the target cluster replaces the timestamps of records (LogAppendTime)",
        f"set message.timestamp.type=CreateTime on the target topic; {_GOES_ON}",
    )


def restamped_sentence(part: CopiedPartition, offset: int) -> str:
    return f"{part.target_name} has replaced the timestamps of the copies from offset {offset} on (LogAppendTime)"


def not_authorized(part: CopiedPartition, operation: str) -> PartitionStop:
    return PartitionStop(
        StopCause.NOT_AUTHORIZED,
        f"the target cluster denies the mirror the {operation} permission on topic {part.partition[0]}",
        f"grant the mirror's user READ and WRITE on the target topic; {_GOES_ON}",
    )


def refused_batch(part: CopiedPartition, refused: TargetRefusal) -> PartitionStop:
    if refused.code == errors.TOPIC_AUTHORIZATION_FAILED:
        return not_authorized(part, "WRITE")
    return PartitionStop(
        StopCause.RECORD_REFUSED,
        f"{part.target_name} refuses the mirror's batches: {_reason(refused)}",
        "find out from the target topic's settings and the log of the partition's leader why the mirror's batches "
        f"are refused, and fix that cause; {_GOES_ON}",
    )


def refused_record(
    part: CopiedPartition, refused: TargetRefusal, batch: OutgoingBatch, position: CopyPosition
) -> PartitionStop:
    """`batch` is the first behind `position`. It has several records only if they cannot be decoded."""
    if refused.code not in RECORD_REFUSALS:
        return refused_batch(part, refused)
    cause, repair = _REPAIRS.get(refused.code, (StopCause.RECORD_REFUSED, _CHECK_POLICY))
    records = "the record" if batch.count == 1 else f"the batch of {batch.count:,} records"
    return PartitionStop(
        cause,
        f"{part.target_name} refuses {records} at source offset {batch.first_offset}: {_reason(refused)}",
        f"if the target cluster still refuses {records} at source offset {batch.first_offset} {_SETS_BACK}, "
        f"{repair}, or run {_resume(part)} to skip {records}",
        position.skipping_to(batch.next_offset, batch.source_epoch, batch.count),
    )


def _reason(refused: TargetRefusal) -> str:
    info = errors.describe(refused.code)
    return f"{info.name}: {refused.message or info.meaning}"
