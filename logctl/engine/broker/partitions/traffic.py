"""The records, bytes and requests of each topic, counted as Apache Kafka's BrokerTopicMetrics: a request counts once
for each of its partitions. Topics are known by id, so a name that a client makes up gets no counters."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from logctl.wire import errors
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.engine.broker.fetch_sessions import FetchSession, Read
    from logctl.engine.controller.image import Image
    from logctl.engine.log.appender import Appended

_USUAL: Final = frozenset({errors.NONE, errors.NOT_LEADER_OR_FOLLOWER, errors.KAFKA_STORAGE_ERROR})
_NOT_READ: Final = frozenset({errors.UNKNOWN_TOPIC_OR_PARTITION, errors.TOPIC_AUTHORIZATION_FAILED})
_NO_FAILED_PRODUCE: Final = _USUAL | {
    errors.UNKNOWN_TOPIC_OR_PARTITION, errors.MESSAGE_TOO_LARGE, errors.RECORD_LIST_TOO_LARGE, errors.CORRUPT_MESSAGE,
}  # fmt: skip
_NO_FAILED_FETCH: Final = _USUAL | {
    errors.FENCED_LEADER_EPOCH, errors.UNKNOWN_LEADER_EPOCH, errors.OFFSET_OUT_OF_RANGE, errors.OFFSET_NOT_AVAILABLE,
    errors.OFFSET_MOVED_TO_TIERED_STORAGE,
}  # fmt: skip


@dataclass(slots=True)
class TopicTraffic:
    """Since the start of the node. `bytes_out` went to consumers, `replication_bytes_out` to followers."""

    records_in: int = 0
    bytes_in: int = 0
    bytes_out: int = 0
    replication_bytes_out: int = 0
    produces: int = 0
    failed_produces: int = 0
    fetches: int = 0
    failed_fetches: int = 0

    def appended(self, size_bytes: int, appended: Appended) -> None:
        self.produces += 1
        self.bytes_in += size_bytes
        self.records_in += appended.last_offset - appended.base_offset + 1

    def not_appended(self, code: int) -> None:
        """A batch was refused with this error code, or without an error was a duplicate."""
        self.produces += 1
        self.failed_produces += code not in _NO_FAILED_PRODUCE


class TrafficByTopic(dict[bytes, TopicTraffic]):
    """By topic id."""

    def __missing__(self, topic_id: bytes) -> TopicTraffic:
        return self.setdefault(topic_id, TopicTraffic())

    def fetched(
        self, image: Image, results: Iterable[Read], session: FetchSession | None, *, by_follower: bool
    ) -> None:
        """Count an answered fetch. All partitions of a consumer's session count, also those that needed no read."""
        counts = session.partition_counts.items() if session is not None and not by_follower else ()
        for key, count in counts:
            topic = image.topics.get(key) if isinstance(key, str) else image.topic_by_id(key)
            if topic is not None:
                self[topic.topic_id].fetches += count
        for wanted, data in results:
            by_name = wanted.topic_id == ZERO_UUID
            topic = image.topics.get(wanted.name) if by_name else image.topic_by_id(wanted.topic_id)
            if topic is None:
                continue
            if data.error_code in _NOT_READ:
                if counts:
                    self[topic.topic_id].fetches -= 1
                continue
            traffic = self[topic.topic_id]
            if not counts:
                traffic.fetches += 1
            traffic.failed_fetches += data.error_code not in _NO_FAILED_FETCH
            if by_follower:
                traffic.replication_bytes_out += len(data.records)
            else:
                traffic.bytes_out += len(data.records)

    def forget_deleted(self, image: Image) -> None:
        for topic_id in self.keys() - image.topic_names.keys():
            del self[topic_id]
