"""Finds hanging transactions (KIP-664).

A transaction hangs in a partition when the partition's leader has it open and no coordinator will end it. The criteria:
the leader lists a producer with an open transaction (DescribeProducers) that last wrote longer ago than any transaction
may last; and no coordinator has a transactional id of that producer (ListTransactions), or it has one whose transaction
does not hold the partition (DescribeTransactions), or is over.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from logctl.client.admin.transactions import (
    Producers,
    ProducerState,
    TransactionDescription,
    Wanted,
    describe_transactions,
    ids_may_be_hidden,
    list_transactions,
    producers_of,
)
from logctl.client.capabilities import need
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError
from logctl.wire import errors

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
    suspects = still_open(cluster, [hanging.state for hanging in hanging_among(old, known)], deadline, broker)
    failures.update((f"{topic}-{number}", error) for (topic, number), error in suspects.failures.items())
    return FoundHanging(hanging_among(suspects.states, known), failures)


def still_open(
    cluster: Cluster, states: list[ProducerState], deadline: Deadline, broker: int | None = None
) -> Producers:
    """Return the states whose transactions did not end while the coordinators were asked, and the partitions of which
    that is unknown."""
    again = producers_of(cluster, {state.place for state in states}, deadline, broker)
    now = {(state.place, state.producer_id, state.start_offset) for state in again.states}
    unchanged = [state for state in states if (state.place, state.producer_id, state.start_offset) in now]
    return Producers(unchanged, again.failures)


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
