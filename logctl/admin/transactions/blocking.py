"""The transactions that hold read_committed consumers back, in a whole cluster.

Two ListOffsets requests to each leader show the partitions whose last stable offset is behind the high watermark. Only
for these are the producers described, and only the coordinators' entries of those producers are read.

A coordinator omits the transactional ids that the user may not describe. A transaction that no coordinator lists
therefore counts as hanging only if the user may describe any id.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.transactions.producers import holds, still_open, transactions_of
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.partition_offsets import Wanted, edges
from logctl.client.admin.transactions import ProducerState, TransactionDescription, ids_may_be_hidden, producers_of
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError

_SHOWN: Final = 3
_CLOCK_SKEW_MS: Final = 60_000
_MOVED: Final = ("UNKNOWN_TOPIC_OR_PARTITION", "NOT_LEADER_OR_FOLLOWER", "LEADER_NOT_AVAILABLE", "OFFSET_NOT_AVAILABLE")


class BlockedPartition(NamedTuple):
    """`records`: the offsets from the last stable offset to the high watermark, of all producers; 0 for the offsets
    of groups, which no consumer reads."""

    topic: str
    partition: int
    start_offset: int
    records: int

    @property
    def name(self) -> str:
        return f"{self.topic}:{self.partition}"

    @property
    def effect(self) -> str:
        if self.topic == OFFSETS_TOPIC:
            return (
                f"{self.name}: a group's offset commit is pending in the open transaction, so consumers that join "
                "the group cannot fetch its committed offsets until the transaction ends"
            )
        return (
            f"{self.name}: read_committed consumers wait for the transaction that began at offset "
            f"{self.start_offset:,}, and cannot read {counted(self.records, 'record')}"
        )


class BlockingTransaction(NamedTuple):
    """The oldest open transaction of its partitions. `state`: at the coordinator that will end the transaction; None
    if it hangs, or if no coordinator could be asked. `age_ms`: since its start, or without a state since the timestamp
    of its last record; None if that is in the future or missing."""

    producer_id: int
    transactional_id: str | None
    partitions: tuple[BlockedPartition, ...]
    age_ms: int | None
    state: str | None = None
    timeout_ms: int = -1
    is_hanging: bool = False

    def is_older_than(self, limit_ms: int) -> bool:
        return self.is_hanging if self.age_ms is None else self.age_ms >= limit_ms

    @property
    def subject(self) -> str:
        if self.state is None:
            return f"partition {self.partitions[0].topic}-{self.partitions[0].partition}"
        return f"transaction {self.transactional_id}"

    @property
    def consequence(self) -> str:
        """'read_committed consumers cannot read 1,200 records in orders-0, orders-1'."""
        read = [partition for partition in self.partitions if partition.records]
        if not read:
            return "a consumer group's offset commit waits for the transaction to end"
        names = join_names((partition.name for partition in read), _SHOWN)
        records = sum(partition.records for partition in read)
        return f"read_committed consumers cannot read {counted(records, 'record')} in {names}"

    @property
    def sentence(self) -> str:
        age = "an unknown time" if self.age_ms is None else duration_text(self.age_ms)
        if self.state is not None:
            timeout = duration_text(self.timeout_ms)
            return f"the transaction has been open for {age} (timeout {timeout}); {self.consequence}"
        named = "" if self.transactional_id is None else f" ({self.transactional_id})"
        state = "hangs" if self.is_hanging else "is open"
        last_write = f"at {age}" if self.age_ms is None else f"{age} ago"
        return (
            f"the transaction that producer {self.producer_id}{named} began at offset "
            f"{self.partitions[0].start_offset} {state} (last write {last_write}); {self.consequence}"
        )

    @property
    def hint(self) -> str:
        first = self.partitions[0]
        if self.is_hanging:
            place = t"--topic={first.topic} --partition {first.partition} --start-offset {first.start_offset}"
            return f"no coordinator will end the transaction; abort it with {Command(t'txn abort ' + place)}"
        if self.state is None:
            return (
                "the transactional id is unknown: a coordinator did not answer, or the user lacks Describe on all "
                "transactional ids"
            )
        if self.state != "Ongoing":
            return (
                f"the transaction is in state {self.state}, and ends when the leaders and in-sync replicas of its "
                "partitions have written the transaction markers"
            )
        command = Command(t"txn terminate --transactional-id={self.transactional_id}")
        return f"if the producer has stopped, run {command} to abort the transaction before its timeout"


def blocking_transactions(
    cluster: Cluster, partitions: Wanted, now_ms: int, deadline: Deadline, *, identify: bool = True
) -> tuple[tuple[BlockingTransaction, ...], dict[str, LogctlError]]:
    """Return the transactions, oldest first, and the refusal of each blocked topic that the user may not read.
    `identify`: ask the coordinators. Raises any other error of a partition, unless the partition was deleted or is
    changing its leader."""
    ends = _ends_of_blocked(cluster, partitions, deadline)
    oldest, denied = _oldest_open(cluster, ends, deadline)
    if not oldest:
        return (), denied
    known, is_complete = _known(cluster, {state.producer_id for state in oldest}, deadline) if identify else ({}, False)
    tracked: dict[int, list[ProducerState]] = {}
    untracked: list[ProducerState] = []
    for state in oldest:
        is_tracked = state.producer_id in known and holds(known[state.producer_id], state.place)
        (tracked.setdefault(state.producer_id, []) if is_tracked else untracked).append(state)
    found = [_tracked(known[producer_id], states, ends, now_ms) for producer_id, states in tracked.items()]
    confirmed = still_open(cluster, untracked, deadline)
    _raise_if_unread(confirmed.failures.values())
    found += [_untracked(state, known.get(state.producer_id), is_complete, ends, now_ms) for state in confirmed.states]
    found.sort(key=lambda transaction: (not transaction.is_hanging, -(transaction.age_ms or 0)))
    return tuple(found), denied


def _raise_if_unread(failures: Iterable[LogctlError]) -> None:
    for failure in failures:
        if failure.kafka_name not in _MOVED:
            raise failure


def _ends_of_blocked(cluster: Cluster, partitions: Wanted, deadline: Deadline) -> dict[TopicPartition, Range]:
    found = edges(cluster, partitions, deadline, first=False)
    _raise_if_unread(found.failures.values())
    return {
        (topic, number): Range(stable, end)
        for topic in partitions
        for number, (stable, end) in enumerate(zip(found.stable.of(topic), found.end.of(topic), strict=False))
        if stable is not None and end is not None and stable < end
    }


def _oldest_open(
    cluster: Cluster, ends: Mapping[TopicPartition, Range], deadline: Deadline
) -> tuple[list[ProducerState], dict[str, LogctlError]]:
    """Return the producer that blocks each partition, and the refusals by topic."""
    producers = producers_of(cluster, ends, deadline)
    denied: dict[str, LogctlError] = {
        topic: error for (topic, _), error in producers.failures.items() if isinstance(error, AccessDenied)
    }
    _raise_if_unread(error for (topic, _), error in producers.failures.items() if topic not in denied)
    newest_first = sorted(producers.states, key=lambda state: -state.start_offset)
    blocking = (state for state in newest_first if 0 <= state.start_offset < ends[state.place].end)
    return sorted({state.place: state for state in blocking}.values()), denied


def _known(
    cluster: Cluster, producer_ids: Iterable[int], deadline: Deadline
) -> tuple[dict[int, TransactionDescription], bool]:
    """The coordinators' transactions by producer id, and whether a missing producer is unknown to all of them."""
    deadline = deadline.at_most(deadline.left_s / 2)
    try:
        known, failures = transactions_of(cluster, producer_ids, deadline)
        return known, not failures and not ids_may_be_hidden(cluster, deadline)
    except LogctlError:
        return {}, False


def _blocked(state: ProducerState, ends: Mapping[TopicPartition, Range]) -> BlockedPartition:
    stable, end = ends[state.place]
    return BlockedPartition(*state.place, state.start_offset, 0 if state.place[0] == OFFSETS_TOPIC else end - stable)


def _tracked(
    known: TransactionDescription, states: list[ProducerState], ends: Mapping[TopicPartition, Range], now_ms: int
) -> BlockingTransaction:
    partitions = sorted((_blocked(state, ends) for state in states), key=lambda partition: -partition.records)
    age_ms = max(0, now_ms - known.start_ms) if known.start_ms > 0 else None
    return BlockingTransaction(
        known.producer_id, known.transactional_id, tuple(partitions), age_ms, known.state, known.timeout_ms
    )


def _untracked(
    state: ProducerState,
    known: TransactionDescription | None,
    is_complete: bool,
    ends: Mapping[TopicPartition, Range],
    now_ms: int,
) -> BlockingTransaction:
    is_dated = 0 <= state.last_timestamp_ms <= now_ms + _CLOCK_SKEW_MS
    return BlockingTransaction(
        state.producer_id,
        None if known is None else known.transactional_id,
        (_blocked(state, ends),),
        max(0, now_ms - state.last_timestamp_ms) if is_dated else None,
        is_hanging=is_complete or known is not None,
    )
