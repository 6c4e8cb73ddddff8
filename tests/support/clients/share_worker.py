"""A member of a share group that acquires and acknowledges exactly the records that a test names."""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any, Final

from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.coordinators import Coordinators, GroupResult
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire.messages.share_acknowledge import (
    AcknowledgementBatch,
    AcknowledgePartition,
    AcknowledgeTopic,
    ShareAcknowledgeRequest,
)
from logctl.wire.messages.share_fetch import FetchPartition, FetchTopic, ShareFetchRequest
from logctl.wire.messages.share_group_heartbeat import ShareGroupHeartbeatRequest

ACCEPT, RELEASE = 1, 2
_STRICT_LIMIT: Final = 1


class ShareWorker:
    """Reads partition 0 of one topic."""

    def __init__(self, client: Client, group: str, topic: str) -> None:
        self._cluster, self._group, self._topic = Cluster(client), group, topic
        self.member_id = uuid.uuid4().hex[:22]
        self._member_epoch = self._session_epoch = 0
        self._cluster.refresh(Deadline(30), [topic])

    def beat(self, *, leaves: bool = False) -> bool:
        """Send a heartbeat, and return whether its response assigns partitions."""

        def read(_: Any, response: Any) -> Iterable[GroupResult]:
            yield GroupResult(self._group, response.error_code, response.error_message, response)

        request = ShareGroupHeartbeatRequest(
            group_id=self._group,
            member_id=self.member_id,
            member_epoch=-1 if leaves else self._member_epoch,
            subscribed_topic_names=[self._topic],
        )
        answers = Coordinators(self._cluster).ask([self._group], lambda _: request, read, Deadline(30))
        if response := answers.found.get(self._group):
            self._member_epoch = response.member_epoch
        return bool(response and response.assignment and response.assignment.topic_partitions)

    def fetch(self, count: int = 1) -> list[int]:
        """Send one ShareFetch, and return the offsets of up to `count` acquired records."""
        topics = [FetchTopic(self._cluster.topic_ids[self._topic], [FetchPartition(0)])]
        request = ShareFetchRequest(
            max_wait_ms=200, min_bytes=1, max_records=count, batch_size=count, share_acquire_mode=_STRICT_LIMIT,
            topics=topics,
        )  # fmt: skip
        spans = (span for partition in self._send(request) for span in partition.acquired_records)
        return [offset for span in spans for offset in range(span.first_offset, span.last_offset + 1)]

    def acquire(self, count: int) -> list[int]:
        """Fetch until `count` records are acquired, and return their offsets."""
        offsets: list[int] = []

        def has_all() -> bool:
            offsets.extend(self.fetch(count - len(offsets)))
            return len(offsets) >= count

        wait_until(has_all, f"{count} records for share group {self._group}")
        return offsets

    def acknowledge(self, first: int, last: int, kind: int = ACCEPT) -> None:
        partitions = [AcknowledgePartition(0, [AcknowledgementBatch(first, last, [kind])])]
        topics = [AcknowledgeTopic(self._cluster.topic_ids[self._topic], partitions)]
        assert [partition.error_code for partition in self._send(ShareAcknowledgeRequest(topics=topics))] == [0]

    def _send(self, request: Any) -> list[Any]:
        request.group_id, request.member_id = self._group, self.member_id
        request.share_session_epoch = self._session_epoch
        leader = self._cluster.leaders[self._topic, 0].node_id
        response = self._cluster.scatter({leader: request}, Deadline(30)).answers[leader]
        assert response.error_code == 0, response
        self._session_epoch += 1
        return [partition for topic in response.responses for partition in topic.partitions]


@contextmanager
def share_worker(bootstrap: str, group: str, topic: str) -> Iterator[ShareWorker]:
    with Client(parse_addresses(bootstrap), "worker") as client:
        worker = ShareWorker(client, group, topic)
        wait_until(worker.beat, f"an assignment in share group {group}", 60)
        try:
            yield worker
        finally:
            worker.beat(leaves=True)
