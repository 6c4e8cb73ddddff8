"""TxnOffsetCommit (28), versions 0 to 6: offsets of a group that count when the producer's transaction commits.

From version 3 on the request may name a member, whose generation or epoch is then checked (KIP-447). The transaction
coordinator verifies the write first; from version 5 on that also adds the group to the transaction (KIP-890). Version 6
names topics by id. The response leaves when the offsets are durable.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.coordinators.delayed_reply import Later, caller_of
from logctl.engine.broker.groups.names import OFFSETS_TOPIC
from logctl.engine.broker.handlers.offset_commit import failed_topic, known_topics, merged
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.transactions.shard import ProducerIdentity
from logctl.engine.broker.transactions.transaction import Codes
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
    OffsetCommitResponse,
)
from logctl.wire.messages.txn_offset_commit import (
    TxnOffsetCommitRequest,
    TxnOffsetCommitResponse,
    TxnOffsetCommitResponsePartition,
    TxnOffsetCommitResponseTopic,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 28
VERSIONS = (0, 6)

FIRST_VERSION_THAT_ADDS: Final = 5
_IN_OLDER_VERSIONS: Final = {
    errors.COORDINATOR_LOAD_IN_PROGRESS: (2, errors.COORDINATOR_NOT_AVAILABLE),
    errors.TRANSACTION_ABORTABLE: (4, errors.INVALID_TXN_STATE),
    errors.STALE_MEMBER_EPOCH: (6, errors.ILLEGAL_GENERATION),
}
"""For an error code: the first version that has it, and the code of the versions before."""
_FROM_VERIFICATION: Final = {
    errors.NETWORK_EXCEPTION: errors.COORDINATOR_LOAD_IN_PROGRESS,
    errors.CONCURRENT_TRANSACTIONS: errors.COORDINATOR_LOAD_IN_PROGRESS,
    errors.UNKNOWN_TOPIC_OR_PARTITION: errors.COORDINATOR_NOT_AVAILABLE,
}
"""Codes after which every client retries."""


def handle(broker: Broker, request: Request[TxnOffsetCommitRequest], now_ms: int) -> Answer:
    body = request.body
    broker.require(request, AclOperation.WRITE, AclResource.TRANSACTIONAL_ID, body.transactional_id)
    broker.require(request, AclOperation.READ, AclResource.GROUP, body.group_id)
    commit = _as_offset_commit(body)
    commit.topics, failed = known_topics(broker, request, commit.topics)
    if not commit.topics:
        return _response(request, OffsetCommitResponse(topics=failed))
    reply = Later(broker, request, lambda response: _response(request, merged(response, failed)))
    producer = ProducerIdentity(body.transactional_id, body.producer_id, body.producer_epoch)

    def fail(code: int) -> None:
        reply(OffsetCommitResponse(topics=[failed_topic(topic, code) for topic in commit.topics]))

    def append(codes: Codes) -> None:
        code = max(codes.values(), default=errors.NONE)
        try:
            if code:
                raise WireError(_FROM_VERIFICATION.get(code, code))
            _commit(broker, request, commit, reply)
        except WireError as error:
            fail(error.code)

    try:
        replica = broker.groups.coordinator(body.group_id).replica
    except WireError as error:
        fail(error.code)
        return PARKED
    adds = request.version >= FIRST_VERSION_THAT_ADDS
    if broker.verifier.is_needed(replica, producer.producer_id, producer.epoch, adds=adds):
        broker.verifier.verify(producer, [replica], append, adds=adds)
    else:
        append({(OFFSETS_TOPIC, replica.partition): errors.NONE})
    return PARKED


def _commit(
    broker: Broker, request: Request[TxnOffsetCommitRequest], commit: OffsetCommitRequest, reply: Later
) -> None:
    """Raises WireError."""
    producer_id, epoch = request.body.producer_id, request.body.producer_epoch
    producers = broker.groups.coordinator(commit.group_id).replica.log.producers
    if producer_id < 0 or epoch < 0 or producers.is_fenced(producer_id, epoch):
        raise WireError(errors.INVALID_PRODUCER_EPOCH)
    caller = caller_of(broker, request)
    broker.groups.run(
        commit.group_id,
        broker.clock(),
        reply,
        lambda shard, result: shard.commit_in_transaction(result, caller, commit, producer_id, epoch),
    )


def _as_offset_commit(body: TxnOffsetCommitRequest) -> OffsetCommitRequest:
    topics = [
        OffsetCommitRequestTopic(
            topic.name,
            topic.topic_id,
            [
                OffsetCommitRequestPartition(
                    partition.partition_index,
                    partition.committed_offset,
                    partition.committed_leader_epoch,
                    partition.committed_metadata,
                )
                for partition in topic.partitions
            ],
        )
        for topic in body.topics
    ]
    return OffsetCommitRequest(
        body.group_id, body.generation_id_or_member_epoch, body.member_id, body.group_instance_id, topics=topics
    )


def _response(request: Request[TxnOffsetCommitRequest], response: OffsetCommitResponse) -> TxnOffsetCommitResponse:
    def code_for(code: int) -> int:
        since, older = _IN_OLDER_VERSIONS.get(code, (0, code))
        return code if request.version >= since else older

    topics = [
        TxnOffsetCommitResponseTopic(
            topic.name,
            topic.topic_id,
            [
                TxnOffsetCommitResponsePartition(partition.partition_index, code_for(partition.error_code))
                for partition in topic.partitions
            ],
        )
        for topic in response.topics
    ]
    return TxnOffsetCommitResponse(topics=topics)


def refused(request: Request[TxnOffsetCommitRequest], error: WireError) -> TxnOffsetCommitResponse:
    """Every partition gets the error."""
    topics = [failed_topic(topic, error.code) for topic in _as_offset_commit(request.body).topics]
    return _response(request, OffsetCommitResponse(topics=topics))
