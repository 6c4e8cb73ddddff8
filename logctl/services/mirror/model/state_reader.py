"""Reads the positions topic and the offsets topic of a mirror: the newest value of each key, or a record by offset."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Final

from logctl.client.consuming.aborted import batches_read
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import ranges
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import DeadlineExceeded, OperationFailed, Unreachable
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.records import Record, iter_records, read_header

if TYPE_CHECKING:
    from logctl.wire.messages.fetch import PartitionData

_FETCH_BYTES: Final = 1 << 20
_WAIT_MS: Final = 100
_REQUEST_S: Final = 10.0
_RETRIABLE: Final = frozenset(info.name for info in errors.ERRORS.values() if info.retriable)


class UnreadableMirrorState(OperationFailed):
    """A state topic has a record that this version cannot read, or lacks a record."""

    def __init__(self, topic: str, problem: str) -> None:
        super().__init__(
            f"cannot read the mirror's state in topic {topic}: {problem}",
            "if a newer logctl wrote the mirror's state, use that version; otherwise remove the state with "
            "`mirror delete` and start a new mirror into empty target topics",
        )


class NewestValues:
    """The newest committed value of each key of a compacted topic with one partition. A new leader may have lost
    records, so the topic is then read again from its beginning."""

    def __init__(self, cluster: Cluster, topic: str) -> None:
        self.topic = topic
        self.values: dict[bytes, bytes] = {}
        self._cluster = cluster
        self._origin: tuple[bytes | None, int] | None = None
        """The topic id and the leader epoch under which the values were read."""
        self._position = 0

    def catch_up(self, deadline: Deadline, patience_s: float | None) -> None:
        """Read to the high watermark. Open transactions are awaited for `patience_s` and then left out; with None they
        are awaited until the deadline, which raises.

        Reading ends only at the last stable offset of the latest response: compaction may replace a record by a later
        record at any time, so stopping at an earlier offset could miss a key."""
        end: int | None = None
        patience: Deadline | None = None
        while True:
            options = FetchOptions(_FETCH_BYTES, _FETCH_BYTES, _WAIT_MS if patience else 0, committed=True)
            try:
                answer = _fetch(self._cluster, self.topic, self._position, options, deadline)
            except DeadlineExceeded as error:
                raise self._unfinished(deadline, patience is not None) from error
            origin = self._cluster.topic_ids.get(self.topic), self._cluster.leaders[self.topic, 0].epoch
            if answer.error_code or self._origin not in (None, origin):
                first = ranges(self._cluster, [(self.topic, 0)], False, deadline)[self.topic, 0].first
                self.values, self._position, self._origin, end = {}, first, origin, None
                continue
            self._origin = origin
            end = answer.high_watermark if end is None else end
            self._absorb(answer)
            if self._position >= answer.last_stable_offset:
                patience = patience or (deadline if patience_s is None else deadline.at_most(patience_s))
                if self._position >= end or (patience_s is not None and patience.expired):
                    return
            if deadline.expired:
                raise self._unfinished(deadline, patience is not None)

    def _unfinished(self, deadline: Deadline, is_held_back: bool) -> DeadlineExceeded:
        hint = f"a transaction is open in topic {self.topic}; find it with `txn list`" if is_held_back else ""
        return DeadlineExceeded(f"the mirror's state topic {self.topic} was not read to its end {deadline.limit}", hint)

    def _absorb(self, answer: PartitionData) -> None:
        if not answer.records:
            self._position = max(self._position, answer.last_stable_offset)
        for record, following in _records(self.topic, answer):
            if record is not None and record.key is not None and record.offset >= self._position:
                if record.value is None:
                    self.values.pop(record.key, None)
                else:
                    self.values[record.key] = record.value
            self._position = max(self._position, following)


def records_at(cluster: Cluster, topic: str, offset: int, deadline: Deadline) -> list[Record]:
    """The records of the first batch that ends at or after `offset`, whatever the outcome of its transaction."""
    answer = _fetch(cluster, topic, offset, FetchOptions(max_bytes=1, partition_bytes=1), deadline)
    return [record for record, _ in _records(topic, answer) if record is not None]


def _records(topic: str, answer: PartitionData) -> Iterator[tuple[Record | None, int]]:
    """Each record and the offset behind it, and None with the offset behind each batch."""
    try:
        for batch, header, is_read in batches_read(answer, read_header):
            if is_read:
                yield from ((record, record.offset + 1) for record in iter_records(batch))
            yield None, header.last_offset + 1
    except WireError as error:
        raise UnreadableMirrorState(topic, f"a record batch is damaged ({error})") from error


def _fetch(cluster: Cluster, topic: str, offset: int, options: FetchOptions, deadline: Deadline) -> Any:
    """The leader's response for partition 0. The only error code that it may have is OFFSET_OUT_OF_RANGE."""
    partition, subject = (topic, 0), f"topic {topic}"
    cursor, backoff, is_stale = FetchCursor(partition, offset), Backoff(), partition not in cluster.leaders
    while True:
        if is_stale:
            code = cluster.refresh(deadline, (topic,)).topics[0].error_code
            if code not in (errors.NONE, errors.LEADER_NOT_AVAILABLE):
                raise refusal(subject, code)
        has_leader = -1 not in cluster.by_leader([partition])
        cursor.checked_epoch = cluster.leaders[partition].epoch if has_leader else None
        fetched = fetch_once(cluster, [cursor], options, deadline.at_most(_REQUEST_S), subject)
        if (failure := fetched.failures.get(partition)) is None:
            answer = fetched.answers.get(partition)
            is_withheld = answer is None or (fetched.is_throttled and not answer.records)
            code = errors.REQUEST_TIMED_OUT if is_withheld else fetched.answers[partition].error_code
            if code in (errors.NONE, errors.OFFSET_OUT_OF_RANGE):
                return answer
            failure = refusal(subject, code)
        is_away = not has_leader or isinstance(failure, Unreachable | DeadlineExceeded)
        if not is_away and failure.kafka_name not in _RETRIABLE:
            raise failure
        backoff.pause(deadline)
        if deadline.expired:
            raise failure
        is_stale = True
