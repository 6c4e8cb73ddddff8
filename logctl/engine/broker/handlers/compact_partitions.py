"""CompactPartitions (20001), version 0: cleans this node's replicas of partitions soon, whatever their dirty ratio.

An API of logctl; Apache Kafka has no such request, and its clients ignore the key. The answer does not wait: it has the
offset up to which each log will be clean, and DescribeCompaction tells how far it is. The segment being written is
closed for that. Each broker cleans its own replicas, so ask all that hold one. The sender needs ALTER on the topic.
Refused: a topic that is not compacted (POLICY_VIOLATION), a partition that is not on this node
(UNKNOWN_TOPIC_OR_PARTITION), and everything where `log.cleaner.enable` is false (POLICY_VIOLATION).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Request
from logctl.engine.log.disk import DiskFault
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.compact_partitions import (
    CompactPartitionsPartitionResult,
    CompactPartitionsRequest,
    CompactPartitionsResponse,
    CompactPartitionsTopicResult,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 20001
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[CompactPartitionsRequest], now_ms: int) -> CompactPartitionsResponse:
    topics = []
    for topic in request.body.topics:
        allowed = broker.may(request, AclOperation.ALTER, AclResource.TOPIC, topic.name)
        results = [_result(broker, topic.name, number, allowed, now_ms) for number in topic.partitions]
        topics.append(CompactPartitionsTopicResult(topic.name, results))
    return CompactPartitionsResponse(topics=topics)


def _result(broker: Broker, topic: str, number: int, allowed: bool, now_ms: int) -> CompactPartitionsPartitionResult:
    try:
        if not allowed:
            raise WireError(errors.TOPIC_AUTHORIZATION_FAILED)
        return CompactPartitionsPartitionResult(number, end_offset=_trigger(broker, topic, number, now_ms))
    except DiskFault as fault:
        return CompactPartitionsPartitionResult(number, errors.KAFKA_STORAGE_ERROR, fault.message)
    except WireError as error:
        return CompactPartitionsPartitionResult(number, error.code, error.message)


def _trigger(broker: Broker, topic: str, number: int, now_ms: int) -> int:
    """Up to which offset the log will be clean. Raises WireError, DiskFault."""
    replica = broker.replicas.get(topic, number)
    if replica is None:
        raise WireError(errors.UNKNOWN_TOPIC_OR_PARTITION)
    if not broker.replicas.config_of(topic).compacts:
        raise WireError(errors.POLICY_VIOLATION, f"Topic {topic} is not compacted: its cleanup.policy lacks 'compact'")
    if not broker.cleaner.settings.enabled:
        raise WireError(
            errors.POLICY_VIOLATION, f"Compaction is disabled: log.cleaner.enable is false on broker {broker.node_id}"
        )
    broker.cleaner.trigger(replica, now_ms)
    return replica.log.end_offset
