"""AddPartitionsToTxn (24), versions 0 to 5: add partitions to a transaction before its first write to them.

Producers of the older protocol send versions 0 to 3; internal topics are refused to them. Partition leaders send 4 and
5, for several transactions at once, and may ask for verification only (KIP-890). If a partition is refused, the others
of its transaction get OPERATION_NOT_ATTEMPTED. The response leaves when the transaction's record is durable.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.transactions.shard import ProducerIdentity
from logctl.engine.broker.transactions.transaction import EPOCH_PER_TRANSACTION, Codes, TopicPartition, by_topic
from logctl.engine.broker.transactions.verifier import add_or_verify
from logctl.engine.controller.names import INTERNAL_TOPICS
from logctl.security.acl import CLUSTER_NAME, AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.add_partitions_to_txn import (
    AddPartitionsToTxnPartitionResult,
    AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse,
    AddPartitionsToTxnResult,
    AddPartitionsToTxnTopic,
    AddPartitionsToTxnTopicResult,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 24
VERSIONS = (0, 5)

FIRST_VERSION_WITH_FENCED: Final = 2
FIRST_VERSION_OF_BROKERS: Final = 4


def handle(broker: Broker, request: Request[AddPartitionsToTxnRequest], now_ms: int) -> Answer:
    if request.version >= FIRST_VERSION_OF_BROKERS:
        return _from_broker(broker, request)
    body = request.body
    producer = ProducerIdentity(
        body.v3_and_below_transactional_id, body.v3_and_below_producer_id, body.v3_and_below_producer_epoch
    )
    broker.require(request, AclOperation.WRITE, AclResource.TRANSACTIONAL_ID, producer.transactional_id)

    def respond(codes: Codes) -> None:
        if request.version < FIRST_VERSION_WITH_FENCED and errors.PRODUCER_FENCED in codes.values():
            codes = dict.fromkeys(codes, errors.INVALID_PRODUCER_EPOCH)
        broker.reply(request, AddPartitionsToTxnResponse(results_by_topic_v3_and_below=_results(codes)))

    partitions = _partitions(body.v3_and_below_topics)
    if refusals := _refusals(broker, request, partitions):
        respond(refusals)
    else:
        add_or_verify(broker, producer, partitions, respond, version=0)
    return PARKED


def _from_broker(broker: Broker, request: Request[AddPartitionsToTxnRequest]) -> Answer:
    broker.require(request, AclOperation.CLUSTER_ACTION, AclResource.CLUSTER, CLUSTER_NAME)
    request.from_node = True
    transactions, response = request.body.transactions, AddPartitionsToTxnResponse()
    if not transactions:
        return response

    def collect(transactional_id: str, codes: Codes) -> None:
        response.results_by_transaction.append(AddPartitionsToTxnResult(transactional_id, _results(codes)))
        if len(response.results_by_transaction) == len(transactions):
            broker.reply(request, response)

    for transaction in transactions:
        producer = ProducerIdentity(transaction.transactional_id, transaction.producer_id, transaction.producer_epoch)
        partitions, done = _partitions(transaction.topics), partial(collect, transaction.transactional_id)
        if refusals := _refusals(broker, request, partitions):
            done(refusals)
        else:
            version = None if transaction.verify_only else EPOCH_PER_TRANSACTION
            add_or_verify(broker, producer, partitions, done, version=version)
    return PARKED


def _refusals(broker: Broker, request: Request[AddPartitionsToTxnRequest], partitions: list[TopicPartition]) -> Codes:
    """Empty if all partitions may be added."""
    codes = {partition: _objection(broker, request, *partition) for partition in partitions}
    if not any(codes.values()):
        return {}
    return {partition: code or errors.OPERATION_NOT_ATTEMPTED for partition, code in codes.items()}


def _objection(broker: Broker, request: Request[AddPartitionsToTxnRequest], name: str, number: int) -> int:
    if request.version < FIRST_VERSION_OF_BROKERS and (
        name in INTERNAL_TOPICS or not broker.may(request, AclOperation.WRITE, AclResource.TOPIC, name)
    ):
        return errors.TOPIC_AUTHORIZATION_FAILED
    topic = broker.image.topics.get(name)
    return errors.NONE if topic is not None and number in topic.partitions else errors.UNKNOWN_TOPIC_OR_PARTITION


def _partitions(topics: list[AddPartitionsToTxnTopic]) -> list[TopicPartition]:
    return [(topic.name, number) for topic in topics for number in topic.partitions]


def _results(codes: Codes) -> list[AddPartitionsToTxnTopicResult]:
    return [
        AddPartitionsToTxnTopicResult(
            name, [AddPartitionsToTxnPartitionResult(number, codes[name, number]) for number in numbers]
        )
        for name, numbers in by_topic(codes).items()
    ]


def refused(request: Request[AddPartitionsToTxnRequest], error: WireError) -> AddPartitionsToTxnResponse:
    """The versions of producers have error codes for partitions only."""
    codes = dict.fromkeys(_partitions(request.body.v3_and_below_topics), error.code)
    return AddPartitionsToTxnResponse(error_code=error.code, results_by_topic_v3_and_below=_results(codes))
