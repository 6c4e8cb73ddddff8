"""The stops that the target causes, with their texts."""

from __future__ import annotations

from logctl.mirror.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.mirror.batches import OutgoingBatch
from logctl.services.mirror.copier_partition import CopiedPartition
from logctl.services.mirror.target_writer import BatchRefused
from logctl.wire import errors

_GOES_ON = "the mirror then goes on by itself"


def _resume(part: CopiedPartition) -> str:
    return f"`logctl mirror resume {part.source[0]}`"


def _at_end(part: CopiedPartition, end: int) -> CopyPosition:
    return part.position._replace(target_offset=end, timestamp_ms=-1)


def foreign_records(part: CopiedPartition, offset: int, end: int) -> PartitionStop:
    or_else = "" if part.position.target_offset else ", or delete these records"
    return PartitionStop(
        StopCause.FOREIGN_RECORDS,
        f"{part.target_name} has records that the mirror did not write, the first at offset {offset}",
        f"stop the other writer; then run {_resume(part)} to keep these records and copy behind them{or_else}",
        _at_end(part, end),
    )


def foreign_transaction(part: CopiedPartition, offset: int) -> PartitionStop:
    return PartitionStop(
        StopCause.FOREIGN_RECORDS,
        f"{part.target_name} has an open transaction of another producer, with a record at offset {offset}",
        "stop the other writer; the mirror goes on by itself if the transaction is aborted",
    )


def target_truncated(part: CopiedPartition, end: int) -> PartitionStop:
    copied_to = part.position.target_offset
    detail = f"it ends at offset {end}" if end < copied_to else f"offset {copied_to - 1} now has other content"
    return PartitionStop(
        StopCause.TARGET_TRUNCATED,
        f"{part.target_name} has lost copied records: the mirror had written up to offset {copied_to}, and {detail}",
        f"run {_resume(part)} to go on without the lost records; for a complete copy, delete the target topic first",
        _at_end(part, end),
    )


def target_deleted(part: CopiedPartition) -> PartitionStop:
    return PartitionStop(
        StopCause.TARGET_RECREATED,
        f"{part.target_name} does not exist",
        f"create the topic on the target, and run {_resume(part)} to copy it again",
    )


def target_recreated(part: CopiedPartition, target_id: bytes, source_start: int | None) -> PartitionStop:
    """`source_start` is None while the source does not answer."""
    resumed = None if source_start is None else CopyPosition(part.topic.source_id, target_id, source_start, 0)
    return PartitionStop(
        StopCause.TARGET_RECREATED,
        f"topic {part.partition[0]} on the target was deleted and created again, so the copied records are gone",
        f"run {_resume(part)} to copy the topic again from the source's first record",
        resumed,
    )


def restamped(part: CopiedPartition) -> PartitionStop:
    return PartitionStop(
        StopCause.TARGET_UNSUITABLE,
        f"topic {part.partition[0]} on the target replaces the timestamps of records (LogAppendTime)",
        f"set message.timestamp.type=CreateTime on the target topic; {_GOES_ON}",
    )


def not_authorized(part: CopiedPartition, operation: str) -> PartitionStop:
    return PartitionStop(
        StopCause.NOT_AUTHORIZED,
        f"the target denies {operation} on topic {part.partition[0]}",
        f"grant the mirror's user READ and WRITE on the target topic; {_GOES_ON}",
    )


def refused_batch(part: CopiedPartition, refused: BatchRefused, batch: OutgoingBatch) -> PartitionStop:
    if refused.code == errors.TOPIC_AUTHORIZATION_FAILED:
        return not_authorized(part, "WRITE")
    info = errors.describe(refused.code)
    problem = f"{part.target_name} refuses {_records(refused, batch)}: {info.name}: {refused.message or info.meaning}"
    if refused.code in (errors.MESSAGE_TOO_LARGE, errors.RECORD_LIST_TOO_LARGE):
        setting = "max.message.bytes" if refused.code == errors.MESSAGE_TOO_LARGE else "segment.bytes"
        advice = f"raise {setting} on the target topic; the batch has {len(batch.data):,} bytes as it is sent"
        return PartitionStop(StopCause.RECORD_TOO_LARGE, problem, f"{advice}; {_GOES_ON}")
    settings = "cleanup.policy (compaction needs keys), the timestamp limits and the message format"
    return PartitionStop(StopCause.RECORD_REFUSED, problem, f"check the target topic's {settings}; {_GOES_ON}")


def _records(refused: BatchRefused, batch: OutgoingBatch) -> str:
    if batch.count > 1 and not refused.record_indexes:
        return f"the batch of source offsets {batch.first_offset} to {batch.next_offset - 1}"
    index = min(refused.record_indexes, default=0)
    runs = [run for run in batch.offset_runs(0) if run.target_offset <= index] or batch.offset_runs(0)[:1]
    return f"the record at source offset {runs[-1].source_offset + index - runs[-1].target_offset}"
