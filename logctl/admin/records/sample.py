"""The first records at or after an offset, of many partitions at once.

Theory of operation
-------------------
Each leader gets one Fetch for all of its partitions, without a session and without waiting. Kafka returns whole
batches: the first partition of a request gets its first batch whatever its size, the others only what fits their
limit, and nothing when not even the first batch does. So what is left open is asked again, with a limit eight times
larger, the partition that got nothing in front; every round settles at least one partition of each leader.

So the only way to fetch no more than one batch is a request for one partition with the smallest limit. A caller whose
traffic should stay small asks for some such rounds first.

Reading is committed: control batches and records of aborted transactions are passed over, and where nothing else lies
between the offset and the end, there is nothing to read there.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from threading import Lock
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.consuming.aborted import batches_read
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.consuming.read_errors import may_pass, read_refusal
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed
from logctl.wire.errors import WireError
from logctl.wire.records import BatchHeader, Record, check_batch, unchecked_records

if TYPE_CHECKING:
    from logctl.wire.messages.fetch import PartitionData

_FIRST_BYTES: Final = 64 << 10
_ONE_RECORD_BYTES: Final = 1 << 10
_MOST_BYTES: Final = 16 << 20
_FETCH: Final = FetchOptions(_MOST_BYTES, _FIRST_BYTES, committed=True)
_GROWTH: Final = 8
_PATIENCE_S: Final = 5.0

_sampled_bytes: Final[dict[tuple[str | None, int], dict[str, int]]] = {}
"""By cluster id and broker, then by topic."""
_sampled_lock: Final = Lock()


class Span(NamedTuple):
    """What to look at: at most `limit` records of [offset, end). `max_bytes` limits both the fetched bytes and the
    uncompressed records, but the first batch is always fetched, and the first record kept."""

    offset: int
    end: int
    limit: int = 1
    max_bytes: int = sys.maxsize


class SampledRecords(NamedTuple):
    """The records found, and how far was looked: everything below `reached` is among them or no record to read.
    `transactional`: a batch of a transaction, or a marker, was among the batches. `record_bytes`: the mean stored
    size of a record in the last batch. `fetched_bytes`: what the brokers sent. `is_cut`: a limit of the span ended
    the sample, so there may be further records below `reached`."""

    records: tuple[Record, ...]
    reached: int
    transactional: bool = False
    record_bytes: int = 0
    fetched_bytes: int = 0
    is_cut: bool = False


class SampledPartitions(NamedTuple):
    """By place, and why the others are missing."""

    found: dict[TopicPartition, SampledRecords]
    failures: dict[TopicPartition, LogctlError]


class _Budget:
    """The bytes that all spans together may still fetch, and hold as uncompressed records."""

    def __init__(self, max_bytes: int = sys.maxsize) -> None:
        self.to_fetch = self.to_hold = max_bytes


class _Open:
    def __init__(self, span: Span, budget: _Budget) -> None:
        self.span, self.budget = span, budget
        self.records: list[Record] = []
        self.reached = span.offset
        self.bytes = min(span.max_bytes, _ONE_RECORD_BYTES if span.limit == 1 else _FIRST_BYTES)
        self.record_bytes = self.fetched = self.held = self.largest = 0
        self.transactional = False

    @property
    def done(self) -> bool:
        return self.is_full or self.reached >= self.span.end

    @property
    def is_full(self) -> bool:
        return len(self.records) >= self.span.limit or self.held >= self.span.max_bytes

    @property
    def is_spent(self) -> bool:
        """Whether the budget is used up, or another batch like the largest so far would exceed the span's bytes."""
        is_over = min(self.budget.to_fetch, self.budget.to_hold) <= 0
        return is_over or (self.largest > 0 and self.fetched + self.largest > self.span.max_bytes)

    def result(self) -> SampledRecords:
        records = tuple(self.records[: self.span.limit])
        return SampledRecords(records, self.reached, self.transactional, self.record_bytes, self.fetched, self.is_full)


def glance(
    cluster: Cluster,
    wanted: Mapping[TopicPartition, Span],
    deadline: Deadline,
    *,
    single_rounds: int = 0,
    max_bytes: int = sys.maxsize,
) -> SampledPartitions:
    """Look at every span; leaders must be known to `cluster`, those that moved are found again. `single_rounds`: at
    most this many rounds fetch a single batch from each leader. After `max_bytes` in all, the samples end where they
    are."""
    budget = _Budget(max_bytes)
    pending = {place: _Open(span, budget) for place, span in wanted.items()}
    seen = SampledPartitions({}, {})
    trouble: dict[TopicPartition, LogctlError] = {}
    patience, backoff = deadline.at_most(_PATIENCE_S), Backoff()
    while True:
        for place in [place for place, sample in pending.items() if sample.done or sample.is_spent]:
            seen.found[place] = pending.pop(place).result()
        if not pending or deadline.expired:
            break
        before = {place: (sample.reached, sample.bytes) for place, sample in pending.items()}
        if single_rounds:
            firsts = (places[0] for places in cluster.by_leader(pending).values())
            cursors = [FetchCursor(place, pending[place].reached, max_bytes=1) for place in firsts]
            trouble = _round(cluster, cursors, pending, seen, deadline)
            has_advanced = any(sample.reached > before[place][0] for place, sample in pending.items())
            single_rounds = single_rounds - 1 if has_advanced and not trouble else 0
            continue
        cursors = [FetchCursor(place, sample.reached, max_bytes=sample.bytes) for place, sample in pending.items()]
        trouble = _round(cluster, sorted(cursors, key=lambda cursor: -cursor.max_bytes), pending, seen, deadline)
        if not trouble and before == {place: (sample.reached, sample.bytes) for place, sample in pending.items()}:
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


def first_batches(
    cluster: Cluster, wanted: Mapping[TopicPartition, Span], deadline: Deadline, max_bytes: int = 1
) -> dict[TopicPartition, SampledRecords]:
    """Return the samples that the first batch completes, or the second, since the first may be a transaction marker.
    Each leader returns at most one batch above `max_bytes`. A failure is neither retried nor reported."""
    pending = {place: _Open(span, _Budget()) for place, span in wanted.items()}
    for _ in range(2):
        cursors = [
            FetchCursor(at, sample.reached, max_bytes=max_bytes) for at, sample in pending.items() if not sample.done
        ]
        if not cursors or _round(cluster, cursors, pending, SampledPartitions({}, {}), deadline):
            break
    return {place: sample.result() for place, sample in pending.items() if sample.done}


def sampled_bytes(cluster_id: str | None, broker: int) -> dict[str, int]:
    """Return, by topic, the bytes of batches that all samples of this process have fetched from the broker."""
    with _sampled_lock:
        return dict(_sampled_bytes.get((cluster_id, broker), {}))


def sampled_total_bytes(cluster_id: str | None) -> int:
    """Return the bytes of batches that all samples of this process have fetched from the cluster."""
    with _sampled_lock:
        return sum(sum(by_topic.values()) for (owner, _), by_topic in _sampled_bytes.items() if owner == cluster_id)


def count_sampled(cluster: Cluster, answers: Mapping[TopicPartition, PartitionData]) -> None:
    """Add fetched batches to the sampled bytes, which are not the traffic of consumers."""
    with _sampled_lock:
        for partition, answer in answers.items():
            by_topic = _sampled_bytes.setdefault((cluster.cluster_id, cluster.leaders[partition].node_id), {})
            by_topic[partition[0]] = by_topic.get(partition[0], 0) + len(answer.records or b"")


def _round(
    cluster: Cluster,
    cursors: list[FetchCursor],
    pending: dict[TopicPartition, _Open],
    seen: SampledPartitions,
    deadline: Deadline,
) -> dict[TopicPartition, LogctlError]:
    """Ask each leader once; answers what went wrong and may go right in a moment."""
    answers, trouble, _ = fetch_once(cluster, cursors, _FETCH, deadline.at_most(deadline.left_s / 2))
    count_sampled(cluster, answers)
    for partition, answer in answers.items():
        sample, code = pending[partition], answer.error_code
        if code:
            (trouble if may_pass(code) else seen.failures)[partition] = read_refusal(partition, code, sample.reached)
        else:
            try:
                _read(sample, answer)
            except WireError as error:
                message = f"{_where(partition)} cannot be read at offset {sample.reached}: {error}"
                seen.failures[partition] = OperationFailed(message)
        if partition in seen.failures:
            del pending[partition]
    return trouble


def _read(sample: _Open, answer: PartitionData) -> None:
    before = sample.reached
    stable = answer.last_stable_offset if answer.last_stable_offset >= 0 else answer.high_watermark
    sample.fetched += len(answer.records or b"")
    sample.budget.to_fetch -= len(answer.records or b"")
    if sample.budget.to_hold <= 0:
        return
    for batch, header, is_read in batches_read(answer, check_batch):
        sample.largest = max(sample.largest, header.length)
        sample.transactional |= header.is_transactional
        if is_read:
            _add_records(sample, batch, header)
            sample.record_bytes = header.length // max(1, header.count)
        sample.reached = max(sample.reached, header.last_offset + 1)
        if sample.done:
            return
    if sample.reached == before >= stable:
        sample.reached = sample.span.end
    if sample.reached == before or sample.bytes < _FIRST_BYTES:
        sample.bytes = min(_MOST_BYTES, sample.bytes * _GROWTH)
    sample.bytes = max(1, min(sample.bytes, sample.span.max_bytes - sample.fetched))


def _add_records(sample: _Open, batch: memoryview, header: BatchHeader) -> None:
    for record in unchecked_records(batch, header):
        if sample.reached <= record.offset < sample.span.end:
            sample.records.append(record)
            size = record_size(record)
            sample.held += size
            sample.budget.to_hold -= size
        if record.offset >= sample.span.end or sample.is_full:
            return


def record_size(record: Record) -> int:
    """Return the uncompressed bytes of a record's key, value and headers."""
    headers = sum(len(name) + len(value or b"") for name, value in record.headers)
    return len(record.key or b"") + len(record.value or b"") + headers


def _no_records(place: TopicPartition) -> OperationFailed:
    hint = f"for a tiered topic, remote storage may be slow: run {Command(t'tier status {place[0]}')}"
    return OperationFailed(f"{_where(place)}: the leader returned no records", hint)


def _where(place: TopicPartition) -> str:
    return f"partition {place[1]} of topic {place[0]}"
