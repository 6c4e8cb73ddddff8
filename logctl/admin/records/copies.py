"""A copy of a record in another topic, or in its own."""

from __future__ import annotations

import time

from logctl.admin.records.browse import BrowsedRecord
from logctl.client.deadline import Deadline
from logctl.client.producer import ProduceOptions, Producer
from logctl.client.routing import Cluster
from logctl.errors import OperationFailed
from logctl.wire.records import NO_TIMESTAMP, NewRecord


def write_copy(
    cluster: Cluster, one: BrowsedRecord, topic: str, partition: int | None, deadline: Deadline
) -> tuple[int, int]:
    """Write key, value and headers with a new timestamp; answers partition and offset. Without a partition the key
    decides. Raises OperationFailed where the broker does not accept it."""
    options = ProduceOptions(timeout_s=deadline.timeout_s)
    producer = Producer(cluster, topic, options, lambda: int(time.time() * 1000))
    producer.open(deadline, partition)
    record = one.record
    producer.add(NewRecord(record.key, record.value, record.headers, NO_TIMESTAMP), 1, partition)
    producer.flush()
    for number, (offset, _) in producer.tally.offsets.items():
        return number, offset
    raise OperationFailed("; ".join(producer.tally.failures) or "the copied record was not acknowledged")
