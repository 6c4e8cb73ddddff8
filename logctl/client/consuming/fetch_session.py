"""Builds every Fetch request, with or without an incremental fetch session (KIP-227).

In a session, idle partitions appear in no request and no response. The broker fills a response in the order of the
session, and moves partitions that returned records to the end. Without a session, also where the broker grants none,
every request is complete, and the partitions are ordered here by the same rule.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import count
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, leaderless, refusal
from logctl.common.errors import LogctlError
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic, ForgottenTopic
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.wire.messages.fetch import FetchResponse, PartitionData

_NO_SESSION: Final = -1
"""As the epoch of a request; this also ends the session that the request names."""
_LAST_EPOCH: Final = 0x7FFFFFFF


class FetchOptions(NamedTuple):
    """`max_bytes` limits a response, `partition_bytes` a partition in it. The first batch is sent whatever its size."""

    max_bytes: int
    partition_bytes: int
    max_wait_ms: int = 0
    committed: bool = False
    uses_session: bool = False


class FetchCursor:
    """The read position in a partition: `offset` is read next, up to `stop`, or without an end.

    `epoch`: the leader epoch of the batch before `offset`, or -1. `seen_epoch`: the epoch of the last leader whose log
    reached `offset`, which stands in for an unknown `epoch`. `checked_epoch`: the epoch of the leader whose log is
    known to hold all that was read; None before that check. `max_bytes` replaces the `partition_bytes` of the options.
    """

    def __init__(self, partition: TopicPartition, offset: int, stop: int | None = None, max_bytes: int = 0) -> None:
        self.partition = partition
        self.offset = offset
        self.stop = stop
        self.max_bytes = max_bytes
        self.topic_id = ZERO_UUID
        self.epoch = self.seen_epoch = -1
        self.checked_epoch: int | None = None
        self.was_out_of_range = False

    @property
    def finished(self) -> bool:
        return self.stop is not None and self.offset >= self.stop

    @property
    def fetch_offset(self) -> int:
        return self.offset

    def seek(self, offset: int) -> None:
        """Move to an offset that does not follow a batch which was read."""
        self.offset, self.epoch, self.seen_epoch = offset, -1, -1

    def begin_check(self, leader_epoch: int) -> int:
        """Returns the epoch that must reach `offset` in the log of this leader, or -1 if there is nothing to confirm.
        An election never lowers the epoch, so a lower one comes from outdated metadata and proves nothing."""
        epoch = self.epoch if self.epoch >= 0 else self.seen_epoch
        return -1 if 0 <= leader_epoch < epoch else epoch


class _Registered(NamedTuple):
    """A partition as the broker has it in the session."""

    cursor: FetchCursor
    topic_id: bytes
    offset: int
    leader_epoch: int | None
    max_bytes: int


class ClientFetchSession:
    """The Fetch requests to one broker, one at a time."""

    def __init__(self) -> None:
        self._id = 0
        self._epoch = 0
        self._registered: dict[TopicPartition, _Registered] = {}
        self._turns = count(1)
        self._served: dict[TopicPartition, int] = {}

    def reset(self) -> None:
        """The next request replaces the session, and its response has every partition."""
        self._epoch = 0

    def request(self, cursors: Mapping[TopicPartition, FetchCursor], options: FetchOptions) -> FetchRequest:
        registered = self._registered
        changed = [
            cursor
            for partition, cursor in cursors.items()
            if registered.get(partition) != _registration(cursor, options)
        ]
        known = (cursor for cursor in changed if cursor.partition in registered)
        is_replaced = any(registered[cursor.partition][:2] != (cursor, cursor.topic_id) for cursor in known)
        if is_replaced or not (self._epoch and options.uses_session):
            self._epoch = 0
            registered.clear()
            changed = sorted(cursors.values(), key=lambda cursor: self._served.get(cursor.partition, 0))
        forgotten: dict[str, ForgottenTopic] = {}
        for name, number in registered.keys() - cursors.keys():
            topic_id = registered.pop((name, number)).topic_id
            forgotten.setdefault(name, ForgottenTopic(name, topic_id, [])).partitions.append(number)
        topics: list[FetchTopic] = []
        for cursor in changed:
            name, number = cursor.partition
            registered[cursor.partition] = entry = _Registered(*_registration(cursor, options))
            if not topics or topics[-1].topic != name:
                topics.append(FetchTopic(name, cursor.topic_id, []))
            epoch = -1 if entry.leader_epoch is None else entry.leader_epoch
            topics[-1].partitions.append(FetchPartition(number, epoch, entry.offset, -1, -1, entry.max_bytes))
        return FetchRequest(
            max_wait_ms=options.max_wait_ms,
            min_bytes=1,
            max_bytes=options.max_bytes,
            isolation_level=int(options.committed),
            session_id=self._id,
            session_epoch=self._epoch if options.uses_session else _NO_SESSION,
            topics=topics,
            forgotten_topics_data=list(forgotten.values()),
        )

    def closing_request(self) -> FetchRequest | None:
        """Returns the request that frees the broker's session, if there is one."""
        return self.request({}, FetchOptions(0, 0)) if self._id else None

    def answers(self, response: FetchResponse) -> list[tuple[TopicPartition, PartitionData]]:
        """Advance the session, and return the partitions of the response."""
        if response.error_code:
            self.reset()
            return []
        self._id = response.session_id
        self._epoch = self._epoch % _LAST_EPOCH + 1 if self._id and (self._epoch or response.responses) else 0
        names: dict[bytes, str] = {}
        if response.responses and not response.responses[0].topic:
            names = {entry.topic_id: partition[0] for partition, entry in self._registered.items()}
        answers = [
            ((topic.topic or names.get(topic.topic_id, ""), answer.partition_index), answer)
            for topic in response.responses
            for answer in topic.partitions
        ]
        self._served.update((partition, next(self._turns)) for partition, answer in answers if answer.records)
        return answers


def _registration(cursor: FetchCursor, options: FetchOptions) -> tuple[FetchCursor, bytes, int, int | None, int]:
    max_bytes = cursor.max_bytes or options.partition_bytes
    return cursor, cursor.topic_id, cursor.fetch_offset, cursor.checked_epoch, max_bytes


class FetchedOnce(NamedTuple):
    """`answers` may have error codes. `failures`: the partitions without a leader, or whose request failed. A quota
    (`is_throttled`) withholds records, and may leave partitions out of both."""

    answers: dict[TopicPartition, PartitionData]
    failures: dict[TopicPartition, LogctlError]
    is_throttled: bool


def fetch_once(
    cluster: Cluster,
    cursors: Iterable[FetchCursor],
    options: FetchOptions,
    deadline: Deadline,
    subject: str = "cannot read records",
) -> FetchedOnce:
    """Send one Fetch to each leader of the cluster's last metadata, with the partitions in the order of `cursors`.
    `subject` begins the error of a refused request."""
    wanted = {cursor.partition: cursor for cursor in cursors}
    for (topic, _), cursor in wanted.items():
        cursor.topic_id = cluster.topic_ids.get(topic, ZERO_UUID)
    grouped = cluster.by_leader(wanted)
    failures: dict[TopicPartition, LogctlError] = {key: leaderless([key]) for key in grouped.pop(-1, ())}
    sessions = {node: ClientFetchSession() for node in grouped}
    requests = {node: sessions[node].request({key: wanted[key] for key in grouped[node]}, options) for node in grouped}
    responses, missing = cluster.scatter(requests, deadline)
    answers: dict[TopicPartition, PartitionData] = {}
    for node, response in responses.items():
        answers |= {partition: answer for partition, answer in sessions[node].answers(response) if partition in wanted}
        if response.error_code:
            missing[node] = refusal(subject, response.error_code)
    for node, error in missing.items():
        failures |= dict.fromkeys(grouped[node], error)
    return FetchedOnce(answers, failures, any(response.throttle_time_ms for response in responses.values()))
