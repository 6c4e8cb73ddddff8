"""DescribeCompaction (20000), version 0: how dirty the compacted logs of this node are, and how their cleaning goes.

An API of logctl; Apache Kafka has no such request, and its clients ignore the key. Of each replica on this node: up to
where it is clean, the bytes that can be cleaned and those that cannot yet, why, the dirty ratio beside the one that is
set, the last round, and what keeps the log from being cleaned at all. A topic that is named and not compacted answers
POLICY_VIOLATION for each partition, one that does not exist is left out. Topics that the sender may not describe are
left out, too.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.partitions.log_dirs import LogPosition
from logctl.engine.broker.portions import FILE_READ_US, Work, in_portions
from logctl.engine.broker.request import Answer, Request
from logctl.engine.log.compaction.dirtiness import ACTIVE_SEGMENT, NOTHING, Dirtiness
from logctl.engine.log.disk import DiskFault
from logctl.security.acl import AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_compaction import (
    CompactionPartition,
    CompactionTopic,
    DescribeCompactionRequest,
    DescribeCompactionResponse,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica

API_KEY = 20000
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[DescribeCompactionRequest], now_ms: int) -> Answer:
    return in_portions(broker, request, _describe(broker, request, now_ms), now_ms)


def _describe(broker: Broker, request: Request[DescribeCompactionRequest], now_ms: int) -> Work:
    named = request.body.topics
    wanted = None if named is None else set(named)
    found: dict[str, list[CompactionPartition]] = {}
    if wanted is None:
        replicas = broker.replicas.of_compacted_topics()
    else:
        replicas = [replica for replica in broker.replicas if replica.topic in wanted]
    for replica in replicas:
        yield FILE_READ_US
        if not replica.removed and broker.shows(request, AclResource.TOPIC, replica.topic):
            found.setdefault(replica.topic, []).append(_described(broker, replica, now_ms))
    return DescribeCompactionResponse(topics=[CompactionTopic(name, entries) for name, entries in found.items()])


def _outline(broker: Broker, replica: Replica) -> Dirtiness:
    """Of a log that is not open: the cleaner opens those that have something to clean. Raises DiskFault."""
    directory, place = broker.replicas.log_dir_of(replica), LogPosition(replica.topic, replica.partition)
    size = broker.replicas.size_bytes(replica)
    cleaned_to = directory.compacted_to(place)
    return Dirtiness(cleaned_to, cleaned_to, 0, 0, size, ACTIVE_SEGMENT if size else NOTHING, 0)


def _described(broker: Broker, replica: Replica, now_ms: int) -> CompactionPartition:
    cleaner = broker.cleaner
    config = broker.replicas.config_of(replica.topic)
    if not config.compacts:
        return CompactionPartition(replica.partition, errors.POLICY_VIOLATION)
    try:
        dirtiness = cleaner.measure(replica, now_ms) if replica.awake else _outline(broker, replica)
    except DiskFault:
        dirtiness = None
    except WireError as error:
        return CompactionPartition(replica.partition, error.code)
    if dirtiness is None:
        return CompactionPartition(replica.partition, errors.KAFKA_STORAGE_ERROR)
    failure, last = cleaner.failures.get(replica), cleaner.last.get(replica)
    return CompactionPartition(
        replica.partition,
        errors.NONE,
        dirtiness.first_dirty_offset,
        replica.log.end_offset if replica.awake else -1,
        dirtiness.clean_bytes,
        dirtiness.dirty_bytes,
        dirtiness.held_bytes,
        dirtiness.held_by,
        dirtiness.ratio,
        config.min_cleanable_dirty_ratio,
        is_running=cleaner.task is not None and cleaner.task.replica is replica,
        is_triggered=cleaner.is_triggered(replica),
        failure=failure.reason if failure is not None else None,
        last_ended_ms=last.ended_ms if last is not None else -1,
        last_before_bytes=last.before_bytes if last is not None else 0,
        last_after_bytes=last.after_bytes if last is not None else 0,
    )
