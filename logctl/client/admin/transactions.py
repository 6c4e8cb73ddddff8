"""Transactions and their states, from their coordinators (KIP-664).

Every broker lists the transactional ids that it coordinates (ListTransactions); the details of one
(DescribeTransactions) come from its coordinator. A broker that does not answer is named, and the others are listed.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from logctl.client.admin.coordinator_faults import (
    TRANSACTIONS_TOPIC,
    leaders_of,
    listing_failures,
    offline_coordinators,
)
from logctl.client.capabilities import need
from logctl.client.coordinators import newest
from logctl.client.deadline import Backoff, Deadline
from logctl.client.link import Address
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, ClusterBroker, refusal
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.wire import errors

STATES: Final = (
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
)
OPEN_STATES: Final = ("Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence")
_TRANSACTION: Final = 1
_PATIENCE_S: Final = 5.0
_COME_AGAIN: Final = frozenset(
    (errors.NOT_COORDINATOR, errors.COORDINATOR_NOT_AVAILABLE, errors.COORDINATOR_LOAD_IN_PROGRESS)
)


class Wanted(NamedTuple):
    """Which transactions to list; all when nothing is given. `longer_than_ms`: open for longer. `pattern`: of the
    transactional id, as RE2 has it."""

    states: tuple[str, ...] = ()
    producer_ids: tuple[int, ...] = ()
    longer_than_ms: int | None = None
    pattern: str | None = None

    def check(self) -> Wanted:
        """The same with states spelt as Kafka spells them. Raises UsageError."""
        known = {state.lower(): state for state in STATES}
        for state in self.states:
            if state.lower() not in known:
                raise UsageError(f"--state {state}: unknown transaction state", f"valid states: {', '.join(STATES)}")
        return self._replace(states=tuple(known[state.lower()] for state in self.states))


class TransactionOverview(NamedTuple):
    transactional_id: str
    coordinator: int
    producer_id: int
    state: str


class TransactionDescription(NamedTuple):
    """`start_ms`: of the last transaction, -1 when there was none; `places`: the partitions in it that have no marker
    yet."""

    transactional_id: str
    coordinator: int
    producer_id: int
    producer_epoch: int
    state: str
    timeout_ms: int
    start_ms: int
    places: tuple[TopicPartition, ...]

    @property
    def is_open(self) -> bool:
        return self.state in OPEN_STATES


class FoundTransactions(NamedTuple):
    """Transactions in the order of their ids, and why others, or whole brokers, are missing."""

    transactions: list[Any]
    failures: dict[str, LogctlError]


# -- listing ---------------------------------------------------------------------------------------------------------


def list_transactions(cluster: Cluster, wanted: Wanted, deadline: Deadline) -> FoundTransactions:
    """The transactional ids that the brokers coordinate. Raises NotOffered, or OperationFailed for a filter that the
    cluster does not know."""
    from logctl.wire.messages.list_transactions import ListTransactionsRequest

    need(cluster, "ListTransactions", deadline)
    offline = offline_coordinators(leaders_of(cluster.refresh(deadline, [TRANSACTIONS_TOPIC]), TRANSACTIONS_TOPIC))
    version = newest(cluster, "ListTransactions", deadline)
    _check_filters(wanted, version)
    request = ListTransactionsRequest(
        state_filters=list(wanted.states),
        producer_id_filters=list(wanted.producer_ids),
        duration_filter=-1 if wanted.longer_than_ms is None else wanted.longer_than_ms,
        transactional_id_pattern=wanted.pattern,
    )
    found = FoundTransactions([], {})
    backoff, patience = Backoff(), deadline.at_most(_PATIENCE_S)
    left = set(cluster.brokers)
    while left:
        gathered = cluster.scatter(dict.fromkeys(sorted(left), request), deadline)
        if not (found.transactions or found.failures):
            gathered.some()
        found.failures.update({f"broker {node}": error for node, error in gathered.missing.items()})
        loading = {node for node, answer in gathered.answers.items() if answer.error_code in _COME_AGAIN}
        last = patience.expired
        for node, answer in gathered.answers.items():
            if node not in loading or last:
                _take_list(node, answer, found)
        left = set() if last else loading
        if left:
            backoff.pause(patience)
    found.failures.update(listing_failures("transactions", TRANSACTIONS_TOPIC, offline))
    found.transactions.sort()
    return found


def _check_filters(wanted: Wanted, version: int) -> None:
    for flag, given, since, release in (
        ("--duration-longer-than", wanted.longer_than_ms is not None, 1, "3.8"),
        ("--pattern", wanted.pattern is not None, 2, "4.1"),
    ):
        if given and version < since:
            raise OperationFailed(
                f"the cluster cannot filter transactions by {flag}, which needs Apache Kafka {release} or later"
            )


def _take_list(node: int, answer: Any, found: FoundTransactions) -> None:
    if answer.error_code == errors.INVALID_REGULAR_EXPRESSION:
        hint = "write a regular expression for transactional ids, such as --pattern 'payments-.*'"
        raise UsageError("--pattern is not a valid regular expression", hint)
    if answer.error_code:
        found.failures[f"broker {node}"] = refusal(f"cannot list the transactions of broker {node}", answer.error_code)
        return
    for state in answer.transaction_states:
        found.transactions.append(
            TransactionOverview(state.transactional_id, node, state.producer_id, state.transaction_state)
        )


# -- describing ------------------------------------------------------------------------------------------------------


def describe_transactions(cluster: Cluster, ids: Iterable[str], deadline: Deadline) -> FoundTransactions:
    """What the coordinators know of these transactional ids. Raises NotOffered."""
    need(cluster, "DescribeTransactions", deadline)
    found = FoundTransactions([], {})
    left = list(dict.fromkeys(ids))
    backoff, patience = Backoff(), deadline.at_most(_PATIENCE_S)
    while left:
        trouble: dict[str, LogctlError] = {}
        where = _find_coordinators(cluster, left, trouble, found.failures, deadline)
        _ask_coordinators(cluster, where, trouble, found, deadline)
        if not trouble or patience.expired:
            found.failures.update(trouble)
            break
        left = list(trouble)
        backoff.pause(patience)
    found.transactions.sort()
    return found


def _find_coordinators(
    cluster: Cluster,
    ids: Iterable[str],
    trouble: dict[str, LogctlError],
    failures: dict[str, LogctlError],
    deadline: Deadline,
) -> dict[str, ClusterBroker]:
    """The coordinator of each transactional id; those that may be found later are put into `trouble`, what is final
    into `failures`."""
    from logctl.wire.messages.find_coordinator import FindCoordinatorRequest

    need(cluster, "FindCoordinator", deadline)
    keys = list(ids)
    if newest(cluster, "FindCoordinator", deadline) >= 4:
        request = FindCoordinatorRequest(key_type=_TRANSACTION, coordinator_keys=keys)
        located = {one.key: one for one in cluster.ask(request, deadline).coordinators}
    else:
        asked = {key: FindCoordinatorRequest(key=key, key_type=_TRANSACTION) for key in keys}
        located = {key: cluster.ask(request, deadline, lambda answer: ()) for key, request in asked.items()}
    where = {}
    for key, one in located.items():
        if one.error_code:
            error = refusal(f"cannot find the coordinator of transactional id {key}", one.error_code, one.error_message)
            (trouble if one.error_code in _COME_AGAIN else failures)[key] = error
        else:
            where[key] = ClusterBroker(one.node_id, Address(one.host, one.port), None)
    return where


def _ask_coordinators(
    cluster: Cluster,
    where: Mapping[str, ClusterBroker],
    trouble: dict[str, LogctlError],
    found: FoundTransactions,
    deadline: Deadline,
) -> None:
    from logctl.wire.messages.describe_transactions import DescribeTransactionsRequest

    by_broker: dict[ClusterBroker, list[str]] = {}
    for key, broker in where.items():
        by_broker.setdefault(broker, []).append(key)
    requests = {
        broker: (broker.address, DescribeTransactionsRequest(transactional_ids=keys))
        for broker, keys in by_broker.items()
    }
    gathered = cluster.client.scatter(requests, deadline)
    for broker, error in gathered.missing.items():
        found.failures.update(dict.fromkeys(by_broker[broker], error))
    for broker, answer in gathered.answers.items():
        for state in answer.transaction_states:
            _take_description(broker.node_id, state, trouble, found)


def _take_description(node: int, state: Any, trouble: dict[str, LogctlError], found: FoundTransactions) -> None:
    key = state.transactional_id
    if state.error_code:
        error = refusal(f"cannot describe transactional id {key}", state.error_code)
        (trouble if state.error_code in _COME_AGAIN else found.failures)[key] = error
        return
    places = tuple(sorted((topic.topic, number) for topic in state.topics for number in topic.partitions))
    found.transactions.append(
        TransactionDescription(
            key,
            node,
            state.producer_id,
            state.producer_epoch,
            state.transaction_state,
            state.transaction_timeout_ms,
            state.transaction_start_time_ms,
            places,
        )
    )
