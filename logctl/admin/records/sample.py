"""The first records at or after an offset, of many partitions at once.

Theory of operation
-------------------
Each leader gets one Fetch for all of its partitions, without a session and without waiting. Kafka returns whole
batches: the first partition of a request gets its first batch whatever its size, the others only what fits their
limit, and nothing when not even the first batch does. So what is left open is asked again, with a limit eight times
larger, the partition that got nothing in front; every round settles at least one partition of each leader.

Reading is committed: control batches and records of aborted transactions are passed over, and where nothing else lies
between the offset and the end, there is nothing to read there.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.client.aborted import batches_read
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition
from logctl.client.read_errors import may_pass, read_refusal
from logctl.client.routing import Cluster, leaderless, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed
from logctl.wire.errors import WireError
from logctl.wire.records import BatchHeader, Record, check_batch, unchecked_records

_FIRST_BYTES: Final = 64 << 10
_MOST_BYTES: Final = 16 << 20
_GROWTH: Final = 8
_PATIENCE_S: Final = 5.0


class Span(NamedTuple):
    """What to look at: at most `limit` records of [offset, end)."""

    offset: int
    end: int
    limit: int = 1


class SampledRecords(NamedTuple):
    """The records found, and how far was looked: everything below `reached` is among them or no record to read.
    `transactional`: a batch of a transaction, or a marker, was among the batches."""

    records: tuple[Record, ...]
    reached: int
    transactional: bool = False


class SampledPartitions(NamedTuple):
    """By place, and why the others are missing."""

    found: dict[TopicPartition, SampledRecords]
    failures: dict[TopicPartition, LogctlError]


class _Open:
    __slots__ = ("bytes", "reached", "records", "span", "transactional")

    def __init__(self, span: Span) -> None:
        self.span = span
        self.records: list[Record] = []
        self.reached = span.offset
        self.bytes = _FIRST_BYTES
        self.transactional = False

    @property
    def done(self) -> bool:
        return len(self.records) >= self.span.limit or self.reached >= self.span.end


def glance(cluster: Cluster, wanted: Mapping[TopicPartition, Span], deadline: Deadline) -> SampledPartitions:
    """Look at every span; leaders must be known to `cluster`, those that moved are found again."""
    pending = {place: _Open(span) for place, span in wanted.items()}
    seen = SampledPartitions({}, {})
    trouble: dict[TopicPartition, LogctlError] = {}
    patience, backoff = deadline.at_most(_PATIENCE_S), Backoff()
    while True:
        for place in [place for place, one in pending.items() if one.done]:
            one = pending.pop(place)
            seen.found[place] = SampledRecords(tuple(one.records[: one.span.limit]), one.reached, one.transactional)
        if not pending or deadline.expired:
            break
        before = {place: (one.reached, one.bytes) for place, one in pending.items()}
        trouble = _round(cluster, pending, seen, deadline)
        if not trouble and before == {place: (one.reached, one.bytes) for place, one in pending.items()}:
            trouble = {place: _no_records(place) for place in pending}
        if trouble and patience.expired:
            seen.failures.update(trouble)
            for place in trouble:
                pending.pop(place, None)
        elif trouble:
            backoff.pause(patience)
            cluster.refresh(deadline, sorted({topic for topic, _ in trouble}))
    for place in pending:
        late = DeadlineExceeded(f"{_where(place)} was not read before the timeout")
        seen.failures[place] = trouble.get(place) or late
    return seen


def _round(
    cluster: Cluster, pending: dict[TopicPartition, _Open], seen: SampledPartitions, deadline: Deadline
) -> dict[TopicPartition, LogctlError]:
    """Ask each leader once; answers what went wrong and may go right in a moment."""
    trouble: dict[TopicPartition, LogctlError] = {}
    grouped = cluster.by_leader(pending)
    for place in grouped.pop(-1, []):
        trouble[place] = leaderless([place])
    requests = {node: _request(cluster, places, pending) for node, places in grouped.items()}
    gathered = cluster.scatter(requests, deadline.at_most(deadline.left_s / 2))
    for node, error in gathered.missing.items():
        trouble.update(dict.fromkeys(grouped[node], error))
    for node, response in gathered.answers.items():
        if response.error_code:
            trouble.update(dict.fromkeys(grouped[node], refusal("cannot read records", response.error_code)))
        else:
            _take(cluster, response, pending, seen, trouble)
    return trouble


def _request(cluster: Cluster, places: list[TopicPartition], pending: Mapping[TopicPartition, _Open]) -> Any:
    from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic

    topics: dict[str, list[Any]] = {}
    for place in sorted(places, key=lambda place: -pending[place].bytes):
        one = pending[place]
        entry = FetchPartition(partition=place[1], fetch_offset=one.reached, partition_max_bytes=one.bytes)
        topics.setdefault(place[0], []).append(entry)
    return FetchRequest(
        max_wait_ms=0,
        min_bytes=0,
        max_bytes=_MOST_BYTES,
        isolation_level=1,
        topics=[
            FetchTopic(topic=name, topic_id=cluster.topic_ids.get(name, bytes(16)), partitions=entries)
            for name, entries in topics.items()
        ],
    )


def _take(
    cluster: Cluster,
    response: Any,
    pending: dict[TopicPartition, _Open],
    seen: SampledPartitions,
    trouble: dict[TopicPartition, LogctlError],
) -> None:
    names = {topic_id: name for name, topic_id in cluster.topic_ids.items()}
    for topic in response.responses:
        name = topic.topic or names.get(topic.topic_id, "")
        for answer in topic.partitions:
            place = name, answer.partition_index
            one = pending.get(place)
            if one is None:
                continue
            if answer.error_code:
                error = read_refusal(place, answer.error_code, one.reached)
                if may_pass(answer.error_code):
                    trouble[place] = error
                else:
                    seen.failures[place] = error
                    del pending[place]
                continue
            try:
                _read(one, answer)
            except WireError as error:
                unreadable = OperationFailed(f"{_where(place)} cannot be read at offset {one.reached}: {error}")
                seen.failures[place] = unreadable
                del pending[place]


def _read(one: _Open, answer: Any) -> None:
    before = one.reached
    stable = answer.last_stable_offset if answer.last_stable_offset >= 0 else answer.high_watermark
    for batch, header, is_read in batches_read(answer, check_batch):
        one.transactional |= header.is_transactional
        if is_read:
            _add_records(one, batch, header)
        one.reached = max(one.reached, header.last_offset + 1)
        if one.done:
            return
    if one.reached == before:
        if before >= stable:
            one.reached = one.span.end
        one.bytes = min(_MOST_BYTES, one.bytes * _GROWTH)


def _add_records(one: _Open, batch: memoryview, header: BatchHeader) -> None:
    for record in unchecked_records(batch, header):
        if one.reached <= record.offset < one.span.end:
            one.records.append(record)
        if record.offset >= one.span.end or len(one.records) >= one.span.limit:
            return


def _no_records(place: TopicPartition) -> OperationFailed:
    hint = f"for a tiered topic, remote storage may be slow: run `logctl tier status {place[0]}`"
    return OperationFailed(f"{_where(place)}: the leader returned no records", hint)


def _where(place: TopicPartition) -> str:
    return f"partition {place[1]} of topic {place[0]}"
