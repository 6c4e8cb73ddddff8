"""Finds the records that other producers have written to the target of a restore."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from logctl.client.consuming.batch_reader import Batches, BatchReader
from logctl.client.consuming.consumer import ConsumeOptions
from logctl.client.consuming.span_reader import PartitionUnreadable
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, list_offsets
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed
from logctl.wire.records import read_header
from logctl.wire.special_timestamps import LATEST


class OtherProducer(OperationFailed):
    """Another producer writes to the topic, so the restore has stopped."""

    journal_code = "other-producer"


def batches_between(
    cluster: Cluster, place: TopicPartition, span: tuple[int, int], deadline: Deadline
) -> Iterator[memoryview]:
    """Yield the unchecked batches that the leader serves for these offsets; later batches may follow."""
    if span[0] >= span[1]:
        return
    topic, number = place
    options = ConsumeOptions(partitions=(number,), spans={number: span}, timeout_s=deadline.timeout_s)
    reader = BatchReader(cluster, [topic], options)
    deadline.renew()
    reader.open(deadline)
    for event in reader.batches():
        if isinstance(event, PartitionUnreadable):
            raise event.error
        yield from event.batches if isinstance(event, Batches) else ()


def producers_between(
    cluster: Cluster, place: TopicPartition, span: tuple[int, int], deadline: Deadline
) -> Iterator[int]:
    """Yield the producer id of each batch of records between two offsets, whether it is committed or not."""
    for header in map(read_header, batches_between(cluster, place, span, deadline)):
        if not header.is_control and header.base_offset < span[1]:
            yield header.producer_id


def refuse_records(cluster: Cluster, place: TopicPartition, span: tuple[int, int], deadline: Deadline) -> None:
    """Raise OtherProducer if there is more than transaction markers between two offsets."""
    if next(producers_between(cluster, place, span, deadline), None) is not None:
        raise OtherProducer(
            f"another producer writes to partition {place[1]} of topic {place[0]}, from offset {span[0]} on",
            f"stop the producers of the topic ({Command(t'txn producers --topic {place[0]}')} lists the idempotent "
            "producers), or restore into a new topic with --as NAME",
        )


def refuse_new_records(cluster: Cluster, ends: Mapping[TopicPartition, int], deadline: Deadline) -> None:
    """Raise OtherProducer if a partition has records from its given offset on."""
    deadline.renew()
    for place, end in sorted(list_offsets(cluster, dict.fromkeys(ends, LATEST), False, deadline).items()):
        refuse_records(cluster, place, (ends[place], end), deadline)
