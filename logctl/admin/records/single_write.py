"""Writing a single record: a copy, an edited record or a new record."""

from __future__ import annotations

import time

from logctl.client.consumer import ConsumeOptions, Consumer
from logctl.client.deadline import Deadline
from logctl.client.producer import ProduceOptions, Producer
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed
from logctl.wire.records import NO_TIMESTAMP, NewRecord, Record


def check_target(cluster: Cluster, topic: str, partition: int | None, deadline: Deadline) -> None:
    """Raises for a topic or partition that does not exist; the topic is not created."""
    options = ConsumeOptions(partitions=None if partition is None else (partition,))
    Consumer(cluster, [topic], options).partitions(deadline)


def write_record(
    cluster: Cluster, record: Record, topic: str, partition: int | None, deadline: Deadline
) -> tuple[int, int]:
    """Write key, value and headers with a new timestamp; returns partition and offset. Without a partition the key
    decides. Raises OperationFailed where the broker does not accept the record."""
    options = ProduceOptions(timeout_s=deadline.timeout_s)
    producer = Producer(cluster, topic, options, lambda: int(time.time() * 1000))
    producer.open(deadline, partition)
    producer.add(NewRecord(record.key, record.value, record.headers, NO_TIMESTAMP), 1, partition)
    producer.flush()
    for number, (offset, _) in producer.tally.offsets.items():
        return number, offset
    raise OperationFailed("; ".join(producer.tally.failures) or "the broker did not acknowledge the record")
