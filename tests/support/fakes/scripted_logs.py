"""A topic of a scripted cluster, with what may lie in a log: gaps, markers and aborted transactions."""

from __future__ import annotations

from typing import Any

from support.fakes.scripted import ScriptedCluster

from logctl.wire import errors
from logctl.wire.messages.fetch import AbortedTransaction, FetchableTopicResponse, FetchResponse, PartitionData
from logctl.wire.messages.list_offsets import (
    ListOffsetsPartitionResponse,
    ListOffsetsResponse,
    ListOffsetsTopicResponse,
)
from logctl.wire.records import NewRecord, build_batch, end_txn_marker, read_header


class ScriptedPartition:
    """Batches as they lie in a log. `first` and `stable` are the log start and the last stable offset."""

    def __init__(self) -> None:
        self.batches: list[bytearray] = []
        self.aborted: list[AbortedTransaction] = []
        self.end = 0
        self.first = 0
        self.stable: int | None = None

    def add(self, *values: bytes, producer_id: int = -1, timestamp: int = 0, **options: Any) -> None:
        records = [NewRecord(None, value, (), timestamp) for value in values]
        self._append(build_batch(records, base_offset=self.end, producer_id=producer_id, producer_epoch=0, **options))

    def end_transaction(self, producer_id: int, *, commit: bool) -> None:
        marker = end_txn_marker(commit=commit, coordinator_epoch=0, timestamp=0)
        batch = build_batch(
            [marker], base_offset=self.end, producer_id=producer_id, producer_epoch=0, transactional=True, control=True
        )
        self._append(batch)

    def _append(self, batch: bytearray) -> None:
        self.batches.append(batch)
        self.end = read_header(batch).last_offset + 1


class ScriptedLogs:
    """The partitions of topic t; `troubles` is consumed one per Fetch before it is answered."""

    def __init__(self, cluster: ScriptedCluster) -> None:
        self.cluster = cluster
        self.partitions = [ScriptedPartition() for _ in cluster.topics["t"]]
        self.troubles: list[Any] = []
        cluster.answer("ListOffsets", self.list_offsets)
        cluster.answer("Fetch", self.fetch)

    def list_offsets(self, request: Any, version: int) -> ListOffsetsResponse:
        [topic] = request.topics
        rows = []
        for asked in topic.partitions:
            held = self.partitions[asked.partition_index]
            offset, timestamp = {-1: held.end, -2: held.first}.get(asked.timestamp), -1
            if offset is None:
                offset, timestamp = _at_time(held, asked.timestamp)
            elif asked.timestamp == -1 and request.isolation_level and held.stable is not None:
                offset = held.stable
            rows.append(ListOffsetsPartitionResponse(asked.partition_index, timestamp=timestamp, offset=offset))
        return ListOffsetsResponse(topics=[ListOffsetsTopicResponse(name="t", partitions=rows)])

    def fetch(self, request: Any, version: int) -> Any:
        trouble = self.troubles.pop(0) if self.troubles else None
        if callable(trouble):
            return trouble()
        [topic] = request.topics
        answers = [self._one(asked, trouble) for asked in topic.partitions]
        answered = FetchableTopicResponse(topic=topic.topic, topic_id=topic.topic_id, partitions=answers)
        return FetchResponse(responses=[answered])

    def _one(self, asked: Any, trouble: int | None) -> PartitionData:
        held = self.partitions[asked.partition]
        if trouble is not None:
            return PartitionData(partition_index=asked.partition, error_code=trouble)
        if not held.first <= asked.fetch_offset <= held.end:
            return PartitionData(partition_index=asked.partition, error_code=errors.OFFSET_OUT_OF_RANGE)
        batches = [batch for batch in held.batches if read_header(batch).last_offset >= asked.fetch_offset]
        most = max(asked.partition_max_bytes, *map(len, batches[:1]), 0)  # the first one is sent whole
        return PartitionData(
            partition_index=asked.partition,
            high_watermark=held.end,
            last_stable_offset=held.end if held.stable is None else held.stable,
            aborted_transactions=held.aborted,
            records=b"".join(batches)[:most],
        )


def _at_time(held: ScriptedPartition, timestamp: int) -> tuple[int, int]:
    later = (header for header in map(read_header, held.batches) if header.max_timestamp >= timestamp)
    return next(((header.base_offset, header.max_timestamp) for header in later), (-1, -1))
