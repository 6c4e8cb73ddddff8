"""The rules for appends: Apache Kafka's, in Apache's order, with its errors.

`Appender.stage` accepts the common case at once. Every other batch is checked here, and refused with a reason or
accepted.
"""

from __future__ import annotations

from typing import Final

from logctl.engine.log.config import LogConfig
from logctl.engine.log.producers import ProducerStates
from logctl.wire import compression, errors, records
from logctl.wire.closed_topics import RESTORE_EPOCH
from logctl.wire.errors import WireError
from logctl.wire.record_summary import RecordSummary, summarize_records
from logctl.wire.records import BatchHeader, CorruptBatch, InvalidRecord, check_batch

CLIENT: Final = "client"
REPLICATION: Final = "replication"
COORDINATOR: Final = "coordinator"
"""The source of an append: a producer; a follower copying its leader; the node itself (coordinators, the metadata
log)."""

_SHOWN_RECORDS: Final = 1000


class RecordsRefused(WireError):
    """Some records are invalid. `record_errors`: (index in the batch, sentence), as in a Produce response."""

    def __init__(self, code: int, message: str, record_errors: list[tuple[int, str]]) -> None:
        super().__init__(code, message)
        self.record_errors = record_errors


def split(view: memoryview) -> list[tuple[int, BatchHeader]]:
    """(position, header) of the sound batches. What does not make a whole batch at the end is left out.

    Raises CorruptBatch or UnsupportedMagic; InvalidRecord when there is no whole batch.
    """
    found: list[tuple[int, BatchHeader]] = []
    position, end = 0, len(view)
    while end - position > 16:
        length = records.LENGTH_PREFIX_BYTES + int.from_bytes(view[position + 8 : position + 12], "big", signed=True)
        if position + length > end and length >= 17:
            break
        header = check_batch(view, position, end)
        found.append((position, header))
        position += header.length
    if not found:
        raise InvalidRecord(f"There is no complete record batch in the {end} bytes sent")
    return found


def check_open(header: BatchHeader, config: LogConfig, producers: ProducerStates) -> None:
    """Raise WireError for a producer's new batch in a closed topic, and for a restore's batch in a reopened topic.

    Clients retry NOT_ENOUGH_REPLICAS with the same sequence numbers, and know that the batch was not written.
    """
    if header.leader_epoch == RESTORE_EPOCH:
        if not config.is_closed:
            raise WireError(errors.POLICY_VIOLATION, "The topic was reopened to producers during its restore")
        return
    if not config.is_closed or (config.is_draining and header.is_transactional):
        return
    if not producers.has_begun(
        header.producer_id, header.producer_epoch, header.base_sequence, header.last_offset_delta
    ):
        raise WireError(errors.NOT_ENOUGH_REPLICAS, "The topic is closed to producers during its restore or deletion")


def admit_from_client(
    view: memoryview, headers: list[tuple[int, BatchHeader]], config: LogConfig, now_ms: int
) -> BatchHeader:
    """Check a producer's batch, and correct its max timestamp and timestamp type in place; returns the header as it is
    then. Raises WireError when the batch is not allowed."""
    if len(headers) != 1:
        raise InvalidRecord("A produce request must have exactly one record batch for each partition")
    header = headers[0][1]
    if header.base_offset != 0:
        raise InvalidRecord(f"A producer's batch must begin at offset 0, not {header.base_offset}")
    check_size(header, config)
    _check_header_from_client(header)
    batch = view[: header.length]
    if config.message_timestamp_type != "CreateTime":
        if config.compacts:
            _check_keys(summarize_records(batch, header))
        if header.has_log_append_time:
            raise WireError(errors.INVALID_TIMESTAMP, "Producers may not set the timestamp type LogAppendTime")
        return header
    summary = summarize_records(batch, header)
    if config.compacts:
        _check_keys(summary)
    max_timestamp = max(summary.max_timestamp, records.NO_TIMESTAMP)
    if header.max_timestamp != max_timestamp or header.has_log_append_time:
        records.stamp_max_timestamp(batch, max_timestamp, log_append_time=False)
        header = records.read_header(batch)
    _check_timestamps(batch, summary, config, now_ms)
    return header


def check_size(header: BatchHeader, config: LogConfig) -> None:
    """Raise MESSAGE_TOO_LARGE or RECORD_LIST_TOO_LARGE when the batch is more than the topic or a segment takes."""
    if header.length > config.max_message_bytes:
        message = f"A record batch of {header.length} bytes exceeds max.message.bytes ({config.max_message_bytes})"
        raise WireError(errors.MESSAGE_TOO_LARGE, message)
    if header.length > config.segment_bytes:
        message = f"A record batch of {header.length} bytes exceeds segment.bytes ({config.segment_bytes})"
        raise WireError(errors.RECORD_LIST_TOO_LARGE, message)


def _check_header_from_client(header: BatchHeader) -> None:
    if header.is_control:
        raise InvalidRecord("Producers may not write control records")
    if header.last_offset_delta < 0 or header.count <= 0:
        raise InvalidRecord(
            f"A batch has an invalid record count ({header.count}) or last offset delta ({header.last_offset_delta})"
        )
    if header.count != header.last_offset_delta + 1:
        raise InvalidRecord(
            f"A batch has {header.count} record(s) but spans {header.last_offset_delta + 1} offset(s); "
            "each record must have exactly one offset"
        )
    if header.producer_id >= 0 and header.base_sequence < 0:
        raise InvalidRecord(
            f"A batch of producer {header.producer_id} has the invalid sequence number {header.base_sequence}"
        )
    if header.compression >= len(compression.NAMES):
        raise InvalidRecord(f"A record batch has the unknown compression type {header.compression}")


def _check_keys(summary: RecordSummary) -> None:
    keyless = summary.keyless
    if keyless:
        message = "A compacted topic accepts only records with a key"
        refused = [(index, message) for index in keyless[:_SHOWN_RECORDS]]
        raise RecordsRefused(
            errors.INVALID_RECORD, f"{message}; {len(keyless)} record(s) of this batch have no key", refused
        )


def _check_timestamps(batch: memoryview, summary: RecordSummary, config: LogConfig, now_ms: int) -> None:
    latest = now_ms + config.message_timestamp_after_max_ms
    earliest = now_ms - config.message_timestamp_before_max_ms
    if earliest <= summary.min_timestamp and summary.max_timestamp <= latest:
        return
    refused = [
        (index, f"Record timestamp {record.timestamp} is outside the topic's allowed range, {earliest} to {latest}")
        for index, record in enumerate(records.iter_records(batch))
        if record.timestamp != records.NO_TIMESTAMP and not earliest <= record.timestamp <= latest
    ]
    if refused:
        message = f"{len(refused)} record(s) have a timestamp further from the broker's clock than the topic allows"
        raise RecordsRefused(errors.INVALID_TIMESTAMP, message, refused[:_SHOWN_RECORDS])


def check_sequence_of(headers: list[tuple[int, BatchHeader]], next_offset: int) -> None:
    """Raise CorruptBatch unless batches copied from a leader go on where the log ends, in rising order.

    Gaps are allowed: compaction makes them.
    """
    for _, header in headers:
        if header.base_offset < next_offset or header.last_offset_delta < 0:
            message = f"A batch copied from the leader begins at offset {header.base_offset} instead of {next_offset}"
            raise CorruptBatch(message)
        next_offset = header.last_offset + 1
