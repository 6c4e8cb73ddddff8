"""ListOffsets (2), versions 1 to 11: the offset that belongs to a point in time.

A timestamp of 0 or more asks for the first record of that time or later. Negative values have a meaning, each from some
version on: -1 the end of what the client may read, -2 the beginning, -3 (from 7 on) the record with the greatest
timestamp, -4 (8, KIP-405) the beginning of what is on this node, -5 (9, KIP-1005) the end and -6 (11) the beginning of
what has and has not been moved to remote storage. A log that is not tiered answers -5 and -6 with no
offset. In older versions these values get UNSUPPORTED_VERSION.

An offset that is not there is -1, without an error. With `read_committed` (from version 2 on) the end is the last
stable offset. A search in remote storage may take `timeout_ms`, or without that field
`remote.list.offsets.request.timeout.ms`; its partition then gets REQUEST_TIMED_OUT.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.broker.partition_lookup import replica_of
from logctl.engine.broker.partitions.purgatory import DelayedOperation, WatchKey
from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.broker.portions import FILE_READ_US, Work, in_portions, log_access_us
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.broker.tiering.faults import ReadPending
from logctl.engine.log.disk import DiskFault
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.list_offsets import (
    ListOffsetsPartition,
    ListOffsetsPartitionResponse,
    ListOffsetsRequest,
    ListOffsetsResponse,
    ListOffsetsTopicResponse,
)
from logctl.wire.special_timestamps import (
    EARLIEST,
    EARLIEST_LOCAL,
    EARLIEST_PENDING_UPLOAD,
    LATEST,
    LATEST_TIERED,
    MAX_TIMESTAMP,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.tiering.offset_lookup import OffsetLookup
    from logctl.engine.log.log import Log

API_KEY = 2
VERSIONS = (1, 11)

_UNDERSTOOD_FROM: Final = {
    LATEST: 1,
    EARLIEST: 1,
    MAX_TIMESTAMP: 7,
    EARLIEST_LOCAL: 8,
    LATEST_TIERED: 9,
    EARLIEST_PENDING_UPLOAD: 11,
}

READ_COMMITTED: Final = 1


class FoundOffset(NamedTuple):
    """An answer; -1 stands for unknown in each place."""

    offset: int = -1
    timestamp: int = -1
    leader_epoch: int = -1


NOTHING: Final = FoundOffset()


def handle(broker: Broker, request: Request[ListOffsetsRequest], now_ms: int) -> Answer:
    return in_portions(broker, request, _list(broker, request, now_ms), now_ms)


def _list(broker: Broker, request: Request[ListOffsetsRequest], now_ms: int) -> Work:
    listing = OffsetListing(broker, request)
    yield from listing.look_up()
    if broker.tier is None or listing.is_complete():  # a remote read may have ended between two portions
        return listing.response
    timeout_ms = request.body.timeout_ms
    timeout_ms = timeout_ms if timeout_ms > 0 else broker.settings.integer("remote.list.offsets.request.timeout.ms")
    broker.waiting.park(DelayedListOffsets(listing, [broker.tier.progress, *listing.lookups], now_ms + timeout_ms))
    return PARKED


def refused(request: Request[ListOffsetsRequest], error: WireError) -> ListOffsetsResponse:
    """Every partition of the request is answered with the error."""
    return ListOffsetsResponse(
        topics=[
            ListOffsetsTopicResponse(topic.name, [_failed(one, error.code) for one in topic.partitions])
            for topic in request.body.topics
        ]
    )


class OffsetListing:
    """One request. In `response`, a partition has REQUEST_TIMED_OUT until it is answered."""

    def __init__(self, broker: Broker, request: Request[ListOffsetsRequest]) -> None:
        self.broker = broker
        self.request = request
        self.response = ListOffsetsResponse()
        self.lookups: dict[Replica, OffsetLookup] = {}
        self._open: list[tuple[str, ListOffsetsPartition, ListOffsetsPartitionResponse]] = []
        self._times_named = Counter(
            (topic.name, asked.partition_index) for topic in request.body.topics for asked in topic.partitions
        )

    def look_up(self) -> Iterator[int]:
        """Try each partition once, after yielding its cost."""
        for topic in self.request.body.topics:
            answers = [_failed(asked, errors.REQUEST_TIMED_OUT) for asked in topic.partitions]
            self.response.topics.append(ListOffsetsTopicResponse(topic.name, answers))
            for asked, answer in zip(topic.partitions, answers, strict=True):
                search_us = 0 if asked.timestamp in (EARLIEST, LATEST) else FILE_READ_US
                yield log_access_us(self.broker, topic.name, asked.partition_index) + search_us
                if not self._answer(topic.name, asked, answer):
                    self._open.append((topic.name, asked, answer))

    def is_complete(self) -> bool:
        """Try the partitions that wait for remote storage again, and return whether all are answered."""
        self._open = [partition for partition in self._open if not self._answer(*partition)]
        return not self._open

    def _answer(self, topic: str, asked: ListOffsetsPartition, answer: ListOffsetsPartitionResponse) -> bool:
        try:
            replica = self._replica(topic, asked)
            committed = self.request.body.isolation_level == READ_COMMITTED
            up_to = replica.last_stable_offset if committed else replica.high_watermark
            answer.offset, answer.timestamp, answer.leader_epoch = self._find(replica, asked.timestamp, up_to)
            answer.error_code = errors.NONE
        except ReadPending:
            return False
        except WireError as error:
            answer.error_code = error.code
        except DiskFault:
            answer.error_code = errors.KAFKA_STORAGE_ERROR
        return True

    def _replica(self, topic: str, asked: ListOffsetsPartition) -> Replica:
        request = self.request
        if not self.broker.may(request, AclOperation.DESCRIBE, AclResource.TOPIC, topic):
            raise WireError(errors.TOPIC_AUTHORIZATION_FAILED)
        if self._times_named[topic, asked.partition_index] > 1:
            raise WireError(errors.INVALID_REQUEST)
        if asked.timestamp < 0 and request.version < _UNDERSTOOD_FROM.get(asked.timestamp, request.version + 1):
            raise WireError(errors.UNSUPPORTED_VERSION)
        replica = replica_of(self.broker, topic, asked.partition_index)
        replica.check_serving(asked.current_leader_epoch)
        if not replica.is_established and asked.timestamp not in (EARLIEST, EARLIEST_LOCAL):
            raise WireError(errors.OFFSET_NOT_AVAILABLE if request.version >= 5 else errors.LEADER_NOT_AVAILABLE)
        return replica

    def _find(self, replica: Replica, timestamp: int, up_to: int) -> FoundOffset:
        log = replica.log
        if timestamp == LATEST:
            return FoundOffset(up_to, leader_epoch=replica.leader_epoch)
        if timestamp in (EARLIEST, EARLIEST_LOCAL):
            return _at(log, log.start_offset if timestamp == EARLIEST else log.local_start_offset)
        if timestamp in (LATEST_TIERED, EARLIEST_PENDING_UPLOAD):
            if not log.config.remote_storage_enable:
                return NOTHING
            tiered_end = self._lookup(replica).tiered_end()
            if timestamp == LATEST_TIERED:
                return NOTHING if tiered_end is None else _at(log, tiered_end - 1)
            return _at(log, tiered_end or log.start_offset)
        if not log.has_remote_part:
            found = log.max_timestamp() if timestamp == MAX_TIMESTAMP else log.offset_for_timestamp(timestamp, up_to)
        elif timestamp == MAX_TIMESTAMP:
            found = self._lookup(replica).largest_timestamp(up_to)
        else:
            found = self._lookup(replica).first_at(timestamp, up_to)
        return NOTHING if found is None or found.offset >= up_to else FoundOffset(*found)

    def _lookup(self, replica: Replica) -> OffsetLookup:
        if self.broker.tier is None:
            raise WireError(errors.KAFKA_STORAGE_ERROR)
        if replica not in self.lookups:
            self.lookups[replica] = self.broker.tier.new_lookup(replica)
        return self.lookups[replica]


class DelayedListOffsets(DelayedOperation):
    """A request that waits for remote storage."""

    __slots__ = ("_listing",)

    def __init__(self, listing: OffsetListing, places: list[WatchKey], deadline_ms: int) -> None:
        super().__init__(listing.request, places, deadline_ms)
        self._listing = listing

    def attempt(self, now_ms: int) -> bool:
        if not self._listing.is_complete():
            return False
        self.give_up(now_ms)
        return True

    def give_up(self, now_ms: int) -> None:
        self._listing.broker.reply(self.request, self._listing.response)


def _at(log: Log, offset: int) -> FoundOffset:
    return FoundOffset(offset, leader_epoch=log.epoch_at(offset))


def _failed(asked: ListOffsetsPartition, code: int) -> ListOffsetsPartitionResponse:
    return ListOffsetsPartitionResponse(asked.partition_index, code)
