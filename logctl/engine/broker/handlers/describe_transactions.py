"""DescribeTransactions (65), version 0: state, producer and partitions of transactional ids.

Each id has its own error code. Partitions that have their marker already, and topics that the sender may not describe,
are left out.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.coordinators.delayed_reply import Later, answer_when_durable
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.transactions.transaction import Transaction, by_topic
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_transactions import (
    DescribeTransactionsRequest,
    DescribeTransactionsResponse,
    TopicData,
    TransactionState,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 65
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[DescribeTransactionsRequest], now_ms: int) -> Answer:
    coordinators, states = [], []
    for transactional_id in request.body.transactional_ids:
        try:
            broker.require(request, AclOperation.DESCRIBE, AclResource.TRANSACTIONAL_ID, transactional_id)
            if not transactional_id:
                raise WireError(errors.INVALID_REQUEST)
            coordinator = broker.transactions.coordinator(transactional_id)
            coordinators.append(coordinator)
            transaction = coordinator.shard.transactions.get(transactional_id)
            if transaction is None:
                raise WireError(errors.TRANSACTIONAL_ID_NOT_FOUND)
            states.append(_described(broker, request, transaction))
        except WireError as error:
            states.append(TransactionState(error.code, transactional_id))
    response = DescribeTransactionsResponse(transaction_states=states)
    answer_when_durable(coordinators, Later(broker, request), response, now_ms)
    return PARKED


def _described(
    broker: Broker, request: Request[DescribeTransactionsRequest], transaction: Transaction
) -> TransactionState:
    partitions = transaction.partitions if transaction.unmarked is None else transaction.unmarked
    topics = [
        TopicData(name, numbers)
        for name, numbers in by_topic(partitions).items()
        if broker.shows(request, AclResource.TOPIC, name)
    ]
    return TransactionState(
        errors.NONE,
        transaction.transactional_id,
        transaction.state.label,
        transaction.timeout_ms,
        transaction.started_ms,
        transaction.producer_id,
        transaction.epoch,
        topics,
    )


def refused(request: Request[DescribeTransactionsRequest], error: WireError) -> DescribeTransactionsResponse:
    """Every id gets the error."""
    states = [TransactionState(error.code, transactional_id) for transactional_id in request.body.transactional_ids]
    return DescribeTransactionsResponse(transaction_states=states)
