"""An incremental fetch session with one broker (KIP-227): idle partitions appear in no request and no response.

The broker fills a response in the order of the session, and moves partitions that returned records to the end. Where
the broker grants no session, every request is complete, and the partitions are ordered here by the same rule.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import count
from typing import Any, Final, NamedTuple

from logctl.client.positions import TopicPartition
from logctl.services.mirror.server.source_cursor import SourceCursor
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic, ForgottenTopic

_READ_COMMITTED: Final = 1
_LAST_EPOCH: Final = 0x7FFFFFFF


class _Registered(NamedTuple):
    """A partition as the broker has it in the session."""

    cursor: SourceCursor
    offset: int
    leader_epoch: int | None


class SourceSession:
    def __init__(self) -> None:
        self._id = 0
        self._epoch = 0
        self._max_bytes = 0
        self._registered: dict[TopicPartition, _Registered] = {}
        self._turns = count(1)
        self._served: dict[TopicPartition, int] = {}

    def reset(self) -> None:
        """The next request replaces the session, and its response has every partition."""
        self._epoch = 0

    def request(self, cursors: Mapping[TopicPartition, SourceCursor], max_bytes: int, max_wait_ms: int) -> FetchRequest:
        registered = self._registered
        changed = [
            cursor
            for partition, cursor in cursors.items()
            if registered.get(partition) != (cursor, cursor.fetch_offset, cursor.checked_epoch)
        ]
        known = (one for one in changed if one.partition in registered)
        is_replaced = any(registered[one.partition].cursor is not one for one in known)
        if is_replaced or max_bytes != self._max_bytes or not self._epoch:
            self._epoch, self._max_bytes = 0, max_bytes
            registered.clear()
            changed = sorted(cursors.values(), key=lambda cursor: self._served.get(cursor.partition, 0))
        forgotten: dict[str, ForgottenTopic] = {}
        for name, number in registered.keys() - cursors.keys():
            topic_id = registered.pop((name, number)).cursor.topic_id
            forgotten.setdefault(name, ForgottenTopic(name, topic_id, [])).partitions.append(number)
        topics: list[FetchTopic] = []
        for cursor in changed:
            name, number = cursor.partition
            registered[cursor.partition] = _Registered(cursor, cursor.fetch_offset, cursor.checked_epoch)
            if not topics or topics[-1].topic != name:
                topics.append(FetchTopic(name, cursor.topic_id, []))
            epoch = -1 if cursor.checked_epoch is None else cursor.checked_epoch
            topics[-1].partitions.append(FetchPartition(number, epoch, cursor.fetch_offset, -1, -1, max_bytes // 2))
        return FetchRequest(
            max_wait_ms=max_wait_ms,
            min_bytes=1,
            max_bytes=max_bytes,
            isolation_level=_READ_COMMITTED,
            session_id=self._id,
            session_epoch=self._epoch,
            topics=topics,
            forgotten_topics_data=list(forgotten.values()),
        )

    def answers(self, response: Any) -> list[tuple[TopicPartition, Any]]:
        """Advance the session, and return the partitions of the response."""
        if response.error_code:
            self.reset()
            return []
        self._id = response.session_id
        self._epoch = self._epoch % _LAST_EPOCH + 1 if self._id and (self._epoch or response.responses) else 0
        names: dict[bytes, str] = {}
        if response.responses and not response.responses[0].topic:
            names = {one.cursor.topic_id: partition[0] for partition, one in self._registered.items()}
        found = [
            ((topic.topic or names.get(topic.topic_id, ""), answer.partition_index), answer)
            for topic in response.responses
            for answer in topic.partitions
        ]
        self._served.update((partition, next(self._turns)) for partition, answer in found if answer.records)
        return found
