"""EndTxn (26), versions 0 to 5: commit or abort a transaction.

The response leaves when the decision is durable; the markers follow, also after a crash. Version 5 belongs to
transaction.version 2 (KIP-890): its response has the next epoch, or a new producer id when the epochs have run out.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.transactions.shard import ProducerIdentity
from logctl.engine.broker.transactions.transaction import EPOCH_PER_TRANSACTION
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.messages.end_txn import EndTxnRequest, EndTxnResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 26
VERSIONS = (0, 5)

FIRST_VERSION_WITH_FENCED: Final = 2
FIRST_VERSION_WITH_EPOCH: Final = 5


def handle(broker: Broker, request: Request[EndTxnRequest], now_ms: int) -> Answer:
    body = request.body
    broker.require(request, AclOperation.WRITE, AclResource.TRANSACTIONAL_ID, body.transactional_id)

    def respond(code: int, successor: ProducerIdentity) -> None:
        if code == errors.PRODUCER_FENCED and request.version < FIRST_VERSION_WITH_FENCED:
            code = errors.INVALID_PRODUCER_EPOCH
        response = EndTxnResponse(error_code=code)
        if not code:
            response.producer_id, response.producer_epoch = successor.producer_id, successor.epoch
        broker.reply(request, response)

    producer = ProducerIdentity(body.transactional_id, body.producer_id, body.producer_epoch)
    version = EPOCH_PER_TRANSACTION if request.version >= FIRST_VERSION_WITH_EPOCH else 0
    broker.transactions.submit(
        body.transactional_id,
        lambda shard, result: shard.end(result, producer, commit=body.committed, version=version),
        respond,
        now_ms,
    )
    return PARKED
