"""The records, bytes and requests of each topic, counted as Apache Kafka's BrokerTopicMetrics: a request counts once
for each of its partitions. Topics are known by id, so a name that a client makes up gets no counters."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from logctl.wire import errors
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.engine.broker.fetch_sessions import FetchSession, Read
    from logctl.engine.controller.image import Image
    from logctl.engine.log.appender import Appended

_COLLECT_MS: Final = 1000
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


class FetchCounts:
    """The fetches of a consumer's session that its topics have not counted yet. A response counts for every partition
    of the session, and only raises `responses`, so that its cost does not grow with the topics."""

    __slots__ = ("_corrections", "_partitions", "responses")

    def __init__(self, topic_of_each_partition: Iterable[str | bytes]) -> None:
        self.responses = 0
        self._partitions = Counter(topic_of_each_partition)
        self._corrections: Counter[str | bytes] = Counter()

    def change(self, topic: str | bytes, partitions: int) -> None:
        """Add partitions to the session, or remove them with a negative number. Earlier responses keep their count."""
        self._partitions[topic] += partitions
        if not self._partitions[topic]:
            del self._partitions[topic]
        if self.responses:
            self._corrections[topic] -= partitions * self.responses

    def take(self) -> Counter[str | bytes]:
        """Return the fetches by the topic's name or id, and begin at zero."""
        fetches, self._corrections = self._corrections, Counter()
        fetches.update({topic: count * self.responses for topic, count in self._partitions.items()})
        self.responses = 0
        return fetches


class TrafficByTopic(dict[bytes, TopicTraffic]):
    """By topic id. Call `collect` before reading the fetches."""

    def __init__(self) -> None:
        self._uncollected: set[FetchCounts] = set()
        self._collect_ms = 0

    def __missing__(self, topic_id: bytes) -> TopicTraffic:
        return self.setdefault(topic_id, TopicTraffic())

    def fetched(
        self, image: Image, results: Iterable[Read], session: FetchSession | None, *, by_follower: bool
    ) -> None:
        """Count an answered fetch. All partitions of a consumer's session count, also those that needed no read."""
        is_counted = session is not None and not by_follower
        if session is not None and is_counted:
            session.fetch_counts.responses += 1
            self._uncollected.add(session.fetch_counts)
            if session.used_ms >= self._collect_ms:
                self._collect_ms = session.used_ms + _COLLECT_MS
                self.collect(image)
        for wanted, data in results:
            by_name = wanted.topic_id == ZERO_UUID
            topic = image.topics.get(wanted.name) if by_name else image.topic_by_id(wanted.topic_id)
            if topic is None:
                continue
            if data.error_code in _NOT_READ:
                if is_counted:
                    self[topic.topic_id].fetches -= 1
                continue
            traffic = self[topic.topic_id]
            if not is_counted:
                traffic.fetches += 1
            traffic.failed_fetches += data.error_code not in _NO_FAILED_FETCH
            if by_follower:
                traffic.replication_bytes_out += len(data.records)
            else:
                traffic.bytes_out += len(data.records)

    def collect(self, image: Image) -> None:
        """Add the fetches of consumers' sessions to their topics."""
        while self._uncollected:
            for key, count in self._uncollected.pop().take().items():
                topic = image.topics.get(key) if isinstance(key, str) else image.topic_by_id(key)
                if topic is not None:
                    self[topic.topic_id].fetches += count

    def forget_deleted(self, image: Image) -> None:
        for topic_id in self.keys() - image.topic_names.keys():
            del self[topic_id]
