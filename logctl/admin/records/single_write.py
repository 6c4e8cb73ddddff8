"""Writing a single record: a copy, an edited record or a new record."""

from __future__ import annotations

import time
from typing import NamedTuple

from logctl.admin.records import key_placement
from logctl.admin.records.placement_rule import PartitionerChoice, choose_placement, placement_doubt
from logctl.client.consuming.consumer import ConsumeOptions, Consumer
from logctl.client.deadline import Deadline
from logctl.client.producing.partitioner import DEFAULT_PARTITIONER, partition_for
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.wire.records import NO_TIMESTAMP, NewRecord, Record


def check_target(cluster: Cluster, topic: str, partition: int | None, deadline: Deadline) -> None:
    """Raises for a topic or partition that does not exist; the topic is not created."""
    options = ConsumeOptions(partitions=None if partition is None else (partition,))
    Consumer(cluster, [topic], options).partitions(deadline)


class RecordPlacement(NamedTuple):
    """The partitions that get a record; None leaves the choice to the producer. `warning` may be empty.
    `partitioner`: the hash that the rule chose for the key."""

    partitions: tuple[int | None, ...]
    warning: str = ""
    partitioner: str = DEFAULT_PARTITIONER


def place_record(
    cluster: Cluster,
    record: Record,
    topic: str,
    partition: int | None,
    choice: PartitionerChoice,
    deadline: Deadline,
    source_topic: str | None = None,
) -> RecordPlacement:
    """Return where a record goes, as for `record produce --json`: a tombstone of a compacted topic goes to every
    partition that holds its key, unless a partition is given. `source_topic`: where a copied record comes from. Raises
    as `check_target`."""
    check_target(cluster, topic, partition, deadline)
    if record.key is None:
        return RecordPlacement((partition,), "", choice.configured or DEFAULT_PARTITIONER)
    placed = RecordPlacement((partition,))
    if partition is None:
        count = key_placement.partition_count(cluster, topic)
        target = key_placement.topic_layout(cluster, topic)
        source = key_placement.topic_layout(cluster, source_topic) if source_topic and not target.evident else None
        deadline.renew()
        placement = choose_placement(choice, target, source)._replace(keeps_partitions=False)
        warning = placement_doubt(topic, placement, choice, target, source, "-X partitioner=")
        placed = RecordPlacement(
            (partition_for(record.key, count, placement.partitioner),), warning, placement.partitioner
        )
    if record.value is not None or not key_placement.tombstones_need_search(cluster, topic, deadline):
        return placed
    try:
        held = key_placement.held_ranges(cluster, topic, deadline)
        holders = key_placement.partitions_with_keys(cluster, held, {record.key}, deadline)
    except LogctlError as error:
        if deadline.cancelled or (partition is None and not isinstance(error, AccessDenied)):
            raise
        deadline.renew()
        return placed._replace(warning=key_placement.unsearched_warning(topic, error))
    if partition is not None:
        unreached = {key: others for key, numbers in holders.items() if (others := numbers - {partition})}
        return placed._replace(warning=key_placement.unreached_warning(topic, unreached, key_placement.quoted_key))
    if not holders:
        return placed._replace(warning=f"topic {topic} has no value for this key")
    return RecordPlacement(tuple(sorted(holders[record.key])), "", placed.partitioner)


def write_record(
    cluster: Cluster, record: Record | NewRecord, topic: str, partition: int | None, deadline: Deadline
) -> tuple[int, int]:
    """Write key, value and headers with a new timestamp; returns partition and offset. Raises OperationFailed where the
    broker does not accept the record."""
    options = ProduceOptions(timeout_s=deadline.timeout_s)
    producer = Producer(cluster, topic, options, lambda: int(time.time() * 1000))
    producer.open(deadline, partition)
    producer.add(NewRecord(record.key, record.value, record.headers, NO_TIMESTAMP), 1, partition)
    producer.flush()
    for number, (offset, _) in producer.tally.offsets.items():
        return number, offset
    raise OperationFailed("; ".join(producer.tally.failures) or "the broker did not acknowledge the record")
