"""DeleteRecords (21), versions 0 to 2: deletes the oldest records of partitions.

The log start offset becomes the given offset, or the high watermark for -1. Records before it cannot be read any more,
also in the middle of a batch; whole segments are deleted with the next retention check. An offset below the log start
offset changes nothing. Refused: above the high watermark or negative (OFFSET_OUT_OF_RANGE), a topic that is compacted
only (POLICY_VIOLATION), an internal topic or `__remote_log_metadata` (INVALID_TOPIC_EXCEPTION). The new log start
offset is on disk before it takes effect, so a crash does not bring the records back; if the disk refuses, nothing is
deleted (KAFKA_STORAGE_ERROR).

The answer also waits until every unfenced follower and every eligible leader replica has the same log start offset on
disk, so a new leader does not bring the records back either. If that takes longer than `timeout_ms`, the answer is
REQUEST_TIMED_OUT with the lowest log start offset; the records are deleted on the leader nevertheless.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.broker.partition_lookup import replica_of
from logctl.engine.broker.partitions.purgatory import DelayedOperation
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.controller.names import INTERNAL_TOPICS
from logctl.security.acl import AclOperation, AclResource
from logctl.tier.names import METADATA_TOPIC
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.delete_records import (
    DeleteRecordsPartition,
    DeleteRecordsPartitionResult,
    DeleteRecordsRequest,
    DeleteRecordsResponse,
    DeleteRecordsTopicResult,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica

API_KEY = 21
VERSIONS = (0, 2)

HIGH_WATERMARK: Final = -1
_UNKNOWN: Final = -1


def handle(broker: Broker, request: Request[DeleteRecordsRequest], now_ms: int) -> Answer:
    cuts: list[Cut] = []
    response = DeleteRecordsResponse(
        topics=[
            DeleteRecordsTopicResult(
                topic.name, [_result(broker, request, topic.name, one, cuts) for one in topic.partitions]
            )
            for topic in request.body.topics
        ]
    )
    wanted = {cut.replica: cut.offset for cut in sorted(cuts, key=lambda cut: cut.offset)}
    unchanged = broker.replicas.notes.raise_start_offsets(wanted)
    for cut in cuts:
        if cut.replica in unchanged:
            cut.result.error_code, cut.result.low_watermark = errors.KAFKA_STORAGE_ERROR, _UNKNOWN
    cuts = [cut for cut in cuts if cut.replica not in unchanged]
    for cut in cuts:
        broker.waiting.stir(cut.replica)
    waiting = DelayedDeleteRecords(broker, request, response, cuts, now_ms + request.body.timeout_ms)
    if waiting.is_done():
        return response
    broker.waiting.park(waiting)
    return PARKED


class Cut(NamedTuple):
    """A log whose start offset rises, on all its replicas."""

    replica: Replica
    offset: int
    leader_epoch: int
    result: DeleteRecordsPartitionResult


class DelayedDeleteRecords(DelayedOperation):
    """A deletion that followers have not confirmed yet."""

    __slots__ = ("_broker", "_open", "_response")

    def __init__(
        self,
        broker: Broker,
        request: Request[DeleteRecordsRequest],
        response: DeleteRecordsResponse,
        cuts: list[Cut],
        deadline_ms: int,
    ) -> None:
        super().__init__(request, [cut.replica for cut in cuts], deadline_ms)
        self._broker = broker
        self._response = response
        self._open = cuts

    def is_done(self) -> bool:
        self._open = [cut for cut in self._open if not self._is_known(cut)]
        return not self._open

    def _is_known(self, cut: Cut) -> bool:
        replica, result = cut.replica, cut.result
        if replica.refusal or replica.leader_epoch != cut.leader_epoch:
            result.error_code = replica.refusal or errors.NOT_LEADER_OR_FOLLOWER
            result.low_watermark = _UNKNOWN
            return True
        image = self._broker.metadata.image
        unfenced = {broker.broker_id for broker in image.brokers.values() if not broker.fenced}
        eligible = image.topics[replica.topic].partitions[replica.partition].holders
        result.low_watermark = replica.lowest_start(unfenced.union(eligible))
        return result.low_watermark >= cut.offset

    def attempt(self, now_ms: int) -> bool:
        if not self.is_done():
            return False
        self._broker.reply(self.request, self._response)
        return True

    def give_up(self, now_ms: int) -> None:
        self.is_done()
        for cut in self._open:
            cut.result.error_code = errors.REQUEST_TIMED_OUT
        self._broker.reply(self.request, self._response)


def refused(request: Request[DeleteRecordsRequest], error: WireError) -> DeleteRecordsResponse:
    """Every partition of the request is answered with the error."""
    return DeleteRecordsResponse(
        topics=[
            DeleteRecordsTopicResult(topic.name, [_failed(one, error.code) for one in topic.partitions])
            for topic in request.body.topics
        ]
    )


def _result(
    broker: Broker,
    request: Request[DeleteRecordsRequest],
    topic: str,
    asked: DeleteRecordsPartition,
    cuts: list[Cut],
) -> DeleteRecordsPartitionResult:
    try:
        broker.require(request, AclOperation.DELETE, AclResource.TOPIC, topic)
        if topic in INTERNAL_TOPICS or topic == METADATA_TOPIC:
            raise WireError(errors.INVALID_TOPIC_EXCEPTION)
        replica = replica_of(broker, topic, asked.partition_index)
        replica.check_serving()
        offset = _checked_offset(replica, asked.offset)
    except WireError as error:
        return _failed(asked, error.code)
    result = DeleteRecordsPartitionResult(asked.partition_index, replica.log.start_offset, errors.NONE)
    cuts.append(Cut(replica, offset, replica.leader_epoch, result))
    return result


def _checked_offset(replica: Replica, wanted: int) -> int:
    """The offset at which the log is to begin. Raises WireError."""
    log = replica.log
    if log.config.compacts and not log.config.deletes:
        raise WireError(errors.POLICY_VIOLATION)
    offset = replica.high_watermark if wanted == HIGH_WATERMARK else wanted
    if not 0 <= offset <= replica.high_watermark:
        raise WireError(errors.OFFSET_OUT_OF_RANGE)
    return offset


def _failed(asked: DeleteRecordsPartition, code: int) -> DeleteRecordsPartitionResult:
    return DeleteRecordsPartitionResult(asked.partition_index, _UNKNOWN, code)
