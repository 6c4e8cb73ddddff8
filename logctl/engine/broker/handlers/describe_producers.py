"""DescribeProducers (61), version 0: the producers that a partition's leader remembers (KIP-664).

Each with its epoch, last sequence number and time, and where its open transaction begins. A producer that wrote nothing
for `producer.id.expiration.ms` is removed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.partition_lookup import replica_of
from logctl.engine.broker.portions import Work, in_portions, log_access_us
from logctl.engine.broker.request import Answer, Request
from logctl.engine.log.producers import ProducerStateEntry
from logctl.security.acl import AclOperation, AclResource
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_producers import (
    DescribeProducersRequest,
    DescribeProducersResponse,
    PartitionResponse,
    ProducerState,
    TopicResponse,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 61
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[DescribeProducersRequest], now_ms: int) -> Answer:
    return in_portions(broker, request, _describe(broker, request), now_ms)


def _describe(broker: Broker, request: Request[DescribeProducersRequest]) -> Work:
    topics = []
    for topic in request.body.topics:
        partitions = []
        for number in topic.partition_indexes:
            yield log_access_us(broker, topic.name, number)
            partitions.append(_partition(broker, request, topic.name, number))
        topics.append(TopicResponse(topic.name, partitions))
    return DescribeProducersResponse(topics=topics)


def refused(request: Request[DescribeProducersRequest], error: WireError) -> DescribeProducersResponse:
    """Every partition of the request is answered with the error."""
    return DescribeProducersResponse(
        topics=[
            TopicResponse(topic.name, [_failed(one, error) for one in topic.partition_indexes])
            for topic in request.body.topics
        ]
    )


def _partition(
    broker: Broker, request: Request[DescribeProducersRequest], topic: str, number: int
) -> PartitionResponse:
    try:
        broker.require(request, AclOperation.READ, AclResource.TOPIC, topic)
        replica = replica_of(broker, topic, number)
        replica.check_serving()
    except WireError as error:
        return _failed(number, error)
    producers = [_shown(producer_id, known) for producer_id, known in replica.log.producers.items()]
    return PartitionResponse(number, active_producers=producers)


def _failed(number: int, error: WireError) -> PartitionResponse:
    return PartitionResponse(number, error.code, error.message or None)


def _shown(producer_id: int, known: ProducerStateEntry) -> ProducerState:
    return ProducerState(
        producer_id=producer_id,
        producer_epoch=known.epoch,
        last_sequence=known.batches[-1].last_sequence if known.batches else -1,
        last_timestamp=known.last_timestamp,
        coordinator_epoch=known.coordinator_epoch,
        current_txn_start_offset=known.transaction_start,
    )
