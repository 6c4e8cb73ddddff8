"""Produce (0), versions 3 to 13: append one record batch to each partition named. Topics by name, from 13 on by id.

Versions 0 to 2 are advertised, because old clients infer from them whether they may compress, and refused, as in Apache
Kafka. acks: 0 is never answered (an error closes the connection), 1 is answered once the batches are written, -1 once
they are on disk (`log.flush.policy=acks`) or written (`os`). With more replicas the answer to -1 waits until the high
watermark has passed the batch (`partitions/delayed_produce.py`), for `timeout_ms` at most; further requests of the
connection are handled meanwhile. From version 8 on refusals have a message, from 10 on NOT_LEADER_OR_FOLLOWER names the
leader (KIP-951).

The first batch of a transaction in a partition waits until the transaction coordinator has verified the partition
(`transactions/verifier.py`); from version 12 on that adds the partition to the transaction (KIP-890).

A request to very many partitions is appended in portions, with other connections served in between. Its own connection
is muted meanwhile, so the batches of a producer stay in order. Two kinds are appended at once: transactional requests,
because a marker could end the transaction between verification and append, and all requests on a node with a quota of
request time, which counts only the handler's call.

`__remote_log_metadata` also needs CLUSTER_ACTION, because its records make brokers delete data.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.partition_lookup import leader_of, replica_of, topic_name
from logctl.engine.broker.partitions.delayed_produce import AfterReplication, DelayedProduce, Refuse
from logctl.engine.broker.partitions.pending_writes import AfterAppend, Lost
from logctl.engine.broker.partitions.purgatory import PortionedOperation
from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.request_codec import answer_parts
from logctl.engine.controller.names import INTERNAL_TOPICS
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.validation import RecordsRefused
from logctl.security.acl import AclOperation, AclResource
from logctl.tier.names import METADATA_TOPIC
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.produce import (
    BatchIndexAndErrorMessage,
    LeaderIdAndEpoch,
    NodeEndpoint,
    PartitionProduceData,
    PartitionProduceResponse,
    ProduceRequest,
    ProduceResponse,
    TopicProduceData,
    TopicProduceResponse,
)
from logctl.wire.records import COMPRESSION_MASK, HEADER_BYTES, LENGTH_PREFIX_BYTES, MAGIC, TRANSACTIONAL

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.transactions.produce_check import ProduceCheck

API_KEY = 0
VERSIONS = (3, 13)

ACKS: Final = (-1, 0, 1)
_ADMIN_CLIENT: Final = "__admin_client"
"""The client id that may write to internal topics; it is how Apache's own tools repair them."""
_SAYS_NOTHING_OF_THE_LOG: Final = {
    errors.CORRUPT_MESSAGE,
    errors.KAFKA_STORAGE_ERROR,
    errors.MESSAGE_TOO_LARGE,
    errors.NOT_LEADER_OR_FOLLOWER,
    errors.RECORD_LIST_TOO_LARGE,
    errors.UNKNOWN_TOPIC_OR_PARTITION,
}
"""Refusals that leave the log start offset out; all others have it in Apache Kafka."""
_NO_LEADER: Final = LeaderIdAndEpoch()
_ZSTD: Final = 4
_ZSTD_FROM: Final = 7
_PORTION: Final = 512
"""Appends in one tick: about ten milliseconds."""
_FIRST_APPEND: Final = 32
"""The appends that one counts as if it has to open the log or to create the segment file."""


@dataclass(slots=True)
class ProduceOutcome:
    """What became of one partition. `replica` is where its batch was appended, None when it was refused."""

    answer: PartitionProduceResponse
    replica: Replica | None = None
    last_offset: int = -1


Outcomes = list[tuple[TopicProduceData, list[ProduceOutcome]]]


def handle(broker: Broker, request: Request[ProduceRequest], now_ms: int) -> Answer:
    body = request.body
    if broker.client_quotas.produce is not None:
        broker.client_quotas.count_produced(request, now_ms)
    if body.acks not in ACKS:
        raise WireError(errors.INVALID_REQUIRED_ACKS, f"acks must be -1, 0 or 1, not {body.acks}")
    if broker.authorization.is_enabled:
        _check_transactional(broker, request)
    check = None if body.transactional_id is None else _transaction_check(broker, request, body.transactional_id)
    if check is not None and check.start():
        _copy_batches(body)
        check.on_done = partial(_append_verified, broker, request, check)
        return PARKED
    if check is None and broker.client_quotas.time is None and _exceeds_a_portion(broker, body):
        _copy_batches(body)
        broker.waiting.park(PortionedOperation(request, _produce_in_portions(broker, request), broker.waiting, now_ms))
        return PARKED
    return _answer(broker, request, _produce_all(broker, request, check, now_ms), now_ms)


def _answer(broker: Broker, request: Request[ProduceRequest], outcomes: Outcomes, now_ms: int) -> Answer:
    acks, waits, all_appended = request.body.acks, False, True
    topics = []
    for topic, several in outcomes:
        answers: list[PartitionProduceResponse] = []
        topics.append(TopicProduceResponse(topic.name, topic.topic_id, answers))
        for outcome in several:
            answers.append(outcome.answer)
            if outcome.replica is None:
                all_appended = False
            elif acks == -1 and outcome.replica.is_shared:
                return _add_delayed(broker, request, outcomes, now_ms)
            else:
                waits = waits or outcome.replica.must_wait(acks, outcome.last_offset)
    if acks == 0:
        return _unanswered(broker, request, outcomes)

    def without(lost: Lost) -> ProduceResponse:
        corrected = [(topic, [_unless_lost(one, lost) for one in several]) for topic, several in outcomes]
        return _response(broker, request, corrected)

    response = ProduceResponse(topics)
    if not all_appended:
        _add_leader_hints(broker, request, response)
    return AfterAppend(response, waits, without, _only(outcomes))


def _produce_all(broker: Broker, request: Request[ProduceRequest], check: ProduceCheck | None, now_ms: int) -> Outcomes:
    return [(topic, _produce_topic(broker, request, topic, check, now_ms)) for topic in request.body.topic_data]


def _produce_topic(
    broker: Broker, request: Request[ProduceRequest], topic: TopicProduceData, check: ProduceCheck | None, now_ms: int
) -> list[ProduceOutcome]:
    """Append a topic's batches. Once a batch was appended, the topic's checks are not repeated for usual batches."""
    outcomes, checked_id, refused_batches = [], b"", request.peer.refused_batches
    for data in topic.partition_data:
        replica = broker.replicas.get_by_id(checked_id, data.index) if checked_id else None
        if replica is not None and data.records and not _attributes(data.records) & TRANSACTIONAL:
            outcome = _append(broker, request, replica, data, now_ms)
        else:
            outcome = _check_and_append(broker, request, topic, data, check, now_ms)
            if outcome.replica is not None and request.version >= _ZSTD_FROM and not refused_batches.refusals:
                checked_id = outcome.replica.topic_id
        if outcome.replica is None:
            checked_id = b""
            _note_refusal(request, topic, data, outcome)
        outcomes.append(outcome)
    return outcomes


def _note_refusal(
    request: Request[ProduceRequest], topic: TopicProduceData, data: PartitionProduceData, outcome: ProduceOutcome
) -> None:
    partition = topic.name, topic.topic_id, data.index
    request.peer.refused_batches.record(partition, data.records, outcome.answer.error_code)


def _exceeds_a_portion(broker: Broker, body: ProduceRequest) -> bool:
    count = sum(len(topic.partition_data) for topic in body.topic_data)
    if count * _FIRST_APPEND <= _PORTION or count > _PORTION:
        return count > _PORTION
    return sum(_cost(broker, topic, data) for topic in body.topic_data for data in topic.partition_data) > _PORTION


def _cost(broker: Broker, topic: TopicProduceData, data: PartitionProduceData) -> int:
    """The share of a portion that this batch takes."""
    replica = broker.replicas.get_by_id(topic.topic_id, data.index) or broker.replicas.get(topic.name, data.index)
    return 1 if replica is None or (replica.awake and replica.log.active.exists) else _FIRST_APPEND


def _produce_in_portions(broker: Broker, request: Request[ProduceRequest]) -> Iterator[None]:
    """Append a portion in each step. The last step responds, when all batches are written."""
    outcomes: Outcomes = []
    appended: list[tuple[list[ProduceOutcome], int, int, int]] = []
    spent, now_ms = 0, broker.clock()
    for topic in request.body.topic_data:
        outcomes.append((topic, several := []))
        for data in topic.partition_data:
            if spent >= _PORTION:
                yield
                spent, now_ms = 0, broker.clock()
            spent += _cost(broker, topic, data)
            several.append(_check_and_append(broker, request, topic, data, None, now_ms))
            if (replica := several[-1].replica) is not None:
                appended.append((several, len(several) - 1, replica.leader_epoch, replica.discard_count))
            else:
                _note_refusal(request, topic, data, several[-1])
    staged = broker.appends.staged
    while staged and staged is broker.appends.staged:  # a write replaces the list
        yield
    for several, number, leader_epoch, discard_count in appended:
        outcome = several[number]
        if code := _error_since_append(outcome, request.body.acks, leader_epoch, discard_count):
            several[number] = ProduceOutcome(_kept(outcome, WireError(code)))
    broker.reply(request, _answer(broker, request, outcomes, broker.clock()))


def _error_since_append(outcome: ProduceOutcome, acks: int, leader_epoch: int, discard_count: int) -> int:
    """The error code of a batch of an earlier tick, given what its replica had then; 0 if it may be acknowledged."""
    replica = outcome.replica
    assert replica is not None
    if replica.fenced or replica.discard_count != discard_count:
        return errors.KAFKA_STORAGE_ERROR
    if acks != -1:
        return errors.NONE
    if replica.refusal or replica.leader_epoch != leader_epoch:
        return replica.refusal or errors.NOT_LEADER_OR_FOLLOWER
    if replica.short_of_isr and replica.high_watermark <= outcome.last_offset:
        return errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND
    return errors.NONE


def _transaction_check(broker: Broker, request: Request[ProduceRequest], transactional_id: str) -> ProduceCheck:
    """With the transactional batches that will not be refused anyway."""
    from logctl.engine.broker.transactions.produce_check import ProduceCheck

    check = ProduceCheck(broker, transactional_id, request.version)
    for topic in request.body.topic_data:
        for data in topic.partition_data:
            if data.records and _attributes(data.records) & TRANSACTIONAL:
                with suppress(WireError):
                    name = topic_name(broker.image, topic.name, topic.topic_id)
                    replica = _replica_for(broker, request, name, data.index)
                    replica.check_serving()
                    check.add(replica, data.records)
    return check


def _copy_batches(body: ProduceRequest) -> None:
    """Keep the batches of a parked request: the receive buffer is used again after this tick."""
    for topic in body.topic_data:
        for data in topic.partition_data:
            data.records = data.records and memoryview(bytearray(data.records))


def _append_verified(broker: Broker, request: Request[ProduceRequest], check: ProduceCheck) -> None:
    """The response waits as for acks=all: it is not with its connection yet, and must still report a failed write."""
    now_ms, check.on_done = broker.clock(), None
    outcomes = _produce_all(broker, request, check, now_ms)
    if request.body.acks == 0:
        broker.reply(request, AfterAppend(None, waits=False, without=lambda lost: None))
    elif any(outcome.replica is not None for _, several in outcomes for outcome in several):
        broker.reply(request, _add_delayed(broker, request, outcomes, now_ms))
    else:
        answers = [(topic, [outcome.answer for outcome in several]) for topic, several in outcomes]
        broker.reply(request, _response(broker, request, answers))


def _check_transactional(broker: Broker, request: Request[ProduceRequest]) -> None:
    """Whether a batch belongs to a transaction is what the batch says, and not whether the request has a transactional
    id. Raises WireError."""
    transactional_id = request.body.transactional_id
    batches = (data.records for topic in request.body.topic_data for data in topic.partition_data)
    if any(batch and _attributes(batch) & TRANSACTIONAL for batch in batches) and (
        transactional_id is None
        or not broker.may(request, AclOperation.WRITE, AclResource.TRANSACTIONAL_ID, transactional_id)
    ):
        raise WireError(errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)


def _add_delayed(broker: Broker, request: Request[ProduceRequest], outcomes: Outcomes, now_ms: int) -> AfterReplication:
    """Some of the batches are copied by others: the answer waits for them."""

    def make(broken: Mapping[tuple[int, int], WireError]) -> list[Any]:
        answers = []
        for place, (topic, several) in enumerate(outcomes):
            errors_of = [broken.get((place, number)) for number in range(len(several))]
            kept = [_kept(one, error) for one, error in zip(several, errors_of, strict=True)]
            answers.append((topic, kept))
        return answer_parts(request, _response(broker, request, answers))

    delayed = DelayedProduce(now_ms + max(0, request.body.timeout_ms), make)
    delayed.await_all(
        [
            ((place, number), outcome.replica, outcome.last_offset)
            for place, (_, several) in enumerate(outcomes)
            for number, outcome in enumerate(several)
            if outcome.replica is not None
        ]
    )
    only = _only(outcomes)
    return AfterReplication(delayed, only, None if only is None else _refuse(broker, request))


def _refuse(broker: Broker, request: Request[ProduceRequest]) -> Refuse:
    """How requests like this one, with one batch each, are answered when it turns out later that it failed."""
    topic = request.body.topic_data[0]
    place = TopicProduceData(topic.name, topic.topic_id)
    like: Request[Any] = Request(
        request.api_key, request.version, 0, request.client_id, None, request.peer, request.received_ms
    )  # without the batch, which lies in a buffer that is used again

    def refuse(correlation_id: int, index: int, error: WireError) -> bytes:
        response = _response(broker, like, [(place, [_failed(index, error)])])
        return b"".join(answer_parts(replace(like, correlation_id=correlation_id), response))

    return refuse


def _kept(outcome: ProduceOutcome, error: WireError | None) -> PartitionProduceResponse:
    if error is None or outcome.replica is None:
        return outcome.answer
    return _failed(outcome.answer.index, error)


def refused(request: Request[ProduceRequest], error: WireError) -> ProduceResponse | None:
    """Every partition of the request is answered with the error; with acks=0 the connection is closed."""
    if request.body.acks == 0:
        return None
    return ProduceResponse(
        responses=[
            TopicProduceResponse(one.name, one.topic_id, [_failed(data.index, error) for data in one.partition_data])
            for one in request.body.topic_data
        ]
    )


def _check_and_append(
    broker: Broker,
    request: Request[ProduceRequest],
    topic: TopicProduceData,
    data: PartitionProduceData,
    check: ProduceCheck | None,
    now_ms: int,
) -> ProduceOutcome:
    try:
        name = topic_name(broker.metadata.image, topic.name, topic.topic_id)
        replica = _replica_for(broker, request, name, data.index)
        _check_batch(request.version, data.records)
        request.peer.refused_batches.check((topic.name, topic.topic_id, data.index), data.records)
        if _attributes(data.records) & TRANSACTIONAL:
            if check is None:
                raise WireError(errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
            replica.check_serving()
            check.admit(replica, data.records)
    except WireError as error:
        return ProduceOutcome(_failed(data.index, error))
    return _append(broker, request, replica, data, now_ms)


def _append(
    broker: Broker, request: Request[ProduceRequest], replica: Replica, data: PartitionProduceData, now_ms: int
) -> ProduceOutcome:
    if (client := request.peer.client) is not None:
        client.produced[replica.topic].pending += len(data.records)
    try:
        appended = replica.append(data.records, request.body.acks, now_ms)
    except DiskFault as fault:
        _count_unappended(broker, replica, errors.KAFKA_STORAGE_ERROR)
        return ProduceOutcome(_failed(data.index, WireError(errors.KAFKA_STORAGE_ERROR, fault.message)))
    except WireError as error:
        _count_unappended(broker, replica, error.code)
        answer = _failed(data.index, error)
        if error.code not in _SAYS_NOTHING_OF_THE_LOG and _is_one_batch(data.records):
            answer.log_start_offset = replica.log.start_offset
        return ProduceOutcome(answer)
    if appended.duplicate:
        _count_unappended(broker, replica, errors.NONE)
    base_offset, last_offset, time_ms, start_offset, _ = appended
    answer = PartitionProduceResponse(data.index, errors.NONE, base_offset, time_ms, start_offset, [], None, _NO_LEADER)
    return ProduceOutcome(answer, replica, last_offset)


def _count_unappended(broker: Broker, replica: Replica, code: int) -> None:
    """The replica counts only appended batches, because the fast path leaves all others to this handler."""
    if broker.appends.traffic is not None:
        broker.appends.traffic[replica.topic_id].not_appended(code)


def _replica_for(broker: Broker, request: Request[ProduceRequest], name: str, partition: int) -> Replica:
    if not broker.may(request, AclOperation.WRITE, AclResource.TOPIC, name):
        raise WireError(errors.TOPIC_AUTHORIZATION_FAILED)
    replica = replica_of(broker, name, partition)
    if name in INTERNAL_TOPICS and request.client_id != _ADMIN_CLIENT:
        raise WireError(errors.INVALID_TOPIC_EXCEPTION, f"Clients may not write to the internal topic {name}")
    if name == METADATA_TOPIC and not broker.authorization.may_on_cluster(request, AclOperation.CLUSTER_ACTION):
        raise WireError(errors.TOPIC_AUTHORIZATION_FAILED, f"Only brokers may write to topic {name}")
    return replica


def _check_batch(version: int, records: memoryview | None) -> None:
    """What depends on the request rather than on the log; the log judges the rest."""
    if not records:
        raise WireError(errors.INVALID_RECORD, "The request has no record batch for this partition")
    if _attributes(records) & COMPRESSION_MASK == _ZSTD and version < _ZSTD_FROM:
        message = f"zstd needs Produce version {_ZSTD_FROM} or later; this request has version {version}"
        raise WireError(errors.UNSUPPORTED_COMPRESSION_TYPE, message)


def _attributes(records: memoryview) -> int:
    """The attributes of a batch; 0 for what is none."""
    return records[22] if len(records) >= HEADER_BYTES and records[16] == MAGIC else 0


def _is_one_batch(records: memoryview) -> bool:
    """Whether it was a batch of our format, and not what lies in it, that the log refused."""
    size = LENGTH_PREFIX_BYTES + int.from_bytes(records[8:12], "big", signed=True)
    return len(records) > 16 and records[16] == MAGIC and size <= len(records) < size + HEADER_BYTES


def _failed(index: int, error: WireError) -> PartitionProduceResponse:
    several = error.record_errors if isinstance(error, RecordsRefused) else ()
    return PartitionProduceResponse(
        index,
        error.code,
        base_offset=-1,
        record_errors=[BatchIndexAndErrorMessage(place, message) for place, message in several],
        error_message=error.message,
    )


def _unless_lost(outcome: ProduceOutcome, lost: Lost) -> PartitionProduceResponse:
    if outcome.replica is None or not lost(outcome.replica):
        return outcome.answer
    message = "The partition's disk failed; the batch may not have been stored"
    return _failed(outcome.answer.index, WireError(errors.KAFKA_STORAGE_ERROR, message))


def _response(
    broker: Broker,
    request: Request[ProduceRequest],
    answers: list[tuple[TopicProduceData, list[PartitionProduceResponse]]],
) -> ProduceResponse:
    response = ProduceResponse(
        responses=[TopicProduceResponse(topic.name, topic.topic_id, several) for topic, several in answers]
    )
    _add_leader_hints(broker, request, response)
    return response


def _add_leader_hints(broker: Broker, request: Request[ProduceRequest], response: ProduceResponse) -> None:
    """Name the leaders of the partitions that this node does not lead, with their addresses (KIP-951).

    A topic may have been deleted while the response waited; its partitions get no hint.
    """
    named: dict[int, NodeEndpoint] = {}
    for topic in response.responses:
        for answer in topic.partition_responses:
            if answer.error_code != errors.NOT_LEADER_OR_FOLLOWER or request.version < 10:
                continue
            name = broker.image.topic_names.get(topic.topic_id, topic.name)
            if (leader := leader_of(broker, request, name, answer.index)) is not None:
                answer.current_leader = LeaderIdAndEpoch(leader.node_id, leader.epoch)
                if leader.host:
                    named[leader.node_id] = NodeEndpoint(leader.node_id, leader.host, leader.port, leader.rack)
    response.node_endpoints = list(named.values())


def _unanswered(broker: Broker, request: Request[ProduceRequest], outcomes: Outcomes) -> Answer:
    """acks=0: there is no response, so an error closes the connection, as in Apache Kafka."""
    flat = [outcome for _, several in outcomes for outcome in several]
    for outcome in flat:
        if outcome.replica is None:
            peer, why = request.peer, errors.describe(outcome.answer.error_code).name
            address = f"{peer.host}:{peer.port}"
            broker.log_event(
                "connection", f"Closed the connection of {address}: its produce request with acks=0 failed with {why}"
            )
            return None
    replicas = [outcome.replica for outcome in flat]

    def without(lost: Lost) -> ProduceResponse | None:
        return None if any(lost(one) for one in replicas if one is not None) else ProduceResponse()

    return AfterAppend(None, waits=False, without=without, only=_only(outcomes))


def _only(outcomes: Outcomes) -> Replica | None:
    """Return the replica of a request with a single batch, if the batch was appended."""
    several = outcomes[0][1] if len(outcomes) == 1 else []
    return several[0].replica if len(several) == 1 else None
