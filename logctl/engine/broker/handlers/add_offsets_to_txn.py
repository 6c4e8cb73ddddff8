"""AddOffsetsToTxn (25), versions 0 to 4: add a group's partition of `__consumer_offsets` to a transaction.

Producers of the older protocol send it before TxnOffsetCommit. The response leaves when the transaction's record is
durable.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.groups.names import OFFSETS_TOPIC
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.transactions.shard import ProducerIdentity
from logctl.engine.broker.transactions.transaction import Codes
from logctl.engine.broker.transactions.verifier import add_or_verify
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.messages.add_offsets_to_txn import AddOffsetsToTxnRequest, AddOffsetsToTxnResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 25
VERSIONS = (0, 4)

FIRST_VERSION_WITH_FENCED: Final = 2


def handle(broker: Broker, request: Request[AddOffsetsToTxnRequest], now_ms: int) -> Answer:
    body = request.body
    broker.require(request, AclOperation.WRITE, AclResource.TRANSACTIONAL_ID, body.transactional_id)
    broker.require(request, AclOperation.READ, AclResource.GROUP, body.group_id)
    partition = OFFSETS_TOPIC, broker.groups.partition_of(body.group_id)

    def respond(codes: Codes) -> None:
        code = codes[partition]
        if code == errors.PRODUCER_FENCED and request.version < FIRST_VERSION_WITH_FENCED:
            code = errors.INVALID_PRODUCER_EPOCH
        broker.reply(request, AddOffsetsToTxnResponse(error_code=code))

    producer = ProducerIdentity(body.transactional_id, body.producer_id, body.producer_epoch)
    add_or_verify(broker, producer, [partition], respond, version=0)
    return PARKED
