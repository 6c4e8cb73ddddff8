"""The producers of a partition in its leader's state, and hanging transactions (KIP-664).

A transaction hangs in a partition when the partition's leader has it open and no coordinator will end it. The criteria:
the leader lists a producer with an open transaction (DescribeProducers) that last wrote longer ago than any transaction
may last; and no coordinator has a transactional id of that producer (ListTransactions), or it has one whose transaction
does not hold the partition (DescribeTransactions), or is over.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from logctl.client.admin.transactions import TransactionDescription, Wanted, describe_transactions, list_transactions
from logctl.client.capabilities import need
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, leaderless, refusal
from logctl.common.errors import AccessDenied, LogctlError
from logctl.wire import errors

_PATIENCE_S: Final = 5.0
_PROBE_ID: Final = "logctl-probe"


class ProducerState(NamedTuple):
    """One producer in one partition; -1 stands for unknown or none. `start_offset`: of its open transaction."""

    place: TopicPartition
    producer_id: int
    producer_epoch: int
    last_sequence: int
    last_timestamp_ms: int
    coordinator_epoch: int
    start_offset: int

    @property
    def is_open(self) -> bool:
        return self.start_offset >= 0


class Producers(NamedTuple):
    states: list[ProducerState]
    failures: dict[TopicPartition, LogctlError]


def producers_of(
    cluster: Cluster, places: Iterable[TopicPartition], deadline: Deadline, broker: int | None = None
) -> Producers:
    """The producers in the state of the partitions' leaders, or in that of `broker`, a replica of all of them.

    Raises NotOffered.
    """
    need(cluster, "DescribeProducers", deadline)
    found = Producers([], {})
    left = sorted(places)
    backoff, patience = Backoff(), deadline.at_most(_PATIENCE_S)
    while left:
        grouped = cluster.by_leader(left) if broker is None else {broker: left}
        trouble: dict[TopicPartition, LogctlError] = {place: leaderless([place]) for place in grouped.pop(-1, [])}
        gathered = cluster.scatter({node: _request(some) for node, some in grouped.items()}, deadline)
        for node, error in gathered.missing.items():
            found.failures.update(dict.fromkeys(grouped[node], error))
        for answer in gathered.answers.values():
            _take(answer, found, trouble)
        left = list(trouble)
        if left:
            backoff.pause(patience)
        if left and patience.expired:
            found.failures.update(trouble)
            break
        if left:
            cluster.refresh(deadline, {topic for topic, _ in left})
    found.states.sort()
    return found


def _request(places: Iterable[TopicPartition]) -> Any:
    from logctl.wire.messages.describe_producers import DescribeProducersRequest, TopicRequest

    topics: dict[str, list[int]] = {}
    for topic, number in places:
        topics.setdefault(topic, []).append(number)
    return DescribeProducersRequest(
        topics=[TopicRequest(name=name, partition_indexes=numbers) for name, numbers in topics.items()]
    )


def _take(answer: Any, found: Producers, trouble: dict[TopicPartition, LogctlError]) -> None:
    for topic in answer.topics:
        for entry in topic.partitions:
            place = topic.name, entry.partition_index
            if entry.error_code:
                subject = f"cannot describe the producers of partition {place[1]} of {place[0]}"
                error = refusal(subject, entry.error_code, entry.error_message)
                (trouble if errors.describe(entry.error_code).retriable else found.failures)[place] = error
                continue
            found.states.extend(
                ProducerState(
                    place,
                    one.producer_id,
                    one.producer_epoch,
                    one.last_sequence,
                    one.last_timestamp,
                    one.coordinator_epoch,
                    one.current_txn_start_offset,
                )
                for one in entry.active_producers
            )


# -- hanging ---------------------------------------------------------------------------------------------------------


class Hanging(NamedTuple):
    """An open transaction that no coordinator will end; `transactional_id` is None if no coordinator has the
    producer."""

    state: ProducerState
    transactional_id: str | None


class FoundHanging(NamedTuple):
    hanging: list[Hanging]
    failures: dict[str, LogctlError]


def find_hanging(
    cluster: Cluster,
    places: Iterable[TopicPartition],
    now_ms: int,
    older_than_ms: int,
    deadline: Deadline,
    broker: int | None,
) -> FoundHanging:
    """The hanging transactions of the partitions. Where a coordinator cannot be asked, what it may know of is left out
    and the reason is given: nothing is called hanging without having asked. Raises NotOffered."""
    need(cluster, "ListTransactions", deadline)
    need(cluster, "DescribeTransactions", deadline)
    producers = producers_of(cluster, places, deadline, broker)
    failures = {f"{topic}-{number}": error for (topic, number), error in producers.failures.items()}
    old = [one for one in producers.states if one.is_open and now_ms - one.last_timestamp_ms > older_than_ms]
    if not old:
        return FoundHanging([], failures)
    known, missing = transactions_of(cluster, {one.producer_id for one in old}, deadline)
    failures.update(missing)
    if missing:
        return FoundHanging([], failures)
    if any(state.producer_id not in known for state in old) and ids_may_be_hidden(cluster, deadline):
        old = [state for state in old if state.producer_id in known]
        failures["transactional ids"] = AccessDenied(
            "cannot determine whether some open transactions are hanging: "
            "the current user is not authorized to describe all transactional ids",
            "ask an administrator for the Describe permission on all transactional ids (*)",
        )
    return FoundHanging(_still_open(cluster, hanging_among(old, known), deadline, broker), failures)


def _still_open(cluster: Cluster, hanging: list[Hanging], deadline: Deadline, broker: int | None) -> list[Hanging]:
    """Those that are open even now: one that ended while the coordinators were asked does not hang."""
    again = producers_of(cluster, {one.state.place for one in hanging}, deadline, broker) if hanging else None
    now = {(one.place, one.producer_id, one.start_offset) for one in again.states} if again is not None else set()
    return [one for one in hanging if (one.state.place, one.state.producer_id, one.state.start_offset) in now]


def transactions_of(
    cluster: Cluster, producer_ids: Iterable[int], deadline: Deadline
) -> tuple[dict[int, TransactionDescription], dict[str, LogctlError]]:
    """What the coordinators know of these producers, by producer id, and the coordinators that did not answer."""
    listed = list_transactions(cluster, Wanted(producer_ids=tuple(sorted(producer_ids))), deadline)
    ids = [one.transactional_id for one in listed.transactions]
    described = describe_transactions(cluster, ids, deadline)
    gone = errors.describe(errors.TRANSACTIONAL_ID_NOT_FOUND).name
    failures = {
        **listed.failures, **{name: one for name, one in described.failures.items() if one.kafka_name != gone}
    }  # fmt: skip
    return {one.producer_id: one for one in described.transactions}, failures


def ids_may_be_hidden(cluster: Cluster, deadline: Deadline) -> bool:
    """A coordinator omits the transactional ids that the user may not describe, as if it did not know them."""
    from logctl.wire.messages.describe_transactions import DescribeTransactionsRequest

    [probe] = cluster.ask(DescribeTransactionsRequest([_PROBE_ID]), deadline).transaction_states
    return bool(probe.error_code == errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)


def hanging_among(states: Iterable[ProducerState], known: Mapping[int, TransactionDescription]) -> list[Hanging]:
    """Which of these open transactions no coordinator will end. Pure."""
    found = []
    for state in states:
        transaction = known.get(state.producer_id)
        if transaction is None:
            found.append(Hanging(state, None))
        elif not holds(transaction, state.place):
            found.append(Hanging(state, transaction.transactional_id))
    return found


def holds(transaction: TransactionDescription, place: TopicPartition) -> bool:
    """Will the coordinator write a marker into that partition when the transaction ends?"""
    return transaction.is_open and place in transaction.places
